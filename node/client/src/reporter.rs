//! Reports the outcome of each event to the program.

use std::{
    collections::HashMap,
    panic::{AssertUnwindSafe, catch_unwind},
};

use ringtail_proto::wire::v1::CollectAck;

use crate::{DropCause, Event};

type Callback<T> = Box<dyn Fn(&Event, &T) + Send + Sync>;

/// The program's callbacks. They are never called under a lock, so they may send events.
pub(crate) struct Reporter {
    pub(crate) on_stored: Callback<[String]>,
    pub(crate) on_dropped: Callback<DropCause>,
}

impl Default for Reporter {
    fn default() -> Self {
        Self {
            on_stored: Box::new(|_, _| {}),
            on_dropped: Box::new(|event, cause| {
                tracing::warn!(event = event.name, %cause, "dropped an event for Ringtail");
            }),
        }
    }
}

impl Reporter {
    pub(crate) fn dropped(&self, event: &Event, cause: &DropCause) {
        call(&self.on_dropped, event, cause);
    }

    /// Reports each event of an acknowledged batch.
    pub(crate) fn acknowledged(&self, events: &[Event], ack: CollectAck) {
        let dropped = ack.dropped.into_iter().map(|dropped| {
            let (reason, detail) = (dropped.reason, dropped.error);
            (dropped.position, DropCause::Rejected { reason, detail })
        });
        let dropped: HashMap<_, _> = dropped.collect();
        let left_out = ack.left_out.iter();
        let left_out: HashMap<_, _> = left_out
            .map(|it| (it.position, it.parts.as_slice()))
            .collect();
        for (position, event) in (0..).zip(events) {
            match dropped.get(&position) {
                Some(cause) => self.dropped(event, cause),
                None => call(
                    &self.on_stored,
                    event,
                    left_out.get(&position).copied().unwrap_or_default(),
                ),
            }
        }
    }
}

/// Calls a callback. Its panic must not stop the delivery of other events.
fn call<T: ?Sized>(callback: &Callback<T>, event: &Event, outcome: &T) {
    if catch_unwind(AssertUnwindSafe(|| callback(event, outcome))).is_err() {
        tracing::error!("a callback of the Ringtail client panicked");
    }
}
