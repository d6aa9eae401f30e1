//! Restoration of the store and log of a new ring's first node from another ring's mirror.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use futures::{StreamExt as _, TryFutureExt as _, TryStreamExt as _, stream};
use ringtail_cassandra::{Mirror, MirroredRow};
use ringtail_checkpoint::{CheckpointStore, GroupBatch, GroupKey, GroupStore, RawRow};
use ringtail_log::SegmentLog;
use ringtail_metadata::{
    ClusterId, METADATA_GROUP, MetadataMachine, MetadataView, NewRing, begin_new_ring,
};
use ringtail_partition::{rows_without_history, rules_of_generations};
use ringtail_proto::{GroupId, LogIndex, NodeId, SiteGeneration, UnixMillis};
use ringtail_raft::{LogPosition, RestoredLog, sole_membership};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{MirrorRestoreError, group_state::MirroredGroupState};

/// The maximum number of sites that are read concurrently.
const CONCURRENT_SITES_MAX: usize = 16;
/// The maximum number of rows written in one batch.
const BATCH_ROWS_MAX: usize = 256;
/// The maximum number of attempts to read a site that is still being written.
const READS_MAX: usize = 5;

/// Fills the empty store and log of a node that has never been started.
pub struct MirrorRestorer {
    /// The mirror to read from.
    pub mirror: Mirror,
    /// The only node of the new ring.
    pub node: NodeId,
    /// The node's checkpoint store.
    pub store: Arc<dyn CheckpointStore>,
    /// The node's log.
    pub log: Arc<SegmentLog>,
}

/// The result of restoring a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestoredGroup {
    /// The entry after which the group's log continues.
    pub through: LogIndex,
    /// The group's leader timestamp.
    pub leader_time: UnixMillis,
    /// The restored site generations, with their rules.
    pub generations: BTreeMap<SiteGeneration, Bytes>,
    /// The total size of the restored values.
    pub bytes: u64,
    /// Rows that are missing because they were being written when mirroring stopped.
    pub broken: Vec<(SiteGeneration, String)>,
}

/// The result of restoring a site.
#[derive(Default)]
struct RestoredSite {
    /// The highest index at which one of the site's rows was written.
    written_index: LogIndex,
    bytes: u64,
    broken: Vec<(SiteGeneration, String)>,
}

impl MirrorRestorer {
    /// Restores the metadata for a new ring. Returns a view of the metadata, the time of its last change and the
    /// feature level that it requires.
    ///
    /// # Errors
    /// Fails if the mirror has no metadata, or if a read or write fails.
    #[boxed]
    pub async fn restore_metadata(
        &self,
        cluster: ClusterId,
        at: UnixMillis,
        description: String,
    ) -> Result<(Arc<MetadataView>, UnixMillis, u32), MirrorRestoreError> {
        let state = self.read_group_state(METADATA_GROUP).await?;
        let (position, time) = (state.position(), state.leader_time());
        let ring = NewRing {
            cluster,
            membership: sole_membership(self.node, position)?,
            at,
            audit_summary: description,
        };
        let store = Arc::clone(&self.store);
        let restored = spawn_blocking(move || {
            commit(&*store.group(METADATA_GROUP)?, state.rows)?;
            let features = begin_new_ring(&*store, ring)?;
            let metadata_view = MetadataMachine::open(store)?.view();
            Ok::<_, MirrorRestoreError>((metadata_view, time, features))
        });
        let restored = restored.await.map_err(|_| MirrorRestoreError::Stopping)??;
        self.log(METADATA_GROUP, position).await?;
        Ok(restored)
    }

    /// Restores the sites of a partition that exist in the metadata. A site that is newer than the mirrored metadata is
    /// skipped, because its id would be assigned again to the next new site.
    ///
    /// # Errors
    /// Fails if the partition was never mirrored, or if a read or write fails.
    #[boxed]
    pub async fn restore_partition(
        &self,
        group: GroupId,
        metadata_view: &MetadataView,
    ) -> Result<RestoredGroup, MirrorRestoreError> {
        let state = self.read_partition_state(group, metadata_view).await?;
        let store = Arc::clone(&self.store);
        let opened = spawn_blocking(move || store.group(group)).await;
        let rows = opened.map_err(|_| MirrorRestoreError::Stopping)??;
        let known = state.sites();
        let known = known.filter(|site| {
            metadata_view.site(site.site).is_some() && metadata_view.group_of(site.site) == group
        });
        let known: Vec<SiteGeneration> = known.collect();
        let mut restored = RestoredGroup {
            leader_time: state.leader_time(),
            ..RestoredGroup::default()
        };
        let mut sites = BTreeSet::new();
        // Sites may have advanced since the group's state was written.
        let mut through = state.position();
        let mut reading = stream::iter(known)
            .map(|site| {
                let found = self.restore_site(Arc::clone(&rows), site);
                found.map_ok(move |found| (site, found))
            })
            .buffer_unordered(CONCURRENT_SITES_MAX);
        while let Some((site, found)) = reading.try_next().await? {
            let Some(found) = found else {
                restored.broken.push((site, "all rows".to_owned()));
                continue;
            };
            sites.insert(site);
            through.index = through.index.max(found.written_index);
            restored.bytes += found.bytes;
            restored.broken.extend(found.broken);
        }
        drop(reading);
        restored.through = through.index;
        let membership = sole_membership(self.node, through)?;
        let group_rows = rows_without_history(
            through,
            state.leader_time(),
            &membership,
            &sites,
            state.rows,
        );
        let committed = spawn_blocking(move || {
            commit(&*rows, group_rows)?;
            rules_of_generations(&*rows.snapshot())
        });
        let mut rules = committed
            .await
            .map_err(|_| MirrorRestoreError::Stopping)??;
        let generations = sites.into_iter();
        let generations = generations.map(|site| (site, rules.remove(&site).unwrap_or_default()));
        restored.generations = generations.collect();
        self.log(group, through).await?;
        Ok(restored)
    }

    /// Returns a state that lists all sites of a partition. The mirror may have a split only in the metadata, or only in the partitions.
    async fn read_partition_state(
        &self,
        group: GroupId,
        metadata_view: &MetadataView,
    ) -> Result<MirroredGroupState, MirrorRestoreError> {
        let (lineage, mut found) = (metadata_view.lineage(), self.read_group_state(group).await);
        for ancestor in lineage.up_from(group).skip(1) {
            if matches!(found, Err(MirrorRestoreError::Missing { .. })) {
                found = self.read_group_state(ancestor).await;
            }
        }
        let mut state = found?;
        let mut children = state.children()?;
        while let Some(child) = children.pop() {
            if !lineage.0.contains_key(&child) || lineage.comes_from(group, child) {
                let of_child = self.read_group_state(child).await?;
                children.extend(of_child.children()?);
                state.merge(of_child);
            }
        }
        Ok(state)
    }

    async fn read_group_state(
        &self,
        group: GroupId,
    ) -> Result<MirroredGroupState, MirrorRestoreError> {
        let description = || match group {
            METADATA_GROUP => "the ring's metadata".to_owned(),
            group => format!("partition {group}"),
        };
        let found = self.mirror.reader().group(group).await?;
        let Some((_, state)) = found else {
            return Err(MirrorRestoreError::Missing {
                subject: description(),
            });
        };
        MirroredGroupState::decode(&state).map_err(|reason| MirrorRestoreError::Damaged {
            subject: description(),
            reason,
        })
    }

    /// Restores a site and retries if it was written during the read, because its rows would be inconsistent. Returns
    /// `None` if the mirror has lost the site.
    async fn restore_site(
        &self,
        rows: Arc<dyn GroupStore>,
        site: SiteGeneration,
    ) -> Result<Option<RestoredSite>, MirrorRestoreError> {
        let reader = self.mirror.reader();
        let mut written = reader.written_index(site).await?;
        for _ in 0..READS_MAX {
            if written.is_none() {
                return Ok(None);
            }
            let restored = self.read_site(Arc::clone(&rows), site).await?;
            let now = reader.written_index(site).await?;
            if now == written {
                return Ok(Some(restored));
            }
            written = now;
        }
        Err(MirrorRestoreError::Changing { site })
    }

    async fn read_site(
        &self,
        rows: Arc<dyn GroupStore>,
        site: SiteGeneration,
    ) -> Result<RestoredSite, MirrorRestoreError> {
        let mut restored = RestoredSite::default();
        let mut found = self.mirror.reader().site(site).ready_chunks(BATCH_ROWS_MAX);
        while let Some(chunk) = found.next().await {
            let mut batch = GroupBatch::new();
            for row in chunk {
                let MirroredRow {
                    row,
                    value,
                    written_index,
                } = row?;
                restored.written_index = restored.written_index.max(written_index);
                match value {
                    Some(value) => batch.put(&GroupKey::Site(site, row), value),
                    None => restored.broken.push((site, format!("{row:?}"))),
                }
            }
            restored.bytes += batch.value_bytes();
            let rows = Arc::clone(&rows);
            let committed = spawn_blocking(move || rows.commit(batch)).await;
            committed.map_err(|_| MirrorRestoreError::Stopping)??;
        }
        Ok(restored)
    }

    /// Creates an empty log that continues after `through`.
    async fn log(&self, group: GroupId, through: LogPosition) -> Result<(), MirrorRestoreError> {
        let log = RestoredLog::begin(&self.log, group, self.node, through).await?;
        Ok(log.finish().await?)
    }
}

fn commit(
    rows: &dyn GroupStore,
    group_rows: Vec<RawRow>,
) -> Result<(), ringtail_checkpoint::StoreError> {
    let mut batch = GroupBatch::new();
    for (key, value) in group_rows {
        let value: Bytes = value;
        batch.put(&GroupKey::decode(&key)?, value);
    }
    rows.commit(batch)
}
