//! The log of a group that is restored from another ring's data, with this node as its only member, or that continues the log of
//! its parent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use openraft::EmptyNode;
use ringtail_log::{GroupLog, LogError, SegmentLog, Vote};
use ringtail_proto::{GroupId, LogIndex, NodeId};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::convert;
use crate::error::RaftError;
use crate::log_store::durably;
use crate::machine::{CommittedEntry, EntryBody, LogPosition};
use crate::types::{Command, Entry, Membership, StoredMembership};

/// A writer for the log of a group that is not open and has no log yet. The state machine's rows must be at the durable
/// index and stored together with [`sole_membership`]. Entries after the durable index are applied when the group is
/// opened.
pub struct RestoredLog {
    log: GroupLog,
    node: NodeId,
    last: LogPosition,
}

impl RestoredLog {
    /// Starts the log after the durable index.
    ///
    /// # Errors
    /// Fails if the log cannot be written.
    #[boxed]
    pub async fn begin(
        log: &Arc<SegmentLog>,
        group: GroupId,
        node: NodeId,
        durable_index: LogPosition,
    ) -> Result<Self, RaftError> {
        let log = log.group(group);
        let upto = convert::stored_position(&convert::position_log_id(durable_index));
        durably(|on_durable| log.purge_durably(upto, on_durable)).await?;
        Ok(Self {
            log,
            node,
            last: durable_index,
        })
    }

    /// Appends the next entries. Membership entries refer to nodes of the old ring, so they become blank entries.
    ///
    /// # Errors
    /// Fails if the entries do not follow the previous ones, or if the log cannot be written.
    #[boxed]
    pub async fn add(&mut self, entries: Vec<CommittedEntry>) -> Result<(), RaftError> {
        let Some(last) = entries.last().map(|entry| entry.position) else {
            return Ok(());
        };
        let stored: Result<Vec<_>, RaftError> = entries
            .into_iter()
            .map(|entry| convert::stored_entry(restored_entry(entry)))
            .collect();
        let stored = stored?;
        durably(|on_durable| self.log.append(stored, on_durable)).await?;
        self.last = last;
        Ok(())
    }

    /// Appends the next entries of another group's log unchanged, up to a committed entry.
    ///
    /// # Errors
    /// Fails if that log lacks the entries, or if this one cannot be written.
    #[boxed]
    pub async fn copy_from(
        &mut self,
        source: GroupId,
        through: LogPosition,
    ) -> Result<(), RaftError> {
        let (source, first) = (
            self.log.log().group(source),
            LogIndex(self.last.index.0 + 1),
        );
        let read =
            spawn_blocking(move || source.read(first, LogIndex(through.index.0 + 1), u64::MAX))
                .await;
        let entries = read.map_err(|_| RaftError::Log(LogError::Closed))??;
        if self.last.index.0 + entries.len() as u64 != through.index.0 {
            return Err(RaftError::Format {
                subject: "log",
                reason: format!("it lacks entries from {first} to {through}"),
            });
        }
        durably(|on_durable| self.log.append(entries, on_durable)).await?;
        self.last = through;
        Ok(())
    }

    /// Returns the position of the last entry, or the durable index if the log is empty.
    #[must_use]
    pub const fn last(&self) -> LogPosition {
        self.last
    }

    /// Marks the whole log as committed and ensures that the next leader's term is greater than all terms in it.
    ///
    /// # Errors
    /// Fails if the log cannot be written.
    #[boxed]
    pub async fn finish(self) -> Result<(), RaftError> {
        let last = convert::stored_position(&convert::position_log_id(self.last));
        self.log.save_committed(Some(last));
        let vote = Vote {
            term: self.last.term + 1,
            node: self.node,
            is_committed: false,
        };
        // A discarded replica of a child may have voted in a later term.
        let vote = self
            .log
            .vote()
            .filter(|earlier| earlier.term >= vote.term)
            .unwrap_or(vote);
        durably(|on_durable| self.log.save_vote(vote, on_durable)).await?;
        Ok(())
    }
}

fn restored_entry(entry: CommittedEntry) -> Entry {
    let payload = match entry.body {
        EntryBody::Command(command) => openraft::EntryPayload::Normal(Command::from(command)),
        EntryBody::Blank | EntryBody::Membership(_) => openraft::EntryPayload::Blank,
    };
    Entry {
        log_id: convert::position_log_id(entry.position),
        payload,
    }
}

/// Returns the membership that a state machine stores with its durable index if `node` has been the only member since
/// `since`.
///
/// # Errors
/// Fails if the membership cannot be encoded.
pub fn sole_membership(node: NodeId, since: LogPosition) -> Result<Bytes, RaftError> {
    let members = BTreeMap::from([(node.0, EmptyNode::default())]);
    let membership = Membership::new(vec![BTreeSet::from([node.0])], members);
    let membership = membership.map_err(|error| RaftError::Format {
        subject: "membership",
        reason: error.to_string(),
    })?;
    let since = convert::position_log_id(since);
    convert::membership_bytes(&StoredMembership::new(Some(since), membership))
}
