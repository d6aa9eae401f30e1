//! The replicated history of a group: the contents of its archive and the generations of its sites.
//!
//! Only entries of the group's log change it, so it is identical on every replica. It is stored together with the index
//! of the last entry that changed it, and entries up to that index are ignored on replay.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupSnapshot};
use ringtail_proto::{
    GroupId, LogIndex, SiteId, UnixMillis,
    stored::{ArchiveChange, GenerationCommand, SplitChange},
};
use ringtail_raft::LogPosition;

use crate::{
    error::PartitionError,
    rows::{
        codec::{index_row, read_index},
        generations::Generations,
        manifest::Manifest,
        ownership::Ownership,
    },
};

/// The key of the row that stores the index of the last change.
const INDEX: GroupKey = GroupKey::named("history");

/// A log command that changes the group's history.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum HistoryCommand {
    Archive(ArchiveChange),
    Generation(GenerationCommand),
    /// The mirror has all row changes made by entries up to this index.
    Mirrored(LogIndex),
    /// The group's time returns to this one.
    TimeReset(UnixMillis),
    Split(SplitChange),
}

/// The replicated archive manifest and generation list of a group.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct GroupHistory {
    /// The last entry that changed the history.
    index: LogIndex,
    pub(crate) manifest: Manifest,
    pub(crate) generations: Generations,
    pub(crate) ownership: Arc<Ownership>,
    /// This is not persisted, because mirroring a change twice is harmless.
    pub(crate) mirrored: Option<LogIndex>,
    /// Changes that have not been written to the rows yet.
    unwritten: BTreeMap<GroupKey, Option<Bytes>>,
}

impl GroupHistory {
    /// Loads the history from the group's rows.
    pub(crate) fn load(group: GroupId, rows: &dyn GroupSnapshot) -> Result<Self, PartitionError> {
        let index = match rows.get(&INDEX)? {
            Some(value) => read_index(&value)?,
            None => LogIndex::default(),
        };
        Ok(Self {
            index,
            manifest: Manifest::load(group, rows)?,
            generations: Generations::load(rows)?,
            ownership: Arc::new(Ownership::load(rows)?),
            mirrored: None,
            unwritten: BTreeMap::new(),
        })
    }

    /// Applies a command and returns false if it has no effect. That includes entries that the rows already contain,
    /// for which no client is waiting.
    pub(crate) fn apply(&mut self, at: LogPosition, command: &HistoryCommand) -> bool {
        if let HistoryCommand::Mirrored(through) = command {
            self.mirrored = self.mirrored.max(Some(*through));
            return true;
        }
        if at.index <= self.index {
            return false;
        }
        let changes = match command {
            HistoryCommand::Archive(change) => self.manifest.apply(at.term, change),
            HistoryCommand::Split(change) => self.ownership.after(at.index, change).map(|next| {
                let mut rows = self.generations.remove_sites(|site| next.is_foreign(site));
                rows.push((Ownership::KEY, Some(next.encode())));
                self.ownership = Arc::new(next);
                rows
            }),
            HistoryCommand::Generation(command)
                if self.ownership.is_foreign(SiteId(command.site)) =>
            {
                None
            }
            HistoryCommand::Generation(command) => self.generations.apply(at.index, command),
            HistoryCommand::Mirrored(_) | HistoryCommand::TimeReset(_) => None,
        };
        let Some(changes) = changes else {
            return false;
        };
        self.index = at.index;
        self.unwritten.extend(changes);
        true
    }

    /// Removes generations that have ended and are archived, except for sites that have no other generation to use.
    /// Replicas may differ in this, which has no effect on their results.
    pub(crate) fn forget_ended(&mut self, is_needed: impl Fn(SiteId) -> bool) {
        if let Some(archived) = self.manifest.archived() {
            let archived = archived.position.index;
            let rows = self.generations.forget_ended(archived, is_needed);
            self.unwritten.extend(rows);
        }
    }

    /// Returns the index of the last entry that changed the history.
    pub(crate) const fn index(&self) -> LogIndex {
        self.index
    }

    /// Adds the unwritten changes to the batch.
    pub(crate) fn write(&self, batch: &mut GroupBatch) {
        if self.unwritten.is_empty() {
            return;
        }
        for (key, value) in &self.unwritten {
            match value {
                Some(value) => batch.put(key, value.clone()),
                None => batch.remove(key),
            }
        }
        batch.put(&INDEX, index_row(self.index));
    }

    /// Records that the history as of `index` has been written.
    pub(crate) fn mark_written(&mut self, index: LogIndex) {
        // If the history has changed since then, all pending changes are written again.
        if self.index == index {
            self.unwritten.clear();
        }
    }
}

#[cfg(test)]
mod tests;
