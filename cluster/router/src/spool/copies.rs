//! Copies of other nodes' spool files.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use hashbrown::HashMap;
use ringtail_proto::NodeId;
use tokio::time::{Instant, sleep};

use super::{
    Spool, SpooledEntry,
    directory::FileKey,
    file::{FileError, Header},
    index::OwnFileState,
};
use crate::SpoolFileStates;

/// The maximum number of files in one request to an owner.
const FILES_PER_POLL_MAX: usize = 1_000;
/// The maximum interval between two polls of an owner.
const POLL_SECONDS_MAX: u64 = 15;

/// The reason why a copy was not stored.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreCopyError {
    #[error("the copy is damaged: {0}")]
    Damaged(#[from] FileError),
    #[error("the file belongs to this node")]
    OwnFile,
    #[error("another file has this number")]
    NumberInUse,
    #[error("the stored copies have reached the limit of {bytes_max} bytes")]
    Full { bytes_max: u64 },
    #[error("the copy could not be written: {0}")]
    Disk(#[from] std::io::Error),
}

impl Spool {
    /// Stores a copy for its owner and completes when it is on disk. The write runs to completion even if the owner
    /// disconnects, so that the reservation is always used or released.
    pub(crate) async fn store_copy(
        self: &Arc<Self>,
        owner: NodeId,
        file: u64,
        content: Bytes,
    ) -> Result<(), StoreCopyError> {
        let spool = Arc::clone(self);
        let storing = async move { spool.write_copy(owner, file, content).await };
        let stored = tokio::spawn(storing).await;
        stored.unwrap_or_else(|error| Err(std::io::Error::other(error).into()))
    }

    async fn write_copy(
        &self,
        owner: NodeId,
        file: u64,
        content: Bytes,
    ) -> Result<(), StoreCopyError> {
        let key = FileKey { owner, file };
        if owner == self.node {
            return Err(StoreCopyError::OwnFile);
        }
        SpooledEntry::decode(&content)?;
        let header = Header::decode(&content)?;
        let bytes = header.file_bytes();
        let (files_max, bytes_max) = (
            self.options.spool_files_max,
            self.options.spool_copies_bytes_max,
        );
        {
            let mut index = self.index.lock();
            match index.get(key) {
                // This is a retry: the owner did not receive the first response.
                Some(known) if *known == header => return Ok(()),
                Some(_) => return Err(StoreCopyError::NumberInUse),
                None => {}
            }
            if !index.copies().has_capacity(bytes, files_max, bytes_max) {
                return Err(StoreCopyError::Full { bytes_max });
            }
            index.reserve(key, bytes);
        }
        let written = self.write(key, content).await;
        {
            let mut index = self.index.lock();
            match &written {
                Ok(()) => index.insert(key, header),
                Err(_) => index.cancel_reservation(key, bytes),
            }
        }
        self.update_metrics();
        Ok(written?)
    }

    /// Removes copies that their owner no longer needs.
    pub(crate) async fn drop_copies(&self, owner: NodeId, files: &[u64]) {
        let keys: Vec<FileKey> = {
            let index = self.index.lock();
            let keys = files.iter().map(|file| FileKey { owner, file: *file });
            keys.filter(|key| owner != self.node && index.get(*key).is_some())
                .collect()
        };
        self.remove(keys).await;
    }

    /// Returns the states of this node's own files.
    pub(crate) fn file_states(&self, files: &[u64]) -> SpoolFileStates {
        let index = self.index.lock();
        let mut states = SpoolFileStates::default();
        for file in files {
            match index.own_state(*file) {
                OwnFileState::Finished => states.done.push(*file),
                OwnFileState::Unknown => states.lost.push(*file),
                OwnFileState::Pending => {}
            }
        }
        states
    }

    /// Returns the number of copies whose owner has left the ring and that are not adopted yet.
    pub(crate) fn orphaned_copies(&self) -> usize {
        let copies = self.index.lock().copies_by_owner(usize::MAX);
        let orphaned = copies.iter().filter(|(owner, _)| self.has_left(**owner));
        orphaned.map(|(_, files)| files.len()).sum()
    }

    /// Returns true if a node has left the ring. Returns false while this node does not know any peers yet.
    fn has_left(&self, owner: NodeId) -> bool {
        let peers = self.link.peers();
        !peers.is_empty() && !peers.contains(&owner)
    }

    fn adopt(&self, owner: NodeId, files: &[u64]) {
        {
            let mut index = self.index.lock();
            for file in files {
                if index.adopt(FileKey { owner, file: *file }) {
                    self.metrics.adopted();
                }
            }
        }
        self.wake();
    }
}

/// Polls the owners of copies until the spool is stopped. Drops the copies of forwarded files, and adopts those that
/// are lost or whose owner has been unreachable for a long time.
pub(crate) async fn maintain_copies(spool: Arc<Spool>) {
    let adopt_after = Duration::from_secs(spool.options.spool_adopt_seconds_min);
    let interval = (adopt_after / 4).clamp(
        Duration::from_millis(20),
        Duration::from_secs(POLL_SECONDS_MAX),
    );
    let mut stopping = spool.stopping.subscribe();
    let polling = async {
        // The timeout of an owner that has not responded since this node started begins with the first poll.
        let mut last_contact: HashMap<NodeId, Instant> = HashMap::new();
        loop {
            sleep(interval).await;
            spool.update_metrics();
            let copies = spool.index.lock().copies_by_owner(FILES_PER_POLL_MAX);
            last_contact.retain(|owner, _| copies.contains_key(owner));
            for (owner, files) in copies {
                let last = *last_contact.entry(owner).or_insert_with(Instant::now);
                match spool.link.file_states(owner, files.clone()).await {
                    Ok(states) => {
                        last_contact.insert(owner, Instant::now());
                        let SpoolFileStates { done, lost } = states;
                        let is_requested = |file: &u64| files.binary_search(file).is_ok();
                        let done: Vec<u64> = done.into_iter().filter(is_requested).collect();
                        spool.drop_copies(owner, &done).await;
                        spool.adopt(owner, &lost);
                    }
                    Err(error) if last.elapsed() >= adopt_after || spool.has_left(owner) => {
                        tracing::warn!(%owner, %error, copies = files.len(), "route: the owner of spooled events is unreachable; forwarding the copies of its files");
                        spool.adopt(owner, &files);
                    }
                    Err(_) => {}
                }
            }
        }
    };
    tokio::select! {
        () = polling => {}
        _ = stopping.wait_for(|is_stopping| *is_stopping) => {}
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use ringtail_log::FaultDisk;
    use ringtail_proto::{GroupId, UnixMillis};
    use ringtail_runtime::block_inline_on_this_thread;

    use super::*;
    use crate::{NoPeers, RouterOptions, spool::SpoolLocation};
    use ringtail_runtime::SystemClock;

    #[tokio::test]
    async fn copy_is_stored_and_counted_once_if_its_owner_disconnects() {
        // On this single thread, the write starts only after the owner has disconnected.
        block_inline_on_this_thread();
        let location = SpoolLocation {
            disk: Arc::new(FaultDisk::new()),
            directory: "/spool".into(),
        };
        let (clock, link) = (Arc::new(SystemClock::new()), Arc::new(NoPeers));
        let opened = Spool::open(NodeId(1), RouterOptions::default(), clock, link, location).await;
        let spool = opened.expect("a fresh disk");
        let entry = SpooledEntry {
            group: GroupId(3),
            received: UnixMillis(5),
            events: 2,
            bytes: Bytes::from_static(b"entry"),
        };
        let owner = NodeId(2);
        let cancelled = spool.store_copy(owner, 7, entry.encode()).now_or_never();
        assert!(cancelled.is_none(), "it waits for the disk");
        let key = FileKey { owner, file: 7 };
        while spool.index.lock().get(key).is_none() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        spool.drop_copies(owner, &[7]).await;
        assert_eq!(spool.index.lock().copies().files, 0);
    }
}
