//! The planning of an erasure's steps.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use bytes::Bytes;
use ringtail_proto::{HourStart, LogIndex, RowReadError, RowReader, SiteRow, UnixMillis};

use super::{
    error::PlanError,
    excerpt::{Excerpt, HistoryItem},
    step::{Completion, ErasureStep, RunOutline},
    undo::UndoneImports,
};
use crate::{
    SiteState, StateError,
    rows::stored_runs::StoredRuns,
    state::{hot_runs::HotRuns, hour_cache::HourCache, kept_sources::ChangedVisits},
    visit::event_run::EventRun,
};

/// The size of the stored hours at which a step is full. The partition applies nothing else while it rewrites them.
const STEP_ROW_BYTES: usize = 1 << 20;
/// The number of runs at which a step is full.
const STEP_RUNS: usize = 100;
/// The maximum size of an encoded step.
const STEP_BYTES_MAX: usize = 2 << 20;

/// The changes that erase people from a generation.
#[derive(Clone, Debug)]
pub struct ErasurePlan {
    /// The encoded steps, of which there is at least one. The first has the latest hours, because those are the most
    /// likely to have changed, and an erasure can be planned again as long as no step was applied.
    pub steps: Vec<Bytes>,
    /// The hours whose visits change.
    pub hours: BTreeSet<HourStart>,
}

/// Works out the replacements of the runs that contain erased events. It must read all commands and import marks up to
/// the index of the rows, and the events in [`Self::times`].
pub struct ErasurePlanner {
    pub(super) base: SiteState,
    /// The runs that contain an erased event.
    pub(super) affected: HotRuns,
    pub(super) times: Vec<RangeInclusive<UnixMillis>>,
    pub(super) excerpt: Excerpt,
    pub(super) undone: UndoneImports,
}

impl ErasurePlanner {
    /// Returns the ranges of event times that the planner needs. They are sorted and disjoint.
    #[must_use]
    pub fn times(&self) -> &[RangeInclusive<UnixMillis>] {
        &self.times
    }

    /// Reads the next item of the site's history, in log order.
    ///
    /// # Errors
    ///
    /// Fails if the item shows that the people cannot be erased in place.
    pub fn read(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        item: HistoryItem<'_>,
    ) -> Result<(), PlanError> {
        self.check_copies(index, leader_time, item)?;
        self.excerpt.apply(index, leader_time, item)
    }

    /// Returns the first entry with an order of an undone import, once all items are read. A copy of an order can have any time, so
    /// all later items must then be passed to [`Self::check_copies`].
    #[must_use]
    pub const fn first_undone_order(&self) -> Option<LogIndex> {
        self.undone.first_order_at
    }

    /// Checks that an item does not depend on an earlier event of an undone import.
    ///
    /// # Errors
    ///
    /// Fails if it may.
    pub fn check_copies(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        item: HistoryItem<'_>,
    ) -> Result<(), PlanError> {
        let HistoryItem::Events {
            batch,
            events,
            codes,
        } = item
        else {
            return Ok(());
        };
        self.undone.read(
            (index, leader_time),
            (batch, events),
            codes,
            self.excerpt.without_erased().flags,
        )
    }

    /// Returns the number of events that were counted again.
    #[must_use]
    pub const fn replayed_events(&self) -> u64 {
        self.excerpt.events
    }

    /// Returns the plan.
    ///
    /// # Errors
    ///
    /// Fails if the replayed events do not reproduce the rows, or if a row cannot be read.
    pub fn finish(mut self, rows: &dyn RowReader) -> Result<ErasurePlan, PlanError> {
        self.undone.check_property_keys(&self.base.settings)?;
        self.excerpt.finish(&self.base, &self.affected)?;
        let groups = group_runs(&self.affected, rows)?.into_iter();
        let mut steps: Vec<ErasureStep> = (0..)
            .zip(groups)
            .map(|(number, runs)| self.step(number, &runs))
            .collect();
        for step in &steps {
            if self.base.runs_removed_by(step, rows)?.is_none() {
                return Err(PlanError::Unsupported(
                    "a stored minute does not match its replayed events",
                ));
            }
        }
        let sales = self.dependent_sales(rows)?;
        let changed = steps.iter().flat_map(|step| &step.removed).chain(&sales);
        let hours = changed.flat_map(RunOutline::hours).collect();
        if let Some(last) = steps.last_mut() {
            last.completion = Some(Completion {
                sales,
                drops: self.excerpt.erased_drops(),
                ledger: self.excerpt.ledger_erasure(rows)?,
                ids: self.excerpt.erased_ids,
            });
        }
        let steps: Vec<Bytes> = steps.iter().map(ErasureStep::encode).collect();
        if steps.iter().all(|step| step.len() <= STEP_BYTES_MAX) {
            Ok(ErasurePlan { steps, hours })
        } else {
            Err(PlanError::Unsupported("a step is too large for the log"))
        }
    }

    fn step(&self, number: u32, runs: &[&EventRun]) -> ErasureStep {
        let removed: Vec<RunOutline> = runs.iter().map(|run| RunOutline::of(run)).collect();
        let hours = removed.iter().flat_map(RunOutline::hours).collect();
        let (minute_starts, minutes) = self.excerpt.minute_changes(&hours);
        let replayed = self.excerpt.without_erased();
        let values = replayed.interner.values();
        let kept = self.excerpt.kept_runs(runs.iter().copied()).into_iter();
        ErasureStep {
            began_at: self.base.erasures.began_at,
            number,
            expiry: self.base.expiry.applied,
            removed,
            kept: StoredRuns::from_runs(kept.map(|run| (run.visitor(), run)), values),
            minutes,
            recent: replayed.recent.select(&minute_starts).to_stored(values),
            minute_starts,
            completion: None,
        }
    }

    /// Returns the remaining sales that can have inherited their source from an affected run.
    fn dependent_sales(&mut self, rows: &dyn RowReader) -> Result<Vec<RunOutline>, StateError> {
        if !self.base.ever_kept_source {
            return Ok(Vec::new());
        }
        let mut changed = ChangedVisits::default();
        for run in self.affected.iter() {
            changed.record(&run.ids, run.first_ms(), run.last_ms());
        }
        let in_memory = self.base.runs.clone();
        self.base
            .load_affected_sales(changed, &mut HourCache::new(rows))?;
        let others = self.base.runs.iter().filter(|run| {
            let covers = |runs: &HotRuns| runs.covers(&run.ids, run.first_ms(), run.last_ms());
            let has_affected_visitor = self.affected.for_visitor(&run.ids).next().is_some();
            !covers(&self.affected) && (has_affected_visitor || !covers(&in_memory))
        });
        let sales = others
            .chain(self.excerpt.kept_runs(self.affected.iter()))
            .filter(|run| run.segments.iter().any(|segment| segment.keeps_source()));
        Ok(sales.map(RunOutline::of).collect())
    }
}

/// Divides runs into the groups of one step each, latest first. Runs that share an hour are in the same group.
fn group_runs<'a>(
    runs: &'a HotRuns,
    rows: &dyn RowReader,
) -> Result<Vec<Vec<&'a EventRun>>, RowReadError> {
    let mut runs: Vec<&EventRun> = runs.iter().collect();
    runs.sort_by_key(|run| std::cmp::Reverse(run.last_ms()));
    let (mut groups, mut group) = (Vec::new(), Vec::new());
    let mut row_bytes: BTreeMap<HourStart, usize> = BTreeMap::new();
    for run in runs {
        let is_full =
            group.len() >= STEP_RUNS || row_bytes.values().sum::<usize>() >= STEP_ROW_BYTES;
        let last_hour = run.segments.last().map(|segment| segment.hour);
        if is_full && last_hour < row_bytes.keys().next().copied() {
            groups.push(std::mem::take(&mut group));
            row_bytes.clear();
        }
        for segment in &run.segments {
            let row = rows.get(SiteRow::Rows(segment.hour))?;
            row_bytes.insert(segment.hour, row.map_or(0, |row| row.len()));
        }
        group.push(run);
    }
    groups.push(group);
    Ok(groups)
}
