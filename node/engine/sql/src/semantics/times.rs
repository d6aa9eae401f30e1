//! Calendar arithmetic, parsing and parts of timestamps.

use std::{mem::take, sync::Arc};

use datafusion::{
    arrow::{
        array::{
            Array, AsArray as _, IntervalMonthDayNanoArray, StringArray, TimestampNanosecondArray,
        },
        datatypes::{DataType, IntervalMonthDayNano as Interval, TimeUnit::Nanosecond},
    },
    common::{DataFusionError, Result as EngineResult},
    logical_expr::{BinaryExpr, Expr, Operator, cast, expr::ScalarFunction, lit},
};
use jiff::{
    Span, Timestamp,
    civil::DateTime,
    fmt::temporal::{DateTimeParser, Pieces},
    tz::TimeZone,
};

use super::{
    decimal,
    function::{self, Function, convert, exactly, invalid, map, map_pairs, strings},
    intervals::{self, DAY_NANOS, INTERVAL, intervals},
    scope::Scope,
    year_range,
};
use crate::casts::zone_of;

/// Adds an interval to a timestamp in the time zone of its type.
pub(super) const ADD_INTERVAL: Function = Function {
    name: "timestamptz_pl_interval",
    returns: in_nanoseconds,
    body: |arguments| {
        let [times, steps] = exactly(arguments)?;
        let (zone, times) = (time_zone(times.data_type())?, timestamps(times)?);
        let sums: TimestampNanosecondArray =
            map_pairs(&times, &intervals(steps)?, |time, step| {
                add_interval(time, step, &zone).ok_or_else(out_of_range)
            })?;
        Ok(Arc::new(sums.with_data_type(times.data_type().clone())))
    },
};

/// Rewrites the text of a timestamp in a form that Arrow can cast. The second argument is the time zone of the target
/// type, or an empty string if it has none. Text in other formats is left for Arrow to parse or reject.
pub(crate) const NORMALIZE: Function = Function {
    name: "normalize_timestamp",
    returns: |_| DataType::Utf8,
    body: |arguments| {
        let [texts, zones] = exactly(arguments)?;
        let zones = strings(zones)?;
        let zone = zones.iter().next().flatten().filter(|it| !it.is_empty());
        let zone = zone.map(named_zone).transpose()?;
        let texts: StringArray = map_pairs(&strings(texts)?, &zones, |text, _| {
            Ok(normalize(text, zone.as_ref()).unwrap_or_else(|| text.to_owned()))
        })?;
        Ok(Arc::new(texts))
    },
};

/// `age`, the difference of two local times in months, days and time.
const AGE: Function = Function {
    name: "age",
    returns: |_| INTERVAL,
    body: |arguments| {
        let [ends, starts] = exactly(arguments)?;
        let (ends, starts) = (local_times(ends)?, local_times(starts)?);
        let ages: IntervalMonthDayNanoArray =
            map_pairs(ends, starts, |(end_nanos, end), (start_nanos, start)| {
                // In a repeated hour, the local times can be in the other order.
                Ok(if end_nanos >= start_nanos {
                    age(end, start)
                } else {
                    age(start, end).wrapping_neg()
                })
            })?;
        Ok(Arc::new(ages))
    },
};

pub(super) const FUNCTIONS: [Function; 3] = [ADD_INTERVAL, NORMALIZE, AGE];

/// Rewrites the addition of intervals and `date_part`. Returns true if the expression changed.
pub(super) fn rewrite(expression: &mut Expr, scope: &Scope<'_>) -> bool {
    let rewritten = match expression {
        Expr::BinaryExpr(binary) => zoned_sum(binary, scope),
        Expr::ScalarFunction(call) if call.name() == "date_part" => date_part(call, scope),
        _ => None,
    };
    rewritten.map(|rewritten| *expression = rewritten).is_some()
}

/// Arrow fails if the sum falls into an hour that a clock change skips or repeats.
fn zoned_sum(binary: &mut BinaryExpr, scope: &Scope<'_>) -> Option<Expr> {
    let (left, right) = (&mut *binary.left, &mut *binary.right);
    let is_zoned = |operand: &Expr| zone_of(&scope.data_type(operand)).is_some();
    let is_interval = |operand: &Expr| intervals::is_interval(operand, scope);
    let arguments = match binary.op {
        Operator::Plus if is_interval(right) && is_zoned(left) => vec![take(left), take(right)],
        Operator::Plus if is_zoned(right) && is_interval(left) => vec![take(right), take(left)],
        Operator::Minus if is_interval(right) && is_zoned(left) => vec![take(left), -take(right)],
        _ => return None,
    };
    Some(ADD_INTERVAL.call(arguments))
}

fn date_part(call: &mut ScalarFunction, scope: &Scope<'_>) -> Option<Expr> {
    let [unit, value] = call.args.as_mut_slice() else {
        return None;
    };
    let name = unit_name(unit.as_literal()?.try_as_str()??);
    let data_type = scope.data_type(value);
    let is_interval = matches!(data_type, DataType::Interval(_));
    let mut microseconds = || {
        let arguments = vec![lit("microsecond"), take(value)];
        if is_interval {
            intervals::WHOLE_PART.call(arguments)
        } else {
            call.func.call(arguments)
        }
    };
    let divided = |value, divisor: i64| decimal::DIVIDE.call(vec![value, lit(divisor)]);
    Some(match name.as_str() {
        "second" => divided(microseconds(), 1_000_000),
        "millisecond" => divided(microseconds(), 1_000),
        "epoch" if is_interval => intervals::EPOCH.call(vec![take(value)]),
        // A float holds microseconds exactly, but not nanoseconds.
        "epoch" if matches!(data_type, DataType::Timestamp(Nanosecond, _)) => divided(
            cast(take(value), DataType::Int64) / lit(1_000_i64),
            1_000_000,
        ),
        _ if is_interval => intervals::WHOLE_PART.call(vec![lit(name), take(value)]),
        _ => year_range::checked(Arc::clone(&call.func)).call(take(&mut call.args)),
    })
}

/// Returns the singular, lowercase name of a unit of `date_part`.
pub(super) fn unit_name(unit: &str) -> String {
    let unit = unit.trim_matches(['\'', '"']).to_lowercase();
    let name = match unit.as_str() {
        "s" | "sec" | "secs" => "second",
        "ms" | "msec" | "msecs" => "millisecond",
        "us" | "usec" | "usecs" => "microsecond",
        "m" | "min" | "mins" => "minute",
        "h" | "hr" | "hrs" => "hour",
        "d" => "day",
        "mon" | "mons" => "month",
        "y" | "yr" | "yrs" => "year",
        other => other.strip_suffix('s').unwrap_or(other),
    };
    name.to_owned()
}

fn out_of_range() -> DataFusionError {
    function::out_of_range("timestamp")
}

fn in_nanoseconds(data_type: &DataType) -> DataType {
    match data_type {
        DataType::Timestamp(_, zone) => DataType::Timestamp(Nanosecond, zone.clone()),
        _ => DataType::Timestamp(Nanosecond, None),
    }
}

/// Returns the time zone for a name such as `Europe/Berlin` or an offset such as `+02:00`.
fn named_zone(name: &str) -> EngineResult<TimeZone> {
    let zone = DateTimeParser::new().parse_time_zone(name);
    zone.map_err(|_| invalid(format!("unknown time zone {name:?}")))
}

/// Returns the time zone of a type, or UTC if it has none.
pub(super) fn time_zone(data_type: &DataType) -> EngineResult<TimeZone> {
    zone_of(data_type).map_or(Ok(TimeZone::UTC), |name| named_zone(&name))
}

pub(super) fn timestamps(values: &dyn Array) -> EngineResult<TimestampNanosecondArray> {
    let converted = convert(values, &in_nanoseconds(values.data_type()))?;
    Ok(converted.as_primitive().clone())
}

pub(super) fn instant(nanos: i64) -> EngineResult<Timestamp> {
    Timestamp::from_nanosecond(nanos.into()).map_err(|_| out_of_range())
}

/// Returns each timestamp together with its local time.
fn local_times(values: &dyn Array) -> EngineResult<Vec<Option<(i64, DateTime)>>> {
    let zone = time_zone(values.data_type())?;
    map(&timestamps(values)?, |nanos| {
        Ok((nanos, zone.to_datetime(instant(nanos)?)))
    })
}

/// Adds the months and then the days to the local time. As in Postgres, a local time that is skipped or repeated
/// resolves to the later of its two possible instants.
pub(super) fn add_interval(nanos: i64, interval: Interval, zone: &TimeZone) -> Option<i64> {
    let mut time = instant(nanos).ok()?;
    let months = Span::new().try_months(interval.months).ok()?;
    let days = Span::new().try_days(interval.days).ok()?;
    for span in [months, days].into_iter().filter(|span| !span.is_zero()) {
        let local = zone.to_datetime(time).checked_add(span).ok()?;
        time = zone.to_ambiguous_timestamp(local).later().ok()?;
    }
    i64::try_from(time.as_nanosecond() + i128::from(interval.nanoseconds)).ok()
}

fn normalize(text: &str, zone: Option<&TimeZone>) -> Option<String> {
    let text = text.trim().replace(" +", "+").replace(" -", "-");
    let text = text.replace(" UTC", "Z").replace(" GMT", "Z");
    let pieces = Pieces::parse(&text).ok()?;
    let local = pieces.date().to_datetime(pieces.time().unwrap_or_default());
    // A timestamp without a time zone ignores the offset.
    let Some(zone) = zone else {
        return Some(local.to_string());
    };
    let time = match pieces.to_numeric_offset() {
        Some(offset) => offset.to_timestamp(local),
        None => zone.to_ambiguous_timestamp(local).later(),
    };
    Some(time.ok()?.to_string())
}

/// Subtracts field by field. A borrowed month has the length of the month in which the period starts.
fn age(end: DateTime, start: DateTime) -> Interval {
    let month = |time: DateTime| i32::from(time.year()) * 12 + i32::from(time.month());
    let nanos = end.time().duration_since(start.time()).as_nanos() as i64;
    let mut days = i32::from(end.day() - start.day()) - i32::from(nanos < 0);
    let months = month(end) - month(start) - i32::from(days < 0);
    if days < 0 {
        days += i32::from(start.days_in_month());
    }
    Interval::new(months, days, nanos.rem_euclid(DAY_NANOS))
}
