//! Rewrites the catalog queries of tools into SQL that DataFusion can plan. Most of the unsupported parts request
//! features that the tables do not have.

use std::{collections::HashSet, ops::ControlFlow, sync::LazyLock};

use datafusion::sql::sqlparser::ast::{
    CastKind, DataType, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Ident,
    JoinOperator, Query, SelectItem, SetExpr, Statement, TableFactor, TableWithJoins, Value,
    visit_expressions_mut,
};
use datafusion_postgres::datafusion_pg_catalog::sql::PostgresCompatibilityParser;

use super::columns::COL_DESCRIPTION;
use crate::{
    error::Result,
    statement::{last_part, tokens::Tokens},
};

/// Functions that always return NULL, because there are no sequences, indexes, views or routines, and tables have no
/// comment and no size of their own.
const NULL_FUNCTIONS: [&str; 13] = [
    "pg_size_pretty",
    "pg_table_size",
    "pg_database_size",
    "pg_get_partkeydef",
    "obj_description",
    "shobj_description",
    "pg_get_serial_sequence",
    "pg_get_indexdef",
    "pg_get_constraintdef",
    "pg_get_viewdef",
    "pg_get_function_result",
    "pg_get_function_arguments",
    "pg_tablespace_location",
];
/// Columns of `pg_class` that the catalog lacks and that would be NULL.
const MISSING_COLUMNS: [&str; 2] = ["reloptions", "relacl"];
/// Catalog tables that have no rows for Ringtail's tables.
const KEY_TABLES: [&str; 2] = ["pg_index", "pg_constraint"];

/// Parts of the names of the lists that are always empty: privileges, storage options and policies.
const EMPTY_LISTS: [&str; 4] = ["acl", "reloptions", "attoptions", "pg_policy"];

/// Sequences of tokens, separated by spaces, and their replacements.
const PHRASES: [(&str, &str); 9] = [
    // The catalog stores the names of these functions instead of their ids.
    ("typreceive <> 0", "typreceive <> '-'"),
    ("typsend <> 0", "typsend <> '-'"),
    // The catalog stores the unqualified name in `typinput`.
    ("pg_catalog.array_in :: regproc", "'array_in'"),
    // The catalog looks for unqualified tables only in `public`.
    ("pg_class :: regclass", "'pg_catalog.pg_class'::regclass"),
    (
        "to_regtype (",
        "(SELECT min(oid) FROM pg_catalog.pg_type WHERE typname = ",
    ),
    // The catalog's own `pg_settings` has only one setting.
    ("pg_catalog . pg_settings", "information_schema.settings"),
    // pgJDBC and pgcli look for composite types, and there are none.
    (
        "( select c . relkind = c from pg_catalog . pg_class c where c . oid = t . typrelid )",
        " false ",
    ),
    // pgcli lists the arguments of functions, which the catalog does not store as arrays.
    (
        "p . proargnames , coalesce ( proallargtypes :: regtype [ ] , proargtypes :: regtype [ ] ) :: text [ ] , \
         p . proargmodes , prorettype :: regtype :: text",
        "NULL::text AS proargnames, NULL::text AS proargtypes, NULL::text AS proargmodes, format_type(prorettype, -1)",
    ),
    // Grafana splits the search path into its schemas.
    (
        "select case when trim ( s [ i ] ) = \"$user\" then user else trim ( s [ i ] ) end from generate_series ( \
         array_lower ( string_to_array ( current_setting ( search_path ) , , ) , 1 ) , \
         array_upper ( string_to_array ( current_setting ( search_path ) , , ) , 1 ) ) as i , \
         string_to_array ( current_setting ( search_path ) , , ) s",
        "current_schema()",
    ),
];

static PARSER: LazyLock<PostgresCompatibilityParser> =
    LazyLock::new(PostgresCompatibilityParser::new);

pub(crate) fn parse(tokens: &Tokens<'_>) -> Result<Vec<Statement>> {
    let mut statements = PARSER.parse(&replace_phrases(tokens))?;
    if let [Statement::Query(query)] = statements.as_slice()
        && let Some(empty) = as_empty_query(query)
    {
        return Ok(PARSER.parse(&empty)?);
    }
    if let [Statement::Query(query)] = statements.as_mut_slice() {
        alias_missing_columns(query);
    }
    let _ = visit_expressions_mut(&mut statements, |expression| {
        if let Some(value) = value_of_empty_list(expression) {
            *expression = value;
        }
        ControlFlow::<()>::Continue(())
    });
    let _ = visit_expressions_mut(&mut statements, |expression| {
        match &mut *expression {
            Expr::Case { .. } => remove_subqueries(expression),
            Expr::Function(call) if last_part(&call.name) == COL_DESCRIPTION => {
                remove_table_casts(call)
            }
            Expr::Function(call) if NULL_FUNCTIONS.contains(&last_part(&call.name).as_str()) => {
                *expression = null_text()
            }
            column if missing_column(column).is_some() => *expression = null_text(),
            _ => {}
        }
        ControlFlow::<()>::Continue(())
    });
    Ok(statements)
}

/// Returns the value of an expression over a list or a catalog table that is always empty.
fn value_of_empty_list(expression: &Expr) -> Option<Expr> {
    let is_call =
        |name: &str| matches!(expression, Expr::Function(call) if last_part(&call.name) == name);
    let mentions = |names: &[&str]| {
        let text = expression.to_string();
        names.iter().any(|name| text.contains(name))
    };
    match expression {
        Expr::Exists { negated, .. } if mentions(&["pg_enum"]) => {
            Some(Expr::value(Value::Boolean(*negated)))
        }
        _ if is_call("array_to_string") && mentions(&EMPTY_LISTS) => Some(null_text()),
        _ if is_call("array") && mentions(&["pg_auth_members"]) => {
            Some(Expr::value(Value::SingleQuotedString("{}".to_owned())))
        }
        _ => None,
    }
}

/// Replaces the token sequences in `PHRASES` with supported equivalents.
fn replace_phrases(tokens: &Tokens<'_>) -> String {
    let words = tokens.words();
    let mut index = 0;
    tokens.replaced(std::iter::from_fn(|| {
        loop {
            let rest = words.get(index..).filter(|rest| !rest.is_empty())?;
            let begins = |phrase: &str| {
                let mut rest = rest.iter();
                phrase
                    .split(' ')
                    .all(|word| rest.next().is_some_and(|it| it == word))
            };
            let found = PHRASES.iter().find(|(phrase, _)| begins(phrase));
            let from = index;
            index += found.map_or(1, |(phrase, _)| phrase.split(' ').count());
            if let Some((_, replacement)) = found {
                return Some((from..index, (*replacement).to_owned()));
            }
        }
    }))
}

/// Rewrites a query about keys or indexes into one with the same columns and no rows.
fn as_empty_query(query: &Query) -> Option<String> {
    let select = query
        .body
        .as_select()
        .filter(|_| selects_from_keys(query))?;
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
            // A single unnamed expression may be a count, which always returns a row.
            SelectItem::UnnamedExpr(_) if select.projection.len() > 1 => {
                Some(format!("column_{number}"))
            }
            _ => None,
        });
    let mut names = HashSet::new();
    let columns = columns.zip(1..).map(|(name, number)| {
        let name = name?;
        Some(if names.insert(name.clone()) {
            format!("CAST(NULL AS TEXT) AS {name}")
        } else {
            format!("CAST(NULL AS TEXT) AS column_{number}")
        })
    });
    let columns: Vec<String> = columns.collect::<Option<_>>()?;
    Some(format!("SELECT {} WHERE false", columns.join(", ")))
}

/// Returns true if every row of the query comes from a key or an index.
fn selects_from_keys(query: &Query) -> bool {
    let mut from = query
        .body
        .as_select()
        .into_iter()
        .flat_map(|select| &select.from);
    from.any(joins_keys)
}

fn joins_keys(table: &TableWithJoins) -> bool {
    let joins = table.joins.iter();
    let inner = joins.filter(|join| {
        matches!(
            join.join_operator,
            JoinOperator::Join(_) | JoinOperator::Inner(_)
        )
    });
    let mut needed = inner.map(|join| &join.relation).chain([&table.relation]);
    needed.any(|table| match table {
        TableFactor::Table { name, .. } => KEY_TABLES.contains(&last_part(name).as_str()),
        TableFactor::Derived { subquery, .. } => selects_from_keys(subquery),
        TableFactor::NestedJoin {
            table_with_joins, ..
        } => joins_keys(table_with_joins),
        _ => false,
    })
}

fn missing_column(column: &Expr) -> Option<&Ident> {
    let Expr::CompoundIdentifier(parts) = column else {
        return None;
    };
    parts
        .last()
        .filter(|name| MISSING_COLUMNS.contains(&name.value.as_str()))
}

/// Replaces missing columns with NULL while keeping their names.
fn alias_missing_columns(query: &mut Query) {
    let SetExpr::Select(select) = &mut *query.body else {
        return;
    };
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) = item
            && let Some(alias) = missing_column(expr).cloned()
        {
            *item = SelectItem::ExprWithAlias {
                expr: null_text(),
                alias,
            };
        }
    }
}

/// Replaces subqueries with NULL. SQLAlchemy uses them to look up a column's default, identity and collation, and no
/// column has any.
fn remove_subqueries(case: &mut Expr) {
    let _ = visit_expressions_mut(case, |part| {
        if matches!(part, Expr::Subquery(_)) {
            *part = Expr::value(Value::Null);
        }
        ControlFlow::<()>::Continue(())
    });
}

/// Removes the casts of the first argument to `regclass` and `oid`, which cannot look up a computed name.
fn remove_table_casts(call: &mut Function) {
    if let FunctionArguments::List(list) = &mut call.args
        && let Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(table))) = list.args.first_mut()
    {
        while let Expr::Cast { expr, .. } | Expr::Nested(expr) = table {
            *table = std::mem::replace(&mut **expr, Expr::value(Value::Null));
        }
    }
}

fn null_text() -> Expr {
    Expr::Cast {
        kind: CastKind::Cast,
        expr: Box::new(Expr::value(Value::Null)),
        data_type: DataType::Text,
        array: false,
        format: None,
    }
}
