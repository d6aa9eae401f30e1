//! Conversions between filters and their JSON form.

use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{
    FilterCondition, FilterModifiers, FilterOperator, FilterSyntaxError, FilterValue,
    SegmentReferenceError, StatsFilter,
};

/// The word that takes the place of the dimension in a reference to segments.
const SEGMENT: &str = "segment";

impl From<&Value> for StatsFilter {
    fn from(json: &Value) -> Self {
        parse(json).unwrap_or_else(|error| Self::Invalid(json.clone(), error))
    }
}

impl From<Value> for StatsFilter {
    fn from(json: Value) -> Self {
        Self::from(&json)
    }
}

impl From<StatsFilter> for Value {
    fn from(filter: StatsFilter) -> Self {
        let unary =
            |operator: &str, inner: StatsFilter| Self::Array(vec![operator.into(), inner.into()]);
        match filter {
            StatsFilter::Condition(condition) => {
                let operator = condition.operator.name();
                match condition.modifiers {
                    Some(modifiers) => {
                        json!([operator, condition.dimension, condition.values, modifiers])
                    }
                    None => json!([operator, condition.dimension, condition.values]),
                }
            }
            StatsFilter::Segment { ids, is_negated } => {
                let operator = if is_negated {
                    FilterOperator::IsNot
                } else {
                    FilterOperator::Is
                };
                json!([operator.name(), SEGMENT, ids])
            }
            StatsFilter::And(filters) => unary("and", StatsFilter::List(filters)),
            StatsFilter::Or(filters) => unary("or", StatsFilter::List(filters)),
            StatsFilter::Not(inner) => unary("not", *inner),
            StatsFilter::HasDone(inner) => unary("has_done", *inner),
            StatsFilter::HasNotDone(inner) => unary("has_not_done", *inner),
            StatsFilter::List(filters) => filters.into(),
            StatsFilter::Invalid(json, _) => json,
        }
    }
}

/// The recursion is bounded, because the JSON parser stops at 128 levels.
fn parse(json: &Value) -> Result<StatsFilter, FilterSyntaxError> {
    let all = |filters: &[Value]| filters.iter().map(StatsFilter::from).collect();
    let (operator, arguments) = match json.as_array().map(Vec::as_slice) {
        Some([Value::String(operator), arguments @ ..]) => (operator.as_str(), arguments),
        Some(filters @ ([] | [Value::Array(_), ..])) => return Ok(StatsFilter::List(all(filters))),
        _ => return Err(FilterSyntaxError::NoOperator(json.clone())),
    };
    match (operator, arguments) {
        (_, [word, arguments @ ..]) if word == SEGMENT => {
            parse_segments(operator, arguments).map_err(FilterSyntaxError::Segment)
        }
        ("and", [Value::Array(filters)]) if !filters.is_empty() => {
            Ok(StatsFilter::And(all(filters)))
        }
        ("or", [Value::Array(filters)]) if !filters.is_empty() => Ok(StatsFilter::Or(all(filters))),
        ("and" | "or", _) => Err(FilterSyntaxError::NoFilters(operator.to_owned())),
        ("not", [inner]) => Ok(StatsFilter::Not(Box::new(inner.into()))),
        ("has_done", [inner]) => Ok(StatsFilter::HasDone(Box::new(inner.into()))),
        ("has_not_done", [inner]) => Ok(StatsFilter::HasNotDone(Box::new(inner.into()))),
        ("not" | "has_done" | "has_not_done", _) => {
            Err(FilterSyntaxError::NotOneFilter(operator.to_owned()))
        }
        _ => parse_condition(json, operator, arguments).map(StatsFilter::Condition),
    }
}

fn parse_condition(
    json: &Value,
    operator: &str,
    arguments: &[Value],
) -> Result<FilterCondition, FilterSyntaxError> {
    let operator = FilterOperator::from_name(operator)
        .ok_or_else(|| FilterSyntaxError::UnknownOperator(operator.to_owned()))?;
    match arguments {
        [
            Value::String(dimension),
            Value::Array(values),
            modifiers @ ..,
        ] if modifiers.len() <= 1 => Ok(FilterCondition {
            operator,
            dimension: dimension.clone(),
            modifiers: modifiers.first().map(parse_modifiers).transpose()?,
            values: parse_values(values).map_err(FilterSyntaxError::Value)?,
        }),
        _ => Err(FilterSyntaxError::Condition(json.clone(), operator)),
    }
}

fn parse_segments(
    operator: &str,
    arguments: &[Value],
) -> Result<StatsFilter, SegmentReferenceError> {
    let ids = match arguments {
        [Value::Array(ids)] if !ids.is_empty() => {
            parse_values(ids).map_err(SegmentReferenceError::Unknown)?
        }
        _ => return Err(SegmentReferenceError::NoIds),
    };
    let is_negated = match FilterOperator::from_name(operator) {
        Some(FilterOperator::Is) => false,
        Some(FilterOperator::IsNot) => true,
        _ => return Err(SegmentReferenceError::Operator),
    };
    Ok(StatsFilter::Segment { ids, is_negated })
}

/// Fails with the first value that is not a string, number or boolean.
fn parse_values(values: &[Value]) -> Result<Vec<FilterValue>, Value> {
    let values = values
        .iter()
        .map(|value| FilterValue::deserialize(value).map_err(|_| value.clone()));
    values.collect()
}

fn parse_modifiers(json: &Value) -> Result<FilterModifiers, FilterSyntaxError> {
    let case_sensitive = json.get("case_sensitive").and_then(Value::as_bool);
    let known_fields = usize::from(case_sensitive.is_some());
    match json.as_object() {
        Some(fields) if fields.len() == known_fields => Ok(FilterModifiers { case_sensitive }),
        _ => Err(FilterSyntaxError::Modifiers),
    }
}

/// Truncates user input for use in an error message.
pub(super) fn shortened(value: &Value) -> String {
    const CHARS_MAX: usize = 80;
    let text = value.to_string();
    match text.char_indices().nth(CHARS_MAX) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filter_is_written_as_it_was_read() {
        let page = json!(["is", "event:page", ["/"]]);
        for (json, is_valid) in [
            (
                json!(["is_not", "event:props:size", ["7", 7, 7.5, true]]),
                true,
            ),
            (json!(["contains", "event:page", ["a"], {}]), true),
            (
                json!(["matches_not", "event:page", ["a"], {"case_sensitive": false}]),
                true,
            ),
            (json!(["is_not", "segment", [1, "Buyers"]]), true),
            (
                json!([
                    "or",
                    [
                        page,
                        [
                            "and",
                            [["not", page], ["has_done", page], ["has_not_done", page]]
                        ]
                    ]
                ]),
                true,
            ),
            (json!([page, page]), true),
            (json!([]), true),
            (json!(["contains", "segment", [1]]), false),
            (json!(["is", "event:page", [null]]), false),
            (
                json!(["is", "event:page", ["a"], {"case_sensitive": null}]),
                false,
            ),
            (json!(["and", []]), false),
            (json!({"is": 1}), false),
        ] {
            let filter = StatsFilter::from(&json);
            assert_eq!(
                !matches!(filter, StatsFilter::Invalid(..)),
                is_valid,
                "{json}"
            );
            assert_eq!(json!(filter), json);
        }
    }
}
