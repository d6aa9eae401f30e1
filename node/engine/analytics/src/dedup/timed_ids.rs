//! The ids of events that state their time. An app can send such an event again weeks later, from its offline queue.
//!
//! The ids are filed by the event's own hour, so only an old event causes a lookup, and that reads few rows. A row is a
//! version byte and sorted hashes in big-endian order.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
};

use bytes::Bytes;
use ringtail_proto::{
    EVENT_AGE_HOURS_MAX, HourStart, LogIndex, QUEUED_DAYS_MAX, RowReader, RowWrite, SiteRow,
    UnixMillis,
};

use super::hours::utc_hour;
use crate::{DAY_MS, HOUR_MS, StateError, rows::framing::strip_version};

const VERSION: u8 = 1;
/// The ordinary index has the ids of all younger events, even if they were first sent a day before their time.
const LOOKUP_AGE_MS_MIN: i64 = EVENT_AGE_HOURS_MAX * HOUR_MS - DAY_MS;

/// The ids that no row has yet, and the rows of the latest lookup.
#[derive(Clone, Debug, Default)]
pub(crate) struct TimedIds {
    unsaved: BTreeMap<HourStart, Vec<u64>>,
    /// The leader timestamp of the first unsaved id.
    unsaved_since: Option<UnixMillis>,
    /// The first hour of the latest lookup. The events of a queue are sorted by time, so most need the same rows.
    cached_hour: Option<HourStart>,
    cached_ids: Vec<Bytes>,
}

impl TimedIds {
    pub(crate) fn insert(&mut self, id: u64, time_ms: i64, leader_time: UnixMillis) {
        self.unsaved
            .entry(utc_hour(UnixMillis(time_ms)))
            .or_default()
            .push(id);
        self.unsaved_since.get_or_insert(leader_time);
    }

    /// Returns whether an event that the ordinary index does not know was accepted before.
    pub(crate) fn contains(
        &mut self,
        id: u64,
        time_ms: i64,
        leader_time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        let is_old = |time_ms: i64| leader_time.0.saturating_sub(time_ms) >= LOOKUP_AGE_MS_MIN;
        if !is_old(time_ms) {
            return Ok(false);
        }
        // The correction of the sender's clock can differ between two attempts.
        let [first, last] =
            [-HOUR_MS, HOUR_MS].map(|shift_ms| utc_hour(UnixMillis(time_ms + shift_ms)));
        // While history is replayed, days can pass between two checkpoints.
        if self.unsaved_since.is_some_and(|since| is_old(since.0))
            && self
                .unsaved
                .range(first..=last)
                .any(|(_, ids)| ids.contains(&id))
        {
            return Ok(true);
        }
        if self.cached_hour != Some(first) {
            self.cached_ids = read(first, last, rows)?
                .into_iter()
                .map(|(_, ids)| ids)
                .collect();
            self.cached_hour = Some(first);
        }
        Ok(self
            .cached_ids
            .iter()
            .any(|ids| ids.as_chunks().0.binary_search(&id.to_be_bytes()).is_ok()))
    }

    /// Writes the new ids, and removes the rows of the hours whose events are too late.
    pub(crate) fn checkpoint(
        &mut self,
        leader_time: UnixMillis,
        closed_before: HourStart,
        index: LogIndex,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        let expired = HourStart(
            leader_time
                .0
                .saturating_sub((QUEUED_DAYS_MAX + 1) * DAY_MS)
                .max(closed_before.0.saturating_sub(2 * HOUR_MS)),
        );
        let unsaved = std::mem::take(self).unsaved.into_iter();
        for (hour, mut ids) in unsaved.filter(|(hour, _)| *hour > expired) {
            let row = SiteRow::TimedIds(hour, index);
            // A checkpoint can fall between two slices of one entry.
            let earlier = rows.get(row)?.unwrap_or_default();
            ids.extend(
                earlier
                    .as_rchunks()
                    .1
                    .iter()
                    .map(|id| u64::from_be_bytes(*id)),
            );
            ids.sort_unstable();
            let bytes = std::iter::once(VERSION).chain(ids.into_iter().flat_map(u64::to_be_bytes));
            writes.push(RowWrite {
                row,
                value: Some(Bytes::from_iter(bytes)),
            });
        }
        let (from, to) = row_range(HourStart(i64::MIN), expired);
        rows.range(from, to, &mut |row, _| {
            writes.push(RowWrite { row, value: None });
            ControlFlow::Continue(())
        })?;
        Ok(())
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.unsaved
            .values()
            .map(|ids| ids.capacity() * size_of::<u64>())
            .chain(self.cached_ids.iter().map(Bytes::len))
            .sum()
    }
}

/// Returns the writes that remove some ids from the rows of an hour.
pub(super) fn removals(
    hour: HourStart,
    erased: &BTreeSet<u64>,
    rows: &dyn RowReader,
) -> Result<Vec<RowWrite>, StateError> {
    let writes = read(hour, hour, rows)?
        .into_iter()
        .filter_map(|(row, ids)| {
            let kept = ids
                .as_chunks()
                .0
                .iter()
                .filter(|id| !erased.contains(&u64::from_be_bytes(**id)));
            let value = Bytes::from_iter(std::iter::once(VERSION).chain(kept.flatten().copied()));
            (value.len() <= ids.len()).then(|| RowWrite {
                row,
                value: (value.len() > 1).then_some(value),
            })
        });
    Ok(writes.collect())
}

/// Returns the rows of some hours without their version bytes.
fn read(
    first: HourStart,
    last: HourStart,
    rows: &dyn RowReader,
) -> Result<Vec<(SiteRow, Bytes)>, StateError> {
    let ((from, to), mut found) = (row_range(first, last), Vec::new());
    rows.range(from, to, &mut |row, bytes| {
        let ids = strip_version(&bytes, VERSION..=VERSION)
            .map_err(|source| StateError::Row { row, source });
        found.push(ids.map(|ids| (row, bytes.slice_ref(ids))));
        ControlFlow::Continue(())
    })?;
    found.into_iter().collect()
}

const fn row_range(first: HourStart, last: HourStart) -> (SiteRow, SiteRow) {
    (
        SiteRow::TimedIds(first, LogIndex(0)),
        SiteRow::TimedIds(last, LogIndex(u64::MAX)),
    )
}
