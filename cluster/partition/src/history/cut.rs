//! A group at exactly one entry, for those who take it elsewhere as a whole.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_checkpoint::{GroupKey, GroupSnapshot, RawRow, StoreError};
use ringtail_proto::{
    GroupId, LogIndex, SiteGeneration, SiteId, UnixMillis, stored::ArchiveObject,
};
use ringtail_raft::{CommittedEntry, LogPosition};
use ringtail_runtime::{Clock, boxed, spawn_blocking};

use crate::{
    error::PartitionError,
    log_source::LogSource,
    partition::Partition,
    partitions::Partitions,
    rows::{
        complete_generations,
        floor_row::FloorRow,
        generations::{self, Generations},
        manifest::without_beginning,
        noted_since::NOTED_SINCE,
    },
    state::{log_holds::LogHold, node_state::NodeState},
};

/// A group at one entry: rows that hold everything up to a floor, some sites' even more, and the log from there on. Whoever
/// applies that log to those rows has the group exactly as it was.
pub struct GroupCut {
    /// The group.
    pub group: GroupId,
    /// Up to where the rows hold everything.
    pub floor: LogPosition,
    /// The last entry.
    pub through: LogPosition,
    /// The highest stamp up to there.
    pub stamp: UnixMillis,
    /// What the archive holds of the group, by path.
    pub objects: Arc<BTreeMap<Bytes, ArchiveObject>>,
    rows: Arc<dyn GroupSnapshot>,
    log: Arc<dyn LogSource>,
    node: Arc<NodeState>,
    clock: Arc<dyn Clock>,
    /// None once the log may go.
    log_hold: Option<LogHold>,
}

impl Partitions {
    /// A group as it is now, with everything that was acknowledged before the call. Only its leader can tell. Nothing is
    /// applied for the moment that it takes; the log is held until [`GroupCut::let_log_go`].
    ///
    /// # Errors
    /// When this node does not lead the group, or has no floor or not all of the log that the archive needs.
    #[boxed]
    pub async fn cut(&self, group: GroupId) -> Result<GroupCut, PartitionError> {
        let replica = self.replica(group)?;
        let leadership = replica.raft.watch_leadership();
        let before = leadership.current();
        // Rows that outlived a restart or came from a peer may be ahead of what was applied since; not behind this.
        replica.raft.read_index().await?;
        let cut = replica.partition.cut().await?;
        match leadership.current() == before {
            true => Ok(cut),
            false => Err(replica
                .partition
                .snapshot_error("the leader has changed meanwhile".to_owned())),
        }
    }
}

impl Partition {
    pub(crate) async fn cut(self: &Arc<Self>) -> Result<GroupCut, PartitionError> {
        let _entrance = self.enter().await?;
        self.check_whole()?;
        self.ensure_floor().await?;
        let log_hold = {
            // A floor that is being written now comes before the rows are looked at.
            let _turn = self.floor_turn.lock().await;
            self.log_holds.take()
        };
        let _still = self.applying.lock().await;
        let (through, stamp) = self.applied();
        let objects = {
            let progress = self.progress.lock();
            if let Some((from, to)) = progress.hole() {
                return Err(self.snapshot_error(format!(
                    "entries {from}..={to} are neither sealed nor in the log of this replica"
                )));
            }
            Arc::clone(progress.history.manifest.objects())
        };
        let (rows, floor) = self.rows_with_floor().await?;
        Ok(GroupCut {
            group: self.group,
            floor: floor.position,
            through: through.ok_or(PartitionError::NotWhole(self.group))?,
            stamp,
            objects,
            rows,
            log: self.seams.log.clone(),
            node: self.node.clone(),
            clock: self.seams.clock.clone(),
            log_hold: Some(log_hold),
        })
    }
}

impl GroupCut {
    /// The next entries of the log behind `after`, up to so many bytes but at least one; none behind the last one.
    ///
    /// # Errors
    /// When the log cannot be read, or was let go.
    #[boxed]
    pub async fn entries_after(
        &self,
        after: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<CommittedEntry>, PartitionError> {
        let through = self.through.index;
        if after >= through {
            return Ok(Vec::new());
        }
        let first = LogIndex(after.0 + 1);
        let read = self.log.read(self.group, first, through, bytes_max).await;
        read.map_err(|error| PartitionError::Log {
            group: self.group,
            message: error.to_string(),
        })
    }

    /// The rest of the log is not needed any more.
    pub fn let_log_go(&mut self) {
        self.log_hold = None;
    }

    /// The next rows in the order of their keys, up to so many bytes but at least one; none behind the last one.
    ///
    /// # Errors
    /// When rows cannot be read.
    #[boxed]
    pub async fn rows_after(
        &self,
        after: Option<Bytes>,
        bytes_max: u64,
    ) -> Result<Vec<RawRow>, PartitionError> {
        let rows = Arc::clone(&self.rows);
        let read = spawn_blocking(move || rows.rows_after(after.as_deref(), bytes_max)).await;
        Ok(read.map_err(|_| PartitionError::Stopping(self.group))??)
    }

    /// Waits after so many bytes have left the node, as long as its pace for snapshots wants: ingest goes first.
    #[boxed]
    pub async fn keep_pace(&self, bytes: u64) {
        let pause = self.node.pace.spend(self.clock.monotonic_ms(), bytes);
        if !pause.is_zero() {
            self.clock.sleep(pause).await;
        }
    }
}

/// A row of a cut as a ring of one keeps it that goes on from there; none for what only the old ring could use.
///
/// # Errors
/// When the row is not what this binary writes.
pub fn row_of_new_ring(
    group: GroupId,
    (key, value): RawRow,
    membership: &Bytes,
) -> Result<Option<RawRow>, PartitionError> {
    let decoded = GroupKey::decode(&key)?;
    // The new ring mirrors into a keyspace of its own, which has nothing yet.
    if decoded == NOTED_SINCE {
        return Ok(None);
    }
    if decoded != FloorRow::KEY {
        return Ok(Some((key, value)));
    }
    let floor = FloorRow {
        membership: Some(membership.clone()),
        ..FloorRow::decode(group, value)?
    };
    Ok(Some((key, floor.encode())))
}

/// The rows of a group with which a ring of one goes on that has the rows of sites as of an entry, and nothing else: neither
/// their log nor their archive. `kept` are those that [`MirrorTurn::group_rows`](crate::MirrorTurn::group_rows) gave; what they
/// say of other sites is left out.
#[must_use]
pub fn rows_without_past(
    position: LogPosition,
    stamp: UnixMillis,
    membership: &Bytes,
    sites: &BTreeSet<SiteGeneration>,
    kept: Vec<RawRow>,
) -> Vec<RawRow> {
    let floor = FloorRow {
        position,
        stamp,
        membership: Some(membership.clone()),
    };
    let floor = (FloorRow::KEY.encode(), floor.encode());
    let is_there = |site: SiteId| {
        let mut from = sites.range(SiteGeneration::first(site)..);
        from.next().is_some_and(|there| there.site == site)
    };
    let kept = kept.into_iter().filter(|(key, _)| {
        let Ok(key) = GroupKey::decode(key) else {
            return false;
        };
        match complete_generations::site_of(&key) {
            Some(complete) => sites.contains(&complete),
            None => generations::site_of(&key).is_some_and(is_there),
        }
    });
    let beginnings = sites.iter().map(|there| without_beginning(there.site));
    kept.chain([floor]).chain(beginnings).collect()
}

/// The rules of all generations that rows of a group name: of sites that have others than that of their birth.
///
/// # Errors
/// When the rows cannot be read.
pub fn rules_of_generations(
    rows: &dyn GroupSnapshot,
) -> Result<BTreeMap<SiteGeneration, Bytes>, StoreError> {
    let generations = Generations::load(rows)?;
    let later = generations.later();
    Ok(later.map(|(site, fed)| (site, fed.rules.clone())).collect())
}
