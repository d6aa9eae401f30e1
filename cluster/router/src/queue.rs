//! The queue of submissions that wait for the next entry. It uses no actor and no clock.

use std::collections::VecDeque;

use bytes::Bytes;
use ringtail_proto::{
    Event, SiteId, UnixMillis,
    stored::{ImportMark, SiteCommand},
};

use crate::{
    Applied, RouteError, RouterOptions,
    admission::AdmissionPermit,
    pending_batch::{EncodedEntry, PendingBatch, PendingEvents},
    submission::ReplySender,
};

/// One queued submission.
pub(crate) enum QueuedSubmission {
    Events {
        site: SiteId,
        events: Vec<Event>,
        import: Option<ImportMark>,
        /// The time at which the events arrived, if they are a beacon.
        beacon_time: Option<UnixMillis>,
        bytes: usize,
        reply_sender: ReplySender<Applied>,
        admission_permit: AdmissionPermit,
    },
    Command {
        command: SiteCommand,
        reply_sender: ReplySender<Bytes>,
        admission_permit: AdmissionPermit,
    },
    Encoded {
        entry: EncodedEntry,
        reply_sender: ReplySender<Bytes>,
        admission_permit: AdmissionPermit,
    },
}

impl QueuedSubmission {
    pub(crate) fn reject(self, error: &RouteError) {
        match self {
            Self::Events { reply_sender, .. } => reply_sender.reject(error),
            Self::Command { reply_sender, .. } | Self::Encoded { reply_sender, .. } => {
                reply_sender.reject(error)
            }
        }
    }
}

/// Submissions of one group that wait for the next entry, in order.
#[derive(Default)]
pub(crate) struct SubmissionQueue {
    items: VecDeque<QueuedSubmission>,
    /// A separate queue for entries from other nodes and from the spool.
    encoded: VecDeque<QueuedSubmission>,
}

impl SubmissionQueue {
    pub(crate) fn push(&mut self, item: QueuedSubmission) {
        match item {
            QueuedSubmission::Encoded { .. } => self.encoded.push_back(item),
            QueuedSubmission::Events { .. } | QueuedSubmission::Command { .. } => {
                self.items.push_back(item)
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.items.is_empty() && self.encoded.is_empty()
    }

    /// Returns true if the next entry would contain an import.
    pub(crate) fn is_import_next(&self) -> bool {
        matches!(
            self.items.front(),
            Some(QueuedSubmission::Events {
                import: Some(_),
                ..
            })
        )
    }

    /// Takes the next entry that is already encoded.
    pub(crate) fn take_encoded(&mut self) -> Option<PendingBatch> {
        match self.encoded.pop_front()? {
            QueuedSubmission::Encoded {
                entry,
                reply_sender,
                admission_permit,
            } => {
                drop(admission_permit);
                Some(PendingBatch::Encoded {
                    entry,
                    reply_sender,
                })
            }
            QueuedSubmission::Events { .. } | QueuedSubmission::Command { .. } => None,
        }
    }

    /// Takes the contents of one entry from the front: a single command, or events up to the limits.
    pub(crate) fn take_entry(&mut self, options: &RouterOptions) -> Option<PendingBatch> {
        let mut pending = PendingEvents::default();
        while let Some(item) = self.items.pop_front() {
            match item {
                QueuedSubmission::Command {
                    command,
                    reply_sender,
                    admission_permit,
                } if pending.is_empty() => {
                    drop(admission_permit);
                    return Some(PendingBatch::Command {
                        command,
                        reply_sender,
                    });
                }
                QueuedSubmission::Events {
                    site,
                    events,
                    import,
                    bytes,
                    reply_sender,
                    admission_permit,
                    ..
                } if pending.has_capacity(events.len(), bytes, import.is_some(), options) => {
                    drop(admission_permit);
                    pending.add(site, events, import, bytes, reply_sender);
                }
                next => {
                    self.items.push_front(next);
                    break;
                }
            }
        }
        (!pending.is_empty()).then_some(PendingBatch::Events(pending))
    }
}

#[cfg(test)]
mod tests;
