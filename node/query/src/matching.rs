//! What the values of a filter mean, and which values of events they are.

use std::{
    borrow::Cow,
    collections::HashSet,
    sync::{Arc, LazyLock},
};

use regex::{Captures, Regex, RegexSet, RegexSetBuilder};
use ringtail_analytics::{Dimension, Field};
use ringtail_proto::page_name;

use crate::{
    dimension::ValueDimension,
    error::{QueryError, invalid},
    source::GoalInfo,
};

/// A pattern is compiled to at most so many bytes, and matches in time that grows with the text alone.
const PATTERN_BYTES_MAX: usize = 1 << 20;
const PATTERNS_MAX: usize = 100;

/// Decides on a value as it is stored.
pub(crate) type IsWanted = Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// What a filter looks for.
pub(crate) struct Wanted {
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

/// Whether small and capital letters are told apart.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Case {
    Sensitive,
    Folded,
}

impl Case {
    fn apply(self, text: &str) -> Cow<'_, str> {
        match self {
            Self::Sensitive => Cow::Borrowed(text),
            Self::Folded => Cow::Owned(text.to_lowercase()),
        }
    }
}

impl Wanted {
    /// Which values of a dimension are wanted.
    pub(crate) fn of(
        &self,
        dimension: &ValueDimension,
        goals: &[GoalInfo],
    ) -> Result<IsWanted, QueryError> {
        if self.comparison == Comparison::Matches && self.values.len() > PATTERNS_MAX {
            return invalid(format!("more than {PATTERNS_MAX} patterns in one filter"));
        }
        let is_exact = self.comparison == Comparison::Is;
        if dimension.field == Field::Goal {
            if is_exact {
                return self.goals(goals);
            }
            let (test, goals) = (Test::new(self, &self.values)?, goals.to_vec());
            return Ok(Arc::new(move |value: &str| {
                test.matches(&GoalInfo::name_of(&goals, value))
            }));
        }
        let test = Test::new(self, &self.spelled(&dimension.field))?;
        let dimension = dimension.clone();
        Ok(Arc::new(move |value: &str| {
            test.matches(&dimension.label(value))
                || is_exact && dimension.other_names(value).any(|name| test.matches(name))
        }))
    }

    /// The goals of these names. Whoever misspells one learns it, and does not take the 0 for an answer.
    fn goals(&self, goals: &[GoalInfo]) -> Result<IsWanted, QueryError> {
        let mut ids = HashSet::new();
        for name in &self.values {
            if name.is_empty() {
                // No goal at all.
                ids.insert(String::new());
                continue;
            }
            let wanted = self.case.apply(name);
            let is_named = |goal: &&GoalInfo| self.case.apply(&goal.name) == wanted;
            let mut meant: Vec<&GoalInfo> = goals.iter().filter(is_named).collect();
            if meant.is_empty() {
                meant.extend(goals.iter().filter(|goal| goal.is_visit(name)));
            }
            if meant.is_empty() {
                return invalid(format!("there is no goal {name:?}"));
            }
            ids.extend(meant.into_iter().map(|goal| goal.id.to_string()));
        }
        Ok(Arc::new(move |value: &str| ids.contains(value)))
    }

    /// The values; those of pages also as pages are spelled, for they are copied from addresses, and amounts without
    /// zeros at their end.
    fn spelled(&self, field: &Field) -> Vec<String> {
        let mut values = self.values.clone();
        if let Field::Dimension(Dimension::Page | Dimension::EntryPage | Dimension::ExitPage) =
            field
        {
            let others = self.values.iter().filter_map(|value| {
                let spelled = match self.comparison {
                    Comparison::Is => page_name(value).into_owned(),
                    Comparison::Contains => part_name(value),
                    Comparison::Matches => pattern_name(value),
                };
                (spelled != *value).then_some(spelled)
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

/// A part of a page in the spelling of pages. A blank at its end stays: there it need not be the page's end.
fn part_name(part: &str) -> String {
    let mut name = page_name(&format!("{part}/")).into_owned();
    name.pop();
    name
}

/// A pattern with letters in place of their escapes.
fn pattern_name(pattern: &str) -> String {
    static ESCAPES: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("(?:%[0-9A-Fa-f]{2})+").expect("it is a pattern"));
    let letters = |escapes: &Captures<'_>| {
        let escapes = escapes.get(0).map_or("", |escapes| escapes.as_str());
        regex::escape(&part_name(escapes))
    };
    ESCAPES.replace_all(pattern, letters).into_owned()
}

/// What is looked for in a text.
enum Test {
    /// It is one of these.
    Is(HashSet<String>, Case),
    /// One of these is in it.
    Contains(Vec<String>, Case),
    Matches(RegexSet),
}

impl Test {
    fn new(wanted: &Wanted, values: &[String]) -> Result<Self, QueryError> {
        let case = wanted.case;
        let values_in_case = || values.iter().map(|value| case.apply(value).into_owned());
        Ok(match wanted.comparison {
            Comparison::Is => Self::Is(values_in_case().collect(), case),
            Comparison::Contains => Self::Contains(values_in_case().collect(), case),
            Comparison::Matches => {
                let patterns = RegexSetBuilder::new(values)
                    .case_insensitive(case == Case::Folded)
                    .size_limit(PATTERN_BYTES_MAX)
                    .dfa_size_limit(PATTERN_BYTES_MAX)
                    .build();
                Self::Matches(patterns.map_err(|error| {
                    QueryError::Invalid(format!("a pattern of the filters is refused: {error}"))
                })?)
            }
        })
    }

    fn matches(&self, text: &str) -> bool {
        match self {
            Self::Is(texts, case) => texts.contains(&*case.apply(text)),
            Self::Contains(texts, case) => {
                let text = case.apply(text);
                texts.iter().any(|wanted| text.contains(wanted.as_str()))
            }
            Self::Matches(patterns) => patterns.is_match(text),
        }
    }
}
