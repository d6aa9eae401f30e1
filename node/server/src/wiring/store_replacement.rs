//! Replacement of a store with which the node cannot start.
//!
//! The metadata comes from the second copy of the named rows. In a ring, the node then discards its log, and the leaders
//! refill its partitions. If the other nodes do not confirm that they can, it keeps its log and rebuilds the partitions
//! from the archive. The damaged store is deleted last.

use std::{fs, io, path::PathBuf, sync::Arc};

use ringtail_checkpoint::{
    CheckpointStore, EmbeddedOptions, EmbeddedStore, GroupSnapshot, MemoryStore, NamedRows, RawRow,
    read_named_copy,
};
use ringtail_history::PartitionRebuild;
use ringtail_log::SegmentLog;
use ringtail_membership::{MembershipErrorKind, data_directory::DataDirectory};
use ringtail_metadata::{METADATA_GROUP, MetadataMachine, MetadataView};
use ringtail_partition::{LogSource as _, SharedLog};
use ringtail_proto::{GroupId, LogIndex};
use ringtail_raft::Machine as _;
use ringtail_services::{archive::ArchiveService, scrub::remove_directory};

use super::{
    log::LogOpener,
    store::{check_cluster, open_files},
};
use crate::exit::{ExitError, exit_error};

/// The rows from which a new store starts.
pub(super) struct StoreReplacement {
    damage: String,
    named: NamedRows,
    /// The copy's metadata, in memory.
    machine: MetadataMachine,
}

impl StoreReplacement {
    /// Reads the copy of the named rows, and changes no file.
    pub(super) fn prepare(data: &DataDirectory, damage: &str) -> Result<Self, ExitError> {
        let read = || {
            let named = read_named_copy(&data.named_rows()).map_err(ExitError::damaged)?;
            let memory = Arc::new(MemoryStore::new());
            write_metadata(&named, &*memory)?;
            let machine = MetadataMachine::open(memory).map_err(ExitError::damaged)?;
            check_cluster(data, &machine.view())?;
            Ok(Self {
                damage: damage.to_owned(),
                named,
                machine,
            })
        };
        read().map_err(|error| failed(damage, &error))
    }

    pub(super) fn view(&self) -> Arc<MetadataView> {
        self.machine.view()
    }

    /// Replaces the store, and returns the log that matches the new one.
    pub(super) async fn run(
        self,
        opener: &LogOpener<'_>,
        log: Arc<SegmentLog>,
        options: EmbeddedOptions,
        archive: &ArchiveService,
    ) -> Result<Arc<SegmentLog>, ExitError> {
        tracing::error!(
            error = self.damage,
            "the store is damaged; building a new one"
        );
        let built = self.build(opener, log, options, archive).await;
        let swapped =
            built.and_then(|log| swap(opener.data).map(|()| log).map_err(ExitError::damaged));
        remove_leftovers(opener.data)?;
        let log = swapped.map_err(|error| failed(&self.damage, &error))?;
        tracing::warn!("replaced the damaged store");
        Ok(log)
    }

    async fn build(
        &self,
        opener: &LogOpener<'_>,
        log: Arc<SegmentLog>,
        options: EmbeddedOptions,
        archive: &ArchiveService,
    ) -> Result<Arc<SegmentLog>, ExitError> {
        let store = EmbeddedStore::open(&opener.data.rebuilt_store(), options.clone());
        let store: Arc<dyn CheckpointStore> = Arc::new(store.map_err(ExitError::damaged)?);
        write_metadata(&self.named, &*store)?;
        let peer_error = match opener.peer_replicas(self.view().peer_addresses()).await {
            Ok(peers) if peers.have_intact_rows => {
                log.close();
                return opener.replace(&peers.promises);
            }
            Err(error) if error.kind != MembershipErrorKind::DataDirectory => Some(error),
            // This node may have the only copy of some entries or rows.
            Ok(_) | Err(_) => None,
        };
        tracing::warn!("no other node can send all partitions; rebuilding them from the archive");
        // In this order, the store is dropped before the tail.
        let (_cut_tail, old) = open_files(opener.data, options).ok().unzip();
        let rebuilt = self
            .rebuild_partitions(&log, old.as_deref(), &store, archive)
            .await;
        rebuilt.map(|()| log).map_err(|error| match peer_error {
            Some(mut peer_error) => {
                peer_error.message = format!("{error}; {}", peer_error.message);
                exit_error(peer_error)
            }
            None => error,
        })
    }

    async fn rebuild_partitions(
        &self,
        log: &Arc<SegmentLog>,
        old: Option<&EmbeddedStore>,
        store: &Arc<dyn CheckpointStore>,
        archive: &ArchiveService,
    ) -> Result<(), ExitError> {
        // A log that has all of its entries needs no rows.
        let needs_rows = |group: &GroupId| {
            let log = log.group(*group);
            *group != METADATA_GROUP && log.purged().or(log.forgotten()).is_some()
        };
        let sites_of = |group| self.view().sites_of_group(group);
        // The log's last entries may never be committed, so a site that they delete keeps its rows.
        let groups = log.groups().into_iter().filter(needs_rows);
        let groups = Vec::from_iter(groups.map(|group| (group, sites_of(group))));
        self.apply_metadata_log(log).await?;
        let archive = archive.connected().await.map_err(ExitError::damaged)?;
        for (group, mut sites) in groups {
            sites.extend(sites_of(group));
            sites.sort_unstable();
            sites.dedup_by_key(|(site, _)| *site);
            let named = self.named.get(&group).cloned().unwrap_or_default();
            let damaged = old.and_then(|old| current_rows(old, group, &named));
            let rebuild = PartitionRebuild {
                group,
                sites,
                damaged,
                log: Arc::clone(log),
                archive: archive.clone(),
                machine: Arc::new(ringtail_aggregator::Aggregator::default()),
            };
            rebuild
                .run(named, Arc::clone(store))
                .await
                .map_err(ExitError::damaged)?;
        }
        store.persist().map_err(ExitError::damaged)
    }

    /// Adds the sites that are newer than the copy. Fails if the log does not continue from it.
    async fn apply_metadata_log(&self, log: &Arc<SegmentLog>) -> Result<(), ExitError> {
        if !log.group(METADATA_GROUP).is_complete() {
            return Err(ExitError::damaged("the log of the metadata is incomplete"));
        }
        let last = log
            .group(METADATA_GROUP)
            .last()
            .map(|last| last.index)
            .unwrap_or_default();
        let log = SharedLog(Arc::clone(log));
        loop {
            let next = LogIndex(self.machine.applied().borrow().0 + 1);
            if next > last {
                return Ok(());
            }
            let entries = log.read(METADATA_GROUP, next, last, u64::MAX).await;
            self.machine
                .apply(entries.map_err(ExitError::damaged)?)
                .await
                .map_err(ExitError::damaged)?;
        }
    }
}

/// Returns a group's rows in the old store if its named rows equal their copy. Its readable sites are then current.
fn current_rows(
    old: &EmbeddedStore,
    group: GroupId,
    named: &[RawRow],
) -> Option<Arc<dyn GroupSnapshot>> {
    let rows = old.group(group).ok()?.snapshot();
    (rows.named_rows().ok()? == named).then_some(rows)
}

fn write_metadata(named: &NamedRows, store: &dyn CheckpointStore) -> Result<(), ExitError> {
    let rows = named.get(&METADATA_GROUP).cloned();
    let rows = rows.ok_or_else(|| ExitError::damaged("the metadata has no copy"))?;
    store
        .replace_rows(METADATA_GROUP, rows)
        .map_err(ExitError::damaged)
}

/// Puts the new store in the place of the old one. After a crash in between, the next start rebuilds the missing store.
fn swap(data: &DataDirectory) -> io::Result<()> {
    fs::rename(data.store(), replaced_store(data))?;
    fs::rename(data.rebuilt_store(), data.store())?;
    fs::File::open(data.path())?.sync_all()
}

/// Deletes the directories of a finished or interrupted rebuild.
pub(super) fn remove_leftovers(data: &DataDirectory) -> Result<(), ExitError> {
    let removed = remove_directory(&data.rebuilt_store());
    removed
        .and(remove_directory(&replaced_store(data)))
        .map_err(ExitError::damaged)
}

fn replaced_store(data: &DataDirectory) -> PathBuf {
    data.store().with_extension("old")
}

fn failed(damage: &str, error: &ExitError) -> ExitError {
    ExitError::new(
        error.exit,
        format!("{damage}; it cannot be replaced: {error}"),
    )
}
