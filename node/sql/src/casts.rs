//! Casts as Postgres makes them, where Arrow's differ.

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::DataType,
    common::{
        DFSchema, Result as EngineResult,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode as _},
    },
    functions::expr_fn::{round, to_local_time},
    logical_expr::{
        Expr, ExprSchemable as _, LogicalPlan, cast, expr_rewriter::NamePreserver, lit,
        utils::merge_schema,
    },
    optimizer::AnalyzerRule,
};

use crate::{
    catalog::UTC,
    local_time::{AtTimeZone, LOCAL},
};

/// Runs behind the rule that makes the casts of comparisons.
#[derive(Debug)]
pub(crate) struct Casts;

impl AnalyzerRule for Casts {
    fn name(&self) -> &str {
        "casts"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> EngineResult<LogicalPlan> {
        let analysed = plan.transform_up_with_subqueries(|node| {
            let (schema, names) = (merge_schema(&node.inputs()), NamePreserver::new(&node));
            node.map_expressions(|expression| {
                let name = names.save(&expression);
                let changed = expression.transform_up(|part| Ok(as_in_postgres(part, &schema)))?;
                Ok(changed.update_data(|expression| name.restore(expression)))
            })
        });
        Ok(analysed?.data)
    }
}

fn as_in_postgres(expression: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let is_zoned = |operand: &Expr| {
        operand
            .get_type(schema)
            .is_ok_and(|kind| zone_of(&kind).is_some())
    };
    let has_fraction = |operand: &Expr| {
        let kind = operand.get_type(schema);
        kind.is_ok_and(|kind| kind.is_numeric() && !kind.is_integer())
    };
    match expression {
        // Arrow cuts the fraction off.
        Expr::Cast(mut cast) if cast.field.data_type().is_integer() && has_fraction(&cast.expr) => {
            cast.expr = Box::new(round(vec![*cast.expr]));
            Transformed::yes(Expr::Cast(cast))
        }
        // An instant without its zone is what the clocks there show. Arrow takes those of UTC.
        Expr::Cast(mut cast)
            if matches!(cast.field.data_type(), DataType::Timestamp(_, None))
                && is_zoned(&cast.expr) =>
        {
            cast.expr = Box::new(to_local_time(vec![*cast.expr]));
            Transformed::yes(Expr::Cast(cast))
        }
        // The optimiser would move this cast to the other side of a comparison, and forget its zone there.
        Expr::Cast(mut outer)
            if matches!(
                outer.expr.get_type(schema),
                Ok(DataType::Timestamp(_, None))
            ) && let Some(zone) = zone_of(outer.field.data_type()) =>
        {
            let arguments = vec![lit(&*zone), cast(*outer.expr, LOCAL)];
            outer.expr = Box::new(AtTimeZone::function(&zone).call(arguments));
            Transformed::yes(Expr::Cast(outer))
        }
        other => Transformed::no(other),
    }
}

/// That of an instant, unless it is UTC.
pub(crate) fn zone_of(kind: &DataType) -> Option<Arc<str>> {
    match kind {
        DataType::Timestamp(_, Some(zone)) if ![UTC, "+00:00"].contains(&&**zone) => {
            Some(Arc::clone(zone))
        }
        _ => None,
    }
}
