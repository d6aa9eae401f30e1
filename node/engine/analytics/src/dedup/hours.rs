//! The per-hour index of event ids used for deduplication.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use ringtail_proto::{
    EVENT_AGE_HOURS_MAX, HourStart, LogIndex, RowReader, RowWrite, SiteRow, UnixMillis,
};
use serde::{Deserialize, Serialize};
use smallvec::{SmallVec, smallvec};

use super::{id_filter::IdFilter, id_rows::for_each_id_row, open_hour::OpenHour};
use crate::{state::error::StateError, values::ChunkedVec, zone::HOUR_MS};

/// How many hours the ids of an hour of leader time are retained, counted from its start. Events are accepted for 72
/// hours after their time, which can be a minute ahead of the leader timestamp. One more hour covers the hour itself,
/// and another covers that minute.
const RETENTION_HOURS: i64 = EVENT_AGE_HOURS_MAX + 2;
/// The memory of an hour apart from its ids.
const HOUR_BYTES: usize = 96;

/// The ids of all retained hours. Whether an id has expired depends only on the leader timestamp, not on when cleanup
/// runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dedup {
    /// Keyed by the start of the UTC hour.
    hours: BTreeMap<HourStart, IdHour>,
}

#[derive(Clone, Debug)]
enum IdHour {
    /// The hour can receive new ids.
    Open(Box<OpenHour>),
    /// All ids are in rows, and only a filter is in memory.
    Closed(IdFilter),
}

/// The hours in which an id must be searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IdScope {
    AllHours,
    /// The filters of all closed hours have ruled out the id.
    OpenHours,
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
                // Copy the row, because a slice would keep a whole block of the store in memory.
                let filter = IdFilter::from_row(Bytes::copy_from_slice(&bytes));
                IdHour::Closed(filter.map_err(|source| StateError::Row { row, source })?)
            } else {
                IdHour::Open(Box::new(OpenHour::load(*hour, rows)?))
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

    /// Returns the hours that can have each of some ids. The result is valid until the next checkpoint.
    ///
    /// The filters of a large site exceed the CPU cache. Testing all ids against one filter at a time lets the loads overlap.
    pub(crate) fn scopes_of(&self, hashes: &[u64]) -> SmallVec<[IdScope; 16]> {
        let mut marks: SmallVec<[bool; 16]> = smallvec![false; hashes.len()];
        for ids in self.hours.values() {
            if let IdHour::Closed(filter) = ids {
                filter.mark_candidates(hashes, &mut marks);
            }
        }
        let scope = |is_marked| {
            if is_marked {
                IdScope::AllHours
            } else {
                IdScope::OpenHours
            }
        };
        marks.into_iter().map(scope).collect()
    }

    /// Returns the log index at which an id was first accepted, unless the id has expired at `leader_time`.
    pub(crate) fn find(
        &self,
        hash: u64,
        scope: IdScope,
        leader_time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Option<LogIndex>, StateError> {
        for (hour, ids) in self.hours.iter().rev() {
            if is_expired(*hour, leader_time) {
                break;
            }
            let index = match ids {
                IdHour::Open(open) => open.find(*hour, hash, rows)?,
                IdHour::Closed(filter)
                    if scope == IdScope::AllHours && filter.may_contain(hash) =>
                {
                    find_in_rows(*hour, hash, rows)?
                }
                IdHour::Closed(_) => None,
            };
            if let Some(index) = index {
                return Ok(Some(LogIndex(index)));
            }
        }
        Ok(None)
    }

    /// Records a new id.
    pub(crate) fn insert(&mut self, hash: u64, leader_time: UnixMillis, index: LogIndex) {
        let hour = utc_hour(leader_time);
        let ids = self.hours.entry(hour);
        if let IdHour::Open(open) = ids.or_insert_with(|| IdHour::Open(Box::default())) {
            open.insert(hash, index);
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
            let IdHour::Open(open) = ids else {
                continue;
            };
            let closing = (*hour < open_from).then(|| open.hashes(*hour, rows));
            writes.extend(open.save(*hour, index));
            if let Some(hashes) = closing.transpose()? {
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

    /// Lets the hours from `leader_time` on receive ids again, and returns the removals of their filters.
    pub(crate) fn reopen_from(
        &mut self,
        leader_time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, StateError> {
        let mut removals = Vec::new();
        for (hour, ids) in self.hours.range_mut(utc_hour(leader_time)..) {
            if let IdHour::Closed(_) = ids {
                *ids = IdHour::Open(Box::new(OpenHour::load(*hour, rows)?));
                let row = SiteRow::IdFilter(*hour);
                removals.push(RowWrite { row, value: None });
            }
        }
        Ok(removals)
    }

    /// Returns a view with the retained hours and the ids not yet written to a row.
    pub(crate) fn view(&self) -> DedupView {
        let unsaved = |ids: &IdHour| match ids {
            IdHour::Open(open) => open.unsaved().clone(),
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
            IdHour::Open(open) => open.bytes(),
            IdHour::Closed(filter) => filter.bytes(),
        };
        self.hours.len() * HOUR_BYTES + self.hours.values().map(bytes).sum::<usize>()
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
    for_each_id_row(hour, rows, |_, ids| {
        found = ids.find(hash);
        match found {
            Some(_) => ControlFlow::Break(()),
            None => ControlFlow::Continue(()),
        }
    })?;
    Ok(found)
}
