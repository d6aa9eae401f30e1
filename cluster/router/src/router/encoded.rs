//! Submission of entries that are already encoded: from other nodes and from the spool.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_proto::{
    GroupId, SiteId,
    stored::{PartitionEntry, partition_entry::Body},
};
use ringtail_runtime::trace::TraceParent;

use super::Router;
use crate::{
    Leader, RouteError,
    entry::{EntryKind, UntimedEntry},
    pending_batch::EncodedEntry,
    queue::QueuedSubmission,
    spool::{Spool, SpooledEntry},
    submission::{EntrySubmission, ReplySender},
};

/// The allowance for a command or a batch's tables, on top of the limit on event bytes.
const SLACK_BYTES: usize = 64 << 10;

impl Router {
    /// Submits an entry that another node sent to this node as the group's leader. This is [`crate::EventsService`]
    /// without the transport. The entry is fully validated and never forwarded to a third node.
    ///
    /// # Errors
    ///
    /// Fails without writing anything if another node leads the group, there is no capacity, or the entry is invalid.
    pub fn submit_forwarded(
        &self,
        group: GroupId,
        entry: Bytes,
        trace: &TraceParent,
    ) -> Result<EntrySubmission, RouteError> {
        self.inner.gate.check_commands()?;
        // The sender may have heard of a new group first.
        let group_queue = self.group_queue(group).map_err(|_| RouteError::NotLeader {
            group,
            leader: None,
        })?;
        let leader = group_queue.leadership.leader();
        if leader != Leader::Here {
            let leader = leader.peer();
            return Err(RouteError::NotLeader { group, leader });
        }
        let events = self.check_entry(group, &entry)?;
        if events > 0 {
            self.inner.gate.check_events()?;
        }
        self.submit_encoded(group, entry, events, EntryKind::Peer, trace)
    }

    /// Submits an entry from the spool.
    pub(crate) fn submit_spooled(
        &self,
        entry: SpooledEntry,
    ) -> Result<EntrySubmission, RouteError> {
        self.inner.gate.check_commands()?;
        let group = entry.group;
        let events = self.check_entry(group, &entry.bytes)?;
        self.submit_encoded(
            group,
            entry.bytes,
            events,
            EntryKind::Spool,
            &TraceParent::default(),
        )
    }

    /// Returns the spool, for the service that stores copies in it.
    pub(crate) fn spool(&self) -> &Arc<Spool> {
        &self.inner.spool
    }

    /// Returns the maximum size of an entry from another node.
    pub(crate) fn entry_bytes_max(&self) -> usize {
        self.inner.options.batch_bytes_max + SLACK_BYTES
    }

    /// Validates an encoded entry and returns the number of its events.
    pub(crate) fn check_entry(&self, group: GroupId, entry: &Bytes) -> Result<usize, RouteError> {
        let rejected = |message: String| RouteError::Rejected { group, message };
        let events_max = self.inner.options.batch_events_max;
        let (bytes, bytes_max) = (entry.len(), self.entry_bytes_max());
        let too_large = |events| RouteError::TooLarge {
            events,
            bytes,
            events_max,
            bytes_max,
        };
        if bytes > bytes_max {
            return Err(too_large(0));
        }
        let decoded = PartitionEntry::from_log(entry.clone());
        let decoded = decoded.map_err(|error| rejected(error.to_string()))?;
        if decoded.stamp_ms != 0 {
            return Err(rejected(
                "the entry already has a leader timestamp".to_owned(),
            ));
        }
        let check_site = |site: u64| {
            if self.group_of(SiteId(site)) == group {
                Ok(())
            } else {
                // The sender retries until both nodes know of the split.
                Err(RouteError::Unavailable {
                    group,
                    message: format!("site {site} does not belong to this group"),
                })
            }
        };
        match decoded.body {
            None => Err(rejected("the entry has no body".to_owned())),
            Some(Body::Site(command)) => check_site(command.site).map(|()| 0),
            Some(Body::Archive(_) | Body::Mirrored(_) | Body::TimeReset(_) | Body::Generation(_) | Body::Split(_)) => Err(rejected(
                "archive, mirror, generation and time entries are written only by the group's own background jobs".to_owned(),
            )),
            Some(Body::Events(batch)) => {
                let mut events = 0;
                for slice in &batch.sites {
                    check_site(slice.site)?;
                    events += slice.events.len();
                }
                if events > events_max {
                    Err(too_large(events))
                } else {
                    Ok(events)
                }
            }
        }
    }

    pub(super) fn submit_encoded(
        &self,
        group: GroupId,
        entry: Bytes,
        events: usize,
        kind: EntryKind,
        trace: &TraceParent,
    ) -> Result<EntrySubmission, RouteError> {
        let group_queue = self.group_queue(group)?;
        let budget_permit = self.inner.budget.reserve_bytes(entry.len())?;
        let admission_permit = group_queue.admission.acquire()?;
        let (reply_sender, submission) = ReplySender::for_entry(group, budget_permit, trace);
        let bytes = UntimedEntry::new(entry);
        let entry = EncodedEntry {
            bytes,
            events,
            kind,
        };
        group_queue.inbox.push(QueuedSubmission::Encoded {
            entry,
            reply_sender,
            admission_permit,
        })?;

        let beacon_rounds = &self.inner.beacon_rounds;
        if !beacon_rounds.is_closing() {
            // While this node gathers beacons, its peers do too, and their entries have already waited.
            let may_wait = kind == EntryKind::Peer && events > 0 && beacon_rounds.waiting() == 0;
            self.notify_batcher(&group_queue, events, may_wait, false);
        }
        Ok(submission)
    }
}
