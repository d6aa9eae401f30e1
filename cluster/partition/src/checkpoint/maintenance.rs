//! Background maintenance of a partition: checkpoints, the durable index, rollups and passivation.

use std::sync::{Arc, atomic::Ordering};

use futures::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use parking_lot::Mutex;
use ringtail_proto::SiteGeneration;
use ringtail_raft::LogPosition;
use ringtail_runtime::{run_in_background, spawn_blocking};
use tokio::sync::SemaphorePermit;

use crate::{
    checkpoint::maintenance_plan::{
        CheckpointReason, MaintenanceInput, MaintenancePlan, PlannedCheckpoint,
    },
    error::{PartitionError, SiteError},
    log_source::DurableIndexSink,
    partition::Partition,
    site::site_actor::{
        BeginRewrite, Checkpoint, CheckpointSummary, FinishRewrite, Passivate, catch_panic,
    },
};

/// The maximum number of rollup steps per site in one round. A long history takes several rounds.
const SITE_ROLL_UPS_MAX: usize = 32;
/// A round begins no further step of rollups after this time, because the next checkpoints wait for it.
const ROLL_UP_MS_MAX: u64 = 5_000;
/// The number of checkpoints that are requested at a time. They share one wake-up of the actors' thread, and delay the
/// entries and queries behind them.
const CONCURRENT_CHECKPOINTS: usize = 8;

/// The pause after an eviction that left the budget exceeded. The excess may belong to other partitions, or to sites that
/// cannot be evicted.
const EVICTION_PAUSE_MS: u64 = 250;

/// The background maintenance of one partition, which runs in rounds.
pub(crate) struct Maintenance {
    partition: Arc<Partition>,
    durable_index_sink: Arc<dyn DurableIndexSink>,
    last_advance: Mutex<LastAdvance>,
}

/// The time and the log counters when the durable index last advanced.
#[derive(Clone, Copy, Debug, Default)]
struct LastAdvance {
    at_ms: u64,
    log_bytes: u64,
    node_log_bytes: u64,
}

/// The result of rolling up one site.
struct RollUpProgress {
    steps: usize,
    /// False only if a step found no remaining work.
    has_more: bool,
}

/// The result of one maintenance round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MaintenanceReport {
    /// The number of sites that were checkpointed.
    pub checkpoints: usize,
    /// The number of sites whose checkpoint failed. They are retried later.
    pub checkpoint_failures: usize,
    /// The number of rollup steps that were written.
    pub roll_ups: usize,
    /// The number of sites that were passivated.
    pub passivations: usize,
    /// Whether the durable index advanced.
    pub has_advanced_durable_index: bool,
    /// The number of rows removed from ended generations.
    pub removed_rows: usize,
    /// The number of obsolete change records that were removed.
    pub removed_change_records: usize,
}

impl Maintenance {
    pub(crate) fn new(
        partition: Arc<Partition>,
        durable_index_sink: Arc<dyn DurableIndexSink>,
    ) -> Self {
        let last_advance = Mutex::new(LastAdvance {
            at_ms: partition.now_ms(),
            log_bytes: 0,
            node_log_bytes: 0,
        });
        Self {
            partition,
            durable_index_sink,
            last_advance,
        }
    }

    /// Runs one round. A failed checkpoint is counted and retried in a later round.
    pub(crate) async fn run_once(
        &self,
        is_forced: bool,
    ) -> Result<MaintenanceReport, PartitionError> {
        let partition = &self.partition;
        let mut report = MaintenanceReport::default();
        let access = partition.acquire_shared().await?;
        let plan = partition.maintenance_plan(is_forced);
        tracing::debug!(group = %partition.group, %plan, "checkpoint: starting a maintenance round");
        self.checkpoint(&plan, &mut report).await;
        drop(access);
        if let Some(removed) = self.advance_durable_index(is_forced).await? {
            (
                report.has_advanced_durable_index,
                report.removed_change_records,
            ) = (true, removed);
        }
        let _access = partition.acquire_shared().await?;
        if !is_forced {
            report.roll_ups = self.roll_up().await;
            report.removed_rows = partition.remove_ended().await?;
        }
        report.passivations = partition.passivate(&plan).await;
        self.update_metrics(&report);
        Ok(report)
    }

    /// Advances the durable index if that is due or forced. Returns the number of removed change records if it has advanced.
    pub(crate) async fn advance_durable_index(
        &self,
        is_forced: bool,
    ) -> Result<Option<usize>, PartitionError> {
        let partition = &self.partition;
        let access = partition.acquire_shared().await?;
        let stored = self.store_durable_index(is_forced).await;
        let stored = stored.inspect_err(|error| partition.report_store_failure(error))?;
        // Release the lock before calling Raft, which may be waiting for it to install a snapshot.
        drop(access);
        let Some(position) = stored else {
            return Ok(None);
        };
        self.notify_raft(position).await?;
        let _access = partition.acquire_shared().await?;
        partition.remove_obsolete_change_records().await.map(Some)
    }

    async fn checkpoint(&self, plan: &MaintenancePlan, report: &mut MaintenanceReport) {
        let partition = &self.partition;
        let mut checkpoints = partition.checkpoint_sites(plan);
        while let Some((site, result)) = checkpoints.next().await {
            match result {
                Ok(written) => {
                    report.checkpoints += 1;
                    if written.has_hour_rollups {
                        partition.roll_ups.lock().push(site);
                    }
                }
                Err(error) => {
                    report.checkpoint_failures += 1;
                    tracing::error!(%site, %error, "checkpoint: failed to write a site");
                }
            }
        }
    }

    /// Returns the number of sites with pending rollups.
    #[cfg(test)]
    pub(crate) fn roll_ups_left(&self) -> usize {
        self.partition.roll_ups.lock().len()
    }

    /// Writes the durable index if that is due or forced.
    async fn store_durable_index(
        &self,
        is_forced: bool,
    ) -> Result<Option<LogPosition>, PartitionError> {
        let partition = &self.partition;
        if !is_forced && !self.is_durable_index_due() {
            return Ok(None);
        }
        let stored = partition.store_durable_index().await?;
        if stored.is_some() {
            *self.last_advance.lock() = LastAdvance {
                at_ms: partition.now_ms(),
                log_bytes: partition.counters.log_bytes.load(Ordering::Relaxed),
                node_log_bytes: partition.deps.node_log_bytes.load(Ordering::Relaxed),
            };
        }
        Ok(stored)
    }

    /// Notifies Raft that the durable index is on disk, so the log below it can be purged.
    async fn notify_raft(&self, position: LogPosition) -> Result<(), PartitionError> {
        let raised = self
            .durable_index_sink
            .advance_durable_index(position)
            .await;
        raised.map_err(|error| PartitionError::DurableIndex {
            group: self.partition.group,
            message: error.to_string(),
        })
    }

    fn is_durable_index_due(&self) -> bool {
        let partition = &self.partition;
        let last = *self.last_advance.lock();
        let log_bytes = partition.counters.log_bytes.load(Ordering::Relaxed);
        let node_log_bytes = partition.deps.node_log_bytes.load(Ordering::Relaxed);
        let options = &partition.options;
        partition.now_ms().saturating_sub(last.at_ms) >= options.durable_index_age_ms_max
            || log_bytes.saturating_sub(last.log_bytes) >= options.durable_index_log_bytes_max
            || node_log_bytes.saturating_sub(last.node_log_bytes)
                >= options.durable_index_node_log_bytes_max
    }

    /// Builds day and month rollups for sites that wrote hourly rollups in this or an earlier round. A failure only
    /// slows down queries, and the site is queued again with its next hourly rollups.
    async fn roll_up(&self) -> usize {
        let mut left = self.partition.options.round_roll_ups_max;
        let mut steps = 0;
        let started_ms = self.partition.now_ms();
        let is_overdue = || self.partition.now_ms().saturating_sub(started_ms) >= ROLL_UP_MS_MAX;
        let waiting = self.partition.roll_ups.lock().len();
        for _ in 0..waiting {
            let site = match left {
                0 => None,
                _ if is_overdue() => None,
                _ => self.partition.roll_ups.lock().pop(),
            };
            let Some(site) = site else { break };
            if !self.partition.active_generations().contains(site) {
                continue;
            }
            let done = match self
                .roll_up_site(site, left.min(SITE_ROLL_UPS_MAX), is_overdue)
                .await
            {
                Ok(RollUpProgress { steps, has_more }) => {
                    if has_more {
                        self.partition.roll_ups.lock().push(site);
                    }
                    steps
                }
                Err(error) => {
                    self.partition.report_store_failure(&error);
                    tracing::error!(%site, %error, "checkpoint: rollup failed");
                    0
                }
            };
            steps += done;
            // A check that finds no work also counts against the budget.
            left -= done.max(1);
        }
        steps
    }

    async fn roll_up_site(
        &self,
        site: SiteGeneration,
        steps_max: usize,
        is_overdue: impl Fn() -> bool,
    ) -> Result<RollUpProgress, PartitionError> {
        let partition = &self.partition;
        for steps in 0..steps_max {
            if is_overdue() {
                return Ok(RollUpProgress {
                    steps,
                    has_more: true,
                });
            }
            let snapshot = partition.sites.request(site, || BeginRewrite).await?;
            let (reader, revision) = snapshot.map_err(|error| partition.site_error(site, error))?;
            let machine = partition.machine.clone();
            let work = move || catch_panic("roll_up", || machine.roll_up(site.site, &reader));
            let writes = match spawn_blocking(|| run_in_background(work)).await {
                Ok(result) => result.map_err(|error| partition.site_error(site, error))?,
                Err(_) => return Err(PartitionError::Stopping(partition.group)),
            };
            let mut rolled_up = RollUpProgress {
                steps,
                has_more: false,
            };
            if writes.is_empty() {
                return Ok(rolled_up);
            }
            let finish = || FinishRewrite {
                revision,
                writes: writes.clone(),
            };
            let finished = partition.sites.request(site, finish).await?;
            let is_written = finished.map_err(|error| partition.site_error(site, error))?;
            if !is_written {
                rolled_up.has_more = true;
                return Ok(rolled_up);
            }
        }
        Ok(RollUpProgress {
            steps: steps_max,
            has_more: true,
        })
    }

    fn update_metrics(&self, report: &MaintenanceReport) {
        let group = self.partition.group.to_string();
        let statuses = self.partition.sites.statuses();
        let dirty = statuses
            .iter()
            .filter(|(_, status)| status.dirty_since.is_some())
            .count();
        let failing = statuses
            .iter()
            .filter(|(_, status)| status.failures > 0)
            .count();
        metrics::gauge!("ringtail_checkpoint_sites_failing", "group" => group.clone())
            .set(failing as f64);
        metrics::gauge!("ringtail_aggregate_sites_active", "group" => group.clone())
            .set(statuses.len() as f64);
        metrics::gauge!("ringtail_checkpoint_sites_dirty", "group" => group).set(dirty as f64);
        metrics::counter!("ringtail_checkpoint_sites_total").increment(report.checkpoints as u64);
        metrics::counter!("ringtail_checkpoint_site_failures_total")
            .increment(report.checkpoint_failures as u64);
        metrics::counter!("ringtail_checkpoint_roll_ups_total").increment(report.roll_ups as u64);
        metrics::counter!("ringtail_aggregate_sites_rested_total")
            .increment(report.passivations as u64);
    }
}

impl Partition {
    fn maintenance_plan(&self, is_forced: bool) -> MaintenancePlan {
        let input = MaintenanceInput {
            now_ms: self.now_ms(),
            node_log_bytes: self.deps.node_log_bytes.load(Ordering::Relaxed),
            is_forced,
            sites_max: self.node.sites_active_max(),
            memory_excess: self.memory.excess_fraction(),
        };
        MaintenancePlan::compute(&self.sites.statuses(), input, &self.options)
    }

    /// Runs the checkpoints of a plan and yields their results.
    fn checkpoint_sites<'a>(
        self: &'a Arc<Self>,
        plan: &'a MaintenancePlan,
    ) -> BoxStream<'a, (SiteGeneration, Result<CheckpointSummary, PartitionError>)> {
        stream::iter(plan.checkpoints.iter().copied())
            .map(move |planned| async move { (planned.site, self.run_planned(planned).await) })
            .buffered(CONCURRENT_CHECKPOINTS)
            .boxed()
    }

    /// Runs a checkpoint when the node's pacing admits it.
    async fn run_planned(
        self: &Arc<Self>,
        planned: PlannedCheckpoint,
    ) -> Result<CheckpointSummary, PartitionError> {
        let pacing = &self.node.checkpoint_pacing;
        match planned.reason {
            // Applying waits for evictions, and a change of threads would slow them down.
            CheckpointReason::Eviction => self.request_checkpoint(planned.site, None).await,
            CheckpointReason::Requested => self.checkpoint_site(planned.site).await,
            _ => {
                self.request_checkpoint(planned.site, pacing.admit(planned.state_bytes).await)
                    .await
            }
        }
    }

    /// Writes a dirty site in one atomic batch. The batch is visible immediately and durable after the next persist.
    pub(crate) async fn checkpoint_site(
        self: &Arc<Self>,
        site: SiteGeneration,
    ) -> Result<CheckpointSummary, PartitionError> {
        let written = self
            .request_checkpoint(site, self.node.checkpoint_pacing.admit_urgent().await)
            .await?;
        // The site is clean now, so no round of maintenance would notice its new hours.
        if written.has_hour_rollups {
            self.roll_ups.lock().push(site);
        }
        Ok(written)
    }

    /// Writes a site on the blocking pool if there is a permit for that, and otherwise on the actor's thread.
    async fn request_checkpoint(
        self: &Arc<Self>,
        site: SiteGeneration,
        permit: Option<SemaphorePermit<'_>>,
    ) -> Result<CheckpointSummary, PartitionError> {
        let message = match permit {
            Some(_) => Checkpoint::OnBlockingPool,
            None => Checkpoint::OnActorThread,
        };
        let written = self.sites.request(site, || message).await?;
        self.sites
            .record_checkpoint(site, written.as_ref(), self.now_ms());
        let written = written.map_err(|error: SiteError| self.site_error(site, error));
        let written = written.inspect_err(|error| self.report_store_failure(error))?;
        metrics::counter!("ringtail_checkpoint_rows_total").increment(written.rows as u64);
        metrics::counter!("ringtail_checkpoint_site_value_bytes_total")
            .increment(written.value_bytes);
        Ok(written)
    }

    /// Passivates the planned sites that are clean and have not been used since the plan was made.
    async fn passivate(self: &Arc<Self>, plan: &MaintenancePlan) -> usize {
        let mut passivated = 0;
        for (site, used_at_ms_max) in &plan.passivations {
            let Some(address) = self.sites.active_address(*site) else {
                continue;
            };
            let passivate = Passivate {
                used_at_ms_max: *used_at_ms_max,
            };
            // An actor that stopped on its own may have been dirty, so its site is not removed here.
            if matches!(address.send(passivate).await, Ok(true)) {
                self.sites.remove_stopped(*site, &address);
                passivated += 1;
            }
        }
        passivated
    }

    /// Checkpoints and passivates the least recently used sites if `incoming` more would exceed the limit, or if the
    /// node's sites exceed their memory. If that fails, for example on a full disk, memory use grows instead, because
    /// applying never waits for the disk.
    pub(crate) async fn evict_sites(self: &Arc<Self>, incoming: usize) {
        let sites_max = self.node.sites_active_max();
        let has_room =
            self.sites.len() + incoming <= sites_max || self.sites.len() <= sites_max / 2;
        let is_due = || self.now_ms() >= self.next_eviction_ms.load(Ordering::Relaxed);
        if has_room && !(self.memory.is_exceeded() && is_due()) {
            return;
        }
        let input = MaintenanceInput {
            now_ms: self.now_ms(),
            node_log_bytes: self.deps.node_log_bytes.load(Ordering::Relaxed),
            is_forced: false,
            sites_max: sites_max.saturating_sub(incoming).max(sites_max / 2),
            memory_excess: self.memory.excess_fraction(),
        };
        let plan = MaintenancePlan::for_eviction(&self.sites.statuses(), input, &self.options);
        tracing::debug!(group = %self.group, %plan, "checkpoint: evicting sites");
        let mut checkpoints = self.checkpoint_sites(&plan);
        while let Some((site, result)) = checkpoints.next().await {
            if let Err(error) = result {
                tracing::error!(%site, %error, "checkpoint: failed to write a site for eviction");
            }
        }
        let passivated = self.passivate(&plan).await;
        metrics::counter!("ringtail_aggregate_sites_rested_total").increment(passivated as u64);
        if self.memory.is_exceeded() {
            let next_ms = self.now_ms() + EVICTION_PAUSE_MS;
            self.next_eviction_ms.store(next_ms, Ordering::Relaxed);
        }
    }
}
