//! Tables of events or orders.

mod amount_scope;
mod cells;
mod columns;
mod event;
mod field;
mod header_currency;
mod orders;
mod placeholders;
mod refunds;
mod statement;
mod status;

use std::cell::Cell;

use ringtail_proto::{CurrencyCode, is_placeholder_id};
use ringtail_table::{Header, Notation, Row, Rows, Table, TableError, preview};
use serde::{Deserialize, Serialize};

pub(crate) use self::{amount_scope::AmountScope, placeholders::RecentSales};
use self::{
    cells::Cells,
    columns::{Columns, TableSchema},
    field::Field,
    orders::RowGroup,
    refunds::RefundReader,
    statement::StatementWriter,
};
use crate::{
    FileCursor, FileOptions, FileRecord, export,
    reader::{CHUNK_RECORDS_MAX, ChunkText, TextPosition},
    record::RecordSink,
};

/// The maximum total length of the names of the imported columns, which are part of every request's URL.
const NAMES_BYTES_MAX: usize = 2_000;

/// The format of a table.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct TableLayout {
    schema: TableSchema,
    /// The column names. Those of ignored columns are empty.
    names: Vec<String>,
    delimiter: u8,
}

impl TableLayout {
    /// Returns the layout, the position after the header and the names of the ignored columns.
    pub(crate) fn detect(text: &[u8]) -> Result<(Self, TextPosition, Vec<String>), TableError> {
        let table = Table::open(text, |keys| TableSchema::of(keys).is_some()).map_err(|mut error| {
            error.cause += "; expected JSON lines, or a table with the column `time` or `date` and one of `name`, `url` and `order_id`";
            error
        })?;
        let header = table.header();
        let schema = TableSchema::of(&header.keys).expect("the header was chosen for its schema");
        let columns = Columns::new(schema, header.clone());
        let (mut names, mut ignored) = (header.names.clone(), Vec::new());
        for (column, name) in names.iter_mut().enumerate() {
            if !columns.is_used(column) && !name.is_empty() {
                let name = std::mem::take(name);
                // The `counted_` columns of an export follow from the others, so nothing is lost.
                if schema != TableSchema::Export || !name.starts_with("counted_") {
                    ignored.push(preview(&name));
                }
            }
        }
        if names.iter().map(String::len).sum::<usize>() > NAMES_BYTES_MAX {
            return Err(TableError::new(
                header.line,
                format!("the column names have more than {NAMES_BYTES_MAX} bytes"),
            ));
        }
        Ok((
            Self {
                schema,
                names,
                delimiter: header.delimiter,
            },
            table.position(),
            ignored,
        ))
    }

    pub(crate) const fn name(&self) -> &'static str {
        match self.schema {
            TableSchema::Events => "CSV of events",
            TableSchema::Orders => "CSV of orders",
            TableSchema::Shopify => "Shopify orders",
            TableSchema::Export => export::FORMAT_NAME,
        }
    }
}

/// The complete rows of a chunk.
pub(crate) struct TableChunk {
    columns: Columns,
    rows: Vec<Row>,
    errors: Vec<TableError>,
    /// The position after the last row.
    pub(crate) end: TextPosition,
    is_end_of_file: bool,
    assumed_currency: Cell<Option<CurrencyCode>>,
}

impl TableChunk {
    pub(crate) fn split(layout: &TableLayout, text: ChunkText<'_>) -> Self {
        let header = Header::new(layout.names.clone(), layout.delimiter, 0);
        let source =
            Rows::new(text.bytes, layout.delimiter, text.first_line).partial(!text.is_last);
        let mut table = Table::resume(header.clone(), source);
        let (mut rows, mut errors) = (Vec::new(), Vec::new());
        for row in table.by_ref().take(CHUNK_RECORDS_MAX) {
            match row {
                Ok(row) => rows.push(row),
                Err(error) => errors.push(error),
            }
        }
        let end = table.position();
        Self {
            columns: Columns::new(layout.schema, header),
            rows,
            errors,
            end,
            is_end_of_file: text.is_end_of_file(end),
            assumed_currency: Cell::new(None),
        }
    }

    /// Learns the date order and the decimal mark from the rows.
    pub(crate) fn observe(&self, notation: &mut Notation) {
        for (.., cell) in self.cells_of(&Field::DATES) {
            notation.observe_date(cell);
        }
        for (.., cell) in self.cells_of(&Field::DECIMAL) {
            notation.observe_number(cell);
        }
        // An export has no thousands separators, so a value such as 0.125 or 1.125 shows its decimal mark.
        if self.columns.schema == TableSchema::Export && notation.decimal_mark.is_none() {
            let mark = self
                .cells_of(&Field::DECIMAL)
                .find_map(|(.., cell)| cell.rfind(['.', ',']).and_then(|at| cell.get(at..)));
            notation.observe_number(mark.unwrap_or_default());
        }
    }

    pub(crate) fn first_ambiguity(&self, notation: Notation) -> Option<TableError> {
        let is_year_first = |cell: &str| cell.bytes().take(3).all(|it| it.is_ascii_digit());
        let dates = (self.cells_of(&Field::DATES))
            .take_while(|_| notation.date_order.is_none())
            .filter(|(.., cell)| !is_year_first(cell))
            .filter_map(|(line, field, cell)| Some((line, field, notation.date(cell).err()?)));
        let numbers = (self.cells_of(&Field::DECIMAL))
            .take_while(|_| notation.decimal_mark.is_none())
            .filter_map(|(line, field, cell)| Some((line, field, notation.amount(cell).err()?)));
        let (line, field, error) = dates
            .chain(numbers)
            .find(|(.., error)| error.is_ambiguous())?;
        Some(error.at(line, self.columns.name(field)))
    }

    /// Returns the scope that the header or the rows show, or `None` if no order depends on it.
    pub(crate) fn amount_scope(
        &self,
        notation: Notation,
        options: &FileOptions,
    ) -> Option<AmountScope> {
        self.columns.amount_scope().or_else(|| {
            let groups = self.groups(&self.rows, notation, options);
            groups.iter().filter_map(RowGroup::amount_scope).min()
        })
    }

    /// Returns true if the table describes whole orders, or has one row for each of their lines.
    pub(crate) fn states_orders(&self) -> bool {
        self.columns.schema.is_of_orders()
            || self.columns.schema == TableSchema::Events && self.columns.has_item_rows()
    }

    /// Returns the latest valid time in the rows.
    pub(crate) fn latest_ms(&self, mut notation: Notation, options: &FileOptions) -> Option<i64> {
        self.observe(&mut notation);
        let cells = self.cells_of(&[
            Field::Time,
            Field::RefundTime,
            Field::Cancelled,
            Field::UpdateTime,
        ]);
        cells
            .filter_map(|(.., cell)| {
                Some(
                    notation
                        .timestamp(cell, &options.zone)
                        .ok()?
                        .as_millisecond(),
                )
            })
            .max()
    }

    /// Returns a warning if a table of orders has no amounts.
    pub(crate) fn header_warning(&self) -> Option<&'static str> {
        let has_orders = self.columns.schema.is_of_orders();
        let has_amounts = [Field::Total, Field::LineTotal, Field::ItemPrice]
            .into_iter()
            .any(|it| self.columns.has(it));
        (has_orders && !has_amounts).then_some("no amount column was found, so the orders have no revenue; to add it, undo the import and name the column `total`")
    }

    /// Returns the position at which a search continues, so that it sees the rows of the last order together.
    pub(crate) fn lookahead_end(&self) -> TextPosition {
        let unread = self
            .rows
            .get(self.complete_rows())
            .filter(|row| row.offset > 0);
        unread.map_or(self.end, |row| (row.offset, row.line))
    }

    /// Reads the records that cannot continue in the next chunk, and returns the position after them.
    pub(crate) fn read(
        &self,
        cursor: &mut FileCursor,
        options: &FileOptions,
        sink: &mut RecordSink<'_>,
    ) -> TextPosition {
        let (rows, unread) = self.rows.split_at(self.complete_rows());
        let end = unread
            .first()
            .map_or(self.end, |row| (row.offset, row.line));
        for error in self.errors.iter().filter(|error| error.line < end.1) {
            sink(error.line, FileRecord::Invalid(error.cause.clone()));
        }
        let groups = self.groups(rows, cursor.notation, options);
        let refunds = RefundReader::new(&groups);
        let mut statements = cursor
            .edition
            .map(|edition| StatementWriter::new(edition, cursor.amount_scope));
        let mut order_ids = placeholders::DerivedOrderIds::new(&cursor.recent_sales);
        for group in &groups {
            if let Err(error) = group.read(
                cursor.amount_scope,
                &refunds,
                &mut order_ids,
                statements.as_mut(),
                sink,
            ) {
                sink(error.line, FileRecord::Invalid(error.cause));
            }
        }
        cursor.recent_sales = order_ids.finish();
        cursor.assumed_currency = cursor.assumed_currency.or(self.assumed_currency.get());
        end
    }

    fn groups<'a>(
        &'a self,
        rows: &'a [Row],
        notation: Notation,
        options: &'a FileOptions,
    ) -> Vec<RowGroup<'a>> {
        orders::group_rows(rows.iter().map(|row| Cells {
            row,
            columns: &self.columns,
            notation,
            options,
            assumed_currency: &self.assumed_currency,
        }))
    }

    /// Returns the number of rows to read now. The rows of an order must stay together. So should those of one instant,
    /// because equal events are numbered within a chunk.
    fn complete_rows(&self) -> usize {
        if self.is_end_of_file {
            return self.rows.len();
        }
        let cell = |row: usize, field| {
            self.rows
                .get(row)
                .map_or("", |row| self.columns.cell(row, field))
        };
        let changes = |row: usize, field| cell(row, field) != cell(row - 1, field);
        let lacks_order = |row: usize| {
            let id = cell(row, Field::OrderId);
            id.is_empty() || is_placeholder_id(id.as_bytes()) && !cell(row, Field::Time).is_empty()
        };
        let mut borders = (1..self.rows.len())
            .rev()
            .filter(|row| changes(*row, Field::OrderId) || lacks_order(*row));
        let last = borders.clone().next();
        borders
            .find(|row| changes(*row, Field::Time) || changes(*row, Field::TimeOfDay))
            .or(last)
            .unwrap_or(0)
    }

    /// Returns the non-empty cells of some fields, with their lines.
    fn cells_of(&self, fields: &'static [Field]) -> impl Iterator<Item = (u64, Field, &str)> {
        let fields = fields.iter().filter(|field| self.columns.has(**field));
        let cells = fields.flat_map(|field| {
            self.rows
                .iter()
                .map(|row| (row.line, *field, self.columns.cell(row, *field)))
        });
        cells.filter(|(.., cell)| !cell.is_empty())
    }
}
