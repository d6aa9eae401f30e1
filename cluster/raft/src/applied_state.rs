//! The applied index and durable index of a state machine, and the group membership at both.

use std::collections::VecDeque;

use tokio::sync::watch;

use crate::convert;
use crate::machine::LogPosition;
use crate::types::{LogId, SnapshotMeta, StoredMembership};

/// The log positions of one state machine. Invariant: durable ≤ applied ≤ submitted.
pub(crate) struct AppliedState {
    /// The last entry submitted to the state machine, which may still be applying it.
    submitted: Option<LogId>,
    applied: Option<LogId>,
    applied_watch: watch::Sender<Option<LogPosition>>,
    durable_index: Option<LogId>,
    /// The last membership at or below the durable index, followed by all later ones.
    memberships: VecDeque<StoredMembership>,
}

impl AppliedState {
    /// Creates the state from the values on disk. The membership may belong to an entry after the durable index.
    pub(crate) fn new(durable_index: Option<LogId>, membership: Option<StoredMembership>) -> Self {
        Self {
            submitted: durable_index,
            applied: durable_index,
            applied_watch: watch::Sender::new(durable_index.as_ref().map(convert::position)),
            durable_index,
            memberships: membership.into_iter().collect(),
        }
    }

    pub(crate) fn applied(&self) -> Option<LogId> {
        self.applied
    }

    pub(crate) fn watch_applied(&self) -> watch::Receiver<Option<LogPosition>> {
        self.applied_watch.subscribe()
    }

    pub(crate) fn durable_index(&self) -> Option<LogId> {
        self.durable_index
    }

    /// Returns the last applied membership.
    pub(crate) fn membership(&self) -> StoredMembership {
        self.memberships.back().cloned().unwrap_or_default()
    }

    /// Returns true if the entry was submitted to the state machine, which may then refer to it before `apply` returns.
    pub(crate) fn is_submitted(&self, entry: LogId) -> bool {
        self.submitted >= Some(entry)
    }

    pub(crate) fn mark_submitted(&mut self, last: LogId) {
        self.submitted = Some(last);
    }

    /// Resets the submitted position after a failed or cancelled apply, and wakes up waiters so that they check again.
    pub(crate) fn cancel_submitted(&mut self) {
        self.submitted = self.applied;
        self.applied_watch.send_modify(|_unchanged| {});
    }

    pub(crate) fn advance(&mut self, applied: LogId) {
        self.applied = Some(applied);
        self.applied_watch
            .send_replace(Some(convert::position(&applied)));
    }

    /// Records a membership. Ignores replayed memberships that the state machine had already stored.
    pub(crate) fn record_membership(&mut self, membership: StoredMembership) {
        let is_newer = self
            .memberships
            .back()
            .is_none_or(|last| last.log_id() < membership.log_id());
        if is_newer {
            self.memberships.push_back(membership);
        }
    }

    /// Advances the durable index. Returns false if the new value is not greater than the old one. The caller must have
    /// checked that the entry is applied.
    pub(crate) fn advance_durable_index(&mut self, durable_index: LogId) -> bool {
        if self.durable_index >= Some(durable_index) {
            return false;
        }
        self.durable_index = Some(durable_index);
        while self
            .memberships
            .get(1)
            .is_some_and(|next| *next.log_id() <= Some(durable_index))
        {
            self.memberships.pop_front();
        }
        true
    }

    /// Resets all positions after the state machine has installed a peer's snapshot.
    pub(crate) fn replace(&mut self, durable_index: LogId, membership: StoredMembership) {
        self.durable_index = Some(durable_index);
        self.memberships = VecDeque::from([membership]);
        self.submitted = Some(durable_index);
        self.advance(durable_index);
    }

    /// Returns the metadata of the virtual snapshot, which covers all entries up to the durable index.
    pub(crate) fn durable_snapshot_meta(&self) -> Option<SnapshotMeta> {
        Some(SnapshotMeta {
            last_log_id: Some(self.durable_index?),
            last_membership: self.memberships.front().cloned().unwrap_or_default(),
        })
    }
}
