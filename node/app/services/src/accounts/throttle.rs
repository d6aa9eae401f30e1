//! Limits on guessing credentials and on sending emails. Each node counts for itself, in tables of a fixed size.

use std::{net::IpAddr, sync::Arc};

use ringtail_api_model::ErrorCode;
use ringtail_gateway::{BucketTable, Rate, RateBucket};
use ringtail_proto::{ErrorKind, Tenant};
use ringtail_runtime::Clock;

use crate::error::ApiError;

/// A table of buckets with one rate.
struct Limit(BucketTable, Rate);

impl Limit {
    fn new(seed: u64, burst: u32, per_hour: u32) -> Self {
        let rate = Rate {
            events: per_hour,
            period_ms: 3_600_000,
            burst_events: burst,
        };
        Self(BucketTable::new(seed), rate)
    }

    fn of_key(&self, key: &str) -> (&RateBucket, Rate) {
        (self.0.of_key(key.as_bytes()), self.1)
    }

    fn of_address(&self, address: IpAddr, key: &str) -> (&RateBucket, Rate) {
        (self.0.of_address(address, key.as_bytes()), self.1)
    }
}

pub(super) struct Throttles {
    clock: Arc<dyn Clock>,
    failures_by_address: Limit,
    /// This is lower than the limit by account, so that one address cannot lock an account's user out.
    failures_by_account_and_address: Limit,
    failures_by_account: Limit,
    /// Right passwords also cost a hash and a write.
    checks_by_account: Limit,
    wrong_codes: Limit,
    requests_by_address: Limit,
    requests_by_user: Limit,
    emails_by_recipient: Limit,
    announcements: Limit,
}

/// An attempt that is counted in advance, so that concurrent guesses cannot exceed a limit. Unless it is kept,
/// it is taken back on drop.
pub(super) struct Attempt<'a>(Vec<(&'a RateBucket, Rate)>);

impl Attempt<'_> {
    /// Keeps the attempt in the counts.
    pub(super) fn keep(mut self) {
        self.0.clear();
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        self.0
            .iter()
            .for_each(|(bucket, rate)| bucket.give_back(*rate));
    }
}

impl Throttles {
    pub(super) fn new(seed: u64, clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            failures_by_address: Limit::new(seed, 100, 600),
            failures_by_account_and_address: Limit::new(seed, 10, 30),
            failures_by_account: Limit::new(seed, 50, 100),
            checks_by_account: Limit::new(seed, 200, 1_200),
            wrong_codes: Limit::new(seed, 10, 6),
            requests_by_address: Limit::new(seed, 50, 120),
            requests_by_user: Limit::new(seed, 50, 30),
            emails_by_recipient: Limit::new(seed, 5, 3),
            announcements: Limit::new(seed, 20, 10),
        }
    }

    /// Begins to check the password of an account or shared link.
    pub(super) fn password(&self, account: &str, address: IpAddr) -> Result<Attempt<'_>, ApiError> {
        self.begin([
            self.failures_by_address.of_address(address, ""),
            self.failures_by_account_and_address
                .of_address(address, account),
            self.failures_by_account.of_key(account),
        ])
    }

    /// Counts the check of a password, whatever its result.
    pub(super) fn password_check(&self, account: &str) -> Result<(), ApiError> {
        self.begin([self.checks_by_account.of_key(account)])
            .map(Attempt::keep)
    }

    /// Begins to check a second factor.
    pub(super) fn code(&self, user: u64) -> Result<Attempt<'_>, ApiError> {
        self.begin([self.wrong_codes.of_key(&user.to_string())])
    }

    /// Begins an attempt that names no account, such as using a link.
    pub(super) fn by_address(&self, address: IpAddr) -> Result<Attempt<'_>, ApiError> {
        self.begin([self.failures_by_address.of_address(address, "")])
    }

    /// Counts an email that an anonymous request causes.
    pub(super) fn anonymous_email(&self, recipient: &str, address: IpAddr) -> Result<(), ApiError> {
        let buckets = [
            self.requests_by_address.of_address(address, ""),
            self.emails_by_recipient.of_key(recipient),
        ];
        self.begin(buckets).map(Attempt::keep)
    }

    /// Counts an email or another outgoing request that a user causes.
    pub(super) fn outgoing_request(&self, user: u64) -> Result<(), ApiError> {
        self.begin([self.requests_by_user.of_key(&user.to_string())])
            .map(Attempt::keep)
    }

    /// Counts an email that asks an address for its consent. It leaves the recipient's limit on password links untouched.
    pub(super) fn consent_request(&self, tenant: Tenant, recipient: &str) -> Result<(), ApiError> {
        self.begin([
            self.requests_by_user
                .of_key(&format!("consent {}", tenant.number())),
            self.emails_by_recipient
                .of_key(&format!("consent {recipient}")),
        ])
        .map(Attempt::keep)
    }

    /// Counts an email about a changed credential.
    pub(super) fn announcement(&self, recipient: &str) -> Result<(), ApiError> {
        self.begin([self.announcements.of_key(recipient)])
            .map(Attempt::keep)
    }

    fn begin<'a, const N: usize>(
        &self,
        buckets: [(&'a RateBucket, Rate); N],
    ) -> Result<Attempt<'a>, ApiError> {
        let mut attempt = Attempt(Vec::with_capacity(N));
        for (bucket, rate) in buckets {
            bucket.take(rate, &*self.clock, 1).map_err(|wait_ms| {
                let message = format!(
                    "too many attempts; try again in {} seconds",
                    wait_ms.div_ceil(1_000)
                );
                ApiError::new(ErrorKind::RateLimited, message).with_code(ErrorCode::TooManyAttempts)
            })?;
            attempt.0.push((bucket, rate));
        }
        Ok(attempt)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ringtail_proto::UnixMillis;
    use ringtail_runtime::FixedClock;

    use super::*;

    fn throttles() -> (Throttles, Arc<FixedClock>) {
        let clock = Arc::new(FixedClock::new(UnixMillis(1_000_000_000)));
        (Throttles::new(7, clock.clone()), clock)
    }

    fn address(number: u8) -> IpAddr {
        [192, 0, 2, number].into()
    }

    /// Fails as often as allowed, and returns the number of attempts.
    fn exhaust<'a>(attempt: impl Fn(u8) -> Result<Attempt<'a>, ApiError>) -> usize {
        (0..=u8::MAX)
            .filter_map(|number| attempt(number).ok())
            .map(Attempt::keep)
            .count()
    }

    #[test]
    fn failures_are_limited_by_account_and_by_address() {
        let (throttles, _) = throttles();
        assert_eq!(exhaust(|_| throttles.password("a", address(1))), 10);
        assert_eq!(
            exhaust(|number| throttles.password("b", address(number.max(2)))),
            50
        );
        assert_eq!(
            exhaust(|number| throttles.password(&number.to_string(), address(0))),
            100
        );
        assert_eq!(exhaust(|_| throttles.code(1)), 10);
        assert_eq!(
            (0..300)
                .filter(|_| throttles.password_check("a").is_ok())
                .count(),
            200
        );
    }

    #[test]
    fn one_address_cannot_lock_a_user_out() {
        let (throttles, clock) = throttles();
        for _minute in 0..600 {
            exhaust(|_| throttles.password("a", address(1)));
            assert!(throttles.password("a", address(2)).is_ok());
            clock.advance(Duration::from_secs(60));
        }
    }

    #[test]
    fn concurrent_attempts_count_and_successful_ones_do_not() {
        let (throttles, _) = throttles();
        for _ in 0..20 {
            let running = Vec::from_iter(std::iter::from_fn(|| {
                throttles.password("a", address(1)).ok()
            }));
            assert_eq!(running.len(), 10);
        }
    }
}
