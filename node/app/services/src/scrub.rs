//! The scrub, which finds damage while other copies still exist. It reads a node's log, store and local archive, and
//! compares the replicas of each group.
//!
//! The store, the log and the archive record a failed read, and their repair starts from there. A replica that differs
//! from the majority is marked as damaged.

mod comparison;
mod files;
mod log_repair;
mod lost_files;
mod metadata;
mod peer_service;
mod store_repair;
mod throttle;
mod verdict;
mod verification;

use std::{path::PathBuf, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_api_model::VerificationDocument;
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{GroupId, NodeId, SiteId};
use ringtail_runtime::JobRunner;
use tokio::time::sleep;

pub use self::store_repair::remove_directory;
use self::throttle::Throttle;
use crate::{ServiceDeps, ring::ClusterPoller};

/// The delay of the comparison that follows a start, in which the replicas find their leaders.
const START_DELAY: Duration = Duration::from_secs(5);
/// The longest delay before the first pass. A node that has just started has more urgent work.
const FIRST_DELAY_MAX: Duration = Duration::from_secs(600);

/// The schedule and the cost of the scrub.
#[derive(Clone, Copy, Debug)]
pub struct ScrubOptions {
    /// The pause between two passes.
    pub interval: Duration,
    /// The share of the time, from 1 to 100, that a pass spends working. Zero disables the scrub.
    pub percent: u32,
}

/// Checks this node in the background, and the whole ring on request.
#[derive(Clone)]
pub struct ScrubService {
    pub(crate) deps: ServiceDeps,
    pub(crate) poller: ClusterPoller,
    /// The latest verification that this node has coordinated.
    pub(crate) verification: Arc<Mutex<Option<VerificationDocument>>>,
}

impl ScrubService {
    /// Starts the scrub, unless it is disabled, and the repairs of the log and the store. Those may create and delete
    /// the directory `scratch`.
    pub fn start(&self, jobs: &mut JobRunner, options: ScrubOptions, scratch: PathBuf) {
        jobs.spawn("store repair", self.clone().repair_store(scratch));
        jobs.spawn("log repair", log_repair::run(self.deps.clone()));
        if options.percent > 0 {
            jobs.spawn("scrub", self.clone().run(options));
        }
    }

    async fn run(self, options: ScrubOptions) {
        let throttle = &mut Throttle::new(options.percent);
        // No checksum covers all of the store's journal, and only a start reads it.
        sleep(START_DELAY).await;
        for group in [METADATA_GROUP]
            .into_iter()
            .chain(self.deps.partitions.hosted())
        {
            if self.compared_nodes(group).len() > 1 {
                self.compare_in_background(group, throttle).await;
            }
        }
        sleep(options.interval.min(FIRST_DELAY_MAX)).await;
        loop {
            self.pass(throttle).await;
            let seconds = self.deps.clock.now().0 / 1_000;
            metrics::gauge!("ringtail_checkpoint_scrub_finished_unix_seconds").set(seconds as f64);
            sleep(options.interval).await;
        }
    }

    async fn pass(&self, throttle: &mut Throttle) {
        for finding in self.check_log(throttle).await {
            tracing::warn!(finding, "scrub: found a fault in the log");
        }
        let (partitions, node) = (&self.deps.partitions, self.deps.identity.node);
        for group in [METADATA_GROUP].into_iter().chain(partitions.hosted()) {
            // A bucket checks its own data, and the transfer would be paid for every day.
            let reads_archive = self.deps.archive.is_local();
            for finding in self.check_group(group, reads_archive, throttle).await {
                tracing::warn!(%group, finding, "scrub: found a fault in a replica");
            }
            // A node reports a difference until it has seen that it is gone.
            let has_differed = self
                .deps
                .node_health
                .site_faults(node)
                .differing
                .contains(&group);
            if has_differed || self.deps.raft.group(group).is_some_and(|it| it.is_leader()) {
                self.compare_in_background(group, throttle).await;
            }
        }
    }

    async fn compare_in_background(&self, group: GroupId, throttle: &mut Throttle) {
        let comparison = self.compare(group, throttle).await;
        for finding in comparison.differences {
            tracing::error!(%group, node = finding.node, finding.text, "scrub: a replica is wrong");
        }
        for finding in comparison.omissions {
            tracing::info!(%group, node = finding.node, finding.text, "scrub: a comparison is incomplete");
        }
    }

    /// Returns the nodes whose replicas are compared. Every active node answers from its own metadata.
    fn compared_nodes(&self, group: GroupId) -> Vec<NodeId> {
        let view = self.deps.metadata.view();
        let voters = view.placement().get(&group).map(|it| it.voters.clone());
        let mut nodes = voters.unwrap_or_default();
        if group == METADATA_GROUP {
            nodes.extend(
                view.nodes()
                    .iter()
                    .filter(|it| it.is_active())
                    .map(|it| it.id),
            );
            nodes.sort_unstable();
            nodes.dedup();
        }
        nodes
    }

    /// Returns the sites of a group, in order.
    fn sites_of(&self, group: GroupId) -> Vec<SiteId> {
        let sites = self.deps.metadata.view().sites_of_group(group);
        sites.into_iter().map(|(site, _)| site).collect()
    }
}
