//! A group that goes on, with this node as its only member, from what another ring had of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use openraft::EmptyNode;
use ringtail_log::{GroupLog, SegmentLog, Vote};
use ringtail_proto::{GroupId, NodeId};
use ringtail_runtime::boxed;

use crate::convert;
use crate::error::RaftError;
use crate::log_store::durably;
use crate::machine::{Body, Committed, LogPosition};
use crate::types::{Command, Entry, Membership, StoredMembership};

/// Writes the log of a group that is not open and has none yet. The machine's rows have to be at the floor, with
/// [`sole_membership`] beside it; what the log holds behind the floor is applied when the group is opened.
pub struct Continuation {
    log: GroupLog,
    node: NodeId,
    last: LogPosition,
}

impl Continuation {
    /// Begins behind the floor.
    ///
    /// # Errors
    /// When the log cannot be written.
    #[boxed]
    pub async fn begin(
        log: &Arc<SegmentLog>,
        group: GroupId,
        node: NodeId,
        floor: LogPosition,
    ) -> Result<Self, RaftError> {
        let log = log.group(group);
        let upto = convert::stored_position(&convert::position_log_id(floor));
        durably(|on_durable| log.purge_durably(upto, on_durable)).await?;
        Ok(Self {
            log,
            node,
            last: floor,
        })
    }

    /// Adds the next entries. Who was in the group then is nobody of this ring: such entries become blank.
    ///
    /// # Errors
    /// When they do not follow on what was added, or the log cannot be written.
    #[boxed]
    pub async fn add(&mut self, entries: Vec<Committed>) -> Result<(), RaftError> {
        let Some(last) = entries.last().map(|entry| entry.position) else {
            return Ok(());
        };
        let stored: Result<Vec<_>, RaftError> = entries
            .into_iter()
            .map(|entry| convert::stored_entry(written_anew(entry)))
            .collect();
        let stored = stored?;
        durably(|on_durable| self.log.append(stored, on_durable)).await?;
        self.last = last;
        Ok(())
    }

    /// The last entry that the log holds or the floor.
    #[must_use]
    pub const fn last(&self) -> LogPosition {
        self.last
    }

    /// Ends the log: all of it is committed, and the next leader's term is later than all terms in it.
    ///
    /// # Errors
    /// When the log cannot be written.
    #[boxed]
    pub async fn finish(self) -> Result<(), RaftError> {
        let last = convert::stored_position(&convert::position_log_id(self.last));
        self.log.save_committed(Some(last));
        let vote = Vote {
            term: self.last.term + 1,
            node: self.node,
            is_committed: false,
        };
        durably(|on_durable| self.log.save_vote(vote, on_durable)).await?;
        Ok(())
    }
}

fn written_anew(entry: Committed) -> Entry {
    let payload = match entry.body {
        Body::Command(command) => openraft::EntryPayload::Normal(Command(command)),
        Body::Blank | Body::Membership(_) => openraft::EntryPayload::Blank,
    };
    Entry {
        log_id: convert::position_log_id(entry.position),
        payload,
    }
}

/// What a machine keeps beside its floor when one node alone is the group since then.
///
/// # Errors
/// When it cannot be encoded.
pub fn sole_membership(node: NodeId, since: LogPosition) -> Result<Bytes, RaftError> {
    let members = BTreeMap::from([(node.0, EmptyNode::default())]);
    let membership = Membership::new(vec![BTreeSet::from([node.0])], members);
    let membership = membership.map_err(|error| RaftError::Format {
        what: "membership",
        reason: error.to_string(),
    })?;
    let since = convert::position_log_id(since);
    convert::membership_bytes(&StoredMembership::new(Some(since), membership))
}
