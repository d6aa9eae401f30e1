//! The disk cache for the sealed files of a bucket. It holds chunks, because a small site needs only a part of a shared file.

use std::{fs, io, io::Write as _, ops::Range, path::PathBuf, sync::Arc};

use bytes::Bytes;
use quick_cache::sync::{Cache, GuardResult};
use ringtail_proto::stored::ArchiveObject;
use tempfile::{NamedTempFile, TempPath};

use super::{bucket::Bucket, reader::read_file};
use crate::ArchiveError;

const CHUNK_BYTES: u64 = 512 << 10;

pub(super) struct ChunkCache {
    bucket: Arc<Bucket>,
    directory: PathBuf,
    /// The file of each chunk, by the object's path and the chunk's offset. Dropping an entry deletes its file.
    chunks: Cache<(Bytes, u64), Arc<TempPath>>,
}

impl ChunkCache {
    pub(super) fn new(bucket: Arc<Bucket>, directory: PathBuf, bytes_max: u64) -> Self {
        Self {
            bucket,
            directory,
            chunks: Cache::new((bytes_max / CHUNK_BYTES) as usize),
        }
    }

    /// Reads a range of an object without verifying it.
    pub(super) fn read(
        &self,
        object: &ArchiveObject,
        range: &Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        let starts =
            (range.start / CHUNK_BYTES * CHUNK_BYTES..range.end).step_by(CHUNK_BYTES as usize);
        let parts = starts.map(|start| {
            self.read_chunk(
                object,
                start,
                range.start.saturating_sub(start)..CHUNK_BYTES.min(range.end - start),
            )
        });
        Ok(match parts.collect::<Result<Vec<_>, _>>()?.as_slice() {
            [only] => only.clone(),
            parts => parts.concat().into(),
        })
    }

    /// Deletes the chunks of the objects whose paths are selected.
    pub(super) fn remove(&self, is_selected: impl Fn(&Bytes) -> bool) {
        self.chunks.retain(|(path, _), _| !is_selected(path));
    }

    fn read_chunk(
        &self,
        object: &ArchiveObject,
        start: u64,
        within: Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        let key = (Bytes::copy_from_slice(&object.path), start);
        let cached = self.chunks.get_value_or_guard(&key, None);
        if let GuardResult::Value(file) = &cached {
            match read_file(file, &within) {
                Ok(content) => return Ok(content),
                Err(_) => _ = self.chunks.remove(&key),
            }
        }
        let chunk = self
            .bucket
            .read(object, start..object.bytes.min(start + CHUNK_BYTES))?;
        if let GuardResult::Guard(guard) = cached {
            match self.write(&chunk) {
                Ok(file) => _ = guard.insert(Arc::new(file)),
                Err(error) => {
                    tracing::debug!(%error, "archive: cannot cache a part of a sealed file")
                }
            }
        }
        // The caller's checksum detects a short chunk.
        Ok(Bytes::copy_from_slice(
            chunk
                .get(within.start as usize..within.end as usize)
                .unwrap_or_default(),
        ))
    }

    fn write(&self, chunk: &[u8]) -> io::Result<TempPath> {
        fs::create_dir_all(&self.directory)?;
        let mut file = NamedTempFile::with_prefix_in("chunk-", &self.directory)?;
        file.write_all(chunk)?;
        Ok(file.into_temp_path())
    }
}
