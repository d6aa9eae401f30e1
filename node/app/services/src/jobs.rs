//! Starts the background jobs that belong to the services.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_checkpoint::FreeSpace;
use ringtail_metadata::SiteSchedule;
use ringtail_runtime::JobRunner;
use tokio::sync::Semaphore;

use crate::{
    archive::FormerGroups,
    backfill::BackfillJob,
    erasure::{ErasureJob, Residue, SEARCHES_MAX},
    registry::NodeServices,
    reprocess::ReprocessService,
    retention::RetentionJob,
    ring::{export_ring_metrics, rebalance_by_weight},
};

const TIMEZONE_CHANGES_INTERVAL: Duration = Duration::from_secs(2);
const DELETED_SITES_INTERVAL: Duration = Duration::from_secs(60);

impl NodeServices {
    /// Starts all jobs of the services except the scrub, which has its own options.
    pub fn start_jobs(
        &self,
        jobs: &mut JobRunner,
        free_space: Arc<dyn FreeSpace>,
        disk_reserve_bytes: u64,
    ) {
        let deps = &self.deps;
        jobs.spawn("erasure", Arc::new(erasure_job(self)).run());
        jobs.spawn(
            "backfill",
            Arc::new(backfill_job(self, free_space, disk_reserve_bytes)).run(),
        );
        let allowances = self
            .quotas
            .clone()
            .refresh_allowances(Arc::clone(&deps.gateway));
        jobs.spawn("monthly allowances", allowances);
        jobs.spawn("retention", retention_job(self).run());
        advance_timezone_changes(jobs, self);
        purge_deleted_sites(jobs, self);
        if let Some(schedule) = deps.backup_schedule.clone() {
            let backups = self
                .backups
                .clone()
                .run_schedule(schedule, deps.actor.clone());
            jobs.spawn("scheduled backup", backups);
        }
        if let Some(interval) = deps.rebalance_interval {
            let (poller, clock) = (self.ring.poller.clone(), Arc::clone(&deps.clock));
            jobs.spawn(
                "rebalance",
                rebalance_by_weight(poller, clock, interval, deps.actor.clone()),
            );
        }
        if deps.archive.is_local() {
            let former_groups = FormerGroups::new(deps.clone(), self.ring.poller.clone());
            jobs.spawn("former groups", former_groups.run());
        }
        self.accounts.start_sweep(jobs, deps.actor.clone());
        export_ring_metrics(jobs, self.status.ring.clone());
        deps.archive.start(
            jobs,
            &deps.partitions,
            &deps.metadata,
            &deps.peers,
            deps.sealed.clone(),
        );
        deps.mirror
            .start(jobs, &deps.partitions, &deps.metadata, &deps.raft);
    }
}

/// Returns a reprocess service for background jobs, which wait for a quorum, whereas API calls fail fast.
fn reprocess(services: &NodeServices) -> ReprocessService {
    let deps = &services.deps;
    ReprocessService {
        metadata: deps.metadata.clone(),
        ..services.reprocess.clone()
    }
}

fn advance_timezone_changes(jobs: &mut JobRunner, services: &NodeServices) {
    let (reprocess, actor) = (reprocess(services), services.deps.actor.clone());
    let schedule = Arc::new(Mutex::new(SiteSchedule::new(reprocess.metadata.view())));
    jobs.every("time zone changes", TIMEZONE_CHANGES_INTERVAL, move || {
        let (reprocess, schedule, actor) =
            (reprocess.clone(), Arc::clone(&schedule), actor.clone());
        async move { reprocess.advance_timezone_changes(&schedule, &actor).await }
    });
}

fn purge_deleted_sites(jobs: &mut JobRunner, services: &NodeServices) {
    let (erasures, deps) = (services.erasures.clone(), &services.deps);
    let (clock, actor) = (Arc::clone(&deps.clock), deps.actor.clone());
    jobs.every("deleted sites", DELETED_SITES_INTERVAL, move || {
        let (erasures, clock, actor) = (erasures.clone(), Arc::clone(&clock), actor.clone());
        async move { erasures.purge_due_sites(&*clock, &actor).await }
    });
}

fn erasure_job(services: &NodeServices) -> ErasureJob {
    let deps = &services.deps;
    ErasureJob {
        node: deps.identity.node,
        actor: deps.actor.clone(),
        clock: Arc::clone(&deps.clock),
        metadata: deps.metadata.clone(),
        partitions: Arc::clone(&deps.partitions),
        replica_manager: Arc::clone(&deps.replica_manager),
        raft: Arc::clone(&deps.raft),
        store: Arc::clone(&deps.store),
        node_health: Arc::clone(&deps.node_health),
        router: deps.router.clone(),
        archive_service: deps.archive.clone(),
        mirror_service: deps.mirror.clone(),
        reprocess: reprocess(services),
        residue: Residue::default(),
        searches: Semaphore::new(SEARCHES_MAX),
    }
}

fn retention_job(services: &NodeServices) -> RetentionJob {
    let deps = &services.deps;
    RetentionJob {
        reports: services.reports.clone(),
        metadata: deps.metadata.clone(),
        partitions: Arc::clone(&deps.partitions),
        router: deps.router.clone(),
        reprocess: reprocess(services),
        clock: Arc::clone(&deps.clock),
        archive_service: deps.archive.clone(),
    }
}

fn backfill_job(
    services: &NodeServices,
    free_space: Arc<dyn FreeSpace>,
    disk_reserve_bytes: u64,
) -> BackfillJob {
    let deps = &services.deps;
    BackfillJob {
        actor: deps.actor.clone(),
        metadata: deps.metadata.clone(),
        partitions: Arc::clone(&deps.partitions),
        store: Arc::clone(&deps.store),
        reprocess: reprocess(services),
        backfills: services.status.backfills.clone(),
        free_space,
        disk_reserve_bytes,
        complete: Mutex::default(),
    }
}
