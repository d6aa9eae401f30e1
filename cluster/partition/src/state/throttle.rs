//! A rate limiter for outgoing bytes.

use std::time::Duration;

use parking_lot::Mutex;

/// Limits the combined rate of all senders. After each send, the sender is given a delay to wait before it sends more.
#[derive(Debug)]
pub(crate) struct Throttle {
    bytes_per_second_max: u64,
    /// The clock time in nanoseconds at which the bytes sent so far are within the rate limit.
    free_at_ns: Mutex<u64>,
}

impl Throttle {
    pub(crate) const fn new(bytes_per_second_max: u64) -> Self {
        Self {
            bytes_per_second_max,
            free_at_ns: Mutex::new(0),
        }
    }

    /// Accounts for bytes that are sent now. Returns the delay before the next send.
    pub(crate) fn spend(&self, now_ms: u64, bytes: u64) -> Duration {
        let now_ns = now_ms.saturating_mul(1_000_000);
        let cost_ns = self.cost_ns(bytes);
        let mut free_at_ns = self.free_at_ns.lock();
        *free_at_ns = now_ns.max(*free_at_ns).saturating_add(cost_ns);
        Duration::from_nanos(*free_at_ns - now_ns)
    }

    /// Refunds bytes that were not sent after all. Returns the delay before the next send.
    pub(crate) fn refund(&self, now_ms: u64, bytes: u64) -> Duration {
        let now_ns = now_ms.saturating_mul(1_000_000);
        let cost_ns = self.cost_ns(bytes);
        let mut free_at_ns = self.free_at_ns.lock();
        *free_at_ns = free_at_ns.saturating_sub(cost_ns);
        Duration::from_nanos(free_at_ns.saturating_sub(now_ns))
    }

    fn cost_ns(&self, bytes: u64) -> u64 {
        let cost_ns =
            u128::from(bytes) * 1_000_000_000 / u128::from(self.bytes_per_second_max.max(1));
        u64::try_from(cost_ns).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn senders_share_the_rate_and_idle_time_does_not_accumulate() {
        let throttle = Throttle::new(1_000);
        assert_eq!(throttle.spend(0, 500), Duration::from_millis(500));
        assert_eq!(
            throttle.spend(0, 500),
            Duration::from_secs(1),
            "another sender"
        );
        assert_eq!(throttle.spend(900, 100), Duration::from_millis(200));
        assert_eq!(throttle.refund(900, 100), Duration::from_millis(100));
        assert_eq!(throttle.spend(60_000, 1_000), Duration::from_secs(1));
        assert_eq!(
            Throttle::new(0).spend(u64::MAX, 5),
            Duration::ZERO,
            "no overflow"
        );
    }
}
