//! What is replicated about a group's past: what its archive holds, and which generations its sites have.
//!
//! Changed by entries of the group's log alone, so it is alike on every replica. Rows hold it together with the index of
//! the last entry that changed it: entries up to there say nothing new.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupSnapshot};
use ringtail_proto::{
    GroupId, LogIndex, SiteId,
    stored::{ArchiveChange, GenerationCommand},
};
use ringtail_raft::LogPosition;

use crate::{
    error::PartitionError,
    rows::{
        codec::{index_row, read_index},
        generations::Generations,
        manifest::Manifest,
    },
};

/// The row that holds the index.
const INDEX: GroupKey = GroupKey::named("history");

/// What an entry says about the group's past.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum HistoryCommand {
    Archive(ArchiveChange),
    Generation(GenerationCommand),
    /// The mirror has all changes of rows by entries up to here.
    Mirrored(LogIndex),
}

/// What is replicated about a group's past.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct GroupHistory {
    /// The last entry that changed it.
    index: LogIndex,
    pub(crate) manifest: Manifest,
    pub(crate) generations: Generations,
    /// Not in the rows: what is mirrored twice does no harm.
    pub(crate) mirrored: Option<LogIndex>,
    /// What the rows do not say yet.
    unwritten: BTreeMap<GroupKey, Option<Bytes>>,
}

impl GroupHistory {
    /// Reads what the rows say.
    pub(crate) fn load(group: GroupId, rows: &dyn GroupSnapshot) -> Result<Self, PartitionError> {
        let index = match rows.get(&INDEX)? {
            Some(value) => read_index(&value)?,
            None => LogIndex::default(),
        };
        Ok(Self {
            index,
            manifest: Manifest::load(group, rows)?,
            generations: Generations::load(rows)?,
            mirrored: None,
            unwritten: BTreeMap::new(),
        })
    }

    /// Applies an entry; false when it is void. One that the rows held already is so, too: nobody waits for its answer.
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
            HistoryCommand::Generation(command) => self.generations.apply(at.index, command),
            HistoryCommand::Mirrored(_) => None,
        };
        let Some(changes) = changes else {
            return false;
        };
        self.index = at.index;
        self.unwritten.extend(changes);
        true
    }

    /// What has ended and is sealed is forgotten, but at sites where it is fed for want of others. Replicas may differ in
    /// that: it decides nothing.
    pub(crate) fn forget_ended(&mut self, is_needed: impl Fn(SiteId) -> bool) {
        if let Some(sealed) = self.manifest.sealed() {
            let sealed = sealed.position.index;
            let rows = self.generations.forget_ended(sealed, is_needed);
            self.unwritten.extend(rows);
        }
    }

    /// The last entry that changed it.
    pub(crate) const fn index(&self) -> LogIndex {
        self.index
    }

    /// Adds what the rows do not say yet.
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

    /// The rows say what memory said when it had this index.
    pub(crate) fn note_written(&mut self, index: LogIndex) {
        // What changed since is written again together with what did not.
        if self.index == index {
            self.unwritten.clear();
        }
    }
}

#[cfg(test)]
mod tests;
