//! The SQL threads. They have the lowest priority, so that they do not slow down ingest and reports.

use std::{
    convert::Infallible,
    io,
    task::{Context, Poll},
    time::Duration,
};

use futures::{
    FutureExt as _, StreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use ringtail_runtime::{lower_thread_priority, pause_for_urgent};
use tokio::{
    runtime::{Builder, Handle, Runtime},
    sync::mpsc,
    task::JoinSet,
    time::{Instant, timeout_at},
};
use tonic::{
    Status,
    body::Body,
    codegen::{Service, http},
    server::NamedService,
};

use crate::error::{Result, SqlError, SqlErrorKind};

/// Syntax trees are cloned and dropped recursively, so the stack must fit the deepest tree that the token limit allows.
/// Only the used part occupies memory.
const STACK_BYTES: usize = 256 << 20;

/// Owns the SQL runtime and shuts it down on drop.
pub(crate) struct SqlThreads(Option<Runtime>);

/// The time at which a statement times out.
#[derive(Clone, Copy)]
pub(crate) struct Deadline {
    at: Instant,
    allowed: Duration,
}

impl SqlThreads {
    pub(crate) fn start(threads: usize) -> io::Result<(Self, Handle)> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(threads)
            .thread_name("sql")
            .thread_stack_size(STACK_BYTES)
            .on_thread_start(lower_thread_priority)
            .enable_all()
            .build()?;
        let handle = runtime.handle().clone();
        Ok((Self(Some(runtime)), handle))
    }
}

impl Drop for SqlThreads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

impl Deadline {
    pub(crate) fn after(allowed: Duration) -> Self {
        Self {
            at: Instant::now() + allowed,
            allowed,
        }
    }

    /// Spawns `work` as a task that ends at the deadline or when the returned future is dropped. A panic becomes an
    /// error.
    pub(crate) fn spawn<T: Send + 'static>(
        self,
        runtime: &Handle,
        work: BoxFuture<'static, Result<T>>,
    ) -> BoxFuture<'static, Result<T>> {
        let mut task = JoinSet::new();
        let limited = async move { timeout_at(self.at, work).await };
        task.spawn_on(limited, runtime);
        Box::pin(async move {
            match task.join_next().await {
                Some(Ok(outcome)) => outcome.unwrap_or_else(|_elapsed| Err(self.timeout_error())),
                Some(Err(error)) => Err(SqlErrorKind::Internal.error(error)),
                None => Err(SqlErrorKind::Internal.error("the task ended without a result")),
            }
        })
    }

    /// Drives a stream in a task, one item ahead of its reader. A stalled reader holds no resources beyond the
    /// deadline.
    pub(crate) fn spawn_stream<T: Send + 'static>(
        self,
        runtime: &Handle,
        mut items: BoxStream<'static, Result<T>>,
    ) -> BoxStream<'static, Result<T>> {
        let (sender, mut receiver) = mpsc::channel(1);
        let forwarding = async move {
            while let Some(item) = items.next().await {
                pause_for_urgent();
                if sender.send(item?).await.is_err() {
                    break;
                }
            }
            Ok(())
        };
        let end = self.spawn(runtime, forwarding.boxed());
        let failure = stream::once(end).filter_map(|end| async { end.err().map(Err) });
        let items = stream::poll_fn(move |context| receiver.poll_recv(context));
        items.map(Ok).chain(failure).boxed()
    }

    /// Returns the time until the deadline.
    pub(crate) fn remaining(self) -> Duration {
        self.at.saturating_duration_since(Instant::now())
    }

    /// Fails if the deadline has passed. For work that never yields and so cannot be stopped by a timer.
    pub(crate) fn check(self) -> Result<()> {
        if Instant::now() < self.at {
            Ok(())
        } else {
            Err(self.timeout_error())
        }
    }

    fn timeout_error(self) -> SqlError {
        SqlErrorKind::Cancelled.error(format!(
            "the statement timed out: it must finish and its rows must be read within {:?}; filter by site or \
             narrow the time range",
            self.allowed
        ))
    }
}

/// A gRPC service whose calls, and the tasks that they spawn, run on the SQL threads.
#[derive(Clone)]
pub(crate) struct OnSqlThreads<S> {
    pub(crate) runtime: Handle,
    pub(crate) service: S,
}

impl<S: NamedService> NamedService for OnSqlThreads<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<http::Request<Body>> for OnSqlThreads<S>
where
    S: Service<http::Request<Body>, Response = http::Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    type Response = S::Response;
    type Error = Infallible;
    type Future = BoxFuture<'static, std::result::Result<S::Response, Infallible>>;

    fn poll_ready(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<std::result::Result<(), Infallible>> {
        self.service.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let mut task = JoinSet::new();
        task.spawn_on(self.service.call(request), &self.runtime);
        Box::pin(async move {
            match task.join_next().await {
                Some(Ok(response)) => response,
                _ => Ok(Status::internal("the call failed").into_http()),
            }
        })
    }
}
