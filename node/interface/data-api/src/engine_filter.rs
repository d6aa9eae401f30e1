//! Converts dimension filters to the filter language of the report engine.
//!
//! A filter refers to values in Google's spelling. The few values that the engine spells differently are tested here,
//! and then included or excluded by their own names.

use ringtail_api_model::{
    FilterCondition, FilterModifiers, FilterOperator, StatsDimension, StatsFilter,
};

use crate::{
    condition::Condition,
    dimensions::{DimensionSource, NOT_SET, OPTIONAL, ReportDimension, Spellings},
    predicate::{Predicate, TextTest},
};

/// Returns the engine's filter, or `None` if the condition can only be applied to rows.
pub(crate) fn engine_filter(condition: &Condition<ReportDimension>) -> Option<StatsFilter> {
    let all = |parts: &[_]| parts.iter().map(engine_filter).collect::<Option<Vec<_>>>();
    match condition {
        Condition::All(parts) => Some(StatsFilter::And(all(parts)?)),
        Condition::Any(parts) => Some(StatsFilter::Or(all(parts)?)),
        Condition::Not(inner) => Some(StatsFilter::Not(Box::new(engine_filter(inner)?))),
        Condition::Test(dimension, predicate) => match &dimension.source {
            DimensionSource::Stored(dimension, spellings) => {
                stored(dimension.name(), spellings, predicate)
            }
            DimensionSource::Property(name) => stored(name, OPTIONAL, predicate),
            DimensionSource::Campaign(dimension, by_channel) => {
                campaign(dimension.name(), by_channel, predicate)
            }
            _ => None,
        },
    }
}

fn stored(name: &str, spellings: Spellings, predicate: &Predicate) -> Option<StatsFilter> {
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
            (true, false) => excluded.push(*own),
            (false, true) => included.push(*own),
            // The engine's text searches skip the label of a missing value.
            (true, true) if !is_exact => included.push(*own),
            _ => {}
        }
    }
    let mut filter = text(name, predicate)?;
    if !excluded.is_empty() {
        filter = StatsFilter::And(vec![
            filter,
            StatsFilter::condition(FilterOperator::IsNot, name, excluded),
        ]);
    }
    if !included.is_empty() {
        filter = StatsFilter::Or(vec![filter, StatsFilter::is(name, included)]);
    }
    Some(filter)
}

fn campaign(name: &str, by_channel: Spellings, predicate: &Predicate) -> Option<StatsFilter> {
    let matches_other_channels = predicate.matches_text(NOT_SET);
    let exceptions = by_channel.iter();
    let exceptions =
        exceptions.filter(|(_, value)| predicate.matches_text(value) != matches_other_channels);
    let exceptions: Vec<&str> = exceptions.map(|(channel, _)| *channel).collect();
    let tagged = text(name, predicate)?;
    let untagged = StatsFilter::is(name, [NOT_SET]);
    let has_exceptions = !exceptions.is_empty();
    let is_exception = StatsFilter::And(vec![
        untagged.clone(),
        StatsFilter::is(StatsDimension::Channel, exceptions),
    ]);
    Some(match (matches_other_channels, has_exceptions) {
        (false, false) => tagged,
        (false, true) => StatsFilter::Or(vec![tagged, is_exception]),
        (true, false) => StatsFilter::Or(vec![tagged, untagged]),
        (true, true) => StatsFilter::And(vec![
            StatsFilter::Or(vec![tagged, untagged]),
            StatsFilter::Not(Box::new(is_exception)),
        ]),
    })
}

/// Returns the filter that applies a text test to the engine's own labels.
fn text(name: &str, predicate: &Predicate) -> Option<StatsFilter> {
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
                let contradiction = [FilterOperator::Is, FilterOperator::IsNot]
                    .map(|operator| StatsFilter::condition(operator, name, [""]));
                return Some(StatsFilter::And(contradiction.into()));
            }
            (FilterOperator::Is, values)
        }
        TextTest::Contains(part) => (FilterOperator::Contains, vec![part.clone()]),
        TextTest::BeginsWith(part) => (
            FilterOperator::Matches,
            vec![format!("^{}", regex::escape(part))],
        ),
        TextTest::EndsWith(part) => (
            FilterOperator::Matches,
            vec![format!("{}$", regex::escape(part))],
        ),
        TextTest::Matches(pattern, _) => (FilterOperator::Matches, vec![pattern.clone()]),
    };
    let ignore_case = FilterModifiers {
        case_sensitive: Some(false),
    };
    Some(StatsFilter::Condition(FilterCondition {
        modifiers: (!*is_case_sensitive).then_some(ignore_case),
        ..FilterCondition::new(operator, name, values)
    }))
}
