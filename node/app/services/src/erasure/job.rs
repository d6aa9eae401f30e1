//! Execution of erasures and site deletions. The leader of a site's group coordinates them, and every node purges its
//! own data.
//!
//! All persistent state is in the metadata. A new leader therefore resumes the work, and a node that was down purges
//! its data when it returns.

mod coordinator;
mod former_partitions;
mod identity;
mod in_place;
mod order_copies;
mod other_ids;
mod purge;
mod purge_schedule;
mod retirement;
mod shared_devices;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use ringtail_analytics::{RuleSetError, StateError};
use ringtail_archive::ArchiveError;
use ringtail_checkpoint::{CheckpointStore, StoreError};
use ringtail_history::HistoryError;
use ringtail_log::{LogError, SegmentId};
use ringtail_membership::{NodeHealthMonitor, ReplicaManager};
use ringtail_metadata::{Actor, Erasure, ErasureId, Metadata, MetadataCommand, MetadataError};
use ringtail_partition::{PartitionError, Partitions};
use ringtail_proto::{LogIndex, NodeId, SiteId};
use ringtail_raft::{RaftError, RaftNode};
use ringtail_router::{RouteError, Router};
use ringtail_runtime::Clock;
use tokio::{sync::Semaphore, task::JoinSet};

use self::purge_schedule::PurgeSchedule;
use crate::{archive::ArchiveService, mirror::MirrorService, reprocess::ReprocessService};

pub(crate) use coordinator::redacted_rules;

/// The interval between coordination rounds.
const COORDINATION_INTERVAL: Duration = Duration::from_secs(1);
/// The maximum number of concurrent searches of site histories.
pub(crate) const SEARCHES_MAX: usize = 2;
/// The minimum interval between purge rounds. Each round checkpoints all dirty sites.
const PURGE_INTERVAL: Duration = Duration::from_secs(2);

/// The background job that carries out erasures on this node.
pub(crate) struct ErasureJob {
    pub(crate) node: NodeId,
    pub(crate) actor: Actor,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) replica_manager: Arc<ReplicaManager>,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) node_health: Arc<NodeHealthMonitor>,
    pub(crate) router: Router,
    pub(crate) archive_service: ArchiveService,
    pub(crate) mirror_service: MirrorService,
    pub(crate) reprocess: ReprocessService,
    pub(crate) residue: Residue,
    /// Limits concurrent searches of site history.
    pub(crate) searches: Semaphore,
}

/// In-memory tracking of the erased data that may remain on this node. It is rebuilt after a restart. Its times are
/// readings of [`Clock::elapsed`].
#[derive(Default)]
pub(crate) struct Residue {
    /// The log index up to which the archive must be purged for each erasure.
    checkpointed: Mutex<BTreeMap<ErasureId, LogIndex>>,
    /// The last log segment that may contain data of each erasure's subject.
    segments: Mutex<BTreeMap<ErasureId, SegmentId>>,
    /// The erasures for which the log segment was closed without waiting for the spools of other nodes.
    closed_early: Mutex<BTreeSet<ErasureId>>,
    /// When this process first saw each erasure whose subject is not resolved yet.
    first_seen: Mutex<BTreeMap<ErasureId, Duration>>,
    /// The number of consecutive failed attempts to erase people from a site in place.
    failures: Mutex<BTreeMap<SiteId, u32>>,
    schedule: Mutex<PurgeSchedule>,
    /// The number of partitions in the last purge round.
    partition_count: Mutex<u32>,
}

impl Residue {
    /// Drops the state of all erasures except the given ones.
    fn retain(&self, erasures: &[Arc<Erasure>]) {
        let is_kept = |id: &ErasureId| erasures.iter().any(|erasure| erasure.id == *id);
        self.checkpointed.lock().retain(|id, _| is_kept(id));
        self.segments.lock().retain(|id, _| is_kept(id));
        self.closed_early.lock().retain(is_kept);
    }
}

/// An error in an erasure step. The step is retried.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ErasureError {
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    #[error(transparent)]
    Partition(#[from] PartitionError),
    #[error(transparent)]
    History(#[from] HistoryError),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Rules(#[from] RuleSetError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Raft(#[from] RaftError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Route(#[from] RouteError),
    #[error("the site's visits or its leader changed while the erasure was prepared")]
    ConcurrentChange,
    #[error("this replica skipped a step of erasure {0}; reprocess the site to finish it")]
    StepSkipped(ErasureId),
    #[error("cannot delete snapshots: {0}")]
    Snapshots(#[from] std::io::Error),
    #[error("the node is shutting down")]
    Stopping,
}

impl ErasureJob {
    /// Runs until aborted. Coordination and purging run concurrently, so a long search does not delay other erasures.
    pub(crate) async fn run(self: Arc<Self>) {
        tokio::join!(
            self.run_coordinator(),
            self.run_purger(),
            self.run_retirement()
        );
    }

    async fn run_coordinator(self: &Arc<Self>) {
        let mut ticks = self.clock.job_timer("erasure", COORDINATION_INTERVAL);
        let (mut tasks, mut in_progress) = (JoinSet::new(), BTreeSet::new());
        loop {
            tokio::select! {
                () = ticks.tick() => {
                    for task in self.coordinate().await {
                        if in_progress.insert(task) {
                            let job = Arc::clone(self);
                            tasks.spawn(async move { job.run_task(task).await });
                        }
                    }
                }
                Some(joined) = tasks.join_next() => match joined.map_err(tokio::task::JoinError::try_into_panic) {
                    Ok(task) => _ = in_progress.remove(&task),
                    Err(Ok(panic)) => std::panic::resume_unwind(panic),
                    // The runtime is shutting down.
                    Err(Err(_)) => return,
                },
            }
        }
    }

    async fn run_purger(&self) {
        let mut ticks = self.clock.job_timer("erasure", PURGE_INTERVAL);
        loop {
            ticks.tick().await;
            self.purge().await;
        }
    }

    async fn execute(&self, command: MetadataCommand) -> Result<(), ErasureError> {
        let executed = self.metadata.execute(command, &self.actor, "").await;
        Ok(executed.map(drop)?)
    }
}

/// Logs and counts a failed step. The next round retries it, and other steps continue.
fn log_failure(step: Result<(), ErasureError>) {
    if let Err(error) = step {
        metrics::counter!("ringtail_erasure_failures_total").increment(1);
        tracing::warn!(%error, "erase: step failed and will be retried");
    }
}
