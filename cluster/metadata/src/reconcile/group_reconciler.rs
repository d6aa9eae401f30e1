//! The loop that moves the groups led by this node to their targets, step by step.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ringtail_proto::{GroupId, NodeId};
use ringtail_runtime::boxed;
use tokio::{
    task::{self, JoinError, JoinSet},
    time::{Instant, sleep, timeout},
};

use super::{
    GroupControl, GroupObservation, NodeHealthSource, OpenGroups, ReconcileStep, StepOptions,
    next_step,
};
use crate::{
    handle::metadata::{Actor, Metadata},
    machine::command::MetadataCommand,
    node_state::NodeState,
    ring::group_placement::GroupPlacement,
};

/// Timings and limits of the group reconciler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupReconcilerOptions {
    /// Timings and limits of the steps.
    pub step: StepOptions,
    /// The time between polls when nothing changes. Default 500 ms.
    pub interval: Duration,
    /// The minimum time between polls. Default 50 ms.
    pub pause: Duration,
    /// The time for which a group is skipped after a failed step. Default 1 s.
    pub failure_backoff: Duration,
    /// The timeout of a step. A later poll observes the outcome of a step that timed out. Default 30 s.
    pub step_deadline: Duration,
    /// The maximum number of concurrent steps, each for a different group. Default 16.
    pub steps_max: usize,
}

impl Default for GroupReconcilerOptions {
    fn default() -> Self {
        Self {
            step: StepOptions::default(),
            interval: Duration::from_millis(500),
            pause: Duration::from_millis(50),
            failure_backoff: Duration::from_secs(1),
            step_deadline: Duration::from_secs(30),
            steps_max: 16,
        }
    }
}

/// Reconciles the membership and leadership of the groups that this node leads.
pub struct GroupReconciler {
    node: NodeId,
    metadata: Metadata,
    groups: OpenGroups,
    health: Arc<dyn NodeHealthSource>,
    options: GroupReconcilerOptions,
    actor: Actor,
    led: BTreeMap<GroupId, LedGroup>,
    steps: JoinSet<StepResult>,
}

/// The state of a group while this node leads it. It contains only timers, so a crash loses nothing essential.
struct LedGroup {
    /// The time at which this node became the leader or last attempted a leadership transfer.
    last_transfer: Instant,
    /// The time at which a membership change was first seen that no local step is waiting for.
    changing_since: Option<Instant>,
    /// The group is skipped until this time.
    backoff_until: Instant,
    /// The step in progress.
    step: Option<task::Id>,
}

/// The result of a step.
struct StepResult {
    is_transfer: bool,
    has_failed: bool,
}

impl GroupReconciler {
    /// Creates a reconciler for the groups that `node` leads.
    #[must_use]
    pub fn new(
        node: NodeId,
        metadata: Metadata,
        groups: OpenGroups,
        health: Arc<dyn NodeHealthSource>,
        options: GroupReconcilerOptions,
        actor: Actor,
    ) -> Self {
        Self {
            node,
            metadata,
            groups,
            health,
            options,
            actor,
            led: BTreeMap::new(),
            steps: JoinSet::new(),
        }
    }

    /// Runs until the future is dropped. Steps in progress are then cancelled, and the next leader resumes them.
    #[boxed]
    pub async fn run(mut self) {
        let mut changes = self.metadata.changes();
        loop {
            changes.mark_unchanged();
            self.poll();
            sleep(self.options.pause).await;
            tokio::select! {
                _ = changes.changed() => {}
                Some(done) = self.steps.join_next_with_id() => self.record_result(done),
                () = sleep(self.options.interval) => {}
            }
            while let Some(done) = self.steps.try_join_next_with_id() {
                self.record_result(done);
            }
        }
    }

    fn poll(&mut self) {
        let groups = (self.groups)();
        let placements = self.metadata.view().placement();
        let led: BTreeSet<GroupId> = groups
            .iter()
            .filter(|group| group.is_leader())
            .map(|group| group.id())
            .collect();
        let now = Instant::now();
        self.led.retain(|group, state| {
            let is_led = led.contains(group);
            if !is_led {
                state.last_transfer = now;
            }
            is_led || state.step.is_some()
        });
        let node_statuses = NodeStatuses::collect(&self.metadata, &*self.health, self.node);
        for group in groups {
            let id = group.id();
            if let (true, Some(placement)) = (led.contains(&id), placements.get(&id)) {
                self.reconcile_group(group, placement, &node_statuses);
            }
        }
    }

    fn reconcile_group(
        &mut self,
        group: Arc<dyn GroupControl>,
        placement: &GroupPlacement,
        node_statuses: &NodeStatuses,
    ) {
        let now = Instant::now();
        let id = group.id();
        let state = self.led.entry(id).or_insert(LedGroup {
            last_transfer: now,
            changing_since: None,
            backoff_until: now,
            step: None,
        });
        if state.step.is_some()
            || now < state.backoff_until
            || self.steps.len() >= self.options.steps_max
        {
            return;
        }
        let members = group.members();
        state.changing_since = match (members.is_changing, state.changing_since) {
            (true, None) => Some(now),
            (true, since) => since,
            (false, _) => None,
        };
        let Some(replication) = group.replication() else {
            return;
        };
        let matched = replication
            .into_iter()
            .filter_map(|(node, index)| Some((node, index?)));
        let observed = GroupObservation {
            group: id,
            node: self.node,
            changing_for: state.changing_since.map(|since| now - since),
            since_transfer: now - state.last_transfer,
            voters: members.voters,
            learners: members.learners,
            matched: matched.collect(),
            log: group.log_bounds(),
            target: placement.target.clone(),
            hosts: placement.hosts.iter().copied().collect(),
            is_converged: placement.is_converged(id),
            unfit: node_statuses.unfit.clone(),
            links: node_statuses.links.clone(),
        };
        if let Some(step) = next_step(&observed, &self.options.step) {
            tracing::info!(group = %id, %step, "starting a group reconciliation step");
            let task = self.spawn_step(group, placement.revision, step);
            if let Some(state) = self.led.get_mut(&id) {
                state.step = Some(task);
            }
        }
    }

    fn spawn_step(
        &mut self,
        group: Arc<dyn GroupControl>,
        revision: u64,
        step: ReconcileStep,
    ) -> task::Id {
        let (metadata, actor) = (self.metadata.clone(), self.actor.clone());
        let deadline = self.options.step_deadline;
        let task = self.steps.spawn(async move {
            let id = group.id();
            let is_transfer = matches!(step, ReconcileStep::TransferLeader(_));
            let execution = execute_step(&*group, &metadata, &actor, revision, step);
            let result = timeout(deadline, execution).await;
            let failure = match result {
                Ok(Ok(())) => None,
                Ok(Err(message)) => Some(message),
                Err(_elapsed) => Some("the step timed out".to_owned()),
            };
            if let Some(error) = &failure {
                tracing::warn!(group = %id, %error, "group reconciliation step failed");
            }
            metrics::counter!("ringtail_replicate_keeper_steps_total").increment(1);
            StepResult {
                is_transfer,
                has_failed: failure.is_some(),
            }
        });
        task.id()
    }

    fn record_result(&mut self, done: Result<(task::Id, StepResult), JoinError>) {
        let (task, done) = match done {
            Ok(done) => done,
            Err(error) => {
                let (is_transfer, has_failed) = (false, true);
                let done = StepResult {
                    is_transfer,
                    has_failed,
                };
                (error.id(), done)
            }
        };
        let now = Instant::now();
        let mut states = self.led.values_mut();
        if let Some(state) = states.find(|state| state.step == Some(task)) {
            state.step = None;
            state.changing_since = None;
            if done.is_transfer {
                state.last_transfer = now;
            }
            if done.has_failed {
                state.backoff_until = now + self.options.failure_backoff;
            }
        }
    }
}

async fn execute_step(
    group: &dyn GroupControl,
    metadata: &Metadata,
    actor: &Actor,
    revision: u64,
    step: ReconcileStep,
) -> Result<(), String> {
    let execution = match step {
        ReconcileStep::AddLearner(node) => group.add_learner(node).await,
        ReconcileStep::RemoveLearner(node) => group.remove_learner(node).await,
        ReconcileStep::TransferLeader(node) => group.transfer_leader(node).await,
        ReconcileStep::ChangeVoters {
            voters,
            keep_learners,
        } => group.change_voters(&voters, keep_learners).await,
        ReconcileStep::ConfirmConverged(voters) => {
            let command = MetadataCommand::ConfirmGroupConverged {
                group: group.id(),
                revision,
                voters: voters.into_iter().collect(),
            };
            let confirmed = metadata.execute(command, actor, "").await;
            return confirmed.map(drop).map_err(|error| error.to_string());
        }
    };
    execution.map_err(|error| error.to_string())
}

/// The status of the nodes, which is shared by all groups in one poll.
struct NodeStatuses {
    /// Nodes that should not lead.
    unfit: BTreeSet<NodeId>,
    /// The connection uptime of each other node.
    links: BTreeMap<NodeId, Duration>,
}

impl NodeStatuses {
    fn collect(metadata: &Metadata, health: &dyn NodeHealthSource, local_node: NodeId) -> Self {
        let nodes = metadata.view().nodes();
        let unfit = nodes
            .iter()
            .filter(|node| node.state == NodeState::Draining || !health.may_lead(node.id));
        let links = nodes
            .iter()
            .filter(|node| node.id != local_node && node.is_member())
            .filter_map(|node| Some((node.id, health.connected_for(node.id)?)));
        Self {
            unfit: unfit.map(|node| node.id).collect(),
            links: links.collect(),
        }
    }
}
