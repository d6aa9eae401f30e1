//! Erasures on their way, and sites that are being deleted: what the leader of a site's group decides, and what every node
//! has to clear.
//!
//! All that has to be remembered is in the metadata. So whoever leads next goes on, and a node that was down does its part
//! when it comes back.

mod clearing;
mod leading;
mod linked;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use ringtail_analytics::RuleSetError;
use ringtail_archive::ArchiveError;
use ringtail_checkpoint::{CheckpointStore, StoreError};
use ringtail_history::HistoryError;
use ringtail_log::{LogError, SegmentId};
use ringtail_membership::{ReplicaManager, NodeHealthMonitor};
use ringtail_metadata::{Actor, MetadataCommand, Erasure, ErasureId, Metadata, MetadataError};
use ringtail_partition::{PartitionError, Partitions};
use ringtail_proto::{LogIndex, NodeId};
use ringtail_raft::RaftNode;
use ringtail_router::Router;
use ringtail_runtime::ticker;
use tokio::{sync::Semaphore, time::Instant};

use crate::{archive::Past, mirror::Mirroring, reprocess::Reprocess};

pub(crate) use leading::cleansed;

/// Time between two looks at erasures that somebody waits for.
const LEAD_INTERVAL: Duration = Duration::from_secs(1);
/// Searches at once: each holds a part of a site's past in memory.
pub(crate) const SEARCHES_MAX: usize = 2;
/// Least time between two rounds of clearing: each writes all that is dirty.
const CLEAR_INTERVAL: Duration = Duration::from_secs(2);

/// Looks after erasures on this node.
pub(crate) struct Eraser {
    pub(crate) node: NodeId,
    pub(crate) actor: Actor,
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) hosting: Arc<ReplicaManager>,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) vitals: Arc<NodeHealthMonitor>,
    pub(crate) router: Router,
    pub(crate) past: Past,
    pub(crate) mirroring: Mirroring,
    pub(crate) reprocess: Reprocess,
    pub(crate) traces: Traces,
    /// Turns for those who look through a site's past.
    pub(crate) searches: Semaphore,
}

/// What this process knows of what is left here; it finds out again after a restart.
#[derive(Default)]
pub(crate) struct Traces {
    /// Up to where the archive has to be looked through for an erasure.
    settled: Mutex<BTreeMap<ErasureId, LogIndex>>,
    /// The last segment of the log that may hold something of a subject.
    segments: Mutex<BTreeMap<ErasureId, SegmentId>>,
    /// Since when this process has known of erasures that were only asked for yet.
    asked: Mutex<BTreeMap<ErasureId, Instant>>,
    pace: Mutex<Option<Pace>>,
}

/// How clearing goes on in the ring.
struct Pace {
    /// The newest erasure.
    newest: Option<ErasureId>,
    /// Places that all nodes have cleared.
    cleared: usize,
    /// Since when it has been so many.
    since: Instant,
    /// The last round here.
    last: Instant,
}

impl Traces {
    /// Forgets those that are done.
    fn keep_only(&self, erasures: &[Arc<Erasure>]) {
        let is_kept = |id: &ErasureId| erasures.iter().any(|erasure| erasure.id == *id);
        self.settled.lock().retain(|id, _| is_kept(id));
        self.segments.lock().retain(|id, _| is_kept(id));
    }

    /// True when it is time for a round. While nothing comes of it (a node is down, a store does not answer), rounds become
    /// rare: they cost, and somebody may be away for days.
    fn is_round_due(&self, erasures: &[Arc<Erasure>]) -> bool {
        let cleared = erasures.iter().flat_map(|erasure| erasure.cleared.values());
        let cleared = cleared.map(BTreeMap::len).sum();
        let now = Instant::now();
        let mut pace = self.pace.lock();
        let newest = erasures.last().map(|erasure| erasure.id);
        let is_same = |pace: &Pace| pace.cleared == cleared && pace.newest == newest;
        let known = pace.take().filter(is_same);
        let (since, last) = known.map_or((now, None), |pace| (pace.since, Some(pace.last)));
        let is_due = last.is_none_or(|last| now - last >= (now - since) / 4);
        *pace = Some(Pace {
            newest,
            cleared,
            since,
            last: last.filter(|_| !is_due).unwrap_or(now),
        });
        is_due
    }
}

/// Why a step has to be tried again.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ErasingError {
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
    Store(#[from] StoreError),
    #[error("snapshots cannot be dropped: {0}")]
    Snapshots(#[from] std::io::Error),
    #[error("the node stops")]
    Stopping,
}

impl Eraser {
    /// Rounds until it is aborted. Who is looked for in a long history does not keep others from being cleared.
    pub(crate) async fn run(self: Arc<Self>) {
        tokio::join!(self.lead_on(), self.clear_on());
    }

    async fn lead_on(&self) {
        let mut ticks = ticker(LEAD_INTERVAL);
        let (mut searches, mut searched_for) = (FuturesUnordered::new(), BTreeSet::new());
        loop {
            tokio::select! {
                _ = ticks.tick() => {
                    for asked in self.lead().await {
                        if searched_for.insert(asked.id) {
                            searches.push(self.find_subject(asked));
                        }
                    }
                }
                Some(erasure) = searches.next() => {
                    searched_for.remove(&erasure);
                }
            }
        }
    }

    async fn clear_on(&self) {
        let mut ticks = ticker(CLEAR_INTERVAL);
        loop {
            ticks.tick().await;
            self.clear().await;
        }
    }

    async fn execute(&self, command: MetadataCommand) -> Result<(), ErasingError> {
        let executed = self.metadata.execute(command, &self.actor, "").await;
        Ok(executed.map(drop)?)
    }
}

/// What fails is tried again, and keeps nothing else from going on.
fn note(step: Result<(), ErasingError>) {
    if let Err(error) = step {
        metrics::counter!("ringtail_erasure_failures_total").increment(1);
        tracing::warn!(%error, "erase: a step failed and will be tried again");
    }
}
