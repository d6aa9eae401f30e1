//! The plan for counts such as the visitors of each page.
//!
//! DataFusion turns a single `DISTINCT` aggregate into a second grouping, which stores the group's text once for each
//! distinct value. Its own count of distinct integers stores only a number for the group, and takes far less memory.

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::DataType,
    common::{Result as EngineResult, tree_node::Transformed},
    execution::{SessionState, SessionStateBuilder},
    logical_expr::{Aggregate, Expr, ExprSchemable as _, LogicalPlan},
    optimizer::{
        ApplyOrder, OptimizerConfig, OptimizerRule,
        single_distinct_to_groupby::SingleDistinctToGroupBy,
    },
};

/// DataFusion's rule, without the counts of distinct integers by text.
#[derive(Debug)]
struct DistinctAsGrouping;

/// Replaces DataFusion's rule in a state.
pub(crate) fn replace_rule(state: SessionState) -> SessionState {
    let mut rules = state.optimizers().to_vec();
    for rule in rules
        .iter_mut()
        .filter(|rule| rule.name() == SingleDistinctToGroupBy::new().name())
    {
        *rule = Arc::new(DistinctAsGrouping);
    }
    SessionStateBuilder::new_from_existing(state)
        .with_optimizer_rules(rules)
        .build()
}

impl OptimizerRule for DistinctAsGrouping {
    fn name(&self) -> &str {
        "distinct_as_grouping"
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        SingleDistinctToGroupBy::new().apply_order()
    }

    fn rewrite(
        &self,
        plan: LogicalPlan,
        config: &dyn OptimizerConfig,
    ) -> EngineResult<Transformed<LogicalPlan>> {
        match &plan {
            LogicalPlan::Aggregate(aggregate) if counts_integers_by_text(aggregate) => {
                Ok(Transformed::no(plan))
            }
            _ => SingleDistinctToGroupBy::new().rewrite(plan, config),
        }
    }
}

fn counts_integers_by_text(aggregate: &Aggregate) -> bool {
    let has_type = |expression: &Expr, is_wanted: fn(&DataType) -> bool| {
        expression
            .get_type(aggregate.input.schema())
            .is_ok_and(|it| is_wanted(&it))
    };
    aggregate.group_expr.iter().any(|key| has_type(key, DataType::is_string))
        && aggregate.aggr_expr.iter().all(|expression| match expression {
            Expr::AggregateFunction(call) if call.params.distinct => {
                call.func.name() == "count" && matches!(call.params.args.as_slice(), [value] if has_type(value, DataType::is_integer))
            }
            _ => true,
        })
}

#[cfg(test)]
mod tests {
    use crate::session::base_states;

    #[tokio::test]
    async fn only_a_count_of_distinct_integers_by_text_has_no_second_grouping() {
        let state = (base_states(2).unwrap().new_state)(false);
        for (key, value, groupings) in [("page", "visitor", 1), ("visitor", "page", 2)] {
            let sql = format!(
                "SELECT count(DISTINCT {value}) FROM (VALUES ('/', 1), ('/', 2)) AS t(page, visitor) GROUP BY {key}"
            );
            let plan = state
                .optimize(&state.create_logical_plan(&sql).await.unwrap())
                .unwrap()
                .to_string();
            assert_eq!(plan.matches("Aggregate:").count(), groupings, "{plan}");
        }
    }
}
