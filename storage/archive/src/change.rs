//! The table `changes`, which holds a site's log contents other than events.

use std::sync::Arc;

use arrow_array::{
    ArrayRef, BinaryArray, RecordBatch,
    cast::AsArray,
    types::{Int64Type, UInt8Type, UInt32Type, UInt64Type},
};
use bytes::Bytes;
use prost::Message;
use ringtail_proto::stored::{SiteCommand, SiteEvents, site_command::Change, site_erasure::Stage};

use crate::{
    builder::EntryHead,
    error::ArchiveError,
    event::{
        columns::{DictionaryColumn, primitive, u32s, u64s, value_at},
        writer::{in_order, optional, required},
    },
    intern::Interned,
    table::{SortKey, TableKind},
};

const SETTINGS: &str = "settings";
const IMPORT_FINISHED: &str = "import_finished";
const EXPIRY: &str = "expiry";
const ERASURE: &str = "erasure";
const TOTALS: &str = "totals";
const OTHER: &str = "other";
const SLICE: &str = "slice";

/// A row of the table.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ChangeRow {
    /// A command as it was in the log, except that the step of an erasure is empty.
    Command(SiteCommand),
    /// A slice without its events. The row records its import mark, or just its existence.
    Slice(u32, SiteEvents),
}

/// Collects rows in any order.
#[derive(Default)]
pub(crate) struct ChangeWriter {
    keys: Vec<SortKey>,
    slices: Vec<Option<u32>>,
    rule_versions: Vec<u8>,
    kinds: Interned<Bytes>,
    values: Vec<Vec<u8>>,
}

impl ChangeWriter {
    pub(crate) fn push_command(&mut self, entry: EntryHead, command: &SiteCommand) {
        let kind = match command.change {
            Some(Change::Settings(_)) => SETTINGS,
            Some(Change::ImportFinished(_)) => IMPORT_FINISHED,
            Some(Change::Expiry(_)) => EXPIRY,
            Some(Change::Erasure(_) | Change::StoreExclusions(_)) => ERASURE,
            Some(Change::ImportedTotals(_) | Change::RemoveTotals(_)) => TOTALS,
            None => OTHER,
        };
        let mut command = command.clone();
        // A step identifies the erased people, and a replay does not need it.
        if let Some(Change::Erasure(erasure)) = &mut command.change
            && let Some(Stage::Step(step)) = &mut erasure.stage
        {
            step.clear();
        }
        self.push(entry, command.site, None, kind, command.encode_to_vec());
    }

    /// Adds the data of a slice that event rows cannot hold.
    ///
    /// The import mark is stored here rather than with the events, because it must survive their erasure.
    pub(crate) fn push_slice(&mut self, entry: EntryHead, slice: u32, events: &SiteEvents) {
        if events.import.is_none() && !events.events.is_empty() {
            return;
        }
        let mut mark = events.import.clone();
        if let Some(mark) = &mut mark
            && mark.lines.len() == events.events.len()
        {
            // Each event's row already stores its line.
            mark.lines.clear();
        }
        let rest = SiteEvents {
            site: events.site,
            events: Vec::new(),
            import: mark,
        };
        self.push(entry, events.site, Some(slice), SLICE, rest.encode_to_vec());
    }

    fn push(
        &mut self,
        entry: EntryHead,
        site: u64,
        slice: Option<u32>,
        kind: &'static str,
        value: Vec<u8>,
    ) {
        let key = (
            site,
            entry.leader_time.0,
            entry.index.0,
            slice.unwrap_or(0),
            0,
        );
        self.keys.push(key);
        self.slices.push(slice);
        self.rule_versions.push(entry.version);
        self.kinds.push(Some(&Bytes::from_static(kind.as_bytes())));
        self.values.push(value);
    }

    /// Returns the rows sorted by key.
    pub(crate) fn finish(self) -> Result<RecordBatch, ArchiveError> {
        let mut order: Vec<u32> = (0..self.keys.len() as u32).collect();
        order.sort_by_key(|row| self.keys.get(*row as usize));
        let order = order.as_slice();
        let keys: Vec<SortKey> = in_order(&self.keys, order).collect();
        let values = order
            .iter()
            .filter_map(|row| self.values.get(*row as usize).map(Vec::as_slice));
        let columns: Vec<ArrayRef> = vec![
            required::<UInt64Type>(keys.iter().map(|key| key.0)),
            required::<Int64Type>(keys.iter().map(|key| key.1)),
            required::<UInt64Type>(keys.iter().map(|key| key.2)),
            optional::<UInt32Type>(in_order(&self.slices, order)),
            required::<UInt8Type>(in_order(&self.rule_versions, order)),
            Arc::new(self.kinds.text_column(order)),
            Arc::new(BinaryArray::from_iter_values(values)),
        ];
        RecordBatch::try_new(TableKind::Changes.schema(), columns).map_err(ArchiveError::encode)
    }
}

/// Decodes the rows of a batch with their entry headers. Returns `None` if any row is invalid.
pub(crate) fn read(batch: &RecordBatch) -> Option<Vec<(EntryHead, ChangeRow)>> {
    let leader_times = primitive::<Int64Type>(batch, "stamp_ms")?;
    let indexes = u64s(batch, "log_index")?;
    let slices = u32s(batch, "slice")?;
    let versions = primitive::<UInt8Type>(batch, "rule_version")?;
    let kinds = DictionaryColumn::from_batch(batch, "kind")?;
    let values = batch.column_by_name("value")?.as_binary_opt::<i32>()?;
    (0..batch.num_rows())
        .map(|row| {
            let entry = EntryHead {
                index: indexes.value(row).into(),
                leader_time: leader_times.value(row).into(),
                version: versions.value(row),
            };
            let value = values.value(row);
            let change = match (kinds.get(row)?, value_at(slices, row)) {
                (SLICE, Some(slice)) => ChangeRow::Slice(slice, SiteEvents::decode(value).ok()?),
                (SETTINGS | IMPORT_FINISHED | EXPIRY | ERASURE | TOTALS | OTHER, None) => {
                    ChangeRow::Command(SiteCommand::decode(value).ok()?)
                }
                _ => return None,
            };
            Some((entry, change))
        })
        .collect()
}
