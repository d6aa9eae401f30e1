//! From the text of a statement to a syntax tree that only reads, and that can be planned in bounded time.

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
    error::{Kind, Result, SqlError},
    tables,
};
use size::check_size;
use tokens::Tokens;

/// The one statement in a text.
pub(crate) fn parse(sql: &str) -> Result<Statement> {
    let tokens = Tokens::of(sql)?;
    // What makes tools' questions about the catalog run also puts NULL for subqueries that DataFusion cannot plan. That
    // must not happen to numbers.
    let statements = match parser::parse(sql) {
        Ok(statements) if !is_of_catalog(&statements) => statements,
        Ok(statements) => {
            statements.iter().try_for_each(check_size)?;
            catalog::tools::parse(&tokens)?
        }
        // The catalog's parser watches no clock, and may get further than ours.
        Err(error) if error == ParserError::RecursionLimitExceeded || !tokens.is_shallow() => {
            return Err(error.into());
        }
        Err(error) => catalog::tools::parse(&tokens)
            .ok()
            .filter(is_of_catalog)
            .ok_or(error)?,
    };
    let Ok([mut statement]) = <[Statement; 1]>::try_from(statements) else {
        return Err(Kind::Syntax.error("one statement is expected"));
    };
    check_reads(&statement)?;
    check_size(&statement)?;
    rewrite::rewrite(&mut statement)?;
    Ok(statement)
}

/// True for statements that name something of the catalog, and no table with data.
fn is_of_catalog(statements: &Vec<Statement>) -> bool {
    let with_data = visit_relations(statements, |relation| {
        match tables::NAMES.contains(&last_part(relation).as_str()) {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    });
    let is_named = |statement: &Statement| {
        let text = statement.to_string().to_lowercase();
        ["pg_", "information_schema", "::reg"]
            .iter()
            .any(|mark| text.contains(mark))
    };
    with_data.is_continue() && statements.iter().any(is_named)
}

/// `count` of `pg_catalog.COUNT`.
pub(crate) fn last_part(name: &ObjectName) -> String {
    let last = name.0.last().and_then(|part| part.as_ident());
    last.map(|it| it.value.to_lowercase()).unwrap_or_default()
}

/// What hides in a query, like `SELECT INTO`, is found in its plan.
fn check_reads(statement: &Statement) -> Result<()> {
    match statement {
        Statement::Query(_) => Ok(()),
        Statement::Explain { statement, .. } => check_reads(statement),
        _ => Err(read_only()),
    }
}

pub(crate) fn read_only() -> SqlError {
    Kind::ReadOnly.error(
        "SQL only reads here: there is SELECT and EXPLAIN, and no way to files or other servers",
    )
}
