//! Filters of the Stats API v2: made up, and told in SQL.

use rand::{Rng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::fields::{Field, Site};

/// The page that conditions on pages look at.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Page {
    /// That of the event.
    Own,
    /// That which the visit enters by.
    Entry,
}

/// A condition that somebody might set.
pub(super) fn any_filter(site: &Site, random: &mut ChaCha8Rng, depth: u32) -> Value {
    if depth > 0 && random.random_ratio(1, 4) {
        let count = random.random_range(1..=3);
        let parts = (0..count).map(|_| any_filter(site, random, depth - 1));
        let parts: Vec<Value> = parts.collect();
        return match count {
            1 => json!(["not", parts[0]]),
            2 => json!(["and", parts]),
            _ => json!(["or", parts]),
        };
    }
    if depth > 0 && random.random_ratio(1, 6) {
        let of_events = site.fields.iter().filter(|field| field.is_of_events);
        let of_events: Vec<&Field> = of_events.collect();
        let inner = any_test(of_events.choose(random).unwrap(), random);
        let operator = ["has_done", "has_not_done"].choose(random).unwrap();
        return json!([operator, inner]);
    }
    any_test(site.fields.choose(random).unwrap(), random)
}

fn any_test(field: &Field, random: &mut ChaCha8Rng) -> Value {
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
        let piece = || chars[from..to].iter().collect::<String>();
        match operator {
            "is" | "is_not" => value.clone(),
            "contains" | "contains_not" => piece(),
            _ if from == 0 => format!("^{}", escaped(&piece())),
            _ if to == chars.len() => format!("{}$", escaped(&piece())),
            _ => format!("{}.*[a-m/]", escaped(&piece())),
        }
    });
    let values: Vec<String> = values.collect();
    match random.random_range(0..6) {
        0 => {
            let values = values
                .iter()
                .map(|value| match operator.starts_with("matches") {
                    true => value.clone(),
                    false => value.to_uppercase(),
                });
            let values: Vec<String> = values.collect();
            json!([operator, field.name, values, {"case_sensitive": false}])
        }
        1 => json!([operator, field.name, values, {"case_sensitive": true}]),
        _ => json!([operator, field.name, values]),
    }
}

/// A text as a pattern that matches it alone.
fn escaped(text: &str) -> String {
    let escaped = text
        .chars()
        .map(|sign| match sign.is_alphanumeric() || sign == ' ' {
            true => sign.to_string(),
            false => format!("[{sign}]"),
        });
    escaped.collect()
}

/// True for the events that pass all of the filters.
pub(super) fn condition(site: &Site, filters: &[Value], page: Page) -> String {
    let parts = filters.iter().map(|filter| of_filter(site, filter, page));
    joined(parts, " AND ", "true")
}

fn joined(parts: impl Iterator<Item = String>, operator: &str, nothing: &str) -> String {
    let parts: Vec<String> = parts.map(|part| format!("({part})")).collect();
    match parts.is_empty() {
        true => nothing.to_owned(),
        false => parts.join(operator),
    }
}

fn of_filter(site: &Site, filter: &Value, page: Page) -> String {
    let of = |filter: &Value| of_filter(site, filter, page);
    let done = |filter: &Value| {
        let inner = of_filter(site, filter, Page::Own);
        format!("visit IN (SELECT visit FROM seen WHERE NOT is_engagement AND ({inner}))")
    };
    match filter[0].as_str().unwrap() {
        "and" => joined(
            filter[1].as_array().unwrap().iter().map(of),
            " AND ",
            "true",
        ),
        "or" => joined(
            filter[1].as_array().unwrap().iter().map(of),
            " OR ",
            "false",
        ),
        "not" => format!("NOT ({})", of(&filter[1])),
        "has_done" => done(&filter[1]),
        "has_not_done" => format!("NOT ({})", done(&filter[1])),
        operator => of_test(site, operator, filter, page),
    }
}

fn of_test(site: &Site, operator: &str, filter: &Value, page: Page) -> String {
    let field = site.field(filter[1].as_str().unwrap());
    let is_folded = filter[3]["case_sensitive"] == json!(false);
    let (comparison, is_negated) = match operator.strip_suffix("_not") {
        Some(comparison) => (comparison, true),
        None => (operator, false),
    };
    let folded = |sql: String| match is_folded {
        true => format!("lower({sql})"),
        false => sql,
    };
    let test = |value: &str| {
        let tests = filter[2].as_array().unwrap().iter().map(|wanted| {
            let wanted = quoted(wanted.as_str().unwrap());
            match comparison {
                "is" => format!("{} = {}", folded(value.to_owned()), folded(wanted)),
                "contains" => format!("contains({}, {})", folded(value.to_owned()), folded(wanted)),
                _ => {
                    let options = if is_folded { "i" } else { "c" };
                    format!("regexp_matches({value}, {wanted}, '{options}')")
                }
            }
        });
        joined(tests, " OR ", "false")
    };
    let value = field.sql(page);
    let holds = match field.name.as_str() {
        "event:goal" => format!("len(list_filter(goals, lambda goal: {})) > 0", test("goal")),
        _ => test(&value),
    };
    let holds = match is_negated {
        true => format!("NOT ({holds})"),
        false => holds,
    };
    // Texts are looked for where there is one.
    match field.property() {
        Some(property) if comparison != "is" => format!("{property} IS NOT NULL AND ({holds})"),
        _ => holds,
    }
}

/// The filters without what they say of goals and properties: who might have converted.
pub(super) fn without_conversions(site: &Site, filters: &[Value]) -> Vec<Value> {
    let kept = filters
        .iter()
        .flat_map(|filter| match filter[0] == json!("and") {
            true => without_conversions(site, filter[1].as_array().unwrap()),
            false if tests(site, filter, &|field| field.is_of_conversions()) => Vec::new(),
            false => vec![filter.clone()],
        });
    kept.collect()
}

/// True when some condition on events, outside of `has_done`, is on such a field.
pub(super) fn tests(site: &Site, filter: &Value, is_wanted: &dyn Fn(&Field) -> bool) -> bool {
    let of = |filter: &Value| tests(site, filter, is_wanted);
    match filter[0].as_str().unwrap() {
        "and" | "or" => filter[1].as_array().unwrap().iter().any(of),
        "not" => of(&filter[1]),
        "has_done" | "has_not_done" => false,
        _ => is_wanted(site.field(filter[1].as_str().unwrap())),
    }
}

pub(super) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
