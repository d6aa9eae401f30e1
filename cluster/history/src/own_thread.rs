//! Runs the encoding of archive objects, which takes much memory for a short time.

use std::{panic::resume_unwind, thread};

use ringtail_runtime::{BlockingTask, spawn_blocking};

/// Runs blocking work on a new thread, whose exit returns the work's memory.
///
/// The allocator keeps freed memory in the heap of its thread. The threads of the blocking pool take turns, so each of
/// them would end up holding as much as the largest job.
pub(crate) fn spawn_on_own_thread<R: Send + 'static>(
    work: impl FnOnce() -> R + Send + 'static,
) -> BlockingTask<R> {
    spawn_blocking(|| {
        let joined = thread::spawn(work).join();
        joined.unwrap_or_else(|panic| resume_unwind(panic))
    })
}
