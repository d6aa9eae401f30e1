//! One group's batcher and its admission limit.

use std::sync::Arc;

use actix::{Addr, dev::SendError};
use ringtail_proto::GroupId;

use crate::{
    GroupLeadership, RouteError,
    admission::AdmissionLimit,
    batcher::{Batcher, Submit},
    queue::QueuedSubmission,
};

/// One group's batcher and its admission limit.
pub(crate) struct GroupQueue {
    pub(crate) group: GroupId,
    pub(crate) leadership: Arc<dyn GroupLeadership>,
    pub(crate) batcher: Addr<Batcher>,
    pub(crate) admission: AdmissionLimit,
}

impl GroupQueue {
    pub(crate) fn enqueue(&self, item: QueuedSubmission) -> Result<(), RouteError> {
        match self.batcher.try_send(Submit(item)) {
            Ok(()) => Ok(()),
            Err(SendError::Full(_)) => Err(self.admission.busy()),
            Err(SendError::Closed(_)) => Err(RouteError::Stopping),
        }
    }
}
