//! Sites are read where their replicas are: here, or at a node that holds one.
//!
//! A replica answers when it is in touch with its group and includes what the caller has seen before. Another one is
//! asked over one hop; when none is in touch, one that is not may answer, and the answer says so.

mod local;
mod peers;
mod turns;

use std::time::Duration;

use ringtail_proto::{LogIndex, wire::peer};
use ringtail_query::{ReadPosition, ReplicaPosition};

pub use local::LocalReplicas;
pub(crate) use peers::PeerReplicas;
pub(crate) use turns::NoAnswer;

/// A view of a site, and the log position that it reflects.
pub type ViewAt = ringtail_partition::ViewAt<ringtail_analytics::SiteView>;

/// How long the nodes that hold a site may take together for what is read at a glance: anything but a report.
pub(crate) const GLANCE_WAIT_MAX: Duration = Duration::from_secs(5);

/// Which replicas may answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// One that knows it was not left behind.
    InTouch,
    /// Any that includes what was seen.
    Any,
}

/// What a replica may do to answer somebody who has seen late events in the numbers that it has not merged yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Merging {
    /// Nothing: another replica may have merged them.
    Never,
    /// It checkpoints the site.
    IfNeeded,
}

/// A view, and whether its replica is in touch with its group.
pub struct Reading {
    pub(crate) at: ViewAt,
    pub(crate) is_fresh: bool,
}

impl Reading {
    /// Where the replica stands.
    pub fn standing(&self) -> ReplicaPosition {
        ReplicaPosition {
            index: self.at.index,
            leader_time: self.at.leader_time,
            is_fresh: self.is_fresh,
        }
    }
}

/// What was seen, for another node.
pub(crate) fn to_wire(seen: ReadPosition) -> peer::Seen {
    peer::Seen {
        index: seen.index.0,
        complete: seen.complete.0,
    }
}

pub(crate) fn from_wire(seen: Option<peer::Seen>) -> ReadPosition {
    let seen = seen.unwrap_or_default();
    ReadPosition {
        index: LogIndex(seen.index),
        complete: LogIndex(seen.complete),
    }
}
