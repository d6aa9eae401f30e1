//! The derivation of an erasure's generation from the rows of the generation that it replaces.
//!
//! The result equals a replay of the site's history under the new rules, but only the visits of the erased person are
//! counted again. A derivation has these steps:
//!
//! 1. An [`ErasedEventSearch`] inspects the identifiers of all events and finds the event runs with an erased event.
//! 2. The [`Derivation`] replays the events of those runs, and of the minutes with an erased event, under both sets of
//!    rules. The old rules must reproduce the stored rows, and the result under the new rules replaces it.
//! 3. A [`SlotCheck`] confirms that the property keys keep their slots, if the erased events can have affected them.
//!
//! Replicas that replay the history must reach the same state. Every step therefore fails if it cannot show that the
//! results are equal, and the caller then replays the history too.

mod excerpt;
mod row_changes;
mod search;
mod slot_check;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{ControlFlow, RangeInclusive},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{
    HourStart, LogIndex, RowReadError, RowReader, SiteRow, UnixMillis,
    stored::{EventBatch, SiteCommand, SiteEvents},
};

use self::{excerpt::Excerpt, row_changes::RowChanges};
use super::{
    error::StateError,
    expiry::ExpiryBounds,
    hour_cache::{HourCache, read_hour},
    kept_sources::{ChangedVisits, SOURCE_KEPT_MS_MAX},
    site_state::SiteState,
};
use crate::{
    CompiledRules, RuleSetError, cell::remove_rollups_covering, dedup::Dedup,
    rows::stored_values::ValueTransfer, visit::event_run::EventRun,
};

pub use search::ErasedEventSearch;
pub use slot_check::SlotCheck;

/// The reason why a generation must be built by replaying the site's history.
#[derive(Debug, thiserror::Error)]
pub enum DeriveError {
    /// The rules cannot be compiled.
    #[error(transparent)]
    Rules(#[from] RuleSetError),
    /// The rows cannot be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The result could differ from that of a replay, or would need too much memory.
    #[error("{0}")]
    Unsupported(&'static str),
}

impl From<RowReadError> for DeriveError {
    fn from(error: RowReadError) -> Self {
        Self::State(error.into())
    }
}

/// A site's part of one log entry.
#[derive(Clone, Copy, Debug)]
pub enum HistoryItem<'a> {
    /// Events of the site.
    Events {
        /// The batch with the tables that the events refer to.
        batch: &'a EventBatch,
        /// The events.
        events: &'a SiteEvents,
        /// The recorded verdict code of each event. Empty if they are unknown.
        codes: &'a [u8],
    },
    /// A command of the site.
    Command(&'a SiteCommand),
}

/// A step that reads a site's history in log order.
pub trait HistoryReader: Send + 'static {
    /// Reads one item. Returns `Break` if no further items are needed.
    ///
    /// # Errors
    ///
    /// Fails if the item shows that the generation cannot be derived.
    fn read(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        item: HistoryItem<'_>,
    ) -> Result<ControlFlow<()>, DeriveError>;
}

/// The replacement of the event runs that contain erased events. It must read all commands and import marks up to the
/// base generation's index, and the events in [`Self::times`].
pub struct Derivation {
    base: SiteState,
    rules: Arc<CompiledRules>,
    /// The runs of the base generation that contain an erased event.
    affected: Vec<EventRun>,
    times: Vec<RangeInclusive<UnixMillis>>,
    excerpt: Excerpt,
}

impl HistoryReader for Derivation {
    fn read(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        item: HistoryItem<'_>,
    ) -> Result<ControlFlow<()>, DeriveError> {
        self.excerpt.apply(index, leader_time, item)?;
        Ok(ControlFlow::Continue(()))
    }
}

impl Derivation {
    /// Returns the ranges of event times that the derivation needs. They are sorted and disjoint.
    #[must_use]
    pub fn times(&self) -> &[RangeInclusive<UnixMillis>] {
        &self.times
    }

    /// Returns the number of events that were counted again.
    #[must_use]
    pub const fn replayed_events(&self) -> u64 {
        self.excerpt.events
    }

    /// Returns the check of the property slots, if one is needed. Call this after the history has been read.
    #[must_use]
    pub fn slot_check(&self) -> Option<SlotCheck> {
        SlotCheck::new(&self.base, &self.rules, self.excerpt.last_erased_slot)
    }

    /// Returns the changes that turn the base generation's rows into those of the new generation. A row without a value
    /// is removed.
    ///
    /// # Errors
    ///
    /// Fails if the replayed events do not reproduce the base generation's rows, or if a row cannot be read.
    pub fn finish(
        mut self,
        rows: &dyn RowReader,
    ) -> Result<BTreeMap<SiteRow, Option<Bytes>>, DeriveError> {
        self.excerpt.finish(&self.base, &self.affected)?;
        let mut changes = RowChanges::new(rows);
        let kept = self.excerpt.kept_runs(&self.affected);
        let kept_hours: BTreeSet<HourStart> = hours_of(&kept).collect();
        let mut affected_by_hour: BTreeMap<HourStart, Vec<&EventRun>> = BTreeMap::new();
        for run in &self.affected {
            for segment in &run.segments {
                affected_by_hour.entry(segment.hour).or_default().push(run);
            }
        }

        let state = &mut self.base;
        state.runs.evict(|run| {
            let candidates = affected_by_hour.get(&first_hour_of(run));
            let mut candidates = candidates.into_iter().flatten();
            candidates.any(|affected| affected.covers(&run.ids, run.first_ms(), run.last_ms()))
        });
        for (hour, affected) in &affected_by_hour {
            let has_kept = kept_hours.contains(hour);
            match state.hot_from.is_some_and(|hot_from| *hour < hot_from) {
                true => state.clear_stored_hour(
                    *hour,
                    affected,
                    has_kept,
                    &self.excerpt,
                    &mut changes,
                )?,
                false => state.clear_hot_hour(*hour, has_kept, &self.excerpt)?,
            }
        }
        state.adopt_kept(kept, &self.excerpt);
        state.update_first_hour(&changes)?;
        state.forget_erased_ids(&self.excerpt, &mut changes)?;
        state.dropped = Arc::new(self.excerpt.remaining_drops(&state.dropped));

        if state.ever_kept_source {
            state.load_dependent_sales(&self.affected, &changes)?;
        }
        // The dictionary and the hot rows would otherwise keep values of the erased events.
        state.rebuild_at_bytes = 0;
        state.runs.set_unwritten();
        let writes = state.checkpoint(&changes)?;
        changes.extend(writes);
        Ok(changes.into_map())
    }
}

impl SiteState {
    /// Removes the affected runs from a stored hour and corrects its minutes. Removes the hour if nothing remains.
    fn clear_stored_hour(
        &mut self,
        hour: HourStart,
        affected: &[&EventRun],
        has_kept: bool,
        excerpt: &Excerpt,
        changes: &mut RowChanges<'_>,
    ) -> Result<(), DeriveError> {
        let mut stored = read_hour(changes, hour)?.unwrap_or_default();
        stored.rows.retain(|row| {
            let mut affected = affected.iter();
            !affected.any(|run| run.covers(&row.ids, row.run_first_ms, row.run_last_ms))
        });
        excerpt.correct_minutes(hour, &mut stored.minutes)?;
        if has_kept || !stored.rows.is_empty() {
            changes.set(SiteRow::Rows(hour), Some(stored.encode()));
            self.stale.insert(hour);
            return Ok(());
        }
        changes.set(SiteRow::Rows(hour), None);
        // The totals of an expired hour are final.
        if hour >= self.expiry.applied.expired_before {
            changes.set(SiteRow::HourRollup(hour), None);
            let removals = remove_rollups_covering(changes, &self.settings.zone, hour)?;
            changes.extend(removals);
        }
        Ok(())
    }

    /// Corrects the minutes of an hour in memory, whose affected runs are already evicted. Removes the hour if nothing
    /// remains.
    fn clear_hot_hour(
        &mut self,
        hour: HourStart,
        has_kept: bool,
        excerpt: &Excerpt,
    ) -> Result<(), DeriveError> {
        let sums = self.hours.entry(hour).or_default();
        excerpt.correct_minutes(hour, Arc::make_mut(&mut sums.minutes))?;
        if !has_kept && self.runs.iter().all(|run| run.segment(hour).is_none()) {
            self.hours.remove(&hour);
        }
        Ok(())
    }

    /// Adds the remaining parts of the affected runs, and replaces the recent minutes that had an erased event.
    fn adopt_kept(&mut self, kept: Vec<EventRun>, excerpt: &Excerpt) {
        let source = excerpt.without_erased();
        let mut transfer = ValueTransfer::new(source.interner.values(), &mut self.interner);
        for mut run in kept {
            for segment in &mut run.segments {
                segment.remap(&mut transfer);
            }
            self.runs.adopt(run);
        }
        let mut recent = source.recent.clone();
        recent.remap(&mut transfer);
        self.recent.replace(&excerpt.minutes, &recent);
    }

    /// Loads the sales that can have inherited their source from an affected run or from a deleted visit, so that the
    /// checkpoint looks it up again. A deleted visit can be the person's, but its events are no longer found.
    fn load_dependent_sales(
        &mut self,
        affected: &[EventRun],
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let (mut changed, mut store) = (ChangedVisits::default(), HourCache::new(rows));
        for run in affected {
            changed.record(&run.ids, run.first_ms(), run.last_ms());
        }
        let expiry = self.expiry.applied;
        if expiry.expired_before != ExpiryBounds::NONE.expired_before {
            let from = expiry.deleted_before();
            for hour in self
                .settings
                .zone
                .hours(from, UnixMillis(from.0 + SOURCE_KEPT_MS_MAX))
            {
                let hour = store.get(hour)?;
                for sale in hour
                    .hour
                    .rows
                    .iter()
                    .filter(|row| row.segment.keeps_source())
                {
                    changed.record(&sale.ids, from.0, from.0);
                }
            }
        }
        self.load_affected_sales(changed, &mut store)
    }

    /// Advances the first hour if it had only erased events.
    fn update_first_hour(&mut self, rows: &dyn RowReader) -> Result<(), DeriveError> {
        let expired_before = self.expiry.applied.expired_before;
        let Some(first) = self.first_hour.filter(|first| *first >= expired_before) else {
            return Ok(());
        };
        let stored = rows.first(SiteRow::Rows(first), SiteRow::Rows(HourStart(i64::MAX)))?;
        self.first_hour = match stored {
            Some(SiteRow::Rows(hour)) => Some(hour),
            _ => self.hours.keys().next().copied(),
        };
        match self.first_hour {
            Some(_) => Ok(()),
            None => Err(DeriveError::Unsupported("no event remains")),
        }
    }

    /// Removes the erased events from the indexes that detect duplicates.
    fn forget_erased_ids(
        &mut self,
        excerpt: &Excerpt,
        changes: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        let ids = excerpt.erased_ids.removals(changes)?;
        changes.extend(ids);
        self.dedup = Dedup::load(&self.dedup.to_stored(), changes)?;
        Ok(())
    }
}

fn hours_of(runs: &[EventRun]) -> impl Iterator<Item = HourStart> {
    let segments = runs.iter().flat_map(|run| &run.segments);
    segments.map(|segment| segment.hour)
}

fn first_hour_of(run: &EventRun) -> HourStart {
    let first = run.segments.first();
    first.map_or(HourStart(i64::MIN), |segment| segment.hour)
}
