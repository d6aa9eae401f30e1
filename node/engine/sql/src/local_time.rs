//! Postgres semantics for timestamps without a time zone, which result from `AT TIME ZONE` and from adding an interval
//! to a date.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::Arc,
};

use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _, TimestampNanosecondArray},
        datatypes::{
            DataType, IntervalMonthDayNano, TimeUnit::Nanosecond, TimestampNanosecondType,
        },
    },
    common::{DFSchema, Result as EngineResult, config::ConfigOptions},
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable as _, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
        Signature, Volatility, cast,
        planner::{ExprPlanner, PlannerResult, RawBinaryExpr},
    },
    sql::sqlparser::ast::BinaryOperator,
};
use jiff::{
    Timestamp,
    tz::{Offset, TimeZone},
};

use crate::{casts::zone_of, error::SqlErrorKind, semantics::intervals, zone_names};

/// The function that implements `AT TIME ZONE`.
pub(crate) const TIMEZONE: &str = "timezone";

pub(crate) const LOCAL_TIMESTAMP: DataType = DataType::Timestamp(Nanosecond, None);

/// Converts an instant to the local time in a zone, or a local time in that zone to an instant.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct AtTimeZone {
    signature: Signature,
    /// The timestamp type in the connection's time zone.
    instant: DataType,
}

impl AtTimeZone {
    /// Creates the function for a connection in this time zone.
    pub(crate) fn function(zone: &str) -> ScalarUDF {
        ScalarUDF::from(Self {
            signature: Signature::user_defined(Volatility::Immutable),
            instant: DataType::Timestamp(Nanosecond, Some(zone.into())),
        })
    }
}

impl ScalarUDFImpl for AtTimeZone {
    fn name(&self) -> &str {
        TIMEZONE
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn with_updated_config(&self, options: &ConfigOptions) -> Option<ScalarUDF> {
        options.execution.time_zone.as_deref().map(Self::function)
    }

    fn coerce_types(&self, types: &[DataType]) -> EngineResult<Vec<DataType>> {
        let zone = match types.first() {
            Some(DataType::Interval(_) | DataType::Duration(_)) => intervals::INTERVAL,
            _ => DataType::Utf8,
        };
        Ok(match types {
            [_, DataType::Timestamp(_, None)] => vec![zone, LOCAL_TIMESTAMP],
            _ => vec![zone, self.instant.clone()],
        })
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        Ok(match types {
            [_, DataType::Timestamp(_, None)] => self.instant.clone(),
            _ => LOCAL_TIMESTAMP,
        })
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let [zones, times] = call.args.as_slice() else {
            return Err(SqlErrorKind::Invalid
                .error("timezone requires a zone and a timestamp")
                .into());
        };
        // A constant is looked up once.
        let zone_count = match zones {
            ColumnarValue::Scalar(_) => 1,
            ColumnarValue::Array(_) => call.number_rows,
        };
        let zones = look_up(&zones.to_array(zone_count)?)?;
        let is_to_local = *call.return_type() == LOCAL_TIMESTAMP;
        let convert = |(nanos, zone): (Option<i64>, &Option<TimeZone>)| {
            let (time, zone) = (
                Timestamp::from_nanosecond(nanos?.into()).ok()?,
                zone.as_ref()?,
            );
            let converted = if is_to_local {
                Offset::UTC.to_timestamp(zone.to_datetime(time))
            } else {
                zone.to_ambiguous_timestamp(Offset::UTC.to_datetime(time))
                    .later()
            };
            i64::try_from(converted.ok()?.as_nanosecond()).ok()
        };
        let times = times.to_array(call.number_rows)?;
        let times = times.as_primitive::<TimestampNanosecondType>();
        let converted: TimestampNanosecondArray = times
            .iter()
            .zip(zones.iter().cycle())
            .map(convert)
            .collect();
        let converted = converted.with_data_type(call.return_type().clone());
        Ok(ColumnarValue::Array(Arc::new(converted)))
    }
}

/// Returns the zone for each name, or for each interval east of Greenwich.
fn look_up(zones: &ArrayRef) -> EngineResult<Vec<Option<TimeZone>>> {
    let Some(names) = zones.as_string_opt::<i32>() else {
        let offsets = intervals::intervals(zones)?;
        return offsets
            .iter()
            .map(|it| it.map(zone_at).transpose())
            .collect();
    };
    let mut known: HashMap<&str, TimeZone> = HashMap::new();
    let zones = names.iter().map(|name| {
        let Some(name) = name else { return Ok(None) };
        let zone = match known.entry(name) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(zone_named(name)?),
        };
        Ok(Some(zone.clone()))
    });
    zones.collect()
}

fn zone_named(name: &str) -> EngineResult<TimeZone> {
    // Postgres reads these names as abbreviations, which have no summer time.
    let zone = match name.to_ascii_uppercase().as_str() {
        "WET" => Some(TimeZone::UTC),
        "CET" | "MET" => Some(TimeZone::fixed(Offset::constant(1))),
        "EET" => Some(TimeZone::fixed(Offset::constant(2))),
        _ => zone_names::parse(name),
    };
    let unknown = || format!("unknown time zone {name:?}; use a name such as Europe/Berlin");
    zone.ok_or_else(|| SqlErrorKind::Invalid.error(unknown()).into())
}

fn zone_at(east: IntervalMonthDayNano) -> EngineResult<TimeZone> {
    let seconds = i32::try_from(east.nanoseconds / 1_000_000_000).ok();
    let offset = seconds.and_then(|seconds| Offset::from_seconds(seconds).ok());
    match offset.filter(|_| (east.months, east.days) == (0, 0)) {
        Some(offset) => Ok(TimeZone::fixed(offset)),
        None => Err(SqlErrorKind::Invalid
            .error("the offset of a time zone must be less than a day")
            .into()),
    }
}

/// Plans the comparison, addition and subtraction of time values with different types, and the scaling of intervals.
#[derive(Debug)]
pub(crate) struct TimeArithmetic;

impl ExprPlanner for TimeArithmetic {
    fn plan_binary_op(
        &self,
        mut sum: RawBinaryExpr,
        schema: &DFSchema,
    ) -> EngineResult<PlannerResult<RawBinaryExpr>> {
        use DataType::{Date32, Interval, Timestamp};
        let is_interval = |operand: &Expr| {
            matches!(
                operand.get_type(schema),
                Ok(Interval(_) | DataType::Duration(_))
            )
        };
        let scaled = |call| Ok(PlannerResult::Planned(call));
        match sum.op {
            BinaryOperator::Multiply if is_interval(&sum.right) => {
                return scaled(intervals::MULTIPLY.call(vec![sum.right, sum.left]));
            }
            BinaryOperator::Multiply if is_interval(&sum.left) => {
                return scaled(intervals::MULTIPLY.call(vec![sum.left, sum.right]));
            }
            BinaryOperator::Divide if is_interval(&sum.left) && !is_interval(&sum.right) => {
                return scaled(intervals::DIVIDE.call(vec![sum.left, sum.right]));
            }
            BinaryOperator::Eq
            | BinaryOperator::NotEq
            | BinaryOperator::Lt
            | BinaryOperator::LtEq
            | BinaryOperator::Gt
            | BinaryOperator::GtEq => {
                let (left, right) = (sum.left.get_type(schema), sum.right.get_type(schema));
                if let (Ok(left), Ok(right)) = (left, right) {
                    sum.left = comparable(sum.left, &left, &right);
                    sum.right = comparable(sum.right, &right, &left);
                }
            }
            _ => {}
        }
        if !matches!(sum.op, BinaryOperator::Plus | BinaryOperator::Minus) {
            return Ok(PlannerResult::Original(sum));
        }
        // Check the right operand first, because in a long sum the left one contains all other terms.
        if let Ok(right @ (Date32 | Interval(_) | Timestamp(..))) = sum.right.get_type(schema)
            && let Ok(left) = sum.left.get_type(schema)
        {
            match (left, right) {
                // Arrow would return a date and lose the time of day.
                (Date32, Interval(_)) => sum.left = cast(sum.left, LOCAL_TIMESTAMP),
                (Interval(_), Date32) => sum.right = cast(sum.right, LOCAL_TIMESTAMP),
                // Arrow would interpret the timestamp without a zone as UTC.
                (Date32 | Timestamp(_, None), zoned @ Timestamp(_, Some(_))) => {
                    sum.left = cast(sum.left, zoned)
                }
                (zoned @ Timestamp(_, Some(_)), Date32 | Timestamp(_, None)) => {
                    sum.right = cast(sum.right, zoned)
                }
                _ => {}
            }
        }
        Ok(PlannerResult::Original(sum))
    }
}

/// Casts an operand of a comparison to the type of the other operand where Postgres does so.
fn comparable(operand: Expr, own: &DataType, other: &DataType) -> Expr {
    match other {
        DataType::Interval(_) | DataType::Duration(_) if own.is_string() => {
            cast(operand, intervals::INTERVAL)
        }
        _ if *own == DataType::Date32 && zone_of(other).is_some() => cast(operand, other.clone()),
        _ => operand,
    }
}
