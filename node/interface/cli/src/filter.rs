//! Filters as people type them: `visit:source is Google,Bing` (`ops/docs/reports.md`).

use clap::Args;
use ringtail_api_model::{FilterOperator, FilterValue, StatsDimension, StatsFilter};
use serde::Serialize;

const SYNTAX_HELP: &str = "use 'DIMENSION OPERATOR VALUE,…', for example 'visit:source is Google,Bing'; the operators are is, is-not, \
     contains, contains-not, matches and matches-not; put has-done or has-not-done before the dimension to filter \
     whole visits";

/// Filters that must all match.
#[derive(Args, Serialize)]
pub(super) struct Filters {
    /// A filter, for example `visit:source is Google,Bing`, or in the API's JSON syntax. Can be repeated; all filters
    /// must match.
    #[arg(long = "filter", value_name = "FILTER", value_parser = parse)]
    pub(super) filters: Vec<StatsFilter>,
}

/// Parses a filter in text or JSON syntax into the API's format.
fn parse(text: &str) -> Result<StatsFilter, String> {
    let text = text.trim();
    if text.starts_with('[') {
        let filter = serde_json::from_str(text)
            .map_err(|error| format!("the filter is not JSON: {error}"))?;
        return Ok(match filter {
            // A segment stores a list of filters.
            StatsFilter::List(filters) if !filters.is_empty() => StatsFilter::And(filters),
            filter => filter,
        });
    }
    let (first, rest) = first_word(text);
    match first.replace('-', "_").as_str() {
        "has_done" => Ok(StatsFilter::HasDone(Box::new(parse_condition(rest)?))),
        "has_not_done" => Ok(StatsFilter::HasNotDone(Box::new(parse_condition(rest)?))),
        _ => parse_condition(text),
    }
}

/// Returns the filter for a segment, given its name or id.
pub(super) fn segment_filter(segment: &str) -> StatsFilter {
    segments_filter(vec![segment.to_owned()], false)
}

fn segments_filter(segments: Vec<String>, is_negated: bool) -> StatsFilter {
    let ids = segments.into_iter().map(FilterValue::Text).collect();
    StatsFilter::Segment { ids, is_negated }
}

/// Parses a filter for events. A path is short for `event:page is PATH`.
pub(super) fn parse_step(text: &str) -> Result<StatsFilter, String> {
    if text.starts_with('/') {
        Ok(StatsFilter::is(StatsDimension::Page, [text]))
    } else {
        parse(text)
    }
}

fn parse_condition(text: &str) -> Result<StatsFilter, String> {
    let (dimension, rest) = first_word(text);
    let (operator, rest) = first_word(rest);
    let Some(operator) = FilterOperator::from_name(&operator.replace('-', "_")) else {
        return Err(format!("{operator:?} is not an operator; {SYNTAX_HELP}"));
    };
    let values = parse_values(rest)?;
    Ok(match (dimension, operator) {
        ("segment", FilterOperator::Is) => segments_filter(values, false),
        ("segment", FilterOperator::IsNot) => segments_filter(values, true),
        _ => StatsFilter::condition(operator, dimension, values),
    })
}

/// Returns the first word and the rest.
fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}

/// Parses comma-separated values. A quoted value may contain commas, leading and trailing spaces, and doubled quotation
/// marks.
fn parse_values(mut text: &str) -> Result<Vec<String>, String> {
    let mut values = Vec::new();
    loop {
        let (value, rest) = match text.strip_prefix('"') {
            Some(quoted) => parse_quoted(quoted)?,
            None => {
                let (value, rest) = text.split_at(text.find(',').unwrap_or(text.len()));
                if value.trim().is_empty() {
                    return Err(format!(
                        "a value is missing (write \"\" for an empty one); {SYNTAX_HELP}"
                    ));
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
                "{rest:?} follows a closing quotation mark without a comma"
            ));
        };
        text = next.trim_start();
    }
}

/// Returns the text up to the closing quotation mark, and the rest.
fn parse_quoted(mut text: &str) -> Result<(String, &str), String> {
    let mut value = String::new();
    while let Some((part, rest)) = text.split_once('"') {
        value.push_str(part);
        let Some(more) = rest.strip_prefix('"') else {
            return Ok((value, rest));
        };
        value.push('"');
        text = more;
    }
    Err("the closing quotation mark is missing".to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn text_syntax_is_converted_to_the_api_format() {
        let check =
            |text: &str, expected: Value| assert_eq!(parse(text), Ok(expected.into()), "{text}");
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
    fn invalid_filter_error_explains_the_syntax() {
        let example = "'visit:source is Google,Bing'";
        let mut messages = Vec::new();
        for (text, needs_example) in [
            ("visit:source equals Google", true),
            ("visit:source=Google", true),
            ("", true),
            ("has-done", true),
            ("has-done has-done event:goal is x", true),
            ("visit:source is", false),
            ("visit:source is Google,", false),
            ("visit:source is \"Google", false),
            ("visit:source is \"Google\" Bing", false),
            ("[\"is\"", false),
        ] {
            let error = parse(text).unwrap_err();
            assert!(!needs_example || error.contains(example), "{text}: {error}");
            messages.push(format!("{text:?} => {error}"));
        }
        ringtail_testkit::assert_wording("invalid_filters", messages.join("\n"));
    }
}
