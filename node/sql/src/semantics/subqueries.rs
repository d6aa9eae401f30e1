//! `EXISTS` and `IN (SELECT …)` as values. DataFusion supports them only in conditions.

use std::sync::Arc;

use datafusion::{
    common::{
        Column, Result as EngineResult, ScalarValue,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    execution::SessionState,
    functions_aggregate::expr_fn::count,
    logical_expr::{
        Expr, ExprSchemable as _, Filter, JoinType, LogicalPlan, LogicalPlanBuilder, Subquery,
        expr::{Exists, InSubquery},
        expr_rewriter::NamePreserver,
        lit, scalar_subquery, when,
    },
    optimizer::{OptimizerRule as _, decorrelate_predicate_subquery::DecorrelatePredicateSubquery},
};

use super::{
    function::{invalid, unsupported},
    lateral,
    set_operations::columns,
};
use crate::error::SqlErrorKind;

/// The maximum number of plan nodes in a subquery that is copied to test it for NULL. Nested copies multiply.
const COPIED_NODES_MAX: usize = 200;
const UNSUPPORTED: &str = "this form of subquery is not supported; use a join, with DISTINCT ON or row_number() to \
     select one row for each outer row";

/// Fails if an optimized plan still has a subquery that cannot be executed.
pub(crate) fn check(plan: &LogicalPlan) -> EngineResult<()> {
    let is_unsupported = |part: &Expr| {
        Ok(is_test(part)
            || matches!(
                part,
                Expr::SetComparison(_) | Expr::OuterReferenceColumn(..)
            ))
    };
    let checked = plan.apply_with_subqueries(|node| {
        node.apply_expressions(|expression| match expression.exists(is_unsupported)? {
            true => Err(unsupported(UNSUPPORTED)),
            false => Ok(TreeNodeRecursion::Continue),
        })
    });
    checked.map(drop)
}

const fn is_test(expression: &Expr) -> bool {
    matches!(expression, Expr::Exists(_) | Expr::InSubquery(_))
}

/// Replaces the subquery tests and the limited subqueries of a projection or aggregation with columns that are joined to its input.
pub(super) fn join_tests(
    node: LogicalPlan,
    state: &SessionState,
) -> EngineResult<Transformed<LogicalPlan>> {
    let input = match &node {
        LogicalPlan::Projection(projection) => Arc::clone(&projection.input),
        LogicalPlan::Aggregate(aggregate) => Arc::clone(&aggregate.input),
        _ => return Ok(Transformed::no(node)),
    };
    let (mut joined, names) = (JoinedInput { input, state }, NamePreserver::new(&node));
    let mut node = node.map_expressions(|expression| {
        if !expression
            .exists(|part| Ok(is_test(part) || matches!(part, Expr::ScalarSubquery(_))))?
        {
            return Ok(Transformed::no(expression));
        }
        let name = names.save(&expression);
        let rewritten = expression.transform_up(|part| match part {
            Expr::Exists(test) => Ok(negate(joined.exists(test.subquery)?, test.negated)),
            Expr::InSubquery(test) => Ok(negate(
                joined.contains(*test.expr, test.subquery)?,
                test.negated,
            )),
            Expr::ScalarSubquery(subquery) => joined.first_value(subquery),
            other => Ok(Transformed::no(other)),
        })?;
        Ok(rewritten.update_data(|expression| name.restore(expression)))
    })?;
    if !node.transformed {
        return Ok(node);
    }
    match &mut node.data {
        LogicalPlan::Projection(projection) => projection.input = joined.input,
        LogicalPlan::Aggregate(aggregate) => aggregate.input = joined.input,
        _ => {}
    }
    node.map_data(LogicalPlan::recompute_schema)
}

fn negate(test: Expr, is_negated: bool) -> Transformed<Expr> {
    Transformed::yes(if is_negated { !test } else { test })
}

/// The input of a node, with one additional column for each test so far.
struct JoinedInput<'a> {
    input: Arc<LogicalPlan>,
    state: &'a SessionState,
}

impl JoinedInput<'_> {
    fn first_value(&mut self, subquery: Subquery) -> EngineResult<Transformed<Expr>> {
        let Some(plan) = lateral::join_value(&self.input, &subquery)? else {
            return Ok(Transformed::no(Expr::ScalarSubquery(subquery)));
        };
        let value = columns(&plan)
            .pop()
            .ok_or_else(|| unsupported(UNSUPPORTED))?;
        self.input = Arc::new(plan);
        Ok(Transformed::yes(value))
    }

    fn exists(&mut self, subquery: Subquery) -> EngineResult<Expr> {
        if !subquery.outer_ref_columns.is_empty() {
            return self.mark(Expr::Exists(Exists::new(subquery, false)));
        }
        let rows = LogicalPlanBuilder::from(subquery.subquery).limit(0, Some(1))?;
        let rows = rows.aggregate(Vec::<Expr>::new(), [count(lit(1))])?;
        self.add_column(scalar_subquery(Arc::new(rows.build()?)).gt(lit(0_i64)))
    }

    /// Without a match, the result is NULL if the value or one of the candidates is NULL.
    fn contains(&mut self, value: Expr, subquery: Subquery) -> EngineResult<Expr> {
        let Ok([candidate]) = <[Expr; 1]>::try_from(columns(&subquery.subquery)) else {
            return Err(invalid("the subquery of IN must return exactly one column"));
        };
        let mut is_unknown = lit(false);
        if value.nullable(self.input.schema())? {
            let has_rows = self.exists(copy(&subquery)?)?;
            is_unknown = value.clone().is_null().and(has_rows);
        }
        if candidate.nullable(subquery.subquery.schema())? {
            let mut nulls = copy(&subquery)?;
            let filter = Filter::try_new(candidate.is_null(), nulls.subquery)?;
            nulls.subquery = Arc::new(LogicalPlan::Filter(filter));
            is_unknown = is_unknown.or(self.exists(nulls)?);
        }
        let test = InSubquery::new(Box::new(value), subquery, false);
        when(self.mark(Expr::InSubquery(test))?, lit(true))
            .when(is_unknown, lit(ScalarValue::Boolean(None)))
            .otherwise(lit(false))
    }

    /// Lets the optimizer plan the test as a condition, and takes the join that it creates. The join has a column that
    /// is true for the rows that pass.
    fn mark(&mut self, test: Expr) -> EngineResult<Expr> {
        let width = self.input.schema().fields().len();
        let filter = Filter::try_new(test.is_true(), Arc::clone(&self.input))?;
        let rule = DecorrelatePredicateSubquery::new();
        let mut plan = rule.rewrite(LogicalPlan::Filter(filter), self.state)?.data;
        loop {
            plan = match plan {
                LogicalPlan::Projection(projection) => Arc::unwrap_or_clone(projection.input),
                LogicalPlan::Filter(filter) => Arc::unwrap_or_clone(filter.input),
                LogicalPlan::Join(ref join)
                    if join.join_type == JoinType::LeftMark && join.left == self.input =>
                {
                    break;
                }
                _ => return Err(unsupported(UNSUPPORTED)),
            };
        }
        let mark = columns(&plan).into_iter().nth(width);
        self.input = Arc::new(plan);
        mark.ok_or_else(|| unsupported(UNSUPPORTED))
    }

    fn add_column(&mut self, value: Expr) -> EngineResult<Expr> {
        let name = format!("__test_{}", self.input.schema().fields().len());
        let mut output = columns(&self.input);
        output.push(value.alias(&name));
        let input = LogicalPlanBuilder::from(Arc::clone(&self.input));
        self.input = Arc::new(input.project(output)?.build()?);
        Ok(Expr::Column(Column::from_name(name)))
    }
}

fn copy(subquery: &Subquery) -> EngineResult<Subquery> {
    let mut nodes = 0;
    subquery.subquery.apply_with_subqueries(|_| {
        nodes += 1;
        Ok(TreeNodeRecursion::Continue)
    })?;
    if nodes > COPIED_NODES_MAX {
        let message = "the subquery of IN is too complex to be used as a value; use a join";
        return Err(SqlErrorKind::Limit.error(message).into());
    }
    Ok(subquery.clone())
}
