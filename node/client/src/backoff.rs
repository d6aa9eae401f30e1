//! The delays between retries.

use std::time::Duration;

const FIRST_DELAY: Duration = Duration::from_millis(100);
/// The longest delay that a node can ask for.
const REQUESTED_DELAY_MAX: Duration = Duration::from_secs(600);

/// Exponential back-off with jitter, so that clients that failed together do not retry together.
pub(crate) struct Backoff {
    delay_max: Duration,
    failures: u32,
}

impl Backoff {
    pub(crate) const fn new(delay_max: Duration) -> Self {
        Self {
            delay_max,
            failures: 0,
        }
    }

    /// Counts a failure and returns the time to wait, which is added to the delay that the node requested.
    pub(crate) fn next_delay(&mut self, requested: Duration) -> Duration {
        let doubled = FIRST_DELAY.saturating_mul(2_u32.saturating_pow(self.failures));
        self.failures = self.failures.saturating_add(1);
        let delay = doubled.min(self.delay_max);
        requested.min(REQUESTED_DELAY_MAX) + rand::random_range(delay / 2..=delay)
    }

    pub(crate) const fn reset(&mut self) {
        self.failures = 0;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn delays_double_vary_and_honour_the_requested_delay() {
        let mut backoff = Backoff::new(Duration::from_secs(1));
        let mut delays = BTreeSet::new();
        for limit_ms in [100, 200, 400, 800].into_iter().chain([1_000; 100]) {
            let delay = backoff.next_delay(Duration::ZERO);
            assert!(
                (limit_ms / 2..=limit_ms).contains(&delay.as_millis()),
                "{delay:?}"
            );
            delays.insert(delay);
        }
        assert!(delays.len() > 50);
        backoff.reset();
        let delay = backoff.next_delay(Duration::from_secs(5));
        assert!((5_050..=5_100).contains(&delay.as_millis()), "{delay:?}");
        assert_eq!(backoff.next_delay(Duration::MAX).as_secs(), 600);
    }
}
