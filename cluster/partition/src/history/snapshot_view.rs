//! A consistent snapshot of a group at one log entry, for copying the whole group.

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
        checkpointed_index::CheckpointedIndex,
        complete_generations,
        durable_index_row::DurableIndexRow,
        generations::{self, Generations},
        manifest::truncated_archive_row,
        recorded_since::RECORDED_SINCE_KEY,
    },
    split::child_copy::UNFINISHED_KEY,
    state::{log_holds::LogHold, node_state::SharedNodeState},
};

/// A consistent snapshot of a group. It consists of rows that include every entry up to the durable index (some sites
/// may be further ahead) and the log after that index. Applying this log to these rows reproduces the group's state
/// exactly.
pub struct GroupSnapshotView {
    /// The id of the group.
    pub group: GroupId,
    /// The position up to which the rows include every entry.
    pub durable_index: LogPosition,
    /// The last entry of the snapshot.
    pub through: LogPosition,
    /// The highest leader timestamp up to the last entry.
    pub leader_time: UnixMillis,
    /// The group's archived objects, keyed by path.
    pub objects: Arc<BTreeMap<Bytes, ArchiveObject>>,
    pub(crate) rows: Arc<dyn GroupSnapshot>,
    log: Arc<dyn LogSource>,
    node: Arc<SharedNodeState>,
    clock: Arc<dyn Clock>,
    /// `None` after the log has been released.
    log_hold: Option<LogHold>,
}

impl Partitions {
    /// Takes a consistent snapshot that includes every write acknowledged before the call. Only the leader can do this.
    /// Applying entries is paused briefly, and the log is retained until [`GroupSnapshotView::release_log`] is called.
    ///
    /// # Errors
    /// Fails if this node does not lead the group, has no durable index, or lacks log entries that the archive still
    /// needs.
    #[boxed]
    pub async fn snapshot_view(&self, group: GroupId) -> Result<GroupSnapshotView, PartitionError> {
        let replica = self.replica(group)?;
        let leadership = replica.raft.watch_leadership();
        let before = leadership.current();
        // After a restart or a snapshot from a peer, the rows may be ahead of the applied index, but never ahead of the
        // read index.
        replica.raft.read_index().await?;
        let view = replica.partition.snapshot_view().await?;
        if leadership.current() == before {
            Ok(view)
        } else {
            Err(replica
                .partition
                .snapshot_error("the leader changed while the snapshot was taken".to_owned()))
        }
    }
}

impl Partition {
    pub(crate) async fn snapshot_view(
        self: &Arc<Self>,
    ) -> Result<GroupSnapshotView, PartitionError> {
        let _access = self.acquire_shared().await?;
        self.check_initialized()?;
        self.ensure_durable_index().await?;
        let log_hold = {
            // Wait for a concurrent write of the durable index before reading the rows.
            let _lock = self.durable_index_lock.lock().await;
            self.log_holds.acquire()
        };
        let _applying = self.applying.lock().await;
        let (through, leader_time) = self.applied();
        let objects = {
            let progress = self.progress.lock();
            if let Some((from, to)) = progress.archive_gap() {
                return Err(self.snapshot_error(format!(
                    "entries {from}..={to} are neither archived nor in the log of this replica"
                )));
            }
            Arc::clone(progress.history.manifest.objects())
        };
        let (rows, durable_index) = self.rows_with_durable_index().await?;
        Ok(GroupSnapshotView {
            group: self.group,
            durable_index: durable_index.position,
            through: through.ok_or(PartitionError::NotInitialized(self.group))?,
            leader_time,
            objects,
            rows,
            log: self.deps.log.clone(),
            node: self.node.clone(),
            clock: self.deps.clock.clone(),
            log_hold: Some(log_hold),
        })
    }
}

impl GroupSnapshotView {
    /// Returns the log entries after `after`, up to `bytes_max` bytes but at least one. The result is empty at the end
    /// of the snapshot.
    ///
    /// # Errors
    /// Fails if the log cannot be read or has been released.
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

    /// Releases the log so that it can be purged.
    pub fn release_log(&mut self) {
        self.log_hold = None;
    }

    /// Returns the next rows in key order, up to `bytes_max` bytes but at least one. The result is empty after the last
    /// row.
    ///
    /// # Errors
    /// Fails if the rows cannot be read.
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

    /// See [`GroupSnapshot::fingerprint`].
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    #[boxed]
    pub async fn fingerprint(
        &self,
        after: Bytes,
        through: Bytes,
    ) -> Result<Option<u128>, PartitionError> {
        let rows = Arc::clone(&self.rows);
        let read = spawn_blocking(move || rows.fingerprint(&after, &through)).await;
        Ok(read.map_err(|_| PartitionError::Stopping(self.group))??)
    }

    /// Accounts for `bytes` sent and sleeps as long as the node's snapshot rate limit requires, so that ingest keeps
    /// priority.
    #[boxed]
    pub async fn throttle(&self, bytes: u64) {
        let pause = self.node.throttle.spend(self.clock.monotonic_ms(), bytes);
        if !pause.is_zero() {
            self.clock.sleep(pause).await;
        }
    }
}

/// Converts a snapshot row for a new single-node ring. Returns `None` for rows that only apply to the old ring.
///
/// # Errors
/// Fails if the row is not in a format that this binary writes.
pub fn row_for_new_ring(
    group: GroupId,
    (key, value): RawRow,
    membership: &Bytes,
) -> Result<Option<RawRow>, PartitionError> {
    let decoded = GroupKey::decode(&key)?;
    // The new ring mirrors into its own keyspace, which is still empty, and its log may be shorter.
    // An unfinished copy for a split is as good as any other replica that lags.
    if [RECORDED_SINCE_KEY, CheckpointedIndex::KEY, UNFINISHED_KEY].contains(&decoded) {
        return Ok(None);
    }
    if decoded != DurableIndexRow::KEY {
        return Ok(Some((key, value)));
    }
    let durable_index = DurableIndexRow {
        membership: Some(membership.clone()),
        ..DurableIndexRow::decode(group, value)?
    };
    Ok(Some((key, durable_index.encode())))
}

/// Returns the group-level rows for a single-node ring that starts from site rows at one entry, without their log or
/// archive. `kept` is the result of [`MirrorRoundInput::group_rows`](crate::MirrorRoundInput::group_rows); rows about
/// other sites are omitted.
#[must_use]
pub fn rows_without_history(
    position: LogPosition,
    leader_time: UnixMillis,
    membership: &Bytes,
    sites: &BTreeSet<SiteGeneration>,
    kept: Vec<RawRow>,
) -> Vec<RawRow> {
    let durable_index = DurableIndexRow {
        position,
        leader_time,
        membership: Some(membership.clone()),
    };
    let durable_index = (DurableIndexRow::KEY.encode(), durable_index.encode());
    let has_site = |site: SiteId| {
        let mut from = sites.range(SiteGeneration::first(site)..);
        from.next()
            .is_some_and(|generation| generation.site == site)
    };
    let kept = kept.into_iter().filter(|(key, _)| {
        let Ok(key) = GroupKey::decode(key) else {
            return false;
        };
        match complete_generations::site_of(&key) {
            Some(complete) => sites.contains(&complete),
            None => generations::site_of(&key).is_some_and(has_site),
        }
    });
    let markers = sites
        .iter()
        .map(|generation| truncated_archive_row(generation.site));
    kept.chain([durable_index]).chain(markers).collect()
}

/// Reads the rules of all generations listed in a group's rows. Sites that only have their initial generation are not
/// included.
///
/// # Errors
/// Fails if the rows cannot be read.
pub fn rules_of_generations(
    rows: &dyn GroupSnapshot,
) -> Result<BTreeMap<SiteGeneration, Bytes>, StoreError> {
    let generations = Generations::load(rows)?;
    let later = generations.reprocessed();
    Ok(later
        .map(|(site, record)| (site, record.rules.clone()))
        .collect())
}
