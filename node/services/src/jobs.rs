//! Starts the background jobs that belong to the services.

use std::sync::Arc;

use parking_lot::Mutex;
use ringtail_checkpoint::FreeSpace;
use ringtail_runtime::JobRunner;
use tokio::sync::Semaphore;

use crate::{
    backfill::Renewer,
    erasure::{Eraser, SEARCHES_MAX, Traces},
    registry::Services,
    reprocess::Reprocess,
    ring::measure_ring,
};

impl Services {
    /// Starts erasure, backfill, archiving, mirroring and the ring's gauges.
    pub fn start_jobs(
        &self,
        jobs: &mut JobRunner,
        free: Arc<dyn FreeSpace>,
        disk_reserve_bytes: u64,
    ) {
        let deps = &self.deps;
        jobs.spawn("erasure", Arc::new(eraser(self)).run());
        jobs.spawn(
            "backfill",
            Arc::new(renewer(self, free, disk_reserve_bytes)).run(),
        );
        measure_ring(jobs, self.status.ring.clone());
        deps.past.start(
            jobs,
            &deps.partitions,
            deps.metadata.view(),
            &deps.peers,
        );
        deps.mirroring
            .start(jobs, &deps.partitions, &deps.metadata, &deps.raft);
    }
}

/// Unlike people, duties wait for a majority.
fn reprocess(services: &Services) -> Reprocess {
    let deps = &services.deps;
    Reprocess {
        metadata: deps.metadata.clone(),
        ..services.reprocess.clone()
    }
}

fn eraser(services: &Services) -> Eraser {
    let deps = &services.deps;
    Eraser {
        node: deps.identity.node,
        actor: deps.actor.clone(),
        metadata: deps.metadata.clone(),
        partitions: Arc::clone(&deps.partitions),
        hosting: Arc::clone(&deps.hosting),
        raft: Arc::clone(&deps.raft),
        store: Arc::clone(&deps.store),
        vitals: Arc::clone(&deps.vitals),
        router: deps.router.clone(),
        past: deps.past.clone(),
        mirroring: deps.mirroring.clone(),
        reprocess: reprocess(services),
        traces: Traces::default(),
        searches: Semaphore::new(SEARCHES_MAX),
    }
}

fn renewer(services: &Services, free: Arc<dyn FreeSpace>, disk_reserve_bytes: u64) -> Renewer {
    let deps = &services.deps;
    Renewer {
        actor: deps.actor.clone(),
        metadata: deps.metadata.clone(),
        partitions: Arc::clone(&deps.partitions),
        store: Arc::clone(&deps.store),
        reprocess: reprocess(services),
        renewals: services.status.renewals.clone(),
        free,
        disk_reserve_bytes,
        whole: Mutex::default(),
    }
}
