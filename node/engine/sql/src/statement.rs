//! Parses a statement into a read-only syntax tree that can be planned in bounded time.

pub(crate) mod parameters;
mod parser;
mod rewrite;
mod size;
pub(crate) mod tokens;

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::{
    ast::{ObjectName, Statement, visit_relations},
    parser::ParserError,
};

use crate::{
    catalog,
    error::{Result, SqlError, SqlErrorKind},
    tables,
};
use size::check_size;
use tokens::Tokens;

/// Parses a text that contains exactly one statement.
pub(crate) fn parse(sql: &str) -> Result<Statement> {
    let tokens = Tokens::new(sql)?;
    // The rewriting for catalog queries replaces subqueries that DataFusion cannot plan with NULL, so it must never be
    // applied to queries over data.
    let statements = match parser::parse(sql) {
        Ok(statements) if !is_catalog_query(&statements) => statements,
        Ok(statements) => {
            statements.iter().try_for_each(check_size)?;
            catalog::tools::parse(&tokens)?
        }
        // The catalog's parser has no time limit and may get further than ours.
        Err(error) if error == ParserError::RecursionLimitExceeded || !tokens.is_shallow() => {
            return Err(error.into());
        }
        Err(error) => catalog::tools::parse(&tokens)
            .ok()
            .filter(is_catalog_query)
            .ok_or(error)?,
    };
    let Ok([mut statement]) = <[Statement; 1]>::try_from(statements) else {
        return Err(SqlErrorKind::Syntax.error("expected exactly one statement"));
    };
    check_read_only(&statement)?;
    check_size(&statement)?;
    rewrite::rewrite(&mut statement)?;
    Ok(statement)
}

/// Returns true if the statements refer to the catalog and to no data table.
fn is_catalog_query(statements: &Vec<Statement>) -> bool {
    let data_tables = visit_relations(statements, |relation| {
        if tables::DATA_TABLE_NAMES.contains(&last_part(relation).as_str()) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    });
    let mentions_catalog = |statement: &Statement| {
        let text = statement.to_string().to_lowercase();
        ["pg_", "information_schema", "::reg", " as regclass"]
            .iter()
            .any(|mark| text.contains(mark))
    };
    data_tables.is_continue() && statements.iter().any(mentions_catalog)
}

/// Returns the last part of a name in lowercase, such as `count` for `pg_catalog.COUNT`.
pub(crate) fn last_part(name: &ObjectName) -> String {
    let last = name.0.last().and_then(|part| part.as_ident());
    last.map(|it| it.value.to_lowercase()).unwrap_or_default()
}

/// Rejects statements that are not queries. Writes inside a query, such as `SELECT INTO`, are detected in its plan.
fn check_read_only(statement: &Statement) -> Result<()> {
    match statement {
        Statement::Query(_) => Ok(()),
        Statement::Explain { statement, .. } => check_read_only(statement),
        _ => Err(read_only()),
    }
}

pub(crate) fn read_only() -> SqlError {
    SqlErrorKind::ReadOnly.error(
        "this database is read-only: only SELECT and EXPLAIN are supported, without access to files or other \
         servers",
    )
}
