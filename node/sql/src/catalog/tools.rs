//! Questions of tools about the catalog, in SQL that DataFusion can plan.

use std::{ops::ControlFlow, sync::LazyLock};

use datafusion::sql::sqlparser::ast::{Expr, Statement, Value, visit_expressions_mut};
use datafusion_postgres::datafusion_pg_catalog::sql::PostgresCompatibilityParser;

use crate::{error::Result, statement::tokens::Tokens};

static PARSER: LazyLock<PostgresCompatibilityParser> =
    LazyLock::new(PostgresCompatibilityParser::new);

pub(crate) fn parse(tokens: &Tokens<'_>) -> Result<Vec<Statement>> {
    let mut statements = PARSER.parse(tokens.sql)?;
    let _ = visit_expressions_mut(&mut statements, |expression| {
        if matches!(expression, Expr::Case { .. }) {
            without_subqueries(expression);
        }
        ControlFlow::<()>::Continue(())
    });
    Ok(statements)
}

/// SQLAlchemy looks up a column's default, identity and collation where it has one, and none has.
fn without_subqueries(case: &mut Expr) {
    let _ = visit_expressions_mut(case, |part| {
        if matches!(part, Expr::Subquery(_)) {
            *part = Expr::value(Value::Null);
        }
        ControlFlow::<()>::Continue(())
    });
}
