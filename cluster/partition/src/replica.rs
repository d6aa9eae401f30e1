//! An open partition on this node, with its state, its Raft group and its maintenance task.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use parking_lot::Mutex;
use ringtail_proto::GroupId;
use ringtail_raft::{Group, RaftNode};
use ringtail_runtime::JobTimer;
use tokio::{
    sync::{Semaphore, SemaphorePermit, watch},
    task::JoinHandle,
};

use crate::{
    apply::PartitionMachine, checkpoint::maintenance::Maintenance, error::PartitionError,
    log_source::DurableIndexSink, partition::Partition, status::PartitionStatus,
};

/// One open partition.
pub(crate) struct Replica {
    pub(crate) partition: Arc<Partition>,
    pub(crate) raft: Group,
    pub(crate) maintenance: Arc<Maintenance>,
    query_permits: Semaphore,
    stop: watch::Sender<bool>,
    maintenance_task: Mutex<Option<JoinHandle<()>>>,
}

impl Replica {
    /// Replays the log after the durable index and starts the maintenance task.
    pub(crate) async fn open(
        raft: &RaftNode,
        partition: Arc<Partition>,
    ) -> Result<Arc<Self>, PartitionError> {
        let context = Arc::clone(&partition.context);
        let (group, deps, options) = (context.group, &context.deps, &context.options);
        let raft_machine = Arc::new(PartitionMachine::resuming(partition.clone()));
        let raft = match raft.open_group(group, raft_machine).await {
            Ok(raft) => raft,
            Err(error) => {
                // Part of the log may have been applied, so stop the actors.
                partition.close().await;
                return Err(error.into());
            }
        };
        let durable_index_sink: Arc<dyn DurableIndexSink> = Arc::new(raft.clone());
        let maintenance = Arc::new(Maintenance::new(partition.clone(), durable_index_sink));
        let (stop, stopped) = watch::channel(false);
        let round_interval = Duration::from_millis(options.round_interval_ms.max(1));
        let maintenance_task = tokio::spawn(maintenance_loop(
            maintenance.clone(),
            group,
            deps.clock.job_timer("checkpoint", round_interval),
            stopped,
        ));
        Ok(Arc::new(Self {
            maintenance,
            partition,
            raft,
            query_permits: Semaphore::new(options.queries_max),
            stop,
            maintenance_task: Mutex::new(Some(maintenance_task)),
        }))
    }

    pub(crate) fn permit(&self) -> Result<SemaphorePermit<'_>, PartitionError> {
        let permit = self.query_permits.try_acquire();
        permit.map_err(|_| PartitionError::Overloaded {
            group: self.partition.group,
            queries_max: self.partition.options.queries_max,
        })
    }

    /// Stops maintenance after the current round. The first caller receives the task's handle.
    pub(crate) fn stop_maintenance(&self) -> Option<JoinHandle<()>> {
        // Sending only fails if the task has already stopped.
        let _ = self.stop.send(true);
        self.maintenance_task.lock().take()
    }

    pub(crate) fn status(&self) -> PartitionStatus {
        let partition = &self.partition;
        let (applied, leader_time) = partition.applied();
        let statuses = partition.sites.statuses();
        let now_ms = partition.now_ms();
        let age = |since_ms: u64| now_ms.saturating_sub(since_ms);
        let dirty: Vec<_> = statuses
            .iter()
            .filter(|(_, reading)| reading.dirty_since.is_some())
            .map(|(_, reading)| *reading)
            .collect();
        let count = |counter: &std::sync::atomic::AtomicU64| counter.load(Ordering::Relaxed);
        PartitionStatus {
            group: partition.group,
            is_initialized: partition.is_initialized(),
            received_bytes: partition.received_bytes(),
            applied: applied.map(|position| position.index),
            leader_time,
            durable_index: partition
                .durable_index()
                .map(|durable_index| durable_index.position.index),
            is_leader: self.raft.is_leader(),
            active_sites: statuses.len(),
            dirty_sites: dirty.len(),
            failing_sites: statuses
                .iter()
                .filter(|(_, reading)| reading.failures > 0)
                .count(),
            dirty_age_ms: dirty
                .iter()
                .map(|reading| age(reading.dirty_at_ms))
                .max()
                .unwrap_or_default(),
            late_age_ms: dirty
                .iter()
                .filter_map(|reading| reading.late_at_ms.map(age))
                .max()
                .unwrap_or_default(),
            log_bytes: count(&partition.counters.log_bytes),
            value_bytes: count(&partition.counters.value_bytes),
            events: count(&partition.counters.events),
            checkpoints: count(&partition.counters.checkpoints),
            poisoned_entries: count(&partition.counters.poisoned),
            failure: partition.failure(),
        }
    }
}

/// Runs maintenance rounds until stopped. A failed round is logged and retried, because the store reports fatal errors
/// separately.
async fn maintenance_loop(
    maintenance: Arc<Maintenance>,
    group: GroupId,
    mut ticks: JobTimer,
    mut stopped: watch::Receiver<bool>,
) {
    loop {
        tokio::select! {
            () = ticks.tick() => {}
            _ = stopped.wait_for(|is_stopped| *is_stopped) => return,
        }
        if let Err(error) = maintenance.run_once(false).await {
            metrics::counter!("ringtail_checkpoint_round_failures_total").increment(1);
            tracing::error!(%group, %error, "checkpoint: a maintenance round failed");
        }
    }
}
