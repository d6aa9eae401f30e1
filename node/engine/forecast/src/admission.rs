//! Limits the number of concurrent forecasts, per tenant and in total.

use std::sync::Arc;

use parking_lot::Mutex;
use ringtail_proto::{ErrorKind, Tenant};

use crate::ForecastError;

const PER_TENANT_MAX: usize = 8;
const TOTAL_MAX: usize = 128;

/// The tenant of each running forecast. Clones share the list.
#[derive(Clone, Default)]
pub(crate) struct ForecastLimiter(Arc<Mutex<Vec<Tenant>>>);

/// A permit for one forecast. It is released on drop.
pub(crate) struct ForecastPermit(ForecastLimiter, Tenant);

impl ForecastLimiter {
    pub(crate) fn acquire(&self, tenant: Tenant) -> Result<ForecastPermit, ForecastError> {
        let mut taken = self.0.lock();
        let (kind, scope) =
            if taken.iter().filter(|other| **other == tenant).count() >= PER_TENANT_MAX {
                (ErrorKind::RateLimited, " for this site or its team")
            } else if taken.len() >= TOTAL_MAX {
                (ErrorKind::Overloaded, "")
            } else {
                taken.push(tenant);
                return Ok(ForecastPermit(self.clone(), tenant));
            };
        metrics::counter!("ringtail_forecast_refused_total").increment(1);
        let message = format!("too many concurrent forecasts{scope}; try again later");
        Err(ForecastError::new(kind, message))
    }
}

impl Drop for ForecastPermit {
    fn drop(&mut self) {
        let mut taken = self.0.0.lock();
        if let Some(index) = taken.iter().position(|tenant| *tenant == self.1) {
            taken.swap_remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_apply_per_team_and_in_total() {
        let limiter = ForecastLimiter::default();
        let rejection = |team| {
            limiter
                .acquire(Tenant::Team(team))
                .err()
                .map(|error| error.kind)
        };
        let take = |team| limiter.acquire(Tenant::Team(team)).unwrap();
        let mut taken: Vec<ForecastPermit> = (0..PER_TENANT_MAX).map(|_| take(1)).collect();
        assert_eq!(
            (rejection(1), rejection(2)),
            (Some(ErrorKind::RateLimited), None)
        );
        taken.extend((PER_TENANT_MAX..TOTAL_MAX).map(|team| take(team as u64)));
        assert_eq!(rejection(2), Some(ErrorKind::Overloaded));
        taken.swap_remove(0);
        assert_eq!(rejection(1), None);
    }
}
