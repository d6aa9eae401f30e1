//! A compact membership filter for the event ids of one hour.

use bytes::Bytes;
use xorf::{BinaryFuse16, BinaryFuse16Ref, DmaSerializable, Filter, FilterRef};

use crate::rows::{
    error::{RowError, damaged},
    framing::strip_version,
};

const FILTER_VERSION: u8 = 1;
/// Up to this many ids are stored as a list, because a fuse filter has a minimum size.
const LISTED_MAX: usize = 16;
const LISTED: u8 = 0;
const FUSE: u8 = 1;

/// An approximate membership filter with a false positive rate of 2⁻¹⁶ and no false negatives.
///
/// It is held as the bytes of its row: version, kind, and either sorted hashes or the descriptor and fingerprints of a
/// binary fuse filter (Graf and Lemire 2022).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct IdFilter {
    row: Bytes,
}

impl IdFilter {
    /// Builds a filter from sorted, distinct hashes.
    pub(crate) fn from_hashes(hashes: &[u64]) -> Self {
        let mut row = vec![FILTER_VERSION];
        let fuse = match hashes.len() {
            ..=LISTED_MAX => None,
            _ => BinaryFuse16::try_from(hashes).ok(),
        };
        match fuse {
            Some(fuse) => {
                row.push(FUSE);
                let mut descriptor = [0; BinaryFuse16::DESCRIPTOR_LEN];
                fuse.dma_copy_descriptor_to(&mut descriptor);
                row.extend_from_slice(&descriptor);
                row.extend_from_slice(fuse.dma_fingerprints());
            }
            None => {
                row.push(LISTED);
                for hash in hashes {
                    row.extend_from_slice(&hash.to_le_bytes());
                }
            }
        }
        Self { row: row.into() }
    }

    /// Returns the encoded row.
    pub(crate) fn to_row(&self) -> Bytes {
        self.row.clone()
    }

    /// Returns the memory usage in bytes.
    pub(crate) const fn bytes(&self) -> usize {
        self.row.len()
    }

    /// Decodes a row and validates its structure, so that lookups cannot fail.
    pub(crate) fn from_row(row: Bytes) -> Result<Self, RowError> {
        let body = strip_version(&row, FILTER_VERSION..=FILTER_VERSION)?;
        let (kind, body) = body.split_first().ok_or(RowError::Truncated)?;
        let is_valid = match *kind {
            LISTED => body.len().is_multiple_of(size_of::<u64>()),
            FUSE => is_valid_fuse(body),
            _ => false,
        };
        if !is_valid {
            return Err(damaged("id filter"));
        }
        Ok(Self { row })
    }

    /// Returns `false` if the hash is definitely not in the filter.
    pub(crate) fn may_contain(&self, hash: u64) -> bool {
        let mut is_marked = false;
        self.mark_candidates(&[hash], std::slice::from_mut(&mut is_marked));
        is_marked
    }

    /// Sets the mark of each hash that may be in the filter, and leaves the other marks unchanged.
    #[inline]
    pub(crate) fn mark_candidates(&self, hashes: &[u64], marks: &mut [bool]) {
        let Some([_, kind, body @ ..]) = self.row.get(..) else {
            return;
        };
        let pairs = hashes.iter().zip(marks);
        if *kind == FUSE {
            let (descriptor, fingerprints) = body.split_at(BinaryFuse16::DESCRIPTOR_LEN);
            let filter = BinaryFuse16Ref::from_dma(descriptor, fingerprints);
            pairs.for_each(|(hash, mark)| *mark |= filter.contains(hash));
        } else {
            let (listed, _) = body.as_chunks();
            pairs.for_each(|(hash, mark)| *mark |= listed.contains(&hash.to_le_bytes()));
        }
    }
}

/// Validates a fuse filter. The descriptor holds a u64 seed and three u32 values: the segment length, its mask, and the
/// length of all segments but the last two. A lookup reads three consecutive segments, so two more must follow.
fn is_valid_fuse(body: &[u8]) -> bool {
    let Some((descriptor, fingerprints)) = body.split_at_checked(BinaryFuse16::DESCRIPTOR_LEN)
    else {
        return false;
    };
    let number = |offset: usize| {
        let bytes = descriptor
            .get(offset..offset + 4)
            .and_then(|bytes| bytes.try_into().ok());
        bytes.map_or(0, u32::from_le_bytes) as usize
    };
    let (segment, mask, all) = (number(8), number(12), number(16));
    segment.is_power_of_two()
        && mask == segment - 1
        && all % segment == 0
        && fingerprints.len() / size_of::<u16>() >= all + 2 * segment
}
