//! Matches stored dimension values against the values of a filter.

use std::{
    borrow::Cow,
    collections::HashSet,
    sync::{Arc, LazyLock},
};

use regex::{Captures, Regex, RegexSet, RegexSetBuilder};
use ringtail_analytics::Dimension;
use ringtail_proto::page_name;
use ringtail_scan::Field;

use crate::{
    dimension::ValueDimension,
    error::{QueryError, invalid},
    re2::translate,
    source::GoalInfo,
    unicode::{composed, folded},
};

/// The compiled size of a filter's patterns counts as the first of these that it does not exceed. Matching time is linear
/// in the length of the text.
const PATTERN_SIZES: [usize; 3] = [64 << 10, 256 << 10, 1 << 20];
const PATTERNS_MAX: usize = 100;

/// A predicate on a stored value.
pub(crate) type ValuePredicate = Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// The values that a filter searches for, and how they are compared.
pub(crate) struct ValuePattern {
    pub(crate) comparison: Comparison,
    pub(crate) values: Vec<String>,
    pub(crate) case: Case,
}

/// How values are compared.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comparison {
    Is,
    Contains,
    Matches,
}

/// Whether matching is case-sensitive.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Case {
    Sensitive,
    Insensitive,
}

impl Case {
    /// Returns the form in which a text is compared.
    fn apply(self, text: &str) -> Cow<'_, str> {
        match self {
            Self::Sensitive => composed(text),
            Self::Insensitive => Cow::Owned(folded(text)),
        }
    }
}

impl ValuePattern {
    /// Builds the predicate for the values of a dimension, and adds the size of its patterns to `pattern_bytes`.
    pub(crate) fn predicate(
        &self,
        dimension: &ValueDimension,
        goals: &[GoalInfo],
        pattern_bytes: &mut usize,
    ) -> Result<ValuePredicate, QueryError> {
        if self.comparison == Comparison::Matches && self.values.len() > PATTERNS_MAX {
            return invalid(format!("a filter has more than {PATTERNS_MAX} patterns"));
        }
        let is_exact = self.comparison == Comparison::Is;
        if dimension.field == Field::Goal {
            if is_exact {
                return self.goal_predicate(goals);
            }
            let (matcher, goals) = (
                TextMatcher::new(self, &self.operands(), pattern_bytes)?,
                goals.to_vec(),
            );
            return Ok(Arc::new(move |value: &str| {
                matcher.matches(GoalInfo::name_of(&goals, value))
            }));
        }
        let matcher = TextMatcher::new(self, &self.normalized_values(dimension), pattern_bytes)?;
        // Pages and event names are by far the most numerous values, and only the empty one has another name.
        if dimension.field.is_event_field() {
            let matches_empty =
                is_exact && (matcher.matches("") || matcher.matches(dimension.label("")));
            return Ok(Arc::new(move |value: &str| {
                if value.is_empty() {
                    matches_empty
                } else {
                    matcher.matches(value)
                }
            }));
        }
        let dimension = dimension.clone();
        Ok(Arc::new(move |value: &str| {
            // The label of a missing value can be selected, but it is not text to search.
            if !is_exact && value.is_empty() && dimension.is_empty_value_missing() {
                return false;
            }
            matcher.matches(dimension.label(value))
                || is_exact && dimension.aliases(value).any(|name| matcher.matches(name))
        }))
    }

    /// Builds a predicate that matches goals by name. An unknown name is an error, so that a typo is not mistaken for a
    /// count of zero.
    fn goal_predicate(&self, goals: &[GoalInfo]) -> Result<ValuePredicate, QueryError> {
        let mut ids = HashSet::new();
        for name in &self.values {
            if name.is_empty() {
                // The empty name selects events without a goal.
                ids.insert(String::new());
                continue;
            }
            let expected = self.case.apply(name);
            let is_named = |goal: &&GoalInfo| self.case.apply(&goal.name) == expected;
            let mut matching: Vec<&GoalInfo> = goals.iter().filter(is_named).collect();
            if matching.is_empty() {
                matching.extend(goals.iter().filter(|goal| goal.has_plausible_name(name)));
            }
            if matching.is_empty() {
                return invalid(format!("unknown goal {name:?}"));
            }
            ids.extend(matching.into_iter().map(|goal| goal.id.to_string()));
        }
        Ok(Arc::new(move |value: &str| ids.contains(value)))
    }

    /// Returns the values, with patterns in the syntax of the `regex` crate.
    fn operands(&self) -> Vec<String> {
        let operands = self.values.iter().map(|value| match self.comparison {
            Comparison::Matches => translate(&composed(value), self.case),
            Comparison::Is | Comparison::Contains => value.clone(),
        });
        operands.collect()
    }

    /// Returns the operands with their normalized forms added: the stored spelling of pages, which are often copied
    /// from URLs, amounts without trailing zeros, and patterns for a version number that follows a product name.
    fn normalized_values(&self, dimension: &ValueDimension) -> Vec<String> {
        let field = &dimension.field;
        let operands = self.operands();
        let mut values = operands.clone();
        if dimension.is_version() && self.comparison == Comparison::Matches {
            let anchored = operands.iter().filter_map(|value| value.strip_prefix('^'));
            let starts_with_digit = |rest: &&str| {
                rest.starts_with(r"\d") || rest.starts_with(|first: char| first.is_ascii_digit())
            };
            let numbers = anchored.filter(starts_with_digit);
            values.extend(numbers.map(|number| format!(" {number}")));
        }
        if let Field::Dimension(Dimension::Page | Dimension::EntryPage | Dimension::ExitPage) =
            field
        {
            let others = operands.iter().filter_map(|value| {
                let normalized = match self.comparison {
                    Comparison::Is => page_name(value).into_owned(),
                    Comparison::Contains => normalize_substring(value),
                    Comparison::Matches => normalize_pattern(value),
                };
                (normalized != *value).then_some(normalized)
            });
            values.extend(others);
        }
        if *field == Field::Revenue && self.comparison == Comparison::Is {
            let decimals = self.values.iter().filter(|value| value.contains('.'));
            let shortest = decimals.map(|value| value.trim_end_matches('0').trim_end_matches('.'));
            values.extend(
                shortest
                    .filter(|value| !value.is_empty())
                    .map(str::to_owned),
            );
        }
        values
    }
}

/// Normalizes a substring of a page. A trailing space is preserved, because the substring may not be at the end of the
/// page.
fn normalize_substring(part: &str) -> String {
    let mut name = page_name(&format!("{part}/")).into_owned();
    name.pop();
    name
}

/// Decodes the percent escapes in a pattern.
fn normalize_pattern(pattern: &str) -> String {
    static ESCAPES: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("(?:%[0-9A-Fa-f]{2})+").expect("the regex is valid"));
    let decode = |escapes: &Captures<'_>| {
        let escapes = escapes.get(0).map_or("", |escapes| escapes.as_str());
        regex::escape(&normalize_substring(escapes))
    };
    composed(&ESCAPES.replace_all(pattern, decode)).into_owned()
}

/// A compiled test on a text.
enum TextMatcher {
    /// The text equals one of these values, which are sorted by length and then by content.
    Is(Vec<String>, Case),
    /// The text contains one of these values.
    Contains(Vec<String>, Case),
    Matches(RegexSet, Case),
}

impl TextMatcher {
    fn new(
        pattern: &ValuePattern,
        values: &[String],
        pattern_bytes: &mut usize,
    ) -> Result<Self, QueryError> {
        let case = pattern.case;
        let values_in_case = || values.iter().map(|value| case.apply(value).into_owned());
        Ok(match pattern.comparison {
            Comparison::Is => {
                let mut texts: Vec<_> = values_in_case().collect();
                texts.sort_unstable_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
                Self::Is(texts, case)
            }
            Comparison::Contains => Self::Contains(values_in_case().collect(), case),
            Comparison::Matches => {
                let mut patterns = Ok(RegexSet::empty());
                for bytes in PATTERN_SIZES {
                    patterns = RegexSetBuilder::new(values)
                        .case_insensitive(case == Case::Insensitive)
                        .size_limit(bytes)
                        .dfa_size_limit(bytes)
                        .build();
                    if !matches!(patterns, Err(regex::Error::CompiledTooBig(_))) {
                        *pattern_bytes += bytes;
                        break;
                    }
                }
                match patterns {
                    Ok(patterns) => Self::Matches(patterns, case),
                    Err(error) => return invalid(format!("invalid pattern in a filter: {error}")),
                }
            }
        })
    }

    #[inline]
    fn matches(&self, text: &str) -> bool {
        match self {
            Self::Is(texts, Case::Sensitive) if texts.len() <= 2 && text.is_ascii() => {
                texts.iter().any(|known| known == text)
            }
            _ => self.matches_normalized(text),
        }
    }

    fn matches_normalized(&self, text: &str) -> bool {
        match self {
            Self::Is(texts, case) => {
                let text = case.apply(text);
                texts
                    .binary_search_by_key(&(text.len(), &*text), |known| (known.len(), known))
                    .is_ok()
            }
            Self::Contains(texts, case) => {
                let text = case.apply(text);
                texts
                    .iter()
                    .any(|expected| text.contains(expected.as_str()))
            }
            Self::Matches(patterns, case) => {
                let may_fold = *case == Case::Insensitive && !text.is_ascii();
                patterns.is_match(&composed(text)) || may_fold && patterns.is_match(&folded(text))
            }
        }
    }
}
