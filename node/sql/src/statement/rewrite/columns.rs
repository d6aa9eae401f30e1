//! The columns of an answer are named as in Postgres, and not by their expressions.

use std::{collections::HashSet, iter::once};

use datafusion::sql::sqlparser::ast::{Expr, Ident, OrderByKind, Query, Select, SelectItem, Value};

use super::syntax;
use crate::statement::last_part;

/// `count`, and as DataFusion wants each name once, `count_2`.
pub(super) fn name(select: &mut Select) {
    let taken = select.projection.iter().filter_map(|item| match item {
        SelectItem::ExprWithAlias { alias, .. } => Some(folded(alias)),
        SelectItem::UnnamedExpr(column) if is_column(column) => Some(own_name(column)),
        _ => None,
    });
    let mut taken: HashSet<String> = taken.collect();
    let mut columns = HashSet::new();
    for item in &mut select.projection {
        let SelectItem::UnnamedExpr(expr) = item else {
            continue;
        };
        if is_column(expr) && columns.insert(expr.to_string()) {
            continue;
        }
        let own = own_name(expr);
        let others = (2..).map(|number| format!("{own}_{number}"));
        let name = once(own.clone())
            .chain(others)
            .find(|name| taken.insert(name.clone()));
        *item = SelectItem::ExprWithAlias {
            expr: syntax::taken(expr),
            alias: Ident::with_quote('"', name.unwrap_or(own)),
        };
    }
}

const fn is_column(expression: &Expr) -> bool {
    matches!(
        expression,
        Expr::Identifier(_) | Expr::CompoundIdentifier(_)
    )
}

pub(super) fn folded(name: &Ident) -> String {
    match name.quote_style {
        Some(_) => name.value.clone(),
        None => name.value.to_lowercase(),
    }
}

pub(super) fn own_name(expression: &Expr) -> String {
    match expression {
        Expr::Identifier(name) => folded(name),
        Expr::CompoundIdentifier(parts) => parts.last().map(folded).unwrap_or_default(),
        Expr::Cast { expr, .. } | Expr::Nested(expr) => own_name(expr),
        Expr::Function(function) => last_part(&function.name),
        Expr::Case { .. } => "case".to_owned(),
        Expr::Extract { .. } => "extract".to_owned(),
        _ => "?column?".to_owned(),
    }
}

/// An expression in `ORDER BY` that is also a column of the answer becomes its position. DataFusion would look for the
/// expression's own columns, which `DISTINCT` or a name like theirs hides.
pub(super) fn order_by_position(query: &mut Query) {
    let order = query.order_by.as_mut().map(|order| &mut order.kind);
    let (Some(select), Some(OrderByKind::Expressions(keys))) = (query.body.as_select(), order)
    else {
        return;
    };
    // Behind a `*` positions are not known.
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
