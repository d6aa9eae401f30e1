//! An object store that injects a given number of faults on demand.

use std::{
    collections::HashMap,
    fmt, io,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt, stream::BoxStream};
use ringtail_archive::object_store::{
    CopyOptions, Error, GetOptions, GetResult, GetResultPayload, ListResult, MultipartUpload,
    ObjectMeta, ObjectStore, PutMode, PutMultipartOptions, PutOptions, PutPayload, PutResult,
    Result, UploadPart, memory::InMemory, path::Path,
};

/// A fault to inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StoreFault {
    /// The operation fails with 503 and has no effect.
    Unavailable,
    /// The operation succeeds, but the response is lost.
    ResponseLost,
    /// The operation never responds.
    Hang,
    /// A write reports success but stores only half of the data.
    HalfWritten,
    /// A read returns data with a flipped bit.
    Altered,
    /// A read returns half of the data and then fails.
    TruncatedRead,
    /// The store has no free space.
    Full,
    /// The file system lacks hard links, which create-if-absent writes need.
    NoLinks,
    /// 503 for a part of an upload.
    PartRejected,
    /// The upload of a part never responds.
    PartHangs,
}

/// An in-memory object store with fault injection.
#[derive(Clone)]
pub struct FaultStore {
    inner: Arc<InMemory>,
    /// The number of upcoming operations that each fault affects.
    faults: Arc<Mutex<HashMap<StoreFault, u64>>>,
    /// Objects that lists do not show yet.
    unlisted: Arc<Mutex<Vec<Path>>>,
    lists_lag: Arc<AtomicU64>,
    writes: Arc<AtomicU64>,
    /// Writes wait while a test holds the write lock.
    gate: Arc<tokio::sync::RwLock<()>>,
    /// Reads wait while a test holds the write lock.
    read_gate: Arc<tokio::sync::RwLock<()>>,
    uploads: Arc<Uploads>,
}

/// Counters of multipart uploads.
#[derive(Default)]
struct Uploads {
    /// Neither completed nor aborted.
    open: AtomicU64,
    /// The number of parts in flight; `parts_peak` is its maximum so far.
    parts: AtomicU64,
    parts_peak: AtomicU64,
}

/// Longer than any timeout.
const HANGING: Duration = Duration::from_secs(1 << 30);
/// An operation count that makes a fault permanent.
pub const ALWAYS: u64 = u64::MAX;

impl FaultStore {
    pub fn new() -> Self {
        Self {
            inner: Arc::new(InMemory::new()),
            faults: Arc::default(),
            unlisted: Arc::default(),
            lists_lag: Arc::default(),
            writes: Arc::default(),
            gate: Arc::default(),
            read_gate: Arc::default(),
            uploads: Arc::default(),
        }
    }

    /// Returns the number of uploads that were neither completed nor aborted.
    pub fn open_uploads(&self) -> u64 {
        self.uploads.open.load(Ordering::Relaxed)
    }

    /// Returns the highest number of parts that were in flight at once.
    pub fn peak_concurrent_parts(&self) -> u64 {
        self.uploads.parts_peak.load(Ordering::Relaxed)
    }

    /// Injects the fault into the next `operations` operations that it applies to.
    pub fn set(&self, fault: StoreFault, operations: u64) {
        self.faults.lock().unwrap().insert(fault, operations);
    }

    /// Hides later writes from lists, or shows all objects again.
    pub fn set_lists_lag(&self, is_lagging: bool) {
        self.lists_lag
            .store(u64::from(is_lagging), Ordering::Relaxed);
        if !is_lagging {
            self.unlisted.lock().unwrap().clear();
        }
    }

    /// Returns the number of write attempts.
    pub fn writes(&self) -> u64 {
        self.writes.load(Ordering::Relaxed)
    }

    /// Blocks new writes until the returned guard is dropped. They are counted before they block.
    pub async fn hold_writes(&self) -> tokio::sync::OwnedRwLockWriteGuard<()> {
        self.gate.clone().write_owned().await
    }

    /// Blocks new reads until the returned guard is dropped.
    pub async fn hold_reads(&self) -> tokio::sync::OwnedRwLockWriteGuard<()> {
        self.read_gate.clone().write_owned().await
    }

    fn take_fault(&self, fault: StoreFault) -> bool {
        let mut faults = self.faults.lock().unwrap();
        match faults.get_mut(&fault) {
            None | Some(0) => false,
            Some(&mut ALWAYS) => true,
            Some(left) => {
                *left -= 1;
                true
            }
        }
    }

    /// Hides the object from lists while they lag.
    fn record_written(&self, location: &Path) {
        if self.lists_lag.load(Ordering::Relaxed) > 0 {
            self.unlisted.lock().unwrap().push(location.clone());
        }
    }

    async fn before(&self) -> Result<()> {
        if self.take_fault(StoreFault::Hang) {
            tokio::time::sleep(HANGING).await;
        }
        if self.take_fault(StoreFault::Unavailable) {
            Err(failure("503 Service Unavailable: slow down".into()))
        } else {
            Ok(())
        }
    }

    fn after(&self) -> Result<()> {
        if self.take_fault(StoreFault::ResponseLost) {
            Err(failure("connection reset by peer".into()))
        } else {
            Ok(())
        }
    }
}

fn failure(source: Box<dyn std::error::Error + Send + Sync>) -> Error {
    Error::Generic {
        store: "faulty",
        source,
    }
}

impl fmt::Debug for FaultStore {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("FaultStore")
    }
}

impl fmt::Display for FaultStore {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("FaultStore")
    }
}

#[async_trait]
impl ObjectStore for FaultStore {
    async fn put_opts(
        &self,
        location: &Path,
        payload: PutPayload,
        options: PutOptions,
    ) -> Result<PutResult> {
        self.writes.fetch_add(1, Ordering::Relaxed);
        drop(self.gate.read().await);
        self.before().await?;
        if self.take_fault(StoreFault::Full) {
            return Err(failure(io::Error::from(io::ErrorKind::StorageFull).into()));
        }
        if options.mode == PutMode::Create && self.take_fault(StoreFault::NoLinks) {
            return Err(failure(
                io::Error::from(io::ErrorKind::PermissionDenied).into(),
            ));
        }
        let mut bytes = Bytes::from(payload);
        if self.take_fault(StoreFault::HalfWritten) {
            bytes.truncate(bytes.len() / 2);
        }
        self.record_written(location);
        let put = self.inner.put_opts(location, bytes.into(), options).await?;
        self.after().map(|()| put)
    }

    async fn put_multipart_opts(
        &self,
        location: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.writes.fetch_add(1, Ordering::Relaxed);
        self.before().await?;
        let upload = self.inner.put_multipart_opts(location, options).await?;
        self.uploads.open.fetch_add(1, Ordering::Relaxed);
        Ok(Box::new(FaultyUpload {
            store: self.clone(),
            location: location.clone(),
            upload,
            is_open: true,
        }))
    }

    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        let is_head = options.head;
        drop(self.read_gate.read().await);
        self.before().await?;
        let mut result = self.inner.get_opts(location, options).await?;
        if is_head {
            return Ok(result);
        }
        if self.take_fault(StoreFault::TruncatedRead) {
            let (meta, range) = (result.meta.clone(), result.range.clone());
            let bytes = result.bytes().await?;
            let chunks = [
                Ok(bytes.slice(..bytes.len() / 2)),
                Err(failure("connection closed before message completed".into())),
            ];
            return Ok(GetResult {
                payload: GetResultPayload::Stream(futures::stream::iter(chunks).boxed()),
                meta,
                range,
                attributes: Default::default(),
            });
        }
        if self.take_fault(StoreFault::Altered) {
            let (meta, range) = (result.meta.clone(), result.range.clone());
            let mut bytes = result.bytes().await?.to_vec();
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
            let chunk = futures::stream::iter([Ok(bytes.into())]);
            result = GetResult {
                payload: GetResultPayload::Stream(chunk.boxed()),
                meta,
                range,
                attributes: Default::default(),
            };
        }
        self.after().map(|()| result)
    }

    fn delete_stream(
        &self,
        locations: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        let (store, inner) = (self.clone(), self.inner.clone());
        let locations = locations.then(move |location| {
            let store = store.clone();
            async move {
                store.before().await?;
                location
            }
        });
        inner.delete_stream(locations.boxed())
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let unlisted = self.unlisted.lock().unwrap().clone();
        let is_down = self.take_fault(StoreFault::Unavailable);
        let hanging = if self.take_fault(StoreFault::Hang) {
            HANGING
        } else {
            Duration::ZERO
        };
        self.inner
            .list(prefix)
            .filter(move |meta| {
                let is_hidden = meta
                    .as_ref()
                    .is_ok_and(|meta| unlisted.contains(&meta.location));
                std::future::ready(!is_hidden)
            })
            .map(move |meta| {
                if is_down {
                    Err(failure("503 Service Unavailable".into()))
                } else {
                    meta
                }
            })
            .then(move |meta| async move {
                if !hanging.is_zero() {
                    tokio::time::sleep(hanging).await;
                }
                meta
            })
            .boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.inner.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.inner.copy_opts(from, to, options).await
    }
}

#[derive(Debug)]
struct FaultyUpload {
    store: FaultStore,
    location: Path,
    upload: Box<dyn MultipartUpload>,
    is_open: bool,
}

impl FaultyUpload {
    fn close(&mut self) {
        self.is_open = false;
        self.store.uploads.open.fetch_sub(1, Ordering::Relaxed);
    }
}

#[async_trait]
impl MultipartUpload for FaultyUpload {
    fn put_part(&mut self, data: PutPayload) -> UploadPart {
        let store = self.store.clone();
        let part = self.upload.put_part(data);
        Box::pin(async move {
            let uploads = &store.uploads;
            let in_flight = uploads.parts.fetch_add(1, Ordering::Relaxed) + 1;
            uploads.parts_peak.fetch_max(in_flight, Ordering::Relaxed);
            // Let the other parts start.
            tokio::task::yield_now().await;
            let sent = async {
                store.before().await?;
                if store.take_fault(StoreFault::PartHangs) {
                    tokio::time::sleep(HANGING).await;
                }
                if store.take_fault(StoreFault::PartRejected) {
                    return Err(failure("503 Service Unavailable".into()));
                }
                part.await?;
                store.after()
            };
            let sent = sent.await;
            uploads.parts.fetch_sub(1, Ordering::Relaxed);
            sent
        })
    }

    async fn complete(&mut self) -> Result<PutResult> {
        self.store.before().await?;
        self.store.record_written(&self.location);
        let done = self.upload.complete().await?;
        self.close();
        self.store.after().map(|()| done)
    }

    async fn abort(&mut self) -> Result<()> {
        if !self.is_open {
            return Err(Error::NotFound {
                path: self.location.to_string(),
                source: "NoSuchUpload".into(),
            });
        }
        self.close();
        self.upload.abort().await
    }
}
