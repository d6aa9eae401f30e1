//! One group's batcher, its inbox and its admission limit.

use std::sync::Arc;

use actix::Addr;
use ringtail_proto::GroupId;

use crate::{
    GroupLeadership, RouteError,
    admission::AdmissionLimit,
    batcher::{Batcher, Collect},
    inbox::Inbox,
    queue::QueuedSubmission,
};

/// One group's batcher, its inbox and its admission limit.
pub(crate) struct GroupQueue {
    pub(crate) group: GroupId,
    pub(crate) leadership: Arc<dyn GroupLeadership>,
    pub(crate) batcher: Addr<Batcher>,
    pub(crate) inbox: Arc<Inbox>,
    pub(crate) admission: AdmissionLimit,
}

impl GroupQueue {
    /// Passes a submission to the batcher now, after those that wait for a round.
    pub(crate) fn enqueue(&self, item: QueuedSubmission) -> Result<(), RouteError> {
        self.inbox.push(item)?;
        self.flush();
        Ok(())
    }

    /// Passes the waiting beacons to the batcher.
    pub(crate) fn flush_beacons(&self) {
        self.inbox.release_beacons();
        self.flush();
    }

    /// Makes the batcher collect its inbox, unless that is empty.
    pub(crate) fn flush(&self) {
        if self.inbox.claim_notification() {
            self.batcher.do_send(Collect);
        }
    }
}
