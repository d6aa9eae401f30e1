//! The state of one partition, shared by its actors, its Raft state machine and its maintenance task.

use std::{
    ops::Deref,
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
};

use parking_lot::{Mutex, RwLock};
use ringtail_checkpoint::{GroupStore, StoreError};
use ringtail_proto::{GroupId, SiteGeneration};
use ringtail_runtime::spawn_blocking;
use tokio::sync::RwLockReadGuard;

use crate::{
    error::{PartitionError, SiteError},
    machine::SiteMachine,
    options::PartitionOptions,
    rows::{
        checkpointed_index::CheckpointedIndex, complete_generations::complete_generations,
        durable_index_row::DurableIndexRow, group_history::GroupHistory,
        recorded_since::clear_recorded_since, retention_bound::RetentionBound,
    },
    scrub::CopyRequest,
    site::sites::ActiveSites,
    split::{fence::UnappliedSplits, foreign_rows::cleared_split},
    state::{
        context::{Counters, PartitionContext, PartitionDeps},
        last_data_index::LastDataIndex,
        log_holds::LogHolds,
        node_state::SharedNodeState,
        progress::PartitionProgress,
        recent_verdicts::RecentVerdicts,
        roll_ups::RollUpQueue,
        verdict_cache::VerdictCache,
    },
};

/// The state shared by a partition's actors, Raft state machine and maintenance task.
pub(crate) struct Partition {
    /// The state shared with the site actors. The partition dereferences to it.
    pub(crate) context: Arc<PartitionContext>,
    pub(crate) node: Arc<SharedNodeState>,
    pub(crate) sites: ActiveSites,
    /// Sites with pending rollups.
    pub(crate) roll_ups: Mutex<RollUpQueue>,
    /// The earliest time at which applying may wait for another eviction to free memory.
    pub(crate) next_eviction_ms: AtomicU64,
    /// The number of events that were applied since the partition was opened.
    pub(crate) applied_events: AtomicU64,
    /// Held while entries are applied. Any other holder sees all sites at the same index.
    pub(crate) applying: tokio::sync::Mutex<()>,
    /// Take the read lock to access rows or sites, and the write lock to replace them all. Only the outermost caller
    /// may take the read lock, because a waiting writer blocks new readers, including those that already hold it.
    state_lock: tokio::sync::RwLock<()>,
    /// Held while a build writes rows, so that it does not write to a generation whose rows are being removed.
    pub(crate) building: tokio::sync::Mutex<()>,
    /// Held while the durable index is written, so that a lower value cannot overwrite a higher one.
    pub(crate) durable_index_lock: Arc<tokio::sync::Mutex<()>>,
    /// Keeps the durable index from advancing while a consistent snapshot reads the log.
    pub(crate) log_holds: LogHolds,
    /// Held while this node sets the group's time back.
    pub(crate) resetting_time: tokio::sync::RwLock<()>,
    pub(crate) recent_verdicts: Mutex<RecentVerdicts>,
    /// The verdict cache, prefetched by the archiver.
    pub(crate) verdict_cache: Mutex<Option<VerdictCache>>,
    /// The requests for copies of sites, which the next history command serves.
    pub(crate) copy_requests: Mutex<Vec<CopyRequest>>,
    pub(crate) unapplied_splits: Mutex<UnappliedSplits>,
    /// The number of bytes received of the current incoming snapshot.
    received_bytes: Mutex<Weak<AtomicU64>>,
}

impl Deref for Partition {
    type Target = PartitionContext;

    fn deref(&self) -> &PartitionContext {
        &self.context
    }
}

impl Partition {
    /// Opens the partition at the durable index found in the store.
    pub(crate) fn open(
        group: GroupId,
        machine: Arc<dyn SiteMachine>,
        deps: PartitionDeps,
        options: PartitionOptions,
        node: Arc<SharedNodeState>,
    ) -> Result<Arc<Self>, PartitionError> {
        let rows = deps.store.group(group)?;
        let progress = read_progress(group, &*rows, options.is_archive_enabled)?;
        clear_recorded_since(&*rows, options.is_mirror_enabled)?;
        let context = Arc::new(PartitionContext {
            group,
            machine,
            deps,
            options,
            memory: Arc::clone(&node.memory),
            counters: Counters::default(),
            rows: RwLock::new(rows),
            revisions: AtomicU64::new(0),
            progress: Mutex::new(progress),
        });
        Ok(Arc::new(Self {
            sites: ActiveSites::new(context.clone()),
            context,
            node,
            roll_ups: Mutex::default(),
            applied_events: AtomicU64::new(0),
            next_eviction_ms: AtomicU64::new(0),
            applying: tokio::sync::Mutex::default(),
            state_lock: tokio::sync::RwLock::default(),
            building: tokio::sync::Mutex::default(),
            durable_index_lock: Arc::default(),
            log_holds: LogHolds::default(),
            resetting_time: tokio::sync::RwLock::default(),
            recent_verdicts: Mutex::default(),
            verdict_cache: Mutex::default(),
            copy_requests: Mutex::default(),
            unapplied_splits: Mutex::default(),
            received_bytes: Mutex::default(),
        }))
    }

    /// Takes the read lock of `state_lock` for access to rows and sites. Fails if the partition is closed.
    pub(crate) async fn acquire_shared(&self) -> Result<RwLockReadGuard<'_, ()>, PartitionError> {
        let access = self.state_lock.read().await;
        if self.progress.lock().is_closed {
            Err(PartitionError::NotHere(self.group))
        } else {
            Ok(access)
        }
    }

    /// Closes the partition. Waits for running operations to finish and rejects all later ones.
    pub(crate) async fn close(&self) {
        let _exclusive = self.state_lock.write().await;
        self.progress.lock().is_closed = true;
        self.sites.clear();
    }

    /// Installs the rows of a received snapshot. `switch` replaces the old rows while the write lock is held.
    pub(crate) async fn install_snapshot(
        &self,
        durable_index: DurableIndexRow,
        switch: impl FnOnce() -> Result<Arc<dyn GroupStore>, StoreError> + Send + 'static,
    ) -> Result<(), PartitionError> {
        let _exclusive = self.state_lock.write().await;
        let (applied, is_closed) = {
            let progress = self.progress.lock();
            (progress.applied, progress.is_closed)
        };
        if is_closed {
            return Err(PartitionError::NotHere(self.group));
        }
        if applied > Some(durable_index.position) {
            return Err(self.snapshot_error(format!(
                "its durable index {} is below the applied position {} of this replica",
                durable_index.position,
                applied.map_or_else(String::new, |position| position.to_string())
            )));
        }
        let (group, is_archive_enabled) = (self.group, self.options.is_archive_enabled);
        let is_mirror_enabled = self.options.is_mirror_enabled;
        let switched = spawn_blocking(move || {
            let rows = switch()?;
            let progress = read_progress(group, &*rows, is_archive_enabled)?;
            clear_recorded_since(&*rows, is_mirror_enabled)?;
            Ok::<_, PartitionError>((rows, progress))
        });
        let switched = switched.await;
        let (rows, mut switched) = switched.map_err(|_| PartitionError::Stopping(group))??;
        *self.rows.write() = rows;
        *self.verdict_cache.lock() = None;
        self.recent_verdicts.lock().clear_inherited_through();
        let mut progress = self.progress.lock();
        switched.failure = progress.failure.take();
        *progress = switched;
        drop(progress);
        self.sites.clear();
        *self.roll_ups.lock() = RollUpQueue::default();
        Ok(())
    }

    /// Registers an incoming snapshot. The caller updates the returned byte counter until the transfer ends.
    pub(crate) fn begin_receiving(&self) -> Arc<AtomicU64> {
        let bytes = Arc::new(AtomicU64::new(0));
        *self.received_bytes.lock() = Arc::downgrade(&bytes);
        bytes
    }

    /// Returns the number of bytes received so far if a snapshot is being received.
    pub(crate) fn received_bytes(&self) -> Option<u64> {
        let bytes = self.received_bytes.lock().upgrade()?;
        Some(bytes.load(Ordering::Relaxed))
    }

    /// Returns true if the replica has a state, because it applied the log from the start or loaded or received rows.
    /// An uninitialized replica cannot serve queries.
    pub(crate) fn is_initialized(&self) -> bool {
        self.progress.lock().applied.is_some()
    }

    /// Fails if the replica has no state yet.
    pub(crate) fn check_initialized(&self) -> Result<(), PartitionError> {
        if self.is_initialized() {
            Ok(())
        } else {
            Err(PartitionError::NotInitialized(self.group))
        }
    }

    /// Returns the durable index that is stored on disk.
    pub(crate) fn durable_index(&self) -> Option<DurableIndexRow> {
        self.progress.lock().durable_index.clone()
    }

    pub(crate) fn failure(&self) -> Option<String> {
        self.progress.lock().failure.clone()
    }

    pub(crate) fn fail(&self, error: &PartitionError) {
        let group = self.group;
        let mut progress = self.progress.lock();
        progress.failure.get_or_insert_with(|| error.to_string());
        drop(progress);
        self.node
            .failure
            .set(|| format!("partition {group} has stopped: {error}"));
    }

    /// Reports a poisoned store as a fatal error, because it rejects the writes of all partitions until it is reopened.
    pub(crate) fn report_store_failure(&self, error: &PartitionError) {
        if let PartitionError::Store(store @ StoreError::Poisoned { .. })
        | PartitionError::Site {
            error: SiteError::Store(store @ StoreError::Poisoned { .. }),
            ..
        } = error
        {
            self.node.failure.set(|| store.to_string());
        }
    }

    pub(crate) fn snapshot_error(&self, message: String) -> PartitionError {
        PartitionError::Snapshot {
            group: self.group,
            message,
        }
    }

    pub(crate) fn site_error(
        &self,
        site: SiteGeneration,
        error: impl Into<crate::SiteError>,
    ) -> PartitionError {
        PartitionError::Site {
            site,
            error: error.into(),
        }
    }
}

fn read_progress(
    group: GroupId,
    rows: &dyn GroupStore,
    is_archive_enabled: bool,
) -> Result<PartitionProgress, PartitionError> {
    let snapshot = rows.snapshot();
    let durable_index = snapshot.get(&DurableIndexRow::KEY)?;
    let durable_index = durable_index.map(|bytes| DurableIndexRow::decode(group, bytes));
    let history = GroupHistory::load(group, &*snapshot)?;
    let complete = complete_generations(&*snapshot)?;
    let mut progress = PartitionProgress::new(durable_index.transpose()?, history, complete);
    let durable_index = progress
        .durable_index
        .as_ref()
        .map(|durable_index| durable_index.position.index);
    progress.last_data_index =
        LastDataIndex::load(snapshot.get(&LastDataIndex::KEY)?, durable_index)?;
    if let Some(row) = snapshot.get(&CheckpointedIndex::KEY)? {
        progress.checkpointed = CheckpointedIndex::decode(&row)?;
    }
    progress.cleared_split = cleared_split(&*snapshot)?;
    // Without an archive, the stored retention bound no longer applies.
    if is_archive_enabled || progress.history.manifest.archived().is_some() {
        let bound = snapshot.get(&RetentionBound::KEY)?;
        let bound = bound.map(|row| RetentionBound::decode(&row)).transpose()?;
        progress.retention_bound = bound;
        progress.retain_for_archive();
    }
    Ok(progress)
}
