//! The choice of the most advanced surviving replica of a group, and access to its rows and log.

use std::sync::Arc;

use ringtail_checkpoint::{CheckpointStore, GroupSnapshot};
use ringtail_log::{GroupLog, Position, SegmentLog};
use ringtail_proto::{GroupId, LogIndex, NodeId};
use ringtail_raft::{CommittedEntry, LogPosition, RaftError, read_entries};

use crate::BackupError;

/// The maximum number of bytes of log entries in one read.
const READ_BYTES_MAX: u64 = 1 << 20;

/// The store and log of a surviving node.
#[derive(Clone)]
pub struct SurvivingNode {
    /// The node's id in the old ring.
    pub id: NodeId,
    /// The node's checkpoint store.
    pub store: Arc<dyn CheckpointStore>,
    /// The node's log.
    pub log: Arc<SegmentLog>,
}

/// The empty store and log of the only node of a new ring.
pub struct RecoveryTarget {
    /// The node's id.
    pub node: NodeId,
    /// The node's checkpoint store.
    pub store: Arc<dyn CheckpointStore>,
    /// The node's log.
    pub log: Arc<SegmentLog>,
}

/// The rows of a group on a surviving node, and the log entries that follow them.
pub struct SurvivingReplica {
    /// The node that holds the replica.
    pub node: NodeId,
    /// The last entry of the replica.
    pub last: LogPosition,
    /// The position up to which the rows include every entry.
    pub(crate) base: LogPosition,
    pub(crate) rows: Arc<dyn GroupSnapshot>,
    group: GroupId,
    log: Arc<SegmentLog>,
}

impl SurvivingReplica {
    /// Returns the most advanced replica of a group, or `None` if no node has one. `durable_index` reads the position
    /// of a snapshot of a node's rows.
    pub(super) fn most_advanced(
        nodes: &[SurvivingNode],
        group: GroupId,
        durable_index: impl Fn(&Arc<dyn GroupSnapshot>) -> Result<Option<LogPosition>, BackupError>,
    ) -> Result<Option<Self>, BackupError> {
        let mut replicas = Vec::new();
        for node in nodes {
            let rows = node.store.group(group)?.snapshot();
            let range = usable_range(&node.log.group(group), durable_index(&rows)?)?;
            if let Some((base, last)) = range {
                replicas.push(Self {
                    node: node.id,
                    last,
                    base,
                    rows,
                    group,
                    log: Arc::clone(&node.log),
                });
            }
        }
        let rank = |replica: &Self| (election_order(replica.last), replica.base);
        Ok(replicas.into_iter().max_by_key(rank))
    }

    /// Calls `visit` with consecutive batches of the entries that follow the rows.
    pub(super) async fn for_each_batch(
        &self,
        mut visit: impl AsyncFnMut(Vec<CommittedEntry>) -> Result<(), BackupError>,
    ) -> Result<(), BackupError> {
        let mut after = self.base.index;
        loop {
            let entries = self.entries_after(after).await?;
            let Some(entry) = entries.last() else {
                return Ok(());
            };
            after = entry.position.index;
            visit(entries).await?;
        }
    }

    /// Returns the next batch of entries, which is empty after the last entry. Fails if entries are missing or have
    /// been replaced, which can happen if the node is running.
    pub(crate) async fn entries_after(
        &self,
        after: LogIndex,
    ) -> Result<Vec<CommittedEntry>, BackupError> {
        let (from, last) = (LogIndex(after.0 + 1), self.last);
        if from > last.index {
            return Ok(Vec::new());
        }
        let entries = read_entries(&self.log, self.group, from, last.index, READ_BYTES_MAX).await?;
        let is_replaced =
            |entry: &CommittedEntry| entry.position.index == last.index && entry.position != last;
        let missing = match entries.first() {
            Some(first) if first.position.index != from => from,
            None => from,
            Some(_) if entries.last().is_some_and(is_replaced) => last.index,
            Some(_) => return Ok(entries),
        };
        Err(BackupError::Damaged {
            path: format!("the log of node {}", self.node),
            reason: format!("group {} lacks entry {missing}", self.group),
        })
    }
}

/// Returns the key by which Raft compares logs. A longer log of an earlier leader ends in entries that were never
/// committed.
const fn election_order(last: LogPosition) -> (u64, NodeId, LogIndex) {
    (last.term, last.node, last.index)
}

/// Returns the position of the rows and that of the last entry that continues them, or `None` if the replica has no
/// state.
fn usable_range(
    log: &GroupLog,
    durable_index: Option<LogPosition>,
) -> Result<Option<(LogPosition, LogPosition)>, BackupError> {
    // Before the first checkpoint, the log starts with the group's initial membership, which changes no rows.
    let first = log.first().filter(|first| first.index == LogIndex(0));
    let Some(base) = durable_index.or(first.map(position)) else {
        return Ok(None);
    };
    let at_base = log.read(base.index, LogIndex(base.index.0 + 1), READ_BYTES_MAX);
    let at_base = at_base.map_err(RaftError::from)?;
    let at_base = at_base.first().map(|entry| entry.position).or(log.purged());
    // The log does not continue the rows if the node stopped while it was installing a snapshot, or before it synced
    // the entries that it had applied.
    let last = log.last().filter(|_| at_base.map(position) == Some(base));
    Ok(Some((base, last.map_or(base, position))))
}

const fn position(stored: Position) -> LogPosition {
    LogPosition {
        term: stored.term,
        node: stored.node,
        index: stored.index,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use bytes::Bytes;
    use ringtail_checkpoint::MemoryStore;
    use ringtail_log::{FaultDisk, GroupLogEntry, LogOptions};

    use super::*;

    const GROUP: GroupId = GroupId(1);

    const fn at(term: u64, index: u64) -> Position {
        Position {
            term,
            node: NodeId(1),
            index: LogIndex(index),
        }
    }

    /// Returns a node whose log follows `purged` and has one entry of each of these terms.
    fn node(id: u64, purged: Option<Position>, terms: &[u64]) -> SurvivingNode {
        let disk = Arc::new(FaultDisk::new());
        let (log, _) = SegmentLog::open(disk, Path::new("/log"), LogOptions::default()).unwrap();
        let group = log.group(GROUP);
        if let Some(purged) = purged {
            group.purge(purged).unwrap();
        }
        let indexes = purged.map_or(0, |purged| purged.index.0 + 1)..;
        let entries = indexes.zip(terms).map(|(index, term)| GroupLogEntry {
            position: at(*term, index),
            tag: 0,
            payload: Bytes::new(),
        });
        group.append(entries.collect(), Box::new(drop)).unwrap();
        SurvivingNode {
            id: NodeId(id),
            store: Arc::new(MemoryStore::new()),
            log,
        }
    }

    #[test]
    fn log_is_used_only_if_it_continues_the_rows() {
        let range = |purged, terms: &[u64], rows: Option<Position>| {
            let log = node(1, purged, terms).log.group(GROUP);
            let range = usable_range(&log, rows.map(position)).unwrap();
            range.map(|(base, last)| (base.index.0, last.index.0))
        };
        assert_eq!(range(None, &[], None), None);
        assert_eq!(range(None, &[0, 1, 1], None), Some((0, 2)));
        assert_eq!(range(None, &[0, 1, 1], Some(at(1, 1))), Some((1, 2)));
        let purged = Some(at(1, 4));
        assert_eq!(range(purged, &[1, 2], purged), Some((4, 6)));
        assert_eq!(range(purged, &[1, 2], None), None);
        // The rows are ahead of the log, in conflict with it, and behind its start.
        assert_eq!(range(purged, &[1], Some(at(1, 8))), Some((8, 8)));
        assert_eq!(range(purged, &[1, 1, 1], Some(at(2, 6))), Some((6, 6)));
        assert_eq!(range(purged, &[1, 1], Some(at(1, 2))), Some((2, 2)));
    }

    #[test]
    fn later_term_wins_over_longer_log() {
        let nodes = [
            node(1, None, &[0, 1, 1, 1, 1, 1]),
            node(2, None, &[0, 1, 2, 2]),
            node(3, None, &[0, 1, 2]),
            node(4, None, &[]),
        ];
        let chosen = |nodes| {
            let replica = SurvivingReplica::most_advanced(nodes, GROUP, |_| Ok(None)).unwrap();
            replica.map(|replica| replica.node)
        };
        assert_eq!(chosen(&nodes), Some(NodeId(2)));
        assert_eq!(chosen(&nodes[3..]), None);
    }
}
