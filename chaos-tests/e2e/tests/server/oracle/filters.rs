//! Generates random Stats API v2 filters and translates them to SQL.

use rand::{Rng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::fields::{Field, OracleSite};

/// The page to which page conditions apply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PageScope {
    /// The event's page.
    Event,
    /// The visit's entry page.
    Entry,
}

/// Generates a random filter.
pub(super) fn random_filter(site: &OracleSite, random: &mut ChaCha8Rng, depth: u32) -> Value {
    if depth > 0 && random.random_ratio(1, 4) {
        let count = random.random_range(1..=3);
        let parts = (0..count).map(|_| random_filter(site, random, depth - 1));
        let parts: Vec<Value> = parts.collect();
        return match count {
            1 => json!(["not", parts[0]]),
            2 => json!(["and", parts]),
            _ => json!(["or", parts]),
        };
    }
    if depth > 0 && random.random_ratio(1, 6) {
        let of_events = site.fields.iter().filter(|field| field.is_event_dimension);
        let of_events: Vec<&Field> = of_events.collect();
        let inner = random_comparison(of_events.choose(random).unwrap(), random);
        let operator = ["has_done", "has_not_done"].choose(random).unwrap();
        return json!([operator, inner]);
    }
    random_comparison(site.fields.choose(random).unwrap(), random)
}

fn random_comparison(field: &Field, random: &mut ChaCha8Rng) -> Value {
    let operators = [
        "is",
        "is",
        "is_not",
        "contains",
        "contains_not",
        "matches",
        "matches_not",
    ];
    let operator = *operators.choose(random).unwrap();
    let count = random.random_range(1..=3);
    let values = (0..count).map(|_| {
        let value = field.values.choose(random).unwrap();
        let chars: Vec<char> = value.chars().collect();
        let from = random.random_range(0..chars.len());
        let to = (from + 4).min(chars.len());
        let substring = || chars[from..to].iter().collect::<String>();
        match operator {
            "is" | "is_not" => value.clone(),
            "contains" | "contains_not" => substring(),
            _ if from == 0 => format!("^{}", escaped(&substring())),
            _ if to == chars.len() => format!("{}$", escaped(&substring())),
            _ => format!("{}.*[a-m/]", escaped(&substring())),
        }
    });
    let values: Vec<String> = values.collect();
    match random.random_range(0..6) {
        0 => {
            let values = values.iter().map(|value| {
                if operator.starts_with("matches") {
                    value.clone()
                } else {
                    value.to_uppercase()
                }
            });
            let values: Vec<String> = values.collect();
            json!([operator, field.name, values, {"case_sensitive": false}])
        }
        1 => json!([operator, field.name, values, {"case_sensitive": true}]),
        _ => json!([operator, field.name, values]),
    }
}

/// Escapes a text so that the pattern matches it literally.
fn escaped(text: &str) -> String {
    let escaped = text.chars().map(|character| {
        if character.is_alphanumeric() || character == ' ' {
            character.to_string()
        } else {
            format!("[{character}]")
        }
    });
    escaped.collect()
}

/// Returns a SQL condition that holds for the events that pass all filters.
pub(super) fn condition(site: &OracleSite, filters: &[Value], page: PageScope) -> String {
    let parts = filters.iter().map(|filter| filter_sql(site, filter, page));
    joined(parts, " AND ", "true")
}

pub(super) fn joined(
    parts: impl Iterator<Item = String>,
    operator: &str,
    if_empty: &str,
) -> String {
    let parts: Vec<String> = parts.map(|part| format!("({part})")).collect();
    if parts.is_empty() {
        if_empty.to_owned()
    } else {
        parts.join(operator)
    }
}

fn filter_sql(site: &OracleSite, filter: &Value, page: PageScope) -> String {
    let recurse = |filter: &Value| filter_sql(site, filter, page);
    let done = |filter: &Value| {
        let inner = filter_sql(site, filter, PageScope::Event);
        format!("visit IN (SELECT visit FROM seen WHERE NOT is_engagement AND ({inner}))")
    };
    match filter[0].as_str().unwrap() {
        "and" => joined(
            filter[1].as_array().unwrap().iter().map(recurse),
            " AND ",
            "true",
        ),
        "or" => joined(
            filter[1].as_array().unwrap().iter().map(recurse),
            " OR ",
            "false",
        ),
        "not" => format!("NOT ({})", recurse(&filter[1])),
        "has_done" => done(&filter[1]),
        "has_not_done" => format!("NOT ({})", done(&filter[1])),
        operator => comparison_sql(site, operator, filter, page),
    }
}

fn comparison_sql(site: &OracleSite, operator: &str, filter: &Value, page: PageScope) -> String {
    let field = site.field(filter[1].as_str().unwrap());
    let ignores_case = filter[3]["case_sensitive"] == json!(false);
    let (comparison, is_negated) = match operator.strip_suffix("_not") {
        Some(comparison) => (comparison, true),
        None => (operator, false),
    };
    let folded = |sql: String| {
        if ignores_case {
            format!("lower({sql})")
        } else {
            sql
        }
    };
    let test = |value: &str| {
        let tests = filter[2].as_array().unwrap().iter().map(|operand| {
            let operand = quoted(operand.as_str().unwrap());
            match comparison {
                "is" => format!("{} = {}", folded(value.to_owned()), folded(operand)),
                "contains" => format!(
                    "contains({}, {})",
                    folded(value.to_owned()),
                    folded(operand)
                ),
                _ => {
                    let options = if ignores_case { "i" } else { "c" };
                    format!("regexp_matches({value}, {operand}, '{options}')")
                }
            }
        });
        joined(tests, " OR ", "false")
    };
    let value = field.sql(page);
    let holds = match field.name.as_str() {
        "event:goal" => format!("len(list_filter(goals, lambda goal: {})) > 0", test("goal")),
        // The device stands in for an unknown screen.
        "visit:screen" if comparison == "is" => {
            format!(
                "({}) OR screen = '(not set)' AND ({})",
                test(&value),
                test("device")
            )
        }
        // The label of a missing value is not searched.
        _ => match field.missing_label().filter(|_| comparison != "is") {
            Some(label) => format!("{value} <> {} AND ({})", quoted(label), test(&value)),
            None => test(&value),
        },
    };
    let holds = if is_negated {
        format!("NOT ({holds})")
    } else {
        holds
    };
    // Substring and pattern tests apply only to events that have the property.
    match field.property() {
        Some(property) if comparison != "is" => format!("{property} IS NOT NULL AND ({holds})"),
        _ => holds,
    }
}

/// Returns whether a condition outside `has_done` refers to a field that satisfies `predicate`.
pub(super) fn refers_to(
    site: &OracleSite,
    filter: &Value,
    predicate: &dyn Fn(&Field) -> bool,
) -> bool {
    let recurse = |filter: &Value| refers_to(site, filter, predicate);
    match filter[0].as_str().unwrap() {
        "and" | "or" => filter[1].as_array().unwrap().iter().any(recurse),
        "not" => recurse(&filter[1]),
        "has_done" | "has_not_done" => false,
        _ => predicate(site.field(filter[1].as_str().unwrap())),
    }
}

pub(super) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
