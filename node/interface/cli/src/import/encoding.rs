//! Converts text saved by editors and on Windows to the UTF-8 that servers write.

use std::io::{self, BufRead, BufReader, Read};

use encoding_rs::{Decoder, Encoding, UTF_16BE, UTF_16LE};

use super::source_file::BUFFER_BYTES;

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Returns a reader of UTF-8 text without a byte order mark.
pub(super) fn decode(mut raw: Box<dyn BufRead>) -> io::Result<Box<dyn BufRead>> {
    let first = raw.fill_buf()?;
    if first.starts_with(BYTE_ORDER_MARK) {
        raw.consume(BYTE_ORDER_MARK.len());
        return Ok(raw);
    }
    let Some(encoding) = detect_utf_16(first) else {
        return Ok(raw);
    };
    let decoded = DecodingReader {
        raw,
        decoder: encoding.new_decoder_with_bom_removal(),
        is_ended: false,
    };
    Ok(Box::new(BufReader::with_capacity(BUFFER_BYTES, decoded)))
}

/// Detects UTF-16 by its byte order mark or, without one, by the zero bytes of Latin letters.
fn detect_utf_16(first: &[u8]) -> Option<&'static Encoding> {
    match first {
        [0xff, 0xfe, ..] | [1..=255, 0, 1..=255, 0, ..] => Some(UTF_16LE),
        [0xfe, 0xff, ..] | [0, 1..=255, 0, 1..=255, ..] => Some(UTF_16BE),
        _ => None,
    }
}

struct DecodingReader {
    raw: Box<dyn BufRead>,
    decoder: Decoder,
    is_ended: bool,
}

impl Read for DecodingReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.is_ended {
            let bytes = self.raw.fill_buf()?;
            self.is_ended = bytes.is_empty();
            let (_, read, written, _) = self.decoder.decode_to_utf8(bytes, buffer, self.is_ended);
            self.raw.consume(read);
            if written > 0 {
                return Ok(written);
            }
        }
        Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decoded(bytes: &[u8]) -> String {
        let mut text = String::new();
        let mut reader = decode(Box::new(io::Cursor::new(bytes.to_vec()))).unwrap();
        reader.read_to_string(&mut text).unwrap();
        text
    }

    #[test]
    fn a_log_is_the_same_text_in_each_encoding() {
        let text = "192.0.2.1 café 🦝\r\n";
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            text.as_bytes().to_vec(),
            [BYTE_ORDER_MARK, text.as_bytes()].concat(),
            [b"\xff\xfe", little.as_slice()].concat(),
            [b"\xfe\xff", big.as_slice()].concat(),
            little,
            big,
        ] {
            assert_eq!(decoded(&bytes), text, "{bytes:?}");
        }
        assert_eq!(decoded(b""), "");
    }
}
