//! Rewrites a logical plan so that it computes the same values as Postgres.
//!
//! The rewriting runs before DataFusion coerces types. It may change the type of an expression, so it proceeds from the
//! leaves of the plan and recomputes the schema of each node.

mod aggregates;
mod decimal;
mod function;
pub(crate) mod intervals;
mod lateral;
mod numbers;
mod scope;
mod series;
mod set_operations;
pub(crate) mod subqueries;
pub(crate) mod text;
pub(crate) mod times;
pub(crate) mod to_char;

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::DataType,
    common::{
        Result as EngineResult,
        tree_node::{Transformed, TreeNode as _},
    },
    execution::{FunctionRegistry as _, SessionState},
    logical_expr::{
        Expr, LogicalPlan, LogicalPlanBuilder, Projection, Subquery, expr_rewriter::NamePreserver,
    },
};

use scope::{Columns, NumberKind, Scope};

/// Registers the functions that rewritten plans call.
pub(crate) fn register(state: &mut SessionState) -> EngineResult<()> {
    let modules: [&[function::Function]; 5] = [
        &decimal::FUNCTIONS,
        &intervals::FUNCTIONS,
        &text::FUNCTIONS,
        &times::FUNCTIONS,
        &[to_char::TO_CHAR],
    ];
    for function in modules.concat() {
        state.register_udf(Arc::new(function.udf()))?;
    }
    series::register(state);
    for function in aggregates::functions() {
        state.register_udaf(function)?;
    }
    Ok(())
}

/// Rewrites the plan of a statement.
pub(crate) fn apply(plan: LogicalPlan, state: &SessionState) -> EngineResult<LogicalPlan> {
    let planned = Arc::clone(plan.schema());
    let plan = rewrite_plan(plan, None, state)?.0.data;
    // Arrow clients receive the difference of two timestamps as a duration.
    let mut has_durations = false;
    let columns = plan.schema().iter().zip(planned.fields());
    let columns = columns.map(|((table, field), planned)| {
        let column = Expr::from((table, field));
        match (planned.data_type(), field.data_type()) {
            (DataType::Duration(_), DataType::Interval(_)) => {
                has_durations = true;
                let duration = intervals::DURATION.call(vec![column]);
                duration.alias_qualified(table.cloned(), field.name())
            }
            _ => column,
        }
    });
    let columns = columns.collect();
    match has_durations {
        true => Projection::try_new(columns, Arc::new(plan)).map(LogicalPlan::Projection),
        false => Ok(plan),
    }
}

/// Rewrites a plan and returns the kind of each of its columns. `outer` is the scope of the enclosing query.
fn rewrite_plan(
    plan: LogicalPlan,
    outer: Option<&Scope<'_>>,
    state: &SessionState,
) -> EngineResult<(Transformed<LogicalPlan>, Vec<NumberKind>)> {
    let mut inputs: Vec<Columns> = Vec::new();
    let plan = plan.map_children(|input| {
        // A lateral subquery can refer to the tables on its left.
        let left = (!inputs.is_empty()).then(|| Scope::new(inputs.clone(), outer));
        let (input, kinds) = rewrite_plan(input, left.as_ref().or(outer), state)?;
        let schema = Arc::clone(input.data.schema());
        inputs.push(Columns { schema, kinds });
        Ok(input)
    })?;
    let scope = Scope::new(inputs, outer);
    let names = NamePreserver::new(&plan.data);
    let has_names = !matches!(plan.data, LogicalPlan::Sort(_) | LogicalPlan::Values(_));
    let mut plan = plan.transform_data(|node| {
        node.map_expressions(|expression| {
            let name = has_names.then(|| names.save(&expression));
            let rewritten = expression.transform_up(|part| rewrite_expr(part, &scope, state))?;
            Ok(rewritten.update_data(|expression| match name {
                Some(name) => name.restore(expression),
                None => expression,
            }))
        })
    })?;
    match &mut plan.data {
        LogicalPlan::Sort(sort) => {
            let keys = sort.expr.iter_mut().map(|key| &mut key.expr);
            plan.transformed |= intervals::compare_by_length(keys, &scope);
        }
        LogicalPlan::Subquery(subquery) => update_outer_references(subquery, outer),
        LogicalPlan::Union(union) => plan.transformed |= set_operations::unify_types(union)?,
        _ => {}
    }
    if plan.transformed {
        plan.data = match plan.data {
            LogicalPlan::Values(rows) => LogicalPlanBuilder::values(rows.values)?.build()?,
            node => node.recompute_schema()?,
        };
    }
    let kinds = scope.output_kinds(&plan.data);
    if let LogicalPlan::RecursiveQuery(query) = &plan.data {
        set_operations::check_recursion(query, &kinds)?;
    }
    let plan = plan
        .transform_data(set_operations::count_copies)?
        .transform_data(lateral::rewrite)?
        .transform_data(|node| subqueries::join_tests(node, state))?;
    Ok((plan, kinds))
}

/// Rewrites an expression whose operands have already been rewritten.
fn rewrite_expr(
    mut expression: Expr,
    scope: &Scope<'_>,
    state: &SessionState,
) -> EngineResult<Transformed<Expr>> {
    let is_scalar = matches!(expression, Expr::ScalarSubquery(_));
    let subquery = match &mut expression {
        Expr::ScalarSubquery(subquery) => subquery,
        Expr::Exists(test) => &mut test.subquery,
        Expr::InSubquery(test) => &mut test.subquery,
        Expr::SetComparison(test) => &mut test.subquery,
        Expr::OuterReferenceColumn(..) => {
            let is_changed = update_outer_reference(&mut expression, scope.outer);
            return Ok(Transformed::new_transformed(expression, is_changed));
        }
        _ => {
            let rules = [
                numbers::rewrite,
                times::rewrite,
                intervals::rewrite,
                aggregates::rewrite,
            ];
            let is_changed = rules.iter().any(|rule| rule(&mut expression, scope));
            return Ok(Transformed::new_transformed(expression, is_changed));
        }
    };
    let plan = Arc::unwrap_or_clone(std::mem::take(&mut subquery.subquery));
    let (plan, kinds) = rewrite_plan(plan, Some(scope), state)?;
    subquery.subquery = Arc::new(plan.data);
    update_outer_references(subquery, Some(scope));
    if let Some(kind) = kinds.first().filter(|_| is_scalar) {
        scope.record_subquery(subquery, *kind);
    }
    Ok(Transformed::new_transformed(expression, plan.transformed))
}

fn update_outer_references(subquery: &mut Subquery, outer: Option<&Scope<'_>>) {
    for reference in &mut subquery.outer_ref_columns {
        update_outer_reference(reference, outer);
    }
}

/// Gives a reference to a column of an enclosing query that column's current type. Returns true if the type changed.
fn update_outer_reference(reference: &mut Expr, outer: Option<&Scope<'_>>) -> bool {
    if let Expr::OuterReferenceColumn(field, column) = reference
        && let Some((current, _)) = outer.and_then(|scope| scope.find(column))
        && current.data_type() != field.data_type()
    {
        *field = current;
        return true;
    }
    false
}
