//! Groups intervals by length, and detects the overflow of integer sums.

use std::{mem::take, sync::Arc};

use datafusion::{
    arrow::datatypes::DataType,
    common::{DFSchema, Result as EngineResult, tree_node::Transformed},
    logical_expr::{
        Aggregate, Distinct, Expr, ExprSchemable as _, LogicalPlan, Projection, Window, cast,
        ident, utils::grouping_set_to_exprlist,
    },
};

use super::{
    aggregates::MINIMUM,
    function::unsupported,
    intervals::{INTERVAL, SORT_KEY},
    set_operations::{cast_columns, column_types, columns},
};

/// The type in which `bigint` values are added up. DataFusion's sum of integers wraps around.
const SUMMAND: DataType = DataType::Decimal128(20, 0);

/// Rewrites an aggregation, a window or a `DISTINCT`.
pub(super) fn rewrite(node: LogicalPlan) -> EngineResult<Transformed<LogicalPlan>> {
    reject_distinct_intervals(&node)?;
    let grouped = group_by_length(node)?;
    if grouped.transformed {
        Ok(grouped)
    } else {
        check_sums(grouped.data)
    }
}

/// Fails for a sum or average of distinct intervals, which would treat `1 day` and `24 hours` as two values.
fn reject_distinct_intervals(node: &LogicalPlan) -> EngineResult<()> {
    let LogicalPlan::Aggregate(aggregate) = node else {
        return Ok(());
    };
    let schema = aggregate.input.schema();
    for call in &aggregate.aggr_expr {
        if let Expr::AggregateFunction(call) = call.clone().unalias()
            && call.params.distinct
            && call.func.name() != "count"
            && call
                .params
                .args
                .iter()
                .any(|it| it.get_type(schema).is_ok_and(|it| it == INTERVAL))
        {
            return Err(unsupported(
                "DISTINCT is not supported in this aggregate of intervals; use it in a subquery",
            ));
        }
    }
    Ok(())
}

/// Computes the sums of `bigint` values as decimals, and casts the results back.
fn check_sums(node: LogicalPlan) -> EngineResult<Transformed<LogicalPlan>> {
    let (input, mut calls) = match &node {
        LogicalPlan::Aggregate(it) => (Arc::clone(&it.input), it.aggr_expr.clone()),
        LogicalPlan::Window(it) => (Arc::clone(&it.input), it.window_expr.clone()),
        _ => return Ok(Transformed::no(node)),
    };
    let widened = calls.iter_mut().map(|call| widen_sum(call, input.schema()));
    if widened.filter(|is_widened| *is_widened).count() == 0 {
        return Ok(Transformed::no(node));
    }
    let types = column_types(&node);
    let node = match node {
        LogicalPlan::Aggregate(it) => {
            LogicalPlan::Aggregate(Aggregate::try_new(input, it.group_expr, calls)?)
        }
        _ => LogicalPlan::Window(Window::try_new(calls, input)?),
    };
    let node = cast_columns(Arc::new(node), &types)?;
    Ok(Transformed::yes(Arc::unwrap_or_clone(node)))
}

/// Returns true if the call changed. Its name stays the same, because names omit casts.
fn widen_sum(call: &mut Expr, schema: &DFSchema) -> bool {
    let arguments = match call {
        Expr::Alias(alias) => return widen_sum(&mut alias.expr, schema),
        Expr::AggregateFunction(it) if it.func.name() == "sum" => &mut it.params.args,
        Expr::WindowFunction(it) if it.fun.name() == "sum" => &mut it.params.args,
        _ => return false,
    };
    let is_bigint = |value: &&mut Expr| matches!(value.get_type(schema), Ok(DataType::Int64));
    let value = arguments.first_mut().filter(is_bigint);
    value
        .map(|value| *value = cast(take(value), SUMMAND))
        .is_some()
}

/// Makes `GROUP BY` and `DISTINCT` treat intervals of equal length as equal. Each group shows one of its intervals.
fn group_by_length(node: LogicalPlan) -> EngineResult<Transformed<LogicalPlan>> {
    let (input, mut keys, mut calls) = match &node {
        _ if !column_types(&node).contains(&INTERVAL) => return Ok(Transformed::no(node)),
        LogicalPlan::Aggregate(it) => (&it.input, it.group_expr.clone(), it.aggr_expr.clone()),
        LogicalPlan::Distinct(Distinct::All(input)) => (input, columns(input), Vec::new()),
        _ => return Ok(Transformed::no(node)),
    };
    let is_interval = |key: &Expr| key.get_type(input.schema()).is_ok_and(|it| it == INTERVAL);
    if !grouping_set_to_exprlist(&keys)?
        .into_iter()
        .any(is_interval)
    {
        return Ok(Transformed::no(node));
    }
    if matches!(keys.first(), Some(Expr::GroupingSet(_))) {
        return Err(unsupported(
            "ROLLUP, CUBE and GROUPING SETS are not supported for intervals",
        ));
    }
    let mut output = columns(&node);
    let key_columns = keys.iter_mut().zip(&mut output).zip(node.schema().iter());
    for (index, ((key, column), (table, field))) in key_columns.enumerate() {
        if is_interval(key) {
            let (interval, name) = (take(key).unalias(), format!("__interval_{index}"));
            calls.push(MINIMUM.call(vec![interval.clone()]).alias(&name));
            *key = SORT_KEY
                .call(vec![interval])
                .alias(format!("__length_{index}"));
            *column = ident(name).alias_qualified(table.cloned(), field.name());
        }
    }
    let groups = LogicalPlan::Aggregate(Aggregate::try_new(Arc::clone(input), keys, calls)?);
    let projection = Projection::try_new(output, Arc::new(check_sums(groups)?.data))?;
    Ok(Transformed::yes(LogicalPlan::Projection(projection)))
}
