//! Names result columns as Postgres does, instead of by their expressions.

use std::{collections::HashSet, iter::once};

use datafusion::sql::sqlparser::ast::{Expr, Ident, OrderByKind, Query, Select, SelectItem, Value};

use super::syntax;
use crate::statement::last_part;

/// Assigns column names such as `count`. DataFusion requires unique names, so a duplicate becomes `count_2`.
pub(super) fn assign_names(select: &mut Select) {
    let used_names = select.projection.iter().filter_map(|item| match item {
        SelectItem::ExprWithAlias { alias, .. } => Some(case_folded(alias)),
        SelectItem::UnnamedExpr(column) if is_column(column) => Some(default_name(column)),
        _ => None,
    });
    let mut used_names: HashSet<String> = used_names.collect();
    let mut columns = HashSet::new();
    for item in &mut select.projection {
        let SelectItem::UnnamedExpr(expr) = item else {
            continue;
        };
        if is_column(expr) && columns.insert(expr.to_string()) {
            continue;
        }
        let base_name = default_name(expr);
        let numbered_names = (2..).map(|number| format!("{base_name}_{number}"));
        let name = once(base_name.clone())
            .chain(numbered_names)
            .find(|name| used_names.insert(name.clone()));
        *item = SelectItem::ExprWithAlias {
            expr: syntax::take_expr(expr),
            alias: Ident::with_quote('"', name.unwrap_or(base_name)),
        };
    }
}

const fn is_column(expression: &Expr) -> bool {
    matches!(
        expression,
        Expr::Identifier(_) | Expr::CompoundIdentifier(_)
    )
}

pub(super) fn case_folded(name: &Ident) -> String {
    match name.quote_style {
        Some(_) => name.value.clone(),
        None => name.value.to_lowercase(),
    }
}

pub(super) fn default_name(expression: &Expr) -> String {
    match expression {
        Expr::Identifier(name) => case_folded(name),
        Expr::CompoundIdentifier(parts) => parts.last().map(case_folded).unwrap_or_default(),
        Expr::Cast { expr, .. } | Expr::Nested(expr) => default_name(expr),
        Expr::Function(function) => last_part(&function.name),
        Expr::Case { .. } => "case".to_owned(),
        Expr::Extract { .. } => "extract".to_owned(),
        _ => "?column?".to_owned(),
    }
}

/// Replaces an `ORDER BY` expression that is also a result column with its position. Otherwise DataFusion would look up
/// the expression's input columns, which `DISTINCT` or an alias of the same name can hide.
pub(super) fn order_by_position(query: &mut Query) {
    let order = query.order_by.as_mut().map(|order| &mut order.kind);
    let (Some(select), Some(OrderByKind::Expressions(keys))) = (query.body.as_select(), order)
    else {
        return;
    };
    // Positions after a `*` are unknown.
    let columns = select.projection.iter().map_while(|item| match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    });
    for key in keys {
        let is_computed = !is_column(&key.expr) && !matches!(key.expr, Expr::Value(_));
        let position = columns.clone().position(|column| *column == key.expr);
        if let Some(position) = position.filter(|_| is_computed) {
            key.expr = Expr::value(Value::Number((position + 1).to_string(), false));
        }
    }
}
