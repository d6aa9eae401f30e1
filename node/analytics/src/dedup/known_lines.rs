//! Lines of imported logs that were counted: each counts once, in whichever file it comes.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::{BufMut, Bytes, BytesMut};
use ringtail_proto::{HourStart, ImportPeriod, RowReader, RowWrite, SiteRow, UnixMillis};

use crate::{
    rows::stored_hour::{RowError, damaged, versioned},
    state::{error::StateError, id_hash::IdSet},
    zone::HOUR_MS,
};

const LINES_VERSION: u8 = 1;
/// So many lines of rows stay in memory; logs go from hour to hour.
const READ_LINES_MAX: usize = 1 << 20;

/// The lines of remembered periods, by the hour of the log. What is known at a stamp follows from the stamp alone.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownLines {
    /// Lines that no row holds yet, by the period in which they were counted and their hour.
    unsaved: BTreeMap<(ImportPeriod, HourStart), IdSet<u64>>,
    /// Hours of rows, as read in this period.
    read: BTreeMap<HourStart, IdSet<u64>>,
    read_in: Option<ImportPeriod>,
    read_lines: usize,
}

impl KnownLines {
    /// True when a line of this time was counted in this period or the one before.
    pub(crate) fn contains(
        &mut self,
        line: u64,
        time_ms: i64,
        stamp: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        let (now, hour) = (ImportPeriod::containing(stamp), hour_of(time_ms));
        let periods = [now, now.previous()];
        let is_unsaved = |period: &ImportPeriod| {
            let lines = self.unsaved.get(&(*period, hour));
            lines.is_some_and(|lines| lines.contains(&line))
        };
        if periods.iter().any(is_unsaved) {
            return Ok(true);
        }
        if self.read_in != Some(now) || self.read_lines > READ_LINES_MAX {
            self.forget_read();
            self.read_in = Some(now);
        }
        if let Some(lines) = self.read.get(&hour) {
            return Ok(lines.contains(&line));
        }
        let mut lines = IdSet::default();
        for period in periods {
            lines.extend(read(period, hour, rows)?);
        }
        let is_known = lines.contains(&line);
        // An hour without lines counts, too: an old log has many.
        self.read_lines += lines.len() + 1;
        self.read.insert(hour, lines);
        Ok(is_known)
    }

    /// Remembers a line that was counted.
    pub(crate) fn insert(&mut self, line: u64, time_ms: i64, stamp: UnixMillis) {
        let key = (ImportPeriod::containing(stamp), hour_of(time_ms));
        self.unsaved.entry(key).or_default().insert(line);
    }

    fn forget_read(&mut self) {
        self.read.clear();
        self.read_lines = 0;
    }

    /// About how many bytes the lines take in memory.
    pub(crate) fn bytes(&self) -> usize {
        let lines = self.unsaved.values().chain(self.read.values());
        lines.map(|lines| lines.capacity() * 9).sum()
    }

    /// Writes the new lines, forgets those of periods that are over.
    pub(crate) fn checkpoint(
        &mut self,
        stamp: UnixMillis,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        self.forget_read();
        for ((period, hour), mut lines) in std::mem::take(&mut self.unsaved) {
            if period.is_retained(stamp) {
                lines.extend(read(period, hour, rows)?);
                writes.push(RowWrite {
                    row: row(period, hour),
                    value: Some(encode(lines)),
                });
            }
        }
        let last = ImportPeriod::containing(stamp).previous().previous();
        rows.range(
            SiteRow::Lines(HourStart(i64::MIN), HourStart(i64::MIN)),
            row(last, HourStart(i64::MAX)),
            &mut |row, _| {
                writes.push(RowWrite { row, value: None });
                ControlFlow::Continue(())
            },
        )?;
        Ok(())
    }
}

const fn hour_of(time_ms: i64) -> HourStart {
    HourStart(time_ms.div_euclid(HOUR_MS) * HOUR_MS)
}

const fn row(period: ImportPeriod, hour: HourStart) -> SiteRow {
    SiteRow::Lines(period.start(), hour)
}

fn read(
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

/// Version byte, then the sorted hashes, little-endian.
fn encode(lines: IdSet<u64>) -> Bytes {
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
    let (lines, rest) = versioned(row, LINES_VERSION..=LINES_VERSION)?.as_chunks();
    match rest {
        [] => Ok(lines.iter().map(|line| u64::from_le_bytes(*line)).collect()),
        _ => Err(damaged("lines")),
    }
}
