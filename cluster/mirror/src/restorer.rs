//! The store and the log of a new ring's first node, made of the mirror of another ring.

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
    ClusterId, MetadataView, METADATA_GROUP, MetadataMachine, NewRing, begin_new_ring,
};
use ringtail_partition::{rows_without_history, rules_of_generations};
use ringtail_proto::{GroupId, LogIndex, NodeId, SiteGeneration, UnixMillis};
use ringtail_raft::{RestoredLog, LogPosition, sole_membership};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{RestoreError, group_state::GroupState};

/// Sites that are read at once.
const SITES_AT_ONCE: usize = 16;
/// Rows that are written together.
const ROWS_TOGETHER: usize = 256;
/// A site that is still written is read again so often.
const READS_MAX: usize = 5;

/// Fills the empty store and log of a node that was never started.
pub struct Restorer {
    /// What is read.
    pub mirror: Mirror,
    /// The only node of the new ring.
    pub node: NodeId,
    /// Its store.
    pub store: Arc<dyn CheckpointStore>,
    /// Its log.
    pub log: Arc<SegmentLog>,
}

/// What came of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestoredGroup {
    /// The entry with which it goes on.
    pub through: LogIndex,
    /// Its time.
    pub stamp: UnixMillis,
    /// The generations of sites that it has, with their rules.
    pub generations: BTreeMap<SiteGeneration, Bytes>,
    /// Bytes of their values.
    pub bytes: u64,
    /// Rows that were being written when the mirror was left, and are missing.
    pub broken: Vec<(SiteGeneration, String)>,
}

/// What came of a site.
#[derive(Default)]
struct RestoredSite {
    /// The last entry as of which a row was written.
    at: LogIndex,
    bytes: u64,
    broken: Vec<(SiteGeneration, String)>,
}

impl Restorer {
    /// Puts the metadata back as those of a new ring; tells what they say, and which features of the log it counts on.
    ///
    /// # Errors
    /// When the mirror has none, or something cannot be read or written.
    #[boxed]
    pub async fn metadata(
        &self,
        cluster: ClusterId,
        at: UnixMillis,
        what: String,
    ) -> Result<(Arc<MetadataView>, u32), RestoreError> {
        let state = self.state(METADATA_GROUP).await?;
        let position = state.position();
        let ring = NewRing {
            cluster,
            membership: sole_membership(self.node, position)?,
            at,
            audit_summary: what,
        };
        let store = Arc::clone(&self.store);
        let begun = spawn_blocking(move || {
            commit(&*store.group(METADATA_GROUP)?, state.rows)?;
            let features = begin_new_ring(&*store, ring)?;
            let directory = MetadataMachine::open(store)?.view();
            Ok::<_, RestoreError>((directory, features))
        });
        let begun = begun.await.map_err(|_| RestoreError::Stopping)??;
        self.log(METADATA_GROUP, position).await?;
        Ok(begun)
    }

    /// Puts the sites of a partition back, as far as the ring knows them: one that is newer than what the mirror has of the
    /// metadata would come back under the next new site's id.
    ///
    /// # Errors
    /// When the mirror never had the partition, or something cannot be read or written.
    #[boxed]
    pub async fn partition(
        &self,
        group: GroupId,
        directory: &MetadataView,
    ) -> Result<RestoredGroup, RestoreError> {
        let state = self.state(group).await?;
        let store = Arc::clone(&self.store);
        let opened = spawn_blocking(move || store.group(group)).await;
        let rows = opened.map_err(|_| RestoreError::Stopping)??;
        let known = state.sites();
        let known = known.filter(|site| directory.site(site.site).is_some());
        let known: Vec<SiteGeneration> = known.collect();
        let mut restored = RestoredGroup {
            stamp: state.stamp(),
            ..RestoredGroup::default()
        };
        let mut sites = BTreeSet::new();
        // Sites may have gone on since the group said what it is.
        let mut through = state.position();
        let mut reading = stream::iter(known)
            .map(|site| {
                let found = self.site(Arc::clone(&rows), site);
                found.map_ok(move |found| (site, found))
            })
            .buffer_unordered(SITES_AT_ONCE);
        while let Some((site, found)) = reading.try_next().await? {
            let Some(found) = found else {
                restored.broken.push((site, "all rows".to_owned()));
                continue;
            };
            sites.insert(site);
            through.index = through.index.max(found.at);
            restored.bytes += found.bytes;
            restored.broken.extend(found.broken);
        }
        drop(reading);
        restored.through = through.index;
        let membership = sole_membership(self.node, through)?;
        let own = rows_without_history(through, state.stamp(), &membership, &sites, state.rows);
        let committed = spawn_blocking(move || {
            commit(&*rows, own)?;
            rules_of_generations(&*rows.snapshot())
        });
        let mut rules = committed.await.map_err(|_| RestoreError::Stopping)??;
        let generations = sites.into_iter();
        let generations = generations.map(|site| (site, rules.remove(&site).unwrap_or_default()));
        restored.generations = generations.collect();
        self.log(group, through).await?;
        Ok(restored)
    }

    async fn state(&self, group: GroupId) -> Result<GroupState, RestoreError> {
        let what = || match group {
            METADATA_GROUP => "the ring's own rows".to_owned(),
            group => format!("partition {group}"),
        };
        let found = self.mirror.reader().group(group).await?;
        let Some((_, state)) = found else {
            return Err(RestoreError::Missing { what: what() });
        };
        GroupState::decode(&state).map_err(|reason| RestoreError::Damaged {
            what: what(),
            reason,
        })
    }

    /// Whoever still writes it must not have done so meanwhile: else its rows are of several moments. None when the mirror has
    /// lost it.
    async fn site(
        &self,
        rows: Arc<dyn GroupStore>,
        site: SiteGeneration,
    ) -> Result<Option<RestoredSite>, RestoreError> {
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
        Err(RestoreError::Changing { site })
    }

    async fn read_site(
        &self,
        rows: Arc<dyn GroupStore>,
        site: SiteGeneration,
    ) -> Result<RestoredSite, RestoreError> {
        let mut restored = RestoredSite::default();
        let mut found = self.mirror.reader().site(site).ready_chunks(ROWS_TOGETHER);
        while let Some(piece) = found.next().await {
            let mut batch = GroupBatch::new();
            for row in piece {
                let MirroredRow { row, value, at } = row?;
                restored.at = restored.at.max(at);
                match value {
                    Some(value) => batch.put(&GroupKey::Site(site, row), value),
                    None => restored.broken.push((site, format!("{row:?}"))),
                }
            }
            restored.bytes += batch.value_bytes();
            let rows = Arc::clone(&rows);
            let committed = spawn_blocking(move || rows.commit(batch)).await;
            committed.map_err(|_| RestoreError::Stopping)??;
        }
        Ok(restored)
    }

    /// A log that has ended there.
    async fn log(&self, group: GroupId, through: LogPosition) -> Result<(), RestoreError> {
        let log = RestoredLog::begin(&self.log, group, self.node, through).await?;
        Ok(log.finish().await?)
    }
}

fn commit(rows: &dyn GroupStore, own: Vec<RawRow>) -> Result<(), ringtail_checkpoint::StoreError> {
    let mut batch = GroupBatch::new();
    for (key, value) in own {
        let value: Bytes = value;
        batch.put(&GroupKey::decode(&key)?, value);
    }
    rows.commit(batch)
}
