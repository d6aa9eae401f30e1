//! Limits on the complexity of a statement.

use std::{collections::HashMap, ops::ControlFlow};

use datafusion::sql::sqlparser::ast::{
    Expr, ObjectName, Query, Select, Statement, Value, Visit as _, Visitor,
};

use super::last_part;
use crate::{
    error::{Result, SqlError, SqlErrorKind},
    limits::growth::{VALUE_BYTES_MAX, too_long},
};

/// The maximum nesting depth of expressions. `a OR b OR c` counts as three.
const DEPTH_MAX: usize = 256;
/// The maximum number of tables and `SELECT`s in a statement. Those in a `WITH` query count once per use.
const SOURCES_MAX: usize = 256;
/// The maximum number of `CUBE` terms. Each one doubles the number of groups.
const CUBE_TERMS_MAX: usize = 10;
const ROLLUP_TERMS_MAX: usize = 64;
/// The maximum nesting of expressions that duplicate their operands. Each level doubles the planner's work.
const COPYING_DEPTH_MAX: usize = 6;

pub(super) fn check_size(statement: &Statement) -> Result<()> {
    match statement.visit(&mut SizeVisitor::default()) {
        ControlFlow::Break(error) => Err(error),
        ControlFlow::Continue(()) => Ok(()),
    }
}

/// Measures a statement. Planning cannot be interrupted and copies a `WITH` query for each use, so forty of them that
/// each use the previous one twice would never finish.
#[derive(Default)]
struct SizeVisitor {
    depth: usize,
    /// The number of enclosing expressions that duplicate their operands.
    copying_depth: usize,
    cube_terms: usize,
    rollup_terms: usize,
    sources: usize,
    /// The queries being visited: the `WITH` name of each, and the source count when it was entered.
    query_stack: Vec<(Option<String>, usize)>,
    /// The names of `WITH` queries, keyed by memory address.
    cte_names: HashMap<usize, String>,
    /// The source count of each `WITH` query that has been visited.
    cte_sources: HashMap<String, usize>,
}

impl SizeVisitor {
    fn add(&mut self, sources: usize) -> ControlFlow<SqlError> {
        self.sources += sources;
        if self.sources <= SOURCES_MAX {
            return ControlFlow::Continue(());
        }
        ControlFlow::Break(SqlErrorKind::Limit.error(format!(
            "the statement has more than {SOURCES_MAX} tables and SELECTs"
        )))
    }
}

impl Visitor for SizeVisitor {
    type Break = SqlError;

    fn pre_visit_query(&mut self, query: &Query) -> ControlFlow<SqlError> {
        let address = |query: &Query| std::ptr::from_ref(query).addr();
        for table in query.with.iter().flat_map(|with| &with.cte_tables) {
            let name = table.alias.name.value.to_lowercase();
            self.cte_names.insert(address(&table.query), name);
        }
        let name = self.cte_names.remove(&address(query));
        self.query_stack.push((name, self.sources));
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<SqlError> {
        if let Some((Some(name), before)) = self.query_stack.pop() {
            let sources = self.cte_sources.entry(name).or_default();
            *sources = (self.sources - before).max(*sources);
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, _: &Select) -> ControlFlow<SqlError> {
        self.add(1)
    }

    fn pre_visit_relation(&mut self, relation: &ObjectName) -> ControlFlow<SqlError> {
        self.add(
            self.cte_sources
                .get(&last_part(relation))
                .copied()
                .unwrap_or(1),
        )
    }

    fn pre_visit_expr(&mut self, expression: &Expr) -> ControlFlow<SqlError> {
        let text = match expression {
            Expr::Value(value) => Value::into_string(value.value.clone()),
            _ => None,
        };
        if text.is_some_and(|text| text.len() > VALUE_BYTES_MAX) {
            return ControlFlow::Break(too_long());
        }
        match expression {
            Expr::Cube(terms) => self.cube_terms += terms.len(),
            Expr::Rollup(terms) | Expr::GroupingSets(terms) => self.rollup_terms += terms.len(),
            _ => {}
        }
        if self.cube_terms > CUBE_TERMS_MAX || self.rollup_terms > ROLLUP_TERMS_MAX {
            return ControlFlow::Break(SqlErrorKind::Limit.error(format!(
                "a statement can have at most {CUBE_TERMS_MAX} terms in CUBE and {ROLLUP_TERMS_MAX} terms in \
                 ROLLUP and GROUPING SETS"
            )));
        }
        self.copying_depth += usize::from(copies_operands(expression));
        if self.copying_depth > COPYING_DEPTH_MAX {
            return ControlFlow::Break(SqlErrorKind::Limit.error(format!(
                "coalesce, BETWEEN, IN and subquery expressions can be nested at most {COPYING_DEPTH_MAX} \
                 levels deep"
            )));
        }
        self.depth += 1;
        if self.depth <= DEPTH_MAX {
            return ControlFlow::Continue(());
        }
        ControlFlow::Break(SqlErrorKind::Limit.error(format!(
            "an expression is nested more than {DEPTH_MAX} levels deep; use IN (…) instead of many ORs"
        )))
    }

    fn post_visit_expr(&mut self, expression: &Expr) -> ControlFlow<SqlError> {
        self.copying_depth -= usize::from(copies_operands(expression));
        self.depth -= 1;
        ControlFlow::Continue(())
    }
}

fn copies_operands(expression: &Expr) -> bool {
    match expression {
        Expr::Function(call) => {
            ["coalesce", "nvl", "nvl2", "ifnull"].contains(&last_part(&call.name).as_str())
        }
        other => matches!(
            other,
            Expr::Between { .. }
                | Expr::InList { .. }
                | Expr::AnyOp { .. }
                | Expr::AllOp { .. }
                | Expr::Subquery(_)
                | Expr::Exists { .. }
                | Expr::InSubquery { .. }
        ),
    }
}
