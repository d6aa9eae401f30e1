//! Objects in the store: put, got back and checked, listed, deleted.

use std::{
    fmt,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt, TryStreamExt, stream};
use object_store::{
    GetOptions, GetRange, ObjectStore, ObjectStoreExt, PutMode, PutOptions, PutPayload, path::Path,
};
use quick_cache::{Weighter, sync::Cache};
use ringtail_proto::{UnixMillis, stored::ArchiveObject};
use ringtail_runtime::boxed;
use tokio::{sync::watch, time::timeout};

use crate::{
    cluster_file,
    contact::{Concern, Contact},
    error::ArchiveError,
    local_files,
    location::Location,
    object_path::ObjectPath,
    object_writer::BuiltObject,
    retry::{Patience, knows_no_conditions, with_retries},
    scan::Footers,
    upload::upload,
};

/// So few that the cache is of one part: an object may be as large as a part.
const CACHED_EXPECTED: usize = 32;

/// A MiB may take so long: several objects at once share a line of 5 Mbit/s.
const MIB_MS_MAX: u64 = 8_000;

/// The weight of a cached object.
#[derive(Clone)]
struct Length;

impl Weighter<Bytes, Bytes> for Length {
    fn weight(&self, _: &Bytes, object: &Bytes) -> u64 {
        // What weighs nothing would stay for ever.
        object.len().max(1) as u64
    }
}

/// Where the archive is, and its limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveOptions {
    /// Where it is.
    pub location: Location,
    /// How long a failing store is tried again: several attempts that hang have to fit.
    pub retry_ms_max: u64,
    /// An attempt that takes longer counts as failed; large objects have eight seconds more for each MiB.
    pub attempt_ms_max: u64,
    /// Objects from this size on are uploaded in parts of this size. S3 wants at least 5 MiB.
    pub part_bytes_max: usize,
    /// No object may be larger: it is held in memory when it is read.
    pub object_bytes_max: u64,
    /// Objects that were read and checked are kept up to this many bytes.
    pub cached_bytes_max: u64,
}

impl ArchiveOptions {
    /// The defaults for a location.
    #[must_use]
    pub const fn new(location: Location) -> Self {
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
    /// Set when writes have to be made durable by us.
    directory: Option<PathBuf>,
    options: ArchiveOptions,
    /// By hash: what is cached cannot be anything else than what was asked for.
    checked: Cache<Bytes, Bytes, Length>,
    pub(crate) footers: Footers,
    contact: Contact,
    /// A file that is there as long as the disk of a local archive is; none before the place is a cluster's.
    landmark: OnceLock<PathBuf>,
}

/// An object as the store lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedObject {
    /// Below the archive's prefix.
    pub path: String,
    /// Its size.
    pub bytes: u64,
    /// When it was written, by the store's clock.
    pub modified: UnixMillis,
}

impl Archive {
    /// Opens the archive of a cluster; an empty place becomes its archive.
    ///
    /// # Errors
    /// When the place is another cluster's archive or a newer version's, or when it cannot be reached or written.
    #[boxed]
    pub async fn open(options: ArchiveOptions, cluster: &str) -> Result<Self, ArchiveError> {
        let (store, prefix) = options.location.connect().await?;
        let archive = Self::over(store, prefix, options);
        archive.claim(cluster).await?;
        archive.sweep().await?;
        Ok(archive)
    }

    /// Opens what has been the cluster's archive before.
    ///
    /// # Errors
    /// [`ArchiveError::Gone`] when nothing is there, and as [`Self::open`].
    #[boxed]
    pub async fn reopen(options: ArchiveOptions, cluster: &str) -> Result<Self, ArchiveError> {
        let (store, prefix) = options.location.connect().await?;
        let archive = Self::over(store, prefix, options);
        if !cluster_file::is_claimed(&archive, cluster_file::OF_ARCHIVE, cluster).await? {
            return Err(archive.gone());
        }
        archive.note_landmark();
        archive.sweep().await?;
        Ok(archive)
    }

    /// Opens a place that is nobody's, to fill it before [`Self::claim`] makes it a cluster's archive: who gives up on the
    /// way may begin again.
    ///
    /// # Errors
    /// [`ArchiveError::Claimed`] when it is somebody's, or when it cannot be reached.
    #[boxed]
    pub async fn open_unclaimed(options: ArchiveOptions) -> Result<Self, ArchiveError> {
        let (store, prefix) = options.location.connect().await?;
        let archive = Self::over(store, prefix, options);
        match archive.read(cluster_file::OF_ARCHIVE, 0).await {
            Err(ArchiveError::Missing { .. }) => Ok(archive),
            Err(error) => Err(error),
            Ok(bytes) => Err(ArchiveError::Claimed {
                at: archive.options.location.to_string(),
                by: cluster_file::read(cluster_file::OF_ARCHIVE, &bytes)?,
            }),
        }
    }

    /// Makes it the archive of a cluster.
    ///
    /// # Errors
    /// As [`Self::open`].
    #[boxed]
    pub async fn claim(&self, cluster: &str) -> Result<(), ArchiveError> {
        cluster_file::claim(self, cluster_file::OF_ARCHIVE, cluster).await?;
        self.note_landmark();
        Ok(())
    }

    fn note_landmark(&self) {
        if let Some(directory) = &self.directory {
            let file = directory.join(cluster_file::OF_ARCHIVE);
            self.landmark.get_or_init(|| file);
        }
    }

    async fn sweep(&self) -> Result<(), ArchiveError> {
        match &self.directory {
            Some(directory) => local_files::sweep(directory).await,
            None => Ok(()),
        }
    }

    /// Opens it over a store that exists already; the options' location then only names it.
    ///
    /// # Errors
    /// As [`Self::open`].
    #[boxed]
    pub async fn open_store(
        store: Arc<dyn ObjectStore>,
        options: ArchiveOptions,
        cluster: &str,
    ) -> Result<Self, ArchiveError> {
        let archive = Self::over(store, Path::default(), options);
        archive.claim(cluster).await?;
        Ok(archive)
    }

    pub(crate) fn over(store: Arc<dyn ObjectStore>, prefix: Path, options: ArchiveOptions) -> Self {
        let checked = Cache::with_weighter(CACHED_EXPECTED, options.cached_bytes_max, Length);
        Self {
            store,
            prefix,
            directory: options.location.directory().map(PathBuf::from),
            options,
            checked,
            footers: Footers::default(),
            contact: Contact::default(),
            landmark: OnceLock::new(),
        }
    }

    /// What it was opened with.
    #[must_use]
    pub const fn options(&self) -> &ArchiveOptions {
        &self.options
    }

    /// Why the store does not do what it is asked: told with the second attempt that fails, none again as soon as one works.
    #[must_use]
    pub fn failure(&self) -> watch::Receiver<Option<String>> {
        self.contact.follow()
    }

    /// Looks whether the store answers and still is the cluster's archive; [`Self::failure`] tells.
    #[boxed]
    pub async fn look(&self) {
        match self.size(cluster_file::OF_ARCHIVE).await {
            Ok(_) => self.contact.renew(Concern::Place),
            Err(ArchiveError::Missing { .. }) => drop(self.lose_place()),
            // Noted already.
            Err(_) => {}
        }
    }

    /// Where a disk should be mounted and is not, everything could be written and nothing would stay.
    pub(crate) async fn check_place(&self) -> Result<(), ArchiveError> {
        let Some(landmark) = self.landmark.get() else {
            return Ok(());
        };
        match tokio::fs::try_exists(landmark).await {
            Ok(false) => Err(self.lose_place()),
            _ => Ok(()),
        }
    }

    fn lose_place(&self) -> ArchiveError {
        let error = self.gone();
        self.contact.lose(Concern::Place, error.to_string());
        error
    }

    fn gone(&self) -> ArchiveError {
        ArchiveError::Gone {
            at: self.options.location.to_string(),
        }
    }

    /// Stores an object. Doing it again, or after a failure, is harmless.
    ///
    /// # Errors
    /// When the store stays unavailable, refuses, or is full. The object may be there after [`ArchiveError::Unavailable`];
    /// nobody reads it unless a log entry names it.
    #[boxed]
    pub async fn put(&self, built: &BuiltObject) -> Result<(), ArchiveError> {
        let path = path_of(&built.object)?;
        check(&built.object, &built.bytes)?;
        self.write(path, &built.bytes).await
    }

    /// The bytes of an object, which are those that the manifest means.
    ///
    /// # Errors
    /// [`ArchiveError::Missing`], [`ArchiveError::Damaged`], or when the store stays unavailable.
    #[boxed]
    pub async fn get(&self, object: &ArchiveObject) -> Result<Bytes, ArchiveError> {
        let path = path_of(object)?;
        self.check_size(path, object.bytes)?;
        let bytes = self.read(path, object.bytes).await?;
        if let Err(first) = check(object, &bytes) {
            tracing::warn!(%first, "an object is not what it should be, reading it again");
            let bytes = self.read(path, object.bytes).await?;
            check(object, &bytes)?;
            return Ok(bytes);
        }
        Ok(bytes)
    }

    /// An object that no manifest names, by what its path says of its bytes. Its spans are not told.
    ///
    /// # Errors
    /// As [`Self::get`].
    #[boxed]
    pub async fn get_unnamed(
        &self,
        path: &ObjectPath,
    ) -> Result<(ArchiveObject, Bytes), ArchiveError> {
        let text = path.to_string();
        // How long it may take depends on its size.
        let size = self.size(&text).await?;
        self.check_size(&text, size)?;
        let bytes = self.read(&text, size).await?;
        let hash = blake3::hash(&bytes);
        if !hash.as_bytes().starts_with(&path.hash) {
            return Err(ArchiveError::damaged(&text, "its hash is another"));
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

    /// [`Self::get`] for readers that come back to the same objects.
    pub(crate) async fn get_cached(&self, object: &ArchiveObject) -> Result<Bytes, ArchiveError> {
        if let Some(bytes) = self.checked.get(&object.hash) {
            return Ok(bytes);
        }
        let bytes = self.get(object).await?;
        self.checked.insert(object.hash.clone(), bytes.clone());
        Ok(bytes)
    }

    /// True when an object of this path and size is there. Only [`Self::get`] knows whether its bytes are right.
    ///
    /// # Errors
    /// When the store stays unavailable.
    #[boxed]
    pub async fn holds(&self, object: &ArchiveObject) -> Result<bool, ArchiveError> {
        match self.size(path_of(object)?).await {
            Ok(bytes) => Ok(bytes == object.bytes),
            Err(ArchiveError::Missing { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Stores an object whose bytes come from elsewhere, if they are the ones that the manifest means.
    ///
    /// # Errors
    /// As [`Self::put`]; [`ArchiveError::Damaged`] when the stream breaks off or brings other bytes.
    pub async fn copy_in<Error: fmt::Display>(
        &self,
        object: &ArchiveObject,
        bytes: impl Stream<Item = Result<Bytes, Error>>,
    ) -> Result<(), ArchiveError> {
        let path = path_of(object)?;
        self.check_size(path, object.bytes)?;
        let mut pieces = std::pin::pin!(bytes);
        let mut whole = BytesMut::with_capacity(object.bytes as usize);
        while let Some(piece) = pieces.next().await {
            let piece = piece.map_err(|error| ArchiveError::damaged(path, error))?;
            if (whole.len() + piece.len()) as u64 > object.bytes {
                return Err(ArchiveError::damaged(path, "more bytes came than it has"));
            }
            whole.extend_from_slice(&piece);
        }
        let whole = whole.freeze();
        check(object, &whole)?;
        self.write(path, &whole).await
    }

    /// Deletes what is at a path below the archive's prefix; nothing there is as good.
    ///
    /// # Errors
    /// When the store stays unavailable or refuses.
    #[boxed]
    pub async fn delete(&self, path: &str) -> Result<(), ArchiveError> {
        self.check_place().await?;
        let full = self.full(path);
        let attempt = || self.store.delete(&full);
        match self.ask(0, "delete", path, attempt).await {
            Err(ArchiveError::Missing { .. }) => Ok(()),
            other => other,
        }
    }

    /// All objects below a folder, `v1` for all of the archive, in no order. A store may yet leave out what was written
    /// a moment ago: absence from a list proves nothing.
    pub fn list(&self, folder: &str) -> impl Stream<Item = Result<ListedObject, ArchiveError>> {
        let prefix = self.prefix.clone();
        let asked = folder.to_owned();
        let patience = Duration::from_millis(self.options.attempt_ms_max);
        let listed = self.store.list(Some(&self.full(folder)));
        stream::unfold(Some(listed), move |listed| async move {
            let mut listed = listed?;
            match timeout(patience, listed.next()).await {
                Ok(object) => Some((object?, Some(listed))),
                Err(_) => {
                    let source = format!("no answer within {patience:?}").into();
                    let store = "archive";
                    Some((Err(object_store::Error::Generic { store, source }), None))
                }
            }
        })
        .map_err(move |error| ArchiveError::Unavailable {
            doing: "list",
            path: asked.clone(),
            attempts: 1,
            message: error.to_string(),
        })
        .map_ok(move |meta| ListedObject {
            path: below(&prefix, &meta.location),
            bytes: meta.size,
            modified: UnixMillis(meta.last_modified.timestamp_millis()),
        })
    }

    /// Writes what is not there yet; what is there stays.
    pub(crate) async fn create(&self, path: &str, bytes: Bytes) -> Result<(), ArchiveError> {
        let full = self.full(path);
        let attempt = || async {
            let create = PutOptions::from(PutMode::Create);
            let payload = PutPayload::from_bytes(bytes.clone());
            match self.store.put_opts(&full, payload, create).await {
                Ok(_)
                | Err(
                    object_store::Error::AlreadyExists { .. }
                    | object_store::Error::Precondition { .. },
                ) => Ok(()),
                // Whoever cares has to read what is there in the end.
                Err(error) if knows_no_conditions(&error) => {
                    let payload = PutPayload::from_bytes(bytes.clone());
                    self.store.put(&full, payload).await.map(|_| ())
                }
                Err(error) => Err(error),
            }
        };
        self.ask(0, "write", path, attempt).await?;
        self.make_durable(&full).await
    }

    pub(crate) async fn write(&self, path: &str, bytes: &Bytes) -> Result<(), ArchiveError> {
        let size = bytes.len() as u64;
        self.check_size(path, size)?;
        self.check_place().await?;
        let full = self.full(path);
        let attempt = || async {
            match bytes.len() < self.options.part_bytes_max {
                true => {
                    let payload = PutPayload::from_bytes(bytes.clone());
                    self.store.put(&full, payload).await?;
                }
                false => {
                    upload(&*self.store, &full, bytes, self.options.part_bytes_max).await?;
                }
            }
            // A store that lost the end of an upload says so here, while we still have the bytes.
            let found = self.store.head(&full).await?.size;
            match found == size {
                true => Ok(()),
                false => Err(object_store::Error::Generic {
                    store: "archive",
                    source: format!("{found} of {size} bytes arrived").into(),
                }),
            }
        };
        self.ask(size, "write", path, attempt).await?;
        self.make_durable(&full).await
    }

    async fn make_durable(&self, full: &Path) -> Result<(), ArchiveError> {
        match &self.directory {
            None => Ok(()),
            Some(directory) => local_files::sync(directory, full).await,
        }
    }

    /// The bytes at a path; what is larger than expected is not read. 0 expects nothing.
    pub(crate) async fn read(&self, path: &str, expected: u64) -> Result<Bytes, ArchiveError> {
        let full = self.full(path);
        let limit = match expected {
            0 => self.options.object_bytes_max,
            expected => expected,
        };
        let attempt = || async {
            let found = self.store.get(&full).await?;
            let size = found.meta.size;
            match size <= limit {
                true => Ok(Ok(found.bytes().await?)),
                false => Ok(Err(size)),
            }
        };
        self.ask(expected, "read", path, attempt)
            .await?
            .map_err(|size| {
                ArchiveError::damaged(path, format!("it has {size} bytes instead of {limit}"))
            })
    }

    /// The last bytes of an object, not checked: who reads them learns where to look, and nothing that counts.
    pub(crate) async fn read_end(
        &self,
        object: &ArchiveObject,
        bytes: u64,
    ) -> Result<Bytes, ArchiveError> {
        let path = path_of(object)?;
        let full = self.full(path);
        let end = GetOptions::new().with_range(Some(GetRange::Suffix(bytes)));
        let attempt = || async { self.store.get_opts(&full, end.clone()).await?.bytes().await };
        self.ask(bytes, "read", path, attempt).await
    }

    /// Parts of an object, not checked.
    pub(crate) async fn read_ranges(
        &self,
        path: &str,
        ranges: &[std::ops::Range<u64>],
    ) -> Result<Vec<Bytes>, ArchiveError> {
        let full = self.full(path);
        let bytes = ranges.iter().map(|range| range.end - range.start).sum();
        let attempt = || self.store.get_ranges(&full, ranges);
        self.ask(bytes, "read", path, attempt).await
    }

    pub(crate) async fn size(&self, path: &str) -> Result<u64, ArchiveError> {
        let full = self.full(path);
        let attempt = || async { Ok(self.store.head(&full).await?.size) };
        self.ask(0, "look at", path, attempt).await
    }

    /// Asks the store for something that takes as long as so many bytes.
    async fn ask<T, Attempt>(
        &self,
        bytes: u64,
        doing: &'static str,
        path: &str,
        attempt: impl Fn() -> Attempt,
    ) -> Result<T, ArchiveError>
    where
        Attempt: Future<Output = object_store::Result<T>>,
    {
        with_retries(self.patience(bytes), &self.contact, doing, path, attempt).await
    }

    fn check_size(&self, path: &str, bytes: u64) -> Result<(), ArchiveError> {
        let bytes_max = self.options.object_bytes_max;
        match bytes <= bytes_max {
            true => Ok(()),
            false => Err(ArchiveError::TooLarge {
                path: path.to_owned(),
                bytes,
                bytes_max,
            }),
        }
    }

    const fn patience(&self, bytes: u64) -> Patience {
        Patience {
            retry_ms_max: self.options.retry_ms_max,
            attempt_ms_max: self.options.attempt_ms_max + (bytes >> 20) * MIB_MS_MAX,
        }
    }

    fn full(&self, path: &str) -> Path {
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

fn below(prefix: &Path, location: &Path) -> String {
    let parts: Option<Path> = location.prefix_match(prefix).map(Iterator::collect);
    parts.unwrap_or_else(|| location.clone()).to_string()
}

pub(crate) fn path_of(object: &ArchiveObject) -> Result<&str, ArchiveError> {
    std::str::from_utf8(&object.path)
        .map_err(|error| ArchiveError::damaged(&String::from_utf8_lossy(&object.path), error))
}

/// Compares bytes with what the manifest says of them.
fn check(object: &ArchiveObject, bytes: &[u8]) -> Result<(), ArchiveError> {
    let path = path_of(object)?;
    if bytes.len() as u64 != object.bytes {
        let what = format!("it has {} bytes instead of {}", bytes.len(), object.bytes);
        return Err(ArchiveError::damaged(path, what));
    }
    if blake3::hash(bytes).as_bytes().as_slice() != object.hash.as_ref() {
        return Err(ArchiveError::damaged(path, "its hash is another"));
    }
    Ok(())
}
