//! Finds compressed data inside files: Ringtail's zstd frames, and the LZ4 blocks of the storage engine's older tables.
//! If such a block holds several frames, LZ4 removes even the magic bytes of all but the first.

use std::io::Read as _;

use aho_corasick::AhoCorasick;

/// The magic bytes of a zstd frame.
const ZSTD_MAGIC: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];
/// The magic bytes of a block in the store's tables.
const BLOCK_MAGIC: &[u8] = b"LSM\x03";
/// The offset of the compressed and uncompressed lengths in a block header, as two little-endian `u32`s.
const BLOCK_LENGTHS_OFFSET: usize = 21;
const BLOCK_HEADER_BYTES: usize = 33;
/// Larger than any frame that Ringtail writes.
const FRAME_BYTES_MAX: u64 = 64 << 20;

pub(super) struct Decompressor {
    magic_bytes: AhoCorasick,
}

impl Decompressor {
    pub(super) fn new() -> Self {
        Self {
            magic_bytes: AhoCorasick::new([ZSTD_MAGIC, BLOCK_MAGIC]).unwrap(),
        }
    }

    /// Decompresses every frame and block found in `content` and passes it to `visit`. False matches of the magic bytes
    /// yield no data.
    pub(super) fn for_each_in(&self, content: &[u8], visit: &mut dyn FnMut(&[u8])) {
        for magic in self.magic_bytes.find_iter(content) {
            let compressed = &content[magic.start()..];
            let decompressed = if compressed.starts_with(ZSTD_MAGIC) {
                Some(decompress_frame(compressed))
            } else {
                decompress_block(compressed)
            };
            if let Some(decompressed) = decompressed {
                visit(&decompressed);
            }
        }
    }
}

/// Decompresses a zstd frame. A damaged frame yields its readable prefix.
fn decompress_frame(compressed: &[u8]) -> Vec<u8> {
    let decoder = zstd::stream::read::Decoder::with_buffer(compressed).unwrap();
    let mut decompressed = Vec::new();
    let mut frame = decoder.single_frame().take(FRAME_BYTES_MAX);
    drop(frame.read_to_end(&mut decompressed));
    decompressed
}

/// Decompresses a table block. Returns `None` if it is invalid or not compressed.
fn decompress_block(compressed: &[u8]) -> Option<Vec<u8>> {
    let length = |at: usize| {
        let bytes = compressed.get(at..)?.first_chunk::<4>()?;
        Some(u32::from_le_bytes(*bytes) as usize)
    };
    let (compressed_bytes, bytes) = (
        length(BLOCK_LENGTHS_OFFSET)?,
        length(BLOCK_LENGTHS_OFFSET + 4)?,
    );
    let compressed = compressed
        .get(BLOCK_HEADER_BYTES..)?
        .get(..compressed_bytes)?;
    let decompressed = (compressed_bytes != bytes).then(|| lz4(compressed))?;
    decompressed.filter(|decompressed| decompressed.len() == bytes)
}

/// Decodes an LZ4 block: runs of literals, each followed by a back-reference. It is implemented here because the
/// engine's LZ4 crate is built without checks for invalid input.
fn lz4(mut compressed: &[u8]) -> Option<Vec<u8>> {
    let mut decompressed = Vec::new();
    loop {
        let (token, rest) = compressed.split_first()?;
        let (literals, rest) = run_length(token >> 4, rest)?;
        let (literals, rest) = rest.split_at_checked(literals)?;
        decompressed.extend_from_slice(literals);
        // The last run has no back-reference.
        let Some((offset, rest)) = rest.split_first_chunk::<2>() else {
            return rest.is_empty().then_some(decompressed);
        };
        let (copied, rest) = run_length(token & 0xf, rest)?;
        let offset = usize::from(u16::from_le_bytes(*offset));
        for _ in 0..copied + 4 {
            let from = decompressed.len().checked_sub(offset)?;
            decompressed.push(*decompressed.get(from)?);
        }
        compressed = rest;
    }
}

fn run_length(short: u8, mut rest: &[u8]) -> Option<(usize, &[u8])> {
    let mut length = usize::from(short);
    let mut continues = short == 0xf;
    while continues {
        let (more, tail) = rest.split_first()?;
        length += usize::from(*more);
        continues = *more == u8::MAX;
        rest = tail;
    }
    Some((length, rest))
}
