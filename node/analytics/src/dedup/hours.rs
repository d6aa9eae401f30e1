//! The per-hour index of event ids used for deduplication.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use ringtail_proto::{HourStart, LogIndex, RowReader, RowWrite, SiteRow, UnixMillis};
use serde::{Deserialize, Serialize};

use super::{
    id_filter::IdFilter,
    id_rows::{self, IdRows},
};
use crate::{
    state::{error::StateError, id_hash::IdMap},
    values::ChunkedVec,
    zone::HOUR_MS,
};

/// How many hours the ids of an hour of leader time are retained, counted from its start. Events are accepted for 72
/// hours after their time, which can be a minute ahead of the leader timestamp. One more hour covers the hour itself,
/// and another covers that minute.
const RETENTION_HOURS: i64 = 72 + 2;

/// The ids of all retained hours. Whether an id has expired depends only on the leader timestamp, not on when cleanup
/// runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dedup {
    /// Keyed by the start of the UTC hour.
    hours: BTreeMap<HourStart, IdHour>,
}

#[derive(Clone, Debug)]
enum IdHour {
    /// All ids are in memory with the log index of their first acceptance. `unsaved` lists those not yet written to a
    /// row.
    Open {
        known: IdMap<u64, u64>,
        unsaved: ChunkedVec<(u64, u64)>,
    },
    /// All ids are in rows, and only a filter is in memory.
    Closed(IdFilter),
}

/// The retained hours as stored in the site row, each with a flag that is `true` if it is closed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct StoredDedup {
    hours: Vec<(HourStart, bool)>,
}

impl Dedup {
    /// Reads the filters of closed hours and the ids of open ones.
    pub(crate) fn load(stored: &StoredDedup, rows: &dyn RowReader) -> Result<Self, StateError> {
        let mut hours = BTreeMap::new();
        for (hour, is_closed) in &stored.hours {
            let ids = if *is_closed {
                let row = SiteRow::IdFilter(*hour);
                let bytes = rows.get(row)?.ok_or(StateError::Missing { row })?;
                let filter = IdFilter::from_row(bytes);
                IdHour::Closed(filter.map_err(|source| StateError::Row { row, source })?)
            } else {
                let mut known = IdMap::default();
                for_each_id_row(*hour, rows, |ids| {
                    known.extend(ids.iter());
                    ControlFlow::Continue(())
                })?;
                IdHour::Open {
                    known,
                    unsaved: ChunkedVec::default(),
                }
            };
            hours.insert(*hour, ids);
        }
        Ok(Self { hours })
    }

    pub(crate) fn to_stored(&self) -> StoredDedup {
        StoredDedup {
            hours: self
                .hours
                .iter()
                .map(|(hour, ids)| (*hour, matches!(ids, IdHour::Closed(_))))
                .collect(),
        }
    }

    /// Returns the log index at which an id was first accepted, unless the id has expired at `leader_time`.
    pub(crate) fn find(
        &self,
        hash: u64,
        leader_time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Option<LogIndex>, StateError> {
        for (hour, ids) in self.hours.iter().rev() {
            if is_expired(*hour, leader_time) {
                break;
            }
            match ids {
                IdHour::Open { known, .. } => {
                    if let Some(index) = known.get(&hash) {
                        return Ok(Some(LogIndex(*index)));
                    }
                }
                IdHour::Closed(filter) if filter.may_contain(hash) => {
                    if let Some(index) = find_in_rows(*hour, hash, rows)? {
                        return Ok(Some(LogIndex(index)));
                    }
                }
                IdHour::Closed(_) => {}
            }
        }
        Ok(None)
    }

    /// Records a new id.
    pub(crate) fn insert(&mut self, hash: u64, leader_time: UnixMillis, index: LogIndex) {
        let hour = utc_hour(leader_time);
        let ids = self.hours.entry(hour).or_insert_with(|| IdHour::Open {
            known: IdMap::default(),
            unsaved: ChunkedVec::default(),
        });
        if let IdHour::Open { known, unsaved } = ids {
            known.insert(hash, index.0);
            unsaved.push((hash, index.0));
        }
    }

    /// Writes the new ids, closes all hours before the previous hour of `leader_time`, and removes expired hours.
    pub(crate) fn checkpoint(
        &mut self,
        leader_time: UnixMillis,
        index: LogIndex,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        self.remove_expired(leader_time, rows, writes)?;
        let open_from = HourStart(utc_hour(leader_time).0.saturating_sub(HOUR_MS));
        for (hour, ids) in &mut self.hours {
            let IdHour::Open { known, unsaved } = ids else {
                continue;
            };
            if unsaved.len() > 0 {
                let unsaved = std::mem::take(unsaved);
                writes.push(RowWrite {
                    row: SiteRow::Ids(*hour, index),
                    value: Some(id_rows::encode(unsaved.iter().copied().collect())),
                });
            }
            if *hour < open_from {
                let mut hashes: Vec<u64> = known.keys().copied().collect();
                hashes.sort_unstable();
                let filter = IdFilter::from_hashes(&hashes);
                writes.push(RowWrite {
                    row: SiteRow::IdFilter(*hour),
                    value: Some(filter.to_row()),
                });
                *ids = IdHour::Closed(filter);
            }
        }
        Ok(())
    }

    /// Returns a view with the retained hours and the ids not yet written to a row.
    pub(crate) fn view(&self) -> DedupView {
        let unsaved = |ids: &IdHour| match ids {
            IdHour::Open { unsaved, .. } => unsaved.clone(),
            IdHour::Closed(_) => ChunkedVec::default(),
        };
        DedupView {
            hours: self
                .hours
                .iter()
                .map(|(hour, ids)| (*hour, unsaved(ids)))
                .collect(),
        }
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let bytes = |ids: &IdHour| match ids {
            IdHour::Open { known, unsaved } => known.capacity() * 17 + unsaved.len() * 16,
            IdHour::Closed(filter) => filter.to_row().len(),
        };
        self.hours.values().map(bytes).sum()
    }

    fn remove_expired(
        &mut self,
        leader_time: UnixMillis,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        while let Some(oldest) = self.hours.first_entry() {
            let hour = *oldest.key();
            if !is_expired(hour, leader_time) {
                break;
            }
            oldest.remove();
            let mut expired = vec![SiteRow::IdFilter(hour)];
            // Also remove the rows of older hours: a ring bootstrapped from a mirror received the rows that several
            // replicas had written there.
            rows.range(
                SiteRow::Ids(HourStart(i64::MIN), LogIndex(0)),
                SiteRow::Ids(hour, LogIndex(u64::MAX)),
                &mut |row, _| {
                    expired.push(row);
                    ControlFlow::Continue(())
                },
            )?;
            writes.extend(expired.into_iter().map(|row| RowWrite { row, value: None }));
        }
        Ok(())
    }
}

/// The ids at the time a view was taken.
#[derive(Clone, Debug)]
pub(crate) struct DedupView {
    hours: Vec<(HourStart, ChunkedVec<(u64, u64)>)>,
}

impl DedupView {
    /// Returns the log index of an id's first acceptance. This searches rows, so it can take milliseconds.
    pub(crate) fn find(
        &self,
        hash: u64,
        leader_time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Option<LogIndex>, StateError> {
        for (hour, unsaved) in self.hours.iter().rev() {
            if is_expired(*hour, leader_time) {
                break;
            }
            if let Some((_, index)) = unsaved.iter().find(|(known, _)| *known == hash) {
                return Ok(Some(LogIndex(*index)));
            }
            if let Some(index) = find_in_rows(*hour, hash, rows)? {
                return Ok(Some(LogIndex(index)));
            }
        }
        Ok(None)
    }
}

fn is_expired(hour: HourStart, leader_time: UnixMillis) -> bool {
    hour.0.saturating_add(RETENTION_HOURS * HOUR_MS) <= leader_time.0
}

pub(super) fn utc_hour(leader_time: UnixMillis) -> HourStart {
    // A site without entries has the lowest possible time.
    HourStart(leader_time.0.div_euclid(HOUR_MS).saturating_mul(HOUR_MS))
}

fn find_in_rows(
    hour: HourStart,
    hash: u64,
    rows: &dyn RowReader,
) -> Result<Option<u64>, StateError> {
    let mut found = None;
    for_each_id_row(hour, rows, |ids| {
        found = ids.find(hash);
        match found {
            Some(_) => ControlFlow::Break(()),
            None => ControlFlow::Continue(()),
        }
    })?;
    Ok(found)
}

fn for_each_id_row(
    hour: HourStart,
    rows: &dyn RowReader,
    mut visit: impl FnMut(IdRows<'_>) -> ControlFlow<()>,
) -> Result<(), StateError> {
    let mut error = None;
    let mut each = |row: SiteRow, value: Bytes| match IdRows::read(&value) {
        Ok(ids) => visit(ids),
        Err(source) => {
            error = Some(StateError::Row { row, source });
            ControlFlow::Break(())
        }
    };
    rows.range(
        SiteRow::Ids(hour, LogIndex(0)),
        SiteRow::Ids(hour, LogIndex(u64::MAX)),
        &mut each,
    )?;
    error.map_or(Ok(()), Err)
}
