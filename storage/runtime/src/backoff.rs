//! Exponential backoff.

use std::time::Duration;

/// An exponential backoff: the delay doubles with each consecutive failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    /// The delay after the first failure.
    pub first: Duration,
    /// The maximum delay.
    pub longest: Duration,
}

impl Backoff {
    /// Creates a backoff that grows from `first` to `longest`.
    #[must_use]
    pub const fn new(first: Duration, longest: Duration) -> Self {
        Self { first, longest }
    }

    /// Returns the delay after this many consecutive failures.
    #[must_use]
    pub fn after(&self, failures: u32) -> Duration {
        let doublings = failures.saturating_sub(1).min(31);
        self.first.saturating_mul(1 << doublings).min(self.longest)
    }

    /// Like [`Self::after`], but shortened by up to half according to `jitter` (0 to 1), so that callers that failed
    /// together do not retry together.
    #[must_use]
    pub fn after_with_jitter(&self, failures: u32, jitter: f64) -> Duration {
        let factor = 1.0 - jitter.clamp(0.0, 1.0) / 2.0;
        self.after(failures).mul_f64(factor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_doubles_up_to_the_maximum() {
        let backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(3));
        for (failures, expect) in [
            (0, 50),
            (1, 50),
            (2, 100),
            (6, 1_600),
            (7, 3_000),
            (u32::MAX, 3_000),
        ] {
            assert_eq!(backoff.after(failures).as_millis(), expect);
            assert_eq!(backoff.after_with_jitter(failures, 0.0).as_millis(), expect);
            assert_eq!(
                backoff.after_with_jitter(failures, 1.0).as_millis(),
                expect / 2
            );
        }
    }
}
