//! Decoded columns of the table `events`, from which stored events are rebuilt.

use arrow_array::{
    Array, FixedSizeBinaryArray, Int64Array, MapArray, RecordBatch, UInt8Array, UInt32Array,
    UInt64Array,
    cast::AsArray,
    types::{Int64Type, UInt8Type},
};
use bytes::Bytes;
use ringtail_proto::{StoredField, stored};

use super::{
    columns::{DictionaryColumn, primitive, shared_texts, u32s, u64s, value_at},
    verdict,
};
use crate::table::EXTRAS_COLUMN;

/// The columns of one batch.
#[derive(Debug)]
pub(crate) struct EventRows {
    pub(crate) sites: UInt64Array,
    pub(crate) leader_times: Int64Array,
    pub(crate) indexes: UInt64Array,
    pub(crate) slices: UInt32Array,
    pub(crate) offsets: UInt32Array,
    pub(crate) rule_versions: UInt8Array,
    pub(crate) client_times: Int64Array,
    pub(crate) ids: FixedSizeBinaryArray,
    pub(crate) visitors: UInt64Array,
    pub(crate) visitors_previous: UInt64Array,
    pub(crate) flags: UInt32Array,
    pub(crate) scroll_depths: UInt32Array,
    pub(crate) engaged_ms: UInt32Array,
    pub(crate) revenues: Int64Array,
    pub(crate) import_lines: UInt64Array,
    pub(crate) names: SharedTexts,
    pub(crate) pages: SharedTexts,
    pub(crate) hostnames: SharedTexts,
    pub(crate) currencies: SharedTexts,
    pub(crate) user_ids: SharedTexts,
    /// `None` if the object does not have the column.
    pub(crate) extras: Option<SharedTexts>,
    pub(crate) clients: [SharedTexts; stored::Client::LEN],
    pub(crate) places: [SharedTexts; stored::Place::LEN],
    pub(crate) acquisitions: [SharedTexts; stored::Acquisition::LEN],
    verdicts: DictionaryColumn,
    drop_reasons: DictionaryColumn,
    stored_drop_reasons: DictionaryColumn,
    properties: Properties,
}

/// A dictionary column whose values are shared bytes.
#[derive(Debug)]
pub(crate) struct SharedTexts {
    column: DictionaryColumn,
    values: Vec<Bytes>,
}

#[derive(Debug)]
struct Properties {
    map: MapArray,
    /// The pairs of all rows, concatenated. A null value is `None`.
    pairs: Vec<(Bytes, Option<Bytes>)>,
}

impl EventRows {
    /// Returns `None` if the batch lacks the columns of this table.
    pub(crate) fn from_batch(batch: &RecordBatch) -> Option<Self> {
        let map = batch.column_by_name("props")?.as_map_opt()?;
        Some(Self {
            sites: u64s(batch, "site")?.clone(),
            leader_times: primitive::<Int64Type>(batch, "stamp_ms")?.clone(),
            indexes: u64s(batch, "log_index")?.clone(),
            slices: u32s(batch, "slice")?.clone(),
            offsets: u32s(batch, "slice_offset")?.clone(),
            rule_versions: primitive::<UInt8Type>(batch, "rule_version")?.clone(),
            client_times: primitive::<Int64Type>(batch, "client_time_ms")?.clone(),
            ids: batch
                .column_by_name("event_id")?
                .as_fixed_size_binary_opt()?
                .clone(),
            visitors: u64s(batch, "visitor")?.clone(),
            visitors_previous: u64s(batch, "visitor_previous")?.clone(),
            flags: u32s(batch, "flags")?.clone(),
            scroll_depths: u32s(batch, "scroll_depth")?.clone(),
            engaged_ms: u32s(batch, "engaged_ms")?.clone(),
            revenues: primitive::<Int64Type>(batch, "revenue_micros")?.clone(),
            import_lines: u64s(batch, "import_line")?.clone(),
            names: SharedTexts::from_batch(batch, "name")?,
            pages: SharedTexts::from_batch(batch, "page")?,
            hostnames: SharedTexts::from_batch(batch, "hostname")?,
            currencies: SharedTexts::from_batch(batch, "currency")?,
            user_ids: SharedTexts::from_batch(batch, "user_id")?,
            extras: SharedTexts::from_batch(batch, EXTRAS_COLUMN),
            clients: shared_columns(batch, stored::Client::FIELDS)?,
            places: shared_columns(batch, stored::Place::FIELDS)?,
            acquisitions: shared_columns(batch, stored::Acquisition::FIELDS)?,
            verdicts: DictionaryColumn::from_batch(batch, "verdict")?,
            drop_reasons: DictionaryColumn::from_batch(batch, "drop_reason")?,
            stored_drop_reasons: DictionaryColumn::from_batch(batch, "stored_drop_reason")?,
            properties: Properties::from_map(map)?,
        })
    }

    pub(crate) fn len(&self) -> usize {
        self.sites.len()
    }

    /// Returns the verdict code, or `None` if the stored names are unknown.
    pub(crate) fn code(&self, row: usize) -> Option<u8> {
        verdict::from_names(self.verdicts.get(row)?, self.drop_reasons.get(row))
    }

    /// Returns the code of the pipeline's drop reason (0 if not dropped), or `None` if the stored name is unknown.
    pub(crate) fn stored_drop(&self, row: usize) -> Option<u32> {
        match self.stored_drop_reasons.get(row) {
            None => Some(0),
            Some(name) => verdict::reason_code(name),
        }
    }

    /// Returns a row's properties. A value is `None` if the original key or value index was invalid.
    pub(crate) fn properties(
        &self,
        row: usize,
    ) -> impl Iterator<Item = (Bytes, Option<Bytes>)> + '_ {
        let Properties { map, pairs } = &self.properties;
        let offsets = map.value_offsets();
        let end = |row: usize| offsets.get(row).map_or(0, |offset| *offset as usize);
        let row_pairs = pairs.get(end(row)..end(row + 1)).unwrap_or_default();
        row_pairs.iter().cloned()
    }
}

impl Properties {
    fn from_map(map: &MapArray) -> Option<Self> {
        let keys = map.keys().as_string_opt::<i32>()?;
        let values = map.values().as_string_opt::<i32>()?;
        let pairs = shared_texts(keys)
            .zip(shared_texts(values))
            .enumerate()
            .map(|(pair, (key, value))| (key, values.is_valid(pair).then_some(value)))
            .collect();
        Some(Self {
            map: map.clone(),
            pairs,
        })
    }
}

impl SharedTexts {
    fn from_batch(batch: &RecordBatch, name: &str) -> Option<Self> {
        let column = DictionaryColumn::from_batch(batch, name)?;
        let values = shared_texts(column.values()).collect();
        Some(Self { column, values })
    }

    /// Returns the row's index in the dictionary, or `u32::MAX` if it is null.
    pub(crate) fn key(&self, row: usize) -> u32 {
        self.column.key(row).map_or(u32::MAX, |key| key as u32)
    }

    pub(crate) fn get(&self, row: usize) -> Option<&Bytes> {
        self.values.get(self.column.key(row)?)
    }

    /// Returns the row's text, which is empty if it is null.
    pub(crate) fn text(&self, row: usize) -> Bytes {
        self.get(row).cloned().unwrap_or_default()
    }
}

fn shared_columns<T, const N: usize>(
    batch: &RecordBatch,
    columns: [StoredField<T>; N],
) -> Option<[SharedTexts; N]> {
    let columns: Option<Vec<SharedTexts>> = columns
        .iter()
        .map(|(name, _)| SharedTexts::from_batch(batch, name))
        .collect();
    columns?.try_into().ok()
}

/// Returns the value of a row, or 0 if it is null.
pub(crate) fn or_zero<T: arrow_array::ArrowPrimitiveType>(
    array: &arrow_array::PrimitiveArray<T>,
    row: usize,
) -> T::Native {
    value_at(array, row).unwrap_or_default()
}
