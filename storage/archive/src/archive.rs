//! Operations on the archive's objects: writing, verified reading, listing and deleting.

use std::{
    fmt,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt, TryStreamExt, stream};
use object_store::{ObjectStore, ObjectStoreExt, PutMode, PutOptions, PutPayload, path::Path};
use quick_cache::{Weighter, sync::Cache};
use ringtail_proto::{UnixMillis, stored::ArchiveObject};
use ringtail_runtime::boxed;
use tokio::{sync::watch, time::timeout};

use crate::{
    checked_ranges::ChecksumCache,
    cluster_file,
    error::ArchiveError,
    health::{HealthAspect, StoreHealth},
    local_files,
    location::StoreLocation,
    object_path::ObjectPath,
    object_writer::BuiltObject,
    retry::{StoreRetryPolicy, lacks_conditional_writes, with_retries},
    scan::FooterCache,
    unreadable::{UnreadableObjects, confirm_damage},
    upload::upload,
};

/// The expected number of cached objects. It is low enough to give the cache a single shard, because an object must fit
/// in one shard.
const CACHED_EXPECTED: usize = 32;

/// The additional timeout per MiB, enough for several concurrent transfers on a 5 Mbit/s link.
const TIMEOUT_MS_PER_MIB: u64 = 8_000;

/// Weighs cached objects by their size.
#[derive(Clone)]
struct SizeWeighter;

impl Weighter<Bytes, Bytes> for SizeWeighter {
    fn weight(&self, _: &Bytes, object: &Bytes) -> u64 {
        // An entry with weight zero would never be evicted.
        object.len().max(1) as u64
    }
}

/// The location and limits of an archive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveOptions {
    /// The location of the object store.
    pub location: StoreLocation,
    /// How long failed requests are retried. It must allow for several attempts that time out.
    pub retry_ms_max: u64,
    /// The timeout of one attempt. Large objects get eight more seconds per MiB.
    pub attempt_ms_max: u64,
    /// Objects of at least this size are uploaded in parts of this size. S3 requires at least 5 MiB.
    pub part_bytes_max: usize,
    /// The maximum size of an object, which is held in memory when it is read.
    pub object_bytes_max: u64,
    /// The size of the cache of verified objects in bytes.
    pub cached_bytes_max: u64,
}

impl ArchiveOptions {
    /// Returns the default options for a location.
    #[must_use]
    pub const fn new(location: StoreLocation) -> Self {
        Self {
            location,
            retry_ms_max: 120_000,
            attempt_ms_max: 20_000,
            part_bytes_max: 8 << 20,
            object_bytes_max: 512 << 20,
            cached_bytes_max: 128 << 20,
        }
    }
}

/// An open archive of this cluster.
pub struct Archive {
    store: Arc<dyn ObjectStore>,
    prefix: Path,
    /// The directory of a local archive, whose writes this crate must sync itself.
    directory: Option<PathBuf>,
    options: ArchiveOptions,
    /// Verified objects, keyed by hash so that a cached object always matches the request.
    verified_cache: Cache<Bytes, Bytes, SizeWeighter>,
    pub(crate) footers: FooterCache,
    pub(crate) checksums: ChecksumCache,
    pub(crate) unreadable: UnreadableObjects,
    health: StoreHealth,
    /// A file whose presence shows that the disk of a local archive is mounted. Unset until a cluster has claimed the
    /// location.
    mount_marker: OnceLock<PathBuf>,
}

/// An object as the store lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedObject {
    /// The path relative to the archive's prefix.
    pub path: String,
    /// The size in bytes.
    pub bytes: u64,
    /// The modification time, by the store's clock.
    pub modified: UnixMillis,
}

impl Archive {
    /// Opens the archive of a cluster, claiming the location if it is empty.
    ///
    /// # Errors
    /// Fails if the location belongs to another cluster or a newer version, or cannot be reached or written.
    #[boxed]
    pub async fn open(options: ArchiveOptions, cluster: &str) -> Result<Self, ArchiveError> {
        let (store, prefix) = options.location.connect().await?;
        let archive = Self::from_store(store, prefix, options);
        archive.claim(cluster).await?;
        archive.sweep().await?;
        Ok(archive)
    }

    /// Opens an archive that the cluster has used before.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Gone`] if the location is empty. Otherwise see [`Self::open`].
    #[boxed]
    pub async fn reopen(options: ArchiveOptions, cluster: &str) -> Result<Self, ArchiveError> {
        let (store, prefix) = options.location.connect().await?;
        let archive = Self::from_store(store, prefix, options);
        if !cluster_file::is_claimed(&archive, cluster_file::ARCHIVE_PATH, cluster).await? {
            return Err(archive.gone_error());
        }
        archive.set_mount_marker();
        archive.sweep().await?;
        Ok(archive)
    }

    /// Opens an unclaimed location, to fill it before [`Self::claim`] assigns it to a cluster. An interrupted attempt
    /// can therefore be repeated.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Claimed`] if the location has an owner, or another error if it cannot be reached.
    #[boxed]
    pub async fn open_unclaimed(options: ArchiveOptions) -> Result<Self, ArchiveError> {
        let (store, prefix) = options.location.connect().await?;
        let archive = Self::from_store(store, prefix, options);
        match archive.read(cluster_file::ARCHIVE_PATH, 0).await {
            Err(ArchiveError::Missing { .. }) => Ok(archive),
            Err(error) => Err(error),
            Ok(bytes) => Err(ArchiveError::Claimed {
                at: archive.options.location.to_string(),
                by: cluster_file::read(cluster_file::ARCHIVE_PATH, &bytes)?,
            }),
        }
    }

    /// Claims the location as the archive of a cluster.
    ///
    /// # Errors
    /// See [`Self::open`].
    #[boxed]
    pub async fn claim(&self, cluster: &str) -> Result<(), ArchiveError> {
        cluster_file::claim(self, cluster_file::ARCHIVE_PATH, cluster).await?;
        self.set_mount_marker();
        Ok(())
    }

    fn set_mount_marker(&self) {
        if let Some(directory) = &self.directory {
            let file = directory.join(cluster_file::ARCHIVE_PATH);
            self.mount_marker.get_or_init(|| file);
        }
    }

    async fn sweep(&self) -> Result<(), ArchiveError> {
        match &self.directory {
            Some(directory) => local_files::sweep(directory).await,
            None => Ok(()),
        }
    }

    /// Opens the archive on an existing store. The location in the options is only used as its name.
    ///
    /// # Errors
    /// See [`Self::open`].
    #[boxed]
    pub async fn open_store(
        store: Arc<dyn ObjectStore>,
        options: ArchiveOptions,
        cluster: &str,
    ) -> Result<Self, ArchiveError> {
        let archive = Self::from_store(store, Path::default(), options);
        archive.claim(cluster).await?;
        Ok(archive)
    }

    pub(crate) fn from_store(
        store: Arc<dyn ObjectStore>,
        prefix: Path,
        options: ArchiveOptions,
    ) -> Self {
        let verified_cache =
            Cache::with_weighter(CACHED_EXPECTED, options.cached_bytes_max, SizeWeighter);
        Self {
            store,
            prefix,
            directory: options.location.directory().map(PathBuf::from),
            options,
            verified_cache,
            footers: FooterCache::default(),
            checksums: ChecksumCache::default(),
            unreadable: UnreadableObjects::default(),
            health: StoreHealth::default(),
            mount_marker: OnceLock::new(),
        }
    }

    /// Returns the options that the archive was opened with.
    #[must_use]
    pub const fn options(&self) -> &ArchiveOptions {
        &self.options
    }

    /// Returns the objects that readers have found damaged or missing.
    #[must_use]
    pub const fn unreadable(&self) -> &UnreadableObjects {
        &self.unreadable
    }

    /// Returns a receiver of the store's current failure. It is set by the second failed attempt and cleared by the
    /// next success.
    #[must_use]
    pub fn failure(&self) -> watch::Receiver<Option<String>> {
        self.health.subscribe()
    }

    /// Checks that the store responds and still holds the cluster's archive. [`Self::failure`] reports the result.
    #[boxed]
    pub async fn check_health(&self) {
        match self.size(cluster_file::ARCHIVE_PATH).await {
            Ok(_) => self.health.record_success(HealthAspect::Presence),
            Err(ArchiveError::Missing { .. }) => drop(self.record_gone()),
            // The retry loop has already recorded the failure.
            Err(_) => {}
        }
    }

    /// Fails if the disk of a local archive is not mounted, because writes would then succeed and be lost.
    pub(crate) async fn check_mounted(&self) -> Result<(), ArchiveError> {
        let Some(landmark) = self.mount_marker.get() else {
            return Ok(());
        };
        match tokio::fs::try_exists(landmark).await {
            Ok(false) => Err(self.record_gone()),
            _ => Ok(()),
        }
    }

    fn record_gone(&self) -> ArchiveError {
        let error = self.gone_error();
        self.health
            .record_failure(HealthAspect::Presence, error.to_string());
        error
    }

    fn gone_error(&self) -> ArchiveError {
        ArchiveError::Gone {
            at: self.options.location.to_string(),
        }
    }

    /// Stores an object. The call is idempotent and safe to repeat after a failure.
    ///
    /// # Errors
    /// Fails if the store stays unavailable, rejects the write or is full. The object may exist after
    /// [`ArchiveError::Unavailable`], but it is not read unless a log entry references it.
    #[boxed]
    pub async fn put(&self, built: &BuiltObject) -> Result<(), ArchiveError> {
        self.write_object(&built.object, &built.bytes).await
    }

    async fn write_object(
        &self,
        object: &ArchiveObject,
        content: &Bytes,
    ) -> Result<(), ArchiveError> {
        check(object, content)?;
        self.write(path_of(object)?, content).await?;
        self.record_intact(object, content);
        Ok(())
    }

    fn record_intact(&self, object: &ArchiveObject, content: &[u8]) {
        self.checksums.insert(object, content);
        self.unreadable.remove(object);
    }

    /// Reads an object and verifies it against the manifest.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Missing`] or [`ArchiveError::Damaged`], or fails if the store stays unavailable.
    #[boxed]
    pub async fn get(&self, object: &ArchiveObject) -> Result<Bytes, ArchiveError> {
        let read = confirm_damage(|| self.read_verified(object)).await;
        read.inspect(|content| self.record_intact(object, content))
            .inspect_err(|error| self.unreadable.record(object, error))
    }

    async fn read_verified(&self, object: &ArchiveObject) -> Result<Bytes, ArchiveError> {
        let path = path_of(object)?;
        self.check_size(path, object.bytes)?;
        let bytes = self.read(path, object.bytes).await?;
        check(object, &bytes)?;
        Ok(bytes)
    }

    /// Reads an object that no manifest references, and verifies it against the hash in its path. The returned
    /// descriptor has no spans.
    ///
    /// # Errors
    /// See [`Self::get`].
    #[boxed]
    pub async fn get_unreferenced(
        &self,
        path: &ObjectPath,
    ) -> Result<(ArchiveObject, Bytes), ArchiveError> {
        let text = path.to_string();
        // The timeout depends on the size.
        let size = self.size(&text).await?;
        self.check_size(&text, size)?;
        let bytes = self.read(&text, size).await?;
        let hash = blake3::hash(&bytes);
        if !hash.as_bytes().starts_with(&path.hash) {
            return Err(ArchiveError::damaged(&text, "its hash does not match"));
        }
        let object = ArchiveObject {
            path: text.into(),
            hash: Bytes::copy_from_slice(hash.as_bytes()),
            bytes: bytes.len() as u64,
            table: path.table.to_stored() as i32,
            ..ArchiveObject::default()
        };
        Ok((object, bytes))
    }

    /// Like [`Self::get`], but cached, for objects that are read repeatedly.
    pub(crate) async fn get_cached(&self, object: &ArchiveObject) -> Result<Bytes, ArchiveError> {
        if let Some(bytes) = self.verified_cache.get(&object.hash) {
            return Ok(bytes);
        }
        let bytes = self.get(object).await?;
        self.verified_cache
            .insert(object.hash.clone(), bytes.clone());
        Ok(bytes)
    }

    /// Returns true if an object with this path and size exists. Only [`Self::get`] verifies its content.
    ///
    /// # Errors
    /// Fails if the store stays unavailable.
    #[boxed]
    pub async fn contains(&self, object: &ArchiveObject) -> Result<bool, ArchiveError> {
        match self.size(path_of(object)?).await {
            Ok(bytes) => Ok(bytes == object.bytes),
            Err(ArchiveError::Missing { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Stores an object from a byte stream, after verifying it against the manifest.
    ///
    /// # Errors
    /// See [`Self::put`]. Returns [`ArchiveError::Damaged`] if the stream fails or its content does not match.
    pub async fn copy_in<Error: fmt::Display>(
        &self,
        object: &ArchiveObject,
        bytes: impl Stream<Item = Result<Bytes, Error>>,
    ) -> Result<(), ArchiveError> {
        let path = path_of(object)?;
        self.check_size(path, object.bytes)?;
        let mut chunks = std::pin::pin!(bytes);
        let mut content = BytesMut::with_capacity(object.bytes as usize);
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.map_err(|error| ArchiveError::damaged(path, error))?;
            if (content.len() + chunk.len()) as u64 > object.bytes {
                return Err(ArchiveError::damaged(
                    path,
                    "more bytes were received than expected",
                ));
            }
            content.extend_from_slice(&chunk);
        }
        self.write_object(object, &content.freeze()).await
    }

    /// Deletes the object at a path below the archive's prefix. A missing object is not an error.
    ///
    /// # Errors
    /// Fails if the store stays unavailable or rejects the request.
    #[boxed]
    pub async fn delete(&self, path: &str) -> Result<(), ArchiveError> {
        self.check_mounted().await?;
        let full = self.full_path(path);
        let attempt = || self.store.delete(&full);
        match self.request(0, "delete", path, attempt).await {
            Err(ArchiveError::Missing { .. }) => Ok(()),
            other => other,
        }
    }

    /// Lists all objects below a folder (`v1` for the whole archive) in arbitrary order. A store may omit recently
    /// written objects, so an unlisted object may still exist.
    pub fn list(&self, folder: &str) -> impl Stream<Item = Result<ListedObject, ArchiveError>> {
        let prefix = self.prefix.clone();
        let folder_name = folder.to_owned();
        let list_timeout = Duration::from_millis(self.options.attempt_ms_max);
        let listed = self.store.list(Some(&self.full_path(folder)));
        stream::unfold(Some(listed), move |listed| async move {
            let mut listed = listed?;
            match timeout(list_timeout, listed.next()).await {
                Ok(object) => Some((object?, Some(listed))),
                Err(_) => {
                    let source = format!("no response within {list_timeout:?}").into();
                    let store = "archive";
                    Some((Err(object_store::Error::Generic { store, source }), None))
                }
            }
        })
        .map_err(move |error| ArchiveError::Unavailable {
            action: "list",
            path: folder_name.clone(),
            attempts: 1,
            message: error.to_string(),
        })
        .map_ok(move |meta| ListedObject {
            path: relative_path(&prefix, &meta.location),
            bytes: meta.size,
            modified: UnixMillis(meta.last_modified.timestamp_millis()),
        })
    }

    /// Writes an object unless it already exists.
    pub(crate) async fn create(&self, path: &str, bytes: Bytes) -> Result<(), ArchiveError> {
        let full = self.full_path(path);
        let attempt = || async {
            let create = PutOptions::from(PutMode::Create);
            let payload = PutPayload::from_bytes(bytes.clone());
            match self.store.put_opts(&full, payload, create).await {
                Ok(_)
                | Err(
                    object_store::Error::AlreadyExists { .. }
                    | object_store::Error::Precondition { .. },
                ) => Ok(()),
                // Without conditional writes, callers must read the object back to detect a race.
                Err(error) if lacks_conditional_writes(&error) => {
                    let payload = PutPayload::from_bytes(bytes.clone());
                    self.store.put(&full, payload).await.map(|_| ())
                }
                Err(error) => Err(error),
            }
        };
        self.request(0, "write", path, attempt).await?;
        self.make_durable(&full).await
    }

    pub(crate) async fn write(&self, path: &str, bytes: &Bytes) -> Result<(), ArchiveError> {
        let size = bytes.len() as u64;
        self.check_size(path, size)?;
        self.check_mounted().await?;
        let full = self.full_path(path);
        let attempt = || async {
            if bytes.len() < self.options.part_bytes_max {
                let payload = PutPayload::from_bytes(bytes.clone());
                self.store.put(&full, payload).await?;
            } else {
                upload(&*self.store, &full, bytes, self.options.part_bytes_max).await?;
            }
            // Detect a truncated upload now, while the bytes are still available for a retry.
            let found = self.store.head(&full).await?.size;
            if found == size {
                Ok(())
            } else {
                Err(object_store::Error::Generic {
                    store: "archive",
                    source: format!("{found} of {size} bytes arrived").into(),
                })
            }
        };
        self.request(size, "write", path, attempt).await?;
        self.make_durable(&full).await
    }

    async fn make_durable(&self, full: &Path) -> Result<(), ArchiveError> {
        match &self.directory {
            None => Ok(()),
            Some(directory) => local_files::sync(directory, full).await,
        }
    }

    /// Reads the object at a path, or fails if it is larger than `expected`. With 0, only the general size limit
    /// applies.
    pub(crate) async fn read(&self, path: &str, expected: u64) -> Result<Bytes, ArchiveError> {
        let full = self.full_path(path);
        let limit = match expected {
            0 => self.options.object_bytes_max,
            expected => expected,
        };
        let attempt = || async {
            let found = self.store.get(&full).await?;
            let size = found.meta.size;
            if size <= limit {
                Ok(Ok(local_files::content(found).await?))
            } else {
                Ok(Err(size))
            }
        };
        self.request(expected, "read", path, attempt)
            .await?
            .map_err(|size| ArchiveError::wrong_size(path, size, limit))
    }

    /// Reads ranges of an object without verifying them. Only `checked_ranges` may use the result.
    pub(crate) async fn read_unverified(
        &self,
        object: &ArchiveObject,
        ranges: &[std::ops::Range<u64>],
    ) -> Result<Vec<Bytes>, ArchiveError> {
        let path = path_of(object)?;
        let full = self.full_path(path);
        let bytes = ranges.iter().map(|range| range.end - range.start).sum();
        let attempt = || async {
            let error = match self.store.get_ranges(&full, ranges).await {
                Ok(contents) => return Ok(Ok(contents)),
                Err(error) => error,
            };
            // A range beyond the end of a truncated object looks like a transient failure.
            match self.store.head(&full).await {
                Ok(found) if found.size != object.bytes => Ok(Err(found.size)),
                _ => Err(error),
            }
        };
        let read = self.request(bytes, "read", path, attempt).await?;
        read.map_err(|size| ArchiveError::wrong_size(path, size, object.bytes))
    }

    pub(crate) async fn size(&self, path: &str) -> Result<u64, ArchiveError> {
        let full = self.full_path(path);
        let attempt = || async { Ok(self.store.head(&full).await?.size) };
        self.request(0, "stat", path, attempt).await
    }

    /// Runs a store request with retries and a timeout suited to a transfer of `bytes`.
    async fn request<T, Attempt>(
        &self,
        bytes: u64,
        action: &'static str,
        path: &str,
        attempt: impl Fn() -> Attempt,
    ) -> Result<T, ArchiveError>
    where
        Attempt: Future<Output = object_store::Result<T>>,
    {
        with_retries(
            self.retry_policy(bytes),
            &self.health,
            action,
            path,
            attempt,
        )
        .await
    }

    fn check_size(&self, path: &str, bytes: u64) -> Result<(), ArchiveError> {
        let bytes_max = self.options.object_bytes_max;
        if bytes <= bytes_max {
            Ok(())
        } else {
            Err(ArchiveError::TooLarge {
                path: path.to_owned(),
                bytes,
                bytes_max,
            })
        }
    }

    const fn retry_policy(&self, bytes: u64) -> StoreRetryPolicy {
        StoreRetryPolicy {
            retry_ms_max: self.options.retry_ms_max,
            attempt_ms_max: self.options.attempt_ms_max + (bytes >> 20) * TIMEOUT_MS_PER_MIB,
        }
    }

    fn full_path(&self, path: &str) -> Path {
        self.prefix
            .parts()
            .chain(Path::from(path).parts())
            .collect()
    }
}

impl fmt::Debug for Archive {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Archive({})", self.options.location)
    }
}

fn relative_path(prefix: &Path, location: &Path) -> String {
    let parts: Option<Path> = location.prefix_match(prefix).map(Iterator::collect);
    parts.unwrap_or_else(|| location.clone()).to_string()
}

pub(crate) fn path_of(object: &ArchiveObject) -> Result<&str, ArchiveError> {
    std::str::from_utf8(&object.path)
        .map_err(|error| ArchiveError::damaged(&String::from_utf8_lossy(&object.path), error))
}

/// Verifies the size and hash of an object against the manifest.
fn check(object: &ArchiveObject, bytes: &[u8]) -> Result<(), ArchiveError> {
    let path = path_of(object)?;
    if bytes.len() as u64 != object.bytes {
        return Err(ArchiveError::wrong_size(
            path,
            bytes.len() as u64,
            object.bytes,
        ));
    }
    if blake3::hash(bytes).as_bytes().as_slice() != object.hash.as_ref() {
        return Err(ArchiveError::damaged(path, "its hash does not match"));
    }
    Ok(())
}
