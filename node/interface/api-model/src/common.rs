//! Types that many requests and responses share.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

/// An error response.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ErrorBody {
    /// A description of the error for people.
    pub error: String,
    /// The kind of error, which determines the HTTP status.
    #[serde(default)]
    #[schema(required)]
    pub kind: String,
    /// The specific reason, for errors to which a client may want to react.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub code: Option<ErrorCode>,
}

/// The specific reason of an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErrorCode {
    /// The email address or the password is wrong.
    WrongPassword,
    /// The account has a second factor, so `totp` is required.
    TotpRequired,
    /// The code is wrong or was already used.
    WrongTotp,
    /// The shared link needs a password.
    LinkPasswordRequired,
    /// Too many attempts were made for this account or from this address.
    TooManyAttempts,
    /// The account has no password, so it must sign in again before this change.
    SignInAgain,
    /// The new password is too short, too long or easy to guess.
    WeakPassword,
    /// The text is not an email address.
    InvalidEmail,
    /// Another account has this email address.
    EmailTaken,
    /// The link is unknown, used or expired.
    InvalidLink,
    /// The invitation was sent to another email address.
    WrongRecipient,
    /// The node does not let the caller create an account.
    SignUpClosed,
    /// The node does not send email.
    NoMail,
    /// The change would leave a team without an owner, or the service without an operator.
    LastOwner,
    /// The team still owns sites.
    TeamHasSites,
    /// Another site has this domain.
    DomainTaken,
    /// Neither the DNS record nor the file holds the token.
    DomainNotProved,
    /// A limit on teams, sites, members or invitations is reached.
    LimitReached,
    /// The service requires single sign-on.
    SsoRequired,
    /// The shared link or public dashboard does not show this.
    NotShared,
}

/// Selects one page of a list.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default)]
pub struct PageParameters {
    /// Includes only entries that match this text.
    pub search: Option<String>,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The page size: 100 by default and 1,000 at most.
    pub limit: Option<usize>,
}

/// A 64-bit id. It is sent as a decimal string, because JavaScript numbers are exact only up to 2^53.
#[derive(Clone, Copy, Debug, PartialEq, Eq, utoipa::ToSchema)]
#[schema(value_type = String)]
pub struct TextId(pub u64);

impl fmt::Display for TextId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl Serialize for TextId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for TextId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map(Self).map_err(D::Error::custom)
    }
}

/// A point in time. It is sent as an RFC 3339 string in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, utoipa::ToSchema)]
#[schema(value_type = String)]
pub struct ApiTime(
    /// Milliseconds since the Unix epoch.
    pub i64,
);

impl fmt::Display for ApiTime {
    /// Writes the number of milliseconds if the time is outside the range of the calendar.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match jiff::Timestamp::from_millisecond(self.0) {
            Ok(timestamp) => timestamp.fmt(formatter),
            Err(_) => self.0.fmt(formatter),
        }
    }
}

impl Serialize for ApiTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for ApiTime {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        match text.parse::<jiff::Timestamp>() {
            Ok(timestamp) => Ok(Self(timestamp.as_millisecond())),
            Err(error) => text.parse().map(Self).map_err(|_| D::Error::custom(error)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn times_round_trip_even_outside_the_calendar() {
        for (time, text) in [
            (ApiTime(0), "1970-01-01T00:00:00Z"),
            (ApiTime(1_797_781_437_015), "2026-12-20T15:43:57.015Z"),
            (ApiTime(i64::MAX), "9223372036854775807"),
        ] {
            assert_eq!(json!(time), json!(text));
            assert_eq!(from_value::<ApiTime>(json!(text)).unwrap(), time);
        }
        assert!(from_value::<ApiTime>(json!("yesterday")).is_err());
    }

    #[test]
    fn ids_are_decimal_strings() {
        let text = json!("18446744073709551615");
        assert_eq!(json!(TextId(u64::MAX)), text);
        assert_eq!(from_value::<TextId>(text).unwrap(), TextId(u64::MAX));
        assert!(from_value::<TextId>(json!("-1")).is_err());
    }
}
