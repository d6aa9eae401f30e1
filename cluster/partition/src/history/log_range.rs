//! Read access to applied log entries and their verdicts, for event streams.

use ringtail_proto::{
    GroupId, LogIndex, UnixMillis, Verdict,
    stored::{EventBatch, partition_entry},
};
use ringtail_raft::{EntryBody, LogPosition};
use ringtail_runtime::{boxed, spawn_blocking};
use tokio::sync::watch;

use crate::{
    error::PartitionError,
    partition::Partition,
    partitions::Partitions,
    rows::{change_record::recorded_verdicts, retention_bound::RetentionBound},
    site::entry::decode_body,
    state::verdict_cache::Verdicts,
};

/// The maximum number of command bytes in one read. At least one entry is always read.
const READ_BYTES_MAX: u64 = 1 << 20;

/// The result of reading the log after a given entry.
#[derive(Clone, Debug, PartialEq)]
pub enum LogRange {
    /// All entries with events up to `through`.
    Entries {
        /// The entries in log order.
        entries: Vec<LoggedEntry>,
        /// The last entry that was examined.
        through: LogIndex,
    },
    /// The next entries are in the archive and may have been purged from the log.
    Archived,
    /// The next entries, up to this index, were purged without being archived.
    Purged(LogIndex),
}

/// A log entry that contains events, with their verdicts.
#[derive(Clone, Debug, PartialEq)]
pub struct LoggedEntry {
    /// The entry's log index.
    pub index: LogIndex,
    /// The version byte, which selects the rules used to apply the entry.
    pub version: u8,
    /// The leader timestamp.
    pub leader_time: UnixMillis,
    /// The entry's events.
    pub batch: EventBatch,
    /// The verdict code of each event, grouped by slice.
    pub codes: Vec<Vec<u8>>,
}

impl Partitions {
    /// Returns a size-limited range of the locally applied entries after `after`, or `None` if there are none yet.
    ///
    /// # Errors
    /// Fails if the partition is not on this node, or if the log or the rows cannot be read.
    #[boxed]
    pub async fn log_range(
        &self,
        group: GroupId,
        after: LogIndex,
    ) -> Result<Option<LogRange>, PartitionError> {
        let partition = self.replica(group)?.partition.clone();
        let _access = partition.acquire_shared().await?;
        partition.check_initialized()?;
        partition.log_range(after).await
    }

    /// Subscribes to the applied position of the local replica.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn watch_applied(
        &self,
        group: GroupId,
    ) -> Result<watch::Receiver<Option<LogPosition>>, PartitionError> {
        Ok(self.group(group)?.watch_applied())
    }
}

impl Partition {
    pub(crate) async fn log_range(
        &self,
        after: LogIndex,
    ) -> Result<Option<LogRange>, PartitionError> {
        let Some(applied) = self.applied().0.map(|position| position.index) else {
            return Ok(None);
        };
        if applied <= after {
            return Ok(None);
        }
        if let Some(purged) = self.purged_range(after) {
            return Ok(Some(purged));
        }
        let first = LogIndex(after.0 + 1);
        let read = self.read_log_limited(first, applied, READ_BYTES_MAX).await;
        let read = match read {
            Ok(read) => read,
            Err(error) => return self.purged_range(after).map(Some).ok_or(error),
        };
        let Some(last) = read.last().map(|entry| entry.position.index) else {
            return Err(PartitionError::Log {
                group: self.group,
                message: format!("the log has no entries from {first} on"),
            });
        };
        // Read these before the change records, because a verdict is only evicted from here once a change record
        // contains it.
        let recent = self.recent_verdicts.lock().range(first, last);
        let recorded = if recent.is_complete {
            Verdicts::new()
        } else {
            self.read_recorded_verdicts(first, last).await?
        };
        let recent = recent.replies;
        // Change records below the durable index are removed, like the log, so check again.
        if let Some(purged) = self.purged_range(after) {
            return Ok(Some(purged));
        }
        let mut entries = Vec::new();
        for committed in read {
            let EntryBody::Command(command) = committed.body else {
                continue;
            };
            let index = committed.position.index;
            let Some(entry) = decode_body(self.group, index, command)? else {
                continue;
            };
            let partition_entry::Body::Events(batch) = entry.body else {
                continue;
            };
            let mut replied = recent.get(&index).map(|reply| &reply[..]);
            let mut codes = Vec::with_capacity(batch.sites.len());
            for (slice, events) in (0..).zip(&batch.sites) {
                let count = events.events.len();
                let own = replied.and_then(|reply| reply.split_at_checked(count));
                replied = own.map(|(_, remainder)| remainder);
                codes.push(match (recorded.get(&(index, slice)), own) {
                    (Some(recorded), _) => recorded.clone(),
                    (None, Some((own, _))) => own.to_vec(),
                    (None, None) => vec![Verdict::Accepted.code(); count],
                });
            }
            entries.push(LoggedEntry {
                index,
                version: entry.version,
                leader_time: entry.leader_time,
                batch,
                codes,
            });
        }
        let through = last;
        Ok(Some(LogRange::Entries { entries, through }))
    }

    /// Reads the verdicts of these entries from the change records.
    async fn read_recorded_verdicts(
        &self,
        first: LogIndex,
        last: LogIndex,
    ) -> Result<Verdicts, PartitionError> {
        let checkpointed = self
            .highest_durable_index()
            .map(|durable_index| durable_index.position.index);
        if let Some(checkpointed) = checkpointed.filter(|checkpointed| last <= *checkpointed) {
            return self.checkpointed_verdicts(first, last, checkpointed).await;
        }
        let rows = self.rows().snapshot();
        let recorded = spawn_blocking(move || recorded_verdicts(&*rows, first, last)).await;
        let recorded = recorded.map_err(|_| PartitionError::Stopping(self.group))??;
        self.recent_verdicts
            .lock()
            .set_inherited_through(recorded.through);
        Ok(recorded.verdicts)
    }

    /// Returns the result for the entries after `after` if they may have been purged from the log.
    fn purged_range(&self, after: LogIndex) -> Option<LogRange> {
        let progress = self.progress.lock();
        let durable_index = progress
            .durable_index
            .as_ref()
            .map(|durable_index| durable_index.position.index);
        let durable_index = durable_index.filter(|durable_index| *durable_index > after);
        let manifest = &progress.history.manifest;
        if manifest
            .archived()
            .is_some_and(|archived| archived.position.index > after)
        {
            let start = manifest.start().unwrap_or_default().after;
            return match durable_index {
                // Entries from before the start of the archive may still be in this log.
                None if start > after => None,
                Some(_) if start > after => Some(LogRange::Purged(start)),
                _ => Some(LogRange::Archived),
            };
        }
        let durable_index = durable_index?;
        let is_retained = progress
            .retention_bound
            .is_some_and(|RetentionBound(since)| since <= after);
        // While the log is retained for the archive, the durable index only skips unarchived entries that have no
        // events.
        if is_retained || progress.last_data_index.has_no_data_after(after) {
            Some(LogRange::Entries {
                entries: Vec::new(),
                through: durable_index,
            })
        } else {
            Some(LogRange::Purged(durable_index))
        }
    }

    /// Returns the last index of the possibly purged entries after `after` that contain no site data. The caller must
    /// already have all archived entries up to `after`.
    pub(crate) fn skip_purged_without_data(&self, after: LogIndex) -> LogIndex {
        match self.purged_range(after) {
            Some(LogRange::Entries { through, .. }) => through,
            _ => after,
        }
    }

    /// Evicts cached verdicts that are stored in change records.
    pub(crate) fn forget_recent_verdicts(&self) {
        if let Some(checkpointed) = self.highest_durable_index() {
            let checkpointed = checkpointed.position.index;
            self.recent_verdicts.lock().forget_through(checkpointed);
        }
    }
}
