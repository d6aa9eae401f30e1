//! Checks the order of committed entries and advances the partition's progress after they are applied.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use ringtail_proto::{LogIndex, UnixMillis};
use ringtail_raft::{CommittedEntry, LogPosition};

use crate::{error::PartitionError, partition::Partition, rows::group_history::HistoryCommand};

/// The effects of a batch of entries on the partition.
#[derive(Debug, Default)]
pub(crate) struct AppliedBatch {
    pub(crate) positions: Vec<LogPosition>,
    pub(crate) leader_time: UnixMillis,
    pub(crate) memberships: Vec<(LogIndex, Bytes)>,
    /// The entries that contain site data.
    pub(crate) site_entries: Vec<LogIndex>,
    /// The history command of the last entry, if it has one.
    pub(crate) history: Option<HistoryCommand>,
    pub(crate) log_bytes: u64,
    pub(crate) events: u64,
}

impl Partition {
    /// Fails if the entries do not directly follow the last applied entry, because a gap would corrupt the state
    /// permanently.
    pub(crate) fn check_next(&self, entries: &[CommittedEntry]) -> Result<(), PartitionError> {
        let mut applied = self.progress.lock().applied.map(|position| position.index);
        for entry in entries {
            let index = entry.position.index;
            let follows = match applied {
                Some(applied) => index.0 == applied.0 + 1,
                // A group's first entry has index 0, or 1 if there is no bootstrap entry.
                None => index.0 <= 1,
            };
            if !follows {
                return Err(PartitionError::Gap {
                    group: self.group,
                    applied,
                    index,
                });
            }
            applied = Some(index);
        }
        Ok(())
    }

    /// Advances the partition after all sites have responded. Returns true if the last entry is a history command that
    /// took effect.
    pub(crate) fn advance(&self, batch: AppliedBatch) -> bool {
        let mut progress = self.progress.lock();
        for position in batch.positions {
            assert!(
                progress
                    .applied
                    .is_none_or(|applied| applied.index < position.index),
                "each entry must be applied once and in order"
            );
            progress.positions.record(position);
            progress.applied = Some(position);
        }
        progress.leader_time = match batch.history {
            Some(HistoryCommand::TimeReset(time)) => time,
            _ => progress.leader_time.max(batch.leader_time),
        };
        for (index, membership) in batch.memberships {
            progress.memberships.record(index, membership);
        }
        // After a restart, a replica whose durable index is below the archived index replays entries that are already
        // archived.
        let archived = progress.history.manifest.archived();
        let archived = archived.map(|row| row.position.index);
        for index in batch.site_entries {
            progress.last_data_index.record(index);
            if archived.is_none_or(|archived| index > archived) {
                progress.unarchived.record(index);
            }
        }
        let took_effect = match (&batch.history, progress.applied) {
            (Some(command), Some(at)) => progress.history.apply(at, command),
            _ => false,
        };
        if let Some(HistoryCommand::Archive(change)) =
            batch.history.as_ref().filter(|_| took_effect)
        {
            progress.on_objects_changed(change);
        }
        if took_effect {
            progress.on_history_changed();
        }
        drop(progress);
        if let Some(HistoryCommand::Split(_)) = batch.history {
            self.stop_foreign_sites();
        }
        self.counters
            .log_bytes
            .fetch_add(batch.log_bytes, Ordering::Relaxed);
        self.counters
            .events
            .fetch_add(batch.events, Ordering::Relaxed);
        self.deps
            .node_log_bytes
            .fetch_add(batch.log_bytes, Ordering::Relaxed);
        took_effect
    }
}
