//! Rewrites Postgres syntax that DataFusion handles differently, and wraps computed values in a size check.

mod columns;
mod lists;
mod patterns;
mod precedence;
mod sets;
mod synonyms;
mod syntax;

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, Expr, FunctionArguments, Ident, Query, Select, Statement, TableFactor,
    UnaryOperator, VisitMut as _, VisitorMut,
};

use super::last_part;
use crate::{
    catalog::functions::JSON_EXTRACT_TEXT,
    error::{Result, SqlError, SqlErrorKind},
    limits::growth::BOUNDED,
    named_cast::NAMED_CAST,
    semantics::{intervals, markers},
};
use syntax::{arguments, call, is_interval, take_expr};

/// Functions that are not wrapped, because the planner must see them in place and they do not make values longer.
const UNWRAPPED_FUNCTIONS: [&str; 5] = ["unnest", "grouping", "rollup", "cube", "count"];

pub(super) fn rewrite(statement: &mut Statement) -> Result<()> {
    precedence::fix_precedence(statement);
    statement
        .visit(&mut Rewriter)
        .break_value()
        .map_or(Ok(()), Err)
}

struct Rewriter;

impl VisitorMut for Rewriter {
    type Break = SqlError;

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<SqlError> {
        columns::order_by_position(query);
        synonyms::translate_fetch(query);
        ControlFlow::Continue(())
    }

    fn post_visit_table_factor(&mut self, table: &mut TableFactor) -> ControlFlow<SqlError> {
        if let TableFactor::Table {
            sample: Some(_), ..
        }
        | TableFactor::Derived {
            sample: Some(_), ..
        } = table
        {
            // DataFusion would ignore the clause.
            return ControlFlow::Break(
                SqlErrorKind::NotSupported
                    .error("TABLESAMPLE is not supported; use a condition such as random() < 0.1"),
            );
        }
        synonyms::translate_table(table);
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<SqlError> {
        columns::assign_names(select);
        sets::move_series_to_from(select);
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expression: &mut Expr) -> ControlFlow<SqlError> {
        if matches!(expression, Expr::SimilarTo { .. }) {
            // DataFusion would treat the pattern as a regular expression.
            return ControlFlow::Break(
                SqlErrorKind::Invalid
                    .error("SIMILAR TO is not supported; use LIKE, or ~ with a regular expression"),
            );
        }
        let rewrites = [
            lists::as_list,
            sets::as_unnest,
            sets::as_percentiles,
            patterns::as_concatenation,
            as_property,
            as_interval_product,
        ];
        if let Some(rewritten) = rewrites
            .iter()
            .find_map(|rewrite_fn| rewrite_fn(expression))
        {
            *expression = rewritten;
        }
        synonyms::translate(expression);
        patterns::translate_escape(expression);
        patterns::add_seconds(expression);
        if let Expr::Function(function) = expression {
            if let Err(error) = patterns::translate_time(function) {
                return ControlFlow::Break(error);
            }
            // All functions are in one schema, so drop the qualifier.
            if function.name.0.len() > 1 {
                function.name = Ident::new(last_part(&function.name)).into();
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expression: &mut Expr) -> ControlFlow<SqlError> {
        let may_grow = match &*expression {
            Expr::Function(function) => {
                matches!(&function.args, FunctionArguments::List(list) if !list.args.is_empty())
                    && !UNWRAPPED_FUNCTIONS.contains(&last_part(&function.name).as_str())
            }
            Expr::BinaryOp { op, .. } => *op == BinaryOperator::StringConcat,
            Expr::Array(_) | Expr::Struct { .. } | Expr::Overlay { .. } => true,
            Expr::Tuple(parts) => !parts.is_empty(),
            _ => false,
        };
        add_markers(expression);
        if may_grow {
            *expression = call(BOUNDED, vec![take_expr(expression)]);
        } else if matches!(expression, Expr::Cast { expr, .. } if !matches!(**expr, Expr::Value(_)))
        {
            *expression = call(NAMED_CAST, vec![take_expr(expression)]);
        }
        ControlFlow::Continue(())
    }
}

fn add_markers(expression: &mut Expr) {
    let mark = |name, value: &mut Expr| *value = call(name, vec![take_expr(value)]);
    match expression {
        Expr::UnaryOp {
            op: UnaryOperator::Minus,
            expr,
        } if !matches!(**expr, Expr::Value(_)) => mark(markers::NEGATED.name, expr),
        Expr::Function(function) => match last_part(&function.name).as_str() {
            "avg" => arguments(function)
                .into_iter()
                .for_each(|it| mark(markers::AVERAGED.name, it)),
            "date_part" => mark(markers::FLOAT_PART.name, expression),
            _ => {}
        },
        _ => {}
    }
}

/// Rewrites `props ->> 'plan'`, with or without a cast to JSON, as a function call.
fn as_property(expression: &Expr) -> Option<Expr> {
    let Expr::BinaryOp {
        left,
        op: BinaryOperator::LongArrow,
        right,
    } = expression
    else {
        return None;
    };
    let object = match &**left {
        Expr::Cast { expr, .. } => expr,
        _ => left,
    };
    Some(call(
        JSON_EXTRACT_TEXT,
        vec![(**object).clone(), (**right).clone()],
    ))
}

/// Rewrites `3 * INTERVAL '1 day'`, which Tableau and Metabase use to compute weeks and quarters.
fn as_interval_product(expression: &Expr) -> Option<Expr> {
    let Expr::BinaryOp {
        left,
        op: BinaryOperator::Multiply,
        right,
    } = expression
    else {
        return None;
    };
    let (interval, factor) = match (is_interval(left), is_interval(right)) {
        (true, false) => (left, right),
        (false, true) => (right, left),
        _ => return None,
    };
    Some(call(
        intervals::MULTIPLY.name,
        vec![(**interval).clone(), (**factor).clone()],
    ))
}
