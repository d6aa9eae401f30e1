//! Arithmetic that fails where DataFusion would wrap around or return an infinity or NaN.

use std::sync::Arc;

use datafusion::{
    arrow::{
        array::{ArrayRef, Datum},
        compute::kernels::numeric::{add, mul, sub},
        datatypes::DataType,
        error::ArrowError,
    },
    common::Result as EngineResult,
    logical_expr::{Expr, Operator},
};

use super::function::{Function, convert, exactly, floats, out_of_range};
use crate::{error::SqlErrorKind, limits::growth::first_argument};

/// Creates a function whose result has the type of its first argument.
const fn of_integers(
    name: &'static str,
    body: fn(&[ArrayRef]) -> EngineResult<ArrayRef>,
) -> Function {
    let returns = DataType::clone;
    Function {
        name,
        returns,
        body,
    }
}

const ADD: Function = of_integers("integer_add", |it| apply(it, add));
const SUBTRACT: Function = of_integers("integer_sub", |it| apply(it, sub));
const SUBTRACT_FROM: Function = of_integers("integer_sub_from", |it| apply(it, |a, b| sub(b, a)));
const MULTIPLY: Function = of_integers("integer_mul", |it| apply(it, mul));

/// Returns its `double precision` argument, or fails if that is not finite.
pub(super) const FINITE_FLOAT: Function = Function {
    name: "float_finite",
    returns: |_| DataType::Float64,
    body: |arguments| {
        let values = floats(first_argument(arguments)?)?;
        if values.iter().flatten().all(f64::is_finite) {
            return Ok(Arc::new(values));
        }
        Err(SqlErrorKind::OutOfRange
            .error("the result is undefined or out of range")
            .into())
    },
};

/// The same check for a `numeric` argument.
pub(super) const FINITE_NUMERIC: Function = Function {
    name: "numeric_finite",
    ..FINITE_FLOAT
};

pub(super) const FUNCTIONS: [Function; 6] = [
    ADD,
    SUBTRACT,
    SUBTRACT_FROM,
    MULTIPLY,
    FINITE_FLOAT,
    FINITE_NUMERIC,
];

/// Returns true for the functions that replace an operator on integers.
pub(super) fn is_integer_operation(function: &str) -> bool {
    function.starts_with("integer_")
}

/// Builds a sum, difference or product of signed integers. The wider operand goes first and determines the type.
pub(super) fn integer_operation(
    left: Expr,
    op: Operator,
    right: Expr,
    is_right_wider: bool,
) -> Expr {
    let function = match op {
        Operator::Plus => ADD,
        Operator::Minus if is_right_wider => SUBTRACT_FROM,
        Operator::Minus => SUBTRACT,
        _ => MULTIPLY,
    };
    function.call(if is_right_wider {
        vec![right, left]
    } else {
        vec![left, right]
    })
}

fn apply(
    arguments: &[ArrayRef],
    operation: fn(&dyn Datum, &dyn Datum) -> Result<ArrayRef, ArrowError>,
) -> EngineResult<ArrayRef> {
    let [wider, other] = exactly(arguments)?;
    operation(wider, &convert(other, wider.data_type())?).map_err(|_| out_of_range("integer"))
}
