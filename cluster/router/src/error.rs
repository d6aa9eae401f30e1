//! Errors of the router.

use ringtail_proto::{ErrorKind, GroupId, NodeId, SiteId};

/// The reason why events were not written to a log, or why the outcome is unknown.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RouteError {
    /// The submission exceeds the maximum number of events or bytes of an entry.
    #[error(
        "submission of {events} events and {bytes} bytes is over the limit of {events_max} events and {bytes_max} bytes"
    )]
    TooLarge {
        /// The number of events in the submission.
        events: usize,
        /// The size of the submission in bytes.
        bytes: usize,
        /// The limit on events.
        events_max: usize,
        /// The limit on bytes.
        bytes_max: usize,
    },
    /// The site has reached its limit of in-flight events. Other sites are not affected.
    #[error("site {site} has reached the limit of {events_max} events in flight")]
    SiteBusy {
        /// The site.
        site: SiteId,
        /// The limit.
        events_max: usize,
    },
    /// The node has reached its limit of in-flight bytes.
    #[error("the node has reached the limit of {bytes_max} bytes in flight")]
    BytesBusy {
        /// The limit.
        bytes_max: usize,
    },
    /// The group has reached its limit of waiting submissions.
    #[error("group {group} has reached the limit of {submissions_max} waiting submissions")]
    GroupBusy {
        /// The group.
        group: GroupId,
        /// The limit.
        submissions_max: usize,
    },
    /// The disk is near its limit.
    #[error("the disk is near its limit")]
    StorageFull,
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopping,
    /// Another node leads the group, or the group has no leader. Nothing was written.
    #[error("this node does not lead group {group}{}", leader.map(|node| format!("; the leader is node {node}")).unwrap_or_default())]
    NotLeader {
        /// The group.
        group: GroupId,
        /// The leader, if it is known.
        leader: Option<NodeId>,
    },
    /// The group cannot be reached. Nothing was written.
    #[error("group {group} is not available: {message}")]
    Unavailable {
        /// The group.
        group: GroupId,
        /// The cause.
        message: String,
    },
    /// The write may have committed, or may still commit.
    #[error("the outcome of the write to group {group} is unknown: {message}")]
    InDoubt {
        /// The group.
        group: GroupId,
        /// The cause.
        message: String,
    },
    /// The group rejected the entry. Nothing was written.
    #[error("group {group} rejected the entry: {message}")]
    Rejected {
        /// The group.
        group: GroupId,
        /// The cause.
        message: String,
    },
    /// The group has no quorum and the spool is full. Nothing was written.
    #[error("group {group} has no quorum and the spool is at its limit of {bytes_max} bytes")]
    SpoolFull {
        /// The group.
        group: GroupId,
        /// The limit.
        bytes_max: u64,
    },
    /// The group has no quorum and the spool's disk failed. Nothing was acknowledged.
    #[error("group {group} has no quorum and the spool could not store the events: {message}")]
    SpoolFailed {
        /// The group.
        group: GroupId,
        /// The I/O error.
        message: String,
    },
    /// The spool's directory cannot be used.
    #[error("the spool cannot be opened: {0}")]
    SpoolUnusable(String),
    /// The events are in the log, but the reply from apply does not have one verdict per event.
    #[error("group {group} returned {replies} verdicts for {events} events")]
    MalformedReply {
        /// The group.
        group: GroupId,
        /// The number of events in the entry.
        events: usize,
        /// The size of the reply in bytes.
        replies: usize,
    },
    /// A router option is below its minimum.
    #[error("router option {option} is {value}, but must be at least {minimum}")]
    InvalidOption {
        /// The name of the option.
        option: &'static str,
        /// The configured value.
        value: usize,
        /// The minimum value.
        minimum: usize,
    },
    /// A slot belongs to a group for which there is no log.
    #[error("group {0} has slots but no log")]
    UnknownGroup(GroupId),
}

impl RouteError {
    /// Returns the error kind that the APIs report.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::TooLarge { .. } => ErrorKind::TooLarge,
            Self::SiteBusy { .. } => ErrorKind::RateLimited,
            Self::BytesBusy { .. } | Self::GroupBusy { .. } | Self::SpoolFull { .. } => {
                ErrorKind::Overloaded
            }
            Self::StorageFull => ErrorKind::StorageFull,
            Self::Stopping
            | Self::NotLeader { .. }
            | Self::Unavailable { .. }
            | Self::SpoolFailed { .. } => ErrorKind::Unavailable,
            Self::InDoubt { .. } => ErrorKind::InDoubt,
            Self::Rejected { .. }
            | Self::SpoolUnusable(_)
            | Self::MalformedReply { .. }
            | Self::InvalidOption { .. }
            | Self::UnknownGroup(_) => ErrorKind::Internal,
        }
    }

    /// Returns true if the write may be in the log, now or later, despite the error. Retry only with the same event
    /// ids.
    #[must_use]
    pub const fn may_commit(&self) -> bool {
        matches!(self, Self::InDoubt { .. } | Self::MalformedReply { .. })
    }
}
