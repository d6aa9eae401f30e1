//! The parts that all stored rows share: the version byte, serialization and compression.

use std::ops::RangeInclusive;

use serde::Serialize;

use super::error::{RowError, damaged};
use crate::compression::{compress, decompress};

/// The maximum decompressed size of one compressed block.
const UNPACKED_BYTES_MAX: usize = 4 << 30;

/// Checks the version byte and returns the bytes after it.
pub(crate) fn strip_version(bytes: &[u8], known: RangeInclusive<u8>) -> Result<&[u8], RowError> {
    match bytes.split_first() {
        None => Err(RowError::Truncated),
        Some((found, rest)) if known.contains(found) => Ok(rest),
        Some((found, _)) if found < known.start() => Err(RowError::Damaged {
            reason: format!(
                "version {found} is no longer supported; the oldest supported version is {}",
                known.start()
            ),
        }),
        Some((found, _)) => Err(RowError::Newer {
            found: *found,
            known: *known.end(),
        }),
    }
}

pub(crate) fn pack_plain(value: &impl Serialize) -> Vec<u8> {
    postcard::to_stdvec(value).expect("the state's types serialize into memory")
}

/// Serializes a value and writes its length as a little-endian u64, followed by the zstd-compressed bytes.
pub(crate) fn pack(value: &impl Serialize, level: i32) -> Vec<u8> {
    pack_bytes(&pack_plain(value), level)
}

/// Like [`pack`], for bytes that are already serialized.
pub(crate) fn pack_bytes(plain: &[u8], level: i32) -> Vec<u8> {
    let mut bytes = (plain.len() as u64).to_le_bytes().to_vec();
    bytes.extend_from_slice(&compress(plain, level));
    bytes
}

pub(crate) fn unpack(bytes: &[u8]) -> Result<Vec<u8>, RowError> {
    let (len, packed) = bytes.split_first_chunk::<8>().ok_or(RowError::Truncated)?;
    let len = u64::from_le_bytes(*len) as usize;
    if len > UNPACKED_BYTES_MAX {
        return Err(damaged("the declared uncompressed size is too large"));
    }
    decompress(packed, len).map_err(damaged)
}
