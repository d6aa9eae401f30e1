//! An instant that is cast to a time without a zone, or compared with one or with a date, is what the clocks of its zone
//! show. Arrow takes those of UTC.

use datafusion::{
    arrow::datatypes::DataType,
    common::{
        DFSchema, Result as EngineResult,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode as _},
    },
    functions::datetime::expr_fn::to_local_time,
    logical_expr::{
        Expr, ExprSchemable as _, LogicalPlan, expr_rewriter::NamePreserver, utils::merge_schema,
    },
    optimizer::AnalyzerRule,
};

use crate::catalog::UTC;

/// Runs behind the rule that makes the casts of comparisons.
#[derive(Debug)]
pub(crate) struct LocalTime;

impl AnalyzerRule for LocalTime {
    fn name(&self) -> &str {
        "local_time"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> EngineResult<LogicalPlan> {
        let analysed = plan.transform_up_with_subqueries(|node| {
            let (schema, names) = (merge_schema(&node.inputs()), NamePreserver::new(&node));
            node.map_expressions(|expression| {
                let name = names.save(&expression);
                let local = expression.transform_up(|part| Ok(localised(part, &schema)))?;
                Ok(local.update_data(|expression| name.restore(expression)))
            })
        });
        Ok(analysed?.data)
    }
}

fn localised(expression: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let is_zoned = |operand: &Expr| matches!(operand.get_type(schema), Ok(DataType::Timestamp(_, Some(zone))) if &*zone != UTC);
    match expression {
        Expr::Cast(mut cast)
            if matches!(cast.field.data_type(), DataType::Timestamp(_, None))
                && is_zoned(&cast.expr) =>
        {
            cast.expr = Box::new(to_local_time(vec![*cast.expr]));
            Transformed::yes(Expr::Cast(cast))
        }
        other => Transformed::no(other),
    }
}
