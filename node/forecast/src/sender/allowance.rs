//! How much one site may send: its administrators name any address they like.

use std::collections::HashMap;

use jiff::Timestamp;
use parking_lot::Mutex;
use ringtail_proto::SiteId;

/// Attempts of one site within an hour of the clock. The others wait for the next hour.
const ATTEMPTS_AN_HOUR_MAX: u32 = 300;

/// The hour, and the attempts of each site in it.
#[derive(Default)]
pub(super) struct Allowances(Mutex<(i64, HashMap<SiteId, u32>)>);

impl Allowances {
    /// True when the site may make one more attempt, which is counted.
    pub(super) fn take(&self, site: SiteId, now: Timestamp) -> bool {
        let (mut counts, hour) = (self.0.lock(), now.as_second() / 3_600);
        if counts.0 != hour {
            *counts = (hour, HashMap::new());
        }
        let attempts = counts.1.entry(site).or_default();
        if *attempts == ATTEMPTS_AN_HOUR_MAX {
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
    fn a_site_that_has_used_its_hour_waits_for_the_next() {
        let allowances = Allowances::default();
        let take =
            |site, second| allowances.take(SiteId(site), Timestamp::from_second(second).unwrap());
        assert_eq!(
            (0..1_000).filter(|second| take(1, *second)).count(),
            ATTEMPTS_AN_HOUR_MAX as usize
        );
        assert_eq!(
            [take(2, 3_599), take(1, 3_599), take(1, 3_600)],
            [true, false, true]
        );
    }
}
