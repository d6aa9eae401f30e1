//! Reads one chunk of a file.

use jiff::tz::TimeZone;
use ringtail_proto::CurrencyCode;
use ringtail_table::{Notation, TableError, TextEncoding};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::{
    FileCursor, FileRecord,
    cursor::Edition,
    cursor::{FileLayout, FilePosition, Lookahead},
    json::JsonLayout,
    table::{AmountScope, TableChunk, TableLayout},
};

/// The maximum number of rows or objects that are read from one chunk. The rest is left for the next one.
pub(crate) const CHUNK_RECORDS_MAX: usize = 100_000;

/// The facts that a file may omit.
#[derive(Clone, Debug)]
pub struct FileOptions {
    /// The zone of times without an offset.
    pub zone: TimeZone,
    /// The conventions that the user has stated.
    pub notation: Notation,
    /// The currency that the user has stated for amounts without one.
    pub currency: Option<CurrencyCode>,
    /// The currency of amounts without a currency sign, if the user has stated none.
    pub site_currency: Option<CurrencyCode>,
    /// Whether a file may change known orders, which requires feature level 9. Otherwise the first copy of an order counts.
    pub has_order_records: bool,
}

/// The state after a chunk.
#[derive(Debug)]
pub struct ChunkEnd {
    /// The cursor for the next chunk.
    pub cursor: FileCursor,
    /// Whether all records of the file were read.
    pub is_finished: bool,
    /// The names of the columns that are not imported. Only the first chunk reports them.
    pub ignored_columns: Vec<String>,
}

/// Decoded text that starts between two records.
#[derive(Clone, Copy)]
pub(crate) struct ChunkText<'a> {
    pub(crate) bytes: &'a [u8],
    pub(crate) first_line: u64,
    pub(crate) is_last: bool,
}

/// An offset in a [`ChunkText`] and its line number.
pub(crate) type TextPosition = (usize, u64);

/// Passes the complete records of a chunk to `sink`, each with its line number. The first chunk has no cursor, and
/// later ones start at [`FileCursor::next_offset`]. `is_last` states that the chunk reaches the end of the file.
///
/// # Errors
///
/// Fails if the format is unknown, a value is ambiguous, or the end of a record cannot be found.
pub fn read_chunk(
    chunk: &[u8],
    cursor: Option<FileCursor>,
    is_last: bool,
    options: &FileOptions,
    sink: &mut dyn FnMut(u64, FileRecord<'_>),
) -> Result<ChunkEnd, TableError> {
    let is_first = cursor.is_none();
    let (mut cursor, ignored_columns) = match cursor {
        Some(cursor) => (cursor, Vec::new()),
        None => detect(chunk, options)?,
    };
    let header_bytes = if is_first {
        cursor.position.offset as usize
    } else {
        0
    };
    let chunk = chunk.get(header_bytes..).unwrap_or_default();
    let bytes = cursor.encoding.decode(chunk);
    let text = ChunkText {
        bytes: &bytes,
        first_line: cursor.next_position().line,
        is_last,
    };
    let end = match cursor.layout.clone() {
        FileLayout::Json(layout) => Some(layout.read(text, options, sink)?),
        FileLayout::Table(layout) => {
            let table = TableChunk::split(&layout, text);
            if is_first && let Some(warning) = table.header_warning() {
                sink(
                    text.first_line.saturating_sub(1).max(1),
                    FileRecord::Warning(warning.to_owned()),
                );
            }
            let is_settled = (cursor.survey_position().is_some()
                || resolve_ambiguities(&mut cursor, &table, text, options)?)
                && survey(&mut cursor, &table, text, options)?;
            is_settled.then(|| table.read(&mut cursor, options, sink))
        }
    };
    if let Some(end) = end {
        let next = position_at(&cursor, text, end)?;
        let read = chunk.get(..(next.offset - cursor.position.offset) as usize);
        cursor.hash = xxh3_64_with_seed(read.unwrap_or(chunk), cursor.hash);
        cursor.position = next;
    }
    let is_finished = end.is_some_and(|end| text.is_end_of_file(end));
    Ok(ChunkEnd {
        cursor,
        is_finished,
        ignored_columns,
    })
}

impl ChunkText<'_> {
    pub(crate) const fn is_end_of_file(&self, (offset, _): TextPosition) -> bool {
        self.is_last && offset == self.bytes.len()
    }
}

/// Returns the cursor before the first record, and the ignored columns.
fn detect(chunk: &[u8], options: &FileOptions) -> Result<(FileCursor, Vec<String>), TableError> {
    let (encoding, mark_bytes) = TextEncoding::detect(chunk);
    let text = ringtail_table::decode(chunk);
    let (layout, (offset, line), ignored) = match JsonLayout::detect(&text) {
        Some(layout) => (FileLayout::Json(layout), (0, 1), Vec::new()),
        None => {
            let (layout, start, ignored) = TableLayout::detect(&text)?;
            (FileLayout::Table(layout), start, ignored)
        }
    };
    let offset = (mark_bytes + encoding.encoded_len(text.split_at(offset).0)) as u64;
    let stated = (options.notation, options.currency, options.site_currency);
    let cursor = FileCursor {
        position: FilePosition { offset, line },
        hash: xxh3_64(&serde_json::to_vec(&stated).unwrap_or_default()),
        encoding,
        layout,
        notation: options.notation,
        amount_scope: None,
        assumed_currency: None,
        lookahead: None,
        edition: None,
        recent_sales: Vec::new(),
    };
    Ok((cursor, ignored))
}

/// Returns true if the chunk's records can be read now. Otherwise the cursor points to the next chunk to search for an
/// unambiguous value, or back to the first unread record.
fn resolve_ambiguities(
    cursor: &mut FileCursor,
    table: &TableChunk,
    text: ChunkText<'_>,
    options: &FileOptions,
) -> Result<bool, TableError> {
    let known = (cursor.notation, cursor.amount_scope);
    table.observe(&mut cursor.notation);
    let mut needs_scope = false;
    if cursor.amount_scope.is_none() {
        match table.amount_scope(cursor.notation, options) {
            Some(AmountScope::Ambiguous) => needs_scope = true,
            scope => cursor.amount_scope = scope,
        }
    }
    let error = match &cursor.lookahead {
        Some(_) if (cursor.notation, cursor.amount_scope) != known => {
            cursor.lookahead = None;
            return Ok(false);
        }
        Some(lookahead) => lookahead.error.clone(),
        None => match table.first_ambiguity(cursor.notation) {
            Some(error) => Some((error.line, error.cause)),
            None if needs_scope => None,
            None => return Ok(true),
        },
    };
    if text.is_end_of_file(table.end) {
        if let Some((line, cause)) = error {
            return Err(TableError::new(line, cause));
        }
        cursor.amount_scope = Some(AmountScope::Ambiguous);
        return Ok(cursor.lookahead.take().is_none());
    }
    cursor.lookahead = Some(Lookahead {
        position: position_at(cursor, text, table.lookahead_end())?,
        error,
    });
    Ok(false)
}

/// Returns true if the chunk's records can be read now. A table of orders is first read to its end for its [`Edition`].
fn survey(
    cursor: &mut FileCursor,
    table: &TableChunk,
    text: ChunkText<'_>,
    options: &FileOptions,
) -> Result<bool, TableError> {
    let is_start = cursor.edition.is_none();
    let is_needed = if is_start {
        options.has_order_records && table.states_orders()
    } else {
        cursor.survey_position().is_some()
    };
    if !is_needed {
        return Ok(true);
    }
    let (hash, latest_ms) = cursor
        .edition
        .map_or((cursor.hash, None), |it| (it.hash, it.latest_ms));
    let is_end = text.is_end_of_file(table.end);
    let edition = Edition {
        hash: xxh3_64_with_seed(text.bytes, hash),
        latest_ms: latest_ms.max(table.latest_ms(cursor.notation, options)),
        unread: (!is_end)
            .then(|| position_at(cursor, text, table.end))
            .transpose()?,
    };
    cursor.edition = Some(edition);
    if is_end {
        // Another file that starts alike must not resume this import, or its edition would lack the skipped lines.
        cursor.hash = edition.hash;
    }
    Ok(is_start && is_end)
}

/// Converts a position in the text to one in the file. Fails if the chunk has made no progress.
fn position_at(
    cursor: &FileCursor,
    text: ChunkText<'_>,
    end: TextPosition,
) -> Result<FilePosition, TableError> {
    let (offset, line) = end;
    if offset == 0 && !text.is_end_of_file(end) {
        let cause = format!(
            "the record does not end within {} bytes; write one event per line",
            text.bytes.len()
        );
        return Err(TableError::new(line, cause));
    }
    let length = cursor.encoding.encoded_len(text.bytes.split_at(offset).0);
    Ok(FilePosition {
        offset: cursor.next_offset().saturating_add(length as u64),
        line,
    })
}
