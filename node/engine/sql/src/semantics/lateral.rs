//! Correlated subqueries with `LIMIT`, which DataFusion cannot turn into joins.
//!
//! The subquery is joined without its limit. A window function then keeps the first matches of each outer row.

use std::sync::Arc;

use datafusion::{
    common::{Result as EngineResult, ScalarValue, tree_node::Transformed},
    functions_window::row_number::row_number,
    logical_expr::{
        Expr, ExprFunctionExt as _, FetchType, Join, JoinType, LogicalPlan, LogicalPlanBuilder,
        Projection, SkipType, SortExpr, Subquery, SubqueryAlias, Window, ident, lit,
    },
};

use super::set_operations::columns;

const OUTER_ROW: &str = "__outer_row";
const MATCH_NUMBER: &str = "__match_number";

/// The `ORDER BY` and `LIMIT` that were removed from a subquery.
#[derive(Default)]
struct FirstRows {
    /// The sort keys, which refer to columns that were added to the subquery.
    order: Vec<SortExpr>,
    count: Option<usize>,
}

/// Rewrites a node if it is a join with a lateral subquery that has a limit.
pub(super) fn rewrite(node: LogicalPlan) -> EngineResult<Transformed<LogicalPlan>> {
    let rewritten = match &node {
        LogicalPlan::Join(join) => first_matches(join, columns(&node))?,
        _ => None,
    };
    Ok(rewritten.map_or(Transformed::no(node), Transformed::yes))
}

/// Adds the value of a correlated subquery with `LIMIT 1` to a plan as its last column. Returns `None` for other
/// subqueries.
pub(super) fn join_value(
    input: &Arc<LogicalPlan>,
    subquery: &Subquery,
) -> EngineResult<Option<LogicalPlan>> {
    let mut first = FirstRows::default();
    if subquery.outer_ref_columns.is_empty()
        || first.remove_from(&subquery.subquery)?.is_none()
        || first.count != Some(1)
    {
        return Ok(None);
    }
    let name = format!("__value_{}", input.schema().fields().len());
    let right = LogicalPlanBuilder::from(LogicalPlan::Subquery(subquery.clone())).alias(name)?;
    let left = LogicalPlanBuilder::from(Arc::clone(input));
    let join = left.join_on(right.build()?, JoinType::Left, [lit(true)])?;
    let rewritten = rewrite(join.build()?)?;
    Ok(rewritten.transformed.then_some(rewritten.data))
}

fn first_matches(join: &Join, output: Vec<Expr>) -> EngineResult<Option<LogicalPlan>> {
    let LogicalPlan::SubqueryAlias(alias) = &*join.right else {
        return Ok(None);
    };
    let LogicalPlan::Subquery(subquery) = &*alias.input else {
        return Ok(None);
    };
    // A join condition would have to be applied after the limit.
    let is_true = |it: &Expr| it.as_literal() == Some(&ScalarValue::Boolean(Some(true)));
    let is_plain = matches!(join.join_type, JoinType::Inner | JoinType::Left)
        && join.on.is_empty()
        && join.filter.as_ref().is_none_or(is_true);
    let mut first = FirstRows::default();
    let (true, Some(unlimited), Some(count)) = (
        is_plain,
        first.remove_from(&subquery.subquery)?,
        first.count,
    ) else {
        return Ok(None);
    };
    let right = Arc::new(LogicalPlan::Subquery(subquery.with_plan(unlimited)));
    let right = SubqueryAlias::try_new(right, alias.alias.clone())?;
    let left = Window::try_new(vec![row_number().alias(OUTER_ROW)], Arc::clone(&join.left))?;
    let join = LogicalPlan::Join(Join {
        left: Arc::new(LogicalPlan::Window(left)),
        right: Arc::new(LogicalPlan::SubqueryAlias(right)),
        ..join.clone()
    });
    let mut number = row_number().partition_by(vec![ident(OUTER_ROW)]);
    if !first.order.is_empty() {
        number = number.order_by(first.order);
    }
    let plan = LogicalPlanBuilder::from(join.recompute_schema()?)
        .window([number.build()?.alias(MATCH_NUMBER)])?
        .filter(ident(MATCH_NUMBER).lt_eq(lit(count as u64)))?
        .project(output)?;
    plan.build().map(Some)
}

impl FirstRows {
    /// Returns the plan without its outermost limit and sort, or `None` if it has neither.
    fn remove_from(&mut self, plan: &LogicalPlan) -> EngineResult<Option<Arc<LogicalPlan>>> {
        let (mut output, input) = match plan {
            LogicalPlan::Projection(projection) => match self.remove_from(&projection.input)? {
                Some(input) => (projection.expr.clone(), input),
                None => return Ok(None),
            },
            LogicalPlan::Limit(limit) if self.count.is_none() => {
                let (SkipType::Literal(0), FetchType::Literal(Some(count @ 1..))) =
                    (limit.get_skip_type()?, limit.get_fetch_type()?)
                else {
                    return Ok(None);
                };
                self.count = Some(count);
                let unsorted = self.remove_from(&limit.input)?;
                return Ok(unsorted.or_else(|| Some(Arc::clone(&limit.input))));
            }
            LogicalPlan::Sort(sort) if self.count.is_some() => {
                let mut output = columns(&sort.input);
                for (index, key) in sort.expr.iter().enumerate() {
                    let name = format!("__sort_key_{index}");
                    output.push(key.expr.clone().alias(&name));
                    self.order.push(key.with_expr(ident(name)));
                }
                return project(output, Arc::clone(&sort.input));
            }
            _ => return Ok(None),
        };
        output.extend(self.order.iter().map(|key| key.expr.clone()));
        project(output, input)
    }
}

fn project(output: Vec<Expr>, input: Arc<LogicalPlan>) -> EngineResult<Option<Arc<LogicalPlan>>> {
    let projection = Projection::try_new(output, input)?;
    Ok(Some(Arc::new(LogicalPlan::Projection(projection))))
}
