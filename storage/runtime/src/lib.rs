//! Runtime support for all other crates: the [`Clock`], the [`JobRunner`], retry delays, and the threads for blocking work.
//!
//! Blocking work goes through this crate so that the simulator can run it inline, where virtual time cannot overtake it.

mod backoff;
mod breaker;
mod clock;
mod jobs;
mod urgent;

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

/// Makes an async function answer with a boxed future.
///
/// The body of an async function is compiled by every crate that awaits it, together with all that it awaits itself.
/// Behind a box it is compiled once, by its own crate; so what other crates call has one.
pub use async_recursion::async_recursion as boxed;
pub use backoff::Backoff;
pub use breaker::Breaker;
pub use clock::{Clock, FixedClock, SystemClock};
pub use jobs::{JobRunner, ticker};
pub use urgent::{pause_for_urgent, urgently};

/// How much less than others background work counts for the system's scheduler: about a tenth.
const NICENESS: i32 = 10;
/// Background work at once, of all kinds.
const BACKGROUND_THREADS_MAX: usize = 4;

thread_local! {
    static IS_INLINE: Cell<bool> = const { Cell::new(false) };
}

/// From now on work that blocks, and is started on this thread, runs on it as well. For simulators: their runtimes have
/// this one thread, and the order of their steps is part of what a seed repeats.
pub fn block_inline_on_this_thread() {
    IS_INLINE.set(true);
}

/// Runs work that blocks away from the tasks, on a thread for such work. It runs to its end, whoever waits for it.
pub fn spawn_blocking<F, R>(work: F) -> Outcome<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    Outcome::of(spawn_boxed(boxed_work(work)))
}

/// What the work answers, or that it panicked.
#[derive(Debug)]
pub struct Outcome<R> {
    task: JoinHandle<Answer>,
    answers: PhantomData<fn() -> R>,
}

impl<R> Outcome<R> {
    fn of(task: JoinHandle<Answer>) -> Self {
        Self {
            task,
            answers: PhantomData,
        }
    }
}

impl<R: 'static> Future for Outcome<R> {
    type Output = Result<R, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let answer = ready!(Pin::new(&mut self.task).poll(context));
        Poll::Ready(answer.map(|answer| *answer.downcast().expect("the work answers this type")))
    }
}

/// Without its type, so that tokio's tasks are compiled once and not for each type of answer.
type Answer = Box<dyn Any + Send>;
type Work = Box<dyn FnOnce() -> Answer + Send>;

fn boxed_work<F, R>(work: F) -> Work
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    Box::new(|| Box::new(work()))
}

fn spawn_boxed(work: Work) -> JoinHandle<Answer> {
    match IS_INLINE.get() {
        true => tokio::spawn(async move { work() }),
        false => tokio::task::spawn_blocking(work),
    }
}

/// Runs long computations on threads that give way to all others. Nothing that somebody waits for may wait for it: no lock
/// is to be held meanwhile.
pub fn spawn_background<F, R>(work: F) -> Outcome<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    let work = boxed_work(work);
    Outcome::of(match IS_INLINE.get() {
        true => spawn_boxed(work),
        false => background().spawn_blocking(work),
    })
}

/// Blocks until work is done on a thread that gives way to all others, as do the threads that it starts.
pub fn run_in_background<R: Send>(work: impl FnOnce() -> R + Send) -> R {
    let done = std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            give_way();
            work()
        });
        thread.join()
    });
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// On Linux this is about the calling thread alone. A system that does not allow it runs the thread like all others.
pub fn give_way() {
    // From that of the first thread: a new one inherits the niceness of its maker, who may have given way already.
    if let Ok(usual) = getpriority_process(Some(getpid())) {
        let _ = setpriority_process(None, usual + NICENESS);
    }
}

/// A runtime for its threads alone: those of others cannot become nicer for a while, the system lets none go back.
fn background() -> &'static Runtime {
    static BACKGROUND: OnceLock<Runtime> = OnceLock::new();
    BACKGROUND.get_or_init(|| {
        Builder::new_current_thread()
            .thread_name("background")
            .max_blocking_threads(BACKGROUND_THREADS_MAX)
            .on_thread_start(give_way)
            .build()
            .expect("without drivers it asks the system for nothing")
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
        thread::spawn(runs).join().expect("it ends")
    }

    #[test]
    fn only_where_it_was_asked_for_work_stays_on_the_thread() {
        for is_inline in [true, false] {
            let workers = run(is_inline, async || {
                let here = thread::current().id();
                let blocking = spawn_blocking(|| thread::current().id()).await;
                let background = spawn_background(|| thread::current().id()).await;
                [blocking, background].map(|worker| worker.expect("it ends") == here)
            });
            assert_eq!(workers, [is_inline; 2]);
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn background_work_gives_way_and_nothing_else_does() {
        let niceness = || getpriority_process(None).expect("it can be asked");
        let usual = niceness();
        let background = run(false, async move || spawn_background(niceness).await);
        assert_eq!(background.expect("it ends"), (usual + NICENESS).min(19));
        assert_eq!(run_in_background(niceness), (usual + NICENESS).min(19));
        let nested = run_in_background(|| run_in_background(niceness));
        assert_eq!(nested, (usual + NICENESS).min(19));
        assert_eq!(niceness(), usual);
    }
}
