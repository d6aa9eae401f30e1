//! The removal of erased events from the rows that detect duplicates.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
};

use ringtail_proto::{
    EventFlags, HourStart, ImportPeriod, LogIndex, RowReader, RowWrite, SiteRow, UnixMillis,
    stored::StoredEvent,
};
use serde::{Deserialize, Serialize};

use super::{
    hours::utc_hour,
    id_rows::{self, IdRows},
    imported_lines, timed_ids,
};
use crate::{id_hash::IdSet, state::error::StateError};

/// The ids of erased events, grouped as the store groups them.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ErasedIds {
    events: BTreeMap<HourStart, BTreeSet<u64>>,
    lines: BTreeMap<(ImportPeriod, HourStart), BTreeSet<u64>>,
}

impl ErasedIds {
    /// Adds an event that was accepted at `leader_time`.
    pub(crate) fn add_event(&mut self, id: u64, event: &StoredEvent, leader_time: UnixMillis) {
        let own_time = EventFlags(event.flags)
            .has_own_time()
            .then_some(UnixMillis(event.time_ms));
        for time in own_time.into_iter().chain([leader_time]) {
            self.events.entry(utc_hour(time)).or_default().insert(id);
        }
    }

    /// Adds a line of a log that was imported at `leader_time`.
    pub(crate) fn add_line(&mut self, id: u64, event: &StoredEvent, leader_time: UnixMillis) {
        let key = imported_lines::key_of(event, leader_time);
        self.lines.entry(key).or_default().insert(id);
    }

    /// Returns the writes that remove the ids from the rows. The filters are unchanged, because each match is
    /// confirmed in the rows.
    pub(crate) fn removals(&self, rows: &dyn RowReader) -> Result<Vec<RowWrite>, StateError> {
        let mut writes = Vec::new();
        for (hour, erased) in &self.events {
            writes.extend(timed_ids::removals(*hour, erased, rows)?);
            let mut stored = Vec::new();
            let [first, last] = [0, u64::MAX].map(|index| SiteRow::Ids(*hour, LogIndex(index)));
            rows.range(first, last, &mut |row, value| {
                stored.push((row, value));
                ControlFlow::Continue(())
            })?;
            for (row, value) in stored {
                let ids = IdRows::read(&value).map_err(|source| StateError::Row { row, source })?;
                let kept: Vec<_> = ids.iter().filter(|(id, _)| !erased.contains(id)).collect();
                let value = (!kept.is_empty()).then(|| id_rows::encode(kept));
                writes.push(RowWrite { row, value });
            }
        }
        for (&(period, hour), erased) in &self.lines {
            let stored = imported_lines::read(period, hour, rows)?.into_iter();
            let kept: IdSet<u64> = stored.filter(|id| !erased.contains(id)).collect();
            writes.push(RowWrite {
                row: imported_lines::row(period, hour),
                value: (!kept.is_empty()).then(|| imported_lines::encode(kept)),
            });
        }
        Ok(writes)
    }
}
