//! The log position of the replica that a report is read from.

use ringtail_proto::{LogIndex, UnixMillis};

/// The log position of the replica that a report is read from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaPosition {
    /// All entries of the site's partition up to this index are included.
    pub index: LogIndex,
    /// The highest leader timestamp up to that index.
    pub leader_time: UnixMillis,
    /// False if the replica may be behind its group and no more current replica could be reached.
    pub is_fresh: bool,
}
