//! How many forecasts are under way, of each site and of all.

use std::sync::Arc;

use parking_lot::Mutex;
use ringtail_proto::{ErrorKind, SiteId};

use crate::ForecastError;

const OF_SITE_MAX: usize = 8;
const OF_ALL_MAX: usize = 128;

/// The site of each one; clones are the same.
#[derive(Clone, Default)]
pub(crate) struct Slots(Arc<Mutex<Vec<SiteId>>>);

/// One forecast under way, until this is dropped.
pub(crate) struct Slot(Slots, SiteId);

impl Slots {
    pub(crate) fn take(&self, site: SiteId) -> Result<Slot, ForecastError> {
        let mut taken = self.0.lock();
        let (kind, whose) = if taken.iter().filter(|other| **other == site).count() >= OF_SITE_MAX {
            (ErrorKind::RateLimited, " of this site")
        } else if taken.len() >= OF_ALL_MAX {
            (ErrorKind::Overloaded, "")
        } else {
            taken.push(site);
            return Ok(Slot(self.clone(), site));
        };
        metrics::counter!("ringtail_forecast_refused_total").increment(1);
        let message = format!("too many forecasts{whose} are asked for at once: ask again later");
        Err(ForecastError::new(kind, message))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut taken = self.0.0.lock();
        if let Some(place) = taken.iter().position(|site| *site == self.1) {
            taken.swap_remove(place);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_site_leaves_room_for_others_and_all_have_a_limit() {
        let slots = Slots::default();
        let refusal = |site| slots.take(SiteId(site)).err().map(|error| error.kind);
        let take = |site| slots.take(SiteId(site)).unwrap();
        let mut taken: Vec<Slot> = (0..OF_SITE_MAX).map(|_| take(1)).collect();
        assert_eq!(
            (refusal(1), refusal(2)),
            (Some(ErrorKind::RateLimited), None)
        );
        taken.extend((OF_SITE_MAX..OF_ALL_MAX).map(|site| take(site as u64)));
        assert_eq!(refusal(2), Some(ErrorKind::Overloaded));
        taken.swap_remove(0);
        assert_eq!(refusal(1), None);
    }
}
