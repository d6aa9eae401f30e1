//! A faulty log that acknowledges entries before proposing them.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use ringtail_proto::UnixMillis;
use ringtail_router::{Proposed, RaftLog, ReplicatedLog, RouteError};
use tokio::{task::JoinHandle, time::sleep};

/// The delay before an acknowledged entry is written. It exceeds the time that an acknowledgement takes on a busy
/// machine.
const WRITE_DELAY: Duration = Duration::from_millis(500);

pub(super) struct AckBeforeWrite(Arc<RaftLog>);

impl AckBeforeWrite {
    pub(super) fn new(log: RaftLog) -> Self {
        Self(Arc::new(log))
    }
}

impl ReplicatedLog for AckBeforeWrite {
    fn propose(&self, entry: Bytes) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        let log = Arc::clone(&self.0);
        let written = tokio::spawn(async move {
            sleep(WRITE_DELAY).await;
            log.propose(entry).await
        });
        async move { Ok(Box::new(UnwrittenEntry(written)) as Box<dyn Proposed>) }.boxed()
    }

    fn leader_time(&self) -> UnixMillis {
        self.0.leader_time()
    }
}

struct UnwrittenEntry(JoinHandle<Result<Box<dyn Proposed>, RouteError>>);

impl Proposed for UnwrittenEntry {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        async { Ok(()) }.boxed()
    }

    fn applied(self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>> {
        async move {
            let written = self.0.await.map_err(|_| RouteError::Stopping)?;
            written?.applied().await
        }
        .boxed()
    }
}
