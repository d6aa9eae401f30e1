//! Splits a CSV file into its tables.

use ringtail_table::{Notation, Row, Rows, Table, TableError, column_key};

use crate::{
    columns::{ColumnRole, ExportProduct},
    layout::TableLayout,
    numbers::without_percent,
};

const TABLES_MAX: usize = 200;
const COLUMNS_MAX: usize = 200;
const ROWS_MAX: usize = 5_000_000;

/// A CSV file with one or more tables.
pub(crate) struct SectionedFile<'a> {
    text: &'a [u8],
    delimiter: u8,
    /// The notation that the user stated, completed from the file's values.
    pub(crate) notation: Notation,
    pub(crate) sections: Vec<TableSection>,
    rows: usize,
}

/// One table of a file.
pub(crate) struct TableSection {
    pub(crate) layout: TableLayout,
    pub(crate) skip_reason: Option<&'static str>,
    /// The date in the comments above the table, from which `Nth day` counts.
    pub(crate) start_date: Option<String>,
    /// The rows are parsed again when they are needed, which takes much less memory than keeping them.
    pub(crate) rows: Vec<RowPosition>,
}

#[derive(Clone, Copy)]
pub(crate) struct RowPosition {
    offset: usize,
    pub(crate) line: u64,
}

/// Returns the delimiter of a file. Fails if no header has a column that the product exports.
pub(crate) fn find_delimiter(text: &[u8], product: ExportProduct) -> Result<u8, TableError> {
    let is_header = |keys: &[String]| {
        keys.len() > 1
            && keys
                .iter()
                .any(|key| product.role(key) != ColumnRole::Unknown)
    };
    Ok(Table::open(text, is_header)?.header().delimiter)
}

impl<'a> SectionedFile<'a> {
    pub(crate) fn split(
        text: &'a [u8],
        delimiter: u8,
        product: ExportProduct,
        notation: Notation,
    ) -> Result<Self, TableError> {
        let mut file = Self {
            text,
            delimiter,
            notation,
            sections: Vec::new(),
            rows: 0,
        };
        let (mut start_date, mut expects_header) = (None, false);
        for row in Rows::new(text, delimiter, 1) {
            let row = row?;
            if row.is_empty() || is_comment(&row) {
                if let Some(date) = stated_start_date(row.cell(0)) {
                    (start_date, expects_header) = (Some(date.to_owned()), true);
                }
            } else if row.len() > COLUMNS_MAX {
                return Err(TableError::new(
                    row.line,
                    format!("the row has more than {COLUMNS_MAX} cells"),
                ));
            } else if expects_header || is_header(&row, product) {
                let is_repeated = |last: &TableSection| last.layout.header.cells().eq(row.cells());
                if expects_header || !file.sections.last().is_some_and(is_repeated) {
                    file.add_section(TableLayout::new(product, row), start_date.clone())?;
                }
                expects_header = false;
            } else {
                file.add_row(&row)?;
            }
        }
        Ok(file)
    }

    pub(crate) fn row(&self, position: RowPosition) -> Result<Row, TableError> {
        let text = self.text.get(position.offset..).unwrap_or_default();
        Rows::new(text, self.delimiter, position.line)
            .next()
            .expect("the row was read before")
    }

    fn add_section(
        &mut self,
        layout: TableLayout,
        start_date: Option<String>,
    ) -> Result<(), TableError> {
        if self.sections.len() == TABLES_MAX {
            return Err(TableError::new(
                layout.header.line,
                format!("the file has more than {TABLES_MAX} tables"),
            ));
        }
        self.sections.push(TableSection {
            skip_reason: layout.skip_reason(),
            layout,
            start_date,
            rows: Vec::new(),
        });
        Ok(())
    }

    fn add_row(&mut self, row: &Row) -> Result<(), TableError> {
        let section = self.sections.last_mut();
        let Some(section) = section
            .filter(|section| section.skip_reason.is_none() && !is_total(row, &section.layout))
        else {
            return Ok(());
        };
        let roles = &section.layout.roles;
        if row.cells().skip(roles.len()).any(|cell| !cell.is_empty()) {
            let cause = format!(
                "the row has {} cells, but the header has {}",
                row.len(),
                roles.len()
            );
            return Err(TableError::new(row.line, cause));
        }
        self.rows += 1;
        if self.rows > ROWS_MAX {
            return Err(TableError::new(
                row.line,
                format!("the file has more than {ROWS_MAX} rows; split it by date"),
            ));
        }
        for (cell, role) in row.cells().zip(roles) {
            match role {
                ColumnRole::Date => self.notation.observe_date(cell),
                ColumnRole::Number(_) => self.notation.observe_number(without_percent(cell)),
                _ => {}
            }
        }
        section.rows.push(RowPosition {
            offset: row.offset,
            line: row.line,
        });
        Ok(())
    }
}

fn is_numeric(cell: &str) -> bool {
    cell.contains(|letter: char| letter.is_ascii_digit()) && !cell.contains(char::is_alphabetic)
}

/// GA4 does not quote a comment that contains the delimiter. A row of data can also start with `#`.
fn is_comment(row: &Row) -> bool {
    row.is_comment()
        || row.cell(0).starts_with("# ") && row.cells().filter(|cell| is_numeric(cell)).count() < 2
}

fn is_header(row: &Row, product: ExportProduct) -> bool {
    !row.cells().any(is_numeric)
        && row
            .cells()
            .any(|name| product.role(&column_key(name)) != ColumnRole::Unknown)
}

/// Returns true for a row of totals over all dates. An exploration puts the label after the last column.
fn is_total(row: &Row, layout: &TableLayout) -> bool {
    let is_label =
        |cell: &str| matches!(column_key(cell).as_str(), "grandtotal" | "total" | "totals");
    let date = layout.date_column().map_or("", |column| row.cell(column));
    is_label(date) || date.is_empty() && row.cells().any(is_label)
}

/// Reads `# Start date: 20240101` of a report, or `# 20240101-20240131` of an exploration.
fn stated_start_date(comment: &str) -> Option<&str> {
    let comment = comment.strip_prefix('#')?.trim();
    let is_date = |text: &str| text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_digit());
    match comment.split_once([':', '-'])? {
        (name, date) if column_key(name) == "startdate" => Some(date.trim()),
        (first, last) => (is_date(first) && is_date(last)).then_some(first),
    }
}
