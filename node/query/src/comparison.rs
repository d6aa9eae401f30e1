//! Comparison ranges and the change of a metric between two ranges.

use jiff::{Span, ToSpan, civil::Date};
use ringtail_proto::UnixMillis;
use serde_json::Value;

use crate::{
    error::{QueryError, invalid},
    metric::{Metric, MetricValue},
    period::{MINUTE_MS, Period, PeriodContext, TimeRange, minute_start, parse_date, shifted},
};

/// Returns the comparison range. If the queried range includes the present, the comparison range ends at the
/// corresponding time: today until 14:30 is compared with yesterday until 14:30.
pub(crate) fn comparison_range(
    compare: &Value,
    period: Period,
    range: &TimeRange,
    now: &PeriodContext<'_>,
) -> Result<TimeRange, QueryError> {
    if range.is_realtime || period == Period::All {
        return invalid(
            "include.compare cannot be used with the date ranges realtime, realtime_30m and all",
        );
    }
    match compare {
        Value::String(name) if name == "previous_period" => previous_period(period, range, now),
        Value::String(name) if name == "year_over_year" => match range.dates {
            Some(dates) => shifted_range(range, dates, -1.years(), now),
            None => invalid("include.compare year_over_year requires a range of whole days"),
        },
        Value::Array(ends) => match ends.as_slice() {
            [Value::String(first), Value::String(last)] => {
                match (parse_date(first), parse_date(last)) {
                    (Some(first), Some(last)) if first <= last => {
                        explicit_range(range, (first, last), now)
                    }
                    _ => invalid("include.compare requires two dates, the earlier one first"),
                }
            }
            _ => invalid("include.compare must contain two dates when it is a list"),
        },
        _ => invalid("include.compare must be previous_period, year_over_year or [date, date]"),
    }
}

/// Returns the immediately preceding range of the same length. The current month or year is compared with the same days
/// of the previous one.
fn previous_period(
    period: Period,
    range: &TimeRange,
    now: &PeriodContext<'_>,
) -> Result<TimeRange, QueryError> {
    let Some((first, last)) = range.dates else {
        let length = range.end.0 - range.start.0;
        let before = TimeRange::from_instants(UnixMillis(range.start.0 - length), range.start);
        return Ok(match range.contains(now.now) {
            true => before.truncate(UnixMillis(next_minute(now.now).0 - length)),
            false => before,
        });
    };
    let distance = match period {
        Period::Month if range.contains(now.now) => -1.months(),
        Period::Year if range.contains(now.now) => -1.years(),
        _ => -day_count(first, last).days(),
    };
    shifted_range(range, (first, last), distance, now)
}

/// Returns the range for explicit dates. If it has as many days as `range`, it is truncated like a previous period.
fn explicit_range(
    range: &TimeRange,
    explicit: (Date, Date),
    now: &PeriodContext<'_>,
) -> Result<TimeRange, QueryError> {
    match range.dates {
        Some((first, last)) if day_count(first, last) == day_count(explicit.0, explicit.1) => {
            let distance = (explicit.0 - first).get_days().days();
            shifted_range(range, (first, last), distance, now)
        }
        _ => TimeRange::from_dates(now.calendar, explicit.0, explicit.1),
    }
}

/// Returns the days of `range` shifted by `distance`.
fn shifted_range(
    range: &TimeRange,
    (first, last): (Date, Date),
    distance: Span,
    now: &PeriodContext<'_>,
) -> Result<TimeRange, QueryError> {
    let full_range = TimeRange::from_dates(
        now.calendar,
        shifted(first, distance)?,
        shifted(last, distance)?,
    )?;
    if !range.contains(now.now) {
        return Ok(full_range);
    }
    let present = now.calendar.local(next_minute(now.now));
    let date = shifted(present.date(), distance)?;
    // If today is the 31st, a month of 30 days is included in full.
    let day_exists = distance.get_days() != 0 || date.day() == present.day();
    Ok(full_range.truncate(match day_exists {
        true => now.calendar.instant(date.to_datetime(present.time()))?,
        false => now.calendar.start_of(shifted(date, 1.days())?)?,
    }))
}

fn day_count(first: Date, last: Date) -> i32 {
    (last - first).get_days() + 1
}

/// Rounds up to the next minute, because minutes are the finest stored resolution and the current minute is included.
fn next_minute(now: UnixMillis) -> UnixMillis {
    UnixMillis(minute_start(now) + MINUTE_MS)
}

/// Returns the change of a metric: percentage points for rates, otherwise whole percent of the earlier value. The
/// result is absent if the values cannot be compared.
pub(crate) fn change(metric: Metric, before: &MetricValue, after: &MetricValue) -> MetricValue {
    let currency = |value: &MetricValue| value.money().first().map(|money| money.currency.clone());
    if currency(before) != currency(after) {
        return MetricValue::Absent;
    }
    let (Some(before), Some(after)) = (before.number(), after.number()) else {
        return MetricValue::Absent;
    };
    if metric.is_rate() {
        return MetricValue::Float(((after - before) * 100.0).round() / 100.0);
    }
    if before == 0.0 {
        return MetricValue::Float(if after > 0.0 { 100.0 } else { 0.0 });
    }
    MetricValue::Float(((after - before) / before * 100.0).round())
}
