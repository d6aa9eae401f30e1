//! The search for the event runs that contain erased events.

use std::{collections::BTreeSet, ops::RangeInclusive, sync::Arc};

use ringtail_proto::{EventFlags, EventId, LogIndex, RowReader, SiteId, UnixMillis, VisitorId};

use super::{
    Derivation, DeriveError,
    excerpt::{Excerpt, MINUTE_MS, RETRIED, minute_of},
};
use crate::{
    CompiledRules, ExclusionFilter, RuleSet, SiteState,
    state::{hot_runs::HotRuns, hour_cache::HourCache, id_hash::IdSet},
    visit::event_run::EventRun,
};

/// The maximum number of erased events. A derivation keeps them in memory.
const ERASED_EVENTS_MAX: usize = 1_000_000;

/// The first step of a derivation. It must inspect all events up to [`Self::index`], and each retry after its original.
pub struct ErasedEventSearch {
    base: SiteState,
    base_rules: Arc<CompiledRules>,
    rules: Arc<CompiledRules>,
    base_excluded: ExclusionFilter,
    excluded: ExclusionFilter,
    /// The time and visitor of each erased event.
    erased: BTreeSet<(i64, u64)>,
    erased_ids: IdSet<u64>,
    /// Whether an event that is not erased has the id of an erased one. A replay would count it.
    has_retries: bool,
    /// Whether only the new rules count old events as those of level 5.
    upgrades_events: bool,
    has_old_events: bool,
}

impl ErasedEventSearch {
    /// Starts a derivation from the generation that has these rows and `base_rules`.
    ///
    /// # Errors
    ///
    /// Fails if the generation has no rows yet, or if `rules` do more than add exclusions.
    pub fn new(
        site: SiteId,
        base_rules: &RuleSet,
        rules: &RuleSet,
        rows: &dyn RowReader,
    ) -> Result<Self, DeriveError> {
        let base = SiteState::load(site, rows)?;
        if base.index == LogIndex(0) {
            return Err(DeriveError::Unsupported("the site has no checkpoint yet"));
        }
        if !only_adds_exclusions(base_rules, rules, base.settings.zone.name()) {
            return Err(DeriveError::Unsupported("other rules have changed"));
        }
        Ok(Self {
            base,
            base_excluded: ExclusionFilter::new(&base_rules.exclusions)?,
            excluded: ExclusionFilter::new(&rules.exclusions)?,
            erased: BTreeSet::new(),
            erased_ids: IdSet::default(),
            has_retries: false,
            upgrades_events: rules.is_of_level_5 != base_rules.is_of_level_5,
            has_old_events: false,
            base_rules: Arc::new(CompiledRules::new(base_rules)?),
            rules: Arc::new(CompiledRules::new(rules)?),
        })
    }

    /// Returns the last entry that the base generation's rows include.
    #[must_use]
    pub const fn index(&self) -> LogIndex {
        self.base.index
    }

    /// Inspects one event. `previous` is the visitor id of the previous day.
    pub fn inspect(
        &mut self,
        id: EventId,
        (visitor, previous): (VisitorId, Option<VisitorId>),
        user_id: Option<&str>,
        time: UnixMillis,
        flags: EventFlags,
    ) {
        self.has_old_events |= !flags.is_level_5();
        if !self.excluded.contains(visitor, previous, user_id, time) {
            self.has_retries |= self.erased_ids.contains(&id.hash());
        } else if self.erased_count() <= ERASED_EVENTS_MAX
            && !self
                .base_excluded
                .contains(visitor, previous, user_id, time)
        {
            self.erased.insert((time.0, visitor.0));
            self.erased_ids.insert(id.hash());
        }
    }

    /// Finds the runs that contain the erased events.
    ///
    /// # Errors
    ///
    /// Fails if the generation cannot be derived, or if a row cannot be read.
    pub fn finish(mut self, rows: &dyn RowReader) -> Result<Derivation, DeriveError> {
        if self.erased_count() > ERASED_EVENTS_MAX {
            return Err(DeriveError::Unsupported("too many events are erased"));
        }
        if self.has_retries {
            return Err(DeriveError::Unsupported(RETRIED));
        }
        if self.upgrades_events && self.has_old_events {
            return Err(DeriveError::Unsupported("some events predate level 5"));
        }
        let affected = self.affected_runs(rows)?;
        let minutes: BTreeSet<i64> = self.erased.iter().map(|(ms, _)| minute_of(*ms)).collect();
        let spans = affected.iter().map(|run| (run.first_ms(), run.last_ms()));
        let minute_spans = minutes.iter();
        let minute_spans = minute_spans.map(|ms| (*ms, ms.saturating_add(MINUTE_MS - 1)));
        Ok(Derivation {
            times: merge_spans(spans.chain(minute_spans).collect()),
            excerpt: Excerpt::new(
                &self.base,
                [self.base_rules, Arc::clone(&self.rules)],
                &affected,
                minutes,
            ),
            base: self.base,
            rules: self.rules,
            affected,
        })
    }

    fn erased_count(&self) -> usize {
        self.erased.len().max(self.erased_ids.len())
    }

    fn affected_runs(&mut self, rows: &dyn RowReader) -> Result<Vec<EventRun>, DeriveError> {
        let settings = Arc::clone(&self.base.settings);
        let (mut found, mut store) = (HotRuns::default(), HourCache::new(rows));
        for &(time_ms, visitor) in &self.erased {
            let ids = [visitor];
            if found.covers(&ids, time_ms, time_ms) {
                continue;
            }
            let is_hit = |run: &&EventRun| run.covers(&ids, time_ms, time_ms);
            let in_memory = self.base.runs.for_visitor(&ids).find(is_hit).cloned();
            if let Some(run) = in_memory {
                found.adopt(run);
                continue;
            }
            // An event that was dropped or has expired is in no run.
            let hour = store.get(settings.zone.hour_of(UnixMillis(time_ms)))?;
            let mut candidates = hour.rows_of(visitor);
            let row =
                candidates.find(|row| (row.run_first_ms..=row.run_last_ms).contains(&time_ms));
            if let Some(row) = row {
                if !self.base.can_load_run(row) {
                    return Err(DeriveError::Unsupported("a visit has partly expired"));
                }
                found.adopt(store.load_run(row, &settings.zone, &mut self.base.interner)?);
            }
        }
        Ok(found.iter().cloned().collect())
    }
}

/// Returns whether `rules` equal `base` with more exclusions. They may also fix the zone that the site has anyway, and
/// upgrade events to level 5, which the search checks.
fn only_adds_exclusions(base: &RuleSet, rules: &RuleSet, zone: &str) -> bool {
    let mut expected = base.clone();
    for exclusion in &rules.exclusions {
        expected.exclude(exclusion.clone());
    }
    expected.is_of_level_5 |= rules.is_of_level_5;
    let fixed = rules.settings.zone.as_ref();
    if rules.settings.is_zone_fixed && fixed.is_some_and(|fixed| fixed.name == zone) {
        expected.settings.zone = fixed.cloned();
        expected.settings.is_zone_fixed = true;
    }
    expected == *rules
}

/// Sorts time spans and joins those that are at most a minute apart.
fn merge_spans(mut spans: Vec<(i64, i64)>) -> Vec<RangeInclusive<UnixMillis>> {
    spans.sort_unstable();
    spans.dedup_by(|(first, last), (_, previous_last)| {
        let is_near = *first <= previous_last.saturating_add(MINUTE_MS);
        if is_near {
            *previous_last = (*previous_last).max(*last);
        }
        is_near
    });
    let spans = spans.into_iter();
    spans
        .map(|(first, last)| UnixMillis(first)..=UnixMillis(last))
        .collect()
}
