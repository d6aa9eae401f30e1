//! A stream of entries to one peer, which matches responses to the entries that were sent.

use bytes::Bytes;
use hashbrown::HashMap;
use parking_lot::Mutex;
use ringtail_proto::{
    ErrorKind, GroupId, NodeId,
    wire::peer::{ForwardReply, ForwardRequest, Refused, forward_reply::Answer},
};
use tokio::sync::{mpsc, oneshot};

use crate::RouteError;

/// One stream of entries to one peer.
pub(crate) struct ForwardStream {
    requests: mpsc::Sender<ForwardRequest>,
    /// The waiters by sequence number, or `None` once the stream is lost.
    waiting: Mutex<Option<HashMap<u64, Waiter>>>,
}

struct Waiter {
    group: GroupId,
    committed: Option<oneshot::Sender<Result<(), RouteError>>>,
    applied: oneshot::Sender<Result<Bytes, RouteError>>,
}

/// The responses to one entry.
pub(crate) struct ResponseReceivers {
    pub(crate) committed: oneshot::Receiver<Result<(), RouteError>>,
    pub(crate) applied: oneshot::Receiver<Result<Bytes, RouteError>>,
}

impl ForwardStream {
    pub(crate) fn new(requests: mpsc::Sender<ForwardRequest>) -> Self {
        Self {
            requests,
            waiting: Mutex::new(Some(HashMap::new())),
        }
    }

    pub(crate) fn is_lost(&self) -> bool {
        self.waiting.lock().is_none()
    }

    /// Registers a waiter for an entry's responses. Returns `None` if the stream is lost.
    pub(crate) fn register(&self, sequence: u64, group: GroupId) -> Option<ResponseReceivers> {
        let (committed_sender, committed) = oneshot::channel();
        let (applied_sender, applied) = oneshot::channel();
        let waiter = Waiter {
            group,
            committed: Some(committed_sender),
            applied: applied_sender,
        };
        self.waiting.lock().as_mut()?.insert(sequence, waiter);
        Some(ResponseReceivers { committed, applied })
    }

    /// Sends an entry as soon as there is capacity. Returns false if the stream is lost.
    pub(crate) async fn send(&self, request: ForwardRequest) -> bool {
        self.requests.send(request).await.is_ok()
    }

    /// Removes the waiter of an entry.
    pub(crate) fn unregister(&self, sequence: u64) {
        if let Some(waiting) = self.waiting.lock().as_mut() {
            waiting.remove(&sequence);
        }
    }

    /// Delivers a reply to its waiter. Returns false if there is no waiter or the reply is empty.
    pub(crate) fn deliver(&self, reply: ForwardReply) -> bool {
        let mut waiting = self.waiting.lock();
        let Some(waiting) = waiting.as_mut() else {
            return false;
        };
        let Some(response) = reply.answer else {
            return false;
        };
        if let Answer::Committed(_) = response {
            let Some(waiter) = waiting.get_mut(&reply.sequence) else {
                return false;
            };
            waiter.commit(Ok(()));
            return true;
        }
        let Some(mut waiter) = waiting.remove(&reply.sequence) else {
            return false;
        };
        let applied = match response {
            Answer::Applied(reply) => {
                waiter.commit(Ok(()));
                Ok(reply)
            }
            Answer::Refused(rejected) => Err(waiter.rejection_error(&rejected)),
            Answer::Committed(_) => return true,
        };
        if let Err(error) = &applied {
            waiter.commit(Err(error.clone()));
        }
        // The receiver may have stopped waiting.
        drop(waiter.applied.send(applied));
        true
    }

    /// Marks the stream as lost. The outcome of all waiting entries is unknown.
    pub(crate) fn mark_lost(&self, peer: NodeId, reason: &str) {
        let Some(waiting) = self.waiting.lock().take() else {
            return;
        };
        for mut waiter in waiting.into_values() {
            let error = RouteError::InDoubt {
                group: waiter.group,
                message: format!("the connection to node {peer} was lost: {reason}"),
            };
            waiter.commit(Err(error.clone()));
            drop(waiter.applied.send(Err(error)));
        }
    }
}

impl Waiter {
    fn commit(&mut self, response: Result<(), RouteError>) {
        if let Some(sender) = self.committed.take() {
            drop(sender.send(response));
        }
    }

    /// Converts the peer's rejection to an error.
    fn rejection_error(&self, rejected: &Refused) -> RouteError {
        let group = self.group;
        let message = rejected.message.clone();
        if rejected.may_commit {
            return RouteError::InDoubt { group, message };
        }
        let is_kind = |kind: ErrorKind| rejected.kind == kind.name();
        if rejected.leader.is_some() {
            let leader = rejected.leader.map(NodeId);
            return RouteError::NotLeader { group, leader };
        }
        if is_kind(ErrorKind::StorageFull) {
            return RouteError::StorageFull;
        }
        if is_kind(ErrorKind::Unavailable) || is_kind(ErrorKind::Overloaded) {
            return RouteError::Unavailable { group, message };
        }
        RouteError::Rejected { group, message }
    }
}
