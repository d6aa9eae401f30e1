//! Tests of the group reconciler's loop: failing steps, hanging steps, and groups led by other nodes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_checkpoint::MemoryStore;
use ringtail_metadata::{
    Actor, AppliedMetadataEntry, ClusterId, Consensus, Limits, Metadata, MetadataCommand,
    MetadataDeps, MetadataMachine, NodeAddresses,
    reconcile::{
        GroupControl, GroupMembers, GroupReconciler, GroupReconcilerOptions, LogBounds,
        NodeHealthSource, OpenGroups, ReplicaArchives,
    },
};
use ringtail_proto::{GroupId, LogIndex, NodeId, UnixMillis};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition, Machine as _, RaftError};
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep},
};

const GROUP: GroupId = GroupId(1);
const ME: NodeId = NodeId(1);

/// A single-node group 0 that applies every proposal immediately, one at a time.
struct SingleNodeConsensus(Arc<MetadataMachine>, tokio::sync::Mutex<()>);

#[async_trait]
impl Consensus for SingleNodeConsensus {
    async fn propose(&self, entry: Bytes) -> Result<AppliedMetadataEntry, RaftError> {
        let _applying = self.1.lock().await;
        let last = *self.0.applied().borrow();
        let index = LogIndex(last.0 + 1);
        let position = LogPosition {
            term: 1,
            node: ME,
            index,
        };
        let body = EntryBody::Command(entry);
        let applied = self.0.apply(vec![CommittedEntry { position, body }]).await;
        let reply = applied.unwrap().remove(0);
        Ok(AppliedMetadataEntry { reply, index })
    }

    fn is_leader(&self) -> bool {
        true
    }

    fn leader(&self) -> Option<NodeId> {
        Some(ME)
    }

    fn leader_contact_age(&self) -> Option<Duration> {
        Some(Duration::ZERO)
    }

    async fn leader_changed(&self, _from: Option<NodeId>) {
        std::future::pending().await
    }

    async fn read_index(&self) -> Result<LogIndex, RaftError> {
        Ok(*self.0.applied().borrow())
    }

    async fn advance_durable_index(&self, _position: LogPosition) -> Result<(), RaftError> {
        Ok(())
    }
}

struct FixedDeps;

impl MetadataDeps for FixedDeps {
    fn now(&self) -> UnixMillis {
        UnixMillis(1)
    }

    fn random(&self) -> [u8; 32] {
        [1; 32]
    }
}

struct AllUp;

impl NodeHealthSource for AllUp {
    fn connected_for(&self, _node: NodeId) -> Option<Duration> {
        Some(Duration::from_secs(60))
    }
}

/// The simulated group's reaction to a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Behavior {
    Succeeds,
    Fails,
    Hangs,
}

struct GroupState {
    behavior: Behavior,
    is_leader: bool,
    members: GroupMembers,
    /// The requested steps and their times.
    requests: Vec<(String, Duration)>,
    /// The number of steps in progress.
    in_progress: usize,
    /// The index up to which the replicas have the archive.
    archived: LogIndex,
}

/// A group with two voters whose target is a single node.
struct SimulatedGroup {
    state: Mutex<GroupState>,
    begin: Instant,
}

impl SimulatedGroup {
    async fn handle_step(
        &self,
        label: String,
        apply: impl FnOnce(&mut GroupState),
    ) -> Result<(), RaftError> {
        let behavior = {
            let mut state = self.state.lock();
            assert_eq!(
                state.in_progress, 0,
                "two steps at once: {:?}",
                state.requests
            );
            state.requests.push((label, self.begin.elapsed()));
            state.in_progress += 1;
            state.behavior
        };
        let _guard = InProgressGuard(self);
        match behavior {
            Behavior::Succeeds => apply(&mut self.state.lock()),
            Behavior::Hangs => std::future::pending().await,
            Behavior::Fails => {
                return Err(RaftError::Stopped {
                    group: GROUP,
                    cause: "a test".into(),
                });
            }
        }
        Ok(())
    }

    fn requests(&self) -> Vec<String> {
        let state = self.state.lock();
        state
            .requests
            .iter()
            .map(|(label, _)| label.clone())
            .collect()
    }

    fn times(&self) -> Vec<Duration> {
        let state = self.state.lock();
        state.requests.iter().map(|(_, time)| *time).collect()
    }
}

/// Marks a step as finished on drop, which also covers cancellation.
struct InProgressGuard<'a>(&'a SimulatedGroup);

impl Drop for InProgressGuard<'_> {
    fn drop(&mut self) {
        self.0.state.lock().in_progress -= 1;
    }
}

#[async_trait]
impl GroupControl for SimulatedGroup {
    fn id(&self) -> GroupId {
        GROUP
    }

    fn is_leader(&self) -> bool {
        self.state.lock().is_leader
    }

    fn members(&self) -> GroupMembers {
        self.state.lock().members.clone()
    }

    fn replication(&self) -> Option<BTreeMap<NodeId, Option<LogIndex>>> {
        let members = self.members();
        let others = members.voters.into_iter().chain(members.learners);
        Some(others.map(|node| (node, Some(LogIndex(9)))).collect())
    }

    fn log_bounds(&self) -> LogBounds {
        LogBounds {
            purged: LogIndex(1),
            last: LogIndex(9),
        }
    }

    async fn add_learner(&self, node: NodeId) -> Result<(), RaftError> {
        let apply = |state: &mut GroupState| _ = state.members.learners.insert(node);
        self.handle_step(format!("add {node}"), apply).await
    }

    async fn remove_learner(&self, node: NodeId) -> Result<(), RaftError> {
        let apply = |state: &mut GroupState| _ = state.members.learners.remove(&node);
        self.handle_step(format!("remove {node}"), apply).await
    }

    async fn change_voters(
        &self,
        voters: &BTreeSet<NodeId>,
        _keep_learners: bool,
    ) -> Result<(), RaftError> {
        let apply = |state: &mut GroupState| {
            state.members.voters = voters.clone();
            state.members.is_changing = false;
        };
        self.handle_step(format!("voters {voters:?}"), apply).await
    }

    async fn transfer_leader(&self, to: NodeId) -> Result<(), RaftError> {
        let apply = |state: &mut GroupState| state.is_leader = false;
        self.handle_step(format!("transfer to {to}"), apply).await
    }
}

/// Starts a reconciler on node 1 for a group with voters 1 and 2 whose target is node 1.
#[async_trait]
impl ReplicaArchives for SimulatedGroup {
    async fn is_complete(&self, _node: NodeId, _group: GroupId, index: LogIndex) -> bool {
        self.state.lock().archived >= index
    }
}

async fn start_reconciler(behavior: Behavior) -> (Arc<SimulatedGroup>, Metadata, JoinHandle<()>) {
    let machine = MetadataMachine::open(Arc::new(MemoryStore::new())).unwrap();
    let machine = Arc::new(machine);
    let metadata = Metadata::new(
        SingleNodeConsensus(machine.clone(), tokio::sync::Mutex::default()),
        machine,
        Arc::new(FixedDeps),
    );
    let init = MetadataCommand::InitCluster {
        cluster: ClusterId(1),
        groups: 1,
        limits: Limits::default(),
    };
    let register = |node| MetadataCommand::RegisterNode {
        node,
        addresses: NodeAddresses::default(),
    };
    let actor = Actor::new("node 1");
    for command in [init, register(ME), register(NodeId(2))] {
        metadata.execute(command, &actor, "").await.unwrap();
    }
    let group = Arc::new(SimulatedGroup {
        state: Mutex::new(GroupState {
            behavior,
            is_leader: true,
            members: GroupMembers {
                voters: BTreeSet::from([ME, NodeId(2)]),
                ..GroupMembers::default()
            },
            requests: Vec::new(),
            in_progress: 0,
            archived: LogIndex(9),
        }),
        begin: Instant::now(),
    });
    let open = Arc::clone(&group);
    let groups: OpenGroups = Arc::new(move || vec![open.clone() as Arc<dyn GroupControl>]);
    let options = GroupReconcilerOptions::default();
    let reconciler = GroupReconciler::new(
        ME,
        metadata.clone(),
        groups,
        Arc::new(AllUp),
        options,
        actor,
    )
    .with_archives(group.clone());
    (group, metadata, tokio::spawn(reconciler.run()))
}

#[tokio::test(start_paused = true)]
async fn group_reaches_its_target_and_gets_no_further_steps() {
    let (group, _metadata, reconciler) = start_reconciler(Behavior::Succeeds).await;
    sleep(Duration::from_secs(60)).await;
    assert_eq!(group.requests(), ["voters {NodeId(1)}"]);
    reconciler.abort();
}

#[tokio::test(start_paused = true)]
async fn voter_stays_until_the_target_has_the_archive_of_the_whole_log() {
    let (group, _metadata, reconciler) = start_reconciler(Behavior::Succeeds).await;
    group.state.lock().archived = LogIndex(8);
    sleep(Duration::from_secs(600)).await;
    assert_eq!(group.requests(), [""; 0]);
    group.state.lock().archived = LogIndex(9);
    sleep(Duration::from_secs(1)).await;
    assert_eq!(group.requests(), ["voters {NodeId(1)}"]);
    reconciler.abort();
}

#[tokio::test(start_paused = true)]
async fn failed_step_is_retried_after_a_backoff() {
    let (group, _metadata, reconciler) = start_reconciler(Behavior::Fails).await;
    sleep(Duration::from_secs(20)).await;
    let times = group.times();
    assert!(times.len() >= 10, "{times:?}");
    for pair in times.windows(2) {
        assert!(
            pair[1] - pair[0] >= GroupReconcilerOptions::default().failure_backoff,
            "{times:?}"
        );
    }
    group.state.lock().behavior = Behavior::Succeeds;
    sleep(Duration::from_secs(5)).await;
    assert_eq!(group.members().voters, BTreeSet::from([ME]));
    reconciler.abort();
}

#[tokio::test(start_paused = true)]
async fn hanging_step_blocks_further_steps_until_it_times_out() {
    let (group, _metadata, reconciler) = start_reconciler(Behavior::Hangs).await;
    let deadline = GroupReconcilerOptions::default().step_deadline;
    sleep(deadline - Duration::from_secs(1)).await;
    assert_eq!(group.requests().len(), 1);
    group.state.lock().behavior = Behavior::Succeeds;
    sleep(Duration::from_secs(5)).await;
    assert_eq!(group.requests().len(), 2);
    assert_eq!(group.members().voters, BTreeSet::from([ME]));
    reconciler.abort();
}

#[tokio::test(start_paused = true)]
async fn groups_led_by_other_nodes_are_ignored() {
    let (group, _metadata, reconciler) = start_reconciler(Behavior::Succeeds).await;
    group.state.lock().is_leader = false;
    sleep(Duration::from_secs(60)).await;
    assert_eq!(group.requests(), [""; 0]);
    group.state.lock().is_leader = true;
    sleep(Duration::from_secs(2)).await;
    assert_eq!(group.requests().len(), 1);
    reconciler.abort();
}

#[tokio::test(start_paused = true)]
async fn change_abandoned_by_a_dead_leader_is_finished_after_a_delay() {
    let (group, _metadata, reconciler) = start_reconciler(Behavior::Succeeds).await;
    group.state.lock().members.is_changing = true;
    sleep(Duration::from_millis(1_500)).await;
    assert_eq!(group.requests(), [""; 0]);
    sleep(Duration::from_secs(3)).await;
    assert_eq!(group.requests(), ["voters {NodeId(1)}"]);
    reconciler.abort();
}

#[tokio::test(start_paused = true)]
async fn steps_are_cancelled_with_the_reconciler() {
    let (group, _metadata, reconciler) = start_reconciler(Behavior::Hangs).await;
    sleep(Duration::from_secs(2)).await;
    assert_eq!(group.state.lock().in_progress, 1);
    reconciler.abort();
    assert!(reconciler.await.unwrap_err().is_cancelled());
    tokio::task::yield_now().await;
    assert_eq!(group.state.lock().in_progress, 0);
}
