//! Inspection of a partition's rows and log while its node is stopped.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{GroupSnapshot, SiteReader};
use ringtail_proto::{GroupId, LogIndex, SiteGeneration, UnixMillis, stored::ArchiveObject};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition};

use crate::{
    error::PartitionError,
    machine::SiteMachine,
    rows::{
        durable_index_row::DurableIndexRow,
        group_history::{GroupHistory, HistoryCommand},
    },
    site::entry::DecodedEntry,
    split::child_copy::UNFINISHED_KEY,
};

/// The group-level state of a partition that is not open. It never writes to the rows. Calls block on disk I/O.
pub struct StoredPartition {
    group: GroupId,
    rows: Arc<dyn GroupSnapshot>,
    durable_index: Option<LogPosition>,
    leader_time: UnixMillis,
    pub(crate) history: GroupHistory,
}

impl StoredPartition {
    /// Loads the state from the group's rows.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or are not in this binary's format.
    pub fn load(group: GroupId, rows: Arc<dyn GroupSnapshot>) -> Result<Self, PartitionError> {
        let row = rows.get(&DurableIndexRow::KEY)?;
        let row = row.map(|row| DurableIndexRow::decode(group, row));
        let row = row.transpose()?;
        Ok(Self {
            group,
            durable_index: row.as_ref().map(|row| row.position),
            leader_time: row.map(|row| row.leader_time).unwrap_or_default(),
            history: GroupHistory::load(group, &*rows)?,
            rows,
        })
    }

    /// Returns the position up to which the rows include every entry, or `None` before the first checkpoint.
    #[must_use]
    pub const fn durable_index(&self) -> Option<LogPosition> {
        self.durable_index
    }

    /// Advances the archive manifest, the generations and the leader timestamp by the next log entry.
    ///
    /// # Errors
    /// Fails if the entry was written by a newer binary.
    pub fn replay(&mut self, entry: CommittedEntry) -> Result<(), PartitionError> {
        let EntryBody::Command(command) = entry.body else {
            return Ok(());
        };
        let Some(decoded) = DecodedEntry::decode(self.group, entry.position.index, command)? else {
            return Ok(());
        };
        self.leader_time = self.leader_time.max(decoded.at.leader_time);
        match decoded.history_command() {
            Some(HistoryCommand::TimeReset(time)) => self.leader_time = time,
            Some(command) => _ = self.history.apply(entry.position, &command),
            None => {}
        }
        Ok(())
    }

    /// Returns the latest partition that has split from this one.
    #[must_use]
    pub fn last_child(&self) -> Option<GroupId> {
        self.history.ownership.last_child()
    }

    /// Returns true if the rows are a copy for a split that has never started.
    ///
    /// # Errors
    /// Fails if the rows cannot be read.
    pub fn is_unfinished_copy(&self) -> Result<bool, PartitionError> {
        Ok(self.rows.get(&UNFINISHED_KEY)?.is_some())
    }

    /// Returns the highest leader timestamp.
    #[must_use]
    pub const fn leader_time(&self) -> UnixMillis {
        self.leader_time
    }

    /// Returns the archived objects, keyed by path.
    #[must_use]
    pub fn objects(&self) -> &BTreeMap<Bytes, ArchiveObject> {
        self.history.manifest.objects()
    }

    /// Returns the active generations of reprocessed sites, with their rules.
    pub fn live_generations(&self) -> impl Iterator<Item = (SiteGeneration, Bytes)> {
        let generations = self.history.generations.reprocessed();
        let live = generations.filter(|(_, record)| record.ended.is_none());
        live.map(|(site, record)| (site, record.rules.clone()))
    }

    /// Returns the index of the last entry that the history or the rows of one of these sites include. It can be beyond
    /// the end of the log, because a follower may apply an entry before syncing it.
    ///
    /// # Errors
    /// Fails if a site cannot be loaded.
    pub fn highest_applied(
        &self,
        sites: &[SiteGeneration],
        machine: &dyn SiteMachine,
    ) -> Result<LogIndex, PartitionError> {
        let mut highest = self.history.index();
        for &site in sites {
            let Some(record) = self.history.generations.get(site) else {
                continue;
            };
            let reader = SiteReader::new(Arc::clone(&self.rows), site);
            let state = machine.load(site, &record.rules, &reader);
            let state = state.map_err(|error| PartitionError::Site {
                site,
                error: error.into(),
            })?;
            highest = highest.max(state.applied());
        }
        Ok(highest)
    }
}
