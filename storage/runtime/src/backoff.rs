//! How long to wait after failures.

use std::time::Duration;

/// Waits after failures in a row, each twice as long as the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    /// After the first failure.
    pub first: Duration,
    /// No wait is longer.
    pub longest: Duration,
}

impl Backoff {
    /// Between these two.
    #[must_use]
    pub const fn new(first: Duration, longest: Duration) -> Self {
        Self { first, longest }
    }

    /// The wait after so many failures in a row.
    #[must_use]
    pub fn after(&self, failures: u32) -> Duration {
        let doublings = failures.saturating_sub(1).min(31);
        self.first.saturating_mul(1 << doublings).min(self.longest)
    }

    /// The same, less up to half of it by chance (0 to 1): those who failed together do not come back together.
    #[must_use]
    pub fn after_about(&self, failures: u32, chance: f64) -> Duration {
        let part = 1.0 - chance.clamp(0.0, 1.0) / 2.0;
        self.after(failures).mul_f64(part)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_the_longest() {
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
            assert_eq!(backoff.after_about(failures, 0.0).as_millis(), expect);
            assert_eq!(backoff.after_about(failures, 1.0).as_millis(), expect / 2);
        }
    }
}
