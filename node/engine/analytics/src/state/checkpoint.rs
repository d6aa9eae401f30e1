//! Checkpoints: one batch of writes that brings the store up to the state's log index.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::HashMap;
use ringtail_proto::{HourStart, RowReader, RowWrite, SiteRow};

use super::{
    error::StateError,
    hour_cache::read_hour,
    site_row::{SiteRowBody, SiteRowTrailer, StoredSettings, encode_hot},
    site_state::{REBUILD_BYTES_MIN, SiteState},
};
use crate::{
    cell::{day_of, remove_rollups_covering},
    interner::Interner,
    ledger::Ledger,
    rows::{
        stored_hour::StoredHour, stored_row::rows_of_run, stored_runs::StoredRuns,
        stored_values::ValueTransfer,
    },
    visit::event_run::EventRun,
};

/// With this many hot rows, all event runs are rewritten into one row.
const HOT_ROWS_MAX: usize = 128;

impl SiteState {
    /// Returns the writes that bring the store from the last checkpoint to this state. Afterwards the state is clean:
    /// late events are merged, hours that left the hot window are stored as rows and rollups, and event runs that no
    /// event can join any more are evicted.
    ///
    /// If the store rejects the writes, the state must be discarded.
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn checkpoint(&mut self, rows: &dyn RowReader) -> Result<Vec<RowWrite>, StateError> {
        self.load_hot_state(rows)?;
        self.merge_late(rows)?;
        self.keep_sources(rows)?;
        let mut writes = Vec::new();
        if let Some(hot_from) = self.hot_from {
            self.advance_hot_window(hot_from, rows, &mut writes)?;
        }
        self.write_expiry(rows, &mut writes)?;
        self.dedup
            .checkpoint(self.leader_time, self.index, rows, &mut writes)?;
        self.lines.checkpoint(
            self.leader_time,
            self.expiry.applied.closed_before,
            rows,
            &mut writes,
        )?;
        self.timed_ids.checkpoint(
            self.leader_time,
            self.expiry.applied.closed_before,
            self.index,
            rows,
            &mut writes,
        )?;
        Ledger::checkpoint(&mut self.ledger, rows, &mut writes)?;
        if self.interner.bytes() >= self.rebuild_at_bytes {
            self.rebuild_dictionary();
        }
        self.write_hot(&mut writes);
        writes.push(self.site_row_write());
        self.count_hot_events();
        // No row holds pending late events, so a restart would lose them.
        assert!(
            self.late.is_empty(),
            "a checkpoint must merge all late events"
        );
        self.dirty_since = None;
        self.incomplete_since = None;
        self.merged_late = 0;
        self.is_checkpoint_requested = false;
        Ok(writes)
    }

    /// Advances the hot window to the leader timestamp, and writes the hours that left it and those whose rows are
    /// stale.
    fn advance_hot_window(
        &mut self,
        old_hot_from: HourStart,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        let settings = self.settings.clone();
        let hot_from = self.hot_window_start().max(old_hot_from);
        let left = self.hours.range(..hot_from).map(|(hour, _)| *hour);
        self.stale.extend(left);
        let stale = std::mem::take(&mut self.stale);
        if let Some(first) = stale.first().filter(|hour| **hour < old_hot_from) {
            self.rewrite_log.record(*first, self.index);
        }
        stale
            .iter()
            .for_each(|hour| self.hour_visitors.invalidate(*hour));
        self.write_hours(&stale, old_hot_from, rows, writes)?;
        self.hours.retain(|hour, _| *hour >= hot_from);
        self.runs
            .evict(|run| run.last_ms().saturating_add(settings.visit_timeout_ms) < hot_from.0);
        self.hot_from = Some(hot_from);
        Ok(())
    }

    /// Writes the rows and rollups of these hours. Hours before `stored_before` already have rows in the store.
    fn write_hours(
        &self,
        stale: &BTreeSet<HourStart>,
        stored_before: HourStart,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        let mut runs: HashMap<HourStart, Vec<&EventRun>> = HashMap::new();
        for run in self.runs.iter() {
            for segment in run
                .segments
                .iter()
                .filter(|segment| stale.contains(&segment.hour))
            {
                runs.entry(segment.hour).or_default().push(run);
            }
        }
        let (expiry, mut changed_days) = (self.expiry.applied, BTreeSet::new());
        for hour in stale.iter().filter(|hour| !expiry.is_deleted(**hour)) {
            let stored = if *hour < stored_before {
                read_hour(rows, *hour)?
            } else {
                None
            };
            let runs = runs.remove(hour).unwrap_or_default();
            let stored = self.merge_with_stored(*hour, stored.unwrap_or_default(), runs);
            let encoded = stored.encode();
            writes.push(RowWrite {
                row: SiteRow::Rows(*hour),
                value: Some(encoded.clone()),
            });
            // The totals of an expired hour are final.
            if *hour < expiry.expired_before {
                continue;
            }
            writes.push(RowWrite {
                row: SiteRow::HourRollup(*hour),
                value: Some(stored.rollup(&encoded, self.settings.sketch_key)),
            });
            changed_days.insert(day_of(&self.settings.zone, *hour).start);
        }
        for day in changed_days {
            for write in remove_rollups_covering(rows, &self.settings.zone, day)? {
                if !writes.contains(&write) {
                    writes.push(write);
                }
            }
        }
        Ok(())
    }

    /// Returns the current rows of an hour: the stored rows, with those of in-memory runs replaced by their current
    /// segments.
    fn merge_with_stored(
        &self,
        hour: HourStart,
        mut stored: StoredHour,
        runs: Vec<&EventRun>,
    ) -> StoredHour {
        stored.rows.retain(|row| {
            !self
                .runs
                .covers(&row.ids, row.run_first_ms, row.run_last_ms)
        });
        let mut transfer = ValueTransfer::new(self.interner.values(), &mut stored.interner);
        for run in runs {
            for mut row in rows_of_run(run, self.interner.values(), |candidate| candidate == hour) {
                row.remap(&mut transfer);
                stored.rows.push(row);
            }
        }
        if let Some(sums) = self.hours.get(&hour) {
            stored.minutes.merge(&sums.minutes);
            stored.remainder_counts.merge(&sums.remainder_counts);
        }
        stored.cap_values(self.value_limit);
        stored
    }

    /// Writes the in-memory event runs. A large site stores them in hot rows, each holding the runs that changed since
    /// the previous row, so a run is written once per checkpoint in which it changed. A hot row is removed when all of
    /// its runs are superseded, at the latest when they leave memory. A small site stores its runs in the site row.
    fn write_hot(&mut self, writes: &mut Vec<RowWrite>) {
        let remove = |slot: u8| RowWrite {
            row: SiteRow::Hot(slot),
            value: None,
        };
        if self.runs.is_small() {
            if !self.hot_slots.is_empty() {
                writes.extend(std::mem::take(&mut self.hot_slots).into_iter().map(remove));
                self.runs.set_unwritten();
            }
            return;
        }
        if self.hot_slots.len() >= HOT_ROWS_MAX {
            self.runs.set_unwritten();
        }
        let used: BTreeSet<u8> = self.runs.iter().filter_map(|run| run.written_in).collect();
        let mut slots = Vec::new();
        for slot in std::mem::take(&mut self.hot_slots) {
            if used.contains(&slot) {
                slots.push(slot)
            } else {
                writes.push(remove(slot))
            }
        }
        if self.runs.unwritten().next().is_some() {
            let free = (0..=u8::MAX).find(|slot| !slots.contains(slot));
            let slot = free.expect("there are more slots than HOT_ROWS_MAX");
            let runs = StoredRuns::from_runs(self.runs.unwritten(), self.interner.values());
            writes.retain(|write| write.row != SiteRow::Hot(slot));
            writes.push(RowWrite {
                row: SiteRow::Hot(slot),
                value: Some(encode_hot(&runs)),
            });
            self.runs.set_written(slot);
            slots.push(slot);
        }
        self.hot_slots = slots;
    }

    /// Recomputes the number of events in the hot hours.
    pub(super) fn count_hot_events(&mut self) {
        let minutes = self.hours.values().flat_map(|sums| sums.minutes.iter());
        self.hot_events = minutes.map(|(_, minute)| minute.events as usize).sum();
    }

    pub(super) fn site_row_write(&self) -> RowWrite {
        RowWrite {
            row: SiteRow::Site,
            value: Some(self.site_row().encode()),
        }
    }

    fn site_row(&self) -> SiteRowBody {
        let values = self.interner.values();
        let runs = (self.runs.is_small() && !self.is_cold())
            .then(|| StoredRuns::from_runs(self.runs.with_homes(), values));
        let (recent, recent_values) = self.recent.to_stored(values);
        SiteRowBody {
            index: self.index,
            leader_time: self.leader_time,
            settings: StoredSettings::from_settings(&self.settings),
            timeout_ms_max: self.timeout_ms_max,
            hot_from: self.hot_from,
            first_hour: self.first_hour,
            imports: (*self.imports).clone(),
            dropped: (*self.dropped).clone(),
            dedup: self.dedup.to_stored(),
            hours: self
                .hours
                .iter()
                .map(|(hour, sums)| {
                    (
                        *hour,
                        sums.minutes.to_stored(),
                        sums.remainder_counts.clone(),
                    )
                })
                .collect(),
            recent_values,
            recent,
            hot_slots: self.hot_slots.clone(),
            v1_runs: None,
            expiry: self.expiry.stored,
            erasures: (*self.erasures).clone(),
            journal: self.journal.clone(),
            value_limit: self.value_limit,
            trailer: SiteRowTrailer {
                keeps_source: self.ever_kept_source.then_some(self.settings.keeps_source),
                runs,
            },
        }
    }

    /// Rebuilds the dictionary with only the values in use. Stored rows have their own dictionaries and are not
    /// affected.
    fn rebuild_dictionary(&mut self) {
        let old = std::mem::take(&mut self.interner);
        let mut interner = Interner::default();
        let mut transfer = ValueTransfer::new(old.values(), &mut interner);
        self.runs.translate(&mut transfer);
        self.recent.remap(&mut transfer);
        self.interner = interner;
        self.rebuild_at_bytes = REBUILD_BYTES_MIN.max(2 * self.interner.bytes());
        self.rebuild_caps();
    }

    /// Recomputes the distinct values of each hot hour from its segments.
    pub(super) fn rebuild_caps(&mut self) {
        let mut caps: BTreeMap<HourStart, super::value_caps::ValueCaps> = BTreeMap::new();
        for segment in self.runs.iter().flat_map(|run| &run.segments) {
            if self.hours.contains_key(&segment.hour) {
                caps.entry(segment.hour)
                    .or_default()
                    .record_segment(segment, self.interner.values());
            }
        }
        for (hour, caps) in caps {
            if let Some(sums) = self.hours.get_mut(&hour) {
                sums.caps = caps;
            }
        }
    }
}
