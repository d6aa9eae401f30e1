//! The sessions of accounts, and the value of their cookie.

use ringtail_metadata::{ClusterRecord, ClusterRecordKey, MetadataError, Stored};
use ringtail_proto::{Feature, UnixMillis};
use serde::{Deserialize, Serialize};

use super::key;
use crate::{
    User,
    secrets::{hash_hex, matches_hash, random_hex},
};

/// The lifetime of a session: 30 days.
pub const SESSION_SECONDS_MAX: u32 = 30 * 86_400;
/// The time after which a cookie that was not renewed is rejected: 7 days.
const IDLE_MS_MAX: i64 = 7 * 86_400_000;
const USER_AGENT_BYTES_MAX: usize = 200;
const PREFIX: &str = "rt_session_";

/// A signed-in browser or script. The secret itself is not stored.
#[derive(Clone, Serialize, Deserialize)]
pub struct Session {
    /// The id of the user.
    pub user: u64,
    /// The [`User::epoch`] at sign-in.
    pub epoch: u64,
    /// The end of the session.
    pub expires: UnixMillis,
    /// The `User-Agent` header of the sign-in.
    pub user_agent: String,
    secret_hash: String,
    /// Signs the time in the cookie. Clients never see it.
    time_key: String,
}

impl Session {
    /// Creates a session and returns it with the value of its cookie.
    #[must_use]
    pub fn new(user: &Stored<User>, user_agent: &str, now: UnixMillis) -> (Self, String) {
        let secret = random_hex();
        let session = Self {
            user: user.id,
            epoch: user.record.epoch,
            expires: UnixMillis(now.0 + i64::from(SESSION_SECONDS_MAX) * 1_000),
            user_agent: user_agent[..user_agent.floor_char_boundary(USER_AGENT_BYTES_MAX)]
                .to_owned(),
            secret_hash: hash_hex(&secret),
            time_key: random_hex(),
        };
        let cookie = session.cookie(&secret, now);
        (session, cookie)
    }

    /// Returns `true` unless the session has expired or a change of the user has revoked it.
    #[must_use]
    pub fn is_valid(&self, user: &User, now: UnixMillis) -> bool {
        now < self.expires && self.epoch == user.epoch && !user.is_disabled
    }

    /// Returns `true` if the time in the cookie is genuine and recent.
    #[must_use]
    pub fn accepts(&self, cookie: &SessionCookie<'_>, now: UnixMillis) -> bool {
        matches_hash(&self.signed_text(cookie.renewed), cookie.signature)
            && now.0.saturating_sub(cookie.renewed.0) < IDLE_MS_MAX
    }

    /// Returns the value of the cookie with the current time.
    #[must_use]
    pub fn renew(&self, cookie: &SessionCookie<'_>, now: UnixMillis) -> String {
        self.cookie(cookie.secret, now)
    }

    fn cookie(&self, secret: &str, now: UnixMillis) -> String {
        format!(
            "{PREFIX}{secret}_{}_{}",
            now.0,
            hash_hex(&self.signed_text(now))
        )
    }

    fn signed_text(&self, time: UnixMillis) -> String {
        format!("{} {}", self.time_key, time.0)
    }
}

impl ClusterRecord for Session {
    const KIND: &'static str = "session";
    const COUNT_MAX: u32 = 20_000_000;
    const FEATURE: Feature = Feature::Accounts;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        key(&self.secret_hash, Some(self.user))
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

/// The parts of an account's cookie: the session's secret, and the signed time of its last renewal.
///
/// Because the time is in the cookie, an idle session ends although using a session writes nothing.
pub struct SessionCookie<'a> {
    secret: &'a str,
    renewed: UnixMillis,
    signature: &'a str,
}

impl<'a> SessionCookie<'a> {
    /// Splits a cookie. Returns `None` if it does not have the format of an account's cookie.
    #[must_use]
    pub fn parse(text: &'a str) -> Option<Self> {
        let (secret, rest) = text.strip_prefix(PREFIX)?.split_once('_')?;
        let (renewed, signature) = rest.split_once('_')?;
        Some(Self {
            secret,
            renewed: UnixMillis(renewed.parse().ok()?),
            signature,
        })
    }

    /// Returns the name of the session's record.
    pub(crate) fn record_name(&self) -> String {
        hash_hex(self.secret)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::EmailAddress;

    fn user() -> Stored<User> {
        let email = EmailAddress::parse("a@example.org").unwrap();
        Stored {
            id: 1,
            made_by: String::new(),
            made_at: UnixMillis(0),
            record: User::new(email, "", Default::default()),
        }
    }

    #[test]
    fn an_idle_cookie_expires_and_its_time_cannot_be_changed() {
        let (session, text) = Session::new(&user(), "", UnixMillis(0));
        let accepts = |text: &str, now| {
            session.accepts(&SessionCookie::parse(text).unwrap(), UnixMillis(now))
        };
        assert!(accepts(&text, IDLE_MS_MAX - 1) && !accepts(&text, IDLE_MS_MAX));
        assert!(!accepts(&text.replace("_0_", "_1_"), IDLE_MS_MAX));
        let renewed = session.renew(&SessionCookie::parse(&text).unwrap(), UnixMillis(1));
        assert!(accepts(&renewed, IDLE_MS_MAX));
    }

    #[test]
    fn the_record_does_not_contain_the_secret() {
        let (session, text) = Session::new(&user(), &"ü".repeat(500), UnixMillis(0));
        let cookie = SessionCookie::parse(&text).unwrap();
        assert_eq!(cookie.secret.len(), 64);
        assert!(
            !serde_json::to_string(&session)
                .unwrap()
                .contains(cookie.secret)
        );
        assert_eq!(session.user_agent.len(), USER_AGENT_BYTES_MAX);
    }

    #[test]
    fn a_session_ends_with_its_lifetime_its_epoch_or_its_user() {
        let user = user();
        let (session, _) = Session::new(&user, "", UnixMillis(0));
        let last = UnixMillis(session.expires.0 - 1);
        assert!(
            session.is_valid(&user.record, last)
                && !session.is_valid(&user.record, session.expires)
        );
        assert!(!session.is_valid(
            &User {
                epoch: 1,
                ..user.record.clone()
            },
            last
        ));
        assert!(!session.is_valid(
            &User {
                is_disabled: true,
                ..user.record
            },
            last
        ));
    }
}
