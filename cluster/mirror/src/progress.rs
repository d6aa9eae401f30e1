//! The mirror progress of a group.

use ringtail_proto::LogIndex;

/// The mirror progress of a group that this node leads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupMirrorProgress {
    /// The mirror has all changes up to this index.
    pub through: LogIndex,
    /// All changes up to this index are checkpointed, so the mirror can advance this far.
    pub checkpointed: LogIndex,
    /// The number of sites that have change records or were never mirrored, and that the last round did not write.
    pub sites_left: usize,
    /// How many of those sites are waiting for their next checkpoint.
    pub sites_waiting: usize,
    /// The error that prevented a write, if any.
    pub failure: Option<String>,
    /// The error of a write that fails although the servers are responding.
    pub rejection: Option<String>,
}

impl GroupMirrorProgress {
    /// Returns the number of entries by which the mirror lags.
    #[must_use]
    pub const fn lag_entries(&self) -> u64 {
        self.checkpointed.0.saturating_sub(self.through.0)
    }
}
