//! The time of an event, corrected for the error of the sender's clock.

use jiff::{civil::DateTime, tz::Offset};
use ringtail_proto::UnixMillis;

use super::Value;
use crate::{dialects::events::parse_time, responses::EventError};

/// The largest difference between the sending and the receipt that is not corrected. Some SDKs round the sending time
/// to seconds, and some keep it when they retry.
const SKEW_IGNORED_MS_MAX: u64 = 60_000;

/// Parses a Unix time in any unit, or a date and time. A time without an offset is in UTC.
pub(super) fn parse(value: Value<'_>) -> Result<Option<UnixMillis>, EventError> {
    if matches!(value.raw(), "" | "0" | "-1") {
        return Ok(None);
    }
    let text = match value {
        Value::Literal(number) => number.into(),
        other => other.text(),
    };
    let time = parse_time(&text).or_else(|error| {
        let civil = text.parse::<DateTime>().ok();
        let time = civil.and_then(|civil| Offset::UTC.to_timestamp(civil).ok());
        time.map(|time| UnixMillis(time.as_millisecond()))
            .ok_or(error)
    });
    time.map(Some)
}

/// Returns the milliseconds to add to the times of a sender whose clock showed `sent_at` at `receipt`.
pub(super) fn skew_ms(sent_at: Value<'_>, receipt: UnixMillis) -> i64 {
    let sent_at = parse(sent_at).ok().flatten().unwrap_or(receipt);
    let skew_ms = receipt.0.saturating_sub(sent_at.0);
    if skew_ms.unsigned_abs() > SKEW_IGNORED_MS_MAX {
        skew_ms
    } else {
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOON: UnixMillis = UnixMillis(1_795_262_400_000);

    #[test]
    fn every_spelling_of_a_time_is_read() {
        for text in [
            "1795262400",
            "1795262400.0",
            "1795262400000",
            "1795262400000000",
            "2026-11-21T12:00:00Z",
            "2026-11-21T13:00:00.000000+01:00",
            "2026-11-21T13:00:00+0100",
            "2026-11-21T12:00:00",
            "2026-11-21 12:00:00",
        ] {
            assert_eq!(parse(text.into()), Ok(Some(NOON)), "{text}");
        }
        assert_eq!(parse("0".into()), Ok(None));
        assert!(parse("noon".into()).is_err());
    }

    #[test]
    fn only_a_difference_of_more_than_a_minute_is_skew() {
        for (sent_at, expected) in [
            ("2026-11-21T11:59:00Z", 0),
            ("2026-11-21T11:58:59Z", 61_000),
            ("2026-11-21T13:00:00Z", -3_600_000),
            ("soon", 0),
            ("", 0),
        ] {
            assert_eq!(skew_ms(sent_at.into(), NOON), expected, "{sent_at}");
        }
    }
}
