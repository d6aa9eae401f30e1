//! A faulty log that acknowledges entries that only the leader has.

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use ringtail_proto::UnixMillis;
use ringtail_router::{Proposed, RaftLog, ReplicatedLog, RouteError};

pub(super) struct AckBeforeQuorum(pub(super) RaftLog);

impl ReplicatedLog for AckBeforeQuorum {
    fn propose(&self, entry: Bytes) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        let proposed = self.0.propose(entry);
        async move { Ok(Box::new(UnreplicatedEntry(proposed.await?)) as Box<dyn Proposed>) }.boxed()
    }

    fn leader_time(&self) -> UnixMillis {
        self.0.leader_time()
    }
}

struct UnreplicatedEntry(Box<dyn Proposed>);

impl Proposed for UnreplicatedEntry {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        async { Ok(()) }.boxed()
    }

    fn applied(mut self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>> {
        async move {
            self.0.committed().await?;
            self.0.applied().await
        }
        .boxed()
    }
}
