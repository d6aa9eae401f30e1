//! The abstraction of a partition's replicated log.

use std::sync::Arc;

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use ringtail_proto::{ErrorKind, GroupId, UnixMillis};
use ringtail_raft::{Group, RaftError};
use ringtail_runtime::trace::TraceParent;

use crate::RouteError;

/// One group's log as the router sees it.
pub trait ReplicatedLog: Send + Sync + 'static {
    /// Waits for capacity and enqueues an entry. The router awaits this before it proposes the next entry, so entries
    /// commit in call order.
    ///
    /// An error means that nothing was written.
    fn propose(&self, entry: Bytes) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>>;

    /// Returns the lowest leader timestamp that a new entry may have, which is normally the highest one applied.
    fn leader_time(&self) -> UnixMillis;
}

/// An entry that has been proposed.
pub trait Proposed: Send {
    /// Completes once a quorum has the entry on disk. It is called once, before [`Self::applied`].
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>>;

    /// Completes with the reply from apply once this node has applied the entry.
    fn applied(self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>>;
}

/// A Raft group as the router's log.
pub struct RaftLog {
    group: Group,
    leader_time: Arc<dyn Fn() -> UnixMillis + Send + Sync>,
}

impl RaftLog {
    /// Wraps a group. `leader_time` implements [`ReplicatedLog::leader_time`].
    #[must_use]
    pub fn new(group: Group, leader_time: Arc<dyn Fn() -> UnixMillis + Send + Sync>) -> Self {
        Self { group, leader_time }
    }
}

impl ReplicatedLog for RaftLog {
    fn propose(&self, entry: Bytes) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        let (group, trace) = (self.group.clone(), TraceParent::current());
        async move {
            match group.propose_traced(entry, trace).await {
                Ok(proposal) => {
                    let proposed = RaftProposed {
                        group: group.id(),
                        proposal,
                    };
                    Ok(Box::new(proposed) as Box<dyn Proposed>)
                }
                Err(error) => Err(route_error(group.id(), &error)),
            }
        }
        .boxed()
    }

    fn leader_time(&self) -> UnixMillis {
        (self.leader_time)()
    }
}

struct RaftProposed {
    group: GroupId,
    proposal: ringtail_raft::Proposal,
}

impl Proposed for RaftProposed {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        let group = self.group;
        async move {
            match self.proposal.committed().await {
                Ok(_) => Ok(()),
                Err(error) => Err(route_error(group, &error)),
            }
        }
        .boxed()
    }

    fn applied(self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>> {
        async move {
            match self.proposal.applied().await {
                Ok(applied) => Ok(applied.reply),
                Err(error) => Err(route_error(self.group, &error)),
            }
        }
        .boxed()
    }
}

fn route_error(group: GroupId, error: &RaftError) -> RouteError {
    if let RaftError::NotLeader { leader, .. } = error {
        let leader = *leader;
        return RouteError::NotLeader { group, leader };
    }
    let message = error.to_string();
    if error.may_commit() {
        return RouteError::InDoubt { group, message };
    }
    match error.kind() {
        ErrorKind::StorageFull => RouteError::StorageFull,
        ErrorKind::Unavailable => RouteError::Unavailable { group, message },
        _ => RouteError::Rejected { group, message },
    }
}
