//! Limits how much one site can send, because its administrators can enter any address.

use std::collections::HashMap;

use jiff::Timestamp;
use parking_lot::Mutex;
use ringtail_proto::SiteId;

/// The maximum number of attempts per site and clock hour. Further attempts wait for the next hour.
const ATTEMPTS_PER_HOUR_MAX: u32 = 300;

/// The current hour and the number of attempts of each site in it.
#[derive(Default)]
pub(crate) struct SendQuota(Mutex<(i64, HashMap<SiteId, u32>)>);

impl SendQuota {
    /// Counts an attempt and returns true, or returns false if the site has reached its limit.
    pub(crate) fn try_acquire(&self, site: SiteId, now: Timestamp) -> bool {
        let (mut counts, hour) = (self.0.lock(), now.as_second() / 3_600);
        if counts.0 != hour {
            *counts = (hour, HashMap::new());
        }
        let attempts = counts.1.entry(site).or_default();
        if *attempts == ATTEMPTS_PER_HOUR_MAX {
            metrics::counter!("ringtail_notice_postponed_total").increment(1);
            return false;
        }
        *attempts += 1;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn site_at_its_limit_waits_for_the_next_hour() {
        let send_quota = SendQuota::default();
        let take = |site, second| {
            send_quota.try_acquire(SiteId(site), Timestamp::from_second(second).unwrap())
        };
        assert_eq!(
            (0..1_000).filter(|second| take(1, *second)).count(),
            ATTEMPTS_PER_HOUR_MAX as usize
        );
        assert_eq!(
            [take(2, 3_599), take(1, 3_599), take(1, 3_600)],
            [true, false, true]
        );
    }
}
