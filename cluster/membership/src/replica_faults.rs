//! The definition of a healthy replica: its log, store and archive are complete, and its peers can connect to it.
//!
//! Status, `/health/caught-up`, leadership, the moves of groups and the alerts all use it.

use std::collections::BTreeSet;

use ringtail_proto::{GroupId, wire::peer::VitalsReply};

/// The reasons why the replicas on a node cannot be relied on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaFaults {
    /// The groups whose rows are damaged.
    pub damaged: BTreeSet<GroupId>,
    /// The groups whose replica lacks entries that it once acknowledged.
    pub incomplete: BTreeSet<GroupId>,
    /// Whether a segment of the log is damaged. All groups share the log.
    pub has_damaged_log: bool,
    /// Whether archive files still have to be copied. A file that no node has does not count, because every replica
    /// lacks it.
    pub lacks_archive_files: bool,
    /// Whether a peer that the node reaches cannot connect to it.
    pub is_unreachable: bool,
}

impl ReplicaFaults {
    /// Returns true if all replicas of the node are healthy.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        *self == Self::default()
    }

    /// Returns true if the log and the rows of one group are complete and reachable. The progress of the group's archive
    /// is reported separately.
    #[must_use]
    pub fn is_intact(&self, group: GroupId) -> bool {
        !(self.damaged.contains(&group)
            || self.incomplete.contains(&group)
            || self.has_damaged_log
            || self.is_unreachable)
    }
}

impl From<&VitalsReply> for ReplicaFaults {
    fn from(reply: &VitalsReply) -> Self {
        Self {
            damaged: groups(&reply.damaged_groups),
            incomplete: groups(&reply.incomplete_groups),
            has_damaged_log: reply.has_damaged_log,
            lacks_archive_files: reply.archive_files_waiting > 0,
            is_unreachable: reply.is_unreachable,
        }
    }
}

/// The faults that a node has found in the data of sites. No replica is known to be better, so they only affect the
/// status.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SiteFaults {
    /// The number of sites that the node cannot load or checkpoint.
    pub failing_sites: u64,
    /// The groups whose replicas differ, without a majority for one version.
    pub differing: BTreeSet<GroupId>,
}

impl From<&VitalsReply> for SiteFaults {
    fn from(reply: &VitalsReply) -> Self {
        Self {
            failing_sites: reply.failing_sites,
            differing: groups(&reply.differing_groups),
        }
    }
}

fn groups(ids: &[u32]) -> BTreeSet<GroupId> {
    ids.iter().copied().map(GroupId).collect()
}
