//! Splits text into rows and cells.
//!
//! The `csv` crate is not used, because it reads an unclosed quote as one cell that holds the following rows, and it
//! does not accept a space before a quote.

use memchr::{memchr, memchr2, memchr2_iter, memchr3};

use crate::{TableError, decode_line};

/// The maximum size of a row.
pub const ROW_BYTES_MAX: usize = 1 << 20;

/// One row, which spans several lines if a quoted cell has line breaks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The number of the row's first line.
    pub line: u64,
    /// The offset of the row in the text.
    pub offset: usize,
    /// The number of repeated headers that a [`Table`](crate::Table) has skipped before the row.
    pub section: usize,
    text: String,
    /// The end of each cell in `text`.
    ends: Vec<usize>,
}

impl Row {
    /// Returns a cell without surrounding white space. A missing cell is empty.
    #[must_use]
    pub fn cell(&self, column: usize) -> &str {
        self.raw_cell(column).trim()
    }

    /// Returns a cell with its white space.
    #[must_use]
    pub fn raw_cell(&self, column: usize) -> &str {
        let start = column.checked_sub(1).and_then(|it| self.ends.get(it));
        let end = self.ends.get(column);
        let cell = end.and_then(|end| self.text.get(start.copied().unwrap_or(0)..*end));
        cell.unwrap_or_default()
    }

    /// Returns all cells.
    pub fn cells(&self) -> impl Iterator<Item = &str> {
        (0..self.len()).map(|column| self.cell(column))
    }

    /// Returns the number of cells.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns true if all cells are empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.text.trim_start().is_empty()
    }

    /// Returns true for a comment. A row that starts with an order number such as `#1001` is not a comment.
    #[must_use]
    pub fn is_comment(&self) -> bool {
        let first = self.cell(0);
        let is_alone = || self.cells().skip(1).all(str::is_empty);
        first.starts_with('#') && is_alone()
    }
}

/// An iterator over all rows of a text. After an error, it continues with the next line.
#[derive(Clone, Debug)]
pub struct Rows<'a> {
    text: &'a [u8],
    delimiter: u8,
    offset: usize,
    line: u64,
    is_partial: bool,
    /// The number of bytes and cells of the previous row, which predict those of the next.
    capacity: (usize, usize),
}

/// The reason why the end of a quoted cell was not found.
enum QuoteError {
    EndOfText,
    /// The next quote is in the middle of a cell of a later line.
    Unclosed,
}

impl<'a> Rows<'a> {
    /// Reads text whose first line has the number `first_line`.
    #[must_use]
    pub const fn new(text: &'a [u8], delimiter: u8, first_line: u64) -> Self {
        Self {
            text,
            delimiter,
            offset: 0,
            line: first_line,
            is_partial: false,
            capacity: (0, 0),
        }
    }

    /// Sets whether the file continues after the text. If so, the iterator stops before a row that may be incomplete.
    #[must_use]
    pub const fn partial(mut self, is_partial: bool) -> Self {
        self.is_partial = is_partial;
        self
    }

    /// Returns the offset and the line number of the next row.
    #[must_use]
    pub const fn position(&self) -> (usize, u64) {
        (self.offset, self.line)
    }

    /// Reads the cells of a row and returns the text from its line end on.
    fn read_cells(&self, mut rest: &'a [u8], row: &mut Row) -> Result<&'a [u8], QuoteError> {
        loop {
            let spaces = rest.iter().take_while(|byte| **byte == b' ').count();
            if let Some([b'"', quoted @ ..]) = rest.get(spaces..) {
                rest = self.read_quoted(quoted, &mut row.text)?;
            }
            let end = memchr3(self.delimiter, b'\n', b'\r', rest);
            let (cell, after) = rest.split_at(end.unwrap_or(rest.len()));
            row.text.push_str(&decode_line(cell));
            row.ends.push(row.text.len());
            match after.split_first() {
                Some((byte, next)) if *byte == self.delimiter => rest = next,
                _ => return Ok(after),
            }
        }
    }

    /// Appends the content of a quoted cell and returns the text after the closing quote.
    fn read_quoted(&self, mut rest: &'a [u8], text: &mut String) -> Result<&'a [u8], QuoteError> {
        let mut is_multiline = false;
        loop {
            let (part, after) = rest.split_at(memchr(b'"', rest).ok_or(QuoteError::EndOfText)?);
            if memchr2(b'\n', b'\r', part).is_some() {
                is_multiline = true;
                text.push_str(&decode_line(part).replace("\r\n", "\n"));
            } else {
                text.push_str(&decode_line(part));
            }
            rest = after.get(1..).unwrap_or_default();
            match rest {
                [b'"', next @ ..] => {
                    text.push('"');
                    rest = next;
                }
                [next, ..]
                    if is_multiline && ![self.delimiter, b'\n', b'\r', b' '].contains(next) =>
                {
                    return Err(QuoteError::Unclosed);
                }
                _ => return Ok(rest),
            }
        }
    }
}

impl Iterator for Rows<'_> {
    type Item = Result<Row, TableError>;

    fn next(&mut self) -> Option<Self::Item> {
        let rest = self.text.get(self.offset..).filter(|it| !it.is_empty())?;
        let mut row = Row {
            line: self.line,
            offset: self.offset,
            section: 0,
            text: String::with_capacity(self.capacity.0),
            ends: Vec::with_capacity(self.capacity.1),
        };
        // Concatenated files have a byte order mark before each header.
        let read = self.read_cells(rest.strip_prefix(b"\xef\xbb\xbf").unwrap_or(rest), &mut row);
        let end = match read {
            Ok(after) => rest.len() - after.len(),
            Err(QuoteError::EndOfText) if self.is_partial && rest.len() <= ROW_BYTES_MAX => {
                return None;
            }
            Err(_) => memchr2(b'\n', b'\r', rest).unwrap_or(rest.len()),
        };
        let (content, after) = rest.split_at(end);
        self.offset += match after {
            [] | [b'\r'] if self.is_partial => return None,
            [] => end,
            [b'\r', b'\n', ..] => end + 2,
            _ => end + 1,
        };
        self.line = self.line.saturating_add(1 + count_line_ends(content));
        self.capacity = (end, row.len());
        Some(match read {
            Err(_) => Err(TableError::new(row.line, "a quote is not closed")),
            Ok(_) if end > ROW_BYTES_MAX => {
                Err(TableError::new(row.line, "the row is larger than 1 MiB"))
            }
            Ok(_) => Ok(row),
        })
    }
}

/// Counts the LF, CRLF and CR line ends in a text.
#[must_use]
pub fn count_line_ends(text: &[u8]) -> u64 {
    let ends = memchr2_iter(b'\n', b'\r', text);
    ends.filter(|at| text.get(*at..at + 2) != Some(b"\r\n"))
        .count() as u64
}
