//! A timeout that does not count the time during which the process was unable to run.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use tokio::time::{Instant, Sleep, sleep};

/// A timeout that advances in ticks, each of which starts when the previous one is observed. A frozen or starved process
/// loses only one tick, so it reads the data that has arrived before the timeout elapses.
pub(super) struct Countdown {
    tick: Duration,
    remaining: Duration,
    /// The timer is created by the first poll.
    timer: Option<Pin<Box<Sleep>>>,
}

impl Countdown {
    pub(super) const fn new(limit: Duration, tick: Duration) -> Self {
        Self {
            tick,
            remaining: limit,
            timer: None,
        }
    }

    /// Adds `time` to the remaining time, up to a total of `limit`.
    pub(super) fn extend(&mut self, time: Duration, limit: Duration) {
        self.remaining = (self.remaining + time).min(limit);
    }

    /// Starts again without touching the timer. The current tick is not counted, because it began earlier.
    pub(super) fn restart(&mut self, limit: Duration) {
        self.remaining = limit + self.tick;
    }

    pub(super) fn poll_elapsed(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while !self.remaining.is_zero() {
            let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(self.tick)));
            ready!(timer.as_mut().poll(context));
            self.remaining = self.remaining.saturating_sub(self.tick);
            timer.as_mut().reset(Instant::now() + self.tick);
        }
        Poll::Ready(())
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    #[tokio::test]
    async fn blocked_thread_loses_one_tick() {
        let tick = Duration::from_millis(10);
        let mut countdown = Countdown::new(5 * tick, tick);
        let first = poll_fn(|context| Poll::Ready(countdown.poll_elapsed(context)));
        assert!(first.await.is_pending());
        std::thread::sleep(10 * tick);
        let resumed = Instant::now();
        poll_fn(|context| countdown.poll_elapsed(context)).await;
        assert!(resumed.elapsed() >= 4 * tick);
    }
}
