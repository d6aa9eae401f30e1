//! The test that a filter applies to one value.

use std::{
    collections::HashSet,
    ops::{
        Bound::{self, Excluded, Included, Unbounded},
        RangeBounds as _,
    },
};

use regex::{Regex, RegexBuilder};
use ringtail_query::regex_from_re2;

use crate::{
    dimensions::NOT_SET,
    error::{DataApiError, invalid},
    wire::{
        Filter, NumericValue,
        filter::{OneFilter, StringFilter, numeric_filter::Operation, string_filter::MatchType},
        numeric_value::OneValue,
    },
};

/// The maximum compiled size of a pattern, as in the report engine.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// A test on a text or a number.
pub(crate) enum Predicate {
    Text {
        test: TextTest,
        is_case_sensitive: bool,
    },
    Number((Bound<f64>, Bound<f64>)),
}

pub(crate) enum TextTest {
    /// The values as given, and in the case in which they are compared.
    OneOf(Vec<String>, HashSet<String>),
    Contains(String),
    BeginsWith(String),
    EndsWith(String),
    /// A pattern in RE2's syntax, and its compiled form.
    Matches(String, Regex),
}

impl Predicate {
    pub(crate) fn parse(filter: &Filter) -> Result<Self, DataApiError> {
        let fail =
            |problem: &str| invalid(format!("the filter on {:?} {problem}", filter.field_name));
        let text = |test, is_case_sensitive| {
            Ok(Self::Text {
                test,
                is_case_sensitive,
            })
        };
        match &filter.one_filter {
            None => fail(
                "needs a stringFilter, inListFilter, numericFilter, betweenFilter or emptyFilter",
            ),
            Some(OneFilter::StringFilter(string)) => match TextTest::parse(string) {
                Ok(test) => text(test, string.case_sensitive),
                Err(problem) => fail(&problem),
            },
            Some(OneFilter::InListFilter(list)) if list.values.is_empty() => fail("has no values"),
            Some(OneFilter::InListFilter(list)) => text(
                TextTest::one_of(list.values.clone(), list.case_sensitive),
                list.case_sensitive,
            ),
            Some(OneFilter::EmptyFilter(_)) => {
                text(TextTest::one_of(vec![NOT_SET.to_owned()], true), true)
            }
            Some(OneFilter::NumericFilter(numeric)) => {
                let Some(value) = number(numeric.value) else {
                    return fail("needs a value that is a number");
                };
                Ok(Self::Number(match numeric.operation() {
                    Operation::Unspecified => return fail("needs a known operation"),
                    Operation::Equal => (Included(value), Included(value)),
                    Operation::LessThan => (Unbounded, Excluded(value)),
                    Operation::LessThanOrEqual => (Unbounded, Included(value)),
                    Operation::GreaterThan => (Excluded(value), Unbounded),
                    Operation::GreaterThanOrEqual => (Included(value), Unbounded),
                }))
            }
            Some(OneFilter::BetweenFilter(between)) => {
                match (number(between.from_value), number(between.to_value)) {
                    (Some(from), Some(to)) => Ok(Self::Number((Included(from), Included(to)))),
                    _ => fail("needs a fromValue and a toValue that are numbers"),
                }
            }
        }
    }

    /// Tests the value of a dimension. A numeric test fails for text that is not a number.
    pub(crate) fn matches_text(&self, text: &str) -> bool {
        let Self::Text {
            test,
            is_case_sensitive,
        } = self
        else {
            return text.parse().is_ok_and(|number| self.matches_number(number));
        };
        let fold = |text: &str| fold_case(text, *is_case_sensitive);
        let folded = fold(text);
        match test {
            TextTest::OneOf(_, values) => values.contains(&folded),
            TextTest::Contains(part) => folded.contains(&fold(part)),
            TextTest::BeginsWith(part) => folded.starts_with(&fold(part)),
            TextTest::EndsWith(part) => folded.ends_with(&fold(part)),
            TextTest::Matches(_, regex) => regex.is_match(text),
        }
    }

    pub(crate) fn matches_number(&self, number: f64) -> bool {
        matches!(self, Self::Number(range) if range.contains(&number))
    }
}

impl TextTest {
    fn one_of(values: Vec<String>, is_case_sensitive: bool) -> Self {
        let folded = values
            .iter()
            .map(|value| fold_case(value, is_case_sensitive));
        let folded = folded.collect();
        Self::OneOf(values, folded)
    }

    /// Parses a string filter. The error completes a sentence about the filter.
    fn parse(filter: &StringFilter) -> Result<Self, String> {
        let compile = |pattern: &str| {
            let regex = RegexBuilder::new(&regex_from_re2(pattern))
                .case_insensitive(!filter.case_sensitive)
                .size_limit(PATTERN_BYTES_MAX)
                .build();
            let regex = regex.map_err(|error| format!("has an invalid pattern: {error}"))?;
            Ok(Self::Matches(pattern.to_owned(), regex))
        };
        let value = filter.value.clone();
        match MatchType::try_from(filter.match_type) {
            Ok(MatchType::Unspecified | MatchType::Exact) => {
                Ok(Self::one_of(vec![value], filter.case_sensitive))
            }
            Ok(MatchType::Contains) => Ok(Self::Contains(value)),
            Ok(MatchType::BeginsWith) => Ok(Self::BeginsWith(value)),
            Ok(MatchType::EndsWith) => Ok(Self::EndsWith(value)),
            Ok(MatchType::PartialRegexp) => compile(&value),
            // The group would make an unbalanced pattern such as `a)|(b` valid, so the pattern is first checked alone.
            Ok(MatchType::FullRegexp) => {
                compile(&value).and_then(|_| compile(&format!("^(?:{value})$")))
            }
            Err(_) => Err(format!("has the unknown matchType {}", filter.match_type)),
        }
    }
}

fn fold_case(text: &str, is_case_sensitive: bool) -> String {
    if is_case_sensitive {
        text.to_owned()
    } else {
        text.to_lowercase()
    }
}

fn number(value: Option<NumericValue>) -> Option<f64> {
    match value?.one_value? {
        OneValue::Int64Value(integer) => Some(integer as f64),
        OneValue::DoubleValue(double) => (!double.is_nan()).then_some(double),
    }
}
