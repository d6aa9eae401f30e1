//! Replicas that are closed while their rows are rebuilt. Their events are spooled meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;
use ringtail_proto::GroupId;
use tokio::sync::oneshot;

/// The groups that must stay closed, each with a sender that is dropped once it is closed.
#[derive(Default)]
pub struct SuspendedReplicas(Mutex<BTreeMap<GroupId, Option<oneshot::Sender<()>>>>);

impl SuspendedReplicas {
    /// Waits until a replica is closed. It stays closed, with its log and rows, until the result is dropped.
    pub async fn close(&self, group: GroupId) -> impl Sized {
        let (sender, closed) = oneshot::channel();
        self.0.lock().insert(group, Some(sender));
        let suspension = Suspension(self, group);
        let _dropped = closed.await;
        suspension
    }

    pub(crate) fn groups(&self) -> BTreeSet<GroupId> {
        self.0.lock().keys().copied().collect()
    }

    /// Wakes the callers that wait for groups other than the open ones.
    pub(crate) fn confirm_closed(&self, open: &BTreeSet<GroupId>) {
        for (group, sender) in self.0.lock().iter_mut() {
            sender.take_if(|_| !open.contains(group));
        }
    }
}

struct Suspension<'a>(&'a SuspendedReplicas, GroupId);

impl Drop for Suspension<'_> {
    fn drop(&mut self) {
        self.0.0.lock().remove(&self.1);
    }
}
