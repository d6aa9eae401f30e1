//! A fake group whose leader, quorum and unknown outcomes the test controls.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use ringtail_proto::{
    GroupId, NodeId, UnixMillis, Verdict,
    stored::{PartitionEntry, partition_entry::Body},
};
use ringtail_router::{Leader, Proposed, ReplicatedLog, RouteError};
use tokio::sync::watch;

use super::ring::NODES;

/// The state of a group that all its replicas agree on.
pub(crate) struct FakeGroup {
    pub(crate) group: GroupId,
    state: Mutex<GroupState>,
    /// Counts changes of leader and quorum.
    changes: watch::Sender<u64>,
    /// Each node's view of the leader.
    pub(crate) leader_views: BTreeMap<NodeId, watch::Sender<Leader>>,
}

#[derive(Default)]
struct GroupState {
    leader: Option<NodeId>,
    has_quorum: bool,
    /// The number of upcoming entries that commit but are reported as in doubt.
    in_doubt_remaining: usize,
    /// Entries in the leader's log that no quorum has yet.
    pending: Vec<(u64, PartitionEntry)>,
    /// The results of entries, by number.
    results: BTreeMap<u64, Result<Bytes, RouteError>>,
    next_number: u64,
    entries: Vec<PartitionEntry>,
    /// True if no entry was applied since the last leader change.
    has_new_leader: bool,
    accepted: BTreeSet<u128>,
    duplicates: usize,
}

impl FakeGroup {
    pub(crate) fn new(group: GroupId) -> Arc<Self> {
        let nodes = (1..=NODES).map(NodeId);
        Arc::new(Self {
            group,
            state: Mutex::new(GroupState {
                has_quorum: true,
                ..GroupState::default()
            }),
            changes: watch::Sender::new(0),
            leader_views: nodes
                .map(|node| (node, watch::Sender::new(Leader::Unknown)))
                .collect(),
        })
    }

    /// Sets or clears the leader and notifies all nodes.
    pub(crate) fn set_leader(&self, leader: Option<u64>) {
        let leader = leader.map(NodeId);
        {
            let mut state = self.state.lock();
            let group = self.group;
            // An uncommitted entry may or may not be in the next leader's log.
            for (number, entry) in std::mem::take(&mut state.pending) {
                if number % 2 == 0 {
                    state.apply(&entry);
                }
                let message = "the leader changed".to_owned();
                let doubt = RouteError::InDoubt { group, message };
                state.results.insert(number, Err(doubt));
            }
            state.leader = leader;
            state.has_new_leader = true;
        }
        self.changes.send_modify(|changes| *changes += 1);
        for (node, view) in &self.leader_views {
            view.send_replace(match leader {
                Some(leader) if leader == *node => Leader::Here,
                Some(leader) => Leader::Peer(leader),
                None => Leader::Unknown,
            });
        }
    }

    /// Gives one node a wrong view of the leader.
    pub(crate) fn set_leader_view(&self, node: u64, leader: Leader) {
        self.leader_views[&NodeId(node)].send_replace(leader);
    }

    pub(crate) fn set_quorum(&self, has_quorum: bool) {
        {
            let mut state = self.state.lock();
            state.has_quorum = has_quorum;
            state.commit_pending(self.group);
        }
        self.changes.send_modify(|changes| *changes += 1);
    }

    pub(crate) fn make_next_in_doubt(&self, entries: usize) {
        self.state.lock().in_doubt_remaining = entries;
    }

    /// Returns the ids of the accepted events.
    pub(crate) fn accepted(&self) -> BTreeSet<u128> {
        self.state.lock().accepted.clone()
    }

    /// Returns the number of duplicate events.
    pub(crate) fn duplicates(&self) -> usize {
        self.state.lock().duplicates
    }

    pub(crate) fn entries(&self) -> usize {
        self.state.lock().entries.len()
    }

    /// Proposes an entry on the given node.
    fn propose(&self, node: NodeId, entry: PartitionEntry) -> u64 {
        let mut state = self.state.lock();
        let number = state.next_number;
        state.next_number += 1;
        if state.leader == Some(node) {
            state.pending.push((number, entry));
            state.commit_pending(self.group);
        } else {
            let (group, leader) = (self.group, state.leader);
            let rejection = RouteError::NotLeader { group, leader };
            state.results.insert(number, Err(rejection));
        }
        number
    }

    fn leader_time(&self) -> UnixMillis {
        let state = self.state.lock();
        UnixMillis(state.entries.last().map_or(0, |entry| entry.stamp_ms))
    }
}

impl GroupState {
    /// Commits and applies the pending entries in order, if there is a quorum.
    fn commit_pending(&mut self, group: GroupId) {
        if !self.has_quorum {
            return;
        }
        for (number, entry) in std::mem::take(&mut self.pending) {
            let reply = self.apply(&entry);
            let is_doubtful = self.in_doubt_remaining > 0;
            self.in_doubt_remaining = self.in_doubt_remaining.saturating_sub(1);
            let message = "the leader stepped down".to_owned();
            let result = if is_doubtful {
                Err(RouteError::InDoubt { group, message })
            } else {
                Ok(reply)
            };
            self.results.insert(number, result);
        }
    }

    fn apply(&mut self, entry: &PartitionEntry) -> Bytes {
        let last = self.entries.last().map_or(0, |entry| entry.stamp_ms);
        // Another node may have led between the leader's read of the last timestamp and its proposal. Site states use
        // the later timestamp.
        let may_decrease = std::mem::take(&mut self.has_new_leader);
        assert!(
            (entry.stamp_ms >= last || may_decrease) && entry.stamp_ms > 0,
            "the leader timestamp decreased"
        );
        self.entries.push(entry.clone());
        let mut reply = Vec::new();
        if let Some(Body::Events(batch)) = &entry.body {
            for event in batch.sites.iter().flat_map(|site| &site.events) {
                let is_new = self.accepted.insert(u128::from(event.id_low));
                self.duplicates += usize::from(!is_new);
                let verdict = if is_new {
                    Verdict::Accepted
                } else {
                    Verdict::Duplicate
                };
                reply.push(verdict.code());
            }
        }
        reply.into()
    }
}

/// One node's replica of a group.
pub(crate) struct FakeReplica {
    pub(crate) node: NodeId,
    pub(crate) group: Arc<FakeGroup>,
}

struct FakeProposal {
    group: Arc<FakeGroup>,
    number: u64,
    reply: Option<Bytes>,
}

impl ReplicatedLog for FakeReplica {
    fn propose(&self, entry: Bytes) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        let proposal = FakeProposal {
            number: self
                .group
                .propose(self.node, PartitionEntry::from_log(entry).unwrap()),
            group: Arc::clone(&self.group),
            reply: None,
        };
        async { Ok(Box::new(proposal) as Box<dyn Proposed>) }.boxed()
    }

    fn leader_time(&self) -> UnixMillis {
        self.group.leader_time()
    }
}

impl Proposed for FakeProposal {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        async move {
            let mut changes = self.group.changes.subscribe();
            loop {
                changes.borrow_and_update();
                let result = self.group.state.lock().results.remove(&self.number);
                if let Some(result) = result {
                    self.reply = Some(result?);
                    return Ok(());
                }
                changes.changed().await.unwrap();
            }
        }
        .boxed()
    }

    fn applied(self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>> {
        async move { Ok(self.reply.unwrap()) }.boxed()
    }
}
