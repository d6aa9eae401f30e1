//! The read path: reads a site from a local replica or from another node that hosts one.
//!
//! A replica serves a read if it is in contact with its group and includes the caller's read position. Otherwise the
//! read is forwarded, over at most one hop. If no replica is fresh, a stale one may respond, and the response is marked
//! as stale.

mod failover;
mod local;
mod peers;

use std::time::Duration;

use ringtail_proto::{LogIndex, wire::peer};
use ringtail_query::{ReadPosition, ReplicaPosition};

pub(crate) use failover::FailoverError;
pub use local::LocalReplicas;
pub(crate) use peers::{PeerReplicas, ResponseFuture};

/// A view of a site, and the log position that it reflects.
pub type SiteViewAt = ringtail_partition::ViewAt<ringtail_analytics::SiteView>;

/// The total time limit across all replicas for small reads, which are all reads except reports.
pub(crate) const SMALL_READ_TIMEOUT: Duration = Duration::from_secs(5);

/// Which replicas may serve a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Only a replica that was recently in contact with its group.
    Fresh,
    /// Any replica that includes the read position.
    Any,
}

/// Whether a replica may merge late events to reach a caller's read position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MergePolicy {
    /// The replica does not merge, because another one may have done so already.
    Never,
    /// The replica checkpoints the site if necessary.
    IfNeeded,
}

/// A view of a site and the freshness of the replica that it came from.
pub struct LocalView {
    pub(crate) at: SiteViewAt,
    pub(crate) is_fresh: bool,
}

impl LocalView {
    /// Returns the position of the replica.
    pub fn position(&self) -> ReplicaPosition {
        ReplicaPosition {
            index: self.at.index,
            leader_time: self.at.leader_time,
            is_fresh: self.is_fresh,
        }
    }
}

/// Converts a read position to its wire format.
pub(crate) fn to_wire(read_position: ReadPosition) -> peer::Seen {
    peer::Seen {
        index: read_position.index.0,
        complete: read_position.complete.0,
    }
}

pub(crate) fn from_wire(read_position: Option<peer::Seen>) -> ReadPosition {
    let read_position = read_position.unwrap_or_default();
    ReadPosition {
        index: LogIndex(read_position.index),
        complete: LogIndex(read_position.complete),
    }
}
