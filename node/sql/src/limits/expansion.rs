//! The optimiser moves conditions below projections by writing out what their columns stand for. Twenty queries that each
//! use the column of the one before twice would become a million terms, and planning cannot be interrupted.

use std::collections::HashMap;

use datafusion::{
    common::{
        Result as EngineResult,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan},
};

use crate::error::Kind;

/// Of one expression, written out.
const TERMS_MAX: usize = 20_000;

/// The terms of computed columns, by name.
type Terms = HashMap<String, usize>;

/// Refuses a plan with an expression that is too large once it is written out.
pub(crate) fn check(plan: &LogicalPlan) -> EngineResult<()> {
    columns_of(plan).map(drop)
}

fn columns_of(plan: &LogicalPlan) -> EngineResult<Terms> {
    plan.apply_subqueries(|subquery| check(subquery).map(|()| TreeNodeRecursion::Continue))?;
    let mut columns = Terms::new();
    for input in plan.inputs() {
        for (name, terms) in columns_of(input)? {
            let known = columns.entry(name).or_default();
            *known = terms.max(*known);
        }
    }
    let mut own = Vec::new();
    plan.apply_expressions(|expression| {
        own.push(terms_of(expression, &columns)?);
        Ok(TreeNodeRecursion::Continue)
    })?;
    if matches!(plan, LogicalPlan::Projection(_) | LogicalPlan::Aggregate(_)) {
        let names = plan.schema().fields().iter().map(|it| it.name().clone());
        return Ok(names.zip(own).collect());
    }
    Ok(columns)
}

fn terms_of(expression: &Expr, columns: &Terms) -> EngineResult<usize> {
    let mut terms = 0;
    expression.apply(|part| {
        terms += match part {
            Expr::Column(column) => columns.get(&column.name).copied().unwrap_or(1),
            // It writes its operand twice.
            Expr::Between(between) => terms_of(&between.expr, columns)?,
            Expr::Alias(_) => 0,
            _ => 1,
        };
        Ok(TreeNodeRecursion::Continue)
    })?;
    if terms <= TERMS_MAX {
        return Ok(terms);
    }
    let message = format!(
        "an expression has more than {TERMS_MAX} terms once the columns in it are written out"
    );
    Err(Kind::Limit.error(message).into())
}
