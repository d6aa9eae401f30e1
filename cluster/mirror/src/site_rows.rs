//! The rows of a site that a write of it consists of, read piece by piece.

use std::{
    collections::{BTreeSet, VecDeque},
    ops::ControlFlow,
};

use bytes::Bytes;
use ringtail_checkpoint::{GroupKey, SiteReader, StoreError};
use ringtail_proto::{HourStart, LogIndex, RowReadError, RowReader as _, SiteRow};
use ringtail_runtime::spawn_blocking;

use crate::MirroringError;

const FIRST: HourStart = HourStart(i64::MIN);
const LAST: HourStart = HourStart(i64::MAX);
const HOT: (SiteRow, SiteRow) = (SiteRow::Hot(u8::MIN), SiteRow::Hot(u8::MAX));
const HOURS: (SiteRow, SiteRow) = (SiteRow::Rows(FIRST), SiteRow::HourRollup(LAST));
const IDS: (SiteRow, SiteRow) = (SiteRow::Ids(FIRST, LogIndex(0)), SiteRow::IdFilter(LAST));
const LINES: (SiteRow, SiteRow) = (SiteRow::Lines(FIRST, FIRST), SiteRow::Lines(LAST, LAST));

/// A row and its value, none for one that is gone.
pub(crate) type Row = (SiteRow, Option<Bytes>);

/// Reads rows of one site in one snapshot.
pub(crate) struct SiteRows {
    reader: SiteReader,
    changed: VecDeque<SiteRow>,
    ranges: VecDeque<(SiteRow, SiteRow)>,
    /// The last row of the first range that was read.
    last: Option<SiteRow>,
}

/// What is left to write after a piece.
pub(crate) enum Rest {
    Rows(SiteRows),
    SiteRow(Bytes),
    /// The snapshot has no such site.
    NoSite,
}

impl SiteRows {
    /// All that is mirrored of a site. Rolled-up pages are not: they follow from hour pages.
    pub(crate) fn whole(reader: SiteReader) -> Self {
        let ranges = [HOT, HOURS, IDS, LINES].into();
        Self {
            reader,
            changed: VecDeque::new(),
            ranges,
            last: None,
        }
    }

    /// The rows that changed.
    pub(crate) fn changed(
        reader: SiteReader,
        changed: &BTreeSet<Bytes>,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            changed: rows(changed)?,
            ranges: VecDeque::new(),
            ..Self::whole(reader)
        })
    }

    /// The rows that changed, and all of those that replicas lay out each in its own way: so what is in the mirror becomes
    /// this replica's.
    pub(crate) fn taken_over(
        reader: SiteReader,
        changed: &BTreeSet<Bytes>,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            ranges: [HOT].into(),
            ..Self::changed(reader, changed)?
        })
    }

    /// The next rows, as many as fit, and with the last of them the site row: so most sites take one trip to another thread.
    pub(crate) async fn next(mut self, bytes_max: u64) -> Result<(Vec<Row>, Rest), MirroringError> {
        let read = spawn_blocking(move || {
            let Some(site_row) = self.reader.get(SiteRow::Site)? else {
                return Ok((Vec::new(), Rest::NoSite));
            };
            let piece = self.read(bytes_max)?;
            let rest = match self.changed.is_empty() && self.ranges.is_empty() {
                true => Rest::SiteRow(site_row),
                false => Rest::Rows(self),
            };
            Ok::<_, RowReadError>((piece, rest))
        });
        Ok(read.await.map_err(|_| MirroringError::Stopping)??)
    }

    fn read(&mut self, bytes_max: u64) -> Result<Vec<Row>, RowReadError> {
        let mut piece = Piece {
            rows: Vec::new(),
            bytes: 0,
            bytes_max,
        };
        while !piece.is_full()
            && let Some(row) = self.changed.pop_front()
        {
            let value = self.reader.get(row)?;
            // Not twice: the ranges have all that is there.
            let mut ranges = self.ranges.iter();
            if value.is_none() || !ranges.any(|(from, to)| (*from..=*to).contains(&row)) {
                piece.add(row, value);
            }
        }
        while !piece.is_full()
            && let Some(range) = self.ranges.front().copied()
        {
            self.read_range(range, &mut piece)?;
        }
        Ok(piece.rows)
    }

    fn read_range(
        &mut self,
        (from, to): (SiteRow, SiteRow),
        piece: &mut Piece,
    ) -> Result<(), RowReadError> {
        let seen = self.last;
        let last = &mut self.last;
        self.reader
            .range(seen.unwrap_or(from), to, &mut |row, value| {
                if seen == Some(row) {
                    return ControlFlow::Continue(());
                }
                if piece.is_full() {
                    return ControlFlow::Break(());
                }
                piece.add(row, Some(value));
                *last = Some(row);
                ControlFlow::Continue(())
            })?;
        if !piece.is_full() {
            self.ranges.pop_front();
            self.last = None;
        }
        Ok(())
    }
}

/// Rows that are read together.
struct Piece {
    rows: Vec<Row>,
    bytes: u64,
    bytes_max: u64,
}

impl Piece {
    fn add(&mut self, row: SiteRow, value: Option<Bytes>) {
        /// What a row takes beside its value.
        const ROW_BYTES: u64 = 100;
        self.bytes += ROW_BYTES + value.as_ref().map_or(0, |value| value.len() as u64);
        self.rows.push((row, value));
    }

    const fn is_full(&self) -> bool {
        self.bytes >= self.bytes_max
    }
}

/// The rows that these keys name and a write has to have, without the site row, which comes last.
fn rows(changed: &BTreeSet<Bytes>) -> Result<VecDeque<SiteRow>, StoreError> {
    let mut rows = VecDeque::new();
    for key in changed {
        let GroupKey::Site(_, row) = GroupKey::decode(key)? else {
            continue;
        };
        let is_mirrored = !matches!(
            row,
            SiteRow::Site | SiteRow::DayRollup(..) | SiteRow::MonthRollup(..) | SiteRow::ChangeRecord(..)
        );
        if is_mirrored {
            rows.push_back(row);
        }
    }
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, MemoryStore};
    use ringtail_proto::{GroupId, SiteGeneration, SiteId};

    use super::*;

    const SITE: SiteGeneration = SiteGeneration::first(SiteId(7));
    const HOUR: HourStart = HourStart(3_600_000);
    const PRESENT: [SiteRow; 8] = [
        SiteRow::Site,
        SiteRow::Hot(3),
        SiteRow::Rows(HOUR),
        SiteRow::HourRollup(HOUR),
        SiteRow::DayRollup(HOUR, 1),
        SiteRow::Ids(HOUR, LogIndex(5)),
        SiteRow::IdFilter(HOUR),
        SiteRow::ChangeRecord(LogIndex(5), 0),
    ];

    fn reader() -> SiteReader {
        let rows = MemoryStore::default()
            .group(GroupId(1))
            .expect("memory has room");
        let mut batch = GroupBatch::new();
        for row in PRESENT {
            batch.put(&GroupKey::Site(SITE, row), Bytes::from_static(&[1; 50]));
        }
        let other = GroupKey::Site(SiteGeneration::first(SiteId(8)), SiteRow::Hot(3));
        batch.put(&other, Bytes::from_static(&[1; 50]));
        rows.commit(batch).expect("memory has room");
        SiteReader::new(rows.snapshot(), SITE)
    }

    /// All that is read, which does not depend on the size of pieces.
    fn read(make: impl Fn() -> SiteRows) -> Vec<(SiteRow, bool)> {
        let read = |bytes_max| {
            let mut rows = make();
            let mut found = Vec::new();
            loop {
                let piece = rows.read(bytes_max).expect("memory can be read");
                if piece.is_empty() {
                    return found;
                }
                found.extend(piece.into_iter().map(|(row, value)| (row, value.is_some())));
            }
        };
        let found = read(u64::MAX);
        for bytes_max in [1, 200, 400] {
            assert_eq!(read(bytes_max), found, "pieces of {bytes_max} bytes");
        }
        found
    }

    fn changed(rows: &[SiteRow]) -> BTreeSet<Bytes> {
        let keys = rows.iter().map(|row| GroupKey::Site(SITE, *row).encode());
        keys.collect()
    }

    #[test]
    fn a_whole_site_is_all_but_what_is_rolled_up_or_noted() {
        let expect = [
            (SiteRow::Hot(3), true),
            (SiteRow::Rows(HOUR), true),
            (SiteRow::HourRollup(HOUR), true),
            (SiteRow::Ids(HOUR, LogIndex(5)), true),
            (SiteRow::IdFilter(HOUR), true),
        ];
        assert_eq!(read(|| SiteRows::whole(reader())), expect);
    }

    #[test]
    fn changes_are_read_as_they_are_now() {
        let gone = SiteRow::IdFilter(HourStart(0));
        let of = |rows: &dyn Fn() -> Result<SiteRows, StoreError>| {
            read(|| rows().expect("the keys are rows'"))
        };
        let keys = changed(&[SiteRow::Site, SiteRow::HourRollup(HOUR), gone]);
        let found = of(&|| SiteRows::changed(reader(), &keys));
        assert_eq!(found, [(SiteRow::HourRollup(HOUR), true), (gone, false)]);
        let keys = changed(&[SiteRow::HourRollup(HOUR), gone, SiteRow::Hot(3), SiteRow::Hot(4)]);
        let found = of(&|| SiteRows::taken_over(reader(), &keys));
        let expect = [
            (SiteRow::Hot(4), false),
            (SiteRow::HourRollup(HOUR), true),
            (gone, false),
            (SiteRow::Hot(3), true),
        ];
        assert_eq!(found, expect);
    }
}
