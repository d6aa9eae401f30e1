//! Decimal arithmetic on `numeric` values that are stored as floats.
//!
//! Each float stands for the shortest decimal that identifies it, and each result is the float nearest to the exact
//! result. Values with up to 15 significant digits therefore behave as in Postgres, and `0.1 + 0.2` equals `0.3`.

use std::sync::Arc;

use datafusion::{
    arrow::{
        array::{ArrayRef, Float64Array},
        datatypes::DataType,
        error::ArrowError,
    },
    common::Result as EngineResult,
};

use super::function::{Function, exactly, floats, map_pairs};

/// The digits of a decimal that a float represents exactly are below this limit.
const DIGITS_LIMIT: i128 = 10_i128.pow(15);

const fn binary(name: &'static str, body: fn(&[ArrayRef]) -> EngineResult<ArrayRef>) -> Function {
    let returns = |_: &DataType| DataType::Float64;
    Function {
        name,
        returns,
        body,
    }
}

pub(super) const ADD: Function = binary("numeric_add", |it| apply(it, |a, b| Ok(add(a, b))));
pub(super) const SUBTRACT: Function = binary("numeric_sub", |it| apply(it, |a, b| Ok(add(a, -b))));
pub(super) const MULTIPLY: Function =
    binary("numeric_mul", |it| apply(it, |a, b| Ok(multiply(a, b))));
pub(super) const DIVIDE: Function = binary("numeric_div", |it| {
    apply(it, |a, b| Ok(divide(a, divisor(b)?)))
});
pub(super) const REMAINDER: Function = binary("numeric_mod", |it| {
    apply(it, |a, b| Ok(remainder(a, divisor(b)?)))
});
pub(super) const ROUND: Function = binary("numeric_round", |it| {
    apply(it, |a, b| Ok(shorten(a, b, true)))
});
pub(super) const TRUNCATE: Function = binary("numeric_trunc", |it| {
    apply(it, |a, b| Ok(shorten(a, b, false)))
});
/// The division of `double precision` values, which fails for a divisor of zero.
pub(super) const DIVIDE_FLOATS: Function =
    binary("float8div", |it| apply(it, |a, b| Ok(a / divisor(b)?)));

/// Rounds `double precision` values to whole numbers. Halves go to the even one.
pub(super) const ROUND_FLOAT: Function = Function {
    name: "float8round",
    returns: |_| DataType::Float64,
    body: |arguments| {
        let [values] = exactly(arguments)?;
        let rounded: Float64Array = floats(values)?.unary(f64::round_ties_even);
        Ok(Arc::new(rounded))
    },
};

pub(super) const FUNCTIONS: [Function; 9] = [
    ADD,
    SUBTRACT,
    MULTIPLY,
    DIVIDE,
    REMAINDER,
    ROUND,
    TRUNCATE,
    DIVIDE_FLOATS,
    ROUND_FLOAT,
];

/// Returns true for the functions of this module whose result is `numeric`.
pub(super) fn is_numeric(function: &str) -> bool {
    function.starts_with("numeric_")
}

fn apply(
    arguments: &[ArrayRef],
    operation: fn(f64, f64) -> EngineResult<f64>,
) -> EngineResult<ArrayRef> {
    let [left, right] = exactly(arguments)?;
    let results: Float64Array = map_pairs(&floats(left)?, &floats(right)?, operation)?;
    Ok(Arc::new(results))
}

/// Fails if a divisor is zero.
pub(super) fn divisor(value: f64) -> EngineResult<f64> {
    if value == 0.0 {
        Err(ArrowError::DivideByZero.into())
    } else {
        Ok(value)
    }
}

/// The number `digits * 10^exponent`.
#[derive(Clone, Copy)]
pub(super) struct Decimal {
    pub(super) digits: i128,
    pub(super) exponent: i32,
}

impl Decimal {
    /// Returns the shortest decimal that identifies a float, or `None` if the float is not finite.
    fn new(value: f64) -> Option<Self> {
        if value.fract() == 0.0 && value.abs() < DIGITS_LIMIT as f64 {
            let (digits, exponent) = (value as i128, 0);
            return Some(Self { digits, exponent });
        }
        Self::parse(&format!("{value:e}"))
    }

    /// Like `new`, but also returns `None` if the float has so many digits that it is probably a rounded result.
    pub(super) fn exact(value: f64) -> Option<Self> {
        Self::new(value).filter(|decimal| decimal.digits.abs() < DIGITS_LIMIT)
    }

    fn parse(scientific: &str) -> Option<Self> {
        let (mantissa, exponent) = scientific.split_once('e')?;
        let places = mantissa.split_once('.').map_or(0, |(_, it)| it.len());
        Some(Self {
            digits: mantissa.replace('.', "").parse().ok()?,
            exponent: exponent.parse::<i32>().ok()? - places as i32,
        })
    }

    /// Returns the digits for an exponent that is not greater than the current one.
    pub(super) fn digits_at(self, exponent: i32) -> Option<i128> {
        let shift = u32::try_from(self.exponent - exponent).ok()?;
        self.digits.checked_mul(10_i128.checked_pow(shift)?)
    }
}

/// Returns the float nearest to `digits * 10^exponent`.
fn nearest(digits: i128, exponent: i32) -> Option<f64> {
    match exponent {
        0 => Some(digits as f64),
        _ => format!("{digits}e{exponent}").parse().ok(),
    }
}

/// Applies an operation to the digits of two numbers at a common exponent.
fn aligned(left: f64, right: f64, operation: fn(i128, i128) -> Option<i128>) -> Option<f64> {
    let (left, right) = (Decimal::new(left)?, Decimal::new(right)?);
    let exponent = left.exponent.min(right.exponent);
    let digits = operation(left.digits_at(exponent)?, right.digits_at(exponent)?)?;
    nearest(digits, exponent)
}

fn add(left: f64, right: f64) -> f64 {
    aligned(left, right, i128::checked_add).unwrap_or(left + right)
}

fn remainder(left: f64, right: f64) -> f64 {
    aligned(left, right, i128::checked_rem).unwrap_or(left % right)
}

fn multiply(left: f64, right: f64) -> f64 {
    let operands = Decimal::exact(left).zip(Decimal::exact(right));
    let product = operands.and_then(|(a, b)| nearest(a.digits * b.digits, a.exponent + b.exponent));
    product.unwrap_or(left * right)
}

fn divide(left: f64, right: f64) -> f64 {
    let quotient = || {
        let (left, right) = (Decimal::exact(left)?, Decimal::exact(right)?);
        let exponent = left.exponent.min(right.exponent);
        // Integers of this size are exact as floats, so their quotient is correctly rounded.
        let as_float = |decimal: Decimal| {
            let digits = decimal.digits_at(exponent)?;
            (digits.abs() < DIGITS_LIMIT).then_some(digits as f64)
        };
        Some(as_float(left)? / as_float(right)?)
    };
    // Adding zero turns a negative zero into a positive one.
    quotient().unwrap_or(left / right) + 0.0
}

/// Rounds half away from zero, or truncates, to a number of decimal places.
fn shorten(value: f64, places: f64, is_rounding: bool) -> f64 {
    let shortened = || {
        let exponent = -(places.clamp(-400.0, 400.0) as i32);
        // As in Postgres, only 15 digits of a float count, unless more are requested.
        let significant =
            Decimal::parse(&format!("{value:.14e}")).filter(|it| it.exponent < exponent);
        let decimal = significant.or_else(|| Decimal::new(value))?;
        let dropped = u32::try_from(exponent - decimal.exponent).ok()?;
        let unit = 10_i128.pow(dropped.min(30));
        let half = i128::from(is_rounding) * decimal.digits.signum() * (unit / 2);
        nearest((decimal.digits + half) / unit, exponent)
    };
    shortened().unwrap_or(value)
}
