//! Limits expression growth during optimization. The optimizer pushes conditions below projections by inlining column
//! definitions. Twenty nested queries that each use the previous column twice would expand to a million terms, and
//! planning cannot be interrupted.

use std::collections::HashMap;

use datafusion::{
    common::{
        Result as EngineResult,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan},
};

use crate::error::SqlErrorKind;

/// The maximum number of terms in one expression after inlining.
const TERMS_MAX: usize = 20_000;

/// The number of terms in each computed column, by name.
type TermCounts = HashMap<String, usize>;

/// Rejects a plan with an expression that would be too large after inlining.
pub(crate) fn check(plan: &LogicalPlan) -> EngineResult<()> {
    column_term_counts(plan).map(drop)
}

fn column_term_counts(plan: &LogicalPlan) -> EngineResult<TermCounts> {
    plan.apply_subqueries(|subquery| check(subquery).map(|()| TreeNodeRecursion::Continue))?;
    let mut columns = TermCounts::new();
    for input in plan.inputs() {
        for (name, terms) in column_term_counts(input)? {
            let largest = columns.entry(name).or_default();
            *largest = terms.max(*largest);
        }
    }
    let mut own_counts = Vec::new();
    plan.apply_expressions(|expression| {
        own_counts.push(term_count(expression, &columns)?);
        Ok(TreeNodeRecursion::Continue)
    })?;
    if matches!(plan, LogicalPlan::Projection(_) | LogicalPlan::Aggregate(_)) {
        let names = plan.schema().fields().iter().map(|it| it.name().clone());
        return Ok(names.zip(own_counts).collect());
    }
    Ok(columns)
}

fn term_count(expression: &Expr, columns: &TermCounts) -> EngineResult<usize> {
    let mut terms = 0;
    expression.apply(|part| {
        terms += match part {
            Expr::Column(column) => columns.get(&column.name).copied().unwrap_or(1),
            // `BETWEEN` duplicates its operand.
            Expr::Between(between) => term_count(&between.expr, columns)?,
            Expr::Alias(_) => 0,
            _ => 1,
        };
        Ok(TreeNodeRecursion::Continue)
    })?;
    if terms <= TERMS_MAX {
        return Ok(terms);
    }
    let message =
        format!("an expression has more than {TERMS_MAX} terms after its columns are inlined");
    Err(SqlErrorKind::Limit.error(message).into())
}
