//! Helpers for building and inspecting syntax trees.

use std::mem::replace;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, CastKind, DataType, Expr, Function, FunctionArg, FunctionArgExpr,
    FunctionArgumentList, FunctionArguments, Ident, ObjectName, Value,
};

pub(super) fn call(name: &str, arguments: Vec<Expr>) -> Expr {
    let arguments = arguments.into_iter().map(FunctionArgExpr::Expr);
    Expr::Function(Function {
        name: ObjectName::from(Ident::new(name)),
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args: FunctionArguments::List(FunctionArgumentList {
            duplicate_treatment: None,
            args: arguments.map(FunctionArg::Unnamed).collect(),
            clauses: Vec::new(),
        }),
        filter: None,
        null_treatment: None,
        over: None,
        within_group: Vec::new(),
    })
}

/// Returns the leading unnamed expression arguments of a call.
pub(super) fn arguments(function: &mut Function) -> Vec<&mut Expr> {
    match &mut function.args {
        FunctionArguments::List(list) => unnamed(&mut list.args),
        _ => Vec::new(),
    }
}

pub(super) fn unnamed(arguments: &mut [FunctionArg]) -> Vec<&mut Expr> {
    let plain = arguments.iter_mut().map_while(|argument| match argument {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(argument)) => Some(argument),
        _ => None,
    });
    plain.collect()
}

pub(super) fn cast(value: Expr, data_type: DataType) -> Expr {
    Expr::Cast {
        kind: CastKind::Cast,
        expr: Box::new(value),
        data_type,
        array: false,
        format: None,
    }
}

pub(super) fn operation(left: Expr, op: BinaryOperator, right: Expr) -> Expr {
    let (left, right) = (Box::new(left), Box::new(right));
    Expr::BinaryOp { left, op, right }
}

pub(super) fn text(text: &str) -> Expr {
    Expr::value(Value::SingleQuotedString(text.to_owned()))
}

pub(super) fn is_text(expression: &Expr) -> bool {
    matches!(expression, Expr::Value(literal) if matches!(literal.value, Value::SingleQuotedString(_)))
}

pub(super) fn is_interval(expression: &Expr) -> bool {
    match expression {
        Expr::Nested(inner) => is_interval(inner),
        Expr::Cast { data_type, .. } => matches!(data_type, DataType::Interval { .. }),
        other => matches!(other, Expr::Interval(_)),
    }
}

/// Takes an expression and leaves NULL in its place.
pub(super) fn take_expr(expression: &mut Expr) -> Expr {
    replace(expression, Expr::value(Value::Null))
}
