//! Limits how much one tenant can send, because its administrators can enter any address.

use std::collections::HashMap;

use jiff::Timestamp;
use parking_lot::Mutex;
use ringtail_proto::Tenant;

/// The current hour and the number of attempts of each tenant in it.
#[derive(Default)]
pub(crate) struct SendQuota(Mutex<(i64, HashMap<Tenant, u32>)>);

impl SendQuota {
    /// Counts an attempt and returns true, or returns false if the tenant has reached its limit.
    pub(crate) fn try_acquire(&self, tenant: Tenant, attempts_max: u32, now: Timestamp) -> bool {
        let (mut counts, hour) = (self.0.lock(), now.as_second() / 3_600);
        if counts.0 != hour {
            *counts = (hour, HashMap::new());
        }
        let attempts = counts.1.entry(tenant).or_default();
        if attempts_max > 0 && *attempts >= attempts_max {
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
    fn team_at_its_limit_waits_for_the_next_hour() {
        let send_quota = SendQuota::default();
        let take = |team, second| {
            send_quota.try_acquire(
                Tenant::Team(team),
                300,
                Timestamp::from_second(second).unwrap(),
            )
        };
        assert_eq!((0..1_000).filter(|second| take(1, *second)).count(), 300);
        assert_eq!(
            [take(2, 3_599), take(1, 3_599), take(1, 3_600)],
            [true, false, true]
        );
    }
}
