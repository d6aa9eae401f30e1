//! The abstraction of a partition's replicated log.

use std::sync::Arc;

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use ringtail_proto::{ErrorKind, GroupId, UnixMillis};
use ringtail_raft::{Group, LogPosition, RaftError};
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

/// Rejects the entries of sites that have left a group. Errors are descriptions.
pub trait EntryFence: Send + Sync + 'static {
    /// Checks an entry before it is proposed.
    ///
    /// # Errors
    /// Fails if one of its sites has left.
    fn check(&self, entry: &[u8]) -> Result<(), String>;

    /// Checks an entry after its commit. An error means that only a part of it may be applied.
    fn confirm<'a>(
        &'a self,
        entry: &'a [u8],
        committed: LogPosition,
    ) -> BoxFuture<'a, Result<(), String>>;
}

/// A Raft group as the router's log.
pub struct RaftLog {
    fence: Option<Arc<dyn EntryFence>>,
    group: Group,
    leader_time: Arc<dyn Fn() -> UnixMillis + Send + Sync>,
}

impl RaftLog {
    /// Wraps a group. `leader_time` implements [`ReplicatedLog::leader_time`].
    #[must_use]
    pub fn new(group: Group, leader_time: Arc<dyn Fn() -> UnixMillis + Send + Sync>) -> Self {
        Self {
            fence: None,
            group,
            leader_time,
        }
    }

    /// Adds the fence that a group needs if it can split.
    #[must_use]
    pub fn with_fence(self, fence: Arc<dyn EntryFence>) -> Self {
        Self {
            fence: Some(fence),
            ..self
        }
    }
}

impl ReplicatedLog for RaftLog {
    fn propose(&self, entry: Bytes) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        let (group, trace) = (self.group.clone(), TraceParent::current());
        let fenced = self.fence.clone().map(|fence| (fence, entry.clone()));
        async move {
            if let Some((fence, entry)) = &fenced {
                fence
                    .check(entry)
                    .map_err(|message| RouteError::Unavailable {
                        group: group.id(),
                        message,
                    })?;
            }
            match group.propose_traced(entry, trace).await {
                Ok(proposal) => {
                    let proposed = RaftProposed {
                        group: group.id(),
                        proposal,
                        fenced,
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
    fenced: Option<(Arc<dyn EntryFence>, Bytes)>,
}

impl Proposed for RaftProposed {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        let group = self.group;
        async move {
            let position = self
                .proposal
                .committed()
                .await
                .map_err(|error| route_error(group, &error))?;
            match self.fenced.take() {
                Some((fence, entry)) => fence
                    .confirm(&entry, position)
                    .await
                    .map_err(|message| RouteError::InDoubt { group, message }),
                None => Ok(()),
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
