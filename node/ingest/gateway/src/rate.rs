//! Rate limiters with bounded memory.

use std::{
    net::IpAddr,
    sync::{
        LazyLock,
        atomic::{AtomicI64, Ordering},
    },
};

use ringtail_runtime::Clock;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const NANOS_PER_MILLI: i64 = 1_000_000;

/// A rate limit: a sustained rate and a burst size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    /// The sustained number of events per `period_ms`; 0 disables the limit.
    pub events: u32,
    /// The length of the period in milliseconds.
    pub period_ms: u32,
    /// The number of events accepted at once after an idle time.
    pub burst_events: u32,
}

impl Rate {
    /// Creates a rate of `events` per second with a burst of twice that.
    #[must_use]
    pub const fn per_second(events: u32) -> Self {
        Self {
            events,
            period_ms: 1_000,
            burst_events: events.saturating_mul(2),
        }
    }

    fn interval_ns(self) -> i64 {
        (i64::from(self.period_ms) * NANOS_PER_MILLI / i64::from(self.events.max(1))).max(1)
    }
}

/// One rate limiter: the generic cell rate algorithm in a single atomic integer.
///
/// The integer is the monotonic time at which the bucket will be full again.
#[derive(Debug, Default)]
pub struct RateBucket(AtomicI64);

impl RateBucket {
    /// Takes `count` from the bucket, or returns the number of milliseconds to wait before a retry.
    ///
    /// A batch larger than the burst is accepted when the bucket is full, and delays later requests accordingly.
    ///
    /// # Errors
    ///
    /// Fails if the rate is exceeded.
    pub fn take(&self, rate: Rate, clock: &dyn Clock, count: u32) -> Result<(), u32> {
        if rate.events == 0 || count == 0 {
            return Ok(());
        }
        let interval_ns = rate.interval_ns();
        let burst_ns = interval_ns.saturating_mul(i64::from(rate.burst_events.max(1)));
        let cost_ns = interval_ns.saturating_mul(i64::from(count));
        let mut full_at = self.0.load(Ordering::Relaxed);
        loop {
            // The clock is read after the bucket. A thread that was paused with an earlier reading would otherwise mistake
            // the later times of other threads for a debt.
            let now_ns = clock
                .monotonic_ms()
                .cast_signed()
                .saturating_mul(NANOS_PER_MILLI);
            let from = full_at.max(now_ns);
            let excess_ns = (from - now_ns).saturating_add(cost_ns.min(burst_ns)) - burst_ns;
            if excess_ns > 0 {
                let wait_ms = excess_ns / NANOS_PER_MILLI + 1;
                return Err(u32::try_from(wait_ms).unwrap_or(u32::MAX));
            }
            let next = from.saturating_add(cost_ns);
            match self
                .0
                .compare_exchange_weak(full_at, next, Ordering::Relaxed, Ordering::Relaxed)
            {
                Ok(_) => return Ok(()),
                Err(current) => full_at = current,
            }
        }
    }

    /// Returns one unit that was taken at this rate.
    pub fn give_back(&self, rate: Rate) {
        self.0.fetch_sub(rate.interval_ns(), Ordering::Relaxed);
    }
}

/// A fixed-size table of rate limiters.
///
/// Two keys that hash to the same slot share its limit. The seed is secret, so a client cannot target a slot.
#[derive(Debug)]
pub struct BucketTable {
    /// Allocated on first use, because many tables stay unused.
    slots: LazyLock<Box<[RateBucket]>>,
    seed: u64,
}

impl BucketTable {
    /// The number of slots, which take 512 KiB in total.
    const SLOTS: usize = 1 << 16;

    /// Creates a table of full buckets.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            slots: LazyLock::new(|| (0..Self::SLOTS).map(|_| RateBucket::default()).collect()),
            seed,
        }
    }

    /// Returns the bucket of a key.
    #[must_use]
    pub fn of_key(&self, key: &[u8]) -> &RateBucket {
        self.slot(xxh3_64_with_seed(key, self.seed))
    }

    /// Returns the bucket of an address together with a key, which may be empty.
    #[must_use]
    pub fn of_address(&self, address: IpAddr, key: &[u8]) -> &RateBucket {
        let hash = match address {
            IpAddr::V4(address) => xxh3_64_with_seed(&address.octets(), self.seed),
            // A household has a whole /64, so its addresses share one limit.
            IpAddr::V6(address) => {
                let network = (u128::from(address) >> 64) as u64;
                xxh3_64_with_seed(&network.to_le_bytes(), self.seed)
            }
        };
        match key {
            [] => self.slot(hash),
            key => self.slot(xxh3_64_with_seed(key, hash)),
        }
    }

    fn slot(&self, hash: u64) -> &RateBucket {
        let slot = (hash % Self::SLOTS as u64) as usize;
        self.slots
            .get(slot)
            .expect("the remainder is below the number of slots")
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ringtail_proto::UnixMillis;
    use ringtail_runtime::FixedClock;

    use super::*;

    const RATE: Rate = Rate {
        events: 10,
        period_ms: 1_000,
        burst_events: 20,
    };

    fn clock() -> FixedClock {
        FixedClock::new(UnixMillis(1_000_000_000))
    }

    #[test]
    fn burst_is_accepted_and_further_events_must_wait() {
        let (bucket, clock) = (RateBucket::default(), clock());
        for _ in 0..20 {
            assert_eq!(bucket.take(RATE, &clock, 1), Ok(()));
        }
        assert_eq!(bucket.take(RATE, &clock, 1), Err(101));
        clock.advance(Duration::from_millis(101));
        assert_eq!(bucket.take(RATE, &clock, 1), Ok(()));
        assert!(bucket.take(RATE, &clock, 1).is_err());
    }

    #[test]
    fn batch_larger_than_the_burst_is_accepted_once_and_delays_the_next() {
        let (bucket, clock) = (RateBucket::default(), clock());
        assert_eq!(bucket.take(RATE, &clock, 100), Ok(()));
        clock.advance(Duration::from_secs(7));
        assert!(bucket.take(RATE, &clock, 20).is_err());
        clock.advance(Duration::from_secs(3));
        assert_eq!(bucket.take(RATE, &clock, 20), Ok(()));
    }

    #[test]
    fn setting_the_clock_back_rejects_nothing() {
        let (bucket, clock) = (RateBucket::default(), clock());
        assert_eq!(bucket.take(RATE, &clock, 1), Ok(()));
        clock.set(UnixMillis(0));
        assert_eq!(bucket.take(RATE, &clock, 19), Ok(()));
    }

    #[test]
    fn a_pause_after_reading_the_clock_rejects_nothing() {
        /// After the first reading, a minute passes and another request uses the bucket.
        struct PausingClock(FixedClock, RateBucket);

        impl Clock for PausingClock {
            fn now(&self) -> UnixMillis {
                self.0.now()
            }

            fn elapsed(&self) -> Duration {
                let reading = self.0.elapsed();
                if reading.is_zero() {
                    self.0.advance(Duration::from_secs(60));
                    self.1.take(RATE, &self.0, 1).unwrap();
                }
                reading
            }
        }

        let clock = PausingClock(clock(), RateBucket::default());
        assert_eq!(clock.1.take(RATE, &clock, 19), Ok(()));
        assert_eq!(clock.1.take(RATE, &clock, 1), Err(101));
    }

    #[test]
    fn zero_rate_never_rejects() {
        let bucket = RateBucket::default();
        let rate = Rate { events: 0, ..RATE };
        assert!((0..1_000).all(|_| bucket.take(rate, &clock(), 1_000).is_ok()));
    }

    #[test]
    fn each_address_and_each_v6_network_has_its_own_limit() {
        let buckets = BucketTable::new(7);
        let take = |text: &str| {
            buckets
                .of_address(text.parse().unwrap(), &[])
                .take(RATE, &clock(), 20)
                .is_ok()
        };
        assert!(take("192.0.2.1"));
        assert!(!take("192.0.2.1"));
        assert!(take("192.0.2.2"));
        assert!(take("2001:db8::1"));
        assert!(!take("2001:db8::2"));
        assert!(take("2001:db8:0:1::1"));
    }
}
