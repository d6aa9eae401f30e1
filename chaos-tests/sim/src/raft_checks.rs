//! Checks Raft's guarantees from outside: all replicas apply the same log, and no entry of an earlier leader follows
//! one of a later leader. Leaders are ordered by term and then by node id.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use ringtail_proto::{GroupId, LogIndex, NodeId};
use ringtail_raft::{CommittedEntry, EntryBody, read_entries};
use tokio::time::sleep;

use super::ring::SimRing;

/// The interval at which the logs are read.
const INTERVAL: Duration = Duration::from_millis(100);
const READ_BYTES_MAX: u64 = 64 << 20;

/// Records leadership changes in the trace.
#[derive(Default)]
pub(crate) struct SimLeaderTracker {
    seen: BTreeSet<(GroupId, u64, NodeId)>,
}

impl SimLeaderTracker {
    /// Polls all running nodes.
    pub(crate) fn poll(&mut self, ring: &SimRing) {
        for (_, node) in ring.running() {
            for group in node.raft.groups() {
                let now = group.watch_leadership().current();
                let (id, term) = (group.id(), now.term);
                if now.is_leader && self.seen.insert((id, term, node.node)) {
                    ring.record(format!(
                        "node {} leads group {id} in term {term}",
                        node.node
                    ));
                }
            }
        }
    }
}

/// Reads the entries that replicas have applied and compares them one by one.
pub(crate) struct LogChecker {
    ring: Arc<SimRing>,
    /// Each entry as it was first seen on any replica.
    known: HashMap<(GroupId, LogIndex), EntrySummary>,
    /// The last index read, by host and group.
    read: BTreeMap<(u64, GroupId), LogIndex>,
}

#[derive(Clone, PartialEq, Eq)]
struct EntrySummary {
    term: u64,
    leader: NodeId,
    hash: blake3::Hash,
}

impl LogChecker {
    pub(crate) fn new(ring: Arc<SimRing>) -> Self {
        Self {
            ring,
            known: HashMap::new(),
            read: BTreeMap::new(),
        }
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(mut self) {
        loop {
            sleep(INTERVAL).await;
            self.poll().await;
        }
    }

    async fn poll(&mut self) {
        for (host, node) in self.ring.running() {
            for group in node.raft.groups() {
                let (id, Some(applied)) = (group.id(), group.applied()) else {
                    continue;
                };
                let from = self.read.get(&(host, id)).map_or(1, |read| read.0 + 1);
                // A replica that was reopened applies its entries again.
                let from = from.min(applied.index.0 + 1);
                let entries = read_entries(
                    node.raft.log(),
                    id,
                    LogIndex(from),
                    applied.index,
                    READ_BYTES_MAX,
                );
                // Entries that are purged between two polls are not compared here, but their effects are checked later.
                for entry in entries.await.unwrap_or_default() {
                    self.compare(host, id, &entry);
                }
                self.read.insert((host, id), applied.index);
            }
        }
    }

    fn compare(&mut self, host: u64, group: GroupId, entry: &CommittedEntry) {
        let position = entry.position;
        let summary = EntrySummary {
            term: position.term,
            leader: position.node,
            hash: hash_of(&entry.body),
        };
        let short: String = summary.hash.to_hex().chars().take(8).collect();
        self.ring.record(format!(
            "host {host} applied {group}/{} of term {} {short}",
            position.index, position.term
        ));
        let known = self.known.entry((group, position.index));
        let known = known.or_insert_with(|| summary.clone());
        let is_same = *known == summary;
        let known_term = known.term;
        let before = LogIndex(position.index.0.saturating_sub(1));
        if let Some(before) = self.known.get(&(group, before))
            && (before.term, before.leader) > (summary.term, summary.leader)
        {
            self.ring.report_violation(format!(
                "entry {} of group {group}, from term {} and node {}, follows an entry of a later leader",
                position.index, summary.term, summary.leader
            ));
        }
        if !is_same {
            self.ring.report_violation(format!(
                "entry {} of group {group} has term {} on one node and term {} on host {host}, or differs in \
                 content",
                position.index, known_term, summary.term
            ));
        }
    }
}

fn hash_of(body: &EntryBody) -> blake3::Hash {
    match body {
        EntryBody::Blank => blake3::hash(b"blank"),
        EntryBody::Command(bytes) => blake3::hash(bytes),
        EntryBody::Membership(bytes) => blake3::hash(bytes),
    }
}
