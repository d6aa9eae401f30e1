//! `EXISTS`, `IN`, `ANY` and `ALL` with subqueries as values. DataFusion supports them only in conditions.

use std::{mem::take, sync::Arc};

use datafusion::{
    arrow::datatypes::DataType,
    common::{
        Column, Result as EngineResult, ScalarValue,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    execution::SessionState,
    functions_aggregate::expr_fn::count,
    logical_expr::{
        EmptyRelation, Expr, ExprSchemable as _, Filter, JoinType, LogicalPlan, LogicalPlanBuilder,
        Projection, Subquery, cast,
        expr::{Exists, InSubquery},
        expr_rewriter::NamePreserver,
        lit, scalar_subquery,
        utils::{conjunction, split_conjunction},
        when,
    },
    optimizer::{
        OptimizerRule as _, decorrelate_predicate_subquery::DecorrelatePredicateSubquery,
        rewrite_set_comparison::RewriteSetComparison,
    },
};

use super::{
    function::{invalid, unsupported},
    intervals::{INTERVAL, SORT_KEY},
    lateral,
    scope::Scope,
    set_operations::{column_types, columns, keys},
    time_types::common_type,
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
        node.apply_expressions(|expression| {
            if expression.exists(is_unsupported)? {
                Err(unsupported(UNSUPPORTED))
            } else {
                Ok(TreeNodeRecursion::Continue)
            }
        })
    });
    checked.map(drop)
}

const fn is_test(expression: &Expr) -> bool {
    matches!(expression, Expr::Exists(_) | Expr::InSubquery(_))
}

/// Replaces the subqueries that DataFusion cannot plan in a node with columns that are joined to its input.
pub(super) fn join_tests(
    node: LogicalPlan,
    state: &SessionState,
) -> EngineResult<Transformed<LogicalPlan>> {
    let input = match &node {
        LogicalPlan::Projection(projection) => Arc::clone(&projection.input),
        LogicalPlan::Aggregate(aggregate) => Arc::clone(&aggregate.input),
        LogicalPlan::Filter(filter) => {
            let joined = join_conditions(filter, state)?;
            return Ok(joined.map_or_else(|| Transformed::no(node), Transformed::yes));
        }
        _ => return Ok(Transformed::no(node)),
    };
    let (mut joined, names) = (JoinedInput { input, state }, NamePreserver::new(&node));
    let mut node = node.map_expressions(|expression| {
        if !expression.exists(|part| {
            Ok(is_test(part) || matches!(part, Expr::ScalarSubquery(_) | Expr::SetComparison(_)))
        })? {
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
            Expr::SetComparison(_) => joined.compare_with_set(part),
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

/// Computes `IN (SELECT …)` as a value in those conditions in which NULL and false can have different effects, such as
/// `NOT IN`. DataFusion does not always distinguish them. Returns `None` if there is no such condition.
fn join_conditions(filter: &Filter, state: &SessionState) -> EngineResult<Option<LogicalPlan>> {
    let input = Arc::clone(&filter.input);
    let (mut joined, mut conditions) = (JoinedInput { input, state }, Vec::new());
    for condition in split_conjunction(&filter.predicate) {
        if matches!(condition, Expr::InSubquery(test) if !test.negated)
            || condition.contains_outer()
        {
            conditions.push(condition.clone());
            continue;
        }
        let rewritten = condition.clone().transform_up(|part| match part {
            Expr::InSubquery(test)
                if test.expr.nullable(joined.input.schema())?
                    || test
                        .subquery
                        .subquery
                        .schema()
                        .fields()
                        .iter()
                        .any(|it| it.is_nullable()) =>
            {
                Ok(negate(
                    joined.contains(*test.expr, test.subquery)?,
                    test.negated,
                ))
            }
            other => Ok(Transformed::no(other)),
        })?;
        conditions.push(rewritten.data);
    }
    let is_changed = !Arc::ptr_eq(&joined.input, &filter.input);
    let Some(predicate) = conjunction(conditions).filter(|_| is_changed) else {
        return Ok(None);
    };
    let rows = LogicalPlan::Filter(Filter::try_new(predicate, joined.input)?);
    let projection = Projection::try_new(columns(&filter.input), Arc::new(rows))?;
    Ok(Some(LogicalPlan::Projection(projection)))
}

/// Makes `IN`, `ANY` and `ALL` compare intervals by length, and times in their common type.
///
/// The subquery's column also gets a name of its own. DataFusion would confuse it with an outer column of the same name.
pub(super) fn align_operands(
    value: &mut Expr,
    subquery: &mut Subquery,
    scope: &Scope<'_>,
) -> EngineResult<()> {
    let rows = Arc::clone(&subquery.subquery);
    let (Ok([mut key]), Ok([key_type])) = (
        <[Expr; 1]>::try_from(keys(&rows)),
        <[DataType; 1]>::try_from(column_types(&rows)),
    ) else {
        return Err(invalid(
            "the subquery of IN, ANY or ALL must return exactly one column",
        ));
    };
    if key_type == INTERVAL {
        SORT_KEY.wrap(value);
    }
    let value_type = scope.data_type(value);
    for (operand, own, other) in [
        (value, &value_type, &key_type),
        (&mut key, &key_type, &value_type),
    ] {
        let common = common_type(own, [other]);
        if common != *own {
            *operand = cast(take(operand), common);
        }
    }
    let projection = Projection::try_new(vec![key.alias("__candidate")], rows)?;
    subquery.subquery = Arc::new(LogicalPlan::Projection(projection));
    Ok(())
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

    /// Lets the optimizer express `ANY` or `ALL` with `EXISTS`, and joins those tests.
    fn compare_with_set(&mut self, comparison: Expr) -> EngineResult<Transformed<Expr>> {
        let no_rows = LogicalPlan::EmptyRelation(EmptyRelation {
            produce_one_row: false,
            schema: Arc::clone(self.input.schema()),
        });
        let filter = LogicalPlan::Filter(Filter::try_new(comparison, Arc::new(no_rows))?);
        let filter = RewriteSetComparison::new()
            .rewrite(filter, self.state)?
            .data;
        let tests = filter
            .expressions()
            .pop()
            .ok_or_else(|| unsupported(UNSUPPORTED))?;
        tests.transform_up(|part| match part {
            Expr::Exists(test) => Ok(negate(self.exists(test.subquery)?, test.negated)),
            other => Ok(Transformed::no(other)),
        })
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
