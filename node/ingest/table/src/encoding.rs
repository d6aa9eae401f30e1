//! Text encodings.

use std::borrow::Cow;

use encoding_rs::{UTF_16BE, UTF_16LE, WINDOWS_1252};
use serde::{Deserialize, Serialize};

/// The encoding of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TextEncoding {
    /// UTF-8 or Windows-1252, which [`decode_line`] distinguishes.
    EightBit,
    /// Little-endian UTF-16.
    Utf16Le,
    /// Big-endian UTF-16.
    Utf16Be,
}

impl TextEncoding {
    /// Returns the encoding of a file with these first bytes, and the length of its byte order mark.
    #[must_use]
    pub const fn detect(start: &[u8]) -> (Self, usize) {
        match start {
            [0xef, 0xbb, 0xbf, ..] => (Self::EightBit, 3),
            [0xff, 0xfe, ..] => (Self::Utf16Le, 2),
            [0xfe, 0xff, ..] => (Self::Utf16Be, 2),
            [1..=255, 0, 1..=255, 0, ..] => (Self::Utf16Le, 0),
            [0, 1..=255, 0, 1..=255, ..] => (Self::Utf16Be, 0),
            _ => (Self::EightBit, 0),
        }
    }

    /// Converts UTF-16 to UTF-8 and leaves other text unchanged.
    #[must_use]
    pub fn decode(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        let encoding = match self {
            Self::EightBit => return Cow::Borrowed(bytes),
            Self::Utf16Le => UTF_16LE,
            Self::Utf16Be => UTF_16BE,
        };
        let (text, _) = encoding.decode_without_bom_handling(bytes);
        Cow::Owned(text.into_owned().into_bytes())
    }

    /// Returns the number of bytes that a part of the output of [`Self::decode`] has in the file.
    #[must_use]
    pub fn encoded_len(self, decoded: &[u8]) -> usize {
        match self {
            Self::EightBit => decoded.len(),
            _ => 2 * String::from_utf8_lossy(decoded).encode_utf16().count(),
        }
    }
}

/// Removes a file's byte order mark and converts UTF-16 to UTF-8.
#[must_use]
pub fn decode(file: &[u8]) -> Cow<'_, [u8]> {
    let (encoding, mark_bytes) = TextEncoding::detect(file);
    encoding.decode(file.get(mark_bytes..).unwrap_or_default())
}

/// Reads text as UTF-8 if it is valid, and otherwise as Windows-1252.
#[must_use]
pub fn decode_line(bytes: &[u8]) -> Cow<'_, str> {
    match str::from_utf8(bytes) {
        Ok(text) => Cow::Borrowed(text),
        Err(_) => WINDOWS_1252.decode_without_bom_handling(bytes).0,
    }
}
