//! The work that keeps a node's routes and its partitions' logs in step with the splits in the metadata.

use std::{error::Error, sync::Arc, time::Duration};

use futures::{FutureExt as _, TryFutureExt as _, future::BoxFuture};
use ringtail_metadata::{Actor, Cluster, GrowthChange, MetadataCommand, SplitStage};
use ringtail_partition::{PartitionLayout, SplitFence};
use ringtail_proto::{GroupId, stored::SplitPhase};
use ringtail_raft::LogPosition;
use ringtail_ring::SlotSet;
use ringtail_router::{EntryFence, Router};
use ringtail_runtime::Backoff;
use tokio::{
    task::JoinHandle,
    time::{sleep, timeout},
};

use super::{RETRY_INTERVAL, ReplicaManager};

/// The interval at which the partitions of a running split are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time after which a step is abandoned. A leader that has lost its quorum would wait indefinitely.
const STEP_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after rows could not be removed, because each attempt reads all rows of the partition.
const REMOVAL_RETRY: Backoff = Backoff::new(RETRY_INTERVAL, Duration::from_mins(5));

pub(super) type StepResult = Result<(), Box<dyn Error + Send + Sync>>;

pub(super) struct RouterFence(pub(super) SplitFence);

impl EntryFence for RouterFence {
    fn check(&self, entry: &[u8]) -> Result<(), String> {
        self.0.check(entry).map_err(|error| error.to_string())
    }

    fn confirm<'a>(
        &'a self,
        entry: &'a [u8],
        committed: LogPosition,
    ) -> BoxFuture<'a, Result<(), String>> {
        self.0
            .confirm(entry, committed)
            .map_err(|error| error.to_string())
            .boxed()
    }
}

/// Tasks that are aborted on drop.
struct LeaderWatchers(Vec<JoinHandle<()>>);

impl Drop for LeaderWatchers {
    fn drop(&mut self) {
        self.0.iter().for_each(JoinHandle::abort);
    }
}

impl ReplicaManager {
    /// Passes each new slot table to the router and the partitions.
    pub(super) async fn follow_layout(&self, router: &Router) {
        let (mut changes, mut watchers, mut known) =
            (self.metadata.changes(), LeaderWatchers(Vec::new()), None);
        loop {
            changes.mark_unchanged();
            if let Some(cluster) = self
                .metadata
                .view()
                .cluster()
                .filter(|it| known.as_ref() != Some(it))
            {
                self.partitions.set_layout(PartitionLayout {
                    slots: Arc::new(cluster.slots.clone()),
                    lineage: cluster.growth.lineage.clone(),
                    handover: cluster
                        .split()
                        .filter(|it| it.stage <= SplitStage::Switching)
                        .map(|it| (it.parent, it.child)),
                });
                let added = Vec::from_iter(
                    (1..=cluster.groups)
                        .map(GroupId)
                        .filter(|it| !router.has_route(*it)),
                );
                // This node may have begun a copy of a child that it does not host.
                self.orphaned.0.lock().extend(&added);
                let (routes, tasks): (_, Vec<_>) =
                    added.into_iter().map(|group| self.route(group)).unzip();
                watchers.0.extend(tasks);
                if router
                    .add_routes(cluster.slots.clone(), routes)
                    .await
                    .is_err()
                {
                    return;
                }
                known = Some(cluster);
            }
            _ = timeout(RETRY_INTERVAL, changes.changed()).await;
        }
    }

    /// Advances the splits of the groups that this node leads.
    pub(super) async fn lead_splits(&self) {
        let mut changes = self.metadata.changes();
        loop {
            changes.mark_unchanged();
            let cluster = self
                .metadata
                .view()
                .cluster()
                .filter(|it| !it.growth.lineage.0.is_empty());
            if let Some(cluster) = &cluster {
                for group in self.partitions.led() {
                    let step = timeout(STEP_TIMEOUT, self.advance(cluster, group)).await;
                    if let Err(error) = step.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                        tracing::warn!(%group, %error, "split: a step failed and will be retried");
                    }
                }
            }
            let is_splitting = cluster.is_some_and(|it| it.split().is_some());
            _ = timeout(
                if is_splitting {
                    POLL_INTERVAL
                } else {
                    RETRY_INTERVAL
                },
                changes.changed(),
            )
            .await;
        }
    }

    /// Takes a group's next step. A restored group can also be behind splits that the metadata has finished.
    async fn advance(&self, cluster: &Cluster, group: GroupId) -> StepResult {
        let (partitions, lineage) = (&self.partitions, &cluster.growth.lineage);
        let ownership = partitions.ownership(group)?;
        // The local metadata can be older than the partition.
        let has_passed = |stage| {
            let child = ownership
                .last_child()
                .filter(|it| lineage.0.contains_key(it));
            child.is_some_and(|child| {
                cluster
                    .split()
                    .is_none_or(|it| it.child != child || it.stage > stage)
            })
        };
        let is_phase_over = match ownership.phase() {
            SplitPhase::Idle => false,
            SplitPhase::HandingOver => has_passed(SplitStage::Switching),
            SplitPhase::Sharing => has_passed(SplitStage::Dividing),
            // Otherwise the archiver ends this phase.
            SplitPhase::Dividing => partitions.lacks_archive(group),
        };
        if is_phase_over {
            return Ok(partitions.end_phase(group, &ownership).await?);
        }
        let is_idle = ownership.phase() == SplitPhase::Idle;
        if is_idle
            && let Some(child) = lineage
                .children(group)
                .find(|it| Some(*it) > ownership.last_child())
        {
            let slots = SlotSet::matching(|slot| {
                lineage.comes_from(cluster.slots.group_of_slot(slot), child)
            });
            return Ok(partitions.hand_over(group, child, slots).await?);
        }
        let finished = cluster.split().filter(|split| match split.stage {
            SplitStage::Cancelled | SplitStage::Copying => false,
            SplitStage::Switching => group == split.child,
            SplitStage::Dividing => group == split.child && is_idle,
            SplitStage::Cleaning => group == split.parent && is_idle,
        });
        if let Some(split) = finished {
            // This commits an entry of the leader's term, which proves that a quorum has the child's data.
            partitions.group(group)?.read_index().await?;
            self.change_growth(GrowthChange::EndStage(split.child, split.stage))
                .await?;
            tracing::info!(parent = %split.parent, child = %split.child, stage = ?split.stage, "split: a stage has ended");
        }
        Ok(())
    }

    pub(super) async fn change_growth(&self, change: GrowthChange) -> StepResult {
        let actor = Actor::new(format!("node {}", self.node));
        self.metadata
            .execute(MetadataCommand::ChangeGrowth(change), &actor, "")
            .await?;
        Ok(())
    }

    /// Removes the rows that the local replicas have handed over.
    pub(super) async fn remove_foreign_rows(&self) {
        let mut failures = 0;
        loop {
            sleep(REMOVAL_RETRY.after(failures + 1)).await;
            let mut has_failed = false;
            for group in self.partitions.hosted() {
                if let Err(error) = self.partitions.remove_foreign_rows(group).await {
                    tracing::warn!(%group, %error, "split: cannot remove the rows of a child yet; will retry");
                    has_failed = true;
                }
            }
            failures = if has_failed { failures + 1 } else { 0 };
        }
    }
}
