//! The columns that one object has.
//!
//! Nodes below feature level 7 reject an object with a column that they do not know. An object of events therefore has
//! the column `extras` only if it was built from events with extras, which a ring accepts only from that level on.

use std::sync::Arc;

use arrow_array::{RecordBatch, new_null_array};
use arrow_schema::{Schema, SchemaRef};
use parquet::file::metadata::ParquetMetaData;

use crate::{
    error::ArchiveError,
    table::{EXTRAS_COLUMN, TableKind, extras_field},
};

/// The table of an object, and whether the object has the table's optional column.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ObjectLayout {
    pub(crate) table: TableKind,
    pub(crate) has_extras: bool,
}

impl ObjectLayout {
    /// Returns the layout of a stored object.
    pub(crate) fn of_footer(table: TableKind, footer: &ParquetMetaData) -> Self {
        let fields = footer.file_metadata().schema().get_fields();
        let has_extras = fields.iter().any(|field| field.name() == EXTRAS_COLUMN);
        Self { table, has_extras }
    }

    /// Returns the smallest layout that can store these rows.
    pub(crate) fn for_rows(table: TableKind, rows: &RecordBatch) -> Self {
        let extras = rows.column_by_name(EXTRAS_COLUMN);
        let has_extras = extras.is_some_and(|extras| extras.null_count() < extras.len());
        Self { table, has_extras }
    }

    pub(crate) fn schema(self) -> SchemaRef {
        let mut fields = self.table.schema().fields().to_vec();
        fields.retain(|field| self.has_extras || field.name() != EXTRAS_COLUMN);
        Arc::new(Schema::new(fields))
    }

    /// Removes the column `extras` from the rows, or appends it with nulls, so that they match this layout.
    pub(crate) fn conform(self, mut rows: RecordBatch) -> Result<RecordBatch, ArchiveError> {
        let schema = rows.schema();
        match (schema.fields().find(EXTRAS_COLUMN), self.has_extras) {
            (Some((position, _)), false) => {
                rows.remove_column(position);
                Ok(rows)
            }
            (None, true) => {
                let field = extras_field();
                let nulls = new_null_array(field.data_type(), rows.num_rows());
                let fields = [&schema.fields()[..], &[Arc::new(field)]].concat();
                let columns = [rows.columns(), &[nulls]].concat();
                RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)
                    .map_err(ArchiveError::encode)
            }
            _ => Ok(rows),
        }
    }
}
