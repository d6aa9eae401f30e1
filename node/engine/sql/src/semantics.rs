//! Rewrites a logical plan so that it computes the same values as Postgres.
//!
//! The rewriting runs before DataFusion coerces types. It may change the type of an expression, so it proceeds from the
//! leaves of the plan and recomputes the schema of each node. Two other steps serve the same purpose:
//! `statement::rewrite` changes the syntax tree before planning, and [`crate::casts`] adjusts casts after type coercion.

mod aggregates;
mod checked;
mod decimal;
mod function;
mod grouping;
mod interval_percentile;
pub(crate) mod intervals;
mod lateral;
pub(crate) mod markers;
mod numbers;
mod scope;
pub(crate) mod series;
mod set_operations;
mod strings;
pub(crate) mod subqueries;
pub(crate) mod text;
mod time_types;
pub(crate) mod times;
pub(crate) mod to_char;
mod window_keys;
mod year_range;

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::DataType,
    common::{
        Result as EngineResult,
        tree_node::{Transformed, TreeNode as _},
    },
    execution::{FunctionRegistry as _, SessionState},
    logical_expr::{
        Distinct, Expr, JoinConstraint, LogicalPlan, LogicalPlanBuilder, Projection, Subquery,
        expr_rewriter::NamePreserver,
    },
};

use crate::catalog::UTC;
use scope::{Columns, NumberKind, Scope};

/// Registers the functions that rewritten plans call.
pub(crate) fn register(state: &mut SessionState) -> EngineResult<()> {
    let modules: &[&[function::Function]] = &[
        &checked::FUNCTIONS,
        &decimal::FUNCTIONS,
        &markers::FUNCTIONS,
        &strings::FUNCTIONS,
        &intervals::FUNCTIONS,
        &text::FUNCTIONS,
        &time_types::FUNCTIONS,
        &times::FUNCTIONS,
        &[to_char::TO_CHAR, to_char::FLOAT_TO_CHAR],
    ];
    for function in modules.concat() {
        state.register_udf(Arc::new(function.udf()))?;
    }
    interval_percentile::register(state)?;
    series::register(state);
    state.register_udf(Arc::new(series::array::function(crate::catalog::UTC)))?;
    state.register_expr_planner(Arc::new(time_types::DatePlusDuration))?;
    for function in aggregates::functions() {
        state.register_udaf(function)?;
    }
    Ok(())
}

/// Rewrites the plan of a statement. If `returns_durations` is true, differences of timestamps are returned as Arrow
/// durations instead of intervals.
pub(crate) fn apply(
    plan: LogicalPlan,
    state: &SessionState,
    returns_durations: bool,
) -> EngineResult<LogicalPlan> {
    let planned = Arc::clone(plan.schema());
    let plan = rewrite_plan(plan, None, state)?.0.data;
    let mut is_converted = false;
    let columns = plan.schema().iter().zip(planned.fields());
    let columns = columns.map(|((table, field), planned)| {
        let column = Expr::from((table, field));
        match (planned.data_type(), field.data_type()) {
            (DataType::Duration(_), DataType::Interval(_)) if returns_durations => {
                is_converted = true;
                let duration = intervals::DURATION.call(vec![column]);
                duration.alias_qualified(table.cloned(), field.name())
            }
            _ => column,
        }
    });
    let columns = columns.collect();
    if is_converted {
        Projection::try_new(columns, Arc::new(plan)).map(LogicalPlan::Projection)
    } else {
        Ok(plan)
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
        LogicalPlan::Distinct(Distinct::On(on)) => {
            let order = on.sort_expr.iter_mut().flatten().map(|key| &mut key.expr);
            plan.transformed |= intervals::compare_by_length(order.chain(&mut on.on_expr), &scope);
        }
        LogicalPlan::Join(join) if join.join_constraint == JoinConstraint::Using => {
            let keys = join.on.iter_mut().flat_map(|(left, right)| [left, right]);
            if intervals::compare_by_length(keys, &scope) {
                // The keys of `USING` must be plain columns.
                join.join_constraint = JoinConstraint::On;
                plan.transformed = true;
            }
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
        .transform_data(set_operations::correct_join)?
        .transform_data(lateral::rewrite)?
        .transform_data(|node| subqueries::join_tests(node, state))?
        .transform_data(window_keys::precompute)?
        .transform_data(grouping::rewrite)?;
    Ok((plan, kinds))
}

/// Rewrites an expression whose operands have already been rewritten.
fn rewrite_expr(
    mut expression: Expr,
    scope: &Scope<'_>,
    state: &SessionState,
) -> EngineResult<Transformed<Expr>> {
    let is_scalar = matches!(expression, Expr::ScalarSubquery(_));
    let (subquery, compared) = match &mut expression {
        Expr::ScalarSubquery(subquery) => (subquery, None),
        Expr::Exists(test) => (&mut test.subquery, None),
        Expr::InSubquery(test) => (&mut test.subquery, Some(&mut test.expr)),
        Expr::SetComparison(test) => (&mut test.subquery, Some(&mut test.expr)),
        Expr::OuterReferenceColumn(..) => {
            let is_changed = update_outer_reference(&mut expression, scope.outer);
            return Ok(Transformed::new_transformed(expression, is_changed));
        }
        _ => {
            if markers::remove(&mut expression) {
                return Ok(Transformed::yes(expression));
            }
            let zone = state.config_options().execution.time_zone.as_deref();
            let has_casts = time_types::add_casts(&mut expression, scope, zone.unwrap_or(UTC));
            let rules = [
                numbers::rewrite,
                times::rewrite,
                intervals::rewrite,
                to_char::rewrite,
                interval_percentile::rewrite,
                aggregates::rewrite,
                strings::rewrite,
            ];
            let is_changed = rules.iter().any(|rule| rule(&mut expression, scope));
            let is_marked = markers::mark_list(&mut expression);
            return Ok(Transformed::new_transformed(
                expression,
                has_casts || is_changed || is_marked,
            ));
        }
    };
    let plan = Arc::unwrap_or_clone(std::mem::take(&mut subquery.subquery));
    let (plan, kinds) = rewrite_plan(plan, Some(scope), state)?;
    subquery.subquery = Arc::new(plan.data);
    update_outer_references(subquery, Some(scope));
    if let Some(kind) = kinds.first().filter(|_| is_scalar) {
        scope.record_subquery(subquery, *kind);
    }
    let is_changed = plan.transformed || compared.is_some();
    if let Some(value) = compared {
        subqueries::align_operands(value, subquery, scope)?;
    }
    Ok(Transformed::new_transformed(expression, is_changed))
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
