//! Decompression of files, with the format detected from their first bytes.

use std::{
    io::{self, BufRead, BufReader, Read},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use bzip2::bufread::MultiBzDecoder;
use flate2::bufread::MultiGzDecoder;
use lzma_rust2::XzReader;

use super::source_file::{BUFFER_BYTES, CountingReader};

/// The maximum compression ratio. No real log of significant size compresses better.
const COMPRESSION_RATIO_MAX: u64 = 1_000;
const RATIO_EXEMPT_BYTES: u64 = 256 << 20;
/// The offset and the magic bytes of a tar archive.
const TAR_MAGIC: (usize, &[u8]) = (257, b"ustar");

/// Returns a reader of the decompressed file. `compressed` counts the bytes read from the file.
pub(super) fn decompress(
    raw: CountingReader,
    compressed: &Arc<AtomicU64>,
) -> io::Result<Box<dyn BufRead>> {
    let mut raw = BufReader::with_capacity(BUFFER_BYTES, raw);
    let decompressed: Box<dyn Read> = match raw.fill_buf()? {
        [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(raw)),
        [b'B', b'Z', b'h', b'1'..=b'9', ..] => Box::new(MultiBzDecoder::new(raw)),
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Box::new(XzReader::new(raw, true)),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Box::new(zstd::Decoder::with_buffer(raw)?),
        [b'P', b'K', 3, 4, ..] => return Err(archive_error("zip")),
        [b'7', b'z', 0xbc, 0xaf, ..] => return Err(archive_error("7z")),
        first if is_tar(first) => return Err(archive_error("tar")),
        _ => return Ok(Box::new(raw)),
    };
    let limited = RatioLimitedReader {
        inner: decompressed,
        compressed: Arc::clone(compressed),
        decompressed: 0,
        exempt_bytes: RATIO_EXEMPT_BYTES,
    };
    let mut decompressed = BufReader::with_capacity(BUFFER_BYTES, limited);
    if is_tar(decompressed.fill_buf()?) {
        Err(archive_error("tar"))
    } else {
        Ok(Box::new(decompressed))
    }
}

fn is_tar(bytes: &[u8]) -> bool {
    let (at, magic) = TAR_MAGIC;
    bytes
        .get(at..)
        .is_some_and(|bytes| bytes.starts_with(magic))
}

fn archive_error(kind: &str) -> io::Error {
    io::Error::other(format!(
        "it is a {kind} archive, which may contain several files; extract it first"
    ))
}

/// A reader that fails on a decompression bomb.
struct RatioLimitedReader<R> {
    inner: R,
    compressed: Arc<AtomicU64>,
    decompressed: u64,
    exempt_bytes: u64,
}

impl<R: Read> Read for RatioLimitedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.decompressed += count as u64;
        let compressed = self.compressed.load(Ordering::Relaxed);
        if self.decompressed > self.exempt_bytes
            && self.decompressed > compressed.saturating_mul(COMPRESSION_RATIO_MAX)
        {
            return Err(io::Error::other(format!(
                "it decompresses to more than {COMPRESSION_RATIO_MAX} times its size, which is implausible \
                 for a log"
            )));
        }
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decompression_bomb_is_rejected() {
        let read = |compressed: u64| {
            let mut limited = RatioLimitedReader {
                inner: io::repeat(b'x').take(10_000_000),
                compressed: Arc::new(AtomicU64::new(compressed)),
                decompressed: 0,
                exempt_bytes: 1_000_000,
            };
            io::copy(&mut limited, &mut io::sink()).map_err(|error| error.to_string())
        };
        assert_eq!(read(10_000), Ok(10_000_000));
        assert!(read(9_000).unwrap_err().contains("1000 times"));
    }
}
