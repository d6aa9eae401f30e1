//! The submissions that wait for an entry, and their parts of its reply.

use bytes::Bytes;
use ringtail_proto::{GroupId, Verdict};
use ringtail_runtime::trace::TraceParent;
use tracing::Span;

use crate::{Applied, Durability, RouteError, submission::ReplySender};

/// The submissions that wait for an entry.
pub(crate) enum EntryWaiters {
    Events {
        group: GroupId,
        waiters: Vec<EventsWaiter>,
        events: usize,
    },
    /// A single submission that receives the reply from apply unchanged.
    Single(ReplySender<Bytes>),
}

/// One submission's range within an entry's verdicts.
pub(crate) struct EventsWaiter {
    pub(crate) first: usize,
    pub(crate) count: usize,
    pub(crate) reply_sender: ReplySender<Applied>,
}

impl EntryWaiters {
    /// Creates a span in the trace of the first sampled submission, with links to the other sampled ones. Returns a
    /// disabled span if there is none.
    pub(crate) fn span(&self, create: impl FnOnce(TraceParent) -> Span) -> Span {
        let waiters = match self {
            Self::Single(reply_sender) => return create(reply_sender.trace()),
            Self::Events { waiters, .. } => waiters,
        };
        let traces = waiters.iter().map(|waiter| waiter.reply_sender.trace());
        let mut sampled = traces.filter(TraceParent::is_sampled);
        let span = create(sampled.next().unwrap_or_default());
        sampled.for_each(|other| other.link_from(&span));
        span
    }

    pub(crate) fn reply_committed(&mut self, response: &Result<Durability, RouteError>) {
        match self {
            Self::Single(reply_sender) => reply_sender.reply_committed(response.clone()),
            Self::Events { waiters, .. } => {
                for waiter in waiters {
                    waiter.reply_sender.reply_committed(response.clone());
                }
            }
        }
    }

    /// Sends each submission the verdicts of its own events.
    pub(crate) fn reply_applied(self, reply: Bytes) {
        match self {
            Self::Single(reply_sender) => reply_sender.reply_applied(Ok(reply)),
            Self::Events {
                group,
                waiters,
                events,
            } => {
                let malformed = RouteError::MalformedReply {
                    group,
                    events,
                    replies: reply.len(),
                };
                let is_complete = reply.len() == events;
                for waiter in waiters {
                    let codes = reply.get(waiter.first..waiter.first + waiter.count);
                    let verdicts = codes.filter(|_| is_complete).and_then(decode_verdicts);
                    let applied = verdicts.map(Applied::Verdicts);
                    waiter
                        .reply_sender
                        .reply_applied(applied.ok_or_else(|| malformed.clone()));
                }
            }
        }
    }

    /// Reports that the entry is durable but its reply is unavailable. Submissions that need the reply get `error`.
    pub(crate) fn reply_pending(self, error: &RouteError) {
        match self {
            Self::Single(reply_sender) => reply_sender.reject(error),
            Self::Events { waiters, .. } => {
                for waiter in waiters {
                    waiter.reply_sender.reply_applied(Ok(Applied::Pending));
                }
            }
        }
    }

    pub(crate) fn reject(self, error: &RouteError) {
        match self {
            Self::Single(reply_sender) => reply_sender.reject(error),
            Self::Events { waiters, .. } => {
                for waiter in waiters {
                    waiter.reply_sender.reject(error);
                }
            }
        }
    }
}

fn decode_verdicts(codes: &[u8]) -> Option<Vec<Verdict>> {
    codes.iter().map(|code| Verdict::from_code(*code)).collect()
}
