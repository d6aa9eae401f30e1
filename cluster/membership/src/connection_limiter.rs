//! Temporary blocking of addresses whose requests are rejected repeatedly.

use std::{
    collections::HashMap,
    net::{IpAddr, Ipv6Addr},
    time::Duration,
};

use parking_lot::Mutex;

/// The maximum number of rejections per address and window. It leaves a margin for typing mistakes.
const REJECTIONS_MAX: u32 = 20;
const WINDOW: Duration = Duration::from_secs(60);
/// The number of low IPv6 address bits to ignore, because one user typically controls a whole /64 network.
const HOST_BITS: u32 = 64;
/// The maximum number of tracked addresses. Further addresses share one counter.
const ADDRESSES_MAX: usize = 1_024;

/// Counts rejections by address and blocks repeat offenders. The caller supplies the time.
#[derive(Default)]
pub(crate) struct ConnectionLimiter(Mutex<HashMap<Option<IpAddr>, RejectionCount>>);

#[derive(Clone, Copy)]
struct RejectionCount {
    since: Duration,
    count: u32,
}

impl ConnectionLimiter {
    /// Returns `true` if the address has reached the rejection limit in the current window.
    pub(crate) fn is_blocked(&self, from: IpAddr, now: Duration) -> bool {
        let from = network_of(from);
        let rejected = self.0.lock();
        let entry = rejected.get(&Some(from)).or_else(|| rejected.get(&None));
        entry.is_some_and(|rejected| {
            rejected.count >= REJECTIONS_MAX && now.saturating_sub(rejected.since) < WINDOW
        })
    }

    /// Records a rejection.
    pub(crate) fn record_rejection(&self, from: IpAddr, now: Duration) {
        let from = network_of(from);
        let mut rejected = self.0.lock();
        rejected.retain(|_, rejected| now.saturating_sub(rejected.since) < WINDOW);
        let is_known = rejected.contains_key(&Some(from));
        let key = (is_known || rejected.len() < ADDRESSES_MAX).then_some(from);
        let entry = rejected.entry(key).or_insert(RejectionCount {
            since: now,
            count: 0,
        });
        entry.count += 1;
    }
}

/// Maps all addresses of one user to the same key.
fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => {
            let network = address.to_bits() >> HOST_BITS << HOST_BITS;
            IpAddr::V6(Ipv6Addr::from_bits(network))
        }
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn often_rejected_address_is_blocked_temporarily() {
        let limiter = ConnectionLimiter::default();
        let (one, other) = ([10, 0, 0, 1].into(), [10, 0, 0, 2].into());
        let at = Duration::from_secs;
        for _ in 0..REJECTIONS_MAX {
            assert!(!limiter.is_blocked(one, at(5)));
            limiter.record_rejection(one, at(5));
        }
        assert!(limiter.is_blocked(one, at(5)));
        assert!(!limiter.is_blocked(other, at(5)));
        assert!(limiter.is_blocked(one, at(64)));
        assert!(!limiter.is_blocked(one, at(65)));
    }

    #[test]
    fn the_addresses_of_one_network_count_together() {
        let limiter = ConnectionLimiter::default();
        let now = Duration::from_secs(1);
        let address = |network: u128, host: u128| {
            IpAddr::V6(Ipv6Addr::from_bits(
                (0x2001_0db8 << 96) | (network << 64) | host,
            ))
        };
        for host in 0..u128::from(REJECTIONS_MAX) {
            limiter.record_rejection(address(7, host), now);
        }
        assert!(limiter.is_blocked(address(7, 1 << 63), now));
        assert!(!limiter.is_blocked(address(8, 0), now));
        // An IPv4-mapped address counts as its IPv4 address, and not as part of one shared IPv6 network.
        for _ in 0..REJECTIONS_MAX {
            limiter.record_rejection("::ffff:10.0.0.1".parse().expect("an address"), now);
        }
        assert!(limiter.is_blocked([10, 0, 0, 1].into(), now));
        assert!(!limiter.is_blocked("::ffff:10.0.0.2".parse().expect("an address"), now));
    }

    #[test]
    fn number_of_tracked_addresses_is_bounded() {
        let limiter = ConnectionLimiter::default();
        let now = Duration::from_secs(1);
        for number in 0..5_000_u32 {
            limiter.record_rejection(IpAddr::from(number.to_be_bytes()), now);
        }
        assert_eq!(limiter.0.lock().len(), ADDRESSES_MAX + 1);
        // Addresses that arrived after the table was full share one counter.
        assert!(limiter.is_blocked(IpAddr::from(4_999_u32.to_be_bytes()), now));
        assert!(!limiter.is_blocked(IpAddr::from(7_u32.to_be_bytes()), now));
    }
}
