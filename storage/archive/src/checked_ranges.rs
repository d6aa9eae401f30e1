//! Verified reads of parts of an object.
//!
//! The manifest has only the hash of a whole object. When an object is written or first read, the hash is checked and a
//! checksum of each block is kept in memory. Later reads fetch whole blocks and compare their checksums.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use quick_cache::{Weighter, sync::Cache};
use ringtail_proto::stored::ArchiveObject;
use ringtail_runtime::boxed;
use xxhash_rust::xxh3::xxh3_64;

use crate::{Archive, ArchiveError, archive::path_of, unreadable::confirm_damage};

/// The unit in which parts of an object are read and verified.
const BLOCK_BYTES: u64 = 32 << 10;
/// The bytes that are in memory at once while a whole object is verified.
const PIECE_BYTES: u64 = 256 * BLOCK_BYTES;
/// The size of the cache, which covers up to 500 GiB of objects.
const CACHE_BYTES_MAX: u64 = 64 << 20;
/// The expected number of cached objects. It only determines the number of the cache's shards.
const OBJECTS_EXPECTED: usize = 1024;
/// The memory that a cached object needs in addition to its checksums.
const ENTRY_BYTES: u64 = 160;

type BlockChecksums = Arc<[u32]>;

/// The checksums of verified objects, keyed by object hash.
pub(crate) struct ChecksumCache(Cache<Vec<u8>, BlockChecksums, ChecksumsSize>);

#[derive(Clone)]
struct ChecksumsSize;

impl Weighter<Vec<u8>, BlockChecksums> for ChecksumsSize {
    fn weight(&self, _: &Vec<u8>, checksums: &BlockChecksums) -> u64 {
        ENTRY_BYTES + size_of_val(&**checksums) as u64
    }
}

impl Default for ChecksumCache {
    fn default() -> Self {
        Self(Cache::with_weighter(
            OBJECTS_EXPECTED,
            CACHE_BYTES_MAX,
            ChecksumsSize,
        ))
    }
}

impl ChecksumCache {
    /// Stores the checksums of an object whose content matches its hash.
    pub(crate) fn insert(&self, object: &ArchiveObject, content: &[u8]) {
        if !self.0.contains_key(object.hash.as_ref()) {
            self.0
                .insert(object.hash.to_vec(), checksums_of(content).collect());
        }
    }
}

impl Archive {
    /// Reads a whole object from the store, a piece at a time, and verifies its size and hash.
    ///
    /// # Errors
    /// See [`Self::get`].
    #[boxed]
    pub async fn scrub(&self, object: &ArchiveObject) -> Result<(), ArchiveError> {
        let checksums = self.read_checksums(object).await?;
        self.checksums.0.insert(object.hash.to_vec(), checksums);
        Ok(())
    }

    /// Reads and verifies ranges of an object.
    pub(crate) async fn read_ranges(
        &self,
        object: &ArchiveObject,
        ranges: &[Range<u64>],
    ) -> Result<Vec<Bytes>, ArchiveError> {
        let (path, key) = (path_of(object)?, object.hash.to_vec());
        let cache = &self.checksums.0;
        let checksums = cache
            .get_or_insert_async(&key, self.read_checksums(object))
            .await?;
        let spans = block_spans(ranges, object.bytes);
        let read = confirm_damage(|| self.read_spans(object, &spans, &checksums)).await;
        let contents = read.inspect_err(|error| self.unreadable.record(object, error))?;
        let slice = |range: &Range<u64>| {
            if range.is_empty() {
                return Some(Bytes::new());
            }
            let position = spans.partition_point(|span| span.end < range.end);
            let start = spans.get(position)?.start;
            let within = (range.start - start) as usize..(range.end - start) as usize;
            Some(contents.get(position)?.slice(within))
        };
        let slices: Option<Vec<Bytes>> = ranges.iter().map(slice).collect();
        slices.ok_or_else(|| ArchiveError::damaged(path, "it refers to bytes beyond its end"))
    }

    async fn read_spans(
        &self,
        object: &ArchiveObject,
        spans: &[Range<u64>],
        checksums: &[u32],
    ) -> Result<Vec<Bytes>, ArchiveError> {
        let contents = self.read_unverified(object, spans).await?;
        for (span, content) in spans.iter().zip(&contents) {
            let blocks =
                (span.start / BLOCK_BYTES) as usize..span.end.div_ceil(BLOCK_BYTES) as usize;
            let expected = checksums.get(blocks).unwrap_or_default();
            if !checksums_of(content).eq(expected.iter().copied()) {
                let reason = format!("its bytes {span:?} do not match their checksums");
                return Err(ArchiveError::damaged(path_of(object)?, reason));
            }
        }
        Ok(contents)
    }

    /// Verifies a whole object and returns its checksums.
    async fn read_checksums(&self, object: &ArchiveObject) -> Result<BlockChecksums, ArchiveError> {
        let read = confirm_damage(|| self.read_checksums_once(object)).await;
        match &read {
            Ok(_) => self.unreadable.remove(object),
            Err(error) => self.unreadable.record(object, error),
        }
        read
    }

    async fn read_checksums_once(
        &self,
        object: &ArchiveObject,
    ) -> Result<BlockChecksums, ArchiveError> {
        let path = path_of(object)?;
        let size = self.size(path).await?;
        if size != object.bytes {
            return Err(ArchiveError::wrong_size(path, size, object.bytes));
        }
        let (mut hasher, mut checksums) = (blake3::Hasher::new(), Vec::new());
        for start in (0..size).step_by(PIECE_BYTES as usize) {
            let piece = start..size.min(start + PIECE_BYTES);
            for content in self.read_unverified(object, &[piece]).await? {
                hasher.update(&content);
                checksums.extend(checksums_of(&content));
            }
        }
        if hasher.finalize().as_bytes().as_slice() != object.hash.as_ref() {
            return Err(ArchiveError::damaged(path, "its hash does not match"));
        }
        Ok(checksums.into())
    }
}

fn checksums_of(content: &[u8]) -> impl Iterator<Item = u32> {
    let blocks = content.chunks(BLOCK_BYTES as usize);
    blocks.map(|block| xxh3_64(block) as u32)
}

/// Returns the ascending, separate runs of whole blocks that cover the ranges, as far as those lie within the object.
fn block_spans(ranges: &[Range<u64>], object_bytes: u64) -> Vec<Range<u64>> {
    let widen = |range: &Range<u64>| {
        let end = range.end.min(object_bytes).next_multiple_of(BLOCK_BYTES);
        range.start / BLOCK_BYTES * BLOCK_BYTES..end.min(object_bytes)
    };
    let mut widened: Vec<Range<u64>> = ranges.iter().map(widen).collect();
    widened.sort_unstable_by_key(|range| range.start);
    let mut spans: Vec<Range<u64>> = Vec::new();
    for range in widened.into_iter().filter(|range| !range.is_empty()) {
        match spans.last_mut() {
            Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
            _ => spans.push(range),
        }
    }
    spans
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_widened_to_blocks_and_joined() {
        const BLOCK: u64 = BLOCK_BYTES;
        let size = 9 * BLOCK + 5;
        let ranges = [
            size - 1..size + 7,
            BLOCK - 1..BLOCK + 1,
            3..4,
            4 * BLOCK..5 * BLOCK,
            20 * BLOCK..u64::MAX,
        ];
        let expected = [0..2 * BLOCK, 4 * BLOCK..5 * BLOCK, 9 * BLOCK..size];
        assert_eq!(block_spans(&ranges, size), expected);
    }
}
