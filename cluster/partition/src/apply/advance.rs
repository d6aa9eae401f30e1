//! Checks the order of committed entries and advances the partition's progress after they are applied.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use ringtail_proto::{LogIndex, UnixMillis};
use ringtail_raft::{CommittedEntry, LogPosition};

use crate::{error::PartitionError, partition::Partition, rows::group_history::HistoryCommand};

/// What a run of entries did to the partition.
#[derive(Debug, Default)]
pub(crate) struct Step {
    pub(crate) positions: Vec<LogPosition>,
    pub(crate) stamp: UnixMillis,
    pub(crate) memberships: Vec<(LogIndex, Bytes)>,
    /// Entries that say something to sites.
    pub(crate) site_entries: Vec<LogIndex>,
    /// What the last entry says about the group's past.
    pub(crate) history: Option<HistoryCommand>,
    pub(crate) log_bytes: u64,
    pub(crate) events: u64,
}

impl Partition {
    /// Refuses entries that do not follow on what was applied: state with a gap would be wrong for good.
    pub(crate) fn check_next(&self, entries: &[CommittedEntry]) -> Result<(), PartitionError> {
        let mut applied = self.progress.lock().applied.map(|position| position.index);
        for entry in entries {
            let index = entry.position.index;
            let follows = match applied {
                Some(applied) => index.0 == applied.0 + 1,
                // A group's first entry has index 0, or 1 when nothing founded it.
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

    /// All sites have answered: the partition is now here. Tells whether what the last entry says about the past holds.
    pub(crate) fn advance(&self, step: Step) -> bool {
        let mut progress = self.progress.lock();
        for position in step.positions {
            progress.positions.record(position);
            progress.applied = Some(position);
        }
        progress.stamp = progress.stamp.max(step.stamp);
        for (index, membership) in step.memberships {
            progress.memberships.record(index, membership);
        }
        // A replica whose floor is below the last seal is given sealed entries again after a restart.
        let sealed = progress.history.manifest.sealed();
        let sealed = sealed.map(|row| row.position.index);
        for index in step.site_entries {
            progress.quiet.record(index);
            if sealed.is_none_or(|sealed| index > sealed) {
                progress.unsealed.record(index);
            }
        }
        let holds = match (&step.history, progress.applied) {
            (Some(command), Some(at)) => progress.history.apply(at, command),
            _ => false,
        };
        if let Some(HistoryCommand::Archive(change)) = step.history.as_ref().filter(|_| holds) {
            progress.follow_objects(change);
        }
        if holds {
            progress.follow_history();
        }
        drop(progress);
        self.counters
            .log_bytes
            .fetch_add(step.log_bytes, Ordering::Relaxed);
        self.counters
            .events
            .fetch_add(step.events, Ordering::Relaxed);
        self.seams
            .node_log_bytes
            .fetch_add(step.log_bytes, Ordering::Relaxed);
        holds
    }
}
