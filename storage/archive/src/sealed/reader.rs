//! Blocking, verified reads of parts of sealed files.

use std::{
    collections::BTreeMap,
    fmt::Display,
    fs::{self, File},
    io,
    ops::Range,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_proto::{GroupId, stored::ArchiveObject};

use super::{SealedPath, bucket::Bucket, cache::ChunkCache};
use crate::{Archive, ArchiveError, ArchiveOptions, archive::path_of};

/// Reads sealed files for the checkpoint store. It needs no open [`Archive`], because a node replays its log first.
pub struct SealedReader {
    /// `None` on a node without an archive.
    source: Option<Source>,
    /// The files that seemed missing or damaged, by path.
    suspects: Mutex<BTreeMap<Bytes, ArchiveObject>>,
}

enum Source {
    Directory(PathBuf),
    Bucket(ChunkCache),
}

impl SealedReader {
    /// Creates a reader. The files of a bucket are cached in `cache`, which is emptied first.
    ///
    /// # Errors
    /// Fails if the old cache cannot be deleted. It may hold data that has been erased since.
    pub fn new(
        options: Option<&ArchiveOptions>,
        cache: PathBuf,
        cache_bytes_max: u64,
    ) -> io::Result<Self> {
        if cache.try_exists()? {
            fs::read_dir(&cache)?.try_for_each(|chunk| fs::remove_file(chunk?.path()))?;
        }
        let source = options.map(|options| match options.location.directory() {
            Some(directory) => Source::Directory(directory.to_owned()),
            None => Source::Bucket(ChunkCache::new(
                Bucket::new(options.clone(), None),
                cache,
                cache_bytes_max,
            )),
        });
        Ok(Self {
            source,
            suspects: Mutex::default(),
        })
    }

    /// Creates a reader for an open archive, whose files are cached in `cache`.
    #[must_use]
    pub fn of_archive(archive: Archive, cache: PathBuf, cache_bytes_max: u64) -> Self {
        let bucket = Bucket::new(archive.options().clone(), Some(archive));
        Self {
            source: Some(Source::Bucket(ChunkCache::new(
                bucket,
                cache,
                cache_bytes_max,
            ))),
            suspects: Mutex::default(),
        }
    }

    /// Reads a range of a file. `decode` must return `None` unless the bytes match their checksum.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Missing`] or [`ArchiveError::Damaged`], or fails if the archive is unavailable.
    pub fn read<T>(
        &self,
        object: &ArchiveObject,
        range: Range<u64>,
        decode: impl Fn(Bytes) -> Option<T>,
    ) -> Result<T, ArchiveError> {
        let attempt = || match decode(self.read_unverified(object, &range)?) {
            Some(decoded) => Ok(decoded),
            None => {
                self.evict(object);
                Err(ArchiveError::damaged(
                    path_of(object)?,
                    format!("its bytes {range:?} do not match their checksum"),
                ))
            }
        };
        let read = match attempt() {
            // The damage may have been in the cache.
            Err(ArchiveError::Damaged { .. }) => attempt(),
            read => read,
        };
        if let Err(ArchiveError::Missing { .. } | ArchiveError::Damaged { .. }) = read {
            self.suspects
                .lock()
                .insert(object.path.clone(), object.clone());
        }
        read
    }

    /// Returns the files of a group that reads have found missing or damaged since the last call.
    #[must_use]
    pub fn take_suspects(&self, group: GroupId) -> Vec<ArchiveObject> {
        let (folder, mut suspects) = (SealedPath::folder(group), self.suspects.lock());
        suspects
            .extract_if(.., |path, _| path.starts_with(folder.as_bytes()))
            .map(|(_, object)| object)
            .collect()
    }

    /// Deletes the cached parts of a file.
    pub fn evict(&self, object: &ArchiveObject) {
        if let Some(Source::Bucket(cache)) = &self.source {
            cache.remove(|path| *path == object.path);
        }
    }

    /// Deletes the cached parts of a group's files, except for those in `listed`.
    pub fn evict_unlisted(&self, group: GroupId, listed: &BTreeMap<Bytes, ArchiveObject>) {
        if let Some(Source::Bucket(cache)) = &self.source {
            let folder = SealedPath::folder(group);
            cache.remove(|path| path.starts_with(folder.as_bytes()) && !listed.contains_key(path));
        }
    }

    fn read_unverified(
        &self,
        object: &ArchiveObject,
        range: &Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        let path = path_of(object)?;
        if range.end > object.bytes {
            return Err(ArchiveError::damaged(
                path,
                "a pointer refers to bytes beyond its end",
            ));
        }
        match &self.source {
            None => Err(unavailable(object, "`archive` is `none`")),
            Some(Source::Bucket(cache)) => cache.read(object, range),
            Some(Source::Directory(directory)) => {
                read_file(&directory.join(path), range).map_err(|error| match error.kind() {
                    io::ErrorKind::NotFound => ArchiveError::Missing {
                        path: path.to_owned(),
                    },
                    io::ErrorKind::UnexpectedEof => ArchiveError::damaged(path, "it is truncated"),
                    _ => unavailable(object, error),
                })
            }
        }
    }
}

pub(super) fn read_file(path: &Path, range: &Range<u64>) -> io::Result<Bytes> {
    let mut content = vec![0; (range.end - range.start) as usize];
    File::open(path)?.read_exact_at(&mut content, range.start)?;
    Ok(content.into())
}

pub(super) fn unavailable(object: &ArchiveObject, cause: impl Display) -> ArchiveError {
    ArchiveError::Unavailable {
        action: "read",
        path: String::from_utf8_lossy(&object.path).into_owned(),
        attempts: 1,
        message: cause.to_string(),
    }
}
