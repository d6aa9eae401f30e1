//! Rewrites the calls in a select list that return several values: `generate_series`, and `percentile_cont` of an array.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    Array, CaseWhen, Expr, FunctionArguments, Ident, Select, SelectItem, TableFactor,
    TableFunctionArgs, TableWithJoins, Value, helpers::attached_token::AttachedToken,
    visit_expressions,
};

use super::syntax::{arguments, call, take_expr};
use crate::{semantics::series::array::SERIES_ARRAY, statement::last_part};

const SERIES: &str = "generate_series";
/// The maximum length of the calls that replace one `percentile_cont`.
const CALLS_BYTES_MAX: usize = 4 << 10;

/// Rewrites `SELECT generate_series(1, 100000)` with a table function, whose length is not limited to that of an array.
pub(super) fn move_series_to_from(select: &mut Select) {
    let [
        item @ SelectItem::ExprWithAlias {
            expr: Expr::Function(function),
            ..
        },
    ] = select.projection.as_slice()
    else {
        return;
    };
    let FunctionArguments::List(list) = &function.args else {
        return;
    };
    // Only integers qualify, because the table function gives every timestamp a time zone.
    let other_parts = visit_expressions(list, |part| match part {
        Expr::Value(literal) if matches!(&literal.value, Value::Number(digits, _) if digits.parse::<i64>().is_ok()) => {
            ControlFlow::Continue(())
        }
        Expr::UnaryOp { .. } | Expr::BinaryOp { .. } | Expr::Nested(_) => ControlFlow::Continue(()),
        _ => ControlFlow::Break(()),
    });
    if last_part(&function.name) != SERIES
        || other_parts.is_break()
        || select.to_string() != format!("SELECT {item}")
    {
        return;
    }
    let relation = TableFactor::Table {
        name: Ident::new(SERIES).into(),
        alias: None,
        args: Some(TableFunctionArgs {
            args: list.args.clone(),
            settings: None,
        }),
        with_hints: Vec::new(),
        version: None,
        with_ordinality: false,
        partitions: Vec::new(),
        json_path: None,
        sample: None,
        index_hints: Vec::new(),
    };
    select.from.push(TableWithJoins {
        relation,
        joins: Vec::new(),
    });
    if let [SelectItem::ExprWithAlias { expr, .. }] = select.projection.as_mut_slice() {
        *expr = Expr::Identifier(Ident::with_quote('"', "value"));
    }
}

/// Rewrites a call of `generate_series` as the expansion of an array.
pub(super) fn as_unnest(expression: &Expr) -> Option<Expr> {
    let mut function = match expression {
        Expr::Function(function) if last_part(&function.name) == SERIES => function.clone(),
        _ => return None,
    };
    let mut arguments: Vec<Expr> = arguments(&mut function)
        .into_iter()
        .map(take_expr)
        .collect();
    if arguments.len() == 2 {
        arguments.push(Expr::value(Value::Number("1".to_owned(), false)));
    }
    (arguments.len() == 3).then(|| call("unnest", vec![call(SERIES_ARRAY, arguments)]))
}

/// Rewrites `percentile_cont(ARRAY[0.5, 0.9])` as an array with one call for each fraction.
pub(super) fn as_percentiles(expression: &Expr) -> Option<Expr> {
    let mut function = match expression {
        Expr::Function(function) if last_part(&function.name) == "percentile_cont" => {
            function.clone()
        }
        _ => return None,
    };
    let Expr::Array(fractions) = take_expr(arguments(&mut function).into_iter().next()?) else {
        return None;
    };
    // Each call has a copy of the clauses, so nested calls would multiply the size of the statement.
    let clauses = function.to_string();
    if fractions.elem.len() * clauses.len() > CALLS_BYTES_MAX
        || clauses.to_lowercase().matches("percentile_cont").count() > 1
    {
        return None;
    }
    let calls = fractions.elem.into_iter().map(|fraction| {
        let mut single = function.clone();
        if let Some(argument) = arguments(&mut single).into_iter().next() {
            *argument = fraction;
        }
        Expr::Function(single)
    });
    let elem: Vec<Expr> = calls.collect();
    // Without rows, the result is NULL and not an array of NULLs.
    let condition = Expr::IsNotNull(Box::new(elem.first()?.clone()));
    let result = Expr::Array(Array { elem, named: true });
    Some(Expr::Case {
        case_token: AttachedToken::empty(),
        end_token: AttachedToken::empty(),
        operand: None,
        conditions: vec![CaseWhen { condition, result }],
        else_result: None,
    })
}
