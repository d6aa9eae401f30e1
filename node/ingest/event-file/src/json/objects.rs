//! Splits text into JSON objects.

use memchr::memchr2;
use ringtail_table::{TableError, count_line_ends};
use serde::de::IgnoredAny;

use super::values::describe_json_error;
use crate::reader::{ChunkText, TextPosition};

/// The text of one object, which may be invalid.
pub(super) struct JsonObject<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) position: TextPosition,
}

/// An iterator over the complete objects of a text. It cannot continue after an error.
pub(super) struct JsonObjects<'a> {
    text: ChunkText<'a>,
    is_line_delimited: bool,
    pub(super) position: TextPosition,
}

impl<'a> JsonObjects<'a> {
    pub(super) const fn new(text: ChunkText<'a>, is_line_delimited: bool) -> Self {
        Self {
            text,
            is_line_delimited,
            position: (0, text.first_line),
        }
    }

    fn rest(&self) -> &'a [u8] {
        let rest = self.text.bytes.split_at(self.position.0).1;
        // A CRLF that is split between two chunks must count as one line end.
        rest.strip_suffix(b"\r")
            .filter(|_| !self.text.is_last)
            .unwrap_or(rest)
    }

    fn advance(&mut self, length: usize) -> &'a [u8] {
        let (taken, (offset, line)) = (self.rest().split_at(length).0, self.position);
        self.position = (offset + length, line.saturating_add(count_line_ends(taken)));
        taken
    }

    /// Returns the length of the next object, or `None` if it is incomplete.
    fn object_length(&self, rest: &[u8]) -> Option<Result<usize, TableError>> {
        if self.is_line_delimited {
            return memchr2(b'\n', b'\r', rest)
                .or(self.text.is_last.then_some(rest.len()))
                .map(Ok);
        }
        let mut values = serde_json::Deserializer::from_slice(rest).into_iter::<IgnoredAny>();
        let Err(error) = values.next()? else {
            return Some(Ok(values.byte_offset()));
        };
        // A number that is cut after its sign or point is a syntax error in the last byte.
        let last_line = rest.split(|byte| *byte == b'\n').zip(1..).last();
        let is_at_end = last_line
            .is_some_and(|(text, line)| (error.line(), error.column()) >= (line, text.len()));
        if (error.is_eof() || is_at_end) && !self.text.is_last {
            return None;
        }
        let line = self
            .position
            .1
            .saturating_add(error.line().saturating_sub(1) as u64);
        Some(Err(TableError::new(line, describe_json_error(&error))))
    }
}

impl<'a> Iterator for JsonObjects<'a> {
    type Item = Result<JsonObject<'a>, TableError>;

    fn next(&mut self) -> Option<Self::Item> {
        let is_separator = |byte: &&u8| {
            byte.is_ascii_whitespace() || !self.is_line_delimited && b"[,]".contains(byte)
        };
        self.advance(self.rest().iter().take_while(is_separator).count());
        let (rest, position) = (self.rest(), self.position);
        if rest.is_empty() {
            return None;
        }
        Some(self.object_length(rest)?.map(|length| {
            let bytes = self.advance(length);
            // Concatenated files can have several byte order marks.
            let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
            JsonObject { bytes, position }
        }))
    }
}
