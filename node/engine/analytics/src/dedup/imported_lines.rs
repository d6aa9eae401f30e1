//! Deduplication of imported log lines. Each line counts once, regardless of the file that contains it.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::{BufMut, Bytes, BytesMut};
use ringtail_proto::{
    EventFlags, HourStart, ImportPeriod, RowReader, RowWrite, SiteRow, UnixMillis,
    stored::StoredEvent,
};

use crate::{
    id_hash::IdSet,
    rows::{
        error::{RowError, damaged},
        framing::strip_version,
    },
    state::error::StateError,
    zone::HOUR_MS,
};

const LINES_VERSION: u8 = 1;
/// The maximum number of stored lines cached in memory. A small cache suffices because logs advance hour by hour.
const CACHED_LINES_MAX: usize = 1 << 20;

/// The lines counted in the retained periods, by the hour of the log line. Whether a line has expired depends only on
/// the leader timestamp.
#[derive(Clone, Debug, Default)]
pub(crate) struct ImportedLines {
    /// Lines not yet written to a row, keyed by the period in which they were counted and by their hour.
    unsaved: BTreeMap<(ImportPeriod, HourStart), IdSet<u64>>,
    /// Stored lines by hour, as read during `cache_period`.
    cache: BTreeMap<HourStart, IdSet<u64>>,
    cache_period: Option<ImportPeriod>,
    cached_lines: usize,
}

impl ImportedLines {
    /// Returns whether the line was counted in the current or the previous period, or in any file of events.
    pub(crate) fn contains(
        &mut self,
        line: u64,
        time_ms: i64,
        leader_time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        let (now, hour) = (ImportPeriod::containing(leader_time), hour_of(time_ms));
        let periods = [ImportPeriod::PERMANENT, now, now.previous()];
        let is_unsaved = |period: &ImportPeriod| {
            let lines = self.unsaved.get(&(*period, hour));
            lines.is_some_and(|lines| lines.contains(&line))
        };
        if periods.iter().any(is_unsaved) {
            return Ok(true);
        }
        if self.cache_period != Some(now) || self.cached_lines > CACHED_LINES_MAX {
            self.clear_cache();
            self.cache_period = Some(now);
        }
        if let Some(lines) = self.cache.get(&hour) {
            return Ok(lines.contains(&line));
        }
        let mut lines = IdSet::default();
        for period in periods {
            lines.extend(read(period, hour, rows)?);
        }
        let is_known = lines.contains(&line);
        // Empty hours also count towards the cache limit, because an old log has many.
        self.cached_lines += lines.len() + 1;
        self.cache.insert(hour, lines);
        Ok(is_known)
    }

    /// Records a counted line.
    pub(crate) fn insert(&mut self, line: u64, event: &StoredEvent, leader_time: UnixMillis) {
        let key = key_of(event, leader_time);
        self.unsaved.entry(key).or_default().insert(line);
    }

    fn clear_cache(&mut self) {
        self.cache.clear();
        self.cached_lines = 0;
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let lines = self.unsaved.values().chain(self.cache.values());
        lines.map(|lines| lines.capacity() * 9).sum()
    }

    /// Writes the new lines and removes those of expired periods, and the permanent ones of hours that no longer accept
    /// events.
    pub(crate) fn checkpoint(
        &mut self,
        leader_time: UnixMillis,
        closed_before: HourStart,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        self.clear_cache();
        let last_closed = closed_before.0.checked_sub(HOUR_MS).map(HourStart);
        for ((period, hour), mut lines) in std::mem::take(&mut self.unsaved) {
            let is_closed = period == ImportPeriod::PERMANENT && Some(hour) <= last_closed;
            if period.is_retained(leader_time) && !is_closed {
                lines.extend(read(period, hour, rows)?);
                writes.push(RowWrite {
                    row: row(period, hour),
                    value: Some(encode(lines)),
                });
            }
        }
        let last = ImportPeriod::containing(leader_time).previous().previous();
        let mut remove = |row| {
            writes.push(RowWrite { row, value: None });
            ControlFlow::Continue(())
        };
        let first = HourStart(i64::MIN);
        rows.keys(
            SiteRow::Lines(first, first),
            row(last, HourStart(i64::MAX)),
            &mut remove,
        )?;
        if let Some(last) = last_closed {
            let [first, last] = [first, last].map(|hour| row(ImportPeriod::PERMANENT, hour));
            rows.keys(first, last, &mut remove)?;
        }
        Ok(())
    }
}

/// Returns the period and the hour under which an event's id is stored.
pub(super) const fn key_of(
    event: &StoredEvent,
    leader_time: UnixMillis,
) -> (ImportPeriod, HourStart) {
    let period = if EventFlags(event.flags).is_from_event_file() {
        ImportPeriod::PERMANENT
    } else {
        ImportPeriod::containing(leader_time)
    };
    (period, hour_of(event.time_ms))
}

const fn hour_of(time_ms: i64) -> HourStart {
    HourStart(time_ms.div_euclid(HOUR_MS) * HOUR_MS)
}

pub(super) const fn row(period: ImportPeriod, hour: HourStart) -> SiteRow {
    SiteRow::Lines(period.start(), hour)
}

pub(super) fn read(
    period: ImportPeriod,
    hour: HourStart,
    rows: &dyn RowReader,
) -> Result<Vec<u64>, StateError> {
    let row = row(period, hour);
    let Some(bytes) = rows.get(row)? else {
        return Ok(Vec::new());
    };
    decode(&bytes).map_err(|source| StateError::Row { row, source })
}

/// Encodes the version byte and then the sorted hashes in little-endian order.
pub(super) fn encode(lines: IdSet<u64>) -> Bytes {
    let mut lines: Vec<u64> = lines.into_iter().collect();
    lines.sort_unstable();
    let mut row = BytesMut::with_capacity(1 + lines.len() * size_of::<u64>());
    row.put_u8(LINES_VERSION);
    for line in lines {
        row.put_u64_le(line);
    }
    row.freeze()
}

fn decode(row: &[u8]) -> Result<Vec<u64>, RowError> {
    let (lines, rest) = strip_version(row, LINES_VERSION..=LINES_VERSION)?.as_chunks();
    match rest {
        [] => Ok(lines.iter().map(|line| u64::from_le_bytes(*line)).collect()),
        _ => Err(damaged("lines")),
    }
}
