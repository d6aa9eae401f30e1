//! Decoding of the selected rows of an object. Row groups and pages without selected rows are skipped.

use std::sync::Arc;

use arrow_array::{BooleanArray, RecordBatch};
use bytes::Bytes;
use parquet::{
    arrow::{
        ProjectionMask,
        arrow_reader::{
            ArrowPredicateFn, ArrowReaderMetadata, ArrowReaderOptions, ParquetRecordBatchReader,
            ParquetRecordBatchReaderBuilder, RowFilter,
        },
    },
    file::metadata::{PageIndexPolicy, ParquetMetaData, ParquetMetaDataReader},
};

use crate::{
    error::ArchiveError,
    layout::ObjectLayout,
    object_writer::{FORMAT_KEY, TABLE_KEY},
    pruning::Pruner,
    selection::ArchiveSelection,
    table::{FORMAT, SortKey, TableKind},
};

/// The number of rows that are decoded at a time.
pub(crate) const BATCH_ROWS_MAX: usize = 8 << 10;

/// A reader of an object whose footer has been parsed and validated.
pub(crate) struct ObjectReader {
    path: String,
    table: TableKind,
    bytes: Bytes,
    metadata: ArrowReaderMetadata,
}

impl ObjectReader {
    /// Reads the footer.
    pub(crate) fn open(path: &str, table: TableKind, bytes: Bytes) -> Result<Self, ArchiveError> {
        let damaged = |error| ArchiveError::damaged(path, error);
        let footer = ParquetMetaDataReader::new()
            .with_page_index_policy(PageIndexPolicy::Required)
            .parse_and_finish(&bytes)
            .map_err(damaged)?;
        check_file_metadata(path, table, &footer)?;
        let schema = ObjectLayout::of_footer(table, &footer).schema();
        let options = ArrowReaderOptions::new().with_schema(schema);
        let metadata = ArrowReaderMetadata::try_new(Arc::new(footer), options).map_err(damaged)?;
        Ok(Self {
            path: path.to_owned(),
            table,
            bytes,
            metadata,
        })
    }

    pub(crate) const fn table(&self) -> TableKind {
        self.table
    }

    pub(crate) fn layout(&self) -> ObjectLayout {
        ObjectLayout::of_footer(self.table, self.metadata())
    }

    pub(crate) fn metadata(&self) -> &ParquetMetaData {
        self.metadata.metadata()
    }

    /// Returns all rows in order.
    pub(crate) fn all(&self, batch_rows_max: usize) -> Result<BatchIter, ArchiveError> {
        let reader = self.builder().with_batch_size(batch_rows_max).build();
        self.batches(reader.map_err(|error| ArchiveError::damaged(&self.path, error))?)
    }

    /// Returns all rows of one row group in order.
    pub(crate) fn group(&self, group: usize) -> Result<BatchIter, ArchiveError> {
        let reader = self
            .builder()
            .with_batch_size(BATCH_ROWS_MAX)
            .with_row_groups(vec![group])
            .build();
        self.batches(reader.map_err(|error| ArchiveError::damaged(&self.path, error))?)
    }

    /// Returns the sort keys of all rows in order.
    pub(crate) fn keys(&self) -> Result<Vec<SortKey>, ArchiveError> {
        let schema = self.metadata().file_metadata().schema_descr();
        let columns = ["slice", "slice_offset", "generation"]
            .into_iter()
            .chain(self.table.key_columns());
        let mask = ProjectionMask::columns(schema, columns);
        let reader = self.builder().with_projection(mask).build();
        let reader = reader.map_err(|error| ArchiveError::damaged(&self.path, error))?;
        let mut keys = Vec::new();
        for batch in self.batches(reader)? {
            keys.extend(self.keys_of(&batch?)?);
        }
        Ok(keys)
    }

    /// Returns the sort keys of a batch's rows.
    pub(crate) fn keys_of(&self, batch: &RecordBatch) -> Result<Vec<SortKey>, ArchiveError> {
        let keys = self.table.keys(batch);
        keys.ok_or_else(|| ArchiveError::damaged(&self.path, "key columns are missing"))
    }

    /// Returns the selected rows in order.
    pub(crate) fn select(&self, selection: &ArchiveSelection) -> Result<BatchIter, ArchiveError> {
        self.select_with(selection, ProjectionMask::all())
    }

    /// Returns the named columns of the selected rows in order. Names that the table lacks are ignored.
    pub(crate) fn select_columns(
        &self,
        selection: &ArchiveSelection,
        names: &[&str],
    ) -> Result<BatchIter, ArchiveError> {
        let schema = self.metadata().file_metadata().schema_descr();
        self.select_with(
            selection,
            ProjectionMask::columns(schema, names.iter().copied()),
        )
    }

    fn select_with(
        &self,
        selection: &ArchiveSelection,
        columns: ProjectionMask,
    ) -> Result<BatchIter, ArchiveError> {
        let pruning = Pruner {
            metadata: self.metadata(),
            table: self.table,
            selection,
        };
        let groups = pruning.row_groups();
        let pages = pruning.pages(&groups);
        let schema = self.metadata().file_metadata().schema_descr();
        let mask = ProjectionMask::columns(schema, self.table.key_columns());
        let (table, owned_selection) = (self.table, selection.clone());
        let predicate = ArrowPredicateFn::new(mask, move |batch| {
            Ok(selected_rows(table, &owned_selection, &batch))
        });
        let reader = self
            .builder()
            .with_batch_size(BATCH_ROWS_MAX)
            .with_row_groups(groups)
            .with_row_selection(pages)
            .with_projection(columns)
            .with_row_filter(RowFilter::new(vec![Box::new(predicate)]))
            .build()
            .map_err(|error| ArchiveError::damaged(&self.path, error))?;
        self.batches(reader)
    }

    fn builder(&self) -> ParquetRecordBatchReaderBuilder<Bytes> {
        ParquetRecordBatchReaderBuilder::new_with_metadata(
            self.bytes.clone(),
            self.metadata.clone(),
        )
    }

    fn batches(&self, reader: ParquetRecordBatchReader) -> Result<BatchIter, ArchiveError> {
        Ok(BatchIter {
            path: self.path.clone(),
            reader,
        })
    }
}

/// An iterator over record batches.
pub(crate) struct BatchIter {
    path: String,
    reader: ParquetRecordBatchReader,
}

impl Iterator for BatchIter {
    type Item = Result<RecordBatch, ArchiveError>;

    fn next(&mut self) -> Option<Self::Item> {
        let batch = self.reader.next()?;
        Some(batch.map_err(|error| ArchiveError::damaged(&self.path, error)))
    }
}

fn selected_rows(
    table: TableKind,
    selection: &ArchiveSelection,
    batch: &RecordBatch,
) -> BooleanArray {
    use crate::event::columns::{primitive, u64s};
    let columns = (|| {
        let times = primitive::<arrow_array::types::Int64Type>(batch, table.time_column())?;
        Some((u64s(batch, "site")?, times, u64s(batch, "log_index")?))
    })();
    // Without the key columns no row can be selected. This cannot happen, because the reader's schema has them.
    let Some((sites, times, indexes)) = columns else {
        return BooleanArray::from(vec![false; batch.num_rows()]);
    };
    (0..batch.num_rows())
        .map(|row| Some(selection.matches(sites.value(row), times.value(row), indexes.value(row))))
        .collect()
}

pub(crate) fn check_file_metadata(
    path: &str,
    table: TableKind,
    metadata: &ParquetMetaData,
) -> Result<(), ArchiveError> {
    let entries = metadata.file_metadata().key_value_metadata();
    let entry = |key: &str| {
        entries?
            .iter()
            .find(|entry| entry.key == key)?
            .value
            .as_deref()
    };
    let format: Option<u32> = entry(FORMAT_KEY).and_then(|format| format.parse().ok());
    match format {
        None => Err(ArchiveError::damaged(
            path,
            "it is not a Ringtail archive file",
        )),
        Some(found) if found > FORMAT => Err(ArchiveError::Newer {
            path: path.to_owned(),
            found,
            known: FORMAT,
        }),
        Some(_) if entry(TABLE_KEY) != Some(table.name()) => Err(ArchiveError::damaged(
            path,
            format!("it does not belong to table {table}"),
        )),
        Some(_) => Ok(()),
    }
}
