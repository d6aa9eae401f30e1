//! The two responses to a submission: committed and applied.

use bytes::Bytes;
use ringtail_proto::GroupId;
use ringtail_runtime::{
    boxed, stage_span,
    trace::{self, TraceParent},
};
use tokio::sync::oneshot;
use tracing::Span;

use crate::{Applied, Durability, RouteError, budget::BudgetPermit};

/// A handle to submitted events.
#[derive(Debug)]
pub struct Submission {
    responses: ReplyReceiver<Applied>,
}

impl Submission {
    /// Waits until a quorum or a spool has the events on disk. After that they are never lost.
    ///
    /// # Errors
    ///
    /// Fails if the events are not known to be durable; see [`RouteError::may_commit`].
    #[boxed]
    pub async fn committed(&mut self) -> Result<Durability, RouteError> {
        self.responses.committed().await
    }

    /// Waits until the events are applied or spooled, and returns their verdicts in order if they are known.
    ///
    /// # Errors
    ///
    /// Fails if the events were rejected or the outcome is unknown; see [`RouteError::may_commit`].
    #[boxed]
    pub async fn applied(self) -> Result<Applied, RouteError> {
        self.responses.applied().await
    }
}

/// A handle to a submitted command.
#[derive(Debug)]
pub struct CommandSubmission {
    responses: ReplyReceiver<Bytes>,
}

impl CommandSubmission {
    /// Waits until a quorum has the command on disk.
    ///
    /// # Errors
    ///
    /// See [`Submission::committed`].
    #[boxed]
    pub async fn committed(&mut self) -> Result<(), RouteError> {
        self.responses.committed().await.map(drop)
    }

    /// Waits until the command is applied, and returns the reply from apply.
    ///
    /// # Errors
    ///
    /// See [`Submission::applied`].
    #[boxed]
    pub async fn applied(self) -> Result<Bytes, RouteError> {
        self.responses.applied().await
    }
}

/// A handle to a submitted entry from another node or from the spool.
#[derive(Debug)]
pub struct EntrySubmission {
    responses: ReplyReceiver<Bytes>,
}

impl EntrySubmission {
    /// Waits until a quorum has the entry on disk.
    ///
    /// # Errors
    ///
    /// See [`Submission::committed`].
    #[boxed]
    pub async fn committed(&mut self) -> Result<(), RouteError> {
        self.responses.committed().await.map(drop)
    }

    /// Returns the reply from apply: a verdict code for each event, or the response to a command.
    ///
    /// # Errors
    ///
    /// See [`Submission::applied`].
    #[boxed]
    pub async fn applied(self) -> Result<Bytes, RouteError> {
        self.responses.applied().await
    }
}

#[derive(Debug)]
struct ReplyReceiver<T> {
    group: GroupId,
    committed: oneshot::Receiver<Result<Durability, RouteError>>,
    applied: oneshot::Receiver<Result<T, RouteError>>,
    /// The cached commit result, for repeated calls.
    commit_result: Option<Result<Durability, RouteError>>,
}

impl<T> ReplyReceiver<T> {
    async fn committed(&mut self) -> Result<Durability, RouteError> {
        if let Some(response) = &self.commit_result {
            return response.clone();
        }
        let response = match (&mut self.committed).await {
            Ok(response) => response,
            Err(_) => Err(self.lost()),
        };
        self.commit_result = Some(response.clone());
        response
    }

    async fn applied(self) -> Result<T, RouteError> {
        let lost = self.lost();
        self.applied.await.unwrap_or(Err(lost))
    }

    /// Returns the error for a closed channel. A `ReplySender` replies when it is dropped, so this can happen only
    /// while the process is torn down.
    fn lost(&self) -> RouteError {
        RouteError::InDoubt {
            group: self.group,
            message: "the response was lost".to_owned(),
        }
    }
}

/// The sending side of a submission. It always replies: if it is dropped early, it sends an error that shows whether
/// the entry may have been written.
pub(crate) struct ReplySender<T> {
    group: GroupId,
    committed: Option<oneshot::Sender<Result<Durability, RouteError>>>,
    applied: Option<oneshot::Sender<Result<T, RouteError>>>,
    is_proposed: bool,
    budget_permit: Option<BudgetPermit>,
    /// The `route` span, which lasts until the submission is durable or rejected.
    span: Span,
}

impl ReplySender<Applied> {
    pub(crate) fn for_events(group: GroupId, budget_permit: BudgetPermit) -> (Self, Submission) {
        let (reply_sender, responses) =
            reply_channel(group, budget_permit, &TraceParent::current());
        (reply_sender, Submission { responses })
    }

    /// Completes a submission without events, which needs no entry.
    pub(crate) fn reply_empty(mut self) {
        self.reply_committed(Ok(Durability::Quorum));
        self.send_applied(Ok(Applied::Verdicts(Vec::new())));
    }
}

impl ReplySender<Bytes> {
    pub(crate) fn for_entry(
        group: GroupId,
        budget_permit: BudgetPermit,
        trace: &TraceParent,
    ) -> (Self, EntrySubmission) {
        let (reply_sender, responses) = reply_channel(group, budget_permit, trace);
        (reply_sender, EntrySubmission { responses })
    }

    pub(crate) fn for_command(
        group: GroupId,
        budget_permit: BudgetPermit,
    ) -> (Self, CommandSubmission) {
        let (reply_sender, responses) =
            reply_channel(group, budget_permit, &TraceParent::current());
        (reply_sender, CommandSubmission { responses })
    }
}

fn reply_channel<T>(
    group: GroupId,
    budget_permit: BudgetPermit,
    trace: &TraceParent,
) -> (ReplySender<T>, ReplyReceiver<T>) {
    let (committed_sender, committed) = oneshot::channel();
    let (applied_sender, applied) = oneshot::channel();
    let reply_sender = ReplySender {
        group,
        committed: Some(committed_sender),
        applied: Some(applied_sender),
        is_proposed: false,
        budget_permit: Some(budget_permit),
        span: stage_span!(
            trace,
            "route",
            group = group.0,
            durability = tracing::field::Empty
        ),
    };
    (
        reply_sender,
        ReplyReceiver {
            group,
            committed,
            applied,
            commit_result: None,
        },
    )
}

impl<T> ReplySender<T> {
    /// Records that the entry may be written from now on, even if this sender is dropped.
    pub(crate) fn mark_proposed(&mut self) {
        self.is_proposed = true;
    }

    /// Returns the position below the `route` span. It is not sampled once the submission is durable.
    pub(crate) fn trace(&self) -> TraceParent {
        TraceParent::of(&self.span)
    }

    pub(crate) fn reply_committed(&mut self, response: Result<Durability, RouteError>) {
        if let Some(sender) = self.committed.take() {
            let span = std::mem::replace(&mut self.span, Span::none());
            match &response {
                Ok(durability) => {
                    span.record("durability", tracing::field::debug(durability));
                }
                Err(error) => trace::record_error(&span, error.kind().name()),
            }
            // The submitter may be gone; the events are processed anyway.
            drop(sender.send(response));
        }
    }

    pub(crate) fn reply_applied(mut self, response: Result<T, RouteError>) {
        self.send_applied(response);
    }

    pub(crate) fn reject(mut self, error: &RouteError) {
        self.reply_committed(Err(error.clone()));
        self.send_applied(Err(error.clone()));
    }

    fn send_applied(&mut self, response: Result<T, RouteError>) {
        // Release the budget first, because the receiver may submit again at once.
        self.budget_permit = None;
        if let Some(sender) = self.applied.take() {
            drop(sender.send(response));
        }
    }
}

impl<T> Drop for ReplySender<T> {
    fn drop(&mut self) {
        if self.committed.is_none() && self.applied.is_none() {
            return;
        }
        let error = if self.is_proposed {
            RouteError::InDoubt {
                group: self.group,
                message: "the node stopped before the response arrived".to_owned(),
            }
        } else {
            RouteError::Stopping
        };
        self.reply_committed(Err(error.clone()));
        self.send_applied(Err(error));
    }
}
