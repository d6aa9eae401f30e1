//! The plan of a maintenance round, which is computed, logged and then executed.

use std::fmt;

use hashbrown::HashSet;
use ringtail_proto::SiteGeneration;

use crate::{
    checkpoint::evictions::Evictions, options::PartitionOptions,
    site::site_status::SiteStatusSnapshot,
};

/// The checkpoints and passivations of one maintenance round.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MaintenancePlan {
    /// Dirty sites to write, the most urgent first.
    pub(crate) checkpoints: Vec<PlannedCheckpoint>,
    /// Sites to passivate once they are clean, least recently used first, with the time of their last use.
    pub(crate) passivations: Vec<(SiteGeneration, u64)>,
}

/// The checkpoint of one site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PlannedCheckpoint {
    pub(crate) site: SiteGeneration,
    pub(crate) reason: CheckpointReason,
    /// The size of the state to write. It includes the hot state of a cold site, which the checkpoint may have to load.
    pub(crate) state_bytes: u64,
}

impl PlannedCheckpoint {
    fn new(
        (site, status): &(SiteGeneration, SiteStatusSnapshot),
        reason: CheckpointReason,
    ) -> Self {
        Self {
            site: *site,
            reason,
            state_bytes: status.memory_bytes.max(status.hot_state_bytes),
        }
    }
}

/// The reason for a checkpoint. Variants are ordered by urgency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CheckpointReason {
    /// All dirty sites are written, because the node is stopping or the log must be purged.
    Forced,
    /// The site's state requested it.
    Requested,
    /// The site is being evicted.
    Eviction,
    /// Late events have reached their maximum waiting time.
    Late,
    /// Too much log would have to be replayed.
    LogBytes,
    /// The site has been dirty for the maximum time.
    Age,
}

/// The inputs of a plan other than the sites.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MaintenanceInput {
    pub(crate) now_ms: u64,
    pub(crate) node_log_bytes: u64,
    pub(crate) is_forced: bool,
    /// The maximum number of active sites in the partition.
    pub(crate) sites_max: usize,
    /// The fraction of their memory that the sites should free.
    pub(crate) memory_excess: f64,
}

impl MaintenancePlan {
    /// Computes the plan. This is a pure function.
    pub(crate) fn compute(
        statuses: &[(SiteGeneration, SiteStatusSnapshot)],
        input: MaintenanceInput,
        options: &PartitionOptions,
    ) -> Self {
        let mut due: Vec<_> = statuses
            .iter()
            .filter_map(|site| Some((site, checkpoint_reason(&site.1, input, options)?)))
            .collect();
        due.sort_unstable_by_key(|((site, status), reason)| (*reason, status.dirty_at_ms, *site));
        if !input.is_forced {
            due.truncate(options.round_checkpoints_max);
        }
        let due = due
            .into_iter()
            .map(|(site, reason)| PlannedCheckpoint::new(site, reason));
        Self::with_evictions(due.collect(), statuses, input, options)
    }

    /// Computes a plan that only evicts sites, so the caller does not wait for unrelated checkpoints.
    pub(crate) fn for_eviction(
        statuses: &[(SiteGeneration, SiteStatusSnapshot)],
        input: MaintenanceInput,
        options: &PartitionOptions,
    ) -> Self {
        Self::with_evictions(Vec::new(), statuses, input, options)
    }

    /// Adds the evictions to the checkpoints that are due.
    fn with_evictions(
        mut checkpoints: Vec<PlannedCheckpoint>,
        statuses: &[(SiteGeneration, SiteStatusSnapshot)],
        input: MaintenanceInput,
        options: &PartitionOptions,
    ) -> Self {
        let evictions = Evictions::select(statuses, input, options);
        let mut planned: HashSet<_> = checkpoints.iter().map(|planned| planned.site).collect();
        let dirty = evictions
            .checkpoints
            .into_iter()
            .filter(|(site, _)| planned.insert(*site));
        checkpoints
            .extend(dirty.map(|site| PlannedCheckpoint::new(site, CheckpointReason::Eviction)));
        checkpoints.sort_by_key(|planned| planned.reason);
        Self {
            checkpoints,
            passivations: evictions.passivations,
        }
    }
}

/// Returns how long a site's late events wait. A checkpoint takes time in proportion to the site's size, so a large site
/// collects more events for each.
fn late_wait_ms(status: &SiteStatusSnapshot) -> u64 {
    const WAIT_MS_MIN: u64 = 4_000;
    const BYTES_PER_MS: u64 = 2 << 10;
    WAIT_MS_MIN + status.hot_state_bytes / BYTES_PER_MS
}

fn checkpoint_reason(
    status: &SiteStatusSnapshot,
    input: MaintenanceInput,
    options: &PartitionOptions,
) -> Option<CheckpointReason> {
    status.dirty_since?;
    if is_backing_off(status, input) {
        return None;
    }
    let age = |since_ms: u64| input.now_ms.saturating_sub(since_ms);
    let log_bytes = input
        .node_log_bytes
        .saturating_sub(status.dirty_at_log_bytes);
    if input.is_forced {
        Some(CheckpointReason::Forced)
    } else if status.is_checkpoint_requested {
        Some(CheckpointReason::Requested)
    } else if status
        .late_at_ms
        .is_some_and(|since_ms| age(since_ms) >= late_wait_ms(status).min(options.late_age_ms_max))
    {
        Some(CheckpointReason::Late)
    } else if log_bytes >= options.dirty_log_bytes_max {
        Some(CheckpointReason::LogBytes)
    } else if age(status.dirty_at_ms) >= options.dirty_age_ms_max {
        Some(CheckpointReason::Age)
    } else {
        None
    }
}

/// Returns true if the last checkpoint failed and the retry is not due yet. A forced round ignores the backoff.
pub(super) const fn is_backing_off(status: &SiteStatusSnapshot, input: MaintenanceInput) -> bool {
    input.now_ms < status.retry_at_ms && !input.is_forced
}

impl fmt::Display for MaintenancePlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |requested: CheckpointReason| {
            let reasons = self.checkpoints.iter().map(|planned| planned.reason);
            reasons.filter(|reason| *reason == requested).count()
        };
        write!(formatter, "checkpoint {} sites", self.checkpoints.len())?;
        for (reason, name) in [
            (CheckpointReason::Requested, "request"),
            (CheckpointReason::Late, "late"),
            (CheckpointReason::LogBytes, "log bytes"),
            (CheckpointReason::Age, "age"),
            (CheckpointReason::Eviction, "eviction"),
            (CheckpointReason::Forced, "a forced round"),
        ] {
            let sites = count(reason);
            if sites > 0 {
                write!(formatter, ", {sites} for {name}")?;
            }
        }
        write!(formatter, "; passivate {} sites", self.passivations.len())
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{LogIndex, SiteId};

    use super::*;

    const CLEAN: SiteStatusSnapshot = SiteStatusSnapshot {
        dirty_since: None,
        dirty_at_ms: 0,
        dirty_at_log_bytes: 0,
        late_at_ms: None,
        is_checkpoint_requested: false,
        used_at_ms: 0,
        failures: 0,
        retry_at_ms: 0,
        memory_bytes: 1_000,
        releasable_bytes: 0,
        hot_state_bytes: 0,
    };

    const DIRTY: SiteStatusSnapshot = SiteStatusSnapshot {
        dirty_since: Some(LogIndex(5)),
        ..CLEAN
    };

    fn options() -> PartitionOptions {
        PartitionOptions {
            site_idle_ms_max: 100,
            dirty_age_ms_max: 50,
            late_age_ms_max: 20,
            dirty_log_bytes_max: 1_000,
            round_checkpoints_max: 2,
            ..PartitionOptions::default()
        }
    }

    const INPUT: MaintenanceInput = MaintenanceInput {
        now_ms: 0,
        node_log_bytes: 0,
        is_forced: false,
        sites_max: 100,
        memory_excess: 0.0,
    };

    const fn site(number: u64) -> SiteGeneration {
        SiteGeneration::first(SiteId(number))
    }

    fn check(statuses: &[SiteStatusSnapshot], input: MaintenanceInput, expect: &str) {
        let statuses: Vec<_> = (1..).map(site).zip(statuses.iter().copied()).collect();
        let plan = MaintenancePlan::compute(&statuses, input, &options());
        assert_eq!(plan.to_string(), expect);
    }

    #[test]
    fn late_event_waits_a_few_seconds_by_default() {
        let late = SiteStatusSnapshot {
            late_at_ms: Some(0),
            hot_state_bytes: 1 << 20,
            ..DIRTY
        };
        let checkpoints = [3_000, 5_000].map(|now_ms| {
            let input = MaintenanceInput { now_ms, ..INPUT };
            MaintenancePlan::compute(&[(site(1), late)], input, &PartitionOptions::default())
                .checkpoints
                .len()
        });
        assert_eq!(checkpoints, [0, 1]);
    }

    #[test]
    fn dirty_site_is_checkpointed_when_a_limit_is_reached() {
        let at = |now_ms| MaintenanceInput { now_ms, ..INPUT };
        let nothing = "checkpoint 0 sites; passivate 0 sites";
        check(&[DIRTY, CLEAN], at(49), nothing);
        check(
            &[DIRTY, CLEAN],
            at(50),
            "checkpoint 1 sites, 1 for age; passivate 0 sites",
        );
        let log_bytes = |node_log_bytes| MaintenanceInput {
            node_log_bytes,
            ..INPUT
        };
        check(&[DIRTY], log_bytes(999), nothing);
        check(
            &[DIRTY],
            log_bytes(1_000),
            "checkpoint 1 sites, 1 for log bytes; passivate 0 sites",
        );
        let late = SiteStatusSnapshot {
            late_at_ms: Some(10),
            ..DIRTY
        };
        check(&[late], at(29), nothing);
        check(
            &[late],
            at(30),
            "checkpoint 1 sites, 1 for late; passivate 0 sites",
        );
        let requested = SiteStatusSnapshot {
            is_checkpoint_requested: true,
            ..DIRTY
        };
        check(
            &[requested],
            at(0),
            "checkpoint 1 sites, 1 for request; passivate 0 sites",
        );
    }

    #[test]
    fn round_checkpoints_oldest_sites_up_to_limit_and_forced_round_checkpoints_all() {
        let dirty_at = |dirty_at_ms| SiteStatusSnapshot {
            dirty_at_ms,
            ..DIRTY
        };
        let statuses = [
            (site(1), dirty_at(3)),
            (site(2), dirty_at(1)),
            (site(3), dirty_at(2)),
        ];
        let input = MaintenanceInput {
            now_ms: 60,
            ..INPUT
        };
        let plan = MaintenancePlan::compute(&statuses, input, &options());
        let sites: Vec<u64> = plan
            .checkpoints
            .iter()
            .map(|planned| planned.site.site.0)
            .collect();
        assert_eq!(sites, [2, 3]);
        let forced = MaintenanceInput {
            is_forced: true,
            ..input
        };
        check(
            &[DIRTY, CLEAN, DIRTY, DIRTY],
            forced,
            "checkpoint 3 sites, 3 for a forced round; passivate 0 sites",
        );
    }

    #[test]
    fn evictions_precede_routine_checkpoints_and_cold_sites_count_with_their_hot_state() {
        let old_and_cold = SiteStatusSnapshot {
            used_at_ms: 60,
            hot_state_bytes: 9_000,
            ..DIRTY
        };
        let unused = SiteStatusSnapshot {
            dirty_at_ms: 59,
            ..DIRTY
        };
        let input = MaintenanceInput {
            now_ms: 60,
            sites_max: 1,
            ..INPUT
        };
        let statuses = [(site(1), old_and_cold), (site(2), unused)];
        let plan = MaintenancePlan::compute(&statuses, input, &options());
        let planned = |number, reason, state_bytes| PlannedCheckpoint {
            site: site(number),
            reason,
            state_bytes,
        };
        let expect = [
            planned(2, CheckpointReason::Eviction, 1_000),
            planned(1, CheckpointReason::Age, 9_000),
        ];
        assert_eq!(plan.checkpoints, expect);
    }

    #[test]
    fn failing_site_backs_off_and_is_not_evicted() {
        let failing = SiteStatusSnapshot {
            failures: 3,
            retry_at_ms: 80,
            ..DIRTY
        };
        let at = |now_ms| MaintenanceInput {
            now_ms,
            sites_max: 1,
            ..INPUT
        };
        let other = SiteStatusSnapshot {
            dirty_at_ms: 79,
            used_at_ms: 1,
            ..DIRTY
        };
        check(
            &[failing, other],
            at(79),
            "checkpoint 1 sites, 1 for eviction; passivate 1 sites",
        );
        check(
            &[failing],
            at(80),
            "checkpoint 1 sites, 1 for age; passivate 0 sites",
        );
        let forced = MaintenanceInput {
            is_forced: true,
            ..at(0)
        };
        check(
            &[failing],
            forced,
            "checkpoint 1 sites, 1 for a forced round; passivate 0 sites",
        );
    }

    #[test]
    fn memory_is_freed_by_unloading_hot_states_and_then_by_passivating() {
        let excess = |memory_excess| MaintenanceInput {
            memory_excess,
            ..INPUT
        };
        let loaded = SiteStatusSnapshot {
            memory_bytes: 1_000_000,
            releasable_bytes: 500_000,
            ..DIRTY
        };
        let idle = SiteStatusSnapshot {
            memory_bytes: 500_000,
            ..CLEAN
        };
        let sites = [idle, idle, loaded];
        check(&sites, excess(0.0), "checkpoint 0 sites; passivate 0 sites");
        check(
            &sites,
            excess(0.2),
            "checkpoint 1 sites, 1 for eviction; passivate 0 sites",
        );
        check(
            &sites,
            excess(0.4),
            "checkpoint 1 sites, 1 for eviction; passivate 1 sites",
        );
    }

    #[test]
    fn large_busy_site_is_not_passivated_for_memory() {
        let at = |now_ms| MaintenanceInput {
            now_ms,
            memory_excess: 0.5,
            ..INPUT
        };
        let large = SiteStatusSnapshot {
            memory_bytes: 1 << 30,
            ..CLEAN
        };
        let sites = [(site(1), large)];
        let plan =
            |now_ms| MaintenancePlan::compute(&sites, at(now_ms), &PartitionOptions::default());
        assert_eq!(plan(1_000).passivations, []);
        assert_eq!(plan(60_000).passivations, [(site(1), 0)]);
    }

    #[test]
    fn idle_clean_sites_are_passivated_and_dirty_sites_only_on_eviction() {
        let at = |now_ms| MaintenanceInput { now_ms, ..INPUT };
        let young_dirty = SiteStatusSnapshot {
            dirty_at_ms: 90,
            ..DIRTY
        };
        check(
            &[CLEAN, young_dirty],
            at(99),
            "checkpoint 0 sites; passivate 0 sites",
        );
        check(
            &[CLEAN, young_dirty],
            at(100),
            "checkpoint 0 sites; passivate 1 sites",
        );
        let crowded = MaintenanceInput {
            sites_max: 2,
            ..INPUT
        };
        check(
            &[DIRTY, CLEAN, CLEAN, CLEAN],
            crowded,
            "checkpoint 1 sites, 1 for eviction; passivate 2 sites",
        );
    }
}
