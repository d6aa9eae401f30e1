//! Throttling of large jobs while small reports need the CPUs.
//!
//! A low thread priority is not enough, because such a thread still shares caches and execution units with the other
//! threads on its core. This module uses the system clocks: it only affects timing, and a simulator never runs large
//! and small jobs concurrently.

use std::{
    cell::Cell,
    sync::{
        LazyLock,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    thread::{available_parallelism, sleep},
    time::{Duration, Instant},
};

use cpu_time::ThreadTime;

/// The minimum CPU time that a thread uses between pauses.
const TIME_SLICE: Duration = Duration::from_millis(2);
/// The ratio of pause to work. Large jobs keep a fifth of their time, so they also finish on a busy node.
const PAUSE_RATIO: u32 = 4;
const PAUSE_MAX: Duration = Duration::from_millis(100);

static URGENT: AtomicUsize = AtomicUsize::new(0);
/// The number of physical cores, assuming two logical CPUs per core.
static CORES: LazyLock<usize> =
    LazyLock::new(|| available_parallelism().map_or(1, |it| it.get().div_ceil(2)));

thread_local! {
    /// The start of this thread's time slice and its CPU time at that point. `None` while throttling is inactive.
    static SLICE_START: Cell<Option<(Instant, Duration)>> = const { Cell::new(None) };
}

/// Runs a small, latency-sensitive job.
pub fn run_urgent<R>(work: impl FnOnce() -> R) -> R {
    struct Running;
    impl Drop for Running {
        fn drop(&mut self) {
            URGENT.fetch_sub(1, Relaxed);
        }
    }
    URGENT.fetch_add(1, Relaxed);
    let _running = Running;
    work()
}

/// Sleeps if urgent work occupies all cores and this thread has used up its time slice. Large jobs call this between
/// steps, without holding locks that others need.
pub fn pause_for_urgent() {
    if let Some(pause) = due_pause() {
        sleep(pause);
    }
}

fn due_pause() -> Option<Duration> {
    if URGENT.load(Relaxed) < *CORES {
        SLICE_START.set(None);
        return None;
    }
    let slice_start = SLICE_START.get();
    // This clock needs no system call.
    if slice_start.is_some_and(|(at, _)| at.elapsed() < TIME_SLICE) {
        return None;
    }
    let used = processor_time();
    let before = slice_start.map_or(used, |(_, before)| before);
    let worked = used.saturating_sub(before);
    let is_due = worked >= TIME_SLICE;
    SLICE_START.set(Some((Instant::now(), if is_due { used } else { before })));
    is_due.then(|| PAUSE_MAX.min(PAUSE_RATIO * worked))
}

/// Returns the CPU time that the calling thread has used.
#[must_use]
pub fn processor_time() -> Duration {
    ThreadTime::try_now().map_or(Duration::ZERO, |time| time.as_duration())
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    /// Returns the pause that is due immediately, after sleeping and after working, while `urgent` urgent jobs run.
    fn pauses_with_urgent_jobs(urgent: usize) -> [Option<Duration>; 3] {
        if urgent > 0 {
            return run_urgent(|| pauses_with_urgent_jobs(urgent - 1));
        }
        let at_once = due_pause();
        sleep(2 * TIME_SLICE);
        let after_waiting = due_pause();
        let until = processor_time() + 2 * TIME_SLICE;
        while processor_time() < until {}
        [at_once, after_waiting, due_pause()]
    }

    #[test]
    fn pauses_only_after_cpu_work_while_urgent_jobs_fill_all_cores() {
        let [at_once, after_waiting, after_work] = pauses_with_urgent_jobs(*CORES);
        assert_eq!([at_once, after_waiting], [None; 2]);
        assert!(after_work >= Some(2 * TIME_SLICE * PAUSE_RATIO));
        assert!(catch_unwind(|| run_urgent(|| panic!("injected panic"))).is_err());
        assert_eq!(pauses_with_urgent_jobs(*CORES - 1), [None; 3]);
    }
}
