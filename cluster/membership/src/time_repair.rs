//! The job that sets the time of a group back after a wrong clock has moved it into the future.
//!
//! A group that is ahead of the clock looks like a clock that is behind, so the clock needs a confirmation first.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ringtail_metadata::{Actor, METADATA_GROUP, Metadata, MetadataCommand};
use ringtail_partition::Partitions;
use ringtail_proto::{Feature, GroupId, UnixMillis};

use crate::{MembershipError, NodeHealthMonitor, is_clock_settled};

const INTERVAL: Duration = Duration::from_secs(1);
/// The wait if other evidence supports the clock. It covers two polls of the peers.
const SHORT_WAIT: Duration = Duration::from_secs(10);
/// The wait without such evidence, in which a time service can correct the clock.
const LONG_WAIT: Duration = Duration::from_secs(15 * 60);
/// The start of 2026. No ring is older, so a clock that shows an earlier time has not been set.
const PLAUSIBLE_FROM: UnixMillis = UnixMillis(1_767_225_600_000);

/// Returns the groups on this node whose time is far ahead of its clock.
#[must_use]
pub fn groups_ahead_of_clock(metadata: &Metadata, partitions: &Partitions) -> BTreeSet<GroupId> {
    let (now, hosted) = (partitions.clock().now(), partitions.hosted().into_iter());
    hosted
        .filter_map(|group| Some((group, partitions.leader_time(group).ok()?)))
        .chain([(METADATA_GROUP, metadata.applied_time())])
        .filter_map(|(group, time)| time.is_far_ahead_of(now).then_some(group))
        .collect()
}

/// Resets the time of the groups that this node leads.
pub struct TimeRepair {
    /// The metadata group.
    pub metadata: Metadata,
    /// The partitions, and the node's clock.
    pub partitions: Arc<Partitions>,
    /// The source of the peers' clocks.
    pub node_health: Arc<NodeHealthMonitor>,
    /// This node's name in the audit log.
    pub actor: Actor,
}

impl TimeRepair {
    /// Runs until it is aborted.
    pub async fn run(self) {
        let clock = self.partitions.clock();
        let mut ticks = clock.job_timer("time repair", INTERVAL);
        let mut ahead_since = None;
        loop {
            ticks.tick().await;
            let groups = groups_ahead_of_clock(&self.metadata, &self.partitions);
            let Some(wait) = self.wait().filter(|_| !groups.is_empty()) else {
                ahead_since = None;
                continue;
            };
            if clock.elapsed() < *ahead_since.get_or_insert(clock.elapsed()) + wait {
                continue;
            }
            for group in groups {
                if let Err(error) = self.reset_if_leader(group).await {
                    tracing::warn!(%group, %error, "cannot set the time of a group back");
                }
            }
        }
    }

    /// Returns how long a group must be ahead before it is reset, or `None` if it must not be reset.
    fn wait(&self) -> Option<Duration> {
        let (clock, view) = (self.partitions.clock(), self.metadata.view());
        if clock.now() < PLAUSIBLE_FROM
            || clock.is_jump_pending()
            || !view.has_feature(Feature::TimeReset)
        {
            return None;
        }
        let members = view.nodes().iter().filter(|node| node.is_member()).count();
        let has_jumped_ahead = !is_clock_settled(clock);
        confirmation_time(
            self.node_health.agreeing_clocks(),
            members,
            has_jumped_ahead,
        )
    }

    async fn reset_if_leader(&self, group: GroupId) -> Result<(), MembershipError> {
        if group == METADATA_GROUP && self.metadata.is_leader() {
            let command = MetadataCommand::ResetTime {
                to: self.partitions.clock().now(),
            };
            let reset = self
                .metadata
                .execute(command, &self.actor, "a clock was wrong");
            reset.await.map_err(MembershipError::failure)?;
        } else if self.partitions.is_leader(group) {
            let reset = self.partitions.reset_time(group);
            reset.await.map_err(MembershipError::failure)?;
        } else {
            return Ok(());
        }
        tracing::warn!(%group, "the time of a group was in the future, and has been set back");
        Ok(())
    }
}

/// A recent jump ahead explains the group's time, and so confirms the clock of a single node.
const fn confirmation_time(
    agreeing_clocks: usize,
    members: usize,
    has_jumped_ahead: bool,
) -> Option<Duration> {
    if 2 * agreeing_clocks <= members {
        None
    } else if agreeing_clocks > 1 || has_jumped_ahead {
        Some(SHORT_WAIT)
    } else {
        Some(LONG_WAIT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_needs_a_majority_and_a_single_one_needs_time_or_an_earlier_jump() {
        for (agreeing, members) in [(1, 2), (1, 3), (2, 4), (2, 5)] {
            assert_eq!(confirmation_time(agreeing, members, true), None);
        }
        assert_eq!(confirmation_time(2, 3, false), Some(SHORT_WAIT));
        assert_eq!(confirmation_time(1, 1, true), Some(SHORT_WAIT));
        assert_eq!(confirmation_time(1, 1, false), Some(LONG_WAIT));
    }
}
