//! An in-flight command.

use bytes::Bytes;
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use ringtail_proto::{GroupId, NodeId};
use ringtail_runtime::boxed;
use tokio::sync::oneshot;

use crate::convert;
use crate::error::RaftError;
use crate::machine::LogPosition;
use crate::responder::CallbackResponder;
use crate::types::TypeConfig;

/// The result of applying a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppliedCommand {
    /// The command's position in the log.
    pub position: LogPosition,
    /// The state machine's reply.
    pub reply: Bytes,
}

/// A command that was submitted to its group. Dropping the proposal does not cancel the command.
///
/// Await the commit and then the apply, or only the apply.
#[derive(Debug)]
pub struct Proposal {
    group: GroupId,
    committed: oneshot::Receiver<Result<LogPosition, RaftError>>,
    applied: oneshot::Receiver<Result<AppliedCommand, RaftError>>,
}

type WriteResponder = CallbackResponder<ClientWriteResult<TypeConfig>>;

impl Proposal {
    /// Returns a proposal and the responder that completes it. `permits` is released when the command completes.
    pub(crate) fn new(group: GroupId, permits: impl Send + 'static) -> (Self, WriteResponder) {
        let (committed_sender, committed) = oneshot::channel();
        let (applied_sender, applied) = oneshot::channel();
        // Both callbacks need this sender, because a failure is reported to both waiters. The lock is never contended.
        let committed_sender = std::sync::Arc::new(parking_lot::Mutex::new(Some(committed_sender)));
        let failed_sender = committed_sender.clone();
        let responder = CallbackResponder::new(
            move |log_id| {
                if let Some(sender) = committed_sender.lock().take() {
                    // Sending fails only if no task is waiting for this stage.
                    let _ = sender.send(Ok(convert::position(&log_id)));
                }
            },
            move |result: ClientWriteResult<TypeConfig>| {
                let result = result
                    .map(|response| AppliedCommand {
                        position: convert::position(&response.log_id),
                        reply: response.data.0,
                    })
                    .map_err(|error| proposal_error(group, &error));
                if let (Err(error), Some(sender)) = (&result, failed_sender.lock().take()) {
                    let _ = sender.send(Err(error.clone()));
                }
                let _ = applied_sender.send(result);
                drop(permits);
            },
        );
        let proposal = Self {
            group,
            committed,
            applied,
        };
        (proposal, responder)
    }

    /// Waits until a quorum has the command on disk. The command is applied later.
    ///
    /// Call this at most once. After an error, [`RaftError::may_commit`] reports whether the command may still commit.
    #[boxed]
    pub async fn committed(&mut self) -> Result<LogPosition, RaftError> {
        let group = self.group;
        (&mut self.committed)
            .await
            .unwrap_or_else(|_| Err(stopped_error(group)))
    }

    /// Waits until the command is applied on this node, and returns the state machine's reply.
    #[boxed]
    pub async fn applied(self) -> Result<AppliedCommand, RaftError> {
        let group = self.group;
        self.applied
            .await
            .unwrap_or_else(|_| Err(stopped_error(group)))
    }
}

/// Returns the error for a proposal that a stopping group dropped. The command may be on disk on any replica.
fn stopped_error(group: GroupId) -> RaftError {
    RaftError::InDoubt {
        group,
        cause: "the group stopped".to_owned(),
    }
}

fn proposal_error(group: GroupId, error: &ClientWriteError<TypeConfig>) -> RaftError {
    match error {
        ClientWriteError::ForwardToLeader(forward) => RaftError::NotLeader {
            group,
            leader: forward.leader_id.map(NodeId),
        },
        // Discarded entries may have reached a quorum. The other two errors do not occur for commands.
        ClientWriteError::LogEntryDiscarded(_)
        | ClientWriteError::ChangeMembershipError(_)
        | ClientWriteError::PreconditionFailed(_) => RaftError::InDoubt {
            group,
            cause: error.to_string(),
        },
    }
}
