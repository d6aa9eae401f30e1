//! `COPY … TO STDOUT`, with which psql exports results and data frame libraries read them.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use datafusion::sql::sqlparser::tokenizer::Token;
use pgwire::messages::data::DataRow;

use crate::{
    error::{Result, SqlError, SqlErrorKind},
    statement::tokens::Tokens,
};

/// The signature, flags and empty extension area that start binary output.
const BINARY_HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";

/// The field count of -1 that ends binary output.
pub(super) const BINARY_TRAILER: Bytes = Bytes::from_static(b"\xff\xff");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CopyFormat {
    Text,
    Csv,
    Binary,
}

/// The options of a `COPY` statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CopyOptions {
    format: CopyFormat,
    has_header: bool,
    delimiter: Option<u8>,
    null: Option<String>,
}

/// Returns the query and the options of `COPY … TO STDOUT`, or `None` for any other source or destination.
pub(super) fn parse(tokens: &Tokens<'_>, words: &[&str]) -> Result<Option<(String, CopyOptions)>> {
    let mut depth = 0_i32;
    let to = tokens
        .list
        .iter()
        .zip(words)
        .position(|((token, _), word)| {
            depth += i32::from(*token == Token::LParen) - i32::from(*token == Token::RParen);
            depth == 0 && *word == "to"
        });
    let Some((to, ["stdout", options @ ..])) = to.and_then(|to| Some((to, words.get(to + 1..)?)))
    else {
        return Ok(None);
    };
    // In quotes, `stdout` would be the name of a file.
    if !matches!(tokens.list.get(to + 1), Some((Token::Word(_), _))) {
        return Ok(None);
    }
    let text = |from: usize, until: usize| {
        let length = tokens
            .text_from(from)
            .len()
            .saturating_sub(tokens.text_from(until).len());
        tokens
            .text_from(from)
            .get(..length)
            .unwrap_or_default()
            .trim()
    };
    let sql = match words.iter().take(to).position(|word| *word == "(") {
        Some(1) => text(2, to - 1).to_owned(),
        Some(open) => format!("SELECT {} FROM {}", text(open + 1, to - 1), text(1, open)),
        None => format!("SELECT * FROM {}", text(1, to)),
    };
    let option_tokens = tokens.list.iter().skip(to + 2);
    let options = option_tokens
        .zip(options)
        .map(|((token, _), word)| match token {
            Token::EscapedStringLiteral(text) => text.as_str(),
            _ => word,
        });
    Ok(Some((
        sql,
        CopyOptions::parse(&options.collect::<Vec<_>>())?,
    )))
}

impl CopyOptions {
    /// Parses both `(FORMAT csv, HEADER true)` and the older `WITH CSV HEADER`.
    fn parse(mut words: &[&str]) -> Result<Self> {
        let mut options = Self {
            format: CopyFormat::Text,
            has_header: false,
            delimiter: None,
            null: None,
        };
        loop {
            words = match words {
                [] => return Ok(options),
                ["with" | "(" | ")" | "," | "format", rest @ ..] => rest,
                [name @ ("text" | "csv" | "binary"), rest @ ..] => {
                    options.format = match *name {
                        "text" => CopyFormat::Text,
                        "csv" => CopyFormat::Csv,
                        _ => CopyFormat::Binary,
                    };
                    rest
                }
                ["header", "false" | "off" | "0", rest @ ..] => rest,
                ["header", "true" | "on" | "1", rest @ ..] | ["header", rest @ ..] => {
                    options.has_header = true;
                    rest
                }
                ["delimiter", "as", value, rest @ ..] | ["delimiter", value, rest @ ..] => {
                    options.delimiter = Some(parse_delimiter(value)?);
                    rest
                }
                ["null", "as", value, rest @ ..] | ["null", value, rest @ ..] => {
                    options.null = Some((*value).to_owned());
                    rest
                }
                ["encoding", name, rest @ ..]
                    if name.replace('-', "").eq_ignore_ascii_case("utf8") =>
                {
                    rest
                }
                [other, ..] => return Err(unsupported(other)),
            };
        }
    }

    pub(super) fn is_binary(&self) -> bool {
        self.format == CopyFormat::Binary
    }

    /// Returns the data that precedes the rows. It may be empty.
    pub(super) fn header<'a>(&self, names: impl Iterator<Item = &'a str>) -> Bytes {
        match self.format {
            CopyFormat::Binary => Bytes::from_static(BINARY_HEADER),
            _ if self.has_header => self.line(names.map(|name| Some(name.as_bytes()))),
            _ => Bytes::new(),
        }
    }

    /// Converts a row from the format of query results.
    pub(super) fn row(&self, row: &DataRow) -> Bytes {
        if self.is_binary() {
            return [&row.field_count.to_be_bytes(), &*row.data].concat().into();
        }
        let mut rest = &*row.data;
        self.line(std::iter::from_fn(|| {
            // NULL has a negative length.
            let Ok(length) = usize::try_from(rest.try_get_i32().ok()?) else {
                return Some(None);
            };
            rest.split_off(..length).map(Some)
        }))
    }

    fn line<'a>(&self, values: impl Iterator<Item = Option<&'a [u8]>>) -> Bytes {
        let is_csv = self.format == CopyFormat::Csv;
        let delimiter = self.delimiter.unwrap_or(if is_csv { b',' } else { b'\t' });
        let null = self
            .null
            .as_deref()
            .unwrap_or(if is_csv { "" } else { "\\N" })
            .as_bytes();
        let mut line = BytesMut::new();
        for (position, value) in values.enumerate() {
            if position > 0 {
                line.put_u8(delimiter);
            }
            match value {
                None => line.put_slice(null),
                Some(value) if is_csv => put_csv(&mut line, value, delimiter, null),
                Some(value) => put_text(&mut line, value, delimiter),
            }
        }
        line.put_u8(b'\n');
        line.freeze()
    }
}

fn parse_delimiter(value: &str) -> Result<u8> {
    match value.as_bytes() {
        [byte] if !byte.is_ascii_alphanumeric() && !b"\r\n\"\\.".contains(byte) => Ok(*byte),
        _ => Err(SqlErrorKind::Invalid
            .error("the delimiter of COPY must be one punctuation character or a tab")),
    }
}

fn unsupported(option: &str) -> SqlError {
    SqlErrorKind::NotSupported.error(format!(
        "COPY does not support the option {option:?}; use FORMAT, HEADER, DELIMITER or NULL"
    ))
}

fn put_csv(line: &mut BytesMut, value: &[u8], delimiter: u8, null: &[u8]) {
    let is_special = |byte: &u8| *byte == delimiter || matches!(byte, b'"' | b'\r' | b'\n');
    // A line with only `\.` would end the data when it is loaded into Postgres.
    if value != null && value != b"\\." && !value.iter().any(is_special) {
        return line.put_slice(value);
    }
    line.put_u8(b'"');
    for byte in value {
        line.put_bytes(*byte, if *byte == b'"' { 2 } else { 1 });
    }
    line.put_u8(b'"');
}

fn put_text(line: &mut BytesMut, value: &[u8], delimiter: u8) {
    for byte in value.iter().copied() {
        match byte {
            b'\n' => line.put_slice(b"\\n"),
            b'\r' => line.put_slice(b"\\r"),
            b'\t' => line.put_slice(b"\\t"),
            _ if byte == b'\\' || byte == delimiter => line.put_slice(&[b'\\', byte]),
            _ => line.put_u8(byte),
        }
    }
}
