//! Short descriptions of filters, for the steps of funnels and for segments.

use serde_json::Value;

use super::request::filter_list;

/// Describes a valid filter or list of filters, such as `/cart` or `device is Mobile and country is DE`.
pub(super) fn filter_label(value: &Value) -> String {
    match filter_list(value) {
        [] => "All visits".to_owned(),
        filters => join(filters, "and", false),
    }
}

fn join(filters: &[Value], operator: &str, is_nested: bool) -> String {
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

fn describe(filter: &Value, is_nested: bool) -> String {
    let [Value::String(operator), arguments @ ..] =
        filter.as_array().map(Vec::as_slice).unwrap_or_default()
    else {
        return String::new();
    };
    let verb = match operator.as_str() {
        "contains_not" => "does not contain".to_owned(),
        "matches_not" => "does not match".to_owned(),
        operator => operator.replace('_', " "),
    };
    match arguments {
        [Value::Array(filters)] if matches!(operator.as_str(), "and" | "or") => {
            join(filters, operator, is_nested)
        }
        [inner] => format!("{verb} {}", describe(inner, true)),
        [Value::String(dimension), Value::Array(values), ..] => {
            let values = values.iter().map(|value| {
                value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned)
            });
            let values = Vec::from_iter(values).join(", ");
            let name = ["event:props:", "event:", "visit:"]
                .iter()
                .find_map(|prefix| dimension.strip_prefix(prefix));
            match (operator.as_str(), dimension.as_str()) {
                ("is", "event:page" | "event:name" | "event:goal") => values,
                _ => format!("{} {verb} {values}", name.unwrap_or(dimension)),
            }
        }
        _ => verb,
    }
}
