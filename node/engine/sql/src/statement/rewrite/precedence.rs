//! Corrects the precedence of operators that the parser groups differently from Postgres.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, Expr, Statement, UnaryOperator, visit_expressions_mut,
};

use super::syntax::{operation, take_expr};

/// Regroups `a IS DISTINCT FROM b AND c` and `-a ^ b`, in which the parser lets the first operator take all that follows.
pub(super) fn fix_precedence(statement: &mut Statement) {
    let _ = visit_expressions_mut(statement, |expression| {
        regroup(expression);
        ControlFlow::<()>::Continue(())
    });
}

fn regroup(expression: &mut Expr) {
    use BinaryOperator::{And, Or, PGExp};
    let (last, weaker): (_, &[BinaryOperator]) = match expression {
        Expr::IsDistinctFrom(_, last)
        | Expr::IsNotDistinctFrom(_, last)
        | Expr::UnaryOp {
            op: UnaryOperator::Not,
            expr: last,
        } => (last, &[And, Or]),
        Expr::BinaryOp { op: And, right, .. } => (right, &[Or]),
        Expr::UnaryOp {
            op: UnaryOperator::Minus,
            expr,
        } => (expr, &[PGExp]),
        _ => return,
    };
    // An operand in parentheses is a node of its own and does not match.
    if let Expr::BinaryOp { left, op, right } = &mut **last
        && weaker.contains(op)
    {
        let (left, op, right) = (take_expr(left), op.clone(), take_expr(right));
        **last = left;
        regroup(expression);
        *expression = operation(take_expr(expression), op, right);
    }
}
