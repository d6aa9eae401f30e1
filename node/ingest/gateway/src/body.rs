//! Request bodies with size limits, enforced while they arrive and while they are decompressed.

use std::{
    borrow::Cow,
    io::{self, Read},
};

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};

use crate::CollectError;

/// The content encoding of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// Not compressed.
    Identity,
    /// Compressed with gzip.
    Gzip,
    /// Compressed with deflate, in zlib's format.
    Zlib,
    /// Compressed with deflate, without a header.
    Deflate,
    /// Compressed with Zstandard.
    Zstd,
    /// Compressed with Brotli.
    Brotli,
}

impl Encoding {
    /// Parses the `Content-Encoding` header.
    ///
    /// # Errors
    ///
    /// Fails if the encoding is not supported.
    pub fn from_header(header: Option<&str>) -> Result<Self, CollectError> {
        let name = header.map(str::trim).unwrap_or_default();
        if name.is_empty() || name.eq_ignore_ascii_case("identity") {
            Ok(Self::Identity)
        } else if name.eq_ignore_ascii_case("gzip") || name.eq_ignore_ascii_case("x-gzip") {
            Ok(Self::Gzip)
        } else {
            Err(CollectError::malformed(
                "content-encoding",
                "only gzip is supported",
            ))
        }
    }

    /// Recognizes the encoding of a body. SDKs compress without a header, and proxies decompress without
    /// removing it, so the header counts only for the formats that have no signature.
    #[must_use]
    pub fn detect(header: Option<&str>, body: &[u8]) -> Self {
        let is_announced = |name| header.is_some_and(|sent| sent.trim().eq_ignore_ascii_case(name));
        match body {
            [0x1f, 0x8b, ..] => Self::Gzip,
            [0x28, 0xb5, 0x2f, 0xfd, ..] => Self::Zstd,
            [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..] => Self::Zlib,
            [] | [b'{', b'"', ..] | [b'[', b'{', ..] => Self::Identity,
            _ if is_announced("br") => Self::Brotli,
            _ if is_announced("deflate") => Self::Deflate,
            _ => Self::Identity,
        }
    }

    /// Returns the name of the format, and a reader of the decompressed body.
    fn decoder(self, body: &[u8]) -> io::Result<(&'static str, Box<dyn Read + '_>)> {
        Ok(match self {
            Self::Identity => ("text", Box::new(body)),
            Self::Gzip => ("gzip", Box::new(MultiGzDecoder::new(body))),
            Self::Zlib => ("deflate", Box::new(ZlibDecoder::new(body))),
            Self::Deflate => ("deflate", Box::new(DeflateDecoder::new(body))),
            Self::Zstd => {
                let mut decoder = zstd::Decoder::with_buffer(body)?;
                decoder.window_log_max(ZSTD_WINDOW_BITS_MAX)?;
                ("zstd", Box::new(decoder))
            }
            Self::Brotli => {
                let decoder = brotli_decompressor::Decompressor::new(body, STEP_BYTES);
                ("brotli", Box::new(decoder))
            }
        })
    }
}

/// Bodies up to this size are exempt from the ratio limit, because small repetitive JSON is not a decompression bomb.
const RATIO_FREE_BYTES: usize = 64 << 10;
const STEP_BYTES: usize = 16 << 10;
/// A frame may ask for a window of at most 8 MiB, which is the limit for HTTP (RFC 9659).
const ZSTD_WINDOW_BITS_MAX: u32 = 23;

/// Decompresses a body.
///
/// # Errors
///
/// Fails if the body is invalid or exceeds a limit. Decompression stops at that point.
pub fn inflate(
    body: &[u8],
    encoding: Encoding,
    bytes_max: usize,
    ratio_max: usize,
) -> Result<Cow<'_, [u8]>, CollectError> {
    if body.len() > bytes_max {
        return Err(CollectError::BodyTooLarge { bytes_max });
    }
    if encoding == Encoding::Identity {
        return Ok(Cow::Borrowed(body));
    }
    let ratio_bytes_max = body.len().saturating_mul(ratio_max).max(RATIO_FREE_BYTES);
    let decoder = encoding.decoder(body);
    let (format, mut decoder) =
        decoder.map_err(|error| CollectError::malformed("body", error.to_string()))?;
    let mut inflated = Vec::new();
    loop {
        let before = inflated.len();
        let step = (&mut decoder)
            .take(STEP_BYTES as u64)
            .read_to_end(&mut inflated);
        if inflated.len() > bytes_max {
            return Err(CollectError::BodyTooLarge { bytes_max });
        }
        if inflated.len() > ratio_bytes_max {
            return Err(CollectError::InflateRatio { ratio_max });
        }
        step.map_err(|error| CollectError::malformed("body", format!("not {format}: {error}")))?;
        if inflated.len() == before {
            return Ok(Cow::Owned(inflated));
        }
    }
}

/// Returns the body as text, without a leading byte order mark.
///
/// # Errors
///
/// Fails if the body is not UTF-8.
pub(crate) fn text(body: &[u8]) -> Result<&str, CollectError> {
    let text = std::str::from_utf8(body).map_err(|error| {
        CollectError::malformed(
            "body",
            format!("invalid UTF-8 at byte {}", error.valid_up_to()),
        )
    })?;
    Ok(text.strip_prefix('\u{feff}').unwrap_or(text))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::{Compression, write::GzEncoder};

    use super::*;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn valid_body_is_decompressed() {
        let text = br#"{"domain":"example.com"}"#;
        let inflated = inflate(&gzip(text), Encoding::Gzip, 1_000, 10)
            .unwrap()
            .into_owned();
        assert_eq!(inflated, text);
        let two = [gzip(b"{}"), gzip(b"[]")].concat();
        assert_eq!(
            inflate(&two, Encoding::Gzip, 1_000, 10).unwrap().as_ref(),
            b"{}[]"
        );
    }

    #[test]
    fn decompression_bomb_stops_at_the_limit() {
        let bomb = gzip(&vec![b' '; 50_000_000]);
        assert!(bomb.len() < 100_000);
        assert_eq!(
            inflate(&bomb, Encoding::Gzip, 1_000_000, 2_000),
            Err(CollectError::BodyTooLarge {
                bytes_max: 1_000_000
            })
        );
        assert_eq!(
            inflate(&bomb, Encoding::Gzip, 100_000_000, 200),
            Err(CollectError::InflateRatio { ratio_max: 200 })
        );
    }

    #[test]
    fn byte_order_mark_is_stripped() {
        assert_eq!(text(b"\xef\xbb\xbf{}"), Ok("{}"));
        assert_eq!(text(b"{}"), Ok("{}"));
        assert!(text(b"\xff\xfe{").is_err());
    }

    #[test]
    fn invalid_gzip_and_unsupported_encodings_are_rejected() {
        let mut truncated = gzip(b"hello, hello, hello");
        truncated.truncate(truncated.len() - 6);
        for broken in [b"plain".as_slice(), b"", &truncated] {
            assert!(matches!(
                inflate(broken, Encoding::Gzip, 1_000, 200),
                Err(CollectError::Malformed { .. })
            ));
        }
        assert_eq!(Encoding::from_header(None), Ok(Encoding::Identity));
        assert_eq!(Encoding::from_header(Some("GZIP")), Ok(Encoding::Gzip));
        assert!(Encoding::from_header(Some("br")).is_err());
        assert!(Encoding::from_header(Some("gzip, gzip")).is_err());
    }
}
