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
    state::{
        active_generations::ActiveGenerations, memory_budget::MemoryBudget,
        progress::PartitionProgress,
    },
};

/// The part of a partition that its site actors use.
///
/// It holds no actor address, so an actor does not keep itself or its partition alive.
pub(crate) struct PartitionContext {
    pub(crate) group: GroupId,
    pub(crate) machine: Arc<dyn SiteMachine>,
    pub(crate) deps: PartitionDeps,
    pub(crate) options: PartitionOptions,
    pub(crate) memory: Arc<MemoryBudget>,
    pub(crate) counters: Counters,
    pub(crate) rows: RwLock<Arc<dyn GroupStore>>,
    pub(crate) revisions: AtomicU64,
    pub(crate) progress: Mutex<PartitionProgress>,
}

/// The dependencies of a partition.
#[derive(Clone)]
pub struct PartitionDeps {
    /// The store for the rows.
    pub store: Arc<dyn CheckpointStore>,
    /// The log, for rebuilding a site.
    pub log: Arc<dyn LogSource>,
    /// The clock for scheduling maintenance.
    pub clock: Arc<dyn Clock>,
    /// The executor for site actors.
    pub spawner: Arc<dyn Spawner>,
    /// The bytes of commands applied by all partitions of the node.
    pub node_log_bytes: Arc<AtomicU64>,
}

/// Counters since the process started.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    /// Bytes of applied commands.
    pub(crate) log_bytes: AtomicU64,
    /// Bytes of values that checkpoints and rollups wrote to the store.
    pub(crate) value_bytes: AtomicU64,
    pub(crate) events: AtomicU64,
    pub(crate) checkpoints: AtomicU64,
    pub(crate) poisoned: AtomicU64,
}

impl PartitionContext {
    /// Returns the group's rows. The handle rejects writes once a snapshot has replaced the rows.
    pub(crate) fn rows(&self) -> Arc<dyn GroupStore> {
        self.rows.read().clone()
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.deps.clock.monotonic_ms()
    }

    /// Returns a new row revision that is unique across all sites and actors of the partition.
    pub(crate) fn next_revision(&self) -> u64 {
        self.revisions.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns the last applied entry and the highest leader timestamp so far.
    pub(crate) fn applied(&self) -> (Option<LogPosition>, UnixMillis) {
        let progress = self.progress.lock();
        (progress.applied, progress.leader_time)
    }

    /// Returns true if changed hours must be recorded for the archiver. Once the archive contains visits, this is
    /// required even if archiving is disabled on this node.
    pub(crate) fn records_changed_hours(&self) -> bool {
        self.options.is_archive_enabled || self.progress.lock().history.manifest.visits().is_some()
    }

    /// Returns the generations that currently receive entries.
    pub(crate) fn active_generations(&self) -> ActiveGenerations {
        self.progress.lock().active_generations.clone()
    }

    /// Returns the rules of a generation that has an actor. They are empty if its record has been removed, in which
    /// case it receives no more entries.
    pub(crate) fn rules(&self, site: SiteGeneration) -> Bytes {
        let progress = self.progress.lock();
        let record = progress.history.generations.get(site);
        record
            .map(|record| record.rules.clone())
            .unwrap_or_default()
    }
}
