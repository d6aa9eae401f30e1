//! Bounds on the shape of a statement.

use std::{collections::HashMap, ops::ControlFlow};

use datafusion::sql::sqlparser::ast::{
    Expr, ObjectName, Query, Select, Statement, Value, Visit as _, Visitor,
};

use super::last_part;
use crate::{
    error::{Kind, Result, SqlError},
    limits::growth::{VALUE_BYTES_MAX, too_long},
};

/// Expressions within each other; `a OR b OR c` counts as three.
const DEPTH_MAX: usize = 256;
/// Tables and `SELECT`s of a statement, those of a `WITH` as often as it is used.
const SOURCES_MAX: usize = 256;
/// Each doubles the groups.
const CUBED_MAX: usize = 10;
const ROLLED_UP_MAX: usize = 64;
/// Each doubles the planner's work.
const COPYING_MAX: usize = 6;

pub(super) fn check_size(statement: &Statement) -> Result<()> {
    match statement.visit(&mut Size::default()) {
        ControlFlow::Break(error) => Err(error),
        ControlFlow::Continue(()) => Ok(()),
    }
}

/// Planning cannot be interrupted, and copies a `WITH` for each use: forty that each use the one before twice never end.
#[derive(Default)]
struct Size {
    depth: usize,
    /// How many of the expressions around copy their operands.
    copying: usize,
    cubed: usize,
    rolled_up: usize,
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
        match expression {
            Expr::Cube(terms) => self.cubed += terms.len(),
            Expr::Rollup(terms) | Expr::GroupingSets(terms) => self.rolled_up += terms.len(),
            _ => {}
        }
        if self.cubed > CUBED_MAX || self.rolled_up > ROLLED_UP_MAX {
            return ControlFlow::Break(Kind::Limit.error(format!(
                "a statement has at most {CUBED_MAX} terms in CUBE, and {ROLLED_UP_MAX} in ROLLUP and GROUPING SETS"
            )));
        }
        self.copying += usize::from(copies_operands(expression));
        if self.copying > COPYING_MAX {
            return ControlFlow::Break(Kind::Limit.error(format!(
                "coalesce, BETWEEN, IN and subqueries of expressions stand at most {COPYING_MAX} deep in each other"
            )));
        }
        self.depth += 1;
        if self.depth <= DEPTH_MAX {
            return ControlFlow::Continue(());
        }
        ControlFlow::Break(Kind::Limit.error(format!(
            "an expression is nested more than {DEPTH_MAX} deep: write IN (…) for many ORs"
        )))
    }

    fn post_visit_expr(&mut self, expression: &Expr) -> ControlFlow<SqlError> {
        self.copying -= usize::from(copies_operands(expression));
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
