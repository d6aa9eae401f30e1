//! Comparison, scaling and parts of intervals.

use std::{cmp::Ordering, iter::once, mem::take, sync::Arc};

use datafusion::{
    arrow::{
        array::{
            Array, ArrayRef, AsArray as _, Decimal128Array, DurationNanosecondArray, Float64Array,
            Int32Array, IntervalMonthDayNanoArray, StringArray,
        },
        datatypes::{
            DataType, DurationNanosecondType, IntervalMonthDayNano as Interval, IntervalUnit,
            TimeUnit::Nanosecond,
        },
    },
    common::{DataFusionError, Result as EngineResult, ScalarValue},
    logical_expr::{Expr, Operator, lit},
};

use super::{
    decimal::divisor,
    function::{self, Function, convert, exactly, floats, map, map_pairs, strings, unsupported},
    scope::Scope,
    times::unit_name,
};
use crate::limits::growth::first_argument;

pub(crate) const INTERVAL: DataType = DataType::Interval(IntervalUnit::MonthDayNano);
pub(super) const SECOND_NANOS: i64 = 1_000_000_000;
pub(super) const MINUTE_NANOS: i64 = 60 * SECOND_NANOS;
pub(super) const HOUR_NANOS: i64 = 60 * MINUTE_NANOS;
pub(super) const DAY_NANOS: i64 = 24 * HOUR_NANOS;

/// Converts text or a duration to an interval.
pub(crate) const TO_INTERVAL: Function = Function {
    name: "to_interval",
    returns: |_| INTERVAL,
    body: |arguments| Ok(Arc::new(intervals(first_argument(arguments)?)?)),
};

pub(super) const DURATION: Function = Function {
    name: "interval_to_duration",
    returns: |_| DataType::Duration(Nanosecond),
    body: |arguments| durations(&intervals(first_argument(arguments)?)?),
};

const LENGTH: DataType = DataType::Decimal128(38, 0);

/// Returns the length of an interval. Arrow would compare the months, days and time one after another.
pub(super) const SORT_KEY: Function = Function {
    name: "interval_sort_key",
    returns: |_| LENGTH,
    body: |arguments| {
        let values = intervals(first_argument(arguments)?)?;
        let keys: Decimal128Array = values.unary(length);
        Ok(Arc::new(keys.with_data_type(LENGTH)))
    },
};

pub(crate) const MULTIPLY: Function = Function {
    name: "interval_mul",
    returns: scaled_type,
    body: |arguments| scale_all(arguments, |it, factor| scale(it, |part| part * factor)),
};

pub(crate) const DIVIDE: Function = Function {
    name: "interval_div",
    returns: scaled_type,
    body: |arguments| scale_all(arguments, divide),
};

const GREATEST: Function = Function {
    name: "interval_greatest",
    returns: |_| INTERVAL,
    body: |arguments| extremes(arguments, Ordering::Greater),
};

const LEAST: Function = Function {
    name: "interval_least",
    returns: |_| INTERVAL,
    body: |arguments| extremes(arguments, Ordering::Less),
};

/// `nullif`. Its third argument is NULL, which makes the result nullable.
const NULL_IF: Function = Function {
    name: "interval_nullif",
    returns: |_| INTERVAL,
    body: |arguments| {
        let [values, others, _] = exactly(arguments)?;
        let (values, others) = (intervals(values)?, intervals(others)?);
        let pairs = values.iter().zip(&others);
        let kept = pairs.map(|(a, b)| a.filter(|_| a.map(length) != b.map(length)));
        Ok(Arc::new(kept.collect::<IntervalMonthDayNanoArray>()))
    },
};

/// `date_part` for the units that are always whole.
pub(super) const WHOLE_PART: Function = Function {
    name: "interval_whole_part",
    returns: |_| DataType::Int32,
    body: |arguments| {
        let [units, values] = exactly(arguments)?;
        let parts: Int32Array = map_pairs(&strings(units)?, &intervals(values)?, whole_part)?;
        Ok(Arc::new(parts))
    },
};

/// `extract(epoch FROM …)`, for which a year has 365.25 days.
pub(super) const EPOCH: Function = Function {
    name: "interval_epoch",
    returns: |_| DataType::Float64,
    body: |arguments| {
        let seconds: Float64Array = map(&intervals(first_argument(arguments)?)?, |interval| {
            let extra = i128::from(interval.months / 12) * i128::from(DAY_NANOS * 21 / 4);
            Ok(((length(interval) + extra) / 1_000) as f64 / 1e6)
        })?;
        Ok(Arc::new(seconds))
    },
};

pub(super) const FUNCTIONS: [Function; 10] = [
    TO_INTERVAL,
    DURATION,
    SORT_KEY,
    MULTIPLY,
    DIVIDE,
    GREATEST,
    LEAST,
    NULL_IF,
    WHOLE_PART,
    EPOCH,
];

/// Returns true for the functions that replace `date_part`.
pub(super) fn is_part(function: &str) -> bool {
    [WHOLE_PART.name, EPOCH.name].contains(&function)
}

/// Turns differences of timestamps into intervals, and compares intervals by length. Returns true if the expression
/// changed.
pub(super) fn rewrite(expression: &mut Expr, scope: &Scope<'_>) -> bool {
    use Operator::{Eq, Gt, GtEq, IsDistinctFrom, IsNotDistinctFrom, Lt, LtEq, Minus, NotEq};
    match expression {
        Expr::BinaryExpr(binary) => match binary.op {
            Eq | NotEq | Lt | LtEq | Gt | GtEq | IsDistinctFrom | IsNotDistinctFrom => {
                compare_together(vec![&mut *binary.left, &mut *binary.right], scope)
            }
            Minus => {
                let is_duration = matches!(scope.data_type(expression), DataType::Duration(_));
                if is_duration {
                    TO_INTERVAL.wrap(expression);
                }
                is_duration
            }
            _ => false,
        },
        Expr::Between(it) => {
            compare_together(vec![&mut *it.expr, &mut *it.low, &mut *it.high], scope)
        }
        Expr::InList(it) => {
            compare_together(once(&mut *it.expr).chain(&mut it.list).collect(), scope)
        }
        Expr::Case(case) => case.expr.as_deref_mut().is_some_and(|operand| {
            let candidates = case.when_then_expr.iter_mut().map(|(when, _)| &mut **when);
            compare_together(once(operand).chain(candidates).collect(), scope)
        }),
        Expr::ScalarFunction(call) => {
            let function = match call.name() {
                "greatest" => GREATEST,
                "least" => LEAST,
                "nullif" => NULL_IF,
                _ => return false,
            };
            let has_interval = call.args.iter().any(|it| is_interval(it, scope));
            if has_interval {
                if function.name == NULL_IF.name {
                    call.args.push(lit(ScalarValue::IntervalMonthDayNano(None)));
                }
                *expression = function.call(take(&mut call.args));
            }
            has_interval
        }
        _ => false,
    }
}

pub(super) fn is_interval(expression: &Expr, scope: &Scope<'_>) -> bool {
    matches!(scope.data_type(expression), DataType::Interval(_))
}

/// Replaces all operands of a comparison with sort keys if it compares intervals.
fn compare_together(operands: Vec<&mut Expr>, scope: &Scope<'_>) -> bool {
    let has_interval = operands.iter().any(|it| is_interval(it, scope));
    if has_interval {
        operands.into_iter().for_each(|it| SORT_KEY.wrap(it));
    }
    has_interval
}

/// Replaces each interval among `keys` with its sort key. Returns true if there was one.
pub(super) fn compare_by_length<'a>(
    keys: impl Iterator<Item = &'a mut Expr>,
    scope: &Scope<'_>,
) -> bool {
    let mut has_interval = false;
    for key in keys {
        has_interval |= compare_together(vec![key], scope);
    }
    has_interval
}

pub(super) fn out_of_range() -> DataFusionError {
    function::out_of_range("interval")
}

/// Converts an argument to intervals. The whole days of a duration become days.
pub(crate) fn intervals(values: &dyn Array) -> EngineResult<IntervalMonthDayNanoArray> {
    if values.data_type().is_string() {
        let texts: StringArray = map(&strings(values)?, |text| Ok(with_units(text)))?;
        return Ok(convert(&texts, &INTERVAL)?.as_primitive().clone());
    }
    if !matches!(values.data_type(), DataType::Duration(_)) {
        return Ok(convert(values, &INTERVAL)?.as_primitive().clone());
    }
    let nanos = convert(values, &DataType::Duration(Nanosecond))?;
    let nanos = nanos.as_primitive::<DurationNanosecondType>();
    Ok(nanos.unary(|nanos| Interval::new(0, (nanos / DAY_NANOS) as i32, nanos % DAY_NANOS)))
}

/// Spells out a time such as `-02:30` in the text of an interval, because Arrow requires units.
fn with_units(text: &str) -> String {
    let words = text.split_whitespace().map(|word| {
        let sign = if word.starts_with('-') { "-" } else { "" };
        let fields: Vec<_> = word.trim_start_matches(['+', '-']).split(':').collect();
        let is_above = |field: Option<&&str>, max| {
            field.is_some_and(|it| it.parse().is_ok_and(|it: u64| it > max))
        };
        match fields.as_slice() {
            // The text stays as it is, so that the cast rejects it.
            _ if is_above(fields.get(1), 59) || is_above(fields.get(2), 60) => word.to_owned(),
            [minutes, seconds] if seconds.contains('.') => {
                format!("{sign}{minutes} minutes {sign}{seconds} seconds")
            }
            [hours, minutes] => format!("{sign}{hours} hours {sign}{minutes} minutes"),
            [hours, minutes, seconds] => {
                format!("{sign}{hours} hours {sign}{minutes} minutes {sign}{seconds} seconds")
            }
            _ => word.to_owned(),
        }
    });
    words.collect::<Vec<_>>().join(" ")
}

fn durations(values: &IntervalMonthDayNanoArray) -> EngineResult<ArrayRef> {
    let nanos = |interval| i64::try_from(length(interval)).map_err(|_| out_of_range());
    let durations: DurationNanosecondArray = map(values, nanos)?;
    Ok(Arc::new(durations))
}

/// Returns the length in nanoseconds, with 30 days per month and 24 hours per day.
pub(super) fn length(interval: Interval) -> i128 {
    let days = i128::from(interval.months) * 30 + i128::from(interval.days);
    days * i128::from(DAY_NANOS) + i128::from(interval.nanoseconds)
}

/// Returns the longer or the shorter of two optional intervals.
pub(super) fn extreme(
    left: Option<Interval>,
    right: Option<Interval>,
    wanted: Ordering,
) -> Option<Interval> {
    match left.zip(right) {
        Some((a, b)) if length(b).cmp(&length(a)) == wanted => right,
        _ => left.or(right),
    }
}

fn extremes(arguments: &[ArrayRef], wanted: Ordering) -> EngineResult<ArrayRef> {
    let mut results = intervals(first_argument(arguments)?)?;
    for argument in arguments.iter().skip(1) {
        let candidates = intervals(argument)?;
        let pairs = results.iter().zip(&candidates);
        results = pairs.map(|(a, b)| extreme(a, b, wanted)).collect();
    }
    Ok(Arc::new(results))
}

/// A scaled duration remains a duration, which is the type that Arrow clients receive.
fn scaled_type(data_type: &DataType) -> DataType {
    match data_type {
        DataType::Duration(_) => DataType::Duration(Nanosecond),
        _ => INTERVAL,
    }
}

fn scale_all(
    arguments: &[ArrayRef],
    operation: fn(Interval, f64) -> EngineResult<Interval>,
) -> EngineResult<ArrayRef> {
    let [values, numbers] = exactly(arguments)?;
    let results: IntervalMonthDayNanoArray =
        map_pairs(&intervals(values)?, &floats(numbers)?, operation)?;
    match values.data_type() {
        DataType::Duration(_) => durations(&results),
        _ => Ok(Arc::new(results)),
    }
}

pub(super) fn divide(interval: Interval, number: f64) -> EngineResult<Interval> {
    let number = divisor(number)?;
    scale(interval, |part| part / number)
}

/// Scales each field. A fraction of a month becomes days, at 30 per month, and a fraction of a day becomes time.
pub(super) fn scale(interval: Interval, operation: impl Fn(f64) -> f64) -> EngineResult<Interval> {
    let to_six_places = |value: f64| (value * 1e6).round_ties_even() / 1e6;
    let months = operation(interval.months.into());
    let days = operation(interval.days.into());
    let month_days = to_six_places(months.fract() * 30.0);
    let seconds = to_six_places((days.fract() + month_days.fract()) * 86_400.0);
    let days = days.trunc() + month_days.trunc() + (seconds / 86_400.0).trunc();
    let micros = operation((interval.nanoseconds / 1_000) as f64) + seconds % 86_400.0 * 1e6;
    let fits = |value: f64| value.abs() <= f64::from(i32::MAX);
    let nanos = (micros.round_ties_even() as i64).checked_mul(1_000);
    let nanos = nanos.filter(|_| fits(months) && fits(days));
    let nanos = nanos.ok_or_else(out_of_range)?;
    Ok(Interval::new(months as i32, days as i32, nanos))
}

fn whole_part(unit: &str, interval: Interval) -> EngineResult<i32> {
    let (months, nanos) = (interval.months, interval.nanoseconds);
    Ok(match unit_name(unit).as_str() {
        "microsecond" => (nanos % MINUTE_NANOS / 1_000) as i32,
        "minute" => (nanos % HOUR_NANOS / MINUTE_NANOS) as i32,
        "hour" => (nanos / HOUR_NANOS) as i32,
        "day" => interval.days,
        "month" => months % 12,
        "quarter" => months % 12 / 3 + 1,
        "year" => months / 12,
        "decade" => months / 120,
        "century" => months / 1_200,
        "millennium" => months / 12_000,
        _ => {
            return Err(unsupported(format!(
                "the unit {unit} is not supported for intervals"
            )));
        }
    })
}
