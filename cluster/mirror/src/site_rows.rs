//! A batched reader for the rows that one write of a site sends to the mirror.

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
/// Imported lines, the ledger and the ids of events with their own time.
const OTHERS: (SiteRow, SiteRow) = (
    SiteRow::Lines(FIRST, FIRST),
    SiteRow::ExpiredOrder(u64::MAX),
);
const EXCLUSIONS: (SiteRow, SiteRow) =
    (SiteRow::Exclusions(u64::MIN), SiteRow::Exclusions(u64::MAX));

/// A row and its value, or `None` if the row was removed.
pub(crate) type RowUpdate = (SiteRow, Option<Bytes>);

/// Reads rows of one site from a single snapshot.
pub(crate) struct SiteRows {
    reader: SiteReader,
    changed: VecDeque<SiteRow>,
    ranges: VecDeque<(SiteRow, SiteRow)>,
    /// The last row read from the first range.
    last: Option<SiteRow>,
}

/// The data that remains to be written after a batch.
pub(crate) enum Remainder {
    Rows(SiteRows),
    SiteRow(Bytes),
    /// The snapshot does not contain the site.
    NoSite,
}

impl SiteRows {
    /// Selects all mirrored rows of a site. Day and month rollups and the link index are excluded, because each
    /// replica derives them from other rows.
    fn all(reader: SiteReader) -> Self {
        let ranges = [HOT, HOURS, IDS, OTHERS, EXCLUSIONS].into();
        Self {
            reader,
            changed: VecDeque::new(),
            ranges,
            last: None,
        }
    }

    /// Selects all mirrored rows, and the removed ones among those that changed.
    pub(crate) fn changed_and_all(
        reader: SiteReader,
        changed: &BTreeSet<Bytes>,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            changed: mirrored_rows(changed)?,
            ..Self::all(reader)
        })
    }

    /// Selects the rows that changed.
    pub(crate) fn changed(
        reader: SiteReader,
        changed: &BTreeSet<Bytes>,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            ranges: VecDeque::new(),
            ..Self::changed_and_all(reader, changed)?
        })
    }

    /// Selects the rows that changed and all hot rows. Each replica lays out hot rows differently, so this replaces the
    /// mirror's layout with this replica's.
    pub(crate) fn changed_and_hot(
        reader: SiteReader,
        changed: &BTreeSet<Bytes>,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            ranges: [HOT].into(),
            ..Self::changed(reader, changed)?
        })
    }

    /// Also selects the hot rows in these slots, so that those which this replica lacks are removed.
    pub(crate) fn with_hot_slots(mut self, slots: BTreeSet<u8>) -> Self {
        let rows = slots.into_iter().map(SiteRow::Hot);
        let rows: Vec<_> = rows.filter(|row| !self.changed.contains(row)).collect();
        self.changed.extend(rows);
        self
    }

    /// Also selects those of the mirror's rows that this replica lacks, so that they are removed.
    pub(crate) async fn with_stale_rows(
        mut self,
        mirrored: Vec<SiteRow>,
    ) -> Result<Self, MirroringError> {
        let read = spawn_blocking(move || {
            for row in mirrored {
                if self.reader.get(row)?.is_none() {
                    self.changed.push_back(row);
                }
            }
            Ok::<_, RowReadError>(self)
        });
        Ok(read.await.map_err(|_| MirroringError::Stopping)??)
    }

    /// Reads the next batch of rows. The site row is returned with the last batch, so most sites need only one blocking
    /// task.
    pub(crate) async fn next(
        mut self,
        bytes_max: u64,
    ) -> Result<(Vec<RowUpdate>, Remainder), MirroringError> {
        let read = spawn_blocking(move || {
            let Some(site_row) = self.reader.get(SiteRow::Site)? else {
                return Ok((Vec::new(), Remainder::NoSite));
            };
            let batch = self.read(bytes_max)?;
            let remainder = if self.changed.is_empty() && self.ranges.is_empty() {
                Remainder::SiteRow(site_row)
            } else {
                Remainder::Rows(self)
            };
            Ok::<_, RowReadError>((batch, remainder))
        });
        Ok(read.await.map_err(|_| MirroringError::Stopping)??)
    }

    fn read(&mut self, bytes_max: u64) -> Result<Vec<RowUpdate>, RowReadError> {
        let mut batch = RowBatch {
            mirrored_rows: Vec::new(),
            bytes: 0,
            bytes_max,
        };
        while !batch.is_full()
            && let Some(row) = self.changed.pop_front()
        {
            let value = self.reader.get(row)?;
            // Skip existing rows that one of the ranges will return anyway.
            let mut ranges = self.ranges.iter();
            if value.is_none() || !ranges.any(|(from, to)| (*from..=*to).contains(&row)) {
                batch.add(row, value);
            }
        }
        while !batch.is_full()
            && let Some(range) = self.ranges.front().copied()
        {
            self.read_range(range, &mut batch)?;
        }
        Ok(batch.mirrored_rows)
    }

    fn read_range(
        &mut self,
        (from, to): (SiteRow, SiteRow),
        batch: &mut RowBatch,
    ) -> Result<(), RowReadError> {
        let seen = self.last;
        let last = &mut self.last;
        self.reader
            .range(seen.unwrap_or(from), to, &mut |row, value| {
                if seen == Some(row) {
                    return ControlFlow::Continue(());
                }
                if batch.is_full() {
                    return ControlFlow::Break(());
                }
                batch.add(row, Some(value));
                *last = Some(row);
                ControlFlow::Continue(())
            })?;
        if !batch.is_full() {
            self.ranges.pop_front();
            self.last = None;
        }
        Ok(())
    }
}

/// A batch of rows that are read together.
struct RowBatch {
    mirrored_rows: Vec<RowUpdate>,
    bytes: u64,
    bytes_max: u64,
}

impl RowBatch {
    fn add(&mut self, row: SiteRow, value: Option<Bytes>) {
        /// The approximate size of a row, excluding its value.
        const ROW_BYTES: u64 = 100;
        self.bytes += ROW_BYTES + value.as_ref().map_or(0, |value| value.len() as u64);
        self.mirrored_rows.push((row, value));
    }

    const fn is_full(&self) -> bool {
        self.bytes >= self.bytes_max
    }
}

/// Decodes the keys and returns the rows that are mirrored, except for the site row, which is written last.
fn mirrored_rows(changed: &BTreeSet<Bytes>) -> Result<VecDeque<SiteRow>, StoreError> {
    let mut rows = VecDeque::new();
    for key in changed {
        let GroupKey::Site(_, row) = GroupKey::decode(key)? else {
            continue;
        };
        let is_mirrored = !matches!(
            row,
            SiteRow::Site
                | SiteRow::DayRollup(..)
                | SiteRow::MonthRollup(..)
                | SiteRow::LinkIndex(..)
                | SiteRow::ChangeRecord(..)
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
    const PRESENT: [SiteRow; 9] = [
        SiteRow::Site,
        SiteRow::Hot(3),
        SiteRow::Rows(HOUR),
        SiteRow::HourRollup(HOUR),
        SiteRow::DayRollup(HOUR, 1),
        SiteRow::Ids(HOUR, LogIndex(5)),
        SiteRow::IdFilter(HOUR),
        SiteRow::ChangeRecord(LogIndex(5), 0),
        SiteRow::LinkIndex(1, 0),
    ];

    fn reader() -> SiteReader {
        let rows = MemoryStore::default()
            .group(GroupId(1))
            .expect("the in-memory store cannot fail");
        let mut batch = GroupBatch::new();
        for row in PRESENT {
            batch.put(&GroupKey::Site(SITE, row), Bytes::from_static(&[1; 50]));
        }
        let other = GroupKey::Site(SiteGeneration::first(SiteId(8)), SiteRow::Hot(3));
        batch.put(&other, Bytes::from_static(&[1; 50]));
        rows.commit(batch).expect("the in-memory store cannot fail");
        SiteReader::new(rows.snapshot(), SITE)
    }

    /// Reads all rows and asserts that the result does not depend on the batch size.
    fn read(make: impl Fn() -> SiteRows) -> Vec<(SiteRow, bool)> {
        let read = |bytes_max| {
            let mut rows = make();
            let mut found = Vec::new();
            loop {
                let batch = rows
                    .read(bytes_max)
                    .expect("the in-memory store cannot fail");
                if batch.is_empty() {
                    return found;
                }
                found.extend(batch.into_iter().map(|(row, value)| (row, value.is_some())));
            }
        };
        let found = read(u64::MAX);
        for bytes_max in [1, 200, 400] {
            assert_eq!(read(bytes_max), found, "batches of {bytes_max} bytes");
        }
        found
    }

    fn changed(rows: &[SiteRow]) -> BTreeSet<Bytes> {
        let keys = rows.iter().map(|row| GroupKey::Site(SITE, *row).encode());
        keys.collect()
    }

    #[test]
    fn full_read_excludes_derived_rows_and_change_records() {
        let expect = [
            (SiteRow::Hot(3), true),
            (SiteRow::Rows(HOUR), true),
            (SiteRow::HourRollup(HOUR), true),
            (SiteRow::Ids(HOUR, LogIndex(5)), true),
            (SiteRow::IdFilter(HOUR), true),
        ];
        assert_eq!(read(|| SiteRows::all(reader())), expect);
    }

    #[tokio::test]
    async fn full_read_removes_the_rows_that_this_replica_lacks() {
        let (recorded, stale) = (SiteRow::Order(1), SiteRow::Sales(HOUR));
        let rows = SiteRows::changed_and_all(reader(), &changed(&[recorded]))
            .expect("the keys are valid")
            .with_stale_rows(vec![SiteRow::Rows(HOUR), stale]);
        let mut rows = rows.await.expect("the in-memory store cannot fail");
        let found = rows
            .read(u64::MAX)
            .expect("the in-memory store cannot fail");
        let (removed, kept): (Vec<_>, Vec<_>) =
            found.into_iter().partition(|(_, value)| value.is_none());
        assert_eq!(removed, [(recorded, None), (stale, None)]);
        assert_eq!(kept.len(), 5);
    }

    #[test]
    fn hot_rows_of_another_replica_are_removed() {
        let keys = changed(&[SiteRow::Hot(4)]);
        let found = read(|| {
            let rows = SiteRows::changed_and_hot(reader(), &keys).expect("the keys are valid");
            rows.with_hot_slots([0, 3, 4].into())
        });
        let expect = [(4, false), (0, false), (3, true)];
        assert_eq!(
            found,
            expect.map(|(slot, exists)| (SiteRow::Hot(slot), exists))
        );
    }

    #[test]
    fn changed_rows_are_read_with_their_current_values() {
        let gone = SiteRow::IdFilter(HourStart(0));
        let read_rows = |rows: &dyn Fn() -> Result<SiteRows, StoreError>| {
            read(|| rows().expect("the keys are valid"))
        };
        let keys = changed(&[
            SiteRow::Site,
            SiteRow::LinkIndex(1, 0),
            SiteRow::HourRollup(HOUR),
            gone,
        ]);
        let found = read_rows(&|| SiteRows::changed(reader(), &keys));
        assert_eq!(found, [(SiteRow::HourRollup(HOUR), true), (gone, false)]);
        let keys = changed(&[
            SiteRow::HourRollup(HOUR),
            gone,
            SiteRow::Hot(3),
            SiteRow::Hot(4),
        ]);
        let found = read_rows(&|| SiteRows::changed_and_hot(reader(), &keys));
        let expect = [
            (SiteRow::Hot(4), false),
            (SiteRow::HourRollup(HOUR), true),
            (gone, false),
            (SiteRow::Hot(3), true),
        ];
        assert_eq!(found, expect);
    }
}
