//! Tracks the type that Postgres would give to each number.

use std::{cell::RefCell, sync::Arc};

use datafusion::{
    arrow::datatypes::{DataType, FieldRef},
    common::{Column, DFSchema, DFSchemaRef, ScalarValue},
    logical_expr::{
        Distinct, Expr, ExprSchemable as _, LogicalPlan, Subquery, utils::grouping_set_to_exprlist,
    },
};

use super::{checked, decimal, intervals, markers};
use crate::{limits::growth::BOUNDED, named_cast::NAMED_CAST};

/// The Postgres type of a number. An operation has the greater kind of its operands.
///
/// The kind is independent of the Arrow type. For example, the sum of `bigint` values is stored as an integer and the
/// literal `0.1` as a float, but both are `numeric`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NumberKind {
    /// `integer`, `smallint`, or a value that is not a number.
    #[default]
    Integer,
    BigInt,
    Numeric,
    Float,
}

impl NumberKind {
    fn of_type(data_type: &DataType) -> Self {
        match data_type {
            DataType::Int64 | DataType::UInt64 => Self::BigInt,
            _ if data_type.is_floating() => Self::Float,
            _ if data_type.is_decimal() => Self::Numeric,
            _ => Self::Integer,
        }
    }
}

/// The columns of a plan.
#[derive(Clone)]
pub(super) struct Columns {
    pub(super) schema: DFSchemaRef,
    pub(super) kinds: Vec<NumberKind>,
}

/// The columns that the expressions of a plan node can refer to.
pub(super) struct Scope<'a> {
    inputs: Vec<Columns>,
    schema: DFSchema,
    pub(super) outer: Option<&'a Scope<'a>>,
    /// The kinds of the scalar subqueries that have been rewritten.
    subqueries: RefCell<Vec<(Arc<LogicalPlan>, NumberKind)>>,
}

impl<'a> Scope<'a> {
    pub(super) fn new(inputs: Vec<Columns>, outer: Option<&'a Scope<'a>>) -> Self {
        let mut schema = DFSchema::empty();
        for input in &inputs {
            schema.merge(&input.schema);
        }
        Self {
            inputs,
            schema,
            outer,
            subqueries: RefCell::default(),
        }
    }

    pub(super) fn record_subquery(&self, subquery: &Subquery, kind: NumberKind) {
        let plan = Arc::clone(&subquery.subquery);
        self.subqueries.borrow_mut().push((plan, kind));
    }

    /// Looks up a column in this scope and then in the enclosing ones.
    pub(super) fn find(&self, column: &Column) -> Option<(FieldRef, NumberKind)> {
        let own = self.inputs.iter().find_map(|input| {
            let index = input.schema.maybe_index_of_column(column)?;
            let field = input.schema.fields().get(index)?;
            Some((Arc::clone(field), *input.kinds.get(index)?))
        });
        own.or_else(|| self.outer?.find(column))
    }

    /// Returns the Arrow type of an expression, or the null type if it is invalid. Type coercion reports the error later.
    pub(super) fn data_type(&self, expression: &Expr) -> DataType {
        expression.get_type(&self.schema).unwrap_or(DataType::Null)
    }

    pub(super) fn kind(&self, expression: &Expr) -> NumberKind {
        let known = match expression {
            Expr::Literal(ScalarValue::Int64(Some(value)), _) if i32::try_from(*value).is_ok() => {
                Some(NumberKind::Integer)
            }
            Expr::Literal(ScalarValue::Float64(_) | ScalarValue::UInt64(_), _) => {
                Some(NumberKind::Numeric)
            }
            Expr::Column(column) => self.find(column).map(|(_, kind)| kind),
            Expr::OuterReferenceColumn(_, column) => {
                let found = self.outer.and_then(|outer| outer.find(column));
                found.map(|(_, kind)| kind)
            }
            Expr::Alias(alias) => Some(self.kind(&alias.expr)),
            Expr::Negative(operand) => Some(self.kind(operand)),
            Expr::BinaryExpr(binary) if binary.op.is_numerical_operators() => {
                self.greatest([&*binary.left, &*binary.right])
            }
            Expr::Case(case) => {
                let results = case.when_then_expr.iter().map(|(_, result)| &**result);
                self.greatest(results.chain(case.else_expr.as_deref()))
            }
            Expr::ScalarFunction(call) => self.call_kind(call.name(), &call.args),
            Expr::AggregateFunction(call) => self.call_kind(call.func.name(), &call.params.args),
            Expr::WindowFunction(call) => self.call_kind(call.fun.name(), &call.params.args),
            Expr::ScalarSubquery(subquery) => {
                let subqueries = self.subqueries.borrow();
                let mut subqueries = subqueries.iter();
                let found = subqueries.find(|(plan, _)| Arc::ptr_eq(plan, &subquery.subquery));
                found.map(|(_, kind)| *kind)
            }
            _ => None,
        };
        known.unwrap_or_else(|| NumberKind::of_type(&self.data_type(expression)))
    }

    fn greatest<'e>(&self, operands: impl IntoIterator<Item = &'e Expr>) -> Option<NumberKind> {
        operands.into_iter().map(|it| self.kind(it)).max()
    }

    /// Returns the kind of a function's result, unless it follows from the Arrow type.
    fn call_kind(&self, name: &str, arguments: &[Expr]) -> Option<NumberKind> {
        let first = || arguments.first().map(|argument| self.kind(argument));
        match name {
            BOUNDED | NAMED_CAST | "abs" | "min" | "max" | "lag" | "lead" | "first_value"
            | "last_value" | "nth_value" => first(),
            "coalesce" | "nullif" | "greatest" | "least" => self.greatest(arguments),
            "sum" => first().map(|kind| match kind {
                NumberKind::Integer => NumberKind::BigInt,
                other => other.max(NumberKind::Numeric),
            }),
            "avg" | "round" | "trunc" | "floor" | "ceil" | "ceiling" | "sign" | "stddev"
            | "stddev_pop" | "var" | "var_pop" => first().max(Some(NumberKind::Numeric)),
            "date_part" => Some(NumberKind::Numeric),
            _ if name == markers::FLOAT_PART.name => Some(NumberKind::Float),
            _ if checked::is_integer_operation(name) => self.greatest(arguments),
            _ if decimal::is_numeric(name) || intervals::is_part(name) => Some(NumberKind::Numeric),
            _ => None,
        }
    }

    /// Returns the kind of each column of the node that this scope belongs to.
    pub(super) fn output_kinds(&self, node: &LogicalPlan) -> Vec<NumberKind> {
        let width = node.schema().fields().len();
        let kind = |expression: &Expr| self.kind(expression);
        let inherited = self.inputs.iter().flat_map(|it| it.kinds.iter().copied());
        let kinds: Vec<NumberKind> = match node {
            LogicalPlan::Projection(projection) => projection.expr.iter().map(kind).collect(),
            LogicalPlan::Distinct(Distinct::On(on)) => on.select_expr.iter().map(kind).collect(),
            LogicalPlan::Window(window) => {
                let computed = window.window_expr.iter().map(kind);
                inherited.chain(computed).collect()
            }
            LogicalPlan::Aggregate(aggregate) => {
                let keys = grouping_set_to_exprlist(&aggregate.group_expr).unwrap_or_default();
                let mut kinds: Vec<_> = keys.into_iter().map(kind).collect();
                // Grouping sets add a hidden column after the keys.
                let key_count = width.saturating_sub(aggregate.aggr_expr.len());
                kinds.resize(key_count, NumberKind::Integer);
                kinds.extend(aggregate.aggr_expr.iter().map(kind));
                kinds
            }
            LogicalPlan::Union(_) | LogicalPlan::RecursiveQuery(_) => {
                let column = |index| {
                    self.inputs
                        .iter()
                        .filter_map(|it| it.kinds.get(index))
                        .max()
                };
                (0..width).filter_map(column).copied().collect()
            }
            LogicalPlan::Values(rows) => {
                let column = |index: usize| {
                    let values = rows.values.iter().filter_map(|row| row.get(index));
                    // The planner has cast the integers in a column such as `(1), (2.5)` to floats.
                    let is_decimal = |value: &Expr| {
                        matches!(value, Expr::Literal(ScalarValue::Float64(Some(_)), _))
                    };
                    if values.clone().any(is_decimal) {
                        Some(NumberKind::Numeric)
                    } else {
                        self.greatest(values)
                    }
                };
                (0..width).filter_map(column).collect()
            }
            LogicalPlan::TableScan(scan) if scan.table_name.table() == "generate_series()" => {
                vec![NumberKind::Integer; width]
            }
            _ => inherited.collect(),
        };
        if kinds.len() == width {
            return kinds;
        }
        let by_name = node.schema().iter().map(|(table, field)| {
            let column = Column::from((table, field));
            let found = self.find(&column).filter(|_| !self.inputs.is_empty());
            found.map_or_else(|| NumberKind::of_type(field.data_type()), |(_, kind)| kind)
        });
        by_name.collect()
    }
}
