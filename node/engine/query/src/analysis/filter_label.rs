//! Short descriptions of filters, for the steps of funnels and for segments.

use ringtail_api_model::{
    FilterCondition, FilterOperator, FilterValue, StatsDimension, StatsFilter,
};

/// Describes a valid filter or list of filters, such as `/cart` or `device is Mobile and country is DE`.
pub(super) fn filter_label(filter: &StatsFilter) -> String {
    match filter.as_list() {
        [] => "All visits".to_owned(),
        filters => join(filters, "and", false),
    }
}

fn join(filters: &[StatsFilter], operator: &str, is_nested: bool) -> String {
    let parts: Vec<_> = filters
        .iter()
        .map(|filter| describe(filter, is_nested || filters.len() > 1))
        .collect();
    let text = parts.join(&format!(" {operator} "));
    if is_nested && parts.len() > 1 {
        format!("({text})")
    } else {
        text
    }
}

fn describe(filter: &StatsFilter, is_nested: bool) -> String {
    match filter {
        StatsFilter::Condition(condition) => describe_condition(condition),
        StatsFilter::And(filters) => join(filters, "and", is_nested),
        StatsFilter::Or(filters) => join(filters, "or", is_nested),
        StatsFilter::Not(inner) => format!("not {}", describe(inner, true)),
        StatsFilter::HasDone(inner) => format!("has done {}", describe(inner, true)),
        StatsFilter::HasNotDone(inner) => format!("has not done {}", describe(inner, true)),
        // None of these remains in a filter that was resolved and validated.
        StatsFilter::Segment { .. } | StatsFilter::List(_) | StatsFilter::Invalid(..) => {
            String::new()
        }
    }
}

fn describe_condition(condition: &FilterCondition) -> String {
    let values = Vec::from_iter(condition.values.iter().map(FilterValue::to_string)).join(", ");
    let is_step = matches!(
        StatsDimension::from_name(&condition.dimension),
        Some(StatsDimension::Page | StatsDimension::EventName | StatsDimension::Goal)
    );
    let verb = match condition.operator {
        FilterOperator::Is if is_step => return values,
        FilterOperator::Is => "is",
        FilterOperator::IsNot => "is not",
        FilterOperator::Contains => "contains",
        FilterOperator::ContainsNot => "does not contain",
        FilterOperator::Matches => "matches",
        FilterOperator::MatchesNot => "does not match",
    };
    format!(
        "{} {verb} {values}",
        StatsDimension::short_name(&condition.dimension)
    )
}
