//! Prefetching of snapshot rows from another source, so that the peer need not send them.
//!
//! This is only an optimization. The peer's rows are authoritative, and it skips only those that the receiver has with
//! identical bytes. Outdated, unrelated or missing prefetched rows are therefore harmless. A slow or unresponsive
//! source is awaited no longer than the peer would need to send the rows.

use std::{
    collections::HashMap,
    io::{self, IoSlice},
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use futures::{
    FutureExt as _, StreamExt as _,
    future::{BoxFuture, Shared},
    stream::BoxStream,
};
use parking_lot::Mutex;
use ringtail_log::{Disk, DiskFile};
use ringtail_proto::GroupId;
use ringtail_runtime::spawn_blocking;
use tokio::{
    sync::Semaphore,
    task::AbortHandle,
    time::{Instant, timeout},
};

use super::{
    SnapshotPart,
    staged_file::{PartHash, parse_part, part_hash, put_row},
};
use crate::machine::MachineError;

/// The minimum size of a prefetched row. For smaller rows, exchanging the hash costs almost as much as sending the row.
const ROW_BYTES_MIN: usize = 96;
/// The maximum number of offered rows, so that their hashes fit into one message. Beyond it, the smallest rows are
/// evicted.
const ROWS_MAX: usize = 1 << 20;
/// The maximum number of groups that are prefetched concurrently.
const CONCURRENT_GROUPS_MAX: usize = 2;
/// A source that sends nothing for this long is considered unavailable.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// A source below this rate is slower than a peer. The rate applies after `STARTUP_TIMEOUT`.
const BYTES_PER_SECOND_MIN: u64 = 8 << 20;
const STARTUP_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum duration of a prefetch. The rows read so far are kept, and the peer's transfer starts.
const PREFETCH_DURATION_MAX: Duration = Duration::from_secs(300);
/// The time for which prefetching is disabled after a source failed or was too slow.
const COOLDOWN: Duration = Duration::from_secs(60);
/// The maximum time before the peer gets a response. The peer then repeats its request.
const RESPONSE_WAIT_MAX: Duration = Duration::from_secs(5);

/// A secondary source of a group's rows, which is read before a peer sends a snapshot.
pub trait SnapshotPrefetch: Send + Sync + 'static {
    /// Returns false if the source cannot contain any rows of the group.
    fn may_contain(&self, group: GroupId) -> bool;

    /// Returns keys and values in the format of a state machine's snapshot, in any order. They need not be correct or
    /// complete. The stream ends after the first error.
    fn rows(&self, group: GroupId)
    -> BoxStream<'static, Result<Vec<(Bytes, Bytes)>, MachineError>>;
}

/// The running and completed prefetches of all groups.
pub(super) struct Prefetcher {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    source: OnceLock<Arc<dyn SnapshotPrefetch>>,
    groups: Mutex<HashMap<GroupId, PrefetchTask>>,
    permits: Semaphore,
    cooldown_until: Mutex<Option<Instant>>,
}

struct PrefetchTask {
    prefetched: Shared<BoxFuture<'static, Arc<PrefetchedRows>>>,
    task: AbortHandle,
}

impl Prefetcher {
    pub(super) fn new(disk: Arc<dyn Disk>, directory: PathBuf) -> Arc<Self> {
        Arc::new(Self {
            disk,
            directory,
            source: OnceLock::new(),
            groups: Mutex::default(),
            permits: Semaphore::new(CONCURRENT_GROUPS_MAX),
            cooldown_until: Mutex::default(),
        })
    }

    /// Sets the source. Only the first call has an effect.
    pub(super) fn set_source(&self, source: Arc<dyn SnapshotPrefetch>) {
        let _ = self.source.set(source);
    }

    /// Returns a group's prefetched rows, or `None` while they are still being read.
    pub(super) async fn rows(self: &Arc<Self>, group: GroupId) -> Option<Arc<PrefetchedRows>> {
        let source = self.source.get();
        let Some(source) = source.filter(|source| source.may_contain(group)) else {
            return Some(Arc::default());
        };
        let prefetched = {
            let mut groups = self.groups.lock();
            let existing = groups
                .get(&group)
                .filter(|existing| !existing.has_finished_empty());
            match existing {
                Some(existing) => existing.prefetched.clone(),
                None if self.is_cooling_down() => return Some(Arc::default()),
                None => {
                    let started = self.begin(group, Arc::clone(source));
                    let prefetched = started.prefetched.clone();
                    groups.insert(group, started);
                    prefetched
                }
            }
        };
        timeout(RESPONSE_WAIT_MAX, prefetched).await.ok()
    }

    /// Returns a group's rows if its prefetch has finished. Cancels a prefetch that is still running.
    pub(super) fn take(&self, group: GroupId) -> Arc<PrefetchedRows> {
        let mut groups = self.groups.lock();
        let prefetched = groups
            .get(&group)
            .and_then(|existing| existing.prefetched.peek());
        let prefetched = prefetched.cloned();
        if prefetched.is_none() {
            groups.remove(&group);
        }
        prefetched.unwrap_or_default()
    }

    /// Discards a group's prefetched rows.
    pub(super) fn discard(&self, group: GroupId) {
        self.groups.lock().remove(&group);
    }

    fn begin(self: &Arc<Self>, group: GroupId, source: Arc<dyn SnapshotPrefetch>) -> PrefetchTask {
        let prefetcher = Arc::clone(self);
        let task = tokio::spawn(async move { prefetcher.prefetch(group, &*source).await });
        PrefetchTask {
            task: task.abort_handle(),
            prefetched: task
                .map(|prefetched| Arc::new(prefetched.unwrap_or_default()))
                .boxed()
                .shared(),
        }
    }

    async fn prefetch(&self, group: GroupId, source: &dyn SnapshotPrefetch) -> PrefetchedRows {
        let Ok(_permit) = self.permits.acquire().await else {
            return PrefetchedRows::default();
        };
        if self.is_cooling_down() {
            return PrefetchedRows::default();
        }
        let path = self.directory.join(format!("{group}.elsewhere"));
        let started = Instant::now();
        let (prefetched, result) = read_source(&self.disk, path, source.rows(group)).await;
        let (rows, bytes) = (prefetched.rows.len(), prefetched.bytes);
        metrics::counter!("ringtail_replicate_snapshot_elsewhere_bytes_total").increment(bytes);
        let elapsed = started.elapsed();
        match result {
            Ok(()) => {
                tracing::info!(%group, rows, bytes, ?elapsed, "prefetched snapshot rows; the peer will skip them");
            }
            Err(error) => {
                *self.cooldown_until.lock() = Some(Instant::now() + COOLDOWN);
                tracing::warn!(%group, rows, bytes, ?elapsed, %error, "snapshot prefetch stopped early; the peer will send the remaining rows");
            }
        }
        prefetched
    }

    fn is_cooling_down(&self) -> bool {
        let until = *self.cooldown_until.lock();
        until.is_some_and(|until| Instant::now() < until)
    }
}

impl PrefetchTask {
    /// Returns true if the prefetch has finished without any rows.
    fn has_finished_empty(&self) -> bool {
        let prefetched = self.prefetched.peek();
        prefetched.is_some_and(|prefetched| prefetched.rows.is_empty())
    }
}

impl Drop for PrefetchTask {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Reads the source until it ends or becomes too slow. Returns the rows and the error that stopped the read early, if
/// any.
async fn read_source(
    disk: &Arc<dyn Disk>,
    path: PathBuf,
    mut rows: BoxStream<'static, Result<Vec<(Bytes, Bytes)>, MachineError>>,
) -> (PrefetchedRows, Result<(), MachineError>) {
    let mut prefetched = PrefetchedRows::default();
    let started = Instant::now();
    loop {
        // The first batch may have to wait for a connection to be established.
        let idle_timeout = match prefetched.bytes {
            0 => STARTUP_TIMEOUT,
            _ => IDLE_TIMEOUT,
        };
        let next = timeout(idle_timeout, rows.next()).await;
        let batch = match next {
            Ok(Some(Ok(batch))) => batch,
            Ok(Some(Err(error))) => return (prefetched, Err(error)),
            Ok(None) => return (prefetched, Ok(())),
            Err(_) => {
                let message = format!("no rows received for {} s", idle_timeout.as_secs());
                return (prefetched, Err(MachineError::new(message)));
            }
        };
        let (disk, path) = (Arc::clone(disk), path.clone());
        let appended = spawn_blocking(move || {
            let appended = prefetched.append(&*disk, &path, batch);
            (prefetched, appended)
        });
        let appended = match appended.await {
            Ok((returned, appended)) => {
                prefetched = returned;
                appended.map_err(MachineError::new)
            }
            Err(error) => return (PrefetchedRows::default(), Err(MachineError::new(error))),
        };
        if appended.is_err() {
            // Drop the prefetched rows to free disk space for the peer's snapshot.
            return (PrefetchedRows::default(), appended);
        }
        if started.elapsed() > PREFETCH_DURATION_MAX {
            return (prefetched, Ok(()));
        }
        let time_budget = Duration::from_secs(prefetched.bytes / BYTES_PER_SECOND_MIN);
        if started.elapsed() > STARTUP_TIMEOUT + time_budget {
            return (
                prefetched,
                Err(MachineError::new(
                    "the prefetch source is slower than a peer",
                )),
            );
        }
    }
}

/// Rows in an unlinked file, whose space is freed when it is dropped or the process exits in any way.
#[derive(Default)]
pub(super) struct PrefetchedRows {
    file: Option<Arc<dyn DiskFile>>,
    bytes: u64,
    /// The offset and length of each row, which is stored as a single-row part.
    rows: HashMap<PartHash, (u64, u32)>,
    /// Rows shorter than this are no longer offered.
    length_min: u32,
}

impl PrefetchedRows {
    pub(super) fn hashes(&self) -> impl Iterator<Item = &PartHash> {
        self.rows.keys()
    }

    /// Returns a row as a single-row part, or `None` if the hash is unknown. Blocks.
    pub(super) fn part(&self, hash: &PartHash) -> io::Result<Option<SnapshotPart>> {
        let (Some(file), Some((offset, length))) = (&self.file, self.rows.get(hash)) else {
            return Ok(None);
        };
        let mut frame = vec![0; *length as usize];
        file.read_exact_at(&mut frame, *offset)?;
        if part_hash(&frame) == *hash {
            parse_part(frame.into()).map(Some)
        } else {
            Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "a prefetched row does not match its hash",
            ))
        }
    }

    /// Appends a batch of rows to the file. Blocks.
    fn append(
        &mut self,
        disk: &dyn Disk,
        path: &std::path::Path,
        batch: Vec<(Bytes, Bytes)>,
    ) -> io::Result<()> {
        let file = match &self.file {
            Some(file) => Arc::clone(file),
            None => {
                let file = disk.create(path)?;
                disk.remove(path)?;
                self.file.insert(file).clone()
            }
        };
        let mut bytes = BytesMut::new();
        let mut rows = Vec::with_capacity(batch.len());
        for (key, value) in &batch {
            let length = key.len() + value.len();
            if length < ROW_BYTES_MIN || length < self.length_min as usize {
                continue;
            }
            let from = bytes.len();
            put_row(&mut bytes, key, value)?;
            let row = bytes.get(from..).unwrap_or_default();
            let location = (self.bytes + from as u64, row.len() as u32);
            rows.push((part_hash(row), location));
        }
        file.write_all_at(&mut [IoSlice::new(&bytes)], self.bytes)?;
        self.bytes += bytes.len() as u64;
        self.rows.extend(rows);
        self.evict_shortest(ROWS_MAX);
        Ok(())
    }

    /// Evicts the shortest rows until at most `rows_max` remain.
    fn evict_shortest(&mut self, rows_max: usize) {
        while self.rows.len() > rows_max {
            self.length_min = self.length_min.max(ROW_BYTES_MIN as u32).saturating_mul(2);
            let length_min = self.length_min;
            self.rows.retain(|_, (_, length)| *length >= length_min);
        }
    }
}

/// Returns the hash of a row as a single-row part, or `None` if the row is too small to be prefetched.
pub(super) fn row_hash(key: &[u8], value: &[u8]) -> io::Result<Option<PartHash>> {
    if key.len() + value.len() < ROW_BYTES_MIN {
        return Ok(None);
    }
    let mut row = BytesMut::with_capacity(8 + key.len() + value.len());
    put_row(&mut row, key, value)?;
    Ok(Some(part_hash(&row)))
}

#[cfg(test)]
mod tests {
    use ringtail_log::FaultDisk;

    use super::*;

    #[test]
    fn shortest_rows_are_evicted_first() {
        let row = |length: u32| {
            let value = vec![7; length as usize - 4];
            (
                Bytes::copy_from_slice(&length.to_be_bytes()),
                Bytes::from(value),
            )
        };
        let mut prefetched = PrefetchedRows::default();
        let disk = FaultDisk::new();
        let directory = PathBuf::from("/snapshots");
        disk.create_directory(&directory).expect("a fresh disk");
        let path = directory.join("rows");
        let appended = prefetched.append(&disk, &path, (10..1_010).map(row).collect());
        appended.expect("a fresh disk");
        assert_eq!(prefetched.rows.len(), 1_010 - ROW_BYTES_MIN);
        prefetched.evict_shortest(700);
        assert!((600..=700).contains(&prefetched.rows.len()));
        let is_held = |length| {
            let (key, value) = row(length);
            let hash = row_hash(&key, &value).expect("a small row");
            let part = hash.and_then(|hash| prefetched.part(&hash).expect("a healthy disk"));
            part.map(|part| part.rows) == Some(vec![(key, value)])
        };
        assert!(!is_held(50) && !is_held(200) && is_held(1_009));
    }
}
