//! The threads of SQL. They give way to all others, so that ingest and reports keep their pace.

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

use crate::error::{Kind, Result, SqlError};

/// Syntax trees are cloned and dropped by recursion: the deepest that a statement's tokens can make has to fit. Only what
/// is used of it is memory.
const STACK_BYTES: usize = 256 << 20;

/// Owns the threads; they end with it.
pub(crate) struct Threads(Option<Runtime>);

/// When a statement has had its time.
#[derive(Clone, Copy)]
pub(crate) struct Deadline {
    at: Instant,
    allowed: Duration,
}

impl Threads {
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

impl Drop for Threads {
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

    /// Starts work as a task, which ends at the deadline or when the answer is dropped. A panic is an error.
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
                Some(Ok(outcome)) => outcome.unwrap_or_else(|_elapsed| Err(self.missed())),
                Some(Err(error)) => Err(Kind::Internal.error(error)),
                None => Err(Kind::Internal.error("the task is gone")),
            }
        })
    }

    /// Makes a stream in a task, one item ahead of its reader. A reader that stalls holds nothing beyond the deadline.
    pub(crate) fn pump<T: Send + 'static>(
        self,
        runtime: &Handle,
        mut items: BoxStream<'static, Result<T>>,
    ) -> BoxStream<'static, Result<T>> {
        let (sender, mut receiver) = mpsc::channel(1);
        let pumping = async move {
            while let Some(item) = items.next().await {
                pause_for_urgent();
                if sender.send(item?).await.is_err() {
                    break;
                }
            }
            Ok(())
        };
        let end = self.spawn(runtime, pumping.boxed());
        let failure = stream::once(end).filter_map(|end| async { end.err().map(Err) });
        let items = stream::poll_fn(move |context| receiver.poll_recv(context));
        items.map(Ok).chain(failure).boxed()
    }

    /// The time until then.
    pub(crate) fn left(self) -> Duration {
        self.at.saturating_duration_since(Instant::now())
    }

    /// For work that does not wait, and so meets no timer.
    pub(crate) fn check(self) -> Result<()> {
        match Instant::now() < self.at {
            true => Ok(()),
            false => Err(self.missed()),
        }
    }

    fn missed(self) -> SqlError {
        Kind::Cancelled.error(format!(
            "the statement was not answered and read within {:?}: name sites, or narrow the time",
            self.allowed
        ))
    }
}

/// A gRPC service whose calls, and the tasks that they start, run on the threads of SQL.
#[derive(Clone)]
pub(crate) struct OnThreads<S> {
    pub(crate) runtime: Handle,
    pub(crate) service: S,
}

impl<S: NamedService> NamedService for OnThreads<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<http::Request<Body>> for OnThreads<S>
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
                _ => Ok(Status::internal("the call has failed").into_http()),
            }
        })
    }
}
