//! The errors of the client, and the causes of dropped events.

use std::{io, path::PathBuf};

/// The reason why an event is not counted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DropCause {
    /// A node dropped the event, or rejected its batch as invalid.
    #[error("the node rejected the event as {reason}{}", suffix(detail))]
    Rejected {
        /// One of the documented drop reasons, such as `bot`, or `invalid_request`.
        reason: String,
        /// The invalid field and its problem. May be empty.
        detail: String,
    },
    /// The event alone exceeds the batch size of the client or of a node.
    #[error("the event is too large: {0}")]
    TooLarge(String),
    /// The queue has reached its limit.
    #[error("the queue is full")]
    QueueFull,
    /// The event could not be written to the disk queue.
    #[error("cannot write to the disk queue: {0}")]
    WriteFailed(String),
    /// A part of the disk queue is unreadable, for example after a power failure. The reported event is empty.
    #[error("{bytes} bytes of the disk queue are damaged or missing")]
    Damaged {
        /// The size of the part, which may have held several events.
        bytes: u64,
    },
    /// The client was closed before a node acknowledged the event. If it was already sent, it may still be counted.
    #[error("the client was closed before the event was acknowledged")]
    Closed,
}

/// Some events were not acknowledged in time.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("some events were not acknowledged in time{}", suffix(last_error.as_deref().unwrap_or_default()))]
#[non_exhaustive]
pub struct FlushError {
    /// The most recent failure since the last acknowledgement, such as a refused connection or a wrong key.
    pub last_error: Option<String>,
}

/// The client cannot work with its settings.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SetupError {
    /// A setting has an invalid value.
    #[error("{name} {problem}")]
    Invalid {
        /// The setting.
        name: &'static str,
        /// A description of the problem.
        problem: String,
    },
    /// The disk queue cannot be opened.
    #[error("cannot open the disk queue in {}: {source}", directory.display())]
    DiskQueue {
        /// The queue's directory.
        directory: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The background thread cannot be started.
    #[error("cannot start the client's thread: {0}")]
    Thread(#[source] io::Error),
}

impl SetupError {
    pub(crate) fn invalid(name: &'static str, problem: impl Into<String>) -> Self {
        let problem = problem.into();
        Self::Invalid { name, problem }
    }
}

fn suffix(detail: &str) -> String {
    match detail {
        "" => String::new(),
        detail => format!(": {detail}"),
    }
}
