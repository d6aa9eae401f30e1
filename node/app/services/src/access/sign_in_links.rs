//! Sign-in links for the dashboard. Each has a short-lived, single-use code that is exchanged for its creator's token.
//!
//! Codes are stored only in this node's memory, as hashes. A code never grants more than its creator's permissions.

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_metadata::{Secret, SecretHash};
use ringtail_proto::ErrorKind;
use ringtail_runtime::Clock;

use crate::{error::ApiError, quotas::SharePermit};

/// How long a code is valid.
pub const LIFETIME: Duration = Duration::from_secs(5 * 60);
/// 128 random bits.
const CODE_BYTES: usize = 16;

/// The unused codes of sign-in links.
pub struct SignInLinks {
    clock: Arc<dyn Clock>,
    unused: Mutex<HashMap<SecretHash, UnusedCode>>,
}

struct UnusedCode {
    token: Secret,
    /// The expiry time on the monotonic clock.
    expires: Duration,
    _permit: SharePermit,
}

impl SignInLinks {
    /// Creates an empty set of links.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            unused: Mutex::default(),
        }
    }

    /// Creates a code that can be exchanged for `token`. `acquire` is called once expired codes have released their
    /// permits.
    pub fn create(
        &self,
        token: Secret,
        acquire: impl FnOnce() -> Result<SharePermit, ApiError>,
    ) -> Result<String, ApiError> {
        let mut random = [0; CODE_BYTES];
        getrandom::fill(&mut random).map_err(ApiError::internal)?;
        let code = hex::encode(random);
        let now = self.clock.elapsed();
        let mut unused = self.unused.lock();
        unused.retain(|_, link| link.expires > now);
        let expires = now + LIFETIME;
        // Codes are looked up by hash, so the lookup time reveals nothing about them.
        unused.insert(
            SecretHash::of(&code),
            UnusedCode {
                token,
                expires,
                _permit: acquire()?,
            },
        );
        Ok(code)
    }

    /// Consumes a code and returns its token.
    pub fn exchange(&self, code: &str) -> Result<Secret, ApiError> {
        let found = self.unused.lock().remove(&SecretHash::of(code));
        found
            .filter(|link| link.expires > self.clock.elapsed())
            .map(|link| link.token)
            .ok_or_else(invalid_code)
    }
}

pub(super) fn invalid_code() -> ApiError {
    let message = "this sign-in link has expired or was already used";
    ApiError::new(ErrorKind::Unauthenticated, message)
}

#[cfg(test)]
mod tests {
    use ringtail_proto::UnixMillis;
    use ringtail_runtime::FixedClock;

    use super::*;
    use crate::quotas::{Holdings, SharedResource};

    const CODES_MAX: usize = 1_000;

    /// Links with the permits of one node.
    struct TestLinks(SignInLinks, Arc<Holdings>);

    impl TestLinks {
        fn create(&self, token: Secret) -> Result<String, ApiError> {
            self.0.create(token, || {
                self.1.acquire_for_test(SharedResource::SignInLinks)
            })
        }

        fn exchange(&self, code: &str) -> Result<Secret, ApiError> {
            self.0.exchange(code)
        }
    }

    fn links() -> (TestLinks, Arc<FixedClock>) {
        let clock = Arc::new(FixedClock::new(UnixMillis(0)));
        (
            TestLinks(SignInLinks::new(clock.clone()), Arc::default()),
            clock,
        )
    }

    fn token() -> Secret {
        Secret::from_text("a token for the tests").unwrap()
    }

    fn assert_rejected(links: &TestLinks, code: &str) {
        let rejection = links.exchange(code).unwrap_err();
        assert_eq!(rejection.kind, ErrorKind::Unauthenticated);
    }

    #[test]
    fn code_is_single_use() {
        let (links, _) = links();
        let (first, second) = (
            links.create(token()).unwrap(),
            links.create(token()).unwrap(),
        );
        assert_ne!(first, second);
        assert_eq!(first.len(), 2 * CODE_BYTES);
        assert_eq!(links.exchange(&first).unwrap(), token());
        assert_rejected(&links, &first);
        assert_rejected(&links, "");
        assert_eq!(links.exchange(&second).unwrap(), token());
    }

    #[test]
    fn code_expires_after_five_minutes() {
        let (links, clock) = links();
        let (early, late) = (
            links.create(token()).unwrap(),
            links.create(token()).unwrap(),
        );
        clock.advance(Duration::from_secs(299));
        assert_eq!(links.exchange(&early).unwrap(), token());
        clock.advance(Duration::from_secs(1));
        assert_rejected(&links, &late);
    }

    #[test]
    fn number_of_unused_codes_is_bounded() {
        let (links, clock) = links();
        let codes: Vec<String> = (0..CODES_MAX)
            .map(|_| links.create(token()).unwrap())
            .collect();
        let rejection = links.create(token()).unwrap_err();
        assert_eq!(rejection.kind, ErrorKind::RateLimited);
        links.exchange(&codes[0]).unwrap();
        links.create(token()).unwrap();
        links.create(token()).unwrap_err();
        clock.advance(Duration::from_secs(300));
        links.create(token()).unwrap();
        assert_eq!(links.0.unused.lock().len(), 1);
    }
}
