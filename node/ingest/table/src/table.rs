//! A header and the data rows below it.

use crate::{Header, Row, Rows, TableError, decode_line, preview};

const DELIMITERS: [u8; 4] = *b",;\t|";
/// The maximum number of rows that are searched for the header.
const TITLE_ROWS_MAX: usize = 100;
const COLUMNS_MAX: usize = 1_000;

/// An iterator over the data rows of a table. It skips empty rows, comments and repeated headers.
#[derive(Clone, Debug)]
pub struct Table<'a> {
    header: Header,
    rows: Rows<'a>,
    section: usize,
}

impl<'a> Table<'a> {
    /// Finds the delimiter and the header, which is the first row whose column keys `is_header` accepts.
    ///
    /// # Errors
    ///
    /// Fails if none of the first 100 rows is a header.
    pub fn open(text: &'a [u8], is_header: impl Fn(&[String]) -> bool) -> Result<Self, TableError> {
        let delimiters = match text.strip_prefix(b"\"").unwrap_or(text) {
            [
                b's' | b'S',
                b'e' | b'E',
                b'p' | b'P',
                b'=',
                stated @ (b'\t' | b'#'..=b'~'),
                ..,
            ] => std::slice::from_ref(stated),
            _ => &DELIMITERS,
        };
        let candidates = delimiters
            .iter()
            .filter_map(|it| Self::find_header(text, *it, &is_header));
        // A wrong delimiter yields a single column, which can be a title that resembles a column name.
        let best = candidates.min_by_key(|table| {
            let columns = table.header.names.len();
            (columns == 1, table.header.line, std::cmp::Reverse(columns))
        });
        best.ok_or_else(|| missing_header(text))
    }

    /// Continues a table with a later part of its file.
    #[must_use]
    pub const fn resume(header: Header, rows: Rows<'a>) -> Self {
        Self {
            header,
            rows,
            section: 0,
        }
    }

    /// Returns the header.
    #[must_use]
    pub const fn header(&self) -> &Header {
        &self.header
    }

    /// Returns the offset and the line number of the next row.
    #[must_use]
    pub const fn position(&self) -> (usize, u64) {
        self.rows.position()
    }

    fn find_header(
        text: &'a [u8],
        delimiter: u8,
        is_header: &dyn Fn(&[String]) -> bool,
    ) -> Option<Self> {
        let mut rows = Rows::new(text, delimiter, 1);
        let header = (rows.by_ref().take(TITLE_ROWS_MAX).flatten())
            .filter(|row| !row.is_empty() && !row.is_comment() && row.len() <= COLUMNS_MAX)
            .map(|row| {
                Header::new(
                    row.cells().map(str::to_owned).collect(),
                    delimiter,
                    row.line,
                )
            })
            .find(|header| is_header(&header.keys))?;
        Some(Self::resume(header, rows))
    }

    fn is_data(&self, row: &Row) -> bool {
        // A comment that contains the delimiter has several cells.
        let is_sentence = row.len() != self.header.names.len() && row.cell(0).starts_with("# ");
        !(row.is_empty() || row.is_comment() || is_sentence)
    }

    fn check_width(&self, row: Row) -> Result<Row, TableError> {
        let (cells, columns) = (row.len(), self.header.names.len());
        if (columns..cells).all(|column| row.cell(column).is_empty()) {
            return Ok(row);
        }
        let cause = format!(
            "the row has {cells} cells, but the header has {columns}; put quotes around values that contain {:?}",
            char::from(self.header.delimiter)
        );
        Err(TableError::new(row.line, cause))
    }
}

impl Iterator for Table<'_> {
    type Item = Result<Row, TableError>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.rows.next()? {
                Ok(row) if self.header.is_repeated_by(&row) => self.section += 1,
                Ok(row) if !self.is_data(&row) => {}
                Ok(mut row) => {
                    row.section = self.section;
                    return Some(self.check_width(row));
                }
                Err(error) => return Some(Err(error)),
            }
        }
    }
}

fn missing_header(text: &[u8]) -> TableError {
    let first = text
        .trim_ascii_start()
        .split(|byte| b"\r\n".contains(byte))
        .next();
    let cause = match first.unwrap_or_default() {
        [] => "the file is empty".to_owned(),
        [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, 0xe0, ..] => {
            "the file is a workbook or a ZIP archive; save the table as CSV".to_owned()
        }
        first => format!(
            "no header with the required columns was found; the file starts with `{}`",
            preview(&decode_line(first))
        ),
    };
    TableError::new(1, cause)
}
