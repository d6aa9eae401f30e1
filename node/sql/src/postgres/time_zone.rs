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
    use super::*;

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
