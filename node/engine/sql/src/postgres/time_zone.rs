//! The spellings of a time zone that `SET TIME ZONE` accepts.

use datafusion::arrow::array::timezone::Tz;
use jiff::tz::{Offset, TimeZone};

use crate::{catalog::UTC, zone_names};

/// Returns the name under which a setting is stored and shown, for a zone name in any case or for an offset.
///
/// As in Postgres, a number or an interval counts east of Greenwich, while `+02:00` and `GMT+2` count west.
pub(super) fn canonical_name(value: &str) -> Option<String> {
    let lower = value.to_ascii_lowercase();
    let offset = match (lower.strip_prefix("interval"), value.parse::<f64>()) {
        (Some(interval), _) => Some(zone_names::offset(
            interval.trim_end_matches("hourtominute"),
        )?),
        (None, Ok(hours)) => Some(from_hours(hours)?),
        (None, Err(_)) => zone_names::posix_offset(value),
    };
    let is_known = |name: &String| name.parse::<Tz>().is_ok();
    let Some(offset) = offset else {
        return Some(TimeZone::get(value).ok()?.iana_name()?.to_owned()).filter(is_known);
    };
    // Drivers understand the IANA names, which exist for most whole hours.
    let iana_name = match (offset.seconds() / 3_600, offset.seconds() % 3_600) {
        (0, 0) => Some(UTC.to_owned()),
        (hours, 0) => Some(format!("Etc/GMT{:+}", -hours)).filter(is_known),
        _ => None,
    };
    Some(iana_name.unwrap_or_else(|| zone_names::fixed_name(offset)))
}

/// Returns `None` unless the offset is whole minutes and less than a day.
fn from_hours(hours: f64) -> Option<Offset> {
    let minutes = hours * 60.0;
    let is_valid = hours.abs() < 24.0 && minutes.fract() == 0.0;
    is_valid.then(|| Offset::from_seconds(minutes as i32 * 60).ok())?
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, Offset as _, TimeZone as _};
    use jiff::{Timestamp, tz::AmbiguousOffset};

    use super::*;

    #[test]
    fn arrow_and_reports_agree_on_every_clock_change_of_every_zone() {
        let (from, to) = (Timestamp::UNIX_EPOCH, "2045-01-01T00:00Z".parse().unwrap());
        let mut checked = 0;
        for name in jiff::tz::db().available() {
            let reports = TimeZone::get(name.as_str()).unwrap();
            let arrow: Tz = name.as_str().parse().unwrap();
            let changes = reports.following(from).map(|change| change.timestamp());
            for change in changes.take_while(|change| *change < to) {
                let before = change.as_second() - 1;
                let offset_before = reports.to_offset(Timestamp::from_second(before).unwrap());
                let naive = |second| DateTime::from_timestamp(second, 0).unwrap().naive_utc();
                let offsets = [before, before + 1].map(|second| {
                    let offset = arrow.offset_from_utc_datetime(&naive(second));
                    offset.fix().local_minus_utc()
                });
                let expected = [offset_before, reports.to_offset(change)];
                assert_eq!(offsets, expected.map(|it| it.seconds()), "{name} {change}");

                // The earlier of the two wall clock times of a change is skipped or repeated.
                let earlier = expected[0].min(expected[1]);
                let local = naive(change.as_second() + i64::from(earlier.seconds()));
                let found = arrow.offset_from_local_datetime(&local);
                let found = found.latest().map(|it| it.fix().local_minus_utc());
                let local = reports.to_ambiguous_timestamp(earlier.to_datetime(change));
                let is_gap = matches!(local.offset(), AmbiguousOffset::Gap { .. });
                assert_eq!(found, (!is_gap).then_some(offsets[1]), "{name} {change}");
                checked += 1;
            }
        }
        assert!(checked > 20_000, "{checked}");
    }

    #[test]
    fn offsets_have_the_sign_that_postgres_gives_them() {
        for (value, expected) in [
            ("asia/TOKYO", Some("Asia/Tokyo")),
            ("utc", Some("UTC")),
            ("-7", Some("Etc/GMT+7")),
            ("interval+09:00hourtominute", Some("Etc/GMT-9")),
            ("+09:00", Some("Etc/GMT+9")),
            ("GMT-3", Some("Etc/GMT-3")),
            ("UTC+0", Some("UTC")),
            ("+05:30", Some("<-05:30>+05:30")),
            ("gmt-5:45", Some("<+05:45>-05:45")),
            ("-3.5", Some("<-03:30>+03:30")),
            ("interval+09:30", Some("<+09:30>-09:30")),
            ("<+09:30>-09:30", Some("<+09:30>-09:30")),
            ("15", Some("<+15:00>-15:00")),
            ("+0530", None),
            ("+05:60", None),
            ("+-5:30", None),
            ("0.001", None),
            ("NaN", None),
            ("Mars/Olympus", None),
        ] {
            assert_eq!(canonical_name(value).as_deref(), expected, "{value}");
        }
    }
}
