//! What is packed inside of files: frames of zstd, which are ours, and the blocks of LZ4 that the store's engine makes of
//! its older tables. Of several frames in one such block all but the first lose even the bytes by which they are known.

use std::io::Read as _;

use aho_corasick::AhoCorasick;

/// How every frame of zstd begins.
const FRAME: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];
/// How every block of the store's tables begins.
const BLOCK: &[u8] = b"LSM\x03";
/// Where a block's header tells how long the rest is, packed and unpacked, as two little-endian u32.
const BLOCK_LENGTHS: usize = 21;
const BLOCK_HEADER_BYTES: usize = 33;
/// More than one frame of ours holds.
const FRAME_BYTES_MAX: u64 = 64 << 20;

pub(super) struct Packed {
    beginnings: AhoCorasick,
}

impl Packed {
    pub(super) fn new() -> Self {
        Self {
            beginnings: AhoCorasick::new([FRAME, BLOCK]).unwrap(),
        }
    }

    /// Unpacks whatever begins somewhere in these bytes. What only looks packed gives nothing.
    pub(super) fn each_in(&self, content: &[u8], take: &mut dyn FnMut(&[u8])) {
        for beginning in self.beginnings.find_iter(content) {
            let packed = &content[beginning.start()..];
            let unpacked = match packed.starts_with(FRAME) {
                true => Some(frame(packed)),
                false => block(packed),
            };
            if let Some(unpacked) = unpacked {
                take(&unpacked);
            }
        }
    }
}

/// A broken frame gives its beginning.
fn frame(packed: &[u8]) -> Vec<u8> {
    let decoder = zstd::stream::read::Decoder::with_buffer(packed).unwrap();
    let mut unpacked = Vec::new();
    let mut frame = decoder.single_frame().take(FRAME_BYTES_MAX);
    drop(frame.read_to_end(&mut unpacked));
    unpacked
}

/// None also for a block that is not packed.
fn block(packed: &[u8]) -> Option<Vec<u8>> {
    let length = |at: usize| {
        let bytes = packed.get(at..)?.first_chunk::<4>()?;
        Some(u32::from_le_bytes(*bytes) as usize)
    };
    let (packed_bytes, bytes) = (length(BLOCK_LENGTHS)?, length(BLOCK_LENGTHS + 4)?);
    let packed = packed.get(BLOCK_HEADER_BYTES..)?.get(..packed_bytes)?;
    let unpacked = (packed_bytes != bytes).then(|| lz4(packed))?;
    unpacked.filter(|unpacked| unpacked.len() == bytes)
}

/// Runs of plain bytes, each followed by a copy of some that came before. Written out here because the engine's own crate
/// is built to trust what it reads.
fn lz4(mut packed: &[u8]) -> Option<Vec<u8>> {
    let mut unpacked = Vec::new();
    loop {
        let (token, rest) = packed.split_first()?;
        let (plain, rest) = run_length(token >> 4, rest)?;
        let (plain, rest) = rest.split_at_checked(plain)?;
        unpacked.extend_from_slice(plain);
        // The last run has no copy behind it.
        let Some((back, rest)) = rest.split_first_chunk::<2>() else {
            return rest.is_empty().then_some(unpacked);
        };
        let (copied, rest) = run_length(token & 0xf, rest)?;
        let back = usize::from(u16::from_le_bytes(*back));
        for _ in 0..copied + 4 {
            let from = unpacked.len().checked_sub(back)?;
            unpacked.push(*unpacked.get(from)?);
        }
        packed = rest;
    }
}

fn run_length(short: u8, mut rest: &[u8]) -> Option<(usize, &[u8])> {
    let mut length = usize::from(short);
    let mut goes_on = short == 0xf;
    while goes_on {
        let (more, behind) = rest.split_first()?;
        length += usize::from(*more);
        goes_on = *more == u8::MAX;
        rest = behind;
    }
    Some((length, rest))
}
