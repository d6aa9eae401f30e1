//! The loop that assigns groups to nodes. Every node runs it, but only the leader of group 0 acts.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ringtail_proto::NodeId;
use ringtail_runtime::boxed;
use tokio::time::{Instant, sleep, timeout};

use super::splits::{next_growth_change, waits_for_split};
use super::{
    NodeHealthSource, PlanOptions, ReconcilePlan, next_lost_node_transition, plan,
    weights::stored_weights,
};
use crate::{
    Split,
    error::MetadataError,
    handle::metadata::{Actor, Metadata},
    machine::command::MetadataCommand,
    node_state::NodeState,
    ring::cluster::Limits,
};

/// Timings and limits of the placement reconciler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlacementReconcilerOptions {
    /// The limits of a plan.
    pub plan: PlanOptions,
    /// The time between polls when nothing changes. Default 5 s.
    pub interval: Duration,
    /// The minimum time between polls. Default 100 ms.
    pub pause: Duration,
    /// The time for which the set of active nodes must be unchanged before groups move. Default 1 s, so that nodes that
    /// join together count as one change.
    pub stable_for: Duration,
    /// The values to which the limits of the ring are raised.
    pub limits: Limits,
}

impl Default for PlacementReconcilerOptions {
    fn default() -> Self {
        Self {
            plan: PlanOptions::default(),
            interval: Duration::from_secs(5),
            pause: Duration::from_millis(100),
            stable_for: Duration::from_secs(1),
            limits: Limits::default(),
        }
    }
}

/// Activates joining nodes and assigns groups to nodes.
pub struct PlacementReconciler {
    metadata: Metadata,
    health: Arc<dyn NodeHealthSource>,
    options: PlacementReconcilerOptions,
    actor: Actor,
    /// The set of active nodes and the time at which it last changed.
    active: (Vec<NodeId>, Instant),
    /// The running split and the time at which it last changed.
    split: (Option<Split>, Instant),
    /// The plan that was logged last.
    logged: String,
}

impl PlacementReconciler {
    /// Creates a reconciler that executes commands as `actor`.
    #[must_use]
    pub fn new(
        metadata: Metadata,
        health: Arc<dyn NodeHealthSource>,
        options: PlacementReconcilerOptions,
        actor: Actor,
    ) -> Self {
        Self {
            metadata,
            health,
            options,
            actor,
            active: (Vec::new(), Instant::now()),
            split: (None, Instant::now()),
            logged: String::new(),
        }
    }

    /// Returns the current plan. Any node that can reach the same nodes as the leader computes the plan that the leader
    /// executes.
    #[must_use]
    pub fn plan(
        metadata: &Metadata,
        reachable: &BTreeSet<NodeId>,
        options: PlanOptions,
    ) -> ReconcilePlan {
        let view = metadata.view();
        let (nodes, placement) = (view.nodes(), view.placement());
        let mut plan = plan(
            &nodes,
            reachable,
            &placement,
            &options.for_ring(&view),
            &stored_weights(&view),
        );
        plan.next.retain(|change| !waits_for_split(&view, change));
        plan
    }

    /// Runs until the future is dropped.
    #[boxed]
    pub async fn run(mut self) {
        let mut changes = self.metadata.changes();
        loop {
            changes.mark_unchanged();
            if self.metadata.is_leader()
                && let Err(error) = self.poll().await
            {
                // The leadership may have changed. The next poll picks up any remaining work.
                tracing::warn!(%error, "reconcile");
            }
            sleep(self.options.pause).await;
            let delay = self.next_poll_delay();
            // Wait for a change or the delay. A closed channel means that the node is shutting down.
            let _ = timeout(delay, changes.changed()).await;
        }
    }

    async fn poll(&mut self) -> Result<(), MetadataError> {
        self.activate_joined_nodes().await?;
        self.remove_lost_nodes().await?;
        if !self.is_membership_stable() {
            return Ok(());
        }
        self.raise_gate().await?;
        self.raise_limits().await?;
        let nodes = self.metadata.view().nodes();
        let nodes = nodes.iter().map(|node| node.id);
        let reachable = nodes.filter(|node| self.health.connected_for(*node).is_some());
        let (reachable, split) = (reachable.collect(), self.metadata.view().split());
        if self.split.0 != split {
            self.split = (split, Instant::now());
        }
        if let Some(change) = next_growth_change(
            &self.metadata.view(),
            &reachable,
            self.active.1.elapsed(),
            self.split.1.elapsed(),
        ) {
            self.metadata
                .execute(MetadataCommand::ChangeGrowth(change), &self.actor, "plan")
                .await?;
        }
        let plan = Self::plan(&self.metadata, &reachable, self.options.plan);
        self.log(&plan);
        for change in plan.next {
            let command = MetadataCommand::MoveGroup {
                group: change.group,
                target: change.target,
            };
            self.metadata.execute(command, &self.actor, "plan").await?;
        }
        Ok(())
    }

    /// Activates the joining nodes that have connected.
    async fn activate_joined_nodes(&self) -> Result<(), MetadataError> {
        for node in self.metadata.view().nodes() {
            let is_connected = self.health.connected_for(node.id).is_some();
            if node.state == NodeState::Joining && is_connected {
                let command = MetadataCommand::SetNodeState {
                    node: node.id,
                    state: NodeState::Active,
                    is_forced: false,
                };
                self.metadata.execute(command, &self.actor, "heard").await?;
            }
        }
        Ok(())
    }

    /// Advances the removal of a lost node by one step.
    async fn remove_lost_nodes(&self) -> Result<(), MetadataError> {
        let view = self.metadata.view();
        let (nodes, placement) = (view.nodes(), view.placement());
        let next = next_lost_node_transition(&nodes, &placement, view.replicas_max());
        let Some((node, state)) = next else {
            return Ok(());
        };
        tracing::info!(%node, %state, "changing the state of a lost node");
        let command = MetadataCommand::SetNodeState {
            node,
            state,
            is_forced: false,
        };
        let changed = self.metadata.execute(command, &self.actor, "lost");
        changed.await.map(drop)
    }

    /// Raises the feature gate to the level that all nodes support, which excludes older binaries.
    async fn raise_gate(&self) -> Result<(), MetadataError> {
        let view = self.metadata.view();
        let level = view.safe_feature_level();
        if level <= view.feature_gate() {
            return Ok(());
        }
        let command = MetadataCommand::RaiseFeatureGate { level };
        let raised = self
            .metadata
            .execute(command, &self.actor, "all nodes support it");
        raised.await.map(drop)
    }

    /// Raises the limits of a ring that an earlier version or a lower setting created. No limit is ever lowered.
    async fn raise_limits(&self) -> Result<(), MetadataError> {
        let cluster = self.metadata.view().cluster();
        let Some(current) = cluster.map(|cluster| cluster.limits) else {
            return Ok(());
        };
        let limits = current.raised_to(self.options.limits);
        if limits == current {
            return Ok(());
        }
        let command = MetadataCommand::SetLimits { limits };
        let raised = self
            .metadata
            .execute(command, &self.actor, "newer version or setting");
        raised.await.map(drop)
    }

    fn is_membership_stable(&mut self) -> bool {
        let nodes = self.metadata.view().nodes();
        let active = nodes.iter().filter(|node| node.is_active());
        let active: Vec<NodeId> = active.map(|node| node.id).collect();
        if self.active.0 != active {
            self.active = (active, Instant::now());
        }
        self.active.1.elapsed() >= self.options.stable_for
    }

    /// Returns the time until the set of nodes is stable, or the poll interval if it already is.
    fn next_poll_delay(&self) -> Duration {
        let stable_in = self
            .options
            .stable_for
            .saturating_sub(self.active.1.elapsed());
        if stable_in.is_zero() || !self.metadata.is_leader() {
            self.options.interval
        } else {
            stable_in
        }
    }

    fn log(&mut self, plan: &ReconcilePlan) {
        metrics::gauge!("ringtail_replicate_placement_moves_wanted")
            .set(plan.all.moves.len() as f64);
        metrics::gauge!("ringtail_replicate_placement_unsettled")
            .set(plan.unconverged.len() as f64);
        let text = plan.to_string();
        // Do not log the first plan after startup if there is nothing to do.
        if text != self.logged && !(plan.is_done() && self.logged.is_empty()) {
            tracing::info!(%plan, "placement");
            self.logged = text;
        }
    }
}
