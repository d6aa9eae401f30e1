//! Change records, which describe a batch of a site's rows for the archiver and the mirror.
//!
//! A change record is stored next to the rows that it describes and is written in the same atomic batch. It is removed
//! once the archive and the mirror have processed it.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
};

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupSnapshot, StoreError};
use ringtail_proto::{LogIndex, RowWrite, SiteGeneration, SiteRow, Verdict};
use serde::{Deserialize, Serialize};

const VERSION: u8 = 1;
/// The kind of record that describes a checkpoint. There is one for each index at which a site was written.
const CHECKPOINT: u32 = 0;
/// The kind of record that lists the hours a checkpoint changed. It is kept until their visits are archived.
const HOURS: u32 = 1;

/// A description of one batch of writes to a site's rows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRecord {
    /// The verdicts since the previous checkpoint, for slices with at least one verdict other than `Accepted`.
    pub verdicts: Vec<SliceVerdicts>,
    /// The encoded keys of the rows that the batch changed.
    pub changed: BTreeSet<Bytes>,
}

/// The verdicts of one slice of an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SliceVerdicts {
    /// The index of the entry.
    pub index: LogIndex,
    /// The position of the slice within the entry.
    pub slice: u32,
    /// The run-length encoded verdicts, as pairs of code and count.
    runs: Vec<(u8, u32)>,
}

impl SliceVerdicts {
    fn new(index: LogIndex, slice: u32, codes: &[u8]) -> Self {
        let runs = codes.chunk_by(|left, right| left == right);
        let runs = runs.filter_map(|run| Some((*run.first()?, run.len() as u32)));
        Self {
            index,
            slice,
            runs: runs.collect(),
        }
    }

    /// Returns one code for each event of the slice.
    pub fn codes(&self) -> impl Iterator<Item = u8> + '_ {
        let runs = self.runs.iter();
        runs.flat_map(|(code, count)| std::iter::repeat_n(*code, *count as usize))
    }
}

impl ChangeRecord {
    /// Returns the row of the change record for the checkpoint at `index`.
    pub(crate) const fn checkpoint_row(index: LogIndex) -> SiteRow {
        SiteRow::ChangeRecord(index, CHECKPOINT)
    }

    /// Returns the row that lists the hours changed by the checkpoint at `index`.
    pub(crate) const fn hours_row(index: LogIndex) -> SiteRow {
        SiteRow::ChangeRecord(index, HOURS)
    }

    /// Returns true if the key belongs to a record of changed hours.
    pub(crate) const fn is_hours_key(key: &GroupKey) -> bool {
        matches!(key, GroupKey::Site(_, SiteRow::ChangeRecord(_, HOURS)))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.verdicts.is_empty() && self.changed.is_empty()
    }

    /// Records the rows that the batch changes. Day and month rollups are omitted, because they are derived from hourly
    /// rollups.
    pub(crate) fn record_changes(&mut self, site: SiteGeneration, writes: &[RowWrite]) {
        let rows = writes.iter().map(|write| write.row);
        let is_rolled_up =
            |row: &SiteRow| matches!(row, SiteRow::DayRollup(..) | SiteRow::MonthRollup(..));
        self.record_rows(site, rows.filter(|row| !is_rolled_up(row)));
    }

    /// Records only the rows that contain an hour's visits, which are all that the archiver needs.
    pub(crate) fn record_hours(
        &mut self,
        site: SiteGeneration,
        rows: impl Iterator<Item = SiteRow>,
    ) {
        self.record_rows(site, rows.filter(|row| matches!(row, SiteRow::Rows(_))));
    }

    fn record_rows(&mut self, site: SiteGeneration, keys: impl Iterator<Item = SiteRow>) {
        let keys = keys.map(|row| GroupKey::Site(site, row).encode());
        self.changed.extend(keys);
    }

    /// Adds the record to the batch that it describes.
    pub(crate) fn write(&self, site: SiteGeneration, row: SiteRow, batch: &mut GroupBatch) {
        if !self.is_empty() {
            batch.put(&GroupKey::Site(site, row), self.encode());
        }
    }

    fn encode(&self) -> Bytes {
        let encoded = postcard::to_extend(self, vec![VERSION]);
        encoded.expect("serializing to a Vec cannot fail").into()
    }

    /// Decodes a change record from its row.
    ///
    /// # Errors
    /// Returns [`StoreError::Corrupt`] if the value is not a change record of this version.
    pub fn decode(value: &[u8]) -> Result<Self, StoreError> {
        let corrupt = |message: String| StoreError::Corrupt { message };
        match value.split_first() {
            Some((&VERSION, body)) => postcard::from_bytes(body)
                .map_err(|error| corrupt(format!("a change record cannot be read: {error}"))),
            Some((found, _)) => Err(corrupt(format!(
                "a change record has version {found}, but this binary supports version {VERSION}"
            ))),
            None => Err(corrupt("a change record is empty".to_owned())),
        }
    }
}

/// Returns true if every verdict is `Accepted`. Such slices are omitted from change records.
pub(crate) fn are_all_accepted(codes: &[u8]) -> bool {
    codes.iter().all(|code| *code == Verdict::Accepted.code())
}

/// The verdicts for a site's next change record.
#[derive(Debug, Default)]
pub(crate) struct PendingVerdicts {
    /// Keyed by entry and slice, so that reapplying an entry replaces its earlier verdicts.
    slices: BTreeMap<(LogIndex, u32), SliceVerdicts>,
}

impl PendingVerdicts {
    /// Records the verdict codes of a slice's events.
    pub(crate) fn record(&mut self, index: LogIndex, slice: u32, codes: &[u8]) {
        if are_all_accepted(codes) {
            self.slices.remove(&(index, slice));
        } else {
            let verdicts = SliceVerdicts::new(index, slice, codes);
            self.slices.insert((index, slice), verdicts);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.slices.is_empty()
    }

    pub(crate) fn to_change_record(&self) -> ChangeRecord {
        ChangeRecord {
            verdicts: self.slices.values().cloned().collect(),
            changed: BTreeSet::new(),
        }
    }

    /// Clears the verdicts after they have been written.
    pub(crate) fn clear(&mut self) {
        self.slices.clear();
    }
}

/// Verdicts that were read from change records.
#[derive(Debug, Default)]
pub(crate) struct RecordedVerdicts {
    /// The verdicts of the requested entries.
    pub(crate) verdicts: BTreeMap<(LogIndex, u32), Vec<u8>>,
    /// The highest index that any change record covers.
    pub(crate) through: LogIndex,
}

/// Reads the verdicts of the entries `first..=last` from the change records.
pub(crate) fn recorded_verdicts(
    rows: &dyn GroupSnapshot,
    first: LogIndex,
    last: LogIndex,
) -> Result<RecordedVerdicts, StoreError> {
    let mut recorded = RecordedVerdicts::default();
    for_each_change_record(rows, &mut |key, index, value| {
        if ChangeRecord::is_hours_key(&key) {
            return Ok(());
        }
        recorded.through = recorded.through.max(index);
        // A change record covers entries up to its own index.
        if index < first {
            return Ok(());
        }
        for slice in ChangeRecord::decode(&value)?.verdicts {
            if (first..=last).contains(&slice.index) {
                let at = (slice.index, slice.slice);
                recorded.verdicts.insert(at, slice.codes().collect());
            }
        }
        Ok(())
    })?;
    Ok(recorded)
}

/// Calls `visit` for every change record of the group, with the index of its batch.
pub(crate) fn for_each_change_record(
    rows: &dyn GroupSnapshot,
    visit: &mut dyn FnMut(GroupKey, LogIndex, Bytes) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    let first = GroupKey::Site(SiteGeneration::MIN, SiteRow::ChangeRecord(LogIndex(0), 0));
    let last = GroupKey::Site(
        SiteGeneration::MAX,
        SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX),
    );
    let mut failed = None;
    rows.range(&first, &last, &mut |key, value| {
        let GroupKey::Site(_, SiteRow::ChangeRecord(index, _)) = key else {
            return ControlFlow::Continue(());
        };
        match visit(key, index, value) {
            Ok(()) => ControlFlow::Continue(()),
            Err(error) => {
                failed = Some(error);
                ControlFlow::Break(())
            }
        }
    })?;
    failed.map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{DropReason, HourStart, SiteId};

    use super::*;

    const ACCEPTED: u8 = Verdict::Accepted.code();
    const DUPLICATE: u8 = Verdict::Duplicate.code();

    #[test]
    fn fully_accepted_slices_are_omitted_and_latest_verdicts_win() {
        let mut pending = PendingVerdicts::default();
        pending.record(LogIndex(3), 0, &[ACCEPTED, ACCEPTED]);
        pending.record(LogIndex(4), 1, &[ACCEPTED, DUPLICATE, DUPLICATE]);
        pending.record(LogIndex(5), 0, &[DUPLICATE]);
        let poisoned = Verdict::Dropped(DropReason::Poisoned).code();
        pending.record(LogIndex(4), 1, &[poisoned; 3]);
        pending.record(LogIndex(5), 0, &[ACCEPTED]);
        let record =
            ChangeRecord::decode(&pending.to_change_record().encode()).expect("just encoded");
        let found: Vec<_> = record
            .verdicts
            .iter()
            .map(|slice| {
                (
                    slice.index.0,
                    slice.slice,
                    slice.codes().collect::<Vec<_>>(),
                )
            })
            .collect();
        assert_eq!(found, [(4, 1, vec![poisoned; 3])]);
        pending.clear();
        assert!(pending.to_change_record().is_empty());
    }

    #[test]
    fn change_record_lists_the_rows_of_its_batch() {
        let site = SiteGeneration::first(SiteId(7));
        let mut record = ChangeRecord::default();
        let row = SiteRow::Site;
        let rolled_up = SiteRow::DayRollup(HourStart(0), 1);
        record.record_changes(
            site,
            &[row, rolled_up].map(|row| RowWrite { row, value: None }),
        );
        let mut batch = GroupBatch::new();
        record.write(site, ChangeRecord::checkpoint_row(LogIndex(9)), &mut batch);
        assert_eq!(batch.len(), 1);
        let read = ChangeRecord::decode(&record.encode()).expect("just encoded");
        let keys: Vec<_> = read
            .changed
            .iter()
            .map(|key| GroupKey::decode(key))
            .collect();
        assert_eq!(keys, [Ok(GroupKey::Site(site, row))]);
    }

    #[test]
    fn invalid_change_records_are_rejected() {
        let newer = [VERSION + 1];
        let mut messages = Vec::new();
        for bytes in [&b""[..], &newer, &[VERSION, 9]] {
            let error = ChangeRecord::decode(bytes).expect_err("the record is invalid");
            messages.push(format!("{bytes:?} => {error}"));
        }
        ringtail_testkit::assert_wording("invalid_change_records", messages.join("\n"));
    }
}
