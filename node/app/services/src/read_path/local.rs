//! Reads from this node's replicas.

use std::{sync::Arc, time::Duration};

use ringtail_metadata::MetadataView;
use ringtail_partition::Partitions;
use ringtail_proto::{ErrorKind, GroupId, LogIndex, NodeId, SiteGeneration, SiteId};
use ringtail_query::ReadPosition;
use ringtail_raft::{Group, RaftError, RaftNode};
use tokio::time::{sleep, timeout};

use super::{Freshness, LocalView, MergePolicy, SMALL_READ_TIMEOUT, SiteViewAt};
use crate::error::ApiError;

/// The time without leader contact after which a replica may be stale.
const CONTACT_AGE_MAX: Duration = Duration::from_secs(1);
/// How long to wait for a replica to apply committed entries. After that, another replica is likely faster.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(500);
/// The same for a read that has already waited for a fresh replica.
const LAST_RESORT_TIMEOUT: Duration = Duration::from_millis(50);

/// The wait for committed entries after which a read checks whether any of them concerns its site.
const INSPECTION_DELAY: Duration = Duration::from_millis(3);
/// The maximum number of entries that this check reads. An overloaded replica has more, and must not get further work.
const INSPECTED_ENTRIES_MAX: u64 = 32;

/// The maximum number of entries by which a consistency token may be ahead of the replica for the read to wait.
const AHEAD_ENTRIES_MAX: u64 = 10_000;

/// Reads from the replicas of this node.
#[derive(Clone)]
pub struct LocalReplicas {
    node: NodeId,
    metadata_view: Arc<MetadataView>,
    partitions: Arc<Partitions>,
    raft: Arc<RaftNode>,
}

impl LocalReplicas {
    pub(crate) fn new(
        node: NodeId,
        metadata_view: Arc<MetadataView>,
        partitions: Arc<Partitions>,
        raft: Arc<RaftNode>,
    ) -> Self {
        Self {
            node,
            metadata_view,
            partitions,
            raft,
        }
    }

    /// Returns this node's ID.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Returns the partition of a site.
    pub(crate) fn group_of(&self, site: SiteId) -> GroupId {
        self.partitions.slots().group_of(site)
    }

    /// Returns a view of a site's serving generation.
    pub async fn view(&self, site: SiteId, freshness: Freshness) -> Result<LocalView, ApiError> {
        let (group, is_fresh) = self.checked_replica(self.group_of(site), freshness).await?;
        let is_fresh = is_fresh
            & catch_up_for_site(&self.partitions, &group, site, LogIndex(0), freshness).await?;
        let at = self.partitions.view(self.serving(site)).await?;
        Ok(LocalView { at, is_fresh })
    }

    /// Returns the generation of a site that queries read.
    fn serving(&self, site: SiteId) -> SiteGeneration {
        self.metadata_view.serving(site)
    }

    /// Returns a view of a generation that includes `read_position`.
    pub(crate) async fn view_including(
        &self,
        generation: SiteGeneration,
        read_position: ReadPosition,
        freshness: Freshness,
        merge_policy: MergePolicy,
    ) -> Result<LocalView, ApiError> {
        let site = generation.site;
        let (group, is_fresh) = self.checked_replica(self.group_of(site), freshness).await?;
        let is_fresh = is_fresh
            & catch_up_for_site(
                &self.partitions,
                &group,
                site,
                read_position.index,
                freshness,
            )
            .await?;
        let mut at: SiteViewAt = self.partitions.view(generation).await?;
        if !ReadPosition::new(at.index, &at.view).includes(read_position) {
            if merge_policy == MergePolicy::Never {
                return Err(replica_unavailable(&group, "must merge late events first"));
            }
            metrics::counter!("ringtail_query_session_checkpoints_total").increment(1);
            self.partitions.checkpoint_site(site).await?;
            at = self.partitions.view(generation).await?;
        }
        if !ReadPosition::new(at.index, &at.view).includes(read_position) {
            return Err(replica_unavailable(
                &group,
                "has not reached the position of the consistency token",
            ));
        }
        Ok(LocalView { at, is_fresh })
    }

    /// Waits until a fresh replica has applied all entries that it knows to be committed, and returns its applied
    /// index.
    pub async fn applied(&self, group: GroupId) -> Result<LogIndex, ApiError> {
        let (group, _) = self.checked_replica(group, Freshness::Fresh).await?;
        catch_up(&group, LogIndex(0), CATCH_UP_TIMEOUT).await?;
        let applied = *group.watch_applied().borrow();
        Ok(applied.map(|position| position.index).unwrap_or_default())
    }

    /// Returns the local replica of a group and whether it is fresh. Fails if it does not satisfy `freshness`.
    async fn checked_replica(
        &self,
        group: GroupId,
        freshness: Freshness,
    ) -> Result<(Group, bool), ApiError> {
        self.partitions.wait_for_switch(group).await;
        let group = self.partitions.group(group)?;
        let contact = group.leader_contact_age();
        let is_fresh = contact.is_some_and(|age| age <= CONTACT_AGE_MAX);
        if !is_fresh && freshness == Freshness::Fresh {
            return Err(replica_unavailable(
                &group,
                "has had no contact with its leader for a second",
            ));
        }
        Ok((group, is_fresh))
    }

    /// Returns a view of a site that includes all writes acknowledged before this call. Fails unless this node leads
    /// the partition.
    pub(crate) async fn linearizable_view(&self, site: SiteId) -> Result<SiteViewAt, ApiError> {
        self.partitions.wait_for_switch(self.group_of(site)).await;
        let group = self.group(site)?;
        group.read_index().await.map_err(unavailable)?;
        Ok(self.partitions.view(self.serving(site)).await?)
    }

    /// Merges all late events up to `read_position` into the site's results.
    pub(crate) async fn merge_late(
        &self,
        site: SiteId,
        read_position: ReadPosition,
    ) -> Result<(), ApiError> {
        let group = self.group(site)?;
        // A follower may still be applying a large import. After a timeout, the client would repeat the upload, and its receipt
        // would report only duplicates.
        catch_up(&group, read_position.index, SMALL_READ_TIMEOUT).await?;
        self.partitions.checkpoint_site(site).await?;
        Ok(())
    }

    /// Returns `true` if this node has a replica of the site's partition.
    pub(crate) fn hosts(&self, site: SiteId) -> bool {
        self.group(site).is_ok()
    }

    fn group(&self, site: SiteId) -> Result<Group, ApiError> {
        Ok(self.partitions.group(self.group_of(site))?)
    }

    /// Returns a group's leader according to the local replica, or `None` if it is unknown or there is no local
    /// replica.
    pub(crate) fn leader(&self, group: GroupId) -> Option<NodeId> {
        self.raft.group(group)?.leader()
    }
}

/// Waits until the replica has applied `index` and all entries that it knows to be committed.
async fn catch_up(group: &Group, index: LogIndex, limit: Duration) -> Result<(), ApiError> {
    let committed = committed_index(group);
    if index.0.saturating_sub(committed.0) > AHEAD_ENTRIES_MAX {
        return Err(replica_unavailable(
            group,
            "is too far behind the consistency token",
        ));
    }
    wait_until_applied(group, committed.max(index), limit).await
}

/// Like [`catch_up`], but if any replica may serve the read, an overloaded one only has to apply `index`. Returns false
/// in that case, because its view is stale.
async fn catch_up_for_read(
    group: &Group,
    index: LogIndex,
    freshness: Freshness,
) -> Result<bool, ApiError> {
    let committed = committed_index(group);
    if freshness == Freshness::Fresh || index > committed {
        return catch_up(group, index, CATCH_UP_TIMEOUT)
            .await
            .map(|()| true);
    }
    // A replica that has applied nothing would report an empty site.
    let required = index.max(committed.min(LogIndex(1)));
    wait_until_applied(group, required, SMALL_READ_TIMEOUT).await?;
    let caught_up = wait_until_applied(group, committed, LAST_RESORT_TIMEOUT).await;
    Ok(caught_up.is_ok())
}

/// Like [`catch_up_for_read`], but does not wait for entries of other sites, which a long checkpoint of one of them can delay.
async fn catch_up_for_site(
    partitions: &Partitions,
    group: &Group,
    site: SiteId,
    index: LogIndex,
    freshness: Freshness,
) -> Result<bool, ApiError> {
    let committed = committed_index(group);
    let is_site_current = async {
        sleep(INSPECTION_DELAY).await;
        let applied = group.applied().map(|position| position.index);
        let applied =
            applied.filter(|it| *it >= index && it.0 + INSPECTED_ENTRIES_MAX >= committed.0)?;
        let (slices, last) = partitions
            .logged_slices(site, applied, committed)
            .await
            .ok()?;
        Some(slices.is_empty() && last == committed)
    };
    tokio::select! {
        biased;
        is_fresh = catch_up_for_read(group, index, freshness) => is_fresh,
        Some(true) = is_site_current => Ok(true),
    }
}

fn committed_index(group: &Group) -> LogIndex {
    group
        .committed()
        .map(|position| position.index)
        .unwrap_or_default()
}

async fn wait_until_applied(
    group: &Group,
    index: LogIndex,
    limit: Duration,
) -> Result<(), ApiError> {
    let target = Some(index).filter(|index| index.0 > 0);
    let mut applied = group.watch_applied();
    let reached = applied.wait_for(|applied| applied.map(|position| position.index) >= target);
    match timeout(limit, reached).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) => Err(replica_unavailable(group, "is closed")),
        Err(_elapsed) => Err(replica_unavailable(
            group,
            "has not applied its committed entries yet",
        )),
    }
}

fn replica_unavailable(group: &Group, reason: &str) -> ApiError {
    let message = format!(
        "the replica of partition {} on this node {reason}",
        group.id()
    );
    ApiError::new(ErrorKind::Unavailable, message)
}

fn unavailable(error: RaftError) -> ApiError {
    ApiError::new(ErrorKind::Unavailable, error)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::pin::pin;

    use ringtail_cluster_testkit::{APPLY_LOCK, BLOCKED_VISITOR, PartitionNode};

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_blocked_site_is_read_stale_as_a_last_resort_and_its_neighbour_fresh() {
        let directory = tempfile::tempdir().unwrap();
        let node = PartitionNode::start(directory.path()).await;
        let group = node.partitions.slots().group_of(SiteId(1));
        let group = node.partitions.group(group).unwrap();
        node.submit(1, 1).await;
        let read_site = async |site, index, freshness| {
            catch_up_for_site(&node.partitions, &group, site, index, freshness)
                .await
                .ok()
        };
        let read = async |index, freshness| read_site(SiteId(1), index, freshness).await;
        let neighbour = (2..)
            .map(SiteId)
            .find(|it| node.partitions.slots().group_of(*it) == group.id())
            .unwrap();
        let site = SiteGeneration::first(SiteId(1));
        let applied = node.partitions.view::<u64>(site).await.unwrap().index;

        let blocked = APPLY_LOCK.lock();
        let reads = async {
            while committed_index(&group) <= applied {
                sleep(Duration::from_millis(5)).await;
            }
            assert_eq!(read(applied, Freshness::Fresh).await, None);
            assert_eq!(read(applied, Freshness::Any).await, Some(false));
            assert_eq!(
                read_site(neighbour, applied, Freshness::Fresh).await,
                Some(true)
            );
            assert_eq!(
                read_site(neighbour, LogIndex(applied.0 + 1), Freshness::Fresh).await,
                None
            );
            let unknown = LogIndex(applied.0 + 2);
            assert_eq!(read(unknown, Freshness::Any).await, None);
            let mut pending = pin!(read(LogIndex(applied.0 + 1), Freshness::Any));
            assert!(timeout(CATCH_UP_TIMEOUT, &mut pending).await.is_err());
            drop(blocked);
            assert_eq!(pending.await, Some(true));
        };
        tokio::join!(node.submit(1, BLOCKED_VISITOR), reads);
        assert_eq!(read(applied, Freshness::Fresh).await, Some(true));
        node.stop().await;
    }
}
