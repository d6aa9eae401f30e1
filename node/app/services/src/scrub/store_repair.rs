//! The repair of damaged rows that no snapshot replaces: the metadata, and partitions without an intact replica.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use ringtail_checkpoint::{
    CheckpointStore, EmbeddedOptions, EmbeddedStore, RawRow, StoreError, copy_rows,
};
use ringtail_history::PartitionRebuild;
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{GroupId, NodeId};
use ringtail_runtime::{Backoff, spawn_blocking, ticker};
use tokio::time::Instant;

use super::ScrubService;
use crate::ApiError;

const INTERVAL: Duration = Duration::from_secs(2);
/// The wait after a failed rebuild. Each attempt closes the partition.
const RETRY: Backoff = Backoff::new(Duration::from_secs(600), Duration::from_secs(24 * 3_600));

/// Deletes a directory if it exists.
pub fn remove_directory(path: &Path) -> io::Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

impl ScrubService {
    /// Runs until it is aborted. New rows are built in `scratch`, so that a failure leaves the old ones unchanged.
    pub(super) async fn repair_store(self, scratch: PathBuf) {
        let (mut ticks, store) = (ticker(INTERVAL), &self.deps.store);
        let mut retries: BTreeMap<GroupId, (u32, Instant)> = BTreeMap::new();
        loop {
            ticks.tick().await;
            if store.is_damaged(METADATA_GROUP) {
                match self.repair_metadata().await {
                    Ok(()) => tracing::warn!("replaced the damaged metadata"),
                    Err(status) => tracing::warn!(
                        error = status.message(),
                        "cannot replace the damaged metadata yet"
                    ),
                }
            }
            retries.retain(|group, _| store.is_damaged(*group));
            for group in self.deps.partitions.hosted() {
                if !(store.is_damaged(group)
                    && self.deps.archive.is_reachable()
                    && self.must_rebuild(group))
                {
                    continue;
                }
                let (attempts, due) = retries.entry(group).or_insert((0, Instant::now()));
                if *due <= Instant::now() {
                    self.rebuild_and_clean_up(group, &scratch).await;
                    *attempts += 1;
                    *due = Instant::now() + RETRY.after(*attempts);
                }
            }
        }
    }

    fn voters(&self, group: GroupId) -> BTreeSet<NodeId> {
        let replica = self.deps.raft.group(group);
        replica.map(|it| it.members().voters).unwrap_or_default()
    }

    pub(super) fn is_only_replica(&self, group: GroupId) -> bool {
        self.voters(group).into_iter().eq([self.deps.identity.node])
    }

    /// Returns true if no voter is intact, and this node has the lowest id of the damaged ones. The others stay open
    /// during its rebuild, and then copy its rows.
    fn must_rebuild(&self, group: GroupId) -> bool {
        let (node, mut voters) = (self.deps.identity.node, self.voters(group));
        let waits = |voter| {
            self.deps
                .node_health
                .replica_faults(voter)
                .is_some_and(|faults| {
                    if faults.damaged.contains(&group) {
                        voter > node
                    } else {
                        faults.incomplete.contains(&group)
                    }
                })
        };
        voters.remove(&node) && voters.into_iter().all(waits)
    }

    pub(super) async fn named_copy(&self, group: GroupId) -> Result<Vec<RawRow>, ApiError> {
        let store = Arc::clone(&self.deps.store);
        let rows = blocking(move || store.named_copy(group)).await?;
        rows.ok_or_else(|| {
            ApiError::internal(format!("group {group} has no copy of its named rows"))
        })
    }

    async fn rebuild_and_clean_up(&self, group: GroupId, scratch: &Path) {
        tracing::warn!(%group, "rebuilding a damaged partition from the archive");
        match self.rebuild(group, scratch.to_owned()).await {
            Ok(()) => tracing::warn!(%group, "rebuilt the damaged partition"),
            Err(error) => {
                tracing::error!(%group, %error, "cannot rebuild the damaged partition; restore a backup")
            }
        }
        let scratch = scratch.to_owned();
        if let Err(error) = blocking(move || remove_directory(&scratch)).await {
            tracing::warn!(%error, "cannot delete the temporary store");
        }
    }

    async fn rebuild(&self, group: GroupId, scratch: PathBuf) -> Result<(), ApiError> {
        let deps = &self.deps;
        // In a ring, readable rows may be those that a majority has contradicted.
        let copies_readable_sites = self.is_only_replica(group);
        let _closed = deps.replica_manager.suspended.close(group).await;
        // A site that this node does not know yet would lose its rows.
        deps.metadata.read_barrier().await?;
        let damaged = deps
            .store
            .group(group)
            .map_err(ApiError::internal)?
            .snapshot();
        let named = match damaged.named_rows() {
            Ok(named) => named,
            Err(_) => self.named_copy(group).await?,
        };
        let target = blocking(move || EmbeddedStore::open(&scratch, EmbeddedOptions::default()));
        let target: Arc<dyn CheckpointStore> = Arc::new(target.await?);
        let rebuild = PartitionRebuild {
            group,
            sites: deps.metadata.view().sites_of_group(group),
            damaged: copies_readable_sites.then_some(damaged),
            log: Arc::clone(deps.raft.log()),
            archive: deps.archive.archive(),
            machine: Arc::clone(&deps.machine),
        };
        rebuild
            .run(named, Arc::clone(&target))
            .await
            .map_err(ApiError::internal)?;
        let store = Arc::clone(&deps.store);
        blocking(move || {
            copy_rows::<StoreError>(&*target.group(group)?.snapshot(), &*store, group, |row| {
                Ok(Some(row))
            })
        })
        .await
    }
}

pub(super) async fn blocking<T: Send + 'static, E: Display + Send + 'static>(
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> Result<T, ApiError> {
    let done = spawn_blocking(work).await.map_err(ApiError::internal)?;
    done.map_err(ApiError::internal)
}
