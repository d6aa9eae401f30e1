//! Chooses the implementation of each arithmetic operation by the Postgres types of its operands.

use std::mem::take;

use datafusion::{
    arrow::datatypes::{DECIMAL128_MAX_PRECISION, DECIMAL256_MAX_PRECISION, DataType},
    common::ScalarValue,
    logical_expr::{BinaryExpr, Expr, Operator, binary_expr, cast, expr::ScalarFunction, lit},
};

use super::{
    checked,
    decimal::{self, Decimal},
    scope::{NumberKind, Scope},
};

/// The scale of a quotient of decimals, and the maximum scale of a product.
const SCALE_MAX: i8 = 16;
/// The type in which such results are computed before they are rounded.
const WIDE_DECIMAL: DataType = DataType::Decimal256(DECIMAL256_MAX_PRECISION, 20);

/// The functions that are undefined or overflow for some arguments.
const PARTIAL_FUNCTIONS: [&str; 8] = ["sqrt", "power", "exp", "ln", "log", "log10", "asin", "acos"];

/// Rewrites arithmetic and rounding. Returns true if the expression changed.
pub(super) fn rewrite(expression: &mut Expr, scope: &Scope<'_>) -> bool {
    let rewritten = match expression {
        Expr::BinaryExpr(binary) if binary.op.is_numerical_operators() => arithmetic(binary, scope),
        Expr::Negative(operand) if is_numeric_float(operand, scope) => {
            Some(decimal::SUBTRACT.call(vec![lit(0.0), take(operand)]))
        }
        Expr::Negative(operand) if scope.data_type(operand).is_signed_integer() => Some(
            checked::integer_operation(lit(0_i8), Operator::Minus, take(operand), true),
        ),
        // DataFusion's `nullif` distinguishes the two zeros of a float.
        Expr::ScalarFunction(call) if call.name() == "nullif" => {
            let floats = call.args.iter_mut().filter(|it| is_float(it, scope));
            let mut is_changed = false;
            for float in floats {
                *float = take(float) + lit(0.0);
                is_changed = true;
            }
            return is_changed;
        }
        Expr::Cast(it)
            if it.field.data_type().is_integer()
                && (is_float(&it.expr, scope)
                    || scope.data_type(&it.expr) == DataType::Float32) =>
        {
            decimal::ROUND_FLOAT.wrap(&mut it.expr);
            return true;
        }
        Expr::ScalarFunction(call) if PARTIAL_FUNCTIONS.contains(&call.name()) => {
            Some(with_finite_result(call, scope))
        }
        Expr::ScalarFunction(call)
            if call.name() == "round"
                && matches!(call.args.as_slice(), [value] if is_float(value, scope)) =>
        {
            Some(decimal::ROUND_FLOAT.call(take(&mut call.args)))
        }
        Expr::ScalarFunction(call)
            if ["round", "trunc", "floor", "ceil"].contains(&call.name()) =>
        {
            let types: Vec<_> = call.args.iter().map(|it| scope.data_type(it)).collect();
            match (call.name(), types.as_slice()) {
                ("round", [DataType::Float64, _]) => {
                    Some(decimal::ROUND.call(take(&mut call.args)))
                }
                ("trunc", [DataType::Float64, _]) => {
                    Some(decimal::TRUNCATE.call(take(&mut call.args)))
                }
                // The scale of the result would change during planning if the number of places needed a cast.
                ("round", [DataType::Decimal128(..), DataType::Int64]) => {
                    return call.args.last_mut().and_then(narrow_literal).is_some();
                }
                // Adding zero turns a negative zero, which `numeric` does not have, into a positive one.
                (_, [DataType::Float64])
                    if call.args.iter().all(|it| is_numeric_float(it, scope)) =>
                {
                    Some(decimal::ADD.call(vec![take(expression), lit(0.0)]))
                }
                // DataFusion keeps the scale of the argument.
                ("trunc" | "floor" | "ceil", [DataType::Decimal128(_, 1..)]) => {
                    Some(cast(take(expression), with_scale(0)))
                }
                _ => None,
            }
        }
        _ => None,
    };
    rewritten.map(|rewritten| *expression = rewritten).is_some()
}

fn narrow_literal(number: &mut Expr) -> Option<()> {
    let ScalarValue::Int64(Some(value)) = number.as_literal()? else {
        return None;
    };
    *number = lit(i32::try_from(*value).ok()?);
    Some(())
}

/// Returns true for a `numeric` value that is stored as a float.
fn is_numeric_float(value: &Expr, scope: &Scope<'_>) -> bool {
    scope.data_type(value) == DataType::Float64 && scope.kind(value) == NumberKind::Numeric
}

/// Returns true for a `double precision` value.
fn is_float(value: &Expr, scope: &Scope<'_>) -> bool {
    scope.data_type(value) == DataType::Float64 && scope.kind(value) == NumberKind::Float
}

/// Computes a function with floats, because DataFusion would keep the scale of a decimal argument.
fn with_finite_result(call: &mut ScalarFunction, scope: &Scope<'_>) -> Expr {
    let check = match call.args.iter().map(|it| scope.kind(it)).max() {
        Some(NumberKind::Numeric) => checked::FINITE_NUMERIC,
        _ => checked::FINITE_FLOAT,
    };
    let arguments = call.args.drain(..).map(|it| cast(it, DataType::Float64));
    check.call(vec![call.func.call(arguments.collect())])
}

fn arithmetic(binary: &mut BinaryExpr, scope: &Scope<'_>) -> Option<Expr> {
    let BinaryExpr { left, op, right } = binary;
    let (left, op, right) = (&mut **left, *op, &mut **right);
    let types = [scope.data_type(left), scope.data_type(right)];
    if !types.iter().all(|it| it.is_numeric() || it.is_null()) {
        return None;
    }
    let is_division = op == Operator::Divide;
    if !is_division && op != Operator::Modulo && types.iter().all(DataType::is_signed_integer) {
        let [left_bytes, right_bytes] = types.each_ref().map(DataType::primitive_width);
        return Some(checked::integer_operation(
            take(left),
            op,
            take(right),
            right_bytes > left_bytes,
        ));
    }
    let function = match scope.kind(left).max(scope.kind(right)) {
        // DataFusion combines the unsigned result of `row_number` and a signed integer into a decimal.
        NumberKind::Integer | NumberKind::BigInt => {
            let is_wide = |it: &DataType| it.is_decimal() || *it == DataType::UInt64;
            let signed = |operand: &mut Expr| cast(take(operand), DataType::Int64);
            return (is_division && types.iter().any(is_wide))
                .then(|| signed(left) / signed(right));
        }
        NumberKind::Float if is_division && types.iter().any(|it| *it != DataType::Float32) => {
            decimal::DIVIDE_FLOATS
        }
        NumberKind::Float if op != Operator::Modulo && types.contains(&DataType::Float64) => {
            let result = binary_expr(take(left), op, take(right));
            return Some(checked::FINITE_FLOAT.call(vec![result]));
        }
        NumberKind::Float => return None,
        NumberKind::Numeric
            if !is_division && types.iter().all(|it| !it.is_numeric() || it.is_integer()) =>
        {
            return None;
        }
        NumberKind::Numeric => {
            let [left_type, right_type] = &types;
            if types.iter().any(DataType::is_decimal)
                && let Some(left) = as_exact(left, left_type)
                && let Some(right) = as_exact(right, right_type)
            {
                return Some(decimal_arithmetic(left, op, right));
            }
            match op {
                Operator::Plus => decimal::ADD,
                Operator::Minus => decimal::SUBTRACT,
                Operator::Multiply => decimal::MULTIPLY,
                Operator::Divide => decimal::DIVIDE,
                _ => decimal::REMAINDER,
            }
        }
    };
    Some(function.call(vec![take(left), take(right)]))
}

/// Returns an operand as an integer or a decimal, together with its scale.
fn as_exact(operand: &Expr, data_type: &DataType) -> Option<(Expr, i8)> {
    match (operand, data_type) {
        (Expr::Literal(ScalarValue::Float64(Some(value)), _), _) => {
            let decimal = Decimal::exact(*value)?;
            let exponent = decimal.exponent.min(0);
            let scale = i8::try_from(-exponent).ok().filter(|it| *it <= SCALE_MAX)?;
            let digits = i64::try_from(decimal.digits_at(exponent)?).ok()?;
            let literal = ScalarValue::Decimal128(Some(digits.into()), 19, scale);
            Some((lit(literal), scale))
        }
        (_, DataType::Decimal128(_, scale) | DataType::Decimal256(_, scale)) => {
            Some((operand.clone(), *scale))
        }
        _ => (!data_type.is_floating()).then(|| (operand.clone(), 0)),
    }
}

/// Arrow truncates a quotient four places after the scale of the dividend, and lets the scale of products grow until
/// they overflow.
fn decimal_arithmetic(
    (left, left_scale): (Expr, i8),
    op: Operator,
    (right, right_scale): (Expr, i8),
) -> Expr {
    let is_long = op == Operator::Multiply && left_scale.saturating_add(right_scale) > SCALE_MAX;
    if op != Operator::Divide && !is_long {
        return binary_expr(left, op, right);
    }
    let result = binary_expr(cast(left, WIDE_DECIMAL), op, cast(right, WIDE_DECIMAL));
    cast(result, with_scale(SCALE_MAX))
}

const fn with_scale(scale: i8) -> DataType {
    DataType::Decimal128(DECIMAL128_MAX_PRECISION, scale)
}
