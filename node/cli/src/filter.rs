//! Filters as people type them: `visit:source is Google,Bing` (`ops/docs/reports.md`).

use clap::Args;
use serde::Serialize;
use serde_json::{Value, json};

const OPERATORS: [&str; 6] = [
    "is",
    "is_not",
    "contains",
    "contains_not",
    "matches",
    "matches_not",
];
const FORM: &str = "write 'DIMENSION OPERATOR VALUE,…', for example 'visit:source is Google,Bing'; operators are is, \
                    is-not, contains, contains-not, matches and matches-not, with has-done or has-not-done before the \
                    dimension to judge whole visits";

/// Filters that all have to hold.
#[derive(Args, Serialize)]
pub(super) struct Filters {
    /// What has to hold, for example `visit:source is Google,Bing`; may be given several times. JSON as in the API is taken,
    /// too.
    #[arg(long = "filter", value_name = "FILTER", value_parser = parse)]
    pub(super) filters: Vec<Value>,
}

/// A filter in words or JSON, as the API has it.
fn parse(text: &str) -> Result<Value, String> {
    let text = text.trim();
    if text.starts_with('[') {
        let filter: Value =
            serde_json::from_str(text).map_err(|error| format!("it is not JSON: {error}"))?;
        // Segments have lists of filters.
        let is_list = filter.get(0).is_some_and(Value::is_array);
        return Ok(if is_list {
            json!(["and", filter])
        } else {
            filter
        });
    }
    let (first, rest) = first_word(text);
    match first.replace('-', "_") {
        behaviour if matches!(behaviour.as_str(), "has_done" | "has_not_done") => {
            Ok(json!([behaviour, condition(rest)?]))
        }
        _ => condition(text),
    }
}

fn condition(text: &str) -> Result<Value, String> {
    let (dimension, rest) = first_word(text);
    let (operator, rest) = first_word(rest);
    let known = operator.replace('-', "_");
    if !OPERATORS.contains(&known.as_str()) {
        return Err(format!("{operator:?} is no operator: {FORM}"));
    }
    Ok(json!([known, dimension, values(rest)?]))
}

/// With what is behind it.
fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}

/// Values with commas between. One in quotation marks may have commas, spaces at its ends, and quotation marks as two.
fn values(mut text: &str) -> Result<Vec<String>, String> {
    let mut values = Vec::new();
    loop {
        let (value, rest) = match text.strip_prefix('"') {
            Some(quoted) => unquoted(quoted)?,
            None => {
                let (value, rest) = text.split_at(text.find(',').unwrap_or(text.len()));
                if value.trim().is_empty() {
                    return Err(format!("a value is missing (\"\" is an empty one): {FORM}"));
                }
                (value.trim_end().to_owned(), rest)
            }
        };
        values.push(value);
        let rest = rest.trim_start();
        if rest.is_empty() {
            return Ok(values);
        }
        let Some(next) = rest.strip_prefix(',') else {
            return Err(format!(
                "{rest:?} stands behind a quotation mark without a comma"
            ));
        };
        text = next.trim_start();
    }
}

/// The text up to the quotation mark that ends it, and what is behind.
fn unquoted(mut text: &str) -> Result<(String, &str), String> {
    let mut value = String::new();
    while let Some((part, rest)) = text.split_once('"') {
        value.push_str(part);
        let Some(more) = rest.strip_prefix('"') else {
            return Ok((value, rest));
        };
        value.push('"');
        text = more;
    }
    Err("a quotation mark has no end".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_say_what_the_api_reads() {
        let check = |text: &str, expect: Value| assert_eq!(parse(text), Ok(expect), "{text}");
        check(
            "visit:source is Google, Bing",
            json!(["is", "visit:source", ["Google", "Bing"]]),
        );
        check(
            " event:page  contains-not /blog ",
            json!(["contains_not", "event:page", ["/blog"]]),
        );
        check(
            "visit:source is_not Direct / None",
            json!(["is_not", "visit:source", ["Direct / None"]]),
        );
        check(
            "has-not-done event:goal is Sign up",
            json!(["has_not_done", ["is", "event:goal", ["Sign up"]]]),
        );
        check(
            r#"visit:utm_campaign is "Sale, part 2" , 5" disk," a ""b"" ","""#,
            json!([
                "is",
                "visit:utm_campaign",
                ["Sale, part 2", "5\" disk", " a \"b\" ", ""]
            ]),
        );
        check(
            r#"event:page matches "^/a{1,3}$""#,
            json!(["matches", "event:page", ["^/a{1,3}$"]]),
        );
        let filter = json!(["not", ["is", "visit:os", ["Linux"], {"case_sensitive": false}]]);
        check(&filter.to_string(), filter.clone());
        check(
            &json!([filter, filter]).to_string(),
            json!(["and", [filter, filter]]),
        );
    }

    #[test]
    fn what_is_no_filter_is_told_the_right_form() {
        let check = |text: &str, expect: &str| {
            let error = parse(text).unwrap_err();
            assert!(error.contains(expect), "{text}: {error}");
        };
        let form = "'visit:source is Google,Bing'";
        check("visit:source equals Google", "\"equals\" is no operator");
        check("visit:source equals Google", form);
        check("visit:source=Google", form);
        check("", form);
        check("has-done", form);
        check("has-done has-done event:goal is x", form);
        check("visit:source is", "a value is missing");
        check("visit:source is Google,", "a value is missing");
        check("visit:source is \"Google", "no end");
        check("visit:source is \"Google\" Bing", "without a comma");
        check("[\"is\"", "not JSON");
    }
}
