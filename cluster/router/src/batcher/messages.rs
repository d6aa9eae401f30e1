//! The messages that a batcher handles.

use std::sync::Arc;

use actix::Message;
use tokio::sync::oneshot;

use crate::ReplicatedLog;

/// Reports that the inbox has submissions.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Collect;

/// Completes once the actor is running.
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

/// Stops the batcher immediately. Remaining submissions get an error when they are dropped.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Stop;
