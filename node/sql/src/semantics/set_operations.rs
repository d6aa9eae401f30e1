//! Corrects the plans of `UNION`, `EXCEPT ALL`, `INTERSECT ALL` and recursive queries.

use std::sync::Arc;

use datafusion::{
    common::{
        DFSchema, NullEquality, Result as EngineResult,
        tree_node::{Transformed, TreeNode as _},
    },
    functions_window::row_number::row_number,
    logical_expr::{
        Distinct, Expr, ExprFunctionExt as _, JoinType, LogicalPlan, Operator, Projection,
        RecursiveQuery, Union, Window, ident, type_coercion::binary::type_union_coercion,
    },
};

use super::{function::unsupported, scope::NumberKind};

/// Fails if a recursive query could divide a `numeric` column that is stored as an integer. The type of such a column is
/// fixed before the first iteration, so the fraction would be lost.
pub(super) fn check_recursion(query: &RecursiveQuery, kinds: &[NumberKind]) -> EngineResult<()> {
    let mut columns = query.static_term.schema().fields().iter().zip(kinds);
    if !columns.any(|(field, kind)| field.data_type().is_integer() && *kind == NumberKind::Numeric)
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
    match divides {
        true => Err(unsupported(
            "a recursive query that divides cannot start from a sum or a date part; cast it to bigint or double precision",
        )),
        false => Ok(()),
    }
}

/// Gives each column of a union the common type of its inputs. Returns true if the schema changed.
pub(super) fn unify_types(union: &mut Union) -> EngineResult<bool> {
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
    Ok(is_changed)
}

/// Makes `EXCEPT ALL` and `INTERSECT ALL` count duplicates. DataFusion plans them as joins in which one row on the right
/// matches all of its copies on the left. Numbering the copies on both sides pairs them one to one.
pub(super) fn count_copies(node: LogicalPlan) -> EngineResult<Transformed<LogicalPlan>> {
    match node {
        LogicalPlan::Join(mut join)
            if matches!(join.join_type, JoinType::LeftSemi | JoinType::LeftAnti)
                && join.null_equality == NullEquality::NullEqualsNull
                && !matches!(*join.left, LogicalPlan::Distinct(Distinct::All(_))) =>
        {
            let (left, right) = ("__left_copy", "__right_copy");
            let output = columns(&join.left);
            join.left = numbered(join.left, left)?;
            join.right = numbered(join.right, right)?;
            join.on.push((ident(left), ident(right)));
            let join = Arc::new(LogicalPlan::Join(join).recompute_schema()?);
            let projection = Projection::try_new(output, join)?;
            Ok(Transformed::yes(LogicalPlan::Projection(projection)))
        }
        other => Ok(Transformed::no(other)),
    }
}

pub(super) fn columns(plan: &LogicalPlan) -> Vec<Expr> {
    plan.schema().iter().map(Expr::from).collect()
}

/// Adds a column that numbers the copies of each row.
fn numbered(input: Arc<LogicalPlan>, name: &str) -> EngineResult<Arc<LogicalPlan>> {
    let number = row_number().partition_by(columns(&input)).build()?;
    let window = Window::try_new(vec![number.alias(name)], input)?;
    Ok(Arc::new(LogicalPlan::Window(window)))
}
