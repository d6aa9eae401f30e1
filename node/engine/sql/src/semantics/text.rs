//! The text forms that Postgres gives to floats, intervals and timestamps.

use std::sync::Arc;

use datafusion::{
    arrow::{
        array::{Array, StringArray},
        datatypes::{DataType, IntervalMonthDayNano as Interval},
    },
    common::Result as EngineResult,
};
use jiff::tz::Offset;

use super::{
    function::{Function, floats, map, strings},
    intervals::{HOUR_NANOS, MINUTE_NANOS, SECOND_NANOS, intervals},
    times::{instant, time_zone, timestamps},
};
use crate::limits::growth::first_argument;

/// The cast to `text`.
pub(crate) const TO_TEXT: Function = Function {
    name: "to_postgres_text",
    returns: |_| DataType::Utf8,
    body: |arguments| Ok(Arc::new(format(first_argument(arguments)?)?)),
};

/// Writes a float as its shortest decimal, without an exponent.
pub(crate) const TO_DIGITS: Function = Function {
    name: "to_decimal_text",
    returns: |_| DataType::Utf8,
    body: |arguments| {
        let values = floats(first_argument(arguments)?)?;
        let texts: StringArray = map(&values, |value| Ok(value.to_string()))?;
        Ok(Arc::new(texts))
    },
};

pub(super) const FUNCTIONS: [Function; 2] = [TO_TEXT, TO_DIGITS];

/// Returns true if Arrow and Postgres write values of this type differently.
pub(crate) const fn differs_from_arrow(data_type: &DataType) -> bool {
    use DataType::{Duration, Float64, Interval, Timestamp};
    matches!(
        data_type,
        Float64 | Interval(_) | Duration(_) | Timestamp(..)
    )
}

/// Converts values to text.
pub(crate) fn format(values: &dyn Array) -> EngineResult<StringArray> {
    match values.data_type() {
        DataType::Float64 => map(&floats(values)?, |value| Ok(float(value))),
        DataType::Interval(_) | DataType::Duration(_) => {
            map(&intervals(values)?, |value| Ok(interval(value)))
        }
        DataType::Timestamp(_, zone_name) => {
            let zone = time_zone(values.data_type())?;
            map(&timestamps(values)?, |nanos| {
                let time = instant(nanos.saturating_sub(nanos.rem_euclid(1_000)))?;
                let local = zone.to_datetime(time).strftime("%Y-%m-%d %H:%M:%S%.f");
                let suffix = zone_name.as_ref().map(|_| offset(zone.to_offset(time)));
                Ok(format!("{local}{}", suffix.unwrap_or_default()))
            })
        }
        _ => strings(values),
    }
}

/// Writes an offset as `+02` or `+05:30`.
pub(super) fn offset(offset: Offset) -> String {
    let sign = if offset.is_negative() { '-' } else { '+' };
    let minutes = offset.seconds().abs() / 60;
    match minutes % 60 {
        0 => format!("{sign}{:02}", minutes / 60),
        rest => format!("{sign}{:02}:{rest:02}", minutes / 60),
    }
}

fn float(value: f64) -> String {
    if value.is_infinite() {
        return value.to_string().replace("inf", "Infinity");
    }
    let scientific = format!("{value:e}");
    let parts = scientific.split_once('e');
    match parts.and_then(|(digits, power)| Some((digits, power.parse::<i32>().ok()?))) {
        Some((digits, power)) if !(-4..15).contains(&power) => format!("{digits}e{power:+03}"),
        _ => value.to_string(),
    }
}

fn interval(value: Interval) -> String {
    let (mut parts, mut follows_negative) = (Vec::new(), false);
    let (years, months) = (value.months / 12, value.months % 12);
    for (count, unit) in [(years, "year"), (months, "mon"), (value.days, "day")] {
        if count != 0 {
            let sign = if follows_negative && count > 0 {
                "+"
            } else {
                ""
            };
            let plural = if count == 1 { "" } else { "s" };
            parts.push(format!("{sign}{count} {unit}{plural}"));
            follows_negative = count < 0;
        }
    }
    let nanos = value.nanoseconds;
    if nanos != 0 || parts.is_empty() {
        let sign = match (nanos < 0, follows_negative) {
            (true, _) => "-",
            (false, true) => "+",
            (false, false) => "",
        };
        let hours = (nanos / HOUR_NANOS).abs();
        let minutes = (nanos % HOUR_NANOS / MINUTE_NANOS).abs();
        let seconds = (nanos % MINUTE_NANOS / SECOND_NANOS).abs();
        let fraction = format!(".{:06}", (nanos % SECOND_NANOS / 1_000).abs());
        let fraction = fraction.trim_end_matches(['0', '.']);
        parts.push(format!(
            "{sign}{hours:02}:{minutes:02}:{seconds:02}{fraction}"
        ));
    }
    parts.join(" ")
}
