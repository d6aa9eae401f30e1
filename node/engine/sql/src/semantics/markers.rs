//! Functions that wrap an expression only to influence how it is planned.

use std::{mem::take, sync::Arc};

use datafusion::{
    arrow::{
        array::ArrayRef,
        datatypes::{DataType, TimeUnit::Nanosecond},
    },
    common::Result as EngineResult,
    logical_expr::Expr,
};

use super::{
    function::{Function, convert},
    intervals::{INTERVAL, intervals},
};
use crate::limits::growth::first_argument;

/// Marks the argument of `avg`, for which the planner accepts a duration but not an interval.
pub(crate) const AVERAGED: Function = Function {
    name: "averaged",
    returns: averaged_type,
    body: |arguments| {
        let values = first_argument(arguments)?;
        convert(values, &averaged_type(values.data_type()))
    },
};

/// Marks the operand of a negation, for which the planner accepts an interval but not a duration.
pub(crate) const NEGATED: Function = Function {
    name: "negated",
    returns: |data_type| match data_type {
        DataType::Duration(_) => INTERVAL,
        other => other.clone(),
    },
    body: |arguments| match first_argument(arguments)? {
        values if matches!(values.data_type(), DataType::Duration(_)) => {
            Ok(Arc::new(intervals(values)?))
        }
        values => Ok(Arc::clone(values)),
    },
};

/// Marks a call of `date_part`. It is planned like `extract`, but its Postgres type is `double precision`.
pub(crate) const FLOAT_PART: Function = Function {
    name: "float_part",
    returns: DataType::clone,
    body: identity,
};

/// Marks an expression as dependent on the column in the second argument.
const VARYING: Function = Function {
    name: "varying",
    ..FLOAT_PART
};

pub(super) const FUNCTIONS: [Function; 4] = [AVERAGED, NEGATED, FLOAT_PART, VARYING];

/// Marks the computed elements of an `IN` list. DataFusion evaluates the list without rows to see if it is constant,
/// and a `CASE` can then appear to be. Returns true if the expression changed.
pub(super) fn mark_list(expression: &mut Expr) -> bool {
    let Expr::InList(test) = expression else {
        return false;
    };
    let mut is_changed = false;
    for element in test.list.iter_mut().filter(|it| it.try_as_col().is_none()) {
        if let Some(column) = element.column_refs().into_iter().min().cloned() {
            *element = VARYING.call(vec![take(element), Expr::Column(column)]);
            is_changed = true;
        }
    }
    is_changed
}

/// Removes a marker that only the planner needs. Returns true if the expression changed.
pub(super) fn remove(expression: &mut Expr) -> bool {
    let operand = match expression {
        Expr::ScalarFunction(call) if [AVERAGED.name, NEGATED.name].contains(&call.name()) => {
            call.args.pop()
        }
        _ => None,
    };
    operand.map(|operand| *expression = operand).is_some()
}

fn averaged_type(data_type: &DataType) -> DataType {
    match data_type {
        DataType::Interval(_) => DataType::Duration(Nanosecond),
        other => other.clone(),
    }
}

fn identity(arguments: &[ArrayRef]) -> EngineResult<ArrayRef> {
    first_argument(arguments).map(Arc::clone)
}
