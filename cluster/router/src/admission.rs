//! The limit on the number of submissions of one group that wait for an entry.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use ringtail_proto::GroupId;

use crate::RouteError;

/// Counts the submissions of one group that wait, in the batcher's inbox or in its queue.
pub(crate) struct AdmissionLimit {
    group: GroupId,
    submissions_max: usize,
    waiting: Arc<AtomicUsize>,
}

/// A slot under the admission limit, released on drop.
pub(crate) struct AdmissionPermit {
    waiting: Arc<AtomicUsize>,
}

impl AdmissionLimit {
    pub(crate) fn new(group: GroupId, submissions_max: usize) -> Self {
        Self {
            group,
            submissions_max,
            waiting: Arc::default(),
        }
    }

    pub(crate) fn acquire(&self) -> Result<AdmissionPermit, RouteError> {
        let before = self.waiting.fetch_add(1, Ordering::Relaxed);
        let permit = AdmissionPermit {
            waiting: Arc::clone(&self.waiting),
        };
        if before >= self.submissions_max {
            return Err(self.busy());
        }
        Ok(permit)
    }

    fn busy(&self) -> RouteError {
        RouteError::GroupBusy {
            group: self.group,
            submissions_max: self.submissions_max,
        }
    }
}

impl Drop for AdmissionPermit {
    fn drop(&mut self) {
        self.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}
