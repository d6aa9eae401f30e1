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
    GroupControl, GroupObservation, NodeHealthSource, OpenGroups, ReconcileStep, ReplicaArchives,
    StepOptions, next_step,
};
use crate::{
    handle::metadata::{Actor, Metadata},
    machine::command::MetadataCommand,
    node_state::NodeState,
    ring::group_placement::GroupPlacement,
};

/// The time after which a wait for archives ends, so that a more urgent step can run before the next wait.
const ARCHIVE_WAIT_MAX: Duration = Duration::from_secs(5);
const ARCHIVE_POLL_INTERVAL: Duration = Duration::from_millis(200);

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
    archives: Option<Arc<dyn ReplicaArchives>>,
    options: GroupReconcilerOptions,
    actor: Actor,
    led: BTreeMap<GroupId, LedGroup>,
    steps: JoinSet<StepResult>,
}

/// The state of a group while this node leads it. A new leader can start without it.
struct LedGroup {
    /// The time at which this node became the leader or last attempted a leadership transfer.
    last_transfer: Instant,
    /// The time at which a membership change was first seen that no local step is waiting for.
    changing_since: Option<Instant>,
    /// The group is skipped until this time.
    backoff_until: Instant,
    /// The step in progress.
    step: Option<task::Id>,
    /// The stage at which the target nodes were last found to have the archive.
    archives_checked_at: Option<MoveStage>,
}

/// The revision of a group's placement, and its voters.
type MoveStage = (u64, BTreeSet<NodeId>);

/// The result of a step.
#[derive(Default)]
struct StepResult {
    is_transfer: bool,
    has_failed: bool,
    archives_checked_at: Option<MoveStage>,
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
            archives: None,
            options,
            actor,
            led: BTreeMap::new(),
            steps: JoinSet::new(),
        }
    }

    /// Makes moves wait until the new replicas have the archive.
    #[must_use]
    pub fn with_archives(mut self, archives: Arc<dyn ReplicaArchives>) -> Self {
        self.archives = Some(archives);
        self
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
            archives_checked_at: None,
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
        let stage = (placement.revision, members.voters.clone());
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
            has_checked_archives: self.archives.is_none()
                || state.archives_checked_at.as_ref() == Some(&stage),
            unfit: node_statuses.unfit.clone(),
            links: node_statuses.links.clone(),
        };
        if let Some(step) = next_step(&observed, &self.options.step) {
            tracing::info!(group = %id, %step, "starting a group reconciliation step");
            let task = self.spawn_step(group, stage, step);
            if let Some(state) = self.led.get_mut(&id) {
                state.step = Some(task);
            }
        }
    }

    fn spawn_step(
        &mut self,
        group: Arc<dyn GroupControl>,
        stage: MoveStage,
        step: ReconcileStep,
    ) -> task::Id {
        let (metadata, actor) = (self.metadata.clone(), self.actor.clone());
        let (archives, deadline) = (self.archives.clone(), self.options.step_deadline);
        let task = self.steps.spawn(async move {
            let id = group.id();
            let is_transfer = matches!(step, ReconcileStep::TransferLeader(_));
            let is_wait = matches!(step, ReconcileStep::AwaitArchives(_));
            let execution = execute_step(&*group, &metadata, archives, &actor, stage.0, step);
            let limit = if is_wait { ARCHIVE_WAIT_MAX } else { deadline };
            let failure = match timeout(limit, execution).await {
                Ok(Ok(())) => None,
                Ok(Err(message)) => Some(message),
                // Copying an archive can take hours.
                Err(_elapsed) if is_wait => return StepResult::default(),
                Err(_elapsed) => Some("the step timed out".to_owned()),
            };
            if let Some(error) = &failure {
                tracing::warn!(group = %id, %error, "group reconciliation step failed");
            }
            metrics::counter!("ringtail_replicate_keeper_steps_total").increment(1);
            StepResult {
                is_transfer,
                has_failed: failure.is_some(),
                archives_checked_at: is_wait.then_some(stage),
            }
        });
        task.id()
    }

    fn record_result(&mut self, done: Result<(task::Id, StepResult), JoinError>) {
        let (task, done) = match done {
            Ok(done) => done,
            Err(error) => {
                let done = StepResult {
                    has_failed: true,
                    ..StepResult::default()
                };
                (error.id(), done)
            }
        };
        let now = Instant::now();
        let mut states = self.led.values_mut();
        if let Some(state) = states.find(|state| state.step == Some(task)) {
            state.step = None;
            state.changing_since = None;
            state.archives_checked_at = done.archives_checked_at;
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
    archives: Option<Arc<dyn ReplicaArchives>>,
    actor: &Actor,
    revision: u64,
    step: ReconcileStep,
) -> Result<(), String> {
    let execution = match step {
        ReconcileStep::AddLearner(node) => group.add_learner(node).await,
        ReconcileStep::RemoveLearner(node) => group.remove_learner(node).await,
        ReconcileStep::TransferLeader(node) => group.transfer_leader(node).await,
        ReconcileStep::AwaitArchives(nodes) => {
            if let Some(archives) = archives {
                await_archives(&*archives, group, nodes).await;
            }
            Ok(())
        }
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

async fn await_archives(
    archives: &dyn ReplicaArchives,
    group: &dyn GroupControl,
    nodes: BTreeSet<NodeId>,
) {
    // The index is fixed, because otherwise a group that keeps archiving could always be a file ahead.
    let index = group.log_bounds().last;
    for node in nodes {
        while !archives.is_complete(node, group.id(), index).await {
            sleep(ARCHIVE_POLL_INTERVAL).await;
        }
    }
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
