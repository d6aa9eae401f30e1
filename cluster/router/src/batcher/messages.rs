//! The messages that a batcher handles.

use std::sync::Arc;

use actix::Message;
use tokio::sync::oneshot;

use crate::{ReplicatedLog, queue::QueuedSubmission};

/// A submission.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Submit(pub(crate) QueuedSubmission);

/// Completes once the actor is running with its configured mailbox capacity.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Started;

/// Reports that the group's replica on this node was added or removed.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct SetLocal(pub(crate) Option<Arc<dyn ReplicatedLog>>);

/// Rejects new submissions and responds when all earlier ones have been processed.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Drain(pub(crate) oneshot::Sender<()>);

/// Makes the batcher check its queue. It follows the submissions already in the mailbox, so that they share an entry.
#[derive(Message)]
#[rtype(result = "()")]
pub(super) struct Wake;

/// Stops the batcher immediately. Remaining submissions get an error when they are dropped.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Stop;
