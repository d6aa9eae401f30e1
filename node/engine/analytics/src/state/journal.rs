//! Cold sites, which accept events without their hot state in memory.
//!
//! A verdict needs only the site's settings and event ids. A cold site therefore appends accepted events to a journal,
//! and each checkpoint writes only those. Its hot state stays in the store, in a copy of an ordinary site row and in the
//! hot rows. Loading the hot state replays the journal.
//!
//! The archive and the mirror rely on every replica having the same stored hours after a checkpoint. An event that
//! could change a stored hour is therefore never journaled, and neither is a command. Both load the hot state first, as
//! does a checkpoint at which an hour leaves the hot window.
//!
//! A panic while the journal is replayed cannot be skipped like a poisoned entry, because the events were already
//! accepted. The site's queries then fail, and its events stay in the journal and the log until the bug is fixed.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_proto::{HourStart, RowReader, RowWrite, SiteRow};
use serde::{Deserialize, Serialize};

use super::{
    error::StateError,
    event_fields::EventFields,
    hot_runs::HotRuns,
    load::read_site_row,
    resolve::{BatchPositions, resolve},
    site_row::{decode_journal, encode_journal},
    site_state::SiteState,
};
use crate::{block::absent_id, ledger::Ledger, rows::error::damaged};

/// A site with fewer events in its hot state is not unloaded, because one small row is cheaper than a journal.
const UNLOAD_EVENTS_MIN: usize = 4;
/// The number of hot rows at which a checkpoint replays the journal. Replaying needs two more slots.
const SLOTS_MAX: usize = 250;
/// With this many unwritten bytes, a checkpoint is due immediately.
const UNWRITTEN_BYTES_MAX: usize = 16 << 20;

/// The location of a cold site's hot state, and the events that have been accepted since it was unloaded.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Journal {
    /// The hot row that holds the site row from the time of unloading.
    base_slot: u8,
    /// The hot rows with events, oldest first.
    slots: Vec<u8>,
    /// The earliest time in the hot hours and the journal.
    oldest_ms: i64,
    /// The number of events in the hot hours and the journal.
    events: usize,
    /// The sorted ids of the visitors whose events could change a stored hour.
    stored_visitors: Vec<u64>,
    /// The encoded events since the last checkpoint.
    #[serde(skip)]
    unwritten: Vec<u8>,
}

impl Journal {
    pub(super) const fn events(&self) -> usize {
        self.events
    }

    /// Returns the approximate memory usage in bytes.
    pub(super) const fn bytes(&self) -> usize {
        self.unwritten.capacity() + self.stored_visitors.len() * size_of::<u64>()
    }

    pub(super) const fn needs_checkpoint(&self) -> bool {
        self.unwritten.len() >= UNWRITTEN_BYTES_MAX
    }
}

impl SiteState {
    /// Returns true if the hot state is not in memory. A view then needs [`Self::load_hot_state`] first.
    #[must_use]
    pub const fn is_cold(&self) -> bool {
        self.journal.is_some()
    }

    /// Returns true if the hot state is in memory and [`Self::checkpoint_and_unload`] would drop it.
    #[must_use]
    pub fn can_unload(&self) -> bool {
        // Older binaries cannot read a journal, and an erasure is planned from an ordinary site row.
        self.may_use_journal && !self.erasures.is_pending() && self.hot_events >= UNLOAD_EVENTS_MIN
    }

    /// Appends an event to the journal of a cold site. Returns false if the event needs the hot state.
    pub(super) fn append_to_journal(&mut self, event: &EventFields<'_>) -> bool {
        let (Some(journal), Some(hot_from)) = (&mut self.journal, self.hot_from) else {
            return false;
        };
        let begins_ms = event.begins_ms();
        let is_stored = |id: &u64| journal.stored_visitors.binary_search(id).is_ok();
        if borders_stored_hours(begins_ms, self.settings.visit_timeout_ms, hot_from)
            || [
                event.visitor,
                event.visitor_previous,
                absent_id(event.visitor),
            ]
            .iter()
            .any(is_stored)
        {
            return false;
        }
        journal.oldest_ms = journal.oldest_ms.min(begins_ms);
        journal.events += 1;
        journal.unwritten = event.append_to(std::mem::take(&mut journal.unwritten));
        true
    }

    /// Loads the hot state of a cold site and replays its journal. No row changes, so a clean state stays clean.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read or decoded. The state must then be discarded.
    pub fn load_hot_state(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        let Some(journal) = self.journal.take() else {
            return Ok(());
        };
        let row = SiteRow::Hot(journal.base_slot);
        let mut base = read_site_row(row, rows)?.ok_or(StateError::Missing { row })?;
        self.restore_hot_state(row, &mut base, rows)?;
        for slot in &journal.slots {
            let row = SiteRow::Hot(*slot);
            let bytes = rows.get(row)?.ok_or(StateError::Missing { row })?;
            let events =
                decode_journal(&bytes).map_err(|source| StateError::Row { row, source })?;
            self.replay(row, &events)?;
        }
        self.replay(SiteRow::Site, &journal.unwritten)?;
        self.keep_sources(rows)?;
        self.incomplete_since = None;
        assert!(self.late.is_empty() && self.stale.is_empty());
        // The next checkpoint removes these rows, because they hold no run.
        self.hot_slots.push(journal.base_slot);
        self.hot_slots.extend(journal.slots);
        Ok(())
    }

    fn replay(&mut self, row: SiteRow, mut events: &[u8]) -> Result<(), StateError> {
        let mut positions = BatchPositions::default();
        while !events.is_empty() {
            let decoded = EventFields::take_from(events).map_err(damaged);
            let (event, rest) = decoded.map_err(|source| StateError::Row { row, source })?;
            let event = resolve(&event, &self.settings, &mut self.interner, &mut positions);
            self.accept(event);
            events = rest;
        }
        Ok(())
    }

    /// Like [`Self::checkpoint`], but leaves the site cold if that is possible.
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn checkpoint_and_unload(
        &mut self,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, StateError> {
        if self.ledger.has_link_changes() {
            Arc::make_mut(&mut self.ledger).restart_link_changes();
        }
        if !self.can_extend_journal() {
            let mut writes = self.checkpoint(rows)?;
            self.unload(&mut writes);
            return Ok(writes);
        }
        let mut writes = Vec::new();
        self.write_journal(&mut writes);
        self.timed_ids.checkpoint(
            self.leader_time,
            self.expiry.applied.closed_before,
            self.index,
            rows,
            &mut writes,
        )?;
        Ledger::checkpoint(&mut self.ledger, rows, &mut writes)?;
        self.dedup
            .checkpoint(self.leader_time, self.index, rows, &mut writes)?;
        writes.push(self.site_row_write());
        self.dirty_since = None;
        Ok(writes)
    }

    /// Returns true if the site is cold and a checkpoint does not need its hot state.
    fn can_extend_journal(&self) -> bool {
        self.journal.as_ref().is_some_and(|journal| {
            journal.oldest_ms >= self.hot_window_start().0
                && self.hot_slots.len() + journal.slots.len() < SLOTS_MAX
        })
    }

    fn write_journal(&mut self, writes: &mut Vec<RowWrite>) {
        let Some(journal) = self.journal.as_mut().filter(|it| !it.unwritten.is_empty()) else {
            return;
        };
        let used = self.hot_slots.iter().chain(&journal.slots).copied();
        let slot = free_slot(used.chain([journal.base_slot]));
        let slot = slot.expect("a journal is replayed before it takes all slots");
        journal.slots.push(slot);
        writes.push(RowWrite {
            row: SiteRow::Hot(slot),
            value: Some(encode_journal(&std::mem::take(&mut journal.unwritten))),
        });
    }

    /// Drops the hot state after an ordinary checkpoint, whose site row becomes the base of a new journal.
    fn unload(&mut self, writes: &mut Vec<RowWrite>) {
        if !self.can_unload() {
            return;
        }
        let written = writes.iter().filter_map(|write| match write.row {
            SiteRow::Hot(slot) => Some(slot),
            _ => None,
        });
        let (Some(base_slot), Some(hot_from), Some(oldest), Some(base)) = (
            free_slot(written.chain(self.hot_slots.iter().copied())),
            self.hot_from,
            self.hours.keys().next(),
            writes.iter_mut().find(|write| write.row == SiteRow::Site),
        ) else {
            return;
        };
        base.row = SiteRow::Hot(base_slot);
        self.journal = Some(Box::new(Journal {
            base_slot,
            slots: Vec::new(),
            oldest_ms: oldest.0,
            events: std::mem::take(&mut self.hot_events),
            stored_visitors: stored_visitors(&self.runs, self.settings.visit_timeout_ms, hot_from),
            unwritten: Vec::new(),
        }));
        self.drop_hot_state();
        writes.push(self.site_row_write());
    }
}

/// Returns true if a run that begins at this time has stored hours or could be joined with a run that has.
const fn borders_stored_hours(first_ms: i64, timeout_ms: i64, hot_from: HourStart) -> bool {
    first_ms.saturating_sub(timeout_ms) < hot_from.0
}

/// Returns the ids of the runs that border the stored hours, and all ids that other runs link to them.
fn stored_visitors(runs: &HotRuns, timeout_ms: i64, hot_from: HourStart) -> Vec<u64> {
    let bordering = runs.iter();
    let bordering =
        bordering.filter(|run| borders_stored_hours(run.first_ms(), timeout_ms, hot_from));
    let mut pending: Vec<u64> = bordering.flat_map(|run| &run.ids).copied().collect();
    let mut visitors = BTreeSet::new();
    while let Some(id) = pending.pop() {
        if visitors.insert(id) {
            pending.extend(runs.for_visitor(&[id]).flat_map(|run| &run.ids));
        }
    }
    visitors.into_iter().collect()
}

/// Returns the lowest slot that is not in `used`.
fn free_slot(used: impl Iterator<Item = u8>) -> Option<u8> {
    let mut is_used = [false; 1 << u8::BITS];
    for slot in used {
        if let Some(is_used) = is_used.get_mut(usize::from(slot)) {
            *is_used = true;
        }
    }
    let mut slots = (0..=u8::MAX).zip(is_used);
    slots.find_map(|(slot, is_used)| (!is_used).then_some(slot))
}
