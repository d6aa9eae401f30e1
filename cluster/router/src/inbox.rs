//! The submissions that a group's batcher has not collected yet.

use parking_lot::Mutex;

use crate::{RouteError, queue::QueuedSubmission};

/// Passes submissions from any thread to a batcher, which takes all of them at once. The admission limit bounds it.
#[derive(Default)]
pub(crate) struct Inbox(Mutex<InboxState>);

#[derive(Default)]
struct InboxState {
    items: Vec<QueuedSubmission>,
    /// The beacons that wait for the end of their round.
    beacons: Vec<QueuedSubmission>,
    /// True if the batcher has been told to collect the items.
    is_notified: bool,
    is_closed: bool,
}

impl Inbox {
    /// Adds a submission. Fails if the inbox is closed.
    pub(crate) fn push(&self, item: QueuedSubmission) -> Result<(), RouteError> {
        let mut state = self.0.lock();
        if state.is_closed {
            return Err(RouteError::Stopping);
        }
        let InboxState { items, beacons, .. } = &mut *state;
        match item {
            QueuedSubmission::Events {
                beacon_time: Some(_),
                ..
            } => beacons.push(item),
            QueuedSubmission::Encoded { .. } => items.push(item),
            // This node's submissions keep their order, and the beacons can share the entry.
            _ => {
                items.append(beacons);
                items.push(item);
            }
        }
        Ok(())
    }

    /// Lets the batcher collect the waiting beacons.
    pub(crate) fn release_beacons(&self) {
        let InboxState { items, beacons, .. } = &mut *self.0.lock();
        items.append(beacons);
    }

    /// Returns true if the caller must notify the batcher, because there are items and no notification is pending.
    pub(crate) fn claim_notification(&self) -> bool {
        let mut state = self.0.lock();
        !state.items.is_empty() && !std::mem::replace(&mut state.is_notified, true)
    }

    /// Moves all items into `items`, which must be empty. The inbox reuses its capacity.
    pub(crate) fn take_into(&self, items: &mut Vec<QueuedSubmission>) {
        let mut state = self.0.lock();
        state.is_notified = false;
        std::mem::swap(&mut state.items, items);
    }

    /// Rejects the current items and all later ones.
    pub(crate) fn close(&self) {
        let items = {
            let mut state = self.0.lock();
            state.is_closed = true;
            [
                std::mem::take(&mut state.items),
                std::mem::take(&mut state.beacons),
            ]
        };
        for item in items.into_iter().flatten() {
            item.reject(&RouteError::Stopping);
        }
    }
}
