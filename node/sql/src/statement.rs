//! From the text of a statement to a syntax tree that only reads, and that can be planned in bounded time.

pub(crate) mod parameters;
mod rewrite;
pub(crate) mod tokens;

use std::{collections::HashMap, ops::ControlFlow};

use datafusion::sql::sqlparser::{
    ast::{Expr, ObjectName, Query, Select, Statement, Value, Visit, Visitor, visit_relations},
    dialect::PostgreSqlDialect,
    parser::Parser,
};

use crate::{
    catalog,
    error::{Kind, Result, SqlError},
    limits::growth::{VALUE_BYTES_MAX, too_long},
    tables,
};
use tokens::Tokens;

/// Expressions within each other; `a OR b OR c` counts as three.
const DEPTH_MAX: usize = 256;
/// Tables and `SELECT`s of a statement, those of a `WITH` as often as it is used.
const SOURCES_MAX: usize = 256;

/// The one statement in a text.
pub(crate) fn parse(sql: &str) -> Result<Statement> {
    let tokens = Tokens::of(sql)?;
    // What makes tools' questions about the catalog run also puts NULL for subqueries that DataFusion cannot plan. That
    // must not happen to numbers.
    let statements = match Parser::parse_sql(&PostgreSqlDialect {}, sql) {
        Ok(statements) if !is_of_catalog(&statements) => statements,
        Ok(statements) => {
            statements.iter().try_for_each(check_size)?;
            catalog::tools::parse(&tokens)?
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
    rewrite::rewrite(&mut statement);
    Ok(statement)
}

/// True for statements that name tables of the catalog, or none at all, and none with data.
fn is_of_catalog(statements: &Vec<Statement>) -> bool {
    let (mut names_any, mut names_catalog) = (false, false);
    let found = visit_relations(statements, |relation| {
        let name = relation.to_string().to_lowercase();
        names_any = true;
        names_catalog |= name.contains("pg_") || name.contains("information_schema");
        match tables::NAMES.contains(&last_part(relation).as_str()) {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    });
    found.is_continue() && (names_catalog || !names_any)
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

fn check_size(statement: &Statement) -> Result<()> {
    match statement.visit(&mut Size::default()) {
        ControlFlow::Break(error) => Err(error),
        ControlFlow::Continue(()) => Ok(()),
    }
}

/// Planning cannot be interrupted, and copies a `WITH` for each use: forty that each use the one before twice never end.
#[derive(Default)]
struct Size {
    depth: usize,
    sources: usize,
    /// The queries that are being visited: what they are called in a `WITH`, and the sources before them.
    open: Vec<(Option<String>, usize)>,
    /// Names of the queries of `WITH`s, by their addresses.
    names: HashMap<usize, String>,
    /// The sources of those that were visited.
    named: HashMap<String, usize>,
}

impl Size {
    fn add(&mut self, sources: usize) -> ControlFlow<SqlError> {
        self.sources += sources;
        if self.sources <= SOURCES_MAX {
            return ControlFlow::Continue(());
        }
        ControlFlow::Break(Kind::Limit.error(format!(
            "the statement has more than {SOURCES_MAX} tables and SELECTs"
        )))
    }
}

impl Visitor for Size {
    type Break = SqlError;

    fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<SqlError> {
        let address = |query: &Query| std::ptr::from_ref(query).addr();
        for table in query.with.iter().flat_map(|with| &with.cte_tables) {
            let name = table.alias.name.value.to_lowercase();
            self.names.insert(address(&table.query), name);
        }
        let name = self.names.remove(&address(query));
        self.open.push((name, self.sources));
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<SqlError> {
        if let Some((Some(name), before)) = self.open.pop() {
            let sources = self.named.entry(name).or_default();
            *sources = (self.sources - before).max(*sources);
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, _: &Select) -> ControlFlow<SqlError> {
        self.add(1)
    }

    fn pre_visit_relation(&mut self, relation: &ObjectName) -> ControlFlow<SqlError> {
        self.add(self.named.get(&last_part(relation)).copied().unwrap_or(1))
    }

    fn pre_visit_expr(&mut self, expression: &Expr) -> ControlFlow<SqlError> {
        let text = match expression {
            Expr::Value(value) => Value::into_string(value.value.clone()),
            _ => None,
        };
        if text.is_some_and(|text| text.len() > VALUE_BYTES_MAX) {
            return ControlFlow::Break(too_long());
        }
        self.depth += 1;
        if self.depth <= DEPTH_MAX {
            return ControlFlow::Continue(());
        }
        ControlFlow::Break(Kind::Limit.error(format!(
            "an expression is nested more than {DEPTH_MAX} deep: write IN (…) for many ORs"
        )))
    }

    fn post_visit_expr(&mut self, _: &Expr) -> ControlFlow<SqlError> {
        self.depth -= 1;
        ControlFlow::Continue(())
    }
}
