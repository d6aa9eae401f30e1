//! The reconciler that writes the desired generations to the logs of the groups this node leads.

use std::{fmt, sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use ringtail_partition::{Partitions, SiteGenerations};
use ringtail_proto::{
    Generation, SiteId,
    stored::{GenerationBegin, GenerationCommand, generation_command::Change},
};
use ringtail_runtime::boxed;
use tokio::time::timeout;

use crate::{
    DesiredGeneration, DesiredGenerations, DesiredSiteState, HistoryError, HistoryOptions,
};

/// The time to wait for a change to be applied. After a timeout, the next round detects whether it took effect.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum number of sites whose changes are proposed concurrently.
const CONCURRENT_SITES_MAX: usize = 16;

/// Makes the generations in the logs of locally led groups match the desired generations.
pub struct GenerationReconciler {
    partitions: Arc<Partitions>,
    desired_state: Arc<dyn DesiredGenerations>,
    options: HistoryOptions,
}

impl GenerationReconciler {
    /// Creates a reconciler for this node's partitions.
    #[must_use]
    pub fn new(
        partitions: Arc<Partitions>,
        desired_state: Arc<dyn DesiredGenerations>,
        options: HistoryOptions,
    ) -> Self {
        Self {
            partitions,
            desired_state,
            options,
        }
    }

    /// Runs rounds until it is aborted.
    #[boxed]
    pub async fn run(self: Arc<Self>) {
        let period = Duration::from_millis(self.options.round_interval_ms);
        let mut ticks = self
            .partitions
            .clock()
            .job_timer("generation reconciler", period);
        loop {
            ticks.tick().await;
            self.run_once().await;
        }
    }

    /// Runs one round for all reprocessed sites in locally led groups. Returns the number of changes that took effect.
    #[boxed]
    pub async fn run_once(&self) -> usize {
        let slots = self.partitions.slots();
        let is_led_here = |site: &SiteId| self.partitions.is_leader(slots.group_of(*site));
        let desired_state = self.desired_state.sites().into_iter().filter(is_led_here);
        let desired_state: Vec<DesiredSiteState> = desired_state
            .filter_map(|site| self.desired_state.for_site(site))
            .collect();
        let changed = stream::iter(desired_state).map(|desired| async move {
            let site = desired.site;
            self.reconcile(&desired).await.unwrap_or_else(|error| {
                metrics::counter!("ringtail_reprocess_failures_total").increment(1);
                tracing::warn!(%site, %error, "reprocess: failed to change generations");
                0
            })
        });
        let changed = changed.buffer_unordered(CONCURRENT_SITES_MAX);
        changed.fold(0, async |sum, changed| sum + changed).await
    }

    async fn reconcile(&self, desired: &DesiredSiteState) -> Result<usize, HistoryError> {
        let group = self.partitions.slots().group_of(desired.site);
        let plan = GenerationPlan::new(desired, &self.partitions.generations(desired.site)?);
        let mut changes = 0;
        for change in &plan.changes {
            let command = GenerationCommand {
                site: desired.site.0,
                change: Some(change.clone()),
            };
            let changed = self.partitions.change_generation(group, command);
            let changed = timeout(CHANGE_TIMEOUT, changed).await;
            let took_effect = changed.map_err(|_| HistoryError::Undecided { group })??;
            tracing::info!(site = %desired.site, %plan, took_effect, "reprocess: proposed a generation change");
            changes += usize::from(took_effect);
        }
        Ok(changes)
    }
}

/// The generation changes to propose for one site.
#[derive(Clone, Debug, Default, PartialEq)]
struct GenerationPlan {
    changes: Vec<Change>,
}

impl GenerationPlan {
    /// Plans new generations before ending old ones, so that a site always has one.
    fn new(desired: &DesiredSiteState, present: &SiteGenerations) -> Self {
        if desired.is_deleted {
            let delete = (!present.live.is_empty()).then_some(Change::DeleteSite(true));
            return Self {
                changes: delete.into_iter().collect(),
            };
        }
        let is_new = |target: &&DesiredGeneration| target.generation > present.last;
        let begins = desired.generations.iter().filter(is_new).map(|target| {
            Change::Begin(GenerationBegin {
                generation: target.generation.0,
                rules: target.rules.clone(),
            })
        });
        // A stale desired state does not know about higher generation numbers, so keep those.
        let is_obsolete = |live: &&Generation| {
            let mut targets = desired.generations.iter();
            **live <= desired.last && !targets.any(|target| target.generation == **live)
        };
        let ends = present.live.iter().filter(is_obsolete);
        Self {
            changes: begins
                .chain(ends.map(|ended| Change::End(ended.0)))
                .collect(),
        }
    }
}

impl fmt::Display for GenerationPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, change) in self.changes.iter().enumerate() {
            let separator = if position == 0 { "" } else { ", " };
            match change {
                Change::Begin(begin) => write!(formatter, "{separator}begin {}", begin.generation)?,
                Change::End(generation) => write!(formatter, "{separator}end {generation}")?,
                Change::DeleteSite(_) => write!(formatter, "{separator}delete the site")?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the plan for a site whose log has assigned numbers up to `given` and whose active generations are `live`.
    fn check((last, targets): (u32, &[u32]), (given, live): (u32, &[u32]), expect: &str) {
        let targets = targets.iter().map(|number| DesiredGeneration {
            generation: Generation(*number),
            rules: format!("rules of {number}").into(),
        });
        let desired = DesiredSiteState {
            last: Generation(last),
            generations: targets.collect(),
            ..DesiredSiteState::default()
        };
        let present = SiteGenerations {
            last: Generation(given),
            live: live.iter().copied().map(Generation).collect(),
            ..SiteGenerations::default()
        };
        let plan = GenerationPlan::new(&desired, &present);
        assert_eq!(plan.to_string(), expect);
        for change in &plan.changes {
            if let Change::Begin(begin) = change {
                assert_eq!(begin.rules, format!("rules of {}", begin.generation));
            }
        }
    }

    #[test]
    fn plan_contains_only_missing_changes() {
        check((1, &[0, 1]), (0, &[0]), "begin 1");
        check((1, &[0, 1]), (1, &[0, 1]), "");
        check((1, &[1]), (1, &[0, 1]), "end 0");
        check((2, &[1, 2]), (1, &[0, 1]), "begin 2, end 0");
        check((2, &[0, 2]), (0, &[0]), "begin 2");
    }

    #[test]
    fn a_site_is_deleted_once() {
        let desired = DesiredSiteState {
            is_deleted: true,
            ..DesiredSiteState::default()
        };
        for (live, expect) in [(&[0, 1][..], "delete the site"), (&[], "")] {
            let present = SiteGenerations {
                live: live.iter().copied().map(Generation).collect(),
                ..SiteGenerations::default()
            };
            assert_eq!(GenerationPlan::new(&desired, &present).to_string(), expect);
        }
    }

    #[test]
    fn stale_desired_state_neither_ends_unknown_generations_nor_restarts_ended_ones() {
        check((0, &[0]), (1, &[0, 1]), "");
        check((1, &[0, 1]), (1, &[1]), "");
        check((1, &[0, 1]), (2, &[1, 2]), "");
    }
}
