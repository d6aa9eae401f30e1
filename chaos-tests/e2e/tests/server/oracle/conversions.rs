//! SQL for the denominators of conversion rates.

use serde_json::{Value, json};

use super::{
    fields::{Field, OracleSite},
    filters::{PageScope, condition, joined, refers_to},
};

/// A query's filters, split into the conditions that must all hold.
pub(super) struct Conversions<'a> {
    site: &'a OracleSite,
    conditions: Vec<Value>,
    is_by_goal: bool,
}

impl<'a> Conversions<'a> {
    pub(super) fn new(site: &'a OracleSite, filters: &[Value], is_by_goal: bool) -> Self {
        Self {
            site,
            conditions: conjuncts(filters),
            is_by_goal,
        }
    }

    /// Returns whether the query names a goal, which conversion rates require.
    pub(super) fn has_goal(&self) -> bool {
        self.has_direct_goal() || self.conditions.iter().any(is_done_goal)
    }

    /// Returns a query with one row, which tells for each property whether it occurs on an event that is not a
    /// conversion. `scope` selects the events of the site and range.
    pub(super) fn narrowing_sql(&self, scope: &str) -> String {
        let is_conversion = match self.goal_conditions().as_slice() {
            [] => "len(goals) > 0".to_owned(),
            conditions => condition(self.site, conditions, PageScope::Event),
        };
        let columns = self.properties().map(|field| {
            format!(
                "count({}) > 0 AS {},",
                field.property().unwrap(),
                narrows(field)
            )
        });
        let columns: String = columns.collect();
        format!(
            "SELECT {columns} count(*) AS other_events FROM seen
             WHERE NOT is_engagement AND {scope} AND NOT ({is_conversion})"
        )
    }

    /// Returns the condition for the events of all visitors who could have converted.
    pub(super) fn range_condition(&self) -> String {
        let kept = self.kept(&Field::is_conversion_dimension);
        condition(self.site, &kept, PageScope::Event)
    }

    /// Like [`Self::range_condition`], but keeps each condition whose properties all narrow the group.
    pub(super) fn group_condition(&self) -> String {
        let kept =
            self.kept(&|field| field.is_conversion_dimension() && !field.is_custom_property());
        let parts = kept.into_iter().map(|filter| {
            let is_tested = |property: &&Field| {
                refers_to(self.site, &filter, &|field| field.name == property.name)
            };
            let tested = self.properties().filter(is_tested).map(narrows);
            let applies = joined(tested, " AND ", "true");
            let holds = condition(self.site, &[filter], PageScope::Event);
            format!("NOT ({applies}) OR ({holds})")
        });
        joined(parts, " AND ", "true")
    }

    fn kept(&self, describes_conversion: &dyn Fn(&Field) -> bool) -> Vec<Value> {
        let is_removed = |filter: &Value| {
            refers_to(self.site, filter, describes_conversion)
                || !self.has_direct_goal() && is_done_goal(filter)
        };
        let kept = self.conditions.iter().filter(|filter| !is_removed(filter));
        kept.cloned().collect()
    }

    fn has_direct_goal(&self) -> bool {
        self.is_by_goal || !self.goal_conditions().is_empty()
    }

    fn goal_conditions(&self) -> Vec<Value> {
        let tests_goal = |filter: &&Value| refers_to(self.site, filter, &Field::is_goal);
        self.conditions.iter().filter(tests_goal).cloned().collect()
    }

    fn properties(&self) -> impl Iterator<Item = &'a Field> {
        let fields = self.site.fields.iter();
        fields.filter(|field| field.is_custom_property())
    }
}

/// Returns the expression by which a field groups the visitors who could have converted, given the one for its value.
pub(super) fn group_key(field: &Field, value: &str) -> String {
    if field.is_custom_property() {
        format!("if({}, {value}, '')", narrows(field))
    } else if field.is_conversion_dimension() {
        "''".to_owned()
    } else {
        value.to_owned()
    }
}

/// Returns the name of a property's column in [`Conversions::narrowing_sql`].
fn narrows(field: &Field) -> String {
    format!("\"narrows {}\"", field.name)
}

fn conjuncts(filters: &[Value]) -> Vec<Value> {
    let parts = filters.iter().flat_map(|filter| {
        if filter[0] == json!("and") {
            conjuncts(filter[1].as_array().unwrap())
        } else {
            vec![filter.clone()]
        }
    });
    parts.collect()
}

fn is_done_goal(filter: &Value) -> bool {
    match filter[0].as_str().unwrap() {
        "and" | "or" => filter[1].as_array().unwrap().iter().any(is_done_goal),
        "has_done" => filter[1][1] == "event:goal",
        _ => false,
    }
}
