//! Errors of archiving, generation builds and event streams.

use ringtail_archive::ArchiveError;
use ringtail_partition::PartitionError;
use ringtail_proto::{GroupId, LogIndex, SiteId};

/// An error in processing a group's history. The operation is retried, and no data is lost in the meantime.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The archive returned an error.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// The partition returned an error.
    #[error(transparent)]
    Partition(#[from] PartitionError),
    /// A step on a sealed file failed.
    #[error(transparent)]
    Sealed(#[from] ringtail_sealed::SealError),
    /// A change to the archive had no effect, usually because the leader has changed.
    #[error("group {group} rejected a change to its archive")]
    Rejected {
        /// The affected group.
        group: GroupId,
    },
    /// Every peer has answered that it has no intact copy of an object that this node needs.
    #[error("no node has an intact copy of object {path} of group {group}")]
    NoCopy {
        /// The affected group.
        group: GroupId,
        /// The path of the object.
        path: String,
    },
    /// No peer sent an object that this node needs, but one of them may have it.
    #[error("cannot fetch object {path} of group {group} from any peer: {message}")]
    NoPeer {
        /// The affected group.
        group: GroupId,
        /// The path of the object.
        path: String,
        /// The error from the last peer that may have the object.
        message: String,
    },
    /// A change to the archive was proposed, but its outcome is not known yet.
    #[error("the outcome of an archive change in group {group} is not known yet")]
    Undecided {
        /// The affected group.
        group: GroupId,
    },
    /// The archive's disk lacks free space. Archiving resumes when there is enough.
    #[error(
        "the archive's disk is nearly full: {free_bytes} bytes are free and {needed_bytes} are needed; free \
         up space or enlarge the disk; the log is retained until then"
    )]
    DiskFull {
        /// The number of free bytes.
        free_bytes: u64,
        /// The number of bytes that must be free for the write.
        needed_bytes: u64,
    },
    /// The requested events were purged without being archived.
    #[error(
        "events of group {group} up to entry {through} were purged from the log and are not archived"
    )]
    Purged {
        /// The affected group.
        group: GroupId,
        /// The last purged entry.
        through: LogIndex,
    },
    /// A generation cannot be built because the site's oldest events have been removed.
    #[error("the oldest events of site {site} have been removed from the archive")]
    HistoryTruncated {
        /// The affected site.
        site: SiteId,
    },
    /// A damaged site cannot be rebuilt.
    #[error("the archive lacks events of site {site}")]
    NotArchived {
        /// The affected site.
        site: SiteId,
    },
    /// The requested events are only in the archive, which is unavailable.
    #[error("the archive is not available")]
    ArchiveUnavailable,
    /// The links between the site's visitors and users could not be loaded.
    #[error("cannot load the site's users: {message}")]
    UserLinksUnavailable {
        /// The reason for the failure.
        message: String,
    },
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopping,
}
