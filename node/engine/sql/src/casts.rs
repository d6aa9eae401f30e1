//! Postgres semantics for casts where Arrow behaves differently.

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
    local_time::{AtTimeZone, LOCAL_TIMESTAMP},
    semantics::{intervals, text, times},
};

/// An analyzer rule that adjusts casts. It runs after the type coercion rule that inserts casts into comparisons.
#[derive(Debug)]
pub(crate) struct PostgresCasts;

impl AnalyzerRule for PostgresCasts {
    fn name(&self) -> &str {
        "casts"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> EngineResult<LogicalPlan> {
        let analysed = plan.transform_up_with_subqueries(|node| {
            let (schema, names) = (merge_schema(&node.inputs()), NamePreserver::new(&node));
            let node = node.map_expressions(|expression| {
                let name = names.save(&expression);
                let changed = expression.transform_up(|part| Ok(adjust_cast(part, &schema)))?;
                Ok(changed.update_data(|expression| name.restore(expression)))
            })?;
            // A function call can make a column nullable.
            node.map_data(LogicalPlan::recompute_schema)
        });
        Ok(analysed?.data)
    }
}

fn adjust_cast(expression: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let is_zoned = |operand: &Expr| {
        operand
            .get_type(schema)
            .is_ok_and(|data_type| zone_of(&data_type).is_some())
    };
    let has_fraction = |operand: &Expr| {
        let data_type = operand.get_type(schema);
        data_type.is_ok_and(|data_type| data_type.is_numeric() && !data_type.is_integer())
    };
    let source_is = |operand: &Expr, test: fn(&DataType) -> bool| {
        operand
            .get_type(schema)
            .is_ok_and(|data_type| test(&data_type))
    };
    match expression {
        Expr::Cast(mut cast)
            if cast.field.data_type().is_string()
                && source_is(&cast.expr, text::differs_from_arrow) =>
        {
            text::TO_TEXT.wrap(&mut cast.expr);
            Transformed::yes(Expr::Cast(cast))
        }
        // Arrow scales the float in binary, so `18462.35` would not equal the decimal with the same digits.
        Expr::Cast(mut cast)
            if cast.field.data_type().is_decimal()
                && source_is(&cast.expr, |it| *it == DataType::Float64) =>
        {
            text::TO_DIGITS.wrap(&mut cast.expr);
            Transformed::yes(Expr::Cast(cast))
        }
        // Arrow requires seconds, and rejects local times that a clock change skips or repeats.
        Expr::Cast(mut cast)
            if matches!(cast.field.data_type(), DataType::Timestamp(..))
                && source_is(&cast.expr, DataType::is_string) =>
        {
            let zone = match cast.field.data_type() {
                DataType::Timestamp(_, Some(zone)) => lit(&**zone),
                _ => lit(""),
            };
            cast.expr = Box::new(times::NORMALIZE.call(vec![*cast.expr, zone]));
            Transformed::yes(Expr::Cast(cast))
        }
        Expr::Cast(mut cast)
            if *cast.field.data_type() == intervals::INTERVAL
                && source_is(&cast.expr, DataType::is_string) =>
        {
            intervals::TO_INTERVAL.wrap(&mut cast.expr);
            Transformed::yes(Expr::Cast(cast))
        }
        // Postgres rounds, while Arrow truncates.
        Expr::Cast(mut cast) if cast.field.data_type().is_integer() && has_fraction(&cast.expr) => {
            cast.expr = Box::new(round(vec![*cast.expr]));
            Transformed::yes(Expr::Cast(cast))
        }
        // Dropping the time zone yields the local time in that zone, while Arrow would yield UTC.
        Expr::Cast(mut cast)
            if matches!(cast.field.data_type(), DataType::Timestamp(_, None))
                && is_zoned(&cast.expr) =>
        {
            cast.expr = Box::new(to_local_time(vec![*cast.expr]));
            Transformed::yes(Expr::Cast(cast))
        }
        // The optimizer would move this cast to the other side of a comparison and lose its time zone.
        Expr::Cast(mut outer)
            if matches!(
                outer.expr.get_type(schema),
                Ok(DataType::Timestamp(_, None) | DataType::Date32)
            ) && let Some(zone) = zone_of(outer.field.data_type()) =>
        {
            let arguments = vec![
                lit(crate::zone_names::to_postgres(&zone)),
                cast(*outer.expr, LOCAL_TIMESTAMP),
            ];
            outer.expr = Box::new(AtTimeZone::function(&zone).call(arguments));
            Transformed::yes(Expr::Cast(outer))
        }
        other => Transformed::no(other),
    }
}

/// Returns the time zone of a timestamp type, unless it is UTC.
pub(crate) fn zone_of(data_type: &DataType) -> Option<Arc<str>> {
    match data_type {
        DataType::Timestamp(_, Some(zone)) if ![UTC, "+00:00"].contains(&&**zone) => {
            Some(Arc::clone(zone))
        }
        _ => None,
    }
}
