//! The limit on the share of the time that a scrub spends working.

use std::time::{Duration, Instant};

use tokio::time::sleep;

/// Shorter pauses are added up, because a timer would round each of them up.
const PAUSE_MIN: Duration = Duration::from_millis(50);

/// Pauses in proportion to the work that was done.
pub(super) struct Throttle {
    percent: u32,
    owed: Duration,
}

impl Throttle {
    /// `percent` is at least 1.
    pub(super) const fn new(percent: u32) -> Self {
        Self {
            percent,
            owed: Duration::ZERO,
        }
    }

    pub(super) const fn unlimited() -> Self {
        Self::new(100)
    }

    /// Runs a step, and then pauses for it.
    pub(super) async fn run<T>(&mut self, step: impl Future<Output = T>) -> T {
        let started = Instant::now();
        let result = step.await;
        self.pause_for(started.elapsed()).await;
        result
    }

    pub(super) async fn pause_for(&mut self, work: Duration) {
        if let Some(pause) = self.add(work) {
            sleep(pause).await;
        }
    }

    /// Records work, and returns the pause that is due.
    fn add(&mut self, work: Duration) -> Option<Duration> {
        self.owed += work * 100_u32.saturating_sub(self.percent) / self.percent;
        (self.owed >= PAUSE_MIN).then(|| std::mem::take(&mut self.owed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_keep_the_work_within_its_share() {
        let (mut throttle, work) = (Throttle::new(2), Duration::from_micros(400));
        let pauses: Vec<Duration> = (0..300).filter_map(|_| throttle.add(work)).collect();
        assert_eq!(pauses.len(), 100);
        assert_eq!(pauses.iter().sum::<Duration>(), 49 * 300 * work);
        assert_eq!(Throttle::unlimited().add(Duration::from_secs(9)), None);
    }
}
