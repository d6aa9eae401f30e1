//! Computes the keys of window functions in advance. DataFusion can simplify a key in the sort but not in the window,
//! and then rejects its own plan.

use std::{mem::replace, sync::Arc};

use datafusion::{
    common::{Result as EngineResult, tree_node::Transformed},
    logical_expr::{Expr, LogicalPlan, Projection, Window, expr_rewriter::NamePreserver, ident},
};

use super::{grouping, set_operations::columns};

/// Rewrites a window whose keys are not all columns or literals.
pub(super) fn precompute(node: LogicalPlan) -> EngineResult<Transformed<LogicalPlan>> {
    let LogicalPlan::Window(window) = &node else {
        return Ok(Transformed::no(node));
    };
    let (names, mut computed, mut calls) = (NamePreserver::new(&node), Vec::new(), Vec::new());
    for call in &window.window_expr {
        let (name, mut call) = (names.save(call), call.clone().unalias());
        if let Expr::WindowFunction(function) = &mut call {
            let params = &mut function.params;
            let order = params.order_by.iter_mut().map(|key| &mut key.expr);
            for key in order.chain(&mut params.partition_by) {
                replace_with_column(key, &mut computed);
            }
        }
        calls.push(name.restore(call));
    }
    if computed.is_empty() {
        return Ok(Transformed::no(node));
    }
    let keys = computed
        .into_iter()
        .enumerate()
        .map(|(index, key)| key.alias(column_name(index)));
    let input = columns(&window.input).into_iter().chain(keys).collect();
    let input = LogicalPlan::Projection(Projection::try_new(input, Arc::clone(&window.input))?);
    let window = LogicalPlan::Window(Window::try_new(calls, Arc::new(input))?);
    let window = grouping::rewrite(window)?.data;
    let output = Projection::try_new(columns(&node), Arc::new(window))?;
    Ok(Transformed::yes(LogicalPlan::Projection(output)))
}

fn replace_with_column(key: &mut Expr, computed: &mut Vec<Expr>) {
    if matches!(key, Expr::Column(_) | Expr::Literal(..)) {
        return;
    }
    let known = computed.iter().position(|it| it == key);
    let value = replace(key, ident(column_name(known.unwrap_or(computed.len()))));
    if known.is_none() {
        computed.push(value);
    }
}

fn column_name(index: usize) -> String {
    format!("__window_key_{index}")
}
