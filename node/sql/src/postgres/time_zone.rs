//! The spellings of a time zone that `SET TIME ZONE` accepts.

use datafusion::arrow::array::timezone::Tz;
use jiff::tz::TimeZone;

use crate::catalog::UTC;

/// Returns the IANA name for a zone name in any case, or for an offset of whole hours.
///
/// As in Postgres, a number or an interval counts east of Greenwich, while `+02:00` and `GMT+2` count west.
pub(super) fn canonical_name(value: &str) -> Option<String> {
    let lower = value.to_ascii_lowercase();
    let hours_east = if let Some(interval) = lower.strip_prefix("interval") {
        whole_hours(interval.trim_end_matches("hourtominute"))
    } else if let Some(offset) = lower
        .strip_prefix("gmt")
        .or_else(|| lower.strip_prefix("utc"))
    {
        whole_hours(offset).map(|hours| -hours)
    } else {
        whole_hours(value).map(|hours| if value.contains(':') { -hours } else { hours })
    };
    let name = match hours_east {
        Some(0) => UTC.to_owned(),
        Some(hours) => format!("Etc/GMT{:+}", -hours),
        None => TimeZone::get(value).ok()?.iana_name()?.to_owned(),
    };
    name.parse::<Tz>().is_ok().then_some(name)
}

fn whole_hours(offset: &str) -> Option<i32> {
    let hours: i8 = offset.strip_suffix(":00").unwrap_or(offset).parse().ok()?;
    Some(hours.into())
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
            ("+05:30", None),
            ("20", None),
            ("Mars/Olympus", None),
        ] {
            assert_eq!(canonical_name(value).as_deref(), expected, "{value}");
        }
    }
}
