//! The search for the event runs that contain erased events.

use std::{
    collections::BTreeSet,
    ops::{ControlFlow, RangeInclusive},
    sync::Arc,
};

use ringtail_proto::{
    HourStart, LogIndex, RowReader, SiteGeneration, SiteRow, UnixMillis, VisitorId,
};

use super::{
    ErasurePlanner, PlanError,
    excerpt::{Excerpt, minute_of},
    merged,
    undo::{UndoneImports, require},
};
use crate::{
    CompiledRules, ExclusionFilter, RuleSet, SiteState,
    block::absent_id,
    state::{hot_runs::HotRuns, hour_cache::HourCache},
    zone::{HOUR_MS, MINUTE_MS},
};

/// The maximum number of erased events. The planner keeps them in memory.
const ERASED_EVENTS_MAX: usize = 100_000;

/// Finds the erased events and their runs. It must inspect all events of the people up to [`Self::index`].
pub struct ErasedEventSearch {
    site: SiteGeneration,
    base: SiteState,
    /// The rules under which the rows were counted.
    old_rules: RuleSet,
    /// Those rules with the exclusions of the current erasure.
    new_rules: RuleSet,
    old_excluded: ExclusionFilter,
    new_excluded: ExclusionFilter,
    /// The time and visitor of each erased event.
    erased: BTreeSet<(i64, u64)>,
    undone: UndoneImports,
}

impl ErasedEventSearch {
    /// Starts a search for the erasure that has begun in these rows. `rules` are those with which the generation began.
    ///
    /// # Errors
    ///
    /// Fails if no erasure has begun, or if a row cannot be read.
    pub fn new(
        site: SiteGeneration,
        rules: &RuleSet,
        rows: &dyn RowReader,
    ) -> Result<Self, PlanError> {
        let base = SiteState::load(site.site, rows)?;
        if base.erasures.pending.is_empty() || base.erasures.steps > 0 {
            return Err(PlanError::Unsupported(
                "no erasure has begun, or a step was already applied",
            ));
        }
        let extended = |rules: &RuleSet, added| RuleSet {
            exclusions: merged(&rules.exclusions, added),
            ..rules.clone()
        };
        let old_rules = extended(rules, &base.erasures.completed);
        let new_rules = extended(&old_rules, &base.erasures.pending);
        Ok(Self {
            site,
            undone: UndoneImports::new(site.generation, &base.erasures.pending, &old_rules),
            old_excluded: ExclusionFilter::new(&old_rules.exclusions)?,
            new_excluded: ExclusionFilter::new(&new_rules.exclusions)?,
            old_rules,
            new_rules,
            base,
            erased: BTreeSet::new(),
        })
    }

    /// Returns the last entry that the rows include.
    #[must_use]
    pub const fn index(&self) -> LogIndex {
        self.base.index
    }

    /// Inspects one event. `previous` is the visitor id of the previous day.
    pub fn inspect(
        &mut self,
        visitor: VisitorId,
        previous: Option<VisitorId>,
        user_id: Option<&str>,
        time: UnixMillis,
        import_source: Option<&str>,
    ) {
        let contains = |filter: &ExclusionFilter| filter.contains(visitor, previous, user_id, time);
        if self.erased.len() <= ERASED_EVENTS_MAX
            && (contains(&self.new_excluded) || self.undone.inspect(import_source, user_id))
            && !contains(&self.old_excluded)
        {
            self.erased.insert((time.0, visitor.0));
        }
    }

    /// Returns the hashes of the users in the undone imports. Each event of these users must be passed to [`Self::inspect_user`].
    pub fn imported_users(&self) -> impl Iterator<Item = [u8; 16]> {
        self.undone
            .users
            .iter()
            .copied()
            .filter(|_| self.undone.is_small())
    }

    /// Inspects the user of an event, after all calls of [`Self::inspect`].
    pub fn inspect_user(&mut self, user_id: &str, import_source: Option<&str>) {
        self.undone.inspect_user(import_source, user_id);
    }

    /// Finds the runs that contain the erased events.
    ///
    /// # Errors
    ///
    /// Fails if there are too many erased events, or if a row cannot be read.
    pub fn finish(mut self, rows: &dyn RowReader) -> Result<ErasurePlanner, PlanError> {
        if self.erased.len() > ERASED_EVENTS_MAX {
            return Err(PlanError::Unsupported("too many events are erased"));
        }
        self.undone.check_search()?;
        let (mut affected, mut store) = (HotRuns::default(), HourCache::new(rows));
        for (time_ms, visitor) in self
            .erased
            .iter()
            .flat_map(|&(time_ms, id)| [(time_ms, id), (time_ms, absent_id(id))])
        {
            if !affected.covers(&[visitor], time_ms, time_ms)
                && let Some(run) = self.base.find_run(visitor, time_ms, &mut store)?
            {
                affected.adopt(run);
            }
        }
        let minutes: BTreeSet<i64> = self.erased.iter().map(|(ms, _)| minute_of(*ms)).collect();
        let spans = affected.iter().map(|run| (run.first_ms(), run.last_ms()));
        // A copy of an imported event can have another time within the same UTC hour.
        let length = if self.undone.is_empty() {
            MINUTE_MS
        } else {
            HOUR_MS
        };
        let starts = minutes
            .iter()
            .map(|ms| ms.div_euclid(length).saturating_mul(length));
        let surroundings = starts.map(|ms| (ms, ms.saturating_add(length - 1)));
        if !self.undone.is_empty() {
            // A site that loses all its events must look like a new one again.
            require(
                has_other_hours(&affected, rows)?,
                "the site has no other stored hour",
            )?;
        }
        let compile = |rules| CompiledRules::new(rules).map(Arc::new);
        let rules = [compile(&self.old_rules)?, compile(&self.new_rules)?];
        Ok(ErasurePlanner {
            times: merge_spans(spans.chain(surroundings).collect()),
            excerpt: Excerpt::new(self.site, &self.base, rules, &affected, minutes),
            base: self.base,
            undone: self.undone,
            affected,
        })
    }
}

/// Returns true if a stored hour has none of these runs.
fn has_other_hours(runs: &HotRuns, rows: &dyn RowReader) -> Result<bool, PlanError> {
    let segments = runs.iter().flat_map(|run| &run.segments);
    let (affected, mut is_found) = (
        BTreeSet::from_iter(segments.map(|it| SiteRow::Rows(it.hour))),
        false,
    );
    let [first, last] = [i64::MIN, i64::MAX].map(|ms| SiteRow::Rows(HourStart(ms)));
    rows.keys(first, last, &mut |row| {
        is_found = !affected.contains(&row);
        if is_found {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    })?;
    Ok(is_found)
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
