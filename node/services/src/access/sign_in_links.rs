//! Links that open the dashboard signed in: each has a code that is exchanged for its maker's token, once and soon.
//!
//! Codes live in this node's memory alone, and there only hashed. What a code gives is what its maker has, never more.

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_metadata::{Secret, SecretHash};
use ringtail_proto::ErrorKind;
use ringtail_runtime::Clock;

use crate::error::ApiError;

/// So long a code may be used.
pub const LIFETIME: Duration = Duration::from_secs(5 * 60);
/// Unused codes at one time.
const CODES_MAX: usize = 1_000;
/// 128 random bits.
const CODE_BYTES: usize = 16;

/// The codes of links that nobody has opened yet.
pub struct SignInLinks {
    clock: Arc<dyn Clock>,
    unused: Mutex<HashMap<SecretHash, Unused>>,
}

struct Unused {
    token: Secret,
    /// On the clock that never falls.
    expires: Duration,
}

impl SignInLinks {
    /// Creates an empty set of links.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            unused: Mutex::default(),
        }
    }

    /// A new code for the holder of this token.
    pub fn make(&self, token: Secret) -> Result<String, ApiError> {
        let mut random = [0; CODE_BYTES];
        getrandom::fill(&mut random).map_err(ApiError::internal)?;
        let code = hex::encode(random);
        let now = self.clock.elapsed();
        let mut unused = self.unused.lock();
        unused.retain(|_, link| link.expires > now);
        if unused.len() >= CODES_MAX {
            let message = format!("{CODES_MAX} sign-in links are unused: open one, or wait");
            return Err(ApiError::new(ErrorKind::RateLimited, message));
        }
        let expires = now + LIFETIME;
        // Found by its hash: how long that takes tells nothing about the code.
        unused.insert(SecretHash::of(&code), Unused { token, expires });
        Ok(code)
    }

    /// The token behind a code, which is worth nothing from now on.
    pub fn exchange(&self, code: &str) -> Result<Secret, ApiError> {
        let found = self.unused.lock().remove(&SecretHash::of(code));
        found
            .filter(|link| link.expires > self.clock.elapsed())
            .map(|link| link.token)
            .ok_or_else(|| {
                let message = "this sign-in link was used already, or has expired";
                ApiError::new(ErrorKind::Unauthenticated, message)
            })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use ringtail_proto::UnixMillis;

    use super::*;

    /// Seconds that the test sets.
    #[derive(Default)]
    struct Told(AtomicU64);

    impl Clock for Told {
        fn now(&self) -> UnixMillis {
            UnixMillis(0)
        }

        fn elapsed(&self) -> Duration {
            Duration::from_secs(self.0.load(Ordering::Relaxed))
        }
    }

    fn links() -> (SignInLinks, Arc<Told>) {
        let clock = Arc::new(Told::default());
        (SignInLinks::new(clock.clone()), clock)
    }

    fn token() -> Secret {
        Secret::from_text("a token of somebody").unwrap()
    }

    fn refused(links: &SignInLinks, code: &str) {
        let refusal = links.exchange(code).unwrap_err();
        assert_eq!(refusal.kind, ErrorKind::Unauthenticated);
    }

    #[test]
    fn a_code_is_good_for_one_use() {
        let (links, _) = links();
        let (first, second) = (links.make(token()).unwrap(), links.make(token()).unwrap());
        assert_ne!(first, second);
        assert_eq!(first.len(), 2 * CODE_BYTES);
        assert_eq!(links.exchange(&first).unwrap(), token());
        refused(&links, &first);
        refused(&links, "");
        assert_eq!(links.exchange(&second).unwrap(), token());
    }

    #[test]
    fn a_code_is_good_for_five_minutes() {
        let (links, clock) = links();
        let (early, late) = (links.make(token()).unwrap(), links.make(token()).unwrap());
        clock.0.store(299, Ordering::Relaxed);
        assert_eq!(links.exchange(&early).unwrap(), token());
        clock.0.store(300, Ordering::Relaxed);
        refused(&links, &late);
    }

    #[test]
    fn so_many_codes_wait_and_no_more_until_some_are_gone() {
        let (links, clock) = links();
        let codes: Vec<String> = (0..CODES_MAX)
            .map(|_| links.make(token()).unwrap())
            .collect();
        let refusal = links.make(token()).unwrap_err();
        assert_eq!(refusal.kind, ErrorKind::RateLimited);
        links.exchange(&codes[0]).unwrap();
        links.make(token()).unwrap();
        links.make(token()).unwrap_err();
        clock.0.store(300, Ordering::Relaxed);
        links.make(token()).unwrap();
        assert_eq!(links.unused.lock().len(), 1);
    }
}
