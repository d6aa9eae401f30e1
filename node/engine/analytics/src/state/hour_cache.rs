//! A cache of the hours that are read back from the store while late events are merged.

use std::{collections::BTreeMap, rc::Rc};

use hashbrown::HashMap;
use ringtail_proto::{HourStart, RowReader, SiteRow};

use super::error::StateError;
use crate::{
    Zone,
    id_hash::IdMap,
    interner::Interner,
    rows::{stored_hour::StoredHour, stored_row::StoredRow, stored_values::ValueTransfer},
    visit::event_run::EventRun,
};

/// The maximum number of cached rows. Late events are merged in time order, so the earliest hours are evicted first.
const CACHED_ROWS_MAX: usize = 500_000;
const CACHED_HOURS_MAX: usize = 256;

/// A small cache of decoded hours.
pub(super) struct HourCache<'a> {
    rows: &'a dyn RowReader,
    hours: BTreeMap<HourStart, Rc<IndexedHour>>,
    cached_rows: usize,
}

/// A stored hour with its rows indexed by visitor id.
#[derive(Default)]
pub(super) struct IndexedHour {
    pub(super) hour: StoredHour,
    by_id: IdMap<u64, Vec<usize>>,
}

impl IndexedHour {
    /// Returns the rows that have a visitor id.
    pub(super) fn rows_of(&self, id: u64) -> impl Iterator<Item = &StoredRow> {
        let positions = self.by_id.get(&id).map_or(&[][..], Vec::as_slice);
        positions
            .iter()
            .filter_map(|position| self.hour.rows.get(*position))
    }
}

impl<'a> HourCache<'a> {
    pub(super) fn new(rows: &'a dyn RowReader) -> Self {
        Self {
            rows,
            hours: BTreeMap::new(),
            cached_rows: 0,
        }
    }

    /// Returns an hour, which is empty if it has no stored rows.
    pub(super) fn get(&mut self, hour: HourStart) -> Result<Rc<IndexedHour>, StateError> {
        if let Some(known) = self.hours.get(&hour) {
            return Ok(known.clone());
        }
        let indexed = Rc::new(index_by_visitor(
            read_hour(self.rows, hour)?.unwrap_or_default(),
        ));
        self.cached_rows += indexed.hour.rows.len();
        self.hours.insert(hour, indexed.clone());
        while self.cached_rows > CACHED_ROWS_MAX || self.hours.len() > CACHED_HOURS_MAX {
            let Some((_, evicted)) = self.hours.pop_first() else {
                break;
            };
            self.cached_rows -= evicted.hour.rows.len();
        }
        Ok(indexed)
    }

    /// Loads the whole run to which a row belongs and interns its values.
    pub(super) fn load_run(
        &mut self,
        row: &StoredRow,
        zone: &Zone,
        interner: &mut Interner,
    ) -> Result<EventRun, StateError> {
        let mut segments = Vec::new();
        let hours: Vec<HourStart> = zone
            .hours(row.run_first_ms.into(), row.run_last_ms.into())
            .collect();
        for hour in hours {
            let hour = self.get(hour)?;
            let id = row.ids.first().copied().unwrap_or(0);
            let same = hour.rows_of(id).filter(|other| {
                other.run_first_ms == row.run_first_ms
                    && other.run_last_ms == row.run_last_ms
                    && other.ids == row.ids
            });
            for other in same {
                let mut segment = other.segment.clone();
                segment.remap(&mut ValueTransfer::new(
                    hour.hour.interner.values(),
                    interner,
                ));
                segments.push(segment);
            }
        }
        Ok(EventRun::from_segments(&row.ids, segments))
    }
}

/// Reads the rows of an hour.
pub(super) fn read_hour(
    rows: &dyn RowReader,
    hour: HourStart,
) -> Result<Option<StoredHour>, StateError> {
    let row = SiteRow::Rows(hour);
    let Some(bytes) = rows.get(row)? else {
        return Ok(None);
    };
    let hour = StoredHour::decode(&bytes).map_err(|source| StateError::Row { row, source })?;
    Ok(Some(hour))
}

fn index_by_visitor(hour: StoredHour) -> IndexedHour {
    let mut by_id: IdMap<u64, Vec<usize>> = HashMap::default();
    for (position, row) in hour.rows.iter().enumerate() {
        for id in &row.ids {
            by_id.entry(*id).or_default().push(position);
        }
    }
    IndexedHour { hour, by_id }
}
