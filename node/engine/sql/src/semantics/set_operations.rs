//! Corrects the plans of `UNION`, `EXCEPT`, `INTERSECT` and recursive queries.

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::DataType,
    common::{
        DFSchema, NullEquality, Result as EngineResult,
        tree_node::{Transformed, TreeNode as _},
    },
    functions_window::row_number::row_number,
    logical_expr::{
        Distinct, Expr, ExprFunctionExt as _, JoinType, LogicalPlan, Operator, Projection,
        RecursiveQuery, Union, Window, cast, ident, type_coercion::binary::type_union_coercion,
    },
};

use super::{
    function::unsupported,
    intervals::{INTERVAL, SORT_KEY},
    scope::NumberKind,
    time_types::common_type,
};

/// Fails if a recursive query could divide a `numeric` column that is stored as an integer. The type of such a column is
/// fixed before the first iteration, so the fraction would be lost.
pub(super) fn check_recursion(query: &RecursiveQuery, kinds: &[NumberKind]) -> EngineResult<()> {
    let mut columns = query.static_term.schema().fields().iter().zip(kinds);
    if !columns.any(|(field, kind)| field.data_type().is_integer() && *kind >= NumberKind::Numeric)
    {
        return Ok(());
    }
    let is_division =
        |part: &Expr| Ok(matches!(part, Expr::BinaryExpr(it) if it.op == Operator::Divide));
    let divides = query.recursive_term.exists(|node| {
        let expressions = node.expressions();
        Ok(expressions
            .iter()
            .any(|it| it.exists(is_division).unwrap_or(true)))
    })?;
    if divides {
        Err(unsupported(
            "a recursive query that divides cannot start from a sum or a date part; cast it to bigint or double precision",
        ))
    } else {
        Ok(())
    }
}

/// Gives each column of a union the common type of its inputs. Returns true if the schema changed.
pub(super) fn unify_types(union: &mut Union) -> EngineResult<bool> {
    let has_casts = unify_times(union.inputs.iter_mut().collect())?;
    let fields = union
        .schema
        .iter()
        .enumerate()
        .map(|(index, (table, field))| {
            let inputs = union.inputs.iter();
            let inputs = inputs.filter_map(|input| input.schema().fields().get(index));
            let types = inputs.clone().map(|input| input.data_type().clone());
            // If there is no common type, type coercion reports the error later.
            let common = types.reduce(|a, b| type_union_coercion(&a, &b).unwrap_or(a));
            let is_nullable =
                field.is_nullable() || inputs.clone().any(|input| input.is_nullable());
            let data_type = common.unwrap_or_else(|| field.data_type().clone());
            let field = field.as_ref().clone().with_data_type(data_type);
            (table.cloned(), Arc::new(field.with_nullable(is_nullable)))
        });
    let schema = DFSchema::new_with_metadata(fields.collect(), union.schema.metadata().clone())?;
    let is_changed = schema.fields() != union.schema.fields();
    if is_changed {
        union.schema = Arc::new(schema);
    }
    Ok(is_changed || has_casts)
}

/// Casts the dates and timestamps in each column to their common type. Returns true if an input changed.
fn unify_times(inputs: Vec<&mut Arc<LogicalPlan>>) -> EngineResult<bool> {
    let types: Vec<_> = inputs.iter().map(|input| column_types(input)).collect();
    let mut is_changed = false;
    for (input, own) in inputs.into_iter().zip(&types) {
        let column = |(index, own)| {
            common_type(
                own,
                types.iter().filter_map(move |it| it.get::<usize>(index)),
            )
        };
        let common: Vec<_> = own.iter().enumerate().map(column).collect();
        if common != *own {
            *input = cast_columns(Arc::clone(input), &common)?;
            is_changed = true;
        }
    }
    Ok(is_changed)
}

/// Corrects `EXCEPT` and `INTERSECT`, which DataFusion plans as joins.
///
/// In such a join, one row on the right matches all of its copies on the left. With `ALL`, the copies on both sides are
/// therefore numbered, which pairs them one to one.
pub(super) fn correct_join(node: LogicalPlan) -> EngineResult<Transformed<LogicalPlan>> {
    let mut join = match node {
        LogicalPlan::Join(join)
            if matches!(join.join_type, JoinType::LeftSemi | JoinType::LeftAnti)
                && join.null_equality == NullEquality::NullEqualsNull =>
        {
            join
        }
        other => return Ok(Transformed::no(other)),
    };
    let has_copies = !matches!(*join.left, LogicalPlan::Distinct(Distinct::All(_)));
    unify_times(vec![&mut join.left, &mut join.right])?;
    let output = columns(&join.left);
    join.on = keys(&join.left)
        .into_iter()
        .zip(keys(&join.right))
        .collect();
    if has_copies {
        let (left, right) = ("__left_copy", "__right_copy");
        join.left = numbered(join.left, left)?;
        join.right = numbered(join.right, right)?;
        join.on.push((ident(left), ident(right)));
    }
    let join = Arc::new(LogicalPlan::Join(join).recompute_schema()?);
    let projection = Projection::try_new(output, join)?;
    Ok(Transformed::yes(LogicalPlan::Projection(projection)))
}

/// Returns the values that decide whether two rows are equal.
pub(super) fn keys(plan: &LogicalPlan) -> Vec<Expr> {
    let columns = columns(plan).into_iter().zip(column_types(plan));
    let key = |(column, data_type)| {
        if data_type == INTERVAL {
            SORT_KEY.call(vec![column])
        } else {
            column
        }
    };
    columns.map(key).collect()
}

pub(super) fn column_types(plan: &LogicalPlan) -> Vec<DataType> {
    let fields = plan.schema().fields().iter();
    fields.map(|field| field.data_type().clone()).collect()
}

/// Casts the columns of a plan and keeps their names.
pub(super) fn cast_columns(
    plan: Arc<LogicalPlan>,
    types: &[DataType],
) -> EngineResult<Arc<LogicalPlan>> {
    let output = plan
        .schema()
        .iter()
        .zip(types)
        .map(|((table, field), data_type)| {
            let column = Expr::from((table, field));
            if field.data_type() == data_type {
                column
            } else {
                cast(column, data_type.clone()).alias_qualified(table.cloned(), field.name())
            }
        });
    let projection = Projection::try_new(output.collect(), plan)?;
    Ok(Arc::new(LogicalPlan::Projection(projection)))
}

pub(super) fn columns(plan: &LogicalPlan) -> Vec<Expr> {
    plan.schema().iter().map(Expr::from).collect()
}

/// Adds a column that numbers the copies of each row.
fn numbered(input: Arc<LogicalPlan>, name: &str) -> EngineResult<Arc<LogicalPlan>> {
    let number = row_number().partition_by(keys(&input)).build()?;
    let window = Window::try_new(vec![number.alias(name)], input)?;
    Ok(Arc::new(LogicalPlan::Window(window)))
}
