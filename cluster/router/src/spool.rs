//! The spool, which stores events while their group has no quorum: on this node's disk and on that of one other node.
//!
//! A file and its directory entry are synced before the events are acknowledged. The file is deleted only once its
//! events are in their log. If a file reappears after a crash, or the holder of a copy also forwards it, apply
//! deduplicates the events by id.

mod copies;
mod directory;
mod file;
mod forwarder;
mod index;
mod merge;
mod receive_time;

use std::{path::PathBuf, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{
    FutureExt as _,
    future::{BoxFuture, join_all},
};
use hashbrown::HashMap;
use parking_lot::Mutex;
use ringtail_log::Disk;
use ringtail_proto::{NodeId, UnixMillis};
use ringtail_runtime::{Backoff, Breaker, Clock, spawn_blocking};
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};

use self::{
    directory::{FileKey, SpoolDirectory},
    file::Header,
    index::SpoolIndex,
};
use crate::{RouteError, RouterOptions, SpoolLink, spool_metrics::SpoolMetrics};

pub(crate) use copies::{StoreCopyError, maintain_copies};
pub(crate) use file::SpooledEntry;
pub(crate) use forwarder::forward_spooled;
pub(crate) use index::Usage;
pub use merge::MergedSpools;

/// How long a node is skipped after it failed to store a copy.
const HOLDER_COOLDOWN: Duration = Duration::from_secs(2);
/// The number of nodes that are tried one at a time for a copy. If they fail, all others are tried at once, so that the
/// wait is bounded in a large ring. Surplus copies are removed like any other.
const SINGLE_ATTEMPTS: usize = 2;

/// The location of the spool's files.
#[derive(Clone)]
pub struct SpoolLocation {
    /// The disk.
    pub disk: Arc<dyn Disk>,
    /// The directory on the disk. Nothing else may write to it.
    pub directory: PathBuf,
}

/// Stores events while their group has no quorum.
pub(crate) struct Spool {
    node: NodeId,
    options: RouterOptions,
    clock: Arc<dyn Clock>,
    link: Arc<dyn SpoolLink>,
    directory: Arc<SpoolDirectory>,
    index: Mutex<SpoolIndex>,
    /// The circuit breakers of the nodes that were requested to store copies.
    holders: Mutex<HashMap<NodeId, Breaker>>,
    /// Signals that a file was added or that forwarding may succeed now.
    wakeup: Notify,
    stopping: watch::Sender<bool>,
    metrics: SpoolMetrics,
}

impl Spool {
    /// Opens the spool and loads the files that an earlier run left in it.
    pub(crate) async fn open(
        node: NodeId,
        options: RouterOptions,
        clock: Arc<dyn Clock>,
        link: Arc<dyn SpoolLink>,
        location: SpoolLocation,
    ) -> Result<Arc<Self>, RouteError> {
        let opening = move || SpoolDirectory::open(location.disk, &location.directory);
        let (directory, found) = blocking(opening)
            .await
            .map_err(|error| RouteError::SpoolUnusable(error.to_string()))?;
        let mut index = SpoolIndex::new(node);
        for (key, header) in found.files {
            index.reserve(key, header.file_bytes());
            index.insert(key, header);
        }
        let metrics = SpoolMetrics::new();
        for key in found.damaged {
            metrics.damaged();
            index.skip_number(key);
        }
        let spool = Self {
            node,
            options,
            clock,
            link,
            directory: Arc::new(directory),
            index: Mutex::new(index),
            holders: Mutex::default(),
            wakeup: Notify::new(),
            stopping: watch::Sender::new(false),
            metrics,
        };
        spool.update_metrics();
        Ok(Arc::new(spool))
    }

    /// Stores events. On completion they are on this node's disk, and on another node's if one is reachable.
    pub(crate) fn store(
        self: &Arc<Self>,
        entry: SpooledEntry,
    ) -> BoxFuture<'static, Result<(), RouteError>> {
        let spool = Arc::clone(self);
        async move {
            let (group, events) = (entry.group, entry.events);
            let failed = |message: String| RouteError::SpoolFailed { group, message };
            let content = encode(entry).await.map_err(failed)?;
            let header = Header::decode(&content).expect("it was just encoded");
            let key = spool.reserve_own(&header).ok_or(RouteError::SpoolFull {
                group,
                bytes_max: spool.options.spool_bytes_max,
            })?;
            let (written, holder) = futures::join!(
                spool.write(key, content.clone()),
                spool.store_remote_copy(key, content)
            );
            if let Err(error) = written {
                spool
                    .index
                    .lock()
                    .cancel_reservation(key, header.file_bytes());
                tracing::error!(%group, %error, "route: the spool could not store events");
                return Err(failed(error.to_string()));
            }
            {
                let mut index = spool.index.lock();
                index.insert(key, header);
                if let Some(holder) = holder {
                    index.set_holder(key, holder);
                }
            }
            spool.metrics.spooled(events, holder.is_some());
            spool.update_metrics();
            spool.wake();
            Ok(())
        }
        .boxed()
    }

    /// Wakes the forwarder, because there is a new file or there may be a leader again.
    pub(crate) fn wake(&self) {
        self.wakeup.notify_one();
    }

    /// Stops the background tasks.
    pub(crate) fn stop(&self) {
        self.stopping.send_replace(true);
    }

    /// Returns the number of own and adopted files that this node has yet to forward.
    pub(crate) fn files_waiting(&self) -> usize {
        self.index.lock().files_waiting()
    }

    /// Returns true if no file waits to be forwarded.
    pub(crate) fn is_drained(&self) -> bool {
        self.index.lock().is_drained()
    }

    /// Returns the receive time of the oldest file, including copies stored for other nodes.
    pub(crate) fn oldest(&self) -> Option<UnixMillis> {
        self.index.lock().oldest_of_all()
    }

    fn reserve_own(&self, header: &Header) -> Option<FileKey> {
        let RouterOptions {
            spool_files_max,
            spool_bytes_max,
            ..
        } = self.options;
        let bytes = header.file_bytes();
        let mut index = self.index.lock();
        if !index
            .own()
            .has_capacity(bytes, spool_files_max, spool_bytes_max)
        {
            self.metrics.full();
            return None;
        }
        let key = index.next_file(self.clock.now());
        index.reserve(key, bytes);
        Some(key)
    }

    async fn write(&self, key: FileKey, content: Bytes) -> std::io::Result<()> {
        let directory = Arc::clone(&self.directory);
        blocking(move || directory.write(key, &content)).await
    }

    /// Stores a copy on another node and returns that node.
    async fn store_remote_copy(&self, key: FileKey, content: Bytes) -> Option<NodeId> {
        let candidates = self.candidate_holders(key.file);
        let mut available = candidates.into_iter().filter(|peer| self.admits(*peer));
        for _ in 0..SINGLE_ATTEMPTS {
            if let Some(holder) = self.try_holder(available.next()?, key, &content).await {
                return Some(holder);
            }
        }
        let attempts: Vec<_> = available
            .map(|holder| self.try_holder(holder, key, &content))
            .collect();
        join_all(attempts).await.into_iter().flatten().next()
    }

    /// Returns the node if it has stored the copy.
    async fn try_holder(&self, holder: NodeId, key: FileKey, content: &Bytes) -> Option<NodeId> {
        let wait = Duration::from_millis(self.options.spool_copy_wait_ms_max);
        let storing = self.link.store_copy(holder, key.file, content.clone());
        let stored = timeout(wait, storing).await;
        let is_stored = matches!(stored, Ok(Ok(())));
        if let Ok(Err(error)) = stored {
            tracing::debug!(%holder, %error, "route: could not store a copy of a spool file");
        }
        let now = self.clock.elapsed();
        if let Some(breaker) = self.holders.lock().get_mut(&holder) {
            if is_stored {
                breaker.succeeded()
            } else {
                breaker.failed(now, 0.0)
            }
        }
        is_stored.then_some(holder)
    }

    /// Returns false while a node is skipped because it failed to store a copy.
    fn admits(&self, peer: NodeId) -> bool {
        let cooldown = Backoff::new(HOLDER_COOLDOWN, HOLDER_COOLDOWN);
        let mut holders = self.holders.lock();
        let breaker = holders
            .entry(peer)
            .or_insert_with(|| Breaker::new(1, cooldown, HOLDER_COOLDOWN));
        breaker.admit(self.clock.elapsed()).is_ok()
    }

    /// Returns the nodes to try as holders of a copy, rotated by file number. Nodes in other zones come first, so that
    /// the loss of a zone does not destroy both the file and its copy.
    fn candidate_holders(&self, file: u64) -> Vec<NodeId> {
        let mut peers = self.link.peers();
        peers.sort_unstable();
        let rotation = file as usize % peers.len().max(1);
        peers.rotate_left(rotation);
        peers.sort_by_key(|peer| !self.link.is_in_other_zone(*peer));
        peers
    }

    /// Removes files whose events are in their logs.
    async fn remove(&self, keys: Vec<FileKey>) {
        if keys.is_empty() {
            return;
        }
        let (directory, to_remove) = (Arc::clone(&self.directory), keys.clone());
        if let Err(error) = blocking(move || directory.remove(&to_remove)).await {
            tracing::warn!(%error, "route: spool files could not be removed and will be forwarded again");
        }
        {
            let mut index = self.index.lock();
            for key in keys {
                index.remove(key);
                index.mark_finished(key);
            }
        }
        self.update_metrics();
    }

    /// Moves a file to the `damaged` directory, from which it is not forwarded.
    async fn set_aside(&self, key: FileKey) {
        let directory = Arc::clone(&self.directory);
        if let Err(error) = blocking(move || directory.set_aside(key)).await {
            tracing::error!(%error, "route: a spool file could not be set aside");
        }
        self.index.lock().remove(key);
    }

    fn update_metrics(&self) {
        let index = self.index.lock();
        let age = index.oldest_received().map(|received| {
            let age_ms = self.clock.now().0.saturating_sub(received.0).max(0);
            Duration::from_millis(age_ms as u64)
        });
        self.metrics.set_gauges(index.own(), index.copies(), age);
    }
}

async fn encode(entry: SpooledEntry) -> Result<Bytes, String> {
    let encoding = move || {
        let bytes = receive_time::fix_event_times(entry.bytes, entry.received)?;
        Ok::<_, ringtail_proto::stored::EntryError>(SpooledEntry { bytes, ..entry }.encode())
    };
    match spawn_blocking(encoding).await {
        Ok(content) => content.map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> std::io::Result<T> {
    spawn_blocking(work).await.map_err(std::io::Error::other)?
}
