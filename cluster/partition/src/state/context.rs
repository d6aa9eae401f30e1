//! The state that a partition shares with its site actors.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use ringtail_checkpoint::{CheckpointStore, GroupStore};
use ringtail_proto::{GroupId, SiteGeneration, UnixMillis};
use ringtail_raft::LogPosition;
use ringtail_runtime::Clock;

use crate::{
    log_source::LogSource,
    machine::SiteMachine,
    options::PartitionOptions,
    spawner::Spawner,
    state::{feeds::Feeds, progress::Progress},
};

/// The part of a partition that its site actors use.
///
/// It holds no actor address, so an actor does not keep itself or its partition alive.
pub(crate) struct PartitionContext {
    pub(crate) group: GroupId,
    pub(crate) machine: Arc<dyn SiteMachine>,
    pub(crate) seams: Seams,
    pub(crate) options: PartitionOptions,
    pub(crate) counters: Counters,
    pub(crate) rows: RwLock<Arc<dyn GroupStore>>,
    pub(crate) revisions: AtomicU64,
    pub(crate) progress: Mutex<Progress>,
}

/// What a partition is given by the composition root.
#[derive(Clone)]
pub struct Seams {
    /// Where rows rest.
    pub store: Arc<dyn CheckpointStore>,
    /// The log, for rebuilding a site.
    pub log: Arc<dyn LogSource>,
    /// How old things are.
    pub clock: Arc<dyn Clock>,
    /// Where actors run.
    pub spawner: Arc<dyn Spawner>,
    /// Bytes of commands applied by all partitions of the node.
    pub node_log_bytes: Arc<AtomicU64>,
}

/// Counts since the process started.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    /// Bytes of applied commands.
    pub(crate) log_bytes: AtomicU64,
    /// Bytes of values that checkpoints and roll-ups gave to the store.
    pub(crate) value_bytes: AtomicU64,
    pub(crate) events: AtomicU64,
    pub(crate) checkpoints: AtomicU64,
    pub(crate) poisoned: AtomicU64,
}

impl PartitionContext {
    /// The group's rows. A handle that is kept takes no batches once a snapshot has brought other rows.
    pub(crate) fn rows(&self) -> Arc<dyn GroupStore> {
        self.rows.read().clone()
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.seams.clock.monotonic_ms()
    }

    /// A revision of a site's rows that no site of the partition had before, whichever of its actors asks.
    pub(crate) fn next_revision(&self) -> u64 {
        self.revisions.fetch_add(1, Ordering::Relaxed)
    }

    /// The last applied entry and the highest stamp so far.
    pub(crate) fn applied(&self) -> (Option<LogPosition>, UnixMillis) {
        let progress = self.progress.lock();
        (progress.applied, progress.stamp)
    }

    /// Who archives has to know which hours changed; once the archive has visits, also while this node archives nothing.
    pub(crate) fn notes_hours(&self) -> bool {
        self.options.archives || self.progress.lock().history.manifest.visits().is_some()
    }

    /// Which generations take entries now.
    pub(crate) fn feeds(&self) -> Feeds {
        self.progress.lock().feeds.clone()
    }

    /// The rules of a generation that has an actor; one that was forgotten since its end is fed nothing more.
    pub(crate) fn rules(&self, site: SiteGeneration) -> Bytes {
        let progress = self.progress.lock();
        let fed = progress.history.generations.get(site);
        fed.map(|fed| fed.rules.clone()).unwrap_or_default()
    }
}
