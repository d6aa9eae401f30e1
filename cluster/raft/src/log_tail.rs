//! The entries that a leader keeps for members that lack them, although its own state machine no longer needs them.
//!
//! Without them, a member that was away briefly would need a snapshot, and a snapshot that takes longer than the time
//! between two purges would be outdated on arrival.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use ringtail_proto::{LogIndex, NodeId};
use tokio::time::Instant;

/// A member counts as catching up for this long after its last progress. This covers the pauses between the attempts of
/// a snapshot.
const ACTIVE_FOR: Duration = Duration::from_secs(30);

/// The limits on the entries that are kept for absent members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TailLimits {
    /// The time for which entries are kept for an absent member. Zero keeps no entries for any member.
    pub age_max: Duration,
    /// No entries are kept for absent members while the node's log is larger than this.
    pub log_bytes_max: u64,
}

/// The state of a leader's log and replication.
pub(crate) struct LeaderLog {
    /// The last matching index of each other member, if it is known.
    pub(crate) matched: BTreeMap<NodeId, Option<LogIndex>>,
    pub(crate) purged: Option<LogIndex>,
    /// The size of the node's log, for all groups.
    pub(crate) log_bytes: u64,
}

/// Keeps a member's entries until it is dropped.
pub(crate) type TransferGuard = Arc<()>;

/// Decides how far one group's log is purged.
#[derive(Default)]
pub(crate) struct LogTail {
    /// The last entry that the state machine no longer needs.
    unneeded: Option<LogIndex>,
    /// The last entry whose purge was requested.
    requested: Option<LogIndex>,
    members: BTreeMap<NodeId, MemberProgress>,
    /// The snapshots that are being sent.
    transfers: BTreeMap<NodeId, Weak<()>>,
}

struct MemberProgress {
    matched: Option<LogIndex>,
    /// The last time at which the member had advanced or was receiving a snapshot.
    active_at: Instant,
}

impl LogTail {
    /// Records that the state machine no longer needs the entries up to an index.
    pub(crate) fn release(&mut self, unneeded: LogIndex) {
        self.unneeded = self.unneeded.max(Some(unneeded));
    }

    /// Returns true if the log has entries that the state machine does not need.
    pub(crate) fn is_holding(&self) -> bool {
        self.requested < self.unneeded
    }

    /// Records that a snapshot for a member is about to be read.
    pub(crate) fn begin_transfer(&mut self, member: NodeId) -> TransferGuard {
        let guard = TransferGuard::default();
        self.transfers.insert(member, Arc::downgrade(&guard));
        guard
    }

    /// Returns the index up to which the log should be purged now, unless that was already requested. Without `leader`,
    /// nothing is kept for other members.
    pub(crate) fn next_purge(
        &mut self,
        leader: Option<&LeaderLog>,
        limits: TailLimits,
        now: Instant,
    ) -> Option<LogIndex> {
        let mut purge = self.unneeded;
        if let Some(leader) = leader {
            self.observe(leader, now);
            for member in self.members.values() {
                if member.is_awaited(leader, limits, now) {
                    purge = purge.min(member.matched);
                }
            }
        }
        let is_new = purge > self.requested;
        self.requested = self.requested.max(purge);
        purge.filter(|_| is_new)
    }

    fn observe(&mut self, leader: &LeaderLog, now: Instant) {
        self.transfers.retain(|_, guard| guard.strong_count() > 0);
        let mut known = std::mem::take(&mut self.members);
        // A member's time starts only once it lacks entries, however long the group was quiet before.
        let lagging = leader
            .matched
            .iter()
            .filter(|(_, matched)| **matched < self.unneeded);
        for (&node, &matched) in lagging {
            let idle = known
                .remove(&node)
                .filter(|known| known.matched == matched && !self.transfers.contains_key(&node));
            let active_at = idle.map_or(now, |idle| idle.active_at);
            self.members
                .insert(node, MemberProgress { matched, active_at });
        }
    }
}

impl MemberProgress {
    fn is_awaited(&self, leader: &LeaderLog, limits: TailLimits, now: Instant) -> bool {
        let idle = now - self.active_at;
        let needs_snapshot = self.matched.is_some() && self.matched < leader.purged;
        let is_worth_keeping = !needs_snapshot && leader.log_bytes <= limits.log_bytes_max;
        idle < limits.age_max && (idle < ACTIVE_FOR || is_worth_keeping)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: NodeId = NodeId(2);
    const LIMITS: TailLimits = TailLimits {
        age_max: Duration::from_secs(3_600),
        log_bytes_max: 1_000,
    };

    /// A leader whose log is purged up to 10, and whose state machine needs nothing up to 100.
    struct Leader(LogTail, Instant);

    impl Leader {
        fn new() -> Self {
            let mut tail = LogTail::default();
            tail.release(LogIndex(100));
            Self(tail, Instant::now())
        }

        fn purge_at(&mut self, second: u64, matched: Option<u64>, log_bytes: u64) -> Option<u64> {
            let leader = LeaderLog {
                matched: [(MEMBER, matched.map(LogIndex))].into(),
                purged: Some(LogIndex(10)),
                log_bytes,
            };
            let now = self.1 + Duration::from_secs(second);
            let purge = self.0.next_purge(Some(&leader), LIMITS, now);
            purge.map(|index| index.0)
        }
    }

    #[test]
    fn entries_wait_for_an_absent_member_until_either_limit() {
        for (second, log_bytes) in [(3_600, 0), (3_599, 1_001)] {
            let mut leader = Leader::new();
            assert_eq!(leader.purge_at(0, Some(40), 0), Some(40));
            assert_eq!(leader.purge_at(3_599, Some(40), 1_000), None);
            assert_eq!(leader.purge_at(second, Some(40), log_bytes), Some(100));
            assert!(!leader.0.is_holding());
        }
    }

    #[test]
    fn entries_wait_beyond_both_limits_for_a_snapshot_and_the_catch_up_after_it() {
        let mut leader = Leader::new();
        let transfer = leader.0.begin_transfer(MEMBER);
        for second in [0, 9_000] {
            assert_eq!(leader.purge_at(second, None, 5_000), None);
        }
        drop(transfer);
        assert_eq!(leader.purge_at(9_001, None, 5_000), None);
        assert_eq!(leader.purge_at(9_100, Some(60), 5_000), Some(60));
        assert_eq!(leader.purge_at(9_200, Some(150), 5_000), Some(100));
    }

    #[test]
    fn quiet_time_before_an_absence_does_not_count() {
        let mut leader = Leader::new();
        assert_eq!(leader.purge_at(0, Some(100), 0), Some(100));
        leader.0.release(LogIndex(200));
        assert_eq!(leader.purge_at(9_000, Some(100), 0), None);
    }

    #[test]
    fn nothing_waits_for_an_absent_member_that_needs_a_snapshot_anyway() {
        let mut leader = Leader::new();
        leader.purge_at(0, Some(9), 0);
        assert_eq!(leader.purge_at(30, Some(9), 0), Some(100));
    }
}
