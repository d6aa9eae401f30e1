//! The last step of an erasure, after it is done. Its exclusions move from the site's rules, whose size is limited, to rows.
//!
//! The leader of the site's group first writes them to the partition's log. Every generation, including one that is built later,
//! drops the subject's events from that entry on. They leave the rules only if no earlier entry has such an event.

use std::{collections::BTreeSet, time::Duration};

use ringtail_analytics::{Exclusion, ExclusionFilter, ExclusionKey, ExclusionSubject, RuleSet};
use ringtail_metadata::{ErasureStage, MetadataCommand, SiteGenerationSet, SiteSchedule};
use ringtail_proto::{
    Feature, SiteId,
    stored::{SiteCommand, site_command::Change},
};

use super::{ErasureError, ErasureJob, log_failure};
use crate::archive::{exclusions, index_keys};

const ROUND_INTERVAL: Duration = Duration::from_secs(2);
/// The delay before another attempt after a failure, or while the log still holds a late copy of an erased event. The copy
/// disappears when the log is archived.
const RETRY_DELAY: Duration = Duration::from_secs(5 * 60);

impl ErasureJob {
    pub(super) async fn run_retirement(&self) {
        let mut ticks = self.clock.job_timer("exclusion retirement", ROUND_INTERVAL);
        let mut schedule = SiteSchedule::new(self.metadata.view());
        loop {
            ticks.tick().await;
            let due = schedule.take_due(self.partitions.led(), self.clock.elapsed());
            if !self.metadata.view().has_feature(Feature::ExclusionRows) {
                continue;
            }
            for site in due {
                if !schedule.is_responsible_for(site) {
                    continue;
                }
                let outcome = self.retire_exclusions(site).await;
                if !matches!(outcome, Ok(true)) {
                    schedule.schedule(site, self.clock.elapsed() + RETRY_DELAY);
                }
                log_failure(outcome.map(drop));
            }
        }
    }

    /// Returns true if the serving rules of these generations have exclusions that will leave them.
    pub(super) fn will_retire_exclusions(
        &self,
        generations: Option<&SiteGenerationSet>,
    ) -> Result<bool, ErasureError> {
        let rules = RuleSet::decode_or_default(generations.map_or(&[], |set| &set.serving.rules))?;
        Ok(self.metadata.view().has_feature(Feature::ExclusionRows)
            && rules.exclusions.iter().any(is_of_person))
    }

    /// Retires the exclusions of a site's finished erasures. Returns false if some must stay for now.
    async fn retire_exclusions(&self, site: SiteId) -> Result<bool, ErasureError> {
        let mut finished = self.finished_exclusions(site)?;
        if finished.is_empty() {
            return Ok(true);
        }
        let stored = RuleSet {
            exclusions: finished.clone(),
            ..RuleSet::default()
        };
        let command = SiteCommand {
            site: site.0,
            change: Some(Change::StoreExclusions(stored.encode()?.into())),
        };
        self.router.command(site, command)?.applied().await?;
        let in_history = self.keys_with_events(site, &finished).await?;
        finished.retain(|exclusion| !exclusion.keys().any(|key| in_history.contains(&key)));
        // Further erasures may have changed the rules during the search.
        let (before, mut rules) = self.serving_rules(site)?;
        rules
            .exclusions
            .retain(|exclusion| !finished.contains(exclusion));
        let after = rules.encode()?;
        if !finished.is_empty() && after != before {
            self.execute(MetadataCommand::RetireExclusions {
                site,
                before,
                after,
            })
            .await?;
            tracing::info!(%site, exclusions = finished.len(), "erase: the exclusions have left the rules");
        }
        Ok(in_history.is_empty())
    }

    /// Returns the rules of a site's serving generation, both encoded and decoded.
    pub(super) fn serving_rules(&self, site: SiteId) -> Result<(Vec<u8>, RuleSet), ErasureError> {
        let set = self.metadata.view().generation_set(site);
        let encoded = set.map(|set| set.serving.rules.clone()).unwrap_or_default();
        let rules = RuleSet::decode_or_default(&encoded)?;
        Ok((encoded, rules))
    }

    /// Returns the exclusions in a site's rules whose people no open erasure names. An erasure that is not in the rules yet does not
    /// count, because it may be waiting for room.
    fn finished_exclusions(&self, site: SiteId) -> Result<Vec<Exclusion>, ErasureError> {
        // The rules are read first, because an erasure is already open when its exclusions enter them.
        let mut finished = self.serving_rules(site)?.1.exclusions;
        finished.retain(is_of_person);
        if finished.is_empty() {
            return Ok(finished);
        }
        let mut open = self.metadata.view().erasures();
        open.retain(|erasure| {
            erasure.site == site
                && erasure.is_open()
                && (erasure.has_taken_effect() || erasure.stage == ErasureStage::Building)
        });
        let open = open.iter().flat_map(|erasure| exclusions(erasure));
        let open: BTreeSet<ExclusionKey> = open.flat_map(|exclusion| exclusion.keys()).collect();
        finished.retain(|exclusion| !exclusion.keys().any(|key| open.contains(&key)));
        Ok(finished)
    }

    /// Returns the keys of the events in the site's history that these exclusions cover.
    async fn keys_with_events(
        &self,
        site: SiteId,
        excluded: &[Exclusion],
    ) -> Result<BTreeSet<ExclusionKey>, ErasureError> {
        self.partitions
            .group(self.partitions.slots().group_of(site))?
            .read_index()
            .await?;
        let end = self.applied_index(site).await?;
        let _permit = self.searches.acquire().await;
        let (history, keys) = (self.history(site, end)?, index_keys(site, excluded));
        let state = (ExclusionFilter::new(excluded)?, BTreeSet::new());
        let searched = history.search(&keys, state, |(filter, found), row| {
            if let Some(visitor) = row.visitor
                && filter.contains(visitor, row.visitor_previous, row.user_id, row.time)
            {
                found.extend(ExclusionKey::of_event(
                    visitor,
                    row.visitor_previous,
                    row.user_id.map(str::as_bytes),
                ));
            }
        });
        Ok(searched.await?.1)
    }
}

const fn is_of_person(exclusion: &Exclusion) -> bool {
    !matches!(exclusion.subject, ExclusionSubject::Import(_))
}
