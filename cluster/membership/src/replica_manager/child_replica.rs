//! Makes this node's replica of a new partition from its replica of the parent.

use std::time::Duration;

use parking_lot::Mutex;
use ringtail_metadata::{GrowthChange, Split, SplitStage};
use ringtail_partition::{ChildCopy, PartitionError};
use ringtail_proto::GroupId;
use ringtail_raft::Group;
use ringtail_router::Router;
use ringtail_runtime::Backoff;
use tokio::time::{Instant, sleep, timeout};

use super::{RETRY_INTERVAL, ReplicaManager, set_local, splits::StepResult};

const POLL_INTERVAL: Duration = Duration::from_millis(10);
const RETRY: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(30));
/// How long a copy may still take once the child serves. After that, the child's leader sends a snapshot.
const LATE_COPY_MAX: Duration = Duration::from_secs(5);
/// The interval between pre-votes while the other replicas are being opened.
const ELECTION_INTERVAL: Duration = Duration::from_millis(40);

impl ReplicaManager {
    /// Runs until it is aborted. No other task opens the group in `copying_child`.
    pub(super) async fn copy_children(
        &self,
        router: &Router,
        copying_child: &Mutex<Option<GroupId>>,
    ) {
        let (mut changes, mut failures) = (self.metadata.changes(), 0);
        loop {
            changes.mark_unchanged();
            let current = || self.metadata.view().cluster()?.growth.split.clone();
            if let Some(split) = current().filter(|it| {
                it.stage <= SplitStage::Switching && self.raft.group(it.child).is_none()
            }) {
                *copying_child.lock() = Some(split.child);
                let outcome = self.create_child(&split, router).await;
                *copying_child.lock() = None;
                failures = if outcome.is_ok() { 0 } else { failures + 1 };
                if let Err(error) = outcome {
                    tracing::warn!(parent = %split.parent, child = %split.child, %error, "split: the copy failed and will be made again");
                    let next_stage = async {
                        while current().is_some_and(|it| it.stage == split.stage)
                            && changes.changed().await.is_ok()
                        {}
                    };
                    sleep(RETRY.first).await;
                    _ = timeout(RETRY.after(failures) - RETRY.first, next_stage).await;
                    continue;
                }
            }
            _ = timeout(RETRY_INTERVAL, changes.changed()).await;
        }
    }

    async fn create_child(&self, split: &Split, router: &Router) -> StepResult {
        let (partitions, child) = (&self.partitions, split.child);
        if split.stage == SplitStage::Cancelled
            || !self
                .metadata
                .view()
                .hosted_by(self.node)
                .contains(&split.parent)
        {
            return Ok(partitions
                .discard_unfinished_copy(&self.raft, child)
                .await?);
        }
        if self.suspended.groups().contains(&child) || self.discarded.0.lock().contains(&child) {
            return Ok(());
        }
        let copy = if partitions.has_finished_copy(child)? {
            None
        } else {
            if split.stage == SplitStage::Copying && split.prepared.contains(&self.node) {
                self.change_growth(GrowthChange::RecordUnprepared(self.node))
                    .await?;
            }
            let mut copy = partitions
                .copy_for_child(&self.raft, (split.parent, child), &split.slots)
                .await?;
            if !self.follow_parent(&mut copy, child).await? {
                return Ok(());
            }
            Some(copy)
        };
        // The local metadata can be older than the parent's log.
        while !router.has_route(child) {
            sleep(POLL_INTERVAL).await;
        }
        if !self.metadata.view().hosted_by(self.node).contains(&child) {
            return Ok(());
        }
        let replica = match copy {
            Some(copy) => copy.open(partitions, &self.raft).await?,
            None => partitions.open_replica(&self.raft, child).await?,
        };
        tracing::info!(parent = %split.parent, %child, "split: the new replica is open");
        set_local(router, child, self.log(replica.clone()));
        if partitions.is_leader(split.parent) {
            _ = timeout(RETRY_INTERVAL, start_election(&replica)).await;
        }
        Ok(())
    }

    /// Applies the parent's log to a copy until the split. Returns false if the copy is no longer wanted.
    async fn follow_parent(
        &self,
        copy: &mut ChildCopy,
        child: GroupId,
    ) -> Result<bool, PartitionError> {
        if !copy.catch_up().await? {
            copy.checkpoint().await?;
            copy.catch_up().await?;
        }
        let current = || self.metadata.view().split().filter(|it| it.child == child);
        let reporting = async {
            loop {
                if current().is_some_and(|it| {
                    it.stage == SplitStage::Copying && !it.prepared.contains(&self.node)
                }) && let Err(error) = self
                    .change_growth(GrowthChange::RecordPrepared(child, self.node))
                    .await
                {
                    tracing::warn!(%child, %error, "split: cannot report the copy; will retry");
                }
                sleep(RETRY_INTERVAL).await;
            }
        };
        let following = async {
            let mut last_wanted = Instant::now();
            while !copy.catch_up().await? {
                if current().is_some_and(|it| it.stage <= SplitStage::Switching) {
                    last_wanted = Instant::now();
                } else if last_wanted.elapsed() > LATE_COPY_MAX {
                    return Ok(false);
                }
                sleep(POLL_INTERVAL).await;
            }
            Ok(true)
        };
        tokio::select! {
            biased;
            outcome = following => outcome,
            outcome = reporting => outcome,
        }
    }
}

/// Starts an election as soon as a majority of the replicas is open, instead of waiting for the election timeout.
async fn start_election(replica: &Group) {
    let leadership = replica.watch_leadership();
    // A finished copy has voted in the term after its last entry.
    let first_term = replica.applied().map_or(0, |it| it.term) + 1;
    while leadership.current().term <= first_term && replica.stand_for_election().await.is_ok() {
        sleep(ELECTION_INTERVAL).await;
    }
}
