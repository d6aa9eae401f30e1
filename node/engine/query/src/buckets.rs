//! Splits a range into minutes, hours, days, weeks or months in the site's time zone.

use jiff::{ToSpan, civil::Date};
use ringtail_analytics::{DAY_MS, HOUR_MS, Zone};
use ringtail_proto::UnixMillis;

use crate::{
    calendar::Calendar,
    dimension::Interval,
    error::{QueryError, invalid},
    period::{MINUTE_MS, TimeRange, shifted},
};

/// A part of a range, with its label in the response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Bucket {
    pub(crate) start: UnixMillis,
    /// The exclusive end.
    pub(crate) end: UnixMillis,
    /// `2024-01-01` for a day, a week (its Monday, or the first day of a range that starts mid-week) and a month (its
    /// first day); `2024-01-01 13:00:00` for an hour or a minute. An hour that repeats when clocks go back yields two
    /// buckets with the same label.
    pub(crate) label: String,
}

impl Bucket {
    /// Returns the only bucket of a query without a time dimension.
    pub(crate) const fn whole(range: &TimeRange) -> Self {
        Self {
            start: range.start,
            end: range.end,
            label: String::new(),
        }
    }
}

/// The maximum number of buckets in a time series.
pub(crate) const BUCKETS_MAX: usize = 10_000;

/// Returns the interval that `time` means for this range, chosen as Plausible does.
pub(crate) fn default_interval(range: &TimeRange) -> Interval {
    const WEEK_MS: i64 = 7 * DAY_MS;
    let length = range.end.0 - range.start.0;
    if range.is_realtime || length <= 2 * HOUR_MS {
        Interval::Minute
    } else if length <= 48 * HOUR_MS {
        Interval::Hour
    } else if length <= 40 * DAY_MS {
        Interval::Day
    } else if length <= 52 * WEEK_MS {
        Interval::Week
    } else {
        Interval::Month
    }
}

/// Splits a range into buckets. The first and last buckets are clipped to the range.
pub(crate) fn buckets(
    range: &TimeRange,
    interval: Interval,
    calendar: &Calendar,
    zone: &Zone,
) -> Result<Vec<Bucket>, QueryError> {
    let mut buckets = Vec::new();
    let mut start = range.start;
    while start < range.end {
        if buckets.len() == BUCKETS_MAX {
            return invalid(format!(
                "the range has more than {BUCKETS_MAX} buckets of {}; narrow the range or use a wider interval",
                interval.name()
            ));
        }
        let (label, end) = bucket_at(start, interval, calendar, zone)?;
        let end = end.min(range.end);
        buckets.push(Bucket { start, end, label });
        start = end;
    }
    Ok(buckets)
}

/// Returns the label and the end of the bucket that contains `at`.
pub(crate) fn bucket_at(
    at: UnixMillis,
    interval: Interval,
    calendar: &Calendar,
    zone: &Zone,
) -> Result<(String, UnixMillis), QueryError> {
    let local = calendar.local(at);
    let date = local.date();
    let whole_days = |first: Date, days_or_month: jiff::Span| {
        let next = shifted(first, days_or_month)?;
        Ok((first.to_string(), calendar.start_of(next)?))
    };
    match interval {
        Interval::Minute => Ok((
            format!("{date} {:02}:{:02}:00", local.hour(), local.minute()),
            UnixMillis((at.0.div_euclid(MINUTE_MS) + 1) * MINUTE_MS),
        )),
        Interval::Hour => Ok((
            format!("{date} {:02}:00:00", local.hour()),
            zone.hour_end(zone.hour_of(at)),
        )),
        Interval::Day => whole_days(date, 1.days()),
        Interval::Week => {
            let since_monday = date.weekday().to_monday_zero_offset();
            let days_left = 7 - i64::from(since_monday);
            whole_days(date, days_left.days())
        }
        Interval::Month => whole_days(date.first_of_month(), 1.month()),
    }
}
