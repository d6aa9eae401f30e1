//! Runtime support for all other crates: the [`Clock`], the [`JobRunner`], retry delays, and the threads for blocking
//! work.
//!
//! Blocking work goes through this crate so that the simulator can run it inline, where virtual time cannot overtake
//! it.

mod backoff;
mod breaker;
mod clock;
mod job_clock;
mod jobs;
mod priority;
mod steady_clock;
pub mod trace;

use std::{
    any::Any,
    cell::Cell,
    marker::PhantomData,
    pin::Pin,
    sync::OnceLock,
    task::{Context, Poll, ready},
};

use rustix::process::{getpid, getpriority_process, setpriority_process};
use tokio::{
    runtime::{Builder, Runtime},
    task::{JoinError, JoinHandle},
};

/// Makes an async function return a boxed future.
///
/// The body of an async function, and of everything it awaits, is compiled in every crate that awaits it. A boxed
/// future is compiled only once, in its own crate, so functions called from other crates use this macro.
pub use async_recursion::async_recursion as boxed;
pub use backoff::Backoff;
pub use breaker::Breaker;
pub use clock::{Clock, FixedClock, SystemClock};
pub use job_clock::{AdjustableClock, JobTimer};
pub use jobs::{JobRunner, ticker};
pub use priority::{pause_for_urgent, processor_time, run_urgent};
pub use steady_clock::SteadyClock;

/// The nice increment of background threads. It gives them about a tenth of the normal scheduler weight.
const NICENESS: i32 = 10;
/// The maximum number of concurrent background jobs of all kinds.
const BACKGROUND_THREADS_MAX: usize = 4;

thread_local! {
    static IS_INLINE: Cell<bool> = const { Cell::new(false) };
}

/// Makes blocking work that is spawned from this thread also run on it. Simulators use this: their runtimes are
/// single-threaded, and a seed must reproduce the order of all steps.
pub fn block_inline_on_this_thread() {
    IS_INLINE.set(true);
}

/// Runs blocking work on the blocking thread pool. The work runs to completion even if the returned future is dropped.
pub fn spawn_blocking<F, R>(work: F) -> BlockingTask<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    BlockingTask::new(spawn_boxed(boxed_work(work)))
}

/// A future that resolves to the result of blocking work, or to an error if the work panicked.
#[derive(Debug)]
pub struct BlockingTask<R> {
    task: JoinHandle<AnyOutput>,
    output: PhantomData<fn() -> R>,
}

impl<R> BlockingTask<R> {
    fn new(task: JoinHandle<AnyOutput>) -> Self {
        Self {
            task,
            output: PhantomData,
        }
    }
}

impl<R: 'static> Future for BlockingTask<R> {
    type Output = Result<R, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let output = ready!(Pin::new(&mut self.task).poll(context));
        Poll::Ready(output.map(|output| *output.downcast().expect("the work returns this type")))
    }
}

/// Type-erased, so that tokio's task code is compiled once instead of once per result type.
type AnyOutput = Box<dyn Any + Send>;
type Work = Box<dyn FnOnce() -> AnyOutput + Send>;

fn boxed_work<F, R>(work: F) -> Work
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    Box::new(|| Box::new(work()))
}

fn spawn_boxed(work: Work) -> JoinHandle<AnyOutput> {
    if IS_INLINE.get() {
        tokio::spawn(async move { work() })
    } else {
        tokio::task::spawn_blocking(work)
    }
}

/// Runs a long computation on a low-priority thread. Latency-sensitive work must not depend on it, so no lock may be
/// held while it runs.
pub fn spawn_background<F, R>(work: F) -> BlockingTask<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    let work = boxed_work(work);
    BlockingTask::new(if IS_INLINE.get() {
        spawn_boxed(work)
    } else {
        background().spawn_blocking(work)
    })
}

/// Runs work on a low-priority thread and blocks until it is done. Threads that the work starts inherit the priority.
pub fn run_in_background<R: Send>(work: impl FnOnce() -> R + Send) -> R {
    let done = std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            lower_thread_priority();
            work()
        });
        thread.join()
    });
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Lowers the scheduling priority. On Linux this affects only the calling thread. If the system does not allow it, the
/// thread keeps its normal priority.
pub fn lower_thread_priority() {
    // Start from the main thread's niceness, because a new thread inherits that of its creator, which may already be
    // raised.
    if let Ok(base_niceness) = getpriority_process(Some(getpid())) {
        let _ = setpriority_process(None, base_niceness + NICENESS);
    }
}

/// Returns a runtime used only for its thread pool. Other pools cannot be deprioritized temporarily, because the system
/// does not let a thread raise its priority again.
fn background() -> &'static Runtime {
    static BACKGROUND: OnceLock<Runtime> = OnceLock::new();
    BACKGROUND.get_or_init(|| {
        Builder::new_current_thread()
            .thread_name("background")
            .max_blocking_threads(BACKGROUND_THREADS_MAX)
            .on_thread_start(lower_thread_priority)
            .build()
            .expect("a runtime without drivers needs no system resources")
    })
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    fn run<R: Send + 'static>(
        is_inline: bool,
        work: impl AsyncFnOnce() -> R + Send + 'static,
    ) -> R {
        let runs = move || {
            if is_inline {
                block_inline_on_this_thread();
            }
            let runtime = Builder::new_current_thread().build();
            runtime.expect("a runtime").block_on(work())
        };
        thread::spawn(runs)
            .join()
            .expect("the thread does not panic")
    }

    #[test]
    fn work_runs_inline_only_when_enabled() {
        for is_inline in [true, false] {
            let workers = run(is_inline, async || {
                let here = thread::current().id();
                let blocking = spawn_blocking(|| thread::current().id()).await;
                let background = spawn_background(|| thread::current().id()).await;
                [blocking, background]
                    .map(|worker| worker.expect("the thread does not panic") == here)
            });
            assert_eq!(workers, [is_inline; 2]);
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn only_background_work_has_lower_priority() {
        let niceness = || getpriority_process(None).expect("the priority is readable");
        let base_niceness = niceness();
        let background = run(false, async move || spawn_background(niceness).await);
        assert_eq!(
            background.expect("the thread does not panic"),
            (base_niceness + NICENESS).min(19)
        );
        assert_eq!(
            run_in_background(niceness),
            (base_niceness + NICENESS).min(19)
        );
        let nested = run_in_background(|| run_in_background(niceness));
        assert_eq!(nested, (base_niceness + NICENESS).min(19));
        assert_eq!(niceness(), base_niceness);
    }
}
