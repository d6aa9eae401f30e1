//! Consistency tokens, which ensure that a client never gets an older response than before, from any node.

use std::{fmt, str::FromStr};

use ringtail_analytics::SiteView;
use ringtail_proto::{LogIndex, SiteId, UnixMillis};

use crate::{error::QueryError, source::SiteInfo};

/// The format version, which is the first field of a token.
const FORMAT_VERSION: &str = "2";
/// The format version from before sites could switch generations.
const FORMAT_VERSION_WITHOUT_SWITCHES: &str = "1";
/// The maximum clock skew between nodes. A token's time is trusted only this far into the future.
const NOW_AHEAD_MS_MAX: i64 = 10 * 60_000;

/// Records how much of a site's data a client has seen. Its text form is the opaque token in `meta.session`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsistencyToken {
    /// The site that the token belongs to.
    pub site: SiteId,
    /// The log position that the client has seen.
    pub position: ReadPosition,
    /// The time of the previous query, which keeps "today" from moving back to the previous day.
    pub now: UnixMillis,
    /// The number of times that the site had switched generations.
    pub switches: u64,
}

/// The part of a site's log that a response includes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadPosition {
    /// The last included entry of the site's partition.
    pub index: LogIndex,
    /// The last entry up to which all events are counted, including late ones.
    pub complete: LogIndex,
}

impl ReadPosition {
    /// Returns the read position of a site whose partition has applied the log up to `index`.
    #[must_use]
    pub fn new(index: LogIndex, source: &SiteView) -> Self {
        let incomplete = source.incomplete_since();
        Self {
            index,
            complete: incomplete.map_or(index, |since| LogIndex(since.0.saturating_sub(1))),
        }
    }

    /// Returns true if this position includes everything that `other` includes.
    #[must_use]
    pub fn includes(&self, other: Self) -> bool {
        self.index >= other.index && self.complete >= other.complete
    }
}

impl ConsistencyToken {
    /// Returns the token of a response that is computed from a site's state at the log position `index`.
    pub(crate) fn for_response(
        site: &SiteInfo,
        source: &SiteView,
        index: LogIndex,
        now: UnixMillis,
    ) -> Self {
        Self {
            site: site.id,
            position: ReadPosition::new(index, source),
            now,
            switches: site.switches,
        }
    }

    /// Parses the consistency token of a query for `site`.
    ///
    /// # Errors
    ///
    /// Fails if the token is invalid or belongs to another site.
    pub fn parse(token: &str, site: SiteId) -> Result<Self, QueryError> {
        let parsed: Self = token.parse()?;
        if parsed.position.complete > parsed.position.index {
            return Err(invalid_token());
        }
        if parsed.site == site {
            return Ok(parsed);
        }
        let message = "session belongs to another site; send meta.session from this site's last response, or omit it";
        Err(QueryError::Invalid(message.to_owned()))
    }

    /// Returns the time to use for the next query, given the node's clock.
    #[must_use]
    pub fn now(&self, clock: UnixMillis) -> UnixMillis {
        let latest = UnixMillis(clock.0.saturating_add(NOW_AHEAD_MS_MAX));
        self.now.min(latest).max(clock)
    }
}

impl fmt::Display for ConsistencyToken {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (site, index, complete) =
            (self.site.0, self.position.index.0, self.position.complete.0);
        let (now, switches) = (self.now.0, self.switches);
        write!(
            formatter,
            "{FORMAT_VERSION}.{site:x}.{index:x}.{complete:x}.{now:x}.{switches:x}"
        )
    }
}

impl FromStr for ConsistencyToken {
    type Err = QueryError;

    fn from_str(token: &str) -> Result<Self, QueryError> {
        let fields: Vec<&str> = token.splitn(7, '.').collect();
        let (site, index, complete, now, switches) = match *fields.as_slice() {
            [FORMAT_VERSION, site, index, complete, now, switches] => {
                (site, index, complete, now, switches)
            }
            [FORMAT_VERSION_WITHOUT_SWITCHES, site, index, complete, now] => {
                (site, index, complete, now, "0")
            }
            _ => return Err(invalid_token()),
        };
        let number = |text: &str| u64::from_str_radix(text, 16).map_err(|_| invalid_token());
        let now = i64::from_str_radix(now, 16).map_err(|_| invalid_token())?;
        Ok(Self {
            site: SiteId(number(site)?),
            position: ReadPosition {
                index: LogIndex(number(index)?),
                complete: LogIndex(number(complete)?),
            },
            now: UnixMillis(now),
            switches: number(switches)?,
        })
    }
}

fn invalid_token() -> QueryError {
    let message = "invalid session; send meta.session from a response unchanged, or omit it";
    QueryError::Invalid(message.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample_token(index: u64, complete: u64) -> ConsistencyToken {
        ConsistencyToken {
            site: SiteId(77),
            position: ReadPosition {
                index: LogIndex(index),
                complete: LogIndex(complete),
            },
            now: UnixMillis(1_700_000_000_000),
            switches: 3,
        }
    }

    #[test]
    fn token_round_trips() {
        let token = sample_token(u64::MAX, 12);
        assert_eq!(
            ConsistencyToken::parse(&token.to_string(), SiteId(77)).ok(),
            Some(token)
        );
        let before = ConsistencyToken::parse("1.4d.c.9.1", SiteId(77));
        assert_eq!(before.map(|parsed| parsed.switches).ok(), Some(0));
    }

    #[test]
    fn invalid_or_foreign_token_is_rejected() {
        let token = sample_token(9, 9).to_string();
        assert!(ConsistencyToken::parse(&token, SiteId(78)).is_err());
        for invalid in [
            "",
            "1",
            "3.4d.9.9.1.1",
            "2.4d.9.9.1",
            "2.4d.9.9.1.1.1",
            "2.4d.9.9.1.x",
            "1.4d.9.9",
            "1.4d.9.9.1.1",
            "1.4d.-9.9.1",
            "1.4d.9.x.1",
            "1.4d.9.a.1",
            "1.4d.11111111111111111.9.1",
        ] {
            assert!(
                ConsistencyToken::parse(invalid, SiteId(77)).is_err(),
                "{invalid:?}"
            );
        }
    }

    #[test]
    fn includes_compares_both_indexes() {
        let position = |index, complete| sample_token(index, complete).position;
        assert!(position(5, 4).includes(position(5, 4)));
        assert!(!position(5, 3).includes(position(5, 4)));
        assert!(!position(4, 4).includes(position(5, 4)));
    }

    #[test]
    fn time_is_monotonic_and_a_forged_future_is_bounded() {
        let token = sample_token(1, 1);
        let earlier = UnixMillis(token.now.0 - 1_000);
        let later = UnixMillis(token.now.0 + 1_000);
        assert_eq!(token.now(earlier), token.now);
        assert_eq!(token.now(later), later);
        let long_ago = UnixMillis(0);
        assert_eq!(token.now(long_ago), UnixMillis(NOW_AHEAD_MS_MAX));
        let forged = ConsistencyToken {
            now: UnixMillis(i64::MAX),
            ..token
        };
        assert_eq!(forged.now(later), UnixMillis(later.0 + NOW_AHEAD_MS_MAX));
    }
}
