//! Tests of groups on several nodes with real connections: elections, membership changes and snapshots.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use ringtail_log::FaultDisk;
use ringtail_proto::{
    NodeId,
    wire::peer::{self, raft_client::RaftClient},
};
use ringtail_raft::{
    Channels, Group, LeadershipWatch, LogPosition, PeerTransport, RaftError, RaftNode, RaftOptions,
    SnapshotStaging, TailLimits,
};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::{Channel, Endpoint, Server};

use crate::support::*;

/// Longer than the default, so that a busy test host does not cause unexpected leader changes.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(3);

type ChannelMap = Arc<Mutex<BTreeMap<NodeId, Channel>>>;

/// Nodes that know each other's addresses.
struct Ring {
    election_timeout: Duration,
    tail: TailLimits,
    channels: ChannelMap,
    nodes: BTreeMap<u64, Node>,
}

struct Node {
    raft: RaftNode,
    group: Group,
    machine: Arc<TestMachine>,
    disk: FaultDisk,
    store: Store,
    server: JoinHandle<()>,
}

impl Default for Ring {
    fn default() -> Self {
        Self::with_election_timeout(ELECTION_TIMEOUT)
    }
}

impl Ring {
    fn with_election_timeout(election_timeout: Duration) -> Self {
        Self {
            election_timeout,
            tail: TailLimits::default(),
            channels: ChannelMap::default(),
            nodes: BTreeMap::new(),
        }
    }

    async fn start(&mut self, id: u64) -> &Node {
        self.start_on(id, FaultDisk::new(), Store::default()).await
    }

    async fn start_on(&mut self, id: u64, disk: FaultDisk, store: Store) -> &Node {
        let channel_map = self.channels.clone();
        let channels: Channels = Arc::new(move |node| channel_map.lock().get(&node).cloned());
        let staging =
            SnapshotStaging::open(Arc::new(disk.clone()), Path::new("/snapshots")).unwrap();
        let peer_transport = PeerTransport {
            channels,
            staging: Some(staging),
        };
        let options = RaftOptions {
            election_timeout_min: self.election_timeout,
            election_timeout_max: self.election_timeout + ELECTION_TIMEOUT / 3,
            tail: self.tail,
            ..RaftOptions::new(NodeId(id))
        };
        let raft = RaftNode::start(options, open_log(&disk), peer_transport).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let service = raft.service();
        let incoming = TcpListenerStream::new(listener);
        let server = Server::builder().add_service(service);
        let server = tokio::spawn(async move {
            server.serve_with_incoming(incoming).await.unwrap();
        });
        let channel = Endpoint::from_shared(format!("http://{address}")).unwrap();
        self.channels
            .lock()
            .insert(NodeId(id), channel.connect_lazy());
        let machine = TestMachine::open(&store);
        let group = raft.open_group(GROUP, machine.clone()).await.unwrap();
        let node = Node {
            raft,
            group,
            machine,
            disk,
            store,
            server,
        };
        self.nodes.entry(id).insert_entry(node).into_mut()
    }

    async fn with_three_voters() -> Self {
        Self::default().with_added_voters([2, 3]).await
    }

    /// Starts node 1 as a single-member group and adds the given voters.
    async fn with_added_voters<const N: usize>(self, others: [u64; N]) -> Self {
        let mut ring = self;
        ring.start(1).await.group.initialize_single().await.unwrap();
        ring.group(1).ready().await.unwrap();
        for id in others {
            ring.start(id).await;
            ring.group(1).add_learner(NodeId(id)).await.unwrap();
        }
        let mut voters = nodes(others);
        voters.insert(NodeId(1));
        ring.group(1).change_voters(&voters, false).await.unwrap();
        ring
    }

    fn group(&self, id: u64) -> &Group {
        &self.nodes[&id].group
    }

    /// Simulates a crash of the node and returns its disk and store.
    async fn kill(&mut self, id: u64) -> (FaultDisk, Store) {
        let node = self.nodes.remove(&id).unwrap();
        self.channels.lock().remove(&NodeId(id));
        node.server.abort();
        let disk = node.disk.lose_power(id);
        // From here on, the node can reach neither its disk nor its peers.
        drop(node.raft.shutdown().await);
        (disk, node.store)
    }

    /// Waits until these nodes agree that one of them is the leader, and returns its id.
    async fn leader_among(&self, ids: &[u64]) -> u64 {
        let agreed = async {
            loop {
                let leaders: BTreeSet<_> = ids.iter().map(|id| self.group(*id).leader()).collect();
                if let [Some(leader)] = leaders.iter().copied().collect::<Vec<_>>()[..]
                    && ids.contains(&leader.0)
                    && self.group(leader.0).is_leader()
                {
                    return leader.0;
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(TIMEOUT, agreed)
            .await
            .expect("a leader")
    }

    /// Applies the commands through the current leader among these nodes.
    async fn apply_among(&self, ids: &[u64], numbers: std::ops::Range<u64>) -> u64 {
        let mut leader = self.leader_among(ids).await;
        for number in numbers {
            while !self.is_applied_by(leader, number).await {
                leader = self.leader_among(ids).await;
            }
        }
        leader
    }

    /// Returns false if the node is no longer the leader. The command is then either unwritten or in doubt, so each
    /// attempt first checks whether it was applied.
    async fn is_applied_by(&self, leader: u64, number: u64) -> bool {
        let node = &self.nodes[&leader];
        if node.group.ready().await.is_err() {
            return false;
        }
        if node.machine.commands().contains(&command(number)) {
            return true;
        }
        match node.group.propose(command(number)).await {
            Ok(proposal) => proposal.applied().await.is_ok(),
            Err(RaftError::NotLeader { .. }) => false,
            Err(error) => panic!("{error}"),
        }
    }

    /// Transfers the leadership to the target node and waits for the transfer.
    async fn transfer_leadership_to(&self, target: u64) {
        let all_nodes: Vec<_> = self.nodes.keys().copied().collect();
        loop {
            let from = self.leader_among(&all_nodes).await;
            if from == target {
                return;
            }
            self.wait_until_all_applied(from).await;
            drop(self.group(from).transfer_leader(NodeId(target)).await);
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Waits until every node has caught up with the leader's applied index.
    async fn wait_until_all_applied(&self, leader: u64) {
        let position = self.group(leader).applied().unwrap();
        for node in self.nodes.values() {
            let mut applied = node.group.watch_applied();
            let reached = applied.wait_for(|applied| *applied >= Some(position));
            match tokio::time::timeout(TIMEOUT, reached).await {
                Ok(reached) => drop(reached.expect("the group runs")),
                Err(_) => panic!(
                    "{position} was not applied in time: {:?}",
                    node.group.metrics()
                ),
            }
        }
    }

    async fn stop(self) {
        for node in self.nodes.into_values() {
            node.raft.shutdown().await.unwrap();
            node.server.abort();
        }
    }
}

fn nodes<const N: usize>(ids: [u64; N]) -> BTreeSet<NodeId> {
    ids.map(NodeId).into()
}

/// Sends a pre-vote and a vote request to a node, and returns true if it grants them.
async fn votes_for(ring: &Ring, node: u64, last: LogPosition) -> bool {
    let channel = ring.channels.lock()[&NodeId(node)].clone();
    let mut client = RaftClient::new(channel);
    let mut grants = Vec::new();
    for is_pre_vote in [true, false] {
        let request = peer::VoteRequest {
            group: GROUP.0,
            vote: Some(peer::Vote {
                term: last.term + 100,
                node: 2,
                is_committed: false,
            }),
            last: Some(peer::LogId {
                term: last.term,
                node: last.node.0,
                index: last.index.0,
            }),
            is_leadership_transfer: false,
            is_trial: is_pre_vote,
        };
        grants.push(client.vote(request).await.unwrap().into_inner().is_granted);
    }
    assert_eq!(grants[0], grants[1], "the pre-vote must match the vote");
    grants[0]
}

#[tokio::test]
async fn rejoined_replica_rejects_candidates_that_lack_its_acknowledged_entries() {
    let mut ring = Ring::with_three_voters().await;
    let leader = ring.group(1);
    apply_range(leader, 0..5).await;
    let stale = leader.applied().unwrap();
    apply_range(leader, 5..10).await;
    let acknowledged = leader.applied().unwrap();
    wait_until(|| ring.group(3).applied() == Some(acknowledged)).await;
    for other in [1, 2] {
        ring.kill(other).await;
    }
    let third = &ring.nodes[&3];
    third.raft.close_group(GROUP).await.unwrap();
    third.raft.forget_group(GROUP).await.unwrap();
    let machine = TestMachine::open(&Store::default());
    let rejoined = third.raft.open_group(GROUP, machine).await.unwrap();
    assert_eq!(rejoined.applied(), None);
    assert!(!votes_for(&ring, 3, stale).await);
    // The restriction survives a restart.
    let (disk, _) = ring.kill(3).await;
    ring.start_on(3, disk, Store::default()).await;
    assert!(!votes_for(&ring, 3, stale).await);
    assert!(votes_for(&ring, 3, acknowledged).await);
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_with_rows_ahead_of_its_log_catches_up() {
    let mut ring = Ring::with_three_voters().await;
    let leader = ring.apply_among(&[1, 2, 3], 0..5).await;
    ring.wait_until_all_applied(leader).await;
    let (disk, _) = ring.kill(3).await;
    let leader = ring.apply_among(&[1, 2], 5..10).await;
    ring.wait_until_all_applied(leader).await;
    // All replicas have identical rows, so node 3 can use the store of node 2.
    ring.nodes[&2].machine.save().unwrap();
    let ahead = ring.nodes[&2].store.clone();
    ring.start_on(3, disk, ahead).await;
    let leader = ring.apply_among(&[1, 2, 3], 10..15).await;
    ring.wait_until_all_applied(leader).await;
    let expect: Vec<_> = (0..15).map(command).collect();
    assert_eq!(ring.nodes[&3].machine.commands(), expect);
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_on_an_old_disk_copy_does_not_crash_the_leader() {
    let mut ring = Ring::with_three_voters().await;
    ring.transfer_leadership_to(1).await;
    apply_range(ring.group(1), 0..5).await;
    ring.wait_until_all_applied(1).await;
    let copy = ring.nodes[&3].disk.copy();
    apply_range(ring.group(1), 5..50).await;
    ring.wait_until_all_applied(1).await;
    ring.kill(3).await;
    ring.start_on(3, copy, Store::default()).await;
    let mut next = 50;
    let begin = Instant::now();
    while ring.group(3).applied() != ring.group(1).applied() {
        assert!(begin.elapsed() < TIMEOUT, "{:?}", ring.group(3).metrics());
        apply(ring.group(1), command(next)).await;
        next += 1;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert!(ring.group(1).is_leader());
    let expect: Vec<_> = (0..next).map(command).collect();
    assert_eq!(ring.nodes[&3].machine.commands(), expect);
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejoined_replica_leads_only_after_recovering_its_acknowledged_entries() {
    let mut ring = Ring::with_three_voters().await;
    ring.transfer_leadership_to(1).await;
    apply_range(ring.group(1), 0..5).await;
    ring.wait_until_all_applied(1).await;
    let durable_index = ring.nodes[&3].machine.save().unwrap();
    ring.group(3)
        .advance_durable_index(durable_index)
        .await
        .unwrap();
    let (behind, behind_store) = ring.kill(2).await;
    apply_range(ring.group(1), 5..10).await;
    ring.wait_until_all_applied(1).await;
    let (disk, store) = ring.kill(1).await;
    // Discard the log but keep the rows, so that this voter has fewer entries than it acknowledged.
    let third = ring.nodes.get_mut(&3).unwrap();
    third.raft.close_group(GROUP).await.unwrap();
    third.raft.forget_group(GROUP).await.unwrap();
    third.machine = TestMachine::open(&third.store);
    let machine = third.machine.clone();
    third.group = third.raft.open_group(GROUP, machine).await.unwrap();
    ring.start_on(2, behind, behind_store).await;
    let elected = ring.leader_among(&[2, 3]);
    let elected = tokio::time::timeout(4 * ELECTION_TIMEOUT, elected).await;
    assert!(elected.is_err(), "5 acknowledged entries are lost");
    ring.start_on(1, disk, store).await;
    let leader = ring.apply_among(&[1, 2, 3], 10..15).await;
    ring.wait_until_all_applied(leader).await;
    let expect: Vec<_> = (0..15).map(command).collect();
    for node in ring.nodes.values() {
        assert_eq!(node.machine.commands(), expect);
    }
    // Node 3 has recovered all entries, so it can lead again.
    ring.transfer_leadership_to(3).await;
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn single_node_ring_grows_to_three_identical_replicas() {
    let ring = Ring::with_three_voters().await;
    let leader = ring.apply_among(&[1, 2, 3], 0..200).await;
    ring.wait_until_all_applied(leader).await;
    let expect: Vec<_> = (0..200).map(command).collect();
    for node in ring.nodes.values() {
        assert_eq!(node.machine.commands(), expect);
        assert_eq!(node.group.members().voters, nodes([1, 2, 3]));
    }
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_take_over_from_a_dead_leader_which_rejoins_as_a_follower() {
    let mut ring = Ring::with_three_voters().await;
    ring.apply_among(&[1, 2, 3], 0..50).await;
    let (disk, store) = ring.kill(1).await;
    let leader = ring.apply_among(&[2, 3], 50..100).await;
    ring.start_on(1, disk, store).await;
    ring.wait_until_all_applied(leader).await;
    let expect: Vec<_> = (0..100).map(command).collect();
    for node in ring.nodes.values() {
        assert_eq!(node.machine.commands(), expect);
    }
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_behind_the_log_receives_a_snapshot() {
    let mut ring = Ring::default();
    ring.start(1).await.group.initialize_single().await.unwrap();
    ring.group(1).ready().await.unwrap();
    apply_range(ring.group(1), 0..300).await;
    let durable_index = ring.nodes[&1].machine.save().unwrap();
    ring.group(1)
        .advance_durable_index(durable_index)
        .await
        .unwrap();
    apply_range(ring.group(1), 300..310).await;
    ring.start(2).await;
    ring.group(1).add_learner(NodeId(2)).await.unwrap();
    ring.wait_until_all_applied(1).await;
    let joined = &ring.nodes[&2];
    assert!(joined.group.metrics().durable_index >= Some(durable_index));
    let expect: Vec<_> = (0..310).map(command).collect();
    assert_eq!(joined.machine.commands(), expect);
    // The installed snapshot survives a crash.
    let (disk, store) = ring.kill(2).await;
    ring.start_on(2, disk, store).await;
    apply_range(ring.group(1), 310..320).await;
    ring.wait_until_all_applied(1).await;
    assert_eq!(ring.nodes[&2].machine.commands().len(), 320);
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn returning_voter_needs_a_snapshot_only_if_its_entries_could_not_be_kept() {
    let tail = TailLimits {
        age_max: Duration::from_secs(3_600),
        log_bytes_max: u64::MAX,
    };
    let ring = Ring {
        tail,
        ..Ring::default()
    };
    let mut ring = ring.with_added_voters([2, 3]).await;
    for (first, is_disk_short) in [(0, false), (20, true)] {
        ring.transfer_leadership_to(1).await;
        let (disk, store) = ring.kill(3).await;
        apply_range(ring.group(1), first..first + 20).await;
        let durable_index = ring.nodes[&1].machine.save();
        let advanced = ring.group(1).advance_durable_index(durable_index.unwrap());
        advanced.await.unwrap();
        let is_purged = |ring: &Ring| ring.group(1).metrics().purged == durable_index;
        if is_disk_short {
            ring.nodes[&1].raft.set_spare_bytes(0);
            wait_until(|| is_purged(&ring)).await;
        }
        ring.start_on(3, disk, store).await;
        ring.wait_until_all_applied(1).await;
        let has_snapshot = ring.group(3).metrics().durable_index.is_some();
        assert_eq!(has_snapshot, is_disk_short);
        wait_until(|| is_purged(&ring)).await;
    }
    ring.stop().await;
}

/// Without fast failover, the followers would wait for the lost leader's lease and then for an equally long election
/// timeout.
#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_never_led_take_over_as_soon_as_the_lease_is_over() {
    for restarts_immediately in [false, true] {
        let timeout = Duration::from_secs(10);
        let ring = Ring::with_election_timeout(timeout);
        let mut ring = ring.with_added_voters([2, 3]).await;
        let leader = ring.apply_among(&[1, 2, 3], 0..20).await;
        assert_eq!(leader, 1, "no other node has been the leader");
        // Wait until the followers have opened their streams to the leader.
        for follower in [2, 3] {
            wait_for_heartbeats(ring.group(follower), 10).await;
        }
        let old_term = ring.group(1).metrics().term;
        let (disk, store) = ring.kill(1).await;
        let killed = Instant::now();
        if restarts_immediately {
            ring.start_on(1, disk, store).await;
        }
        let others = [2, 3].map(|id| ring.group(id).watch_leadership());
        let states = || others.iter().map(LeadershipWatch::current);
        wait_until(|| states().all(|state| state.term > old_term)).await;
        let elapsed = killed.elapsed();
        assert!(elapsed < timeout * 2 - timeout / 10, "{elapsed:?}");
        // Only the first election has a time limit. A late pre-vote can start a second one, which must wait for the
        // lease of the first winner.
        wait_until(|| states().all(|state| state.leader.is_some())).await;
        ring.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn isolated_follower_reports_stale_leader_contact() {
    let mut ring = Ring::with_three_voters().await;
    ring.transfer_leadership_to(1).await;
    for id in [1, 2, 3] {
        wait_until(|| has_recent_leader_contact(ring.group(id))).await;
    }
    // The remaining node cannot form a quorum.
    ring.kill(1).await;
    ring.kill(3).await;
    wait_until(|| !has_recent_leader_contact(ring.group(2))).await;
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_without_a_quorum_reports_stale_contact() {
    let mut ring = Ring::with_three_voters().await;
    ring.transfer_leadership_to(1).await;
    wait_until(|| has_recent_leader_contact(ring.group(1))).await;
    ring.kill(2).await;
    ring.kill(3).await;
    wait_until(|| !has_recent_leader_contact(ring.group(1))).await;
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn heartbeats_from_a_leader_without_a_quorum_do_not_count_as_contact() {
    let ring = Ring::default();
    let mut ring = ring.with_added_voters([2, 3, 4, 5]).await;
    ring.transfer_leadership_to(1).await;
    wait_until(|| has_recent_leader_contact(ring.group(2))).await;
    for id in [3, 4, 5] {
        ring.kill(id).await;
    }
    // Node 2 still receives heartbeats from its leader.
    wait_until(|| !has_recent_leader_contact(ring.group(2))).await;
    assert_eq!(ring.group(2).leader(), Some(NodeId(1)));
    ring.stop().await;
}

/// Waits until the group has received the given number of heartbeats.
async fn wait_for_heartbeats(group: &Group, heartbeats: usize) {
    let (mut received, mut last_age) = (0, Duration::MAX);
    wait_until(|| {
        let age = group.leader_contact_age().unwrap_or(Duration::MAX);
        received += usize::from(age < last_age);
        last_age = age;
        received >= heartbeats
    })
    .await;
}

fn has_recent_leader_contact(group: &Group) -> bool {
    let age = group.leader_contact_age();
    age.is_some_and(|age| age < Duration::from_secs(2))
}

#[tokio::test(flavor = "multi_thread")]
async fn leadership_is_transferred_to_the_requested_node() {
    let ring = Ring::with_three_voters().await;
    ring.apply_among(&[1, 2, 3], 0..20).await;
    for target in [2, 3, 1] {
        ring.transfer_leadership_to(target).await;
    }
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn withdrawn_node_does_not_become_leader_by_election_or_transfer() {
    let mut ring = Ring::with_three_voters().await;
    ring.apply_among(&[1, 2, 3], 0..20).await;
    ring.transfer_leadership_to(2).await;
    ring.nodes[&1].raft.withdraw_candidacy();
    // Node 1 rejects the transfer, and the group elects one of the other nodes.
    ring.wait_until_all_applied(2).await;
    ring.group(2).transfer_leader(NodeId(1)).await.unwrap();
    ring.apply_among(&[2, 3], 20..30).await;
    // Node 1 loses its stream to the leader and times out first. All nodes must be caught up: if node 1 had entries
    // that node 3 lacks, no node could be elected.
    ring.transfer_leadership_to(2).await;
    ring.wait_until_all_applied(2).await;
    ring.kill(2).await;
    ring.apply_among(&[3], 30..40).await;
    assert!(!ring.group(1).is_leader());
    // That election needed the vote of node 1.
    assert_eq!(ring.group(3).members().voters, nodes([1, 2, 3]));
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_can_leave_after_transferring_leadership() {
    let ring = Ring::with_three_voters().await;
    ring.apply_among(&[1, 2, 3], 0..20).await;
    loop {
        ring.transfer_leadership_to(2).await;
        match ring.group(2).change_voters(&nodes([2, 3]), false).await {
            Ok(()) => break,
            // Node 2 has lost the leadership again or is not accepting proposals yet.
            Err(RaftError::NotLeader { .. }) => {}
            Err(error) => panic!("{error}"),
        }
    }
    assert_eq!(ring.group(2).members().voters, nodes([2, 3]));
    assert!(ring.group(2).members().learners.is_empty());
    ring.apply_among(&[2, 3], 20..40).await;
    ring.nodes[&1].raft.close_group(GROUP).await.unwrap();
    assert!(ring.nodes[&1].raft.group(GROUP).is_none());
    ring.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_without_a_majority_acknowledges_nothing() {
    let mut ring = Ring::with_three_voters().await;
    apply_range(ring.group(1), 0..10).await;
    ring.kill(2).await;
    ring.kill(3).await;
    let proposed = ring.group(1).propose(command(10)).await;
    if let Ok(mut proposal) = proposed {
        let committed = tokio::time::timeout(Duration::from_secs(3), proposal.committed()).await;
        assert!(
            !matches!(committed, Ok(Ok(_))),
            "a command was acknowledged without a quorum"
        );
    }
    ring.stop().await;
}
