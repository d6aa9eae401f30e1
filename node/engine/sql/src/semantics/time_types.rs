//! Converts dates and timestamps that occur together to the type that Postgres chooses. DataFusion would often drop the
//! time zone.

use std::{iter::once, mem::take, sync::Arc};

use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _},
        datatypes::{DataType, TimeUnit, TimestampNanosecondType},
    },
    common::{DFSchema, Result as EngineResult},
    logical_expr::{
        Expr, ExprSchemable as _, Operator, cast,
        planner::{ExprPlanner, PlannerResult, RawBinaryExpr},
    },
    sql::sqlparser::ast::BinaryOperator,
};

use super::{
    function::{Function, invalid},
    scope::Scope,
};
use crate::{casts::zone_of, limits::growth::first_argument, local_time::LOCAL_TIMESTAMP};

const ROUND_TO_SECONDS: Function = Function {
    name: "timestamp_round_seconds",
    returns: DataType::clone,
    body: |arguments| round_timestamps(arguments, 1_000_000_000),
};
const ROUND_TO_MILLISECONDS: Function = Function {
    name: "timestamp_round_milliseconds",
    returns: DataType::clone,
    body: |arguments| round_timestamps(arguments, 1_000_000),
};
pub(super) const FUNCTIONS: [Function; 2] = [ROUND_TO_SECONDS, ROUND_TO_MILLISECONDS];

/// Plans the sum of a date and the difference of two timestamps, which Arrow does not support.
#[derive(Debug)]
pub(super) struct DatePlusDuration;

impl ExprPlanner for DatePlusDuration {
    fn plan_binary_op(
        &self,
        mut sum: RawBinaryExpr,
        schema: &DFSchema,
    ) -> EngineResult<PlannerResult<RawBinaryExpr>> {
        // Check the right operand first, because in a long sum the left one contains all other terms.
        if matches!(sum.op, BinaryOperator::Plus | BinaryOperator::Minus)
            && matches!(sum.right.get_type(schema), Ok(DataType::Duration(_)))
            && matches!(sum.left.get_type(schema), Ok(DataType::Date32))
        {
            sum.left = cast(sum.left, LOCAL_TIMESTAMP);
        }
        Ok(PlannerResult::Original(sum))
    }
}

/// Orders the types so that each converts implicitly to the later ones. Returns `None` for other types.
const fn rank(data_type: &DataType) -> Option<u8> {
    match data_type {
        DataType::Date32 => Some(0),
        DataType::Timestamp(_, None) => Some(1),
        DataType::Timestamp(_, Some(_)) => Some(2),
        _ => None,
    }
}

/// Returns the type to which a value of type `own` is converted if it occurs together with values of `all` types.
pub(super) fn common_type<'a>(
    own: &'a DataType,
    all: impl IntoIterator<Item = &'a DataType>,
) -> DataType {
    let highest = all.into_iter().max_by_key(|it| rank(it));
    let higher = highest.filter(|it| rank(own).is_some() && rank(it) > rank(own));
    match (own, higher) {
        // The conversion must not drop the fraction of a second.
        (DataType::Timestamp(own_unit, _), Some(DataType::Timestamp(unit, zone))) => {
            DataType::Timestamp(*own_unit.max(unit), zone.clone())
        }
        _ => higher.unwrap_or(own).clone(),
    }
}

/// Adds the implicit casts of an expression. `zone` is the connection's time zone. Returns true if the expression
/// changed.
pub(super) fn add_casts(expression: &mut Expr, scope: &Scope<'_>, zone: &str) -> bool {
    use Operator::{Eq, Gt, GtEq, IsDistinctFrom, IsNotDistinctFrom, Lt, LtEq, Minus, NotEq, Plus};
    match expression {
        Expr::BinaryExpr(it) => match it.op {
            Eq | NotEq | Lt | LtEq | Gt | GtEq | IsDistinctFrom | IsNotDistinctFrom => {
                unify_compared(vec![&mut *it.left, &mut *it.right], scope)
            }
            Minus if rank(&scope.data_type(&it.right)).is_some() => {
                unify(vec![&mut *it.left, &mut *it.right], scope)
            }
            // Check the right operand first, because in a long sum the left one contains all other terms.
            Plus | Minus => match scope.data_type(&it.right) {
                DataType::Interval(_) | DataType::Duration(_) => widen(&mut it.left, scope),
                _ => widen(&mut it.right, scope),
            },
            _ => false,
        },
        Expr::Between(it) => {
            unify_compared(vec![&mut *it.expr, &mut *it.low, &mut *it.high], scope)
        }
        Expr::InList(it) => {
            unify_compared(once(&mut *it.expr).chain(&mut it.list).collect(), scope)
        }
        Expr::Case(case) => {
            let is_changed = case.expr.as_deref_mut().is_some_and(|operand| {
                let candidates = case.when_then_expr.iter_mut().map(|(when, _)| &mut **when);
                unify_compared(once(operand).chain(candidates).collect(), scope)
            });
            let results = case.when_then_expr.iter_mut().map(|(_, then)| &mut **then);
            unify(
                results.chain(case.else_expr.as_deref_mut()).collect(),
                scope,
            ) || is_changed
        }
        Expr::ScalarFunction(call) => match (call.func.name(), call.args.as_mut_slice()) {
            ("age" | "coalesce" | "greatest" | "least", values) => {
                unify(values.iter_mut().collect(), scope)
            }
            ("date_bin", [_, time, ..]) => widen(time, scope),
            ("date_trunc", [_, date]) if scope.data_type(date) == DataType::Date32 => {
                let instant = DataType::Timestamp(TimeUnit::Nanosecond, Some(zone.into()));
                *date = cast(take(date), instant);
                true
            }
            _ => false,
        },
        Expr::Cast(it) => round_before_cast(&mut it.expr, it.field.data_type(), scope),
        _ => false,
    }
}

fn unify(operands: Vec<&mut Expr>, scope: &Scope<'_>) -> bool {
    let types: Vec<_> = operands.iter().map(|it| scope.data_type(it)).collect();
    let highest = types.iter().max_by_key(|it| rank(it));
    let mut is_changed = false;
    for (operand, own) in operands.into_iter().zip(&types) {
        let common = common_type(own, highest);
        if common != *own {
            *operand = cast(take(operand), common);
            is_changed = true;
        }
    }
    is_changed
}

/// Without a time zone other than UTC, DataFusion's own casts give the same result and keep the scan narrow.
fn unify_compared(operands: Vec<&mut Expr>, scope: &Scope<'_>) -> bool {
    let is_zoned = |operand: &&mut Expr| zone_of(&scope.data_type(operand)).is_some();
    operands.iter().any(is_zoned) && unify(operands, scope)
}

/// Converts a value such as `time::timestamp(0)` to nanoseconds, because a result that is computed from it would
/// otherwise lose its fraction of a second. Returns true if the value changed.
fn widen(value: &mut Expr, scope: &Scope<'_>) -> bool {
    match scope.data_type(value) {
        DataType::Timestamp(unit, zone) if unit != TimeUnit::Nanosecond => {
            *value = cast(take(value), DataType::Timestamp(TimeUnit::Nanosecond, zone));
            true
        }
        _ => false,
    }
}

/// Makes a cast such as `time::timestamp(0)` round instead of truncating.
fn round_before_cast(value: &mut Expr, target: &DataType, scope: &Scope<'_>) -> bool {
    let (round, target_unit) = match target {
        DataType::Timestamp(unit @ TimeUnit::Second, _) => (ROUND_TO_SECONDS, unit),
        DataType::Timestamp(unit @ TimeUnit::Millisecond, _) => (ROUND_TO_MILLISECONDS, unit),
        _ => return false,
    };
    let is_finer =
        matches!(scope.data_type(value), DataType::Timestamp(unit, _) if unit > *target_unit);
    if is_finer {
        widen(value, scope);
        round.wrap(value);
    }
    is_finer
}

/// Rounds to a multiple of `unit_nanos`. Halves round away from the year 2000, from which Postgres counts.
fn round_timestamps(arguments: &[ArrayRef], unit_nanos: i64) -> EngineResult<ArrayRef> {
    const YEAR_2000_NANOS: i64 = 946_684_800_000_000_000;
    let times = first_argument(arguments)?.as_primitive_opt::<TimestampNanosecondType>();
    let times = times.ok_or_else(|| invalid("only timestamps can be rounded"))?;
    let rounded = times.unary::<_, TimestampNanosecondType>(|nanos| {
        let shifted = nanos.saturating_add(unit_nanos / 2 - i64::from(nanos < YEAR_2000_NANOS));
        shifted.saturating_sub(shifted.rem_euclid(unit_nanos))
    });
    Ok(Arc::new(rounded.with_timezone_opt(times.timezone())))
}
