//! Questions of tools about the catalog, in SQL that DataFusion can plan. Most of what it cannot plan asks for things that
//! the tables do not have.

use std::{ops::ControlFlow, sync::LazyLock};

use datafusion::sql::sqlparser::ast::{
    CastKind, DataType, Expr, Ident, JoinOperator, Query, SelectItem, SetExpr, Statement,
    TableFactor, Value, visit_expressions_mut,
};
use datafusion_postgres::datafusion_pg_catalog::sql::PostgresCompatibilityParser;

use crate::{
    error::Result,
    statement::{last_part, tokens::Tokens},
};

/// There are no comments, sequences, indexes, views or routines to tell of.
const OF_NOTHING: [&str; 10] = [
    "obj_description",
    "col_description",
    "shobj_description",
    "pg_get_serial_sequence",
    "pg_get_indexdef",
    "pg_get_constraintdef",
    "pg_get_viewdef",
    "pg_get_function_result",
    "pg_get_function_arguments",
    "pg_tablespace_location",
];
/// Columns of `pg_class` that the catalog lacks, and that would be NULL.
const UNSET: [&str; 2] = ["reloptions", "relacl"];
/// They have no row about our tables.
const OF_KEYS: [&str; 2] = ["pg_index", "pg_constraint"];

const PHRASES: [(&[&str], &str); 3] = [
    // The catalog has the bare name in `typinput`.
    (&["pg_catalog.array_in", "::", "regproc"], "'array_in'"),
    (
        &["to_regtype", "("],
        "(SELECT min(oid) FROM pg_catalog.pg_type WHERE typname = ",
    ),
    // The catalog's own knows one setting.
    (
        &["pg_catalog", ".", "pg_settings"],
        "information_schema.settings",
    ),
];

static PARSER: LazyLock<PostgresCompatibilityParser> =
    LazyLock::new(PostgresCompatibilityParser::new);

pub(crate) fn parse(tokens: &Tokens<'_>) -> Result<Vec<Statement>> {
    let mut statements = PARSER.parse(&rephrased(tokens))?;
    if let [Statement::Query(query)] = statements.as_slice()
        && let Some(empty) = without_rows(query)
    {
        return Ok(PARSER.parse(&empty)?);
    }
    if let [Statement::Query(query)] = statements.as_mut_slice() {
        keep_names(query);
    }
    let _ = visit_expressions_mut(&mut statements, |expression| {
        match &*expression {
            Expr::Case { .. } => without_subqueries(expression),
            Expr::Function(call) if OF_NOTHING.contains(&last_part(&call.name).as_str()) => {
                *expression = no_text()
            }
            column if unset(column).is_some() => *expression = no_text(),
            _ => {}
        }
        ControlFlow::<()>::Continue(())
    });
    Ok(statements)
}

/// Words and signs that tools write, and what stands for them.
fn rephrased(tokens: &Tokens<'_>) -> String {
    let words = tokens.words();
    let mut at = 0;
    tokens.replaced(std::iter::from_fn(|| {
        loop {
            let rest = words.get(at..).filter(|rest| !rest.is_empty())?;
            let begins =
                |phrase: &[&str]| rest.get(..phrase.len()).is_some_and(|head| head == phrase);
            let found = PHRASES.iter().find(|(phrase, _)| begins(phrase));
            let from = at;
            at += found.map_or(1, |(phrase, _)| phrase.len());
            if let Some((_, other)) = found {
                return Some((from..at, (*other).to_owned()));
            }
        }
    }))
}

/// A question about keys or indexes as one that has the same columns and no rows.
fn without_rows(query: &Query) -> Option<String> {
    let select = query.body.as_select().filter(|_| needs_keys(query))?;
    let columns = select
        .projection
        .iter()
        .zip(1..)
        .map(|(item, number)| match item {
            SelectItem::ExprWithAlias { alias, .. } => Some(alias.to_string()),
            SelectItem::UnnamedExpr(Expr::Identifier(name)) => Some(name.to_string()),
            SelectItem::UnnamedExpr(Expr::CompoundIdentifier(parts)) => {
                parts.last().map(Ident::to_string)
            }
            // A count has a row in any case.
            SelectItem::UnnamedExpr(_) if select.projection.len() > 1 => {
                Some(format!("column_{number}"))
            }
            _ => None,
        });
    let columns = columns.map(|name| Some(format!("CAST(NULL AS TEXT) AS {}", name?)));
    let columns: Vec<String> = columns.collect::<Option<_>>()?;
    Some(format!("SELECT {} WHERE false", columns.join(", ")))
}

/// True when each row of a query comes from a key or an index.
fn needs_keys(query: &Query) -> bool {
    let from = query
        .body
        .as_select()
        .into_iter()
        .flat_map(|select| &select.from);
    let mut needed = from.flat_map(|table| {
        let inner = table.joins.iter().filter(|join| {
            matches!(
                join.join_operator,
                JoinOperator::Join(_) | JoinOperator::Inner(_)
            )
        });
        inner.map(|join| &join.relation).chain([&table.relation])
    });
    needed.any(|table| match table {
        TableFactor::Table { name, .. } => OF_KEYS.contains(&last_part(name).as_str()),
        TableFactor::Derived { subquery, .. } => needs_keys(subquery),
        _ => false,
    })
}

fn unset(column: &Expr) -> Option<&Ident> {
    let Expr::CompoundIdentifier(parts) = column else {
        return None;
    };
    parts
        .last()
        .filter(|name| UNSET.contains(&name.value.as_str()))
}

/// Of the columns that become NULL.
fn keep_names(query: &mut Query) {
    let SetExpr::Select(select) = &mut *query.body else {
        return;
    };
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) = item
            && let Some(alias) = unset(expr).cloned()
        {
            *item = SelectItem::ExprWithAlias {
                expr: no_text(),
                alias,
            };
        }
    }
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

fn no_text() -> Expr {
    Expr::Cast {
        kind: CastKind::Cast,
        expr: Box::new(Expr::value(Value::Null)),
        data_type: DataType::Text,
        array: false,
        format: None,
    }
}
