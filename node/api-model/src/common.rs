//! Types that many requests and responses share.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

/// An error response.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ErrorBody {
    /// A description of the error for people.
    pub error: String,
    /// The kind of error, which determines the HTTP status.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required))]
    pub kind: String,
}

/// A 64-bit id. It is sent as a decimal string, because JavaScript numbers are exact only up to 2^53.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(value_type = String))]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(value_type = String))]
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
