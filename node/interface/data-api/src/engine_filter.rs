//! Converts dimension filters to the filter language of the report engine.
//!
//! A filter refers to values in Google's spelling. The few values that the engine spells differently are tested here,
//! and then included or excluded by their own names.

use serde_json::{Value, json};

use crate::{
    condition::Condition,
    dimensions::{CHANNEL, DimensionSource, NOT_SET, ReportDimension, Spellings},
    predicate::{Predicate, TextTest},
};

/// Returns the engine's filter, or `None` if the condition can only be applied to rows.
pub(crate) fn engine_filter(condition: &Condition<ReportDimension>) -> Option<Value> {
    let all = |parts: &[_]| parts.iter().map(engine_filter).collect::<Option<Vec<_>>>();
    match condition {
        Condition::All(parts) => Some(json!(["and", all(parts)?])),
        Condition::Any(parts) => Some(json!(["or", all(parts)?])),
        Condition::Not(inner) => Some(json!(["not", engine_filter(inner)?])),
        Condition::Test(dimension, predicate) => match &dimension.source {
            DimensionSource::Stored(name, spellings) => stored(name, spellings, predicate),
            DimensionSource::Campaign(name, by_channel) => campaign(name, by_channel, predicate),
            _ => None,
        },
    }
}

fn stored(name: &str, spellings: Spellings, predicate: &Predicate) -> Option<Value> {
    let is_exact = matches!(
        predicate,
        Predicate::Text {
            test: TextTest::OneOf(..),
            ..
        }
    );
    let (mut included, mut excluded) = (Vec::new(), Vec::new());
    for (own, google) in spellings {
        match (predicate.matches_text(own), predicate.matches_text(google)) {
            (true, false) => excluded.push(own),
            (false, true) => included.push(own),
            // The engine's text searches skip the label of a missing value.
            (true, true) if !is_exact => included.push(own),
            _ => {}
        }
    }
    let mut filter = text(name, predicate)?;
    if !excluded.is_empty() {
        filter = json!(["and", [filter, ["is_not", name, excluded]]]);
    }
    if !included.is_empty() {
        filter = json!(["or", [filter, ["is", name, included]]]);
    }
    Some(filter)
}

fn campaign(name: &str, by_channel: Spellings, predicate: &Predicate) -> Option<Value> {
    let matches_other_channels = predicate.matches_text(NOT_SET);
    let exceptions = by_channel.iter();
    let exceptions =
        exceptions.filter(|(_, value)| predicate.matches_text(value) != matches_other_channels);
    let exceptions: Vec<&str> = exceptions.map(|(channel, _)| *channel).collect();
    let tagged = text(name, predicate)?;
    let untagged = json!(["is", name, [NOT_SET]]);
    Some(match (matches_other_channels, exceptions.is_empty()) {
        (false, true) => tagged,
        (false, false) => json!([
            "or",
            [tagged, ["and", [untagged, ["is", CHANNEL, exceptions]]]]
        ]),
        (true, true) => json!(["or", [tagged, untagged]]),
        (true, false) => {
            let is_exception = json!(["and", [untagged, ["is", CHANNEL, exceptions]]]);
            json!(["and", [["or", [tagged, untagged]], ["not", is_exception]]])
        }
    })
}

/// Returns the filter that applies a text test to the engine's own labels.
fn text(name: &str, predicate: &Predicate) -> Option<Value> {
    let Predicate::Text {
        test,
        is_case_sensitive,
    } = predicate
    else {
        return None;
    };
    let (operator, values) = match test {
        TextTest::OneOf(values, _) => {
            // To the engine, an empty text selects the missing value, but no value in a response is empty.
            let values: Vec<String> = values
                .iter()
                .filter(|value| !value.is_empty())
                .cloned()
                .collect();
            if values.is_empty() {
                return Some(json!(["and", [["is", name, [""]], ["is_not", name, [""]]]]));
            }
            ("is", values)
        }
        TextTest::Contains(part) => ("contains", vec![part.clone()]),
        TextTest::BeginsWith(part) => ("matches", vec![format!("^{}", regex::escape(part))]),
        TextTest::EndsWith(part) => ("matches", vec![format!("{}$", regex::escape(part))]),
        TextTest::Matches(pattern, _) => ("matches", vec![pattern.clone()]),
    };
    Some(if *is_case_sensitive {
        json!([operator, name, values])
    } else {
        json!([operator, name, values, {"case_sensitive": false}])
    })
}
