//! The deletion of the local archive files of groups that have moved to other nodes. Retention no longer reaches them.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ringtail_archive::{Archive, OrphanPlan};
use ringtail_proto::{GroupId, NodeId};

use crate::{
    ApiError, ServiceDeps,
    ring::{ClusterPoller, ClusterStatus},
};

const INTERVAL: Duration = Duration::from_secs(30);

/// The job that deletes a group's files once all its current hosts have their own copies.
pub(crate) struct FormerGroups {
    deps: ServiceDeps,
    poller: ClusterPoller,
    /// The groups that are known to have no files here.
    cleared: BTreeSet<GroupId>,
    /// For each other group, an index that its leader had applied after the group left this node.
    left_at: BTreeMap<GroupId, u64>,
}

impl FormerGroups {
    pub(crate) const fn new(deps: ServiceDeps, poller: ClusterPoller) -> Self {
        Self {
            deps,
            poller,
            cleared: BTreeSet::new(),
            left_at: BTreeMap::new(),
        }
    }

    /// Runs until aborted.
    pub(crate) async fn run(mut self) {
        let mut ticks = self.deps.clock.job_timer("former groups", INTERVAL);
        loop {
            ticks.tick().await;
            if let Err(error) = self.round().await {
                tracing::warn!(%error, "archive: cannot delete the files of a former group; will retry");
            }
        }
    }

    async fn round(&mut self) -> Result<(), ApiError> {
        let Some(archive) = self.deps.archive.archive() else {
            return Ok(());
        };
        let groups = self.deps.partitions.slots().partitions().into_keys();
        let mut former: BTreeSet<GroupId> =
            groups.filter(|group| !self.is_in_use(*group)).collect();
        // A child may have fetched files of its parent since the last round.
        let lineage = self.deps.metadata.view().lineage();
        self.cleared
            .retain(|group| former.contains(group) && lineage.children(*group).next().is_none());
        self.left_at.retain(|group, _| former.contains(group));
        former.retain(|group| !self.cleared.contains(group));
        if former.is_empty() {
            return Ok(());
        }
        let status = self.poller.poll().await;
        for group in former {
            let Some((_, leader)) = status.leader_of(group) else {
                continue;
            };
            let index = *self.left_at.entry(group).or_insert(leader.applied);
            if self.is_complete_elsewhere(group, index, &status) {
                self.delete(group, &archive).await?;
            }
        }
        Ok(())
    }

    fn is_in_use(&self, group: GroupId) -> bool {
        let desired = self.deps.metadata.view().hosted_by(self.deps.identity.node);
        let (hosted, lineage) = (
            self.deps.partitions.hosted(),
            self.deps.metadata.view().lineage(),
        );
        // A child uses the files of its parent until it has written its own.
        let is_shared = lineage.children(group).any(|it| {
            desired.contains(&it) && !hosted.contains(&it) || self.deps.partitions.is_splitting(it)
        });
        desired.contains(&group) || hosted.contains(&group) || is_shared
    }

    /// Returns true if the group's move has ended, and every host has all files that were listed at `index`.
    fn is_complete_elsewhere(&self, group: GroupId, index: u64, status: &ClusterStatus) -> bool {
        let (placement, replicas) = (
            self.deps.metadata.view().placement(),
            status.group_replicas(group),
        );
        let health = &self.deps.node_health;
        let has_all = |node: &NodeId| {
            let backlog = replicas
                .get(node)
                .and_then(|replica| replica.archive_backlog);
            // A node without a local archive reports the highest index, but has no copy.
            backlog.is_some_and(|it| {
                it.waiting == 0 && (index..u64::MAX).contains(&it.complete_through)
            }) && health
                .replica_faults(*node)
                .is_some_and(|faults| faults.is_healthy())
                && health.missing_files(*node).lost == 0
        };
        let placement = placement.get(&group).filter(|it| it.is_converged(group));
        placement.is_some_and(|placement| placement.hosts.iter().all(has_all))
    }

    async fn delete(&mut self, group: GroupId, archive: &Archive) -> Result<(), ApiError> {
        let orphans = OrphanPlan::find(archive, group, &BTreeMap::new(), u64::MAX).await?;
        for object in &orphans.objects {
            if self.is_in_use(group) {
                return Ok(());
            }
            archive.delete(&object.path).await?;
        }
        if !orphans.objects.is_empty() {
            let files = orphans.objects.len();
            tracing::info!(%group, files, "archive: deleted the files of a group that has moved");
        }
        self.cleared.insert(group);
        Ok(())
    }
}
