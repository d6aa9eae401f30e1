//! The application of an erasure's steps to a site's state.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_proto::{HourStart, RowReader, SiteRow, UnixMillis, VisitorId};

use super::{
    merged,
    step::{Completion, ErasureStep, MinuteChange, RunOutline},
};
use crate::{
    ExclusionFilter, SiteState, StateError,
    cell::remove_rollups_covering,
    dedup::{Dedup, ImportedLines},
    rows::minute::{Minute, Minutes},
    state::{
        RowChanges,
        hot_runs::HotRuns,
        hour_cache::{HourCache, read_hour},
        load::load_recent,
    },
    visit::event_run::EventRun,
};

impl SiteState {
    /// Applies a step, unless it is invalid, out of order or outdated. The state then depends on `rows`, which the next
    /// checkpoint must write.
    pub(crate) fn apply_erasure_step(
        &mut self,
        step: &[u8],
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        let erasures = &self.erasures;
        let is_next = |step: &ErasureStep| {
            (step.began_at, step.number) == (erasures.began_at, erasures.steps)
        };
        let Some(step) = ErasureStep::decode(step).filter(is_next) else {
            return Ok(());
        };
        let dirty_since = self.dirty_since;
        // After a checkpoint, all replicas have the same hours in memory and no pending late events.
        rows.extend(self.checkpoint(rows)?);
        if let Some(removed) = self.runs_removed_by(&step, rows)? {
            self.erase(step, &removed, rows)?;
            // The dictionary and the hot rows would otherwise keep the removed runs.
            self.rebuild_at_bytes = 0;
            self.runs.set_unwritten();
            rows.extend(self.checkpoint(rows)?);
        }
        self.dirty_since = dirty_since;
        self.is_checkpoint_requested = true;
        Ok(())
    }

    /// Returns the runs that a step removes, or `None` if the data that it replaces has changed. The state must be clean.
    pub(super) fn runs_removed_by(
        &mut self,
        step: &ErasureStep,
        rows: &dyn RowReader,
    ) -> Result<Option<HotRuns>, StateError> {
        if step.expiry != self.expiry.applied {
            return Ok(None);
        }
        if let Some(completion) = &step.completion
            && !completion.ledger.is_current(&self.ledger, rows)?
        {
            return Ok(None);
        }
        let (mut removed, mut store) = (HotRuns::default(), HourCache::new(rows));
        for outline in &step.removed {
            match self.find_outlined_run(outline, &mut store)? {
                Some(run) if RunOutline::of(&run) == *outline => removed.adopt(run),
                _ => return Ok(None),
            }
        }
        for (hour, changes) in &step.minutes {
            let stored = store.get(*hour)?;
            let in_memory = self.hours.get(hour);
            let minutes = in_memory.map_or(&stored.hour.minutes, |sums| &*sums.minutes);
            let is_unchanged = |change: &MinuteChange| {
                minutes.get(change.number).map(Minute::fingerprint) == Some(change.before)
            };
            if !changes.iter().all(is_unchanged) {
                return Ok(None);
            }
        }
        Ok(Some(removed))
    }

    fn find_outlined_run(
        &mut self,
        outline: &RunOutline,
        store: &mut HourCache<'_>,
    ) -> Result<Option<EventRun>, StateError> {
        let first = outline.first();
        first.map_or(Ok(None), |first| {
            self.find_run(first.visitor, first.time_ms, store)
        })
    }

    fn erase(
        &mut self,
        mut step: ErasureStep,
        removed: &HotRuns,
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        self.runs
            .evict(|run| removed.covers(&run.ids, run.first_ms(), run.last_ms()));
        let runs = &mut self.runs;
        step.kept.load(&mut self.interner, |_, run| runs.adopt(run));
        let segments = self.runs.iter().flat_map(|run| &run.segments);
        let hours_with_runs: BTreeSet<HourStart> = segments.map(|segment| segment.hour).collect();
        let hours: BTreeSet<HourStart> = step.removed.iter().flat_map(RunOutline::hours).collect();
        for hour in hours {
            let minutes = step.minutes.remove(&hour).unwrap_or_default();
            let has_runs = hours_with_runs.contains(&hour);
            if self.is_stored(hour) {
                self.erase_from_stored_hour(hour, removed, minutes, has_runs, rows)?;
            } else if has_runs {
                let sums = self.hours.entry(hour).or_default();
                replace_minutes(Arc::make_mut(&mut sums.minutes), minutes);
            } else {
                self.hours.remove(&hour);
            }
        }
        let (recent, values) = step.recent;
        let recent = load_recent(recent, &values, &mut self.interner).unwrap_or_default();
        self.recent.replace(&step.minute_starts, &recent);
        self.update_first_hour(rows)?;

        let erasures = Arc::make_mut(&mut self.erasures);
        erasures.steps += 1;
        erasures.changed_at = self.index;
        step.completion
            .map_or(Ok(()), |completion| self.complete_erasure(completion, rows))
    }

    fn is_stored(&self, hour: HourStart) -> bool {
        self.hot_from.is_some_and(|hot_from| hour < hot_from)
    }

    /// Removes runs from a stored hour and replaces its minutes. Removes the hour if it has no other runs, neither
    /// stored nor in memory.
    fn erase_from_stored_hour(
        &mut self,
        hour: HourStart,
        removed: &HotRuns,
        minutes: Vec<MinuteChange>,
        has_runs_in_memory: bool,
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        let mut stored = read_hour(rows, hour)?.unwrap_or_default();
        stored
            .rows
            .retain(|row| !removed.covers(&row.ids, row.run_first_ms, row.run_last_ms));
        replace_minutes(&mut stored.minutes, minutes);
        if has_runs_in_memory || !stored.rows.is_empty() {
            rows.set(SiteRow::Rows(hour), Some(stored.encode()));
            self.stale.insert(hour);
            return Ok(());
        }
        rows.set(SiteRow::Rows(hour), None);
        self.rewrite_log.record(hour, self.index);
        self.hour_visitors.invalidate(hour);
        // The totals of an expired hour are final.
        if hour >= self.expiry.applied.expired_before {
            rows.set(SiteRow::HourRollup(hour), None);
            rows.extend(remove_rollups_covering(rows, &self.settings.zone, hour)?);
        }
        Ok(())
    }

    /// Advances the first hour if it had only erased events.
    fn update_first_hour(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        let expired_before = self.expiry.applied.expired_before;
        let Some(first) = self.first_hour.filter(|first| *first >= expired_before) else {
            return Ok(());
        };
        let stored = rows.first(SiteRow::Rows(first), SiteRow::Rows(HourStart(i64::MAX)))?;
        self.first_hour = match stored {
            Some(SiteRow::Rows(hour)) => Some(hour),
            // A site without events must keep its time zone, because the hot window is aligned to it.
            _ => self.hours.keys().next().copied().or(self.hot_from),
        };
        Ok(())
    }

    fn complete_erasure(
        &mut self,
        completion: Completion,
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        rows.extend(completion.ids.removals(rows)?);
        self.dedup = Dedup::load(&self.dedup.to_stored(), rows)?;
        self.lines = ImportedLines::default();
        self.dropped = Arc::new(without_drops(&self.dropped, &completion.drops));
        self.load_sales(&completion.sales, rows)?;
        completion.ledger.apply(self.ledger_mut(), rows)?;
        let erasures = Arc::make_mut(&mut self.erasures);
        let pending = std::mem::take(&mut erasures.pending);
        erasures.completed = merged(&erasures.completed, &pending);
        // The planner has compiled the same exclusions, so they are within the limit.
        if let Ok(erased) = ExclusionFilter::new(&pending) {
            self.ledger_mut().remove_summaries(rows, |it| {
                let time = UnixMillis(it.needed_until_ms);
                erased.contains(VisitorId(it.visitor), None, it.user_id.as_deref(), time)
            })?;
        }
        Ok(())
    }

    /// Loads sales, so that the checkpoint looks up their sources again. Their hours are marked as stale, because
    /// the purge removes the archived visits of those hours.
    fn load_sales(&mut self, sales: &[RunOutline], rows: &dyn RowReader) -> Result<(), StateError> {
        let mut store = HourCache::new(rows);
        for sale in sales {
            if let Some(first) = sale.first() {
                self.load_run_of(first.visitor, first.time_ms, &mut store)?;
            }
            for hour in sale.hours() {
                if self.is_stored(hour) && !store.get(hour)?.hour.rows.is_empty() {
                    self.stale.insert(hour);
                }
            }
        }
        Ok(())
    }
}

fn replace_minutes(minutes: &mut Minutes, changes: Vec<MinuteChange>) {
    for change in changes {
        minutes.set(change.number, change.after.and_then(Minute::from_stored));
    }
}

/// Returns the counts of dropped events in `all` minus those in `removed`.
pub(super) fn without_drops(
    all: &BTreeMap<u8, u64>,
    removed: &BTreeMap<u8, u64>,
) -> BTreeMap<u8, u64> {
    let remaining = all.iter().map(|(reason, count)| {
        let removed = removed.get(reason).copied().unwrap_or(0);
        (*reason, count.saturating_sub(removed))
    });
    remaining.filter(|(_, count)| *count > 0).collect()
}
