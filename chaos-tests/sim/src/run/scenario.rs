//! The clients' actions in a run, from adding the first site to the last check.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, bail};
use ringtail_metadata::{
    Actor, GrowthChange, MetadataCommand, NodeState, reconcile::drain_progress,
};
use ringtail_proto::{NodeId, SiteId, Slot};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::SimOptions;
use crate::{
    checks::SimChecks,
    node::SPLIT_GROUPS,
    plan::{FaultPlan, NODES, SimFault},
    raft_checks::LogChecker,
    ring::SimRing,
    visitors::{SimClients, spawn_reader},
};
use ringtail_harness::workload::WorkloadSite;

/// The maximum virtual time for the ring to converge at the start.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum virtual time for clients to get their responses after the last fault.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const READ_PAUSE: Duration = Duration::from_millis(400);

/// The phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SimStage {
    /// The ring is being created.
    Bootstrap,
    /// Faults are being injected.
    Faults,
    /// All faults are healed.
    Healed,
}

/// The raw results of a run.
#[derive(Debug, Default)]
pub(crate) struct SimOutcome {
    pub(crate) violations: Vec<String>,
    pub(crate) acknowledged: [u64; 2],
    pub(crate) live_after: Duration,
    pub(crate) elapsed: Duration,
    pub(crate) trace: Vec<String>,
}

/// The clients' side of a run.
pub(crate) struct SimScenario {
    pub(crate) ring: Arc<SimRing>,
    pub(crate) options: SimOptions,
    pub(crate) plan: FaultPlan,
    pub(crate) stage: watch::Sender<SimStage>,
    pub(crate) acknowledged: Cell<[u64; 2]>,
    pub(crate) live_after: Cell<Duration>,
    pub(crate) drained: RefCell<Option<u64>>,
}

impl SimScenario {
    pub(crate) async fn run(self: Rc<Self>) -> anyhow::Result<()> {
        let sites = self.add_sites().await?;
        self.wait_until_converged().await?;
        self.ring.record("the ring has converged");
        let log_checker = tokio::task::spawn_local(LogChecker::new(Arc::clone(&self.ring)).run());
        let slots = Vec::from_iter(sites.values().map(|site| site.slot()));
        let visitors = SimClients::new(Arc::clone(&self.ring), self.options.seed, sites);
        self.stage.send_replace(SimStage::Faults);
        let reader = spawn_reader(&visitors, READ_PAUSE);
        let working = visitors.run(self.plan.end, self.options.pause);
        let (worked, ()) = tokio::join!(
            timeout(self.plan.end + RESPONSE_TIMEOUT, working),
            self.request_splits(&slots)
        );
        if worked.is_err() {
            self.ring.report_violation(format!(
                "a client has no response {RESPONSE_TIMEOUT:?} after the last fault"
            ));
        }
        let mut stage = self.stage.subscribe();
        stage.wait_for(|stage| *stage == SimStage::Healed).await?;
        self.check(&visitors).await;
        reader.abort();
        log_checker.abort();
        self.acknowledged.set(visitors.acknowledged());
        Ok(())
    }

    /// Spreads requests for splits over the run. Isolating the slots of the sites makes sure that each of them moves.
    async fn request_splits(&self, slots: &[Slot]) {
        let changes = slots
            .iter()
            .copied()
            .map(GrowthChange::Isolate)
            .chain([GrowthChange::SetTarget(SPLIT_GROUPS)]);
        for change in changes.filter(|_| self.plan.has_splits) {
            sleep(self.plan.end / SPLIT_GROUPS).await;
            let request = async || {
                let command = MetadataCommand::ChangeGrowth(change);
                self.ring
                    .any_running()?
                    .metadata
                    .execute(command, &Actor::new("an operator"), "")
                    .await
                    .ok()
            };
            while !matches!(timeout(READ_PAUSE, request()).await, Ok(Some(_))) {
                sleep(POLL_INTERVAL).await;
            }
            self.ring.record(change.to_string());
        }
    }

    async fn check(&self, visitors: &Rc<SimClients>) {
        let joins = self
            .plan
            .faults
            .iter()
            .any(|(_, fault)| *fault == SimFault::Join);
        let mut checks = SimChecks {
            ring: Arc::clone(&self.ring),
            visitors: Rc::clone(visitors),
            members: (1..=NODES + u64::from(joins)).collect(),
        };
        self.live_after.set(checks.check_liveness().await);
        let drained = *self.drained.borrow();
        if let Some(node) = drained {
            self.wait_until_drained(NodeId(node)).await;
            checks.members.remove(&node);
        }
        if self.plan.has_sealing {
            if !checks.wait_until_quiescent().await {
                return;
            }
            checks.check_sealed().await;
            self.ring.is_archiving.send_replace(false);
        }
        if checks.wait_until_quiescent().await {
            checks.check_replicas().await;
            checks.check_backup().await;
        }
    }

    async fn add_sites(&self) -> anyhow::Result<BTreeMap<String, SiteId>> {
        let actor = Actor::new("an operator");
        let first = loop {
            if let Some(first) = self.ring.any_running() {
                break first;
            }
            sleep(POLL_INTERVAL).await;
        };
        let mut sites = BTreeMap::new();
        for site in WorkloadSite::standard_sites() {
            let added = first
                .metadata
                .add_site(&site.domain, site.timezone, &actor, "")
                .await?;
            sites.insert(site.domain, added.id);
        }
        Ok(sites)
    }

    /// Waits until every group has three replicas and all site settings are delivered.
    async fn wait_until_converged(&self) -> anyhow::Result<()> {
        let started = Instant::now();
        loop {
            sleep(POLL_INTERVAL).await;
            let running = self.ring.running();
            let first = running
                .first()
                .context("the bootstrap node is not running")?;
            let directory = first.1.metadata.view();
            let placement = directory.placement();
            let is_converged = placement.iter().all(|(group, replica_set)| {
                replica_set.is_converged(*group) && replica_set.voters.len() == 3
            });
            if running.len() == NODES as usize
                && is_converged
                && directory.awaiting_settings_count() == 0
            {
                return Ok(());
            }
            if started.elapsed() > CONVERGENCE_TIMEOUT {
                bail!(
                    "the ring has not converged after {CONVERGENCE_TIMEOUT:?}: {:?}",
                    directory.placement()
                );
            }
        }
    }

    /// Drains a node, repeating the request until it is accepted.
    pub(crate) fn drain(self: &Rc<Self>, node: u64) -> impl Future<Output = ()> + use<> {
        let scenario = Rc::clone(self);
        scenario.drained.replace(Some(node));
        async move {
            let actor = Actor::new("an operator");
            loop {
                if let Some(other) = scenario.ring.any_running() {
                    let drain = MetadataCommand::SetNodeState {
                        node: NodeId(node),
                        state: NodeState::Draining,
                        is_forced: false,
                    };
                    let known = other.metadata.view().node(NodeId(node));
                    let is_draining = known.is_some_and(|known| known.state == NodeState::Draining);
                    if is_draining || other.metadata.execute(drain, &actor, "").await.is_ok() {
                        return scenario.ring.record(format!("node {node} is draining"));
                    }
                }
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    async fn wait_until_drained(&self, node: NodeId) {
        let started = Instant::now();
        loop {
            let running: BTreeSet<u64> =
                self.ring.running().iter().map(|(host, _)| *host).collect();
            if let Some(other) = self.ring.any_running() {
                let placement = other.metadata.view().placement();
                if drain_progress(node, &placement, &BTreeMap::new()).is_done() {
                    return self.ring.record(format!("node {node} is drained"));
                }
                if started.elapsed() > CONVERGENCE_TIMEOUT {
                    return self.ring.report_violation(format!(
                        "node {node} is not drained while {running:?} run: {placement:?}"
                    ));
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
