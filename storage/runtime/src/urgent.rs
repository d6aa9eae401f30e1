//! Large work pauses while small reports need the processors.
//!
//! A low priority is not enough: a thread that only runs when others do not still shares their core's caches and units.
//! The clocks are the system's, since only time is at stake: a simulator has no large work beside small one.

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

/// Less work than this is followed by no pause.
const TURN: Duration = Duration::from_millis(2);
/// Large work keeps a fifth of its time, so that it ends on a busy node, too.
const PAUSE_FOR_WORK: u32 = 4;
const PAUSE_MAX: Duration = Duration::from_millis(100);

static URGENT: AtomicUsize = AtomicUsize::new(0);
/// Two processors are mostly the halves of one core.
static CORES: LazyLock<usize> =
    LazyLock::new(|| available_parallelism().map_or(1, |it| it.get().div_ceil(2)));

thread_local! {
    /// When this thread's turn began, and its processor time by then; none while no turns are taken.
    static TURN_BEGAN: Cell<Option<(Instant, Duration)>> = const { Cell::new(None) };
}

/// Does small work that somebody waits for.
pub fn urgently<R>(work: impl FnOnce() -> R) -> R {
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

/// For large work between its steps, without a lock that others need: blocks the thread when urgent work has all cores and
/// this thread has had its turn.
pub fn pause_for_urgent() {
    if let Some(pause) = due_pause() {
        sleep(pause);
    }
}

fn due_pause() -> Option<Duration> {
    if URGENT.load(Relaxed) < *CORES {
        TURN_BEGAN.set(None);
        return None;
    }
    let began = TURN_BEGAN.get();
    // This clock needs no system call.
    if began.is_some_and(|(at, _)| at.elapsed() < TURN) {
        return None;
    }
    let used = processor_time();
    let before = began.map_or(used, |(_, before)| before);
    let worked = used.saturating_sub(before);
    let is_due = worked >= TURN;
    TURN_BEGAN.set(Some((Instant::now(), if is_due { used } else { before })));
    is_due.then(|| PAUSE_MAX.min(PAUSE_FOR_WORK * worked))
}

fn processor_time() -> Duration {
    ThreadTime::try_now().map_or(Duration::ZERO, |time| time.as_duration())
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    /// Whether a pause is due at once, after a wait, and after work, beside so many pieces of urgent work.
    fn pauses_beside(urgent: usize) -> [Option<Duration>; 3] {
        if urgent > 0 {
            return urgently(|| pauses_beside(urgent - 1));
        }
        let at_once = due_pause();
        sleep(2 * TURN);
        let after_waiting = due_pause();
        let until = processor_time() + 2 * TURN;
        while processor_time() < until {}
        [at_once, after_waiting, due_pause()]
    }

    #[test]
    fn only_work_is_paid_for_and_only_while_urgent_work_has_all_cores() {
        let [at_once, after_waiting, after_work] = pauses_beside(*CORES);
        assert_eq!([at_once, after_waiting], [None; 2]);
        assert!(after_work >= Some(2 * TURN * PAUSE_FOR_WORK));
        assert!(catch_unwind(|| urgently(|| panic!("it fails"))).is_err());
        assert_eq!(pauses_beside(*CORES - 1), [None; 3]);
    }
}
