//! The partitions' interface to the archiver and the mirror.

pub(crate) mod archive_objects;
pub(crate) mod generation_build;
pub(crate) mod log_range;
pub(crate) mod mirror;
pub(crate) mod rebuilt_partition;
pub(crate) mod replay_slice;
pub(crate) mod site_generations;
pub(crate) mod snapshot_view;
pub(crate) mod stored_partition;
pub(crate) mod verdicts;
pub(crate) mod visits;

use std::collections::BTreeMap;

use ringtail_checkpoint::{GroupBatch, StoreError};
use ringtail_proto::{
    GroupId, LogIndex, SiteId, Verdict,
    stored::{ArchiveChange, GenerationCommand, PartitionEntry, Seal, SiteEvents, partition_entry},
};
use ringtail_raft::{CommittedEntry, EntryBody};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{
    error::PartitionError,
    partition::Partition,
    partitions::Partitions,
    rows::{
        change_record::{ChangeRecord, for_each_change_record},
        manifest::ArchiveStart,
        retention_bound::RetentionBound,
    },
    site::entry::{ArchivableEntry, decode_body},
};

/// The maximum number of change records removed in one batch.
const BATCH_RECORDS_MAX: usize = 4_096;

/// The archiving progress of a group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ArchiveState {
    /// The last archived entry, or `None` if nothing has been archived yet.
    pub archived: Option<LogIndex>,
    /// The point where the archive starts or will start. `None` if nothing is archived yet and entries have already
    /// been purged.
    pub start: Option<ArchiveStart>,
    /// The first entry with site data that has not been archived.
    pub first_unarchived: Option<LogIndex>,
    /// The last entry whose verdicts are all checkpointed. Later entries cannot be archived yet.
    pub checkpointed: Option<LogIndex>,
    /// The bytes of commands that the group has applied since the process started.
    pub log_bytes: u64,
    /// The term in which this node leads the group, if it does.
    pub leading_term: Option<u64>,
}

impl ArchiveState {
    /// Returns true if at least one entry is ready to be archived.
    #[must_use]
    pub fn has_archivable_entries(&self) -> bool {
        let (unarchived, checkpointed) = (self.first_unarchived, self.checkpointed);
        unarchived
            .is_some_and(|first| checkpointed.is_some_and(|checkpointed| first <= checkpointed))
    }
}

/// A batch of entries to archive, with their verdicts.
#[derive(Clone, Debug, PartialEq)]
pub struct UnarchivedBatch {
    /// The description of the log range that these entries cover.
    pub range: Seal,
    /// The entries in log order. Entries without site data are omitted.
    pub entries: Vec<ArchivableEntry>,
    /// The verdicts of slices in which at least one event has a verdict other than `Accepted`.
    pub verdicts: BTreeMap<(LogIndex, u32), Vec<u8>>,
}

/// Limits on the log range that is archived in one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArchiveBatchLimits {
    /// The maximum total size of the commands.
    pub bytes_max: u64,
    /// The maximum number of events. Their rows are all held in memory at once.
    pub events_max: u64,
}

impl Partitions {
    /// Returns the archiving progress of a group.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn archive_state(&self, group: GroupId) -> Result<ArchiveState, PartitionError> {
        let replica = self.replica(group)?;
        let partition = &replica.partition;
        let checkpointed = partition.highest_durable_index();
        let leadership = replica.raft.watch_leadership().current();
        let progress = partition.progress.lock();
        // Before anything is archived, the log is complete if it has been retained for the archive from the start.
        let is_log_complete = progress.retention_bound == Some(RetentionBound(LogIndex(0)));
        let beginning = is_log_complete.then(ArchiveStart::default);
        Ok(ArchiveState {
            leading_term: leadership.is_leader.then_some(leadership.term),
            archived: progress
                .history
                .manifest
                .archived()
                .map(|row| row.position.index),
            start: progress.history.manifest.start().or(beginning),
            first_unarchived: progress.unarchived.first(),
            checkpointed: checkpointed.map(|durable_index| durable_index.position.index),
            log_bytes: partition
                .counters
                .log_bytes
                .load(std::sync::atomic::Ordering::Relaxed),
        })
    }

    /// Returns true if this node leads the group.
    #[must_use]
    pub fn is_leader(&self, group: GroupId) -> bool {
        let replica = self.replica(group);
        replica.is_ok_and(|replica| replica.raft.watch_leadership().current().is_leader)
    }

    /// Returns the next entries to archive, within the limits and with leader timestamps from a single UTC day. Returns
    /// `None` if no unarchived entry has checkpointed verdicts.
    ///
    /// # Errors
    /// Fails if the partition is not on this node, or if the log or the rows cannot be read.
    #[boxed]
    pub async fn unarchived_batch(
        &self,
        group: GroupId,
        limits: ArchiveBatchLimits,
    ) -> Result<Option<UnarchivedBatch>, PartitionError> {
        let partition = self.replica(group)?.partition.clone();
        let _access = partition.acquire_shared().await?;
        partition.unarchived_batch(limits).await
    }

    /// Proposes a change to the archive and waits until it is applied locally. Returns false if it had no effect.
    ///
    /// # Errors
    /// Fails if this node does not lead the group or the outcome is unknown.
    #[boxed]
    pub async fn change_archive(
        &self,
        group: GroupId,
        change: ArchiveChange,
    ) -> Result<bool, PartitionError> {
        let change = partition_entry::Body::Archive(change);
        self.change_history(group, change).await
    }

    /// Proposes to begin or end a generation and waits until that is applied locally. Returns false if it had no
    /// effect.
    ///
    /// # Errors
    /// Fails if this node does not lead the group or the outcome is unknown.
    #[boxed]
    pub async fn change_generation(
        &self,
        group: GroupId,
        command: GenerationCommand,
    ) -> Result<bool, PartitionError> {
        let change = partition_entry::Body::Generation(command);
        self.change_history(group, change).await
    }

    /// Proposes a history command and waits until it is applied locally. Returns false if it had no effect.
    pub(crate) async fn change_history(
        &self,
        group: GroupId,
        body: partition_entry::Body,
    ) -> Result<bool, PartitionError> {
        let replica = self.replica(group)?;
        let entry = PartitionEntry {
            stamp_ms: replica.partition.applied().1.0,
            body: Some(body),
        };
        // These entries allow the log to be purged, so a full disk must not block them.
        let proposal = replica.raft.propose_even_if_full(entry.to_log()).await?;
        let applied = proposal.applied().await?;
        Ok(applied.reply.first() == Some(&Verdict::Accepted.code()))
    }
}

impl Partition {
    pub(crate) async fn unarchived_batch(
        &self,
        limits: ArchiveBatchLimits,
    ) -> Result<Option<UnarchivedBatch>, PartitionError> {
        let Some(checkpointed) = self
            .highest_durable_index()
            .map(|durable_index| durable_index.position.index)
        else {
            return Ok(None);
        };
        let (first, archived) = {
            let progress = self.progress.lock();
            if let Some((from, to)) = progress.archive_gap() {
                return Err(PartitionError::Log {
                    group: self.group,
                    message: format!(
                        "entries {from}..={to} were purged on this node before they were archived; another \
                         replica must become leader to archive them"
                    ),
                });
            }
            let archived = progress
                .history
                .manifest
                .archived()
                .map(|row| row.position.index);
            (progress.unarchived.first(), archived)
        };
        let Some(first) = first.filter(|first| *first <= checkpointed) else {
            return Ok(None);
        };
        let entries = self.read_day(first, checkpointed, limits).await?;
        let Some(last) = entries.last().map(|entry| entry.index) else {
            return Ok(None);
        };
        let (position, membership, leader_time, start) = {
            let progress = self.progress.lock();
            let position = progress.positions.at(last);
            let start = progress.retention_bound.map(|RetentionBound(index)| index);
            (
                position,
                progress.memberships.at(last),
                progress.leader_time,
                start,
            )
        };
        let first_leader_time = entries.first().map(|entry| entry.leader_time);
        // Another leader has archived these entries in the meantime.
        let Some(position) = position else {
            return Ok(None);
        };
        let verdicts = self
            .checkpointed_verdicts(first, last, checkpointed)
            .await?;
        let range = Seal {
            after_index: archived.unwrap_or_default().0,
            term: position.term,
            node: position.node.0,
            index: last.0,
            stamp_ms: leader_time.0,
            membership: membership.unwrap_or_default(),
            began_index: archived.is_none().then(|| start.unwrap_or_default().0),
            began_ms: first_leader_time
                .filter(|_| archived.is_none())
                .unwrap_or_default()
                .0,
        };
        Ok(Some(UnarchivedBatch {
            range,
            entries,
            verdicts,
        }))
    }

    /// Reads entries whose leader timestamps are on one UTC day, within the limits but at least one if any exist.
    pub(crate) async fn read_day(
        &self,
        first: LogIndex,
        last: LogIndex,
        limits: ArchiveBatchLimits,
    ) -> Result<Vec<ArchivableEntry>, PartitionError> {
        let mut entries: Vec<ArchivableEntry> = Vec::new();
        let (mut next, mut bytes, mut events) = (first, 0, 0);
        while next <= last && bytes < limits.bytes_max && events < limits.events_max {
            let read = self.read_log(next, last).await?;
            if read.is_empty() {
                break;
            }
            for committed in read {
                next = LogIndex(committed.position.index.0 + 1);
                let EntryBody::Command(command) = committed.body else {
                    continue;
                };
                let size = command.len() as u64;
                let decoded = decode_body(self.group, committed.position.index, command)?;
                let Some(mut entry) = decoded else { continue };
                self.clear_absent_sites(&mut entry.body);
                let day = entry.leader_time.utc_day();
                let is_same_day = entries
                    .first()
                    .is_none_or(|first| first.leader_time.utc_day() == day);
                bytes += size;
                events += event_count(&entry.body);
                let is_over_limit = bytes > limits.bytes_max || events > limits.events_max;
                if !is_same_day || (is_over_limit && !entries.is_empty()) {
                    return Ok(entries);
                }
                entries.push(entry);
            }
        }
        Ok(entries)
    }

    /// Clears the data of sites that were deleted or belong to another group, so that it never reaches the archive.
    fn clear_absent_sites(&self, body: &mut partition_entry::Body) {
        let progress = self.progress.lock();
        let history = &progress.history;
        let is_absent = |site: u64| {
            history.generations.is_deleted(SiteId(site))
                || history.ownership.is_foreign(SiteId(site))
        };
        match body {
            partition_entry::Body::Events(batch) => {
                for events in &mut batch.sites {
                    if is_absent(events.site) {
                        // Keep an empty slice so that the other slices keep their positions.
                        *events = SiteEvents {
                            site: events.site,
                            ..SiteEvents::default()
                        };
                    }
                }
            }
            partition_entry::Body::Site(command) if is_absent(command.site) => {
                command.change = None;
            }
            _ => {}
        }
    }

    /// Reads the entries in `from..=to`, or a prefix of them.
    pub(crate) async fn read_log(
        &self,
        from: LogIndex,
        to: LogIndex,
    ) -> Result<Vec<CommittedEntry>, PartitionError> {
        self.read_log_limited(from, to, self.options.rebuild_bytes_max)
            .await
    }

    /// Reads the entries in `from..=to`, stopping early at `bytes_max` bytes.
    pub(crate) async fn read_log_limited(
        &self,
        from: LogIndex,
        to: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<CommittedEntry>, PartitionError> {
        let read = self.deps.log.read(self.group, from, to, bytes_max).await;
        read.map_err(|error| PartitionError::Log {
            group: self.group,
            message: error.to_string(),
        })
    }

    /// Removes obsolete change records and returns their number. Entries below the durable index never wait for the
    /// archive, but their visits may.
    pub(crate) async fn remove_obsolete_change_records(&self) -> Result<usize, PartitionError> {
        let (durable_index, mirrored, visits) = {
            let progress = self.progress.lock();
            let durable_index = progress
                .durable_index
                .as_ref()
                .map(|durable_index| durable_index.position.index);
            let history = &progress.history;
            (durable_index, history.mirrored, history.manifest.visits())
        };
        let through = if self.options.is_mirror_enabled {
            durable_index.min(mirrored)
        } else {
            durable_index
        };
        // Changed hours are not needed before the first full export of visits.
        let hours = visits.map_or(durable_index, |visits| durable_index.min(Some(visits)));
        match durable_index {
            Some(_) => self.remove_change_records(through, hours).await,
            None => Ok(0),
        }
    }

    /// Removes checkpoint records up to `through` and records of changed hours up to `hours`.
    async fn remove_change_records(
        &self,
        through: Option<LogIndex>,
        hours: Option<LogIndex>,
    ) -> Result<usize, PartitionError> {
        let rows = self.rows();
        let removed = spawn_blocking(move || {
            let mut keys = Vec::new();
            for_each_change_record(&*rows.snapshot(), &mut |key, index, _| {
                let through = if ChangeRecord::is_hours_key(&key) {
                    hours
                } else {
                    through
                };
                if Some(index) <= through {
                    keys.push(key);
                }
                Ok(())
            })?;
            for keys in keys.chunks(BATCH_RECORDS_MAX) {
                let mut batch = GroupBatch::new();
                for key in keys {
                    batch.remove(key);
                }
                rows.commit(batch)?;
            }
            Ok::<_, StoreError>(keys.len())
        });
        let removed = removed.await;
        Ok(removed.map_err(|_| PartitionError::Stopping(self.group))??)
    }
}

fn event_count(body: &partition_entry::Body) -> u64 {
    match body {
        partition_entry::Body::Events(batch) => {
            let events = batch.sites.iter().map(|site| site.events.len() as u64);
            events.sum()
        }
        _ => 0,
    }
}
