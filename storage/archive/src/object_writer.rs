//! Encoding of rows into one object.

use std::sync::Arc;

use arrow_array::{Array as _, ArrayRef, RecordBatch, StringArray, cast::AsArray as _};
use bytes::Bytes;
use jiff::civil::Date;
use parquet::{
    arrow::arrow_writer::{ArrowWriter, ArrowWriterOptions},
    basic::{Compression, Encoding, ZstdLevel},
    file::{
        metadata::{KeyValue, SortingColumn},
        properties::{EnabledStatistics, WriterProperties},
    },
    schema::types::ColumnPath,
};
use ringtail_proto::{GroupId, LogIndex, stored::ArchiveObject};

use crate::{
    error::ArchiveError,
    layout::ObjectLayout,
    object_path::ObjectPath,
    subject_index::{IndexWriter, LOCATION_KEY},
    table::{EXTRAS_COLUMN, FORMAT, SortKey, TableKind},
};

/// The maximum rows per row group. A reader decodes at least one page of one column, and holds at most one row group in
/// memory.
pub(crate) const ROW_GROUP_ROWS_MAX: usize = 128 << 10;
/// The maximum rows per page, which bounds the wasted decoding when reading one small site.
pub(crate) const PAGE_ROWS_MAX: usize = 8 << 10;
const COMPRESSION_LEVEL: i32 = 3;
const BLOOM_FALSE_POSITIVES: f64 = 0.02;
/// The footer metadata key of the format version.
pub(crate) const FORMAT_KEY: &str = "ringtail.format";
/// The footer metadata key of the table name.
pub(crate) const TABLE_KEY: &str = "ringtail.table";
/// Columns by which readers skip pages.
const PAGE_STATISTICS: [&str; 7] = [
    "site",
    "time_ms",
    "hour_ms",
    "stamp_ms",
    "log_index",
    "visitor",
    "name",
];
/// Nearly monotonic columns, which are delta-encoded.
const DELTA_COLUMNS: [&str; 8] = [
    "time_ms",
    "client_time_ms",
    "stamp_ms",
    "log_index",
    "slice_offset",
    "first_ms",
    "last_ms",
    "import_line",
];

/// An object and its bytes, not yet stored.
#[derive(Clone, Debug, PartialEq)]
pub struct BuiltObject {
    /// The object's manifest entry.
    pub object: ArchiveObject,
    /// The content of the file.
    pub bytes: Bytes,
}

impl BuiltObject {
    /// Sets the leader term in the object's path. The default is term 0.
    #[must_use]
    pub fn with_term(mut self, term: u64) -> Self {
        let path = std::str::from_utf8(&self.object.path).ok();
        if let Some(path) = path.and_then(ObjectPath::parse) {
            self.object.path = ObjectPath { term, ..path }.to_string().into();
        }
        self
    }
}

/// Writes sorted rows. The same rows in the same batches produce the same bytes.
pub(crate) struct ObjectWriter {
    table: TableKind,
    group: GroupId,
    received: Date,
    parquet: ArrowWriter<Vec<u8>>,
    index: IndexWriter,
    span: Option<Span>,
    rows: u64,
}

/// The ranges covered by the rows so far, and the key of the last row.
#[derive(Clone, Copy)]
struct Span {
    indexes: (u64, u64),
    times: (i64, i64),
    first_site: u64,
    last: SortKey,
}

impl ObjectWriter {
    pub(crate) fn new(
        layout: ObjectLayout,
        group: GroupId,
        received: Date,
    ) -> Result<Self, ArchiveError> {
        let table = layout.table;
        // Omit the Arrow schema: text columns are dictionaries only in memory, and readers need not know that.
        let options = ArrowWriterOptions::new()
            .with_properties(properties(table)?)
            .with_skip_arrow_metadata(true);
        let parquet = ArrowWriter::try_new_with_options(Vec::new(), layout.schema(), options)
            .map_err(ArchiveError::encode)?;
        Ok(Self {
            table,
            group,
            received,
            parquet,
            index: IndexWriter::default(),
            span: None,
            rows: 0,
        })
    }

    /// Adds rows that come after all rows so far. They must have the columns of the layout.
    pub(crate) fn write(&mut self, batch: &RecordBatch) -> Result<(), ArchiveError> {
        let keys = self
            .index
            .add(self.table, batch)
            .and_then(|()| self.table.keys(batch));
        let keys = keys.ok_or_else(|| ArchiveError::Encode {
            message: format!("rows do not match the schema of table {}", self.table),
        })?;
        for key in keys {
            self.record_key(key)?;
        }
        self.rows += batch.num_rows() as u64;
        let columns = batch
            .columns()
            .iter()
            .map(|column| with_allocated_texts(column).unwrap_or_else(|| Arc::clone(column)));
        let batch = RecordBatch::try_new(batch.schema(), columns.collect())
            .map_err(ArchiveError::encode)?;
        self.parquet.write(&batch).map_err(ArchiveError::encode)
    }

    fn record_key(&mut self, key: SortKey) -> Result<(), ArchiveError> {
        let (site, time, index, ..) = key;
        let span = self.span.get_or_insert(Span {
            indexes: (index, index),
            times: (time, time),
            first_site: site,
            last: key,
        });
        if key < span.last {
            return Err(ArchiveError::Encode {
                message: format!("row {key:?} comes after {:?}", span.last),
            });
        }
        span.last = key;
        span.indexes = (span.indexes.0.min(index), span.indexes.1.max(index));
        span.times = (span.times.0.min(time), span.times.1.max(time));
        Ok(())
    }

    /// Finishes the object. Returns `None` if it has no rows.
    pub(crate) fn finish(mut self) -> Result<Option<BuiltObject>, ArchiveError> {
        let Some(span) = self.span else {
            return Ok(None);
        };
        self.parquet.flush().map_err(ArchiveError::encode)?;
        if let Some((index, location)) = self.index.finish(self.parquet.bytes_written()) {
            self.parquet
                .write_all(&index)
                .map_err(ArchiveError::encode)?;
            self.parquet
                .append_key_value_metadata(KeyValue::new(LOCATION_KEY.to_owned(), location));
        }
        let bytes = self.parquet.into_inner().map_err(ArchiveError::encode)?;
        let hash = blake3::hash(&bytes);
        let mut short_hash = [0; 8];
        for (to, from) in short_hash.iter_mut().zip(hash.as_bytes()) {
            *to = *from;
        }
        let path = ObjectPath {
            table: self.table,
            group: self.group,
            received: self.received,
            first: LogIndex(span.indexes.0),
            last: LogIndex(span.indexes.1),
            term: 0,
            hash: short_hash,
        };
        let object = ArchiveObject {
            path: path.to_string().into(),
            hash: Bytes::copy_from_slice(hash.as_bytes()),
            bytes: bytes.len() as u64,
            rows: self.rows,
            table: self.table.to_stored() as i32,
            first_index: span.indexes.0,
            last_index: span.indexes.1,
            first_ms: span.times.0,
            last_ms: span.times.1,
            first_site: span.first_site,
            last_site: span.last.0,
        };
        Ok(Some(BuiltObject {
            object,
            bytes: bytes.into(),
        }))
    }
}

/// Returns a copy of a column whose texts are all empty, with an allocated buffer. Returns `None` for other columns.
///
/// An empty buffer has a dangling address, for which glibc's `memcmp` is very slow on CPUs with AVX-512. The encoder compares each
/// text three times.
fn with_allocated_texts(column: &ArrayRef) -> Option<ArrayRef> {
    let dictionary = column.as_any_dictionary_opt()?;
    let texts = dictionary
        .values()
        .as_string_opt::<i32>()
        .filter(|it| it.values().is_empty())?;
    let texts = StringArray::new(
        texts.offsets().clone(),
        vec![0_u8].into(),
        texts.nulls().cloned(),
    );
    Some(dictionary.with_values(Arc::new(texts)))
}

fn properties(table: TableKind) -> Result<WriterProperties, ArchiveError> {
    let level = ZstdLevel::try_new(COMPRESSION_LEVEL).map_err(ArchiveError::encode)?;
    let schema = table.schema();
    let sorting = table
        .key_columns()
        .iter()
        .filter_map(|name| schema.index_of(name).ok())
        .map(|position| SortingColumn {
            column_idx: position as i32,
            descending: false,
            nulls_first: false,
        })
        .collect();
    let mut properties = WriterProperties::builder()
        .set_created_by("ringtail".to_owned())
        .set_key_value_metadata(Some(vec![
            KeyValue::new(FORMAT_KEY.to_owned(), FORMAT.to_string()),
            KeyValue::new(TABLE_KEY.to_owned(), table.name().to_owned()),
        ]))
        .set_compression(Compression::ZSTD(level))
        .set_max_row_group_row_count(Some(ROW_GROUP_ROWS_MAX))
        .set_data_page_row_count_limit(PAGE_ROWS_MAX)
        .set_statistics_enabled(EnabledStatistics::Chunk)
        .set_sorting_columns(Some(sorting));
    for field in schema.fields() {
        let name = field.name().as_str();
        let path = ColumnPath::from(name);
        if PAGE_STATISTICS.contains(&name) {
            properties =
                properties.set_column_statistics_enabled(path.clone(), EnabledStatistics::Page);
        }
        if DELTA_COLUMNS.contains(&name) {
            properties = properties
                .set_column_dictionary_enabled(path.clone(), false)
                .set_column_encoding(path.clone(), Encoding::DELTA_BINARY_PACKED);
        }
        // Ids are random, so neither a dictionary nor statistics help.
        if name == "event_id" {
            properties = properties
                .set_column_dictionary_enabled(path.clone(), false)
                .set_column_statistics_enabled(path.clone(), EnabledStatistics::None);
        }
        // The bounds of JSON texts would only enlarge the footer.
        if name == EXTRAS_COLUMN {
            properties =
                properties.set_column_statistics_enabled(path.clone(), EnabledStatistics::None);
        }
        if name == "visitor" {
            properties = properties
                .set_column_bloom_filter_fpp(path.clone(), BLOOM_FALSE_POSITIVES)
                .set_column_bloom_filter_max_ndv(path, ROW_GROUP_ROWS_MAX as u64);
        }
    }
    Ok(properties.build())
}
