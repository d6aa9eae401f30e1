//! The filter language of Plausible's Stats API v2.

mod json;

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};
use utoipa::openapi::{
    ObjectBuilder, RefOr,
    schema::{Schema, SchemaType},
};

/// A filter. In JSON it is a list such as `["is", "visit:source", ["Google"]]`.
///
/// Reading a filter never fails. Malformed JSON becomes [`Self::Invalid`], so that the report engine can reject it with
/// its position, like a filter on an unknown dimension. Writing a filter reproduces the JSON that was read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "Value", into = "Value")]
pub enum StatsFilter {
    /// Compares a dimension with values.
    Condition(FilterCondition),
    /// Matches the events of any of the stored segments.
    Segment {
        /// The ids of the segments. The command line also accepts names, which it replaces before it sends the filter.
        ids: Vec<FilterValue>,
        /// Whether the filter matches all other events instead.
        is_negated: bool,
    },
    /// Matches if all filters match.
    And(Vec<Self>),
    /// Matches if any filter matches.
    Or(Vec<Self>),
    /// Matches if the filter does not.
    Not(Box<Self>),
    /// Matches all events of the visits in which some event matches.
    HasDone(Box<Self>),
    /// Matches all events of the visits in which no event matches.
    HasNotDone(Box<Self>),
    /// A list of filters that must all match. Only the options of analyses accept it in place of one filter.
    List(Vec<Self>),
    /// JSON that is not a filter, and the reason.
    Invalid(Value, FilterSyntaxError),
}

/// A comparison of a dimension with values, of which one must match.
#[derive(Clone, Debug, PartialEq)]
pub struct FilterCondition {
    /// The comparison.
    pub operator: FilterOperator,
    /// The name of the dimension.
    pub dimension: String,
    /// The values.
    pub values: Vec<FilterValue>,
    /// The object after the values.
    pub modifiers: Option<FilterModifiers>,
}

/// The comparison of a [`FilterCondition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FilterOperator {
    /// Equals a value.
    Is,
    /// Equals no value.
    IsNot,
    /// Contains a value.
    Contains,
    /// Contains no value.
    ContainsNot,
    /// Matches a regular expression.
    Matches,
    /// Matches no regular expression.
    MatchesNot,
}

/// A value in a filter. Properties can be sent as numbers and booleans, which are stored and compared as text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum FilterValue {
    /// A string.
    Text(String),
    /// A number.
    Number(Number),
    /// A boolean.
    Boolean(bool),
}

/// The options of a [`FilterCondition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct FilterModifiers {
    /// `false` ignores case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case_sensitive: Option<bool>,
}

/// The reason why JSON is not a filter.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FilterSyntaxError {
    /// The JSON is not a list that starts with an operator.
    #[error("filter {} must have the form [operator, dimension, [values]]", json::shortened(.0))]
    NoOperator(Value),
    /// The operator does not exist.
    #[error(
        "unknown filter operator {0:?}; expected is, is_not, contains, contains_not, matches, matches_not, and, or, not, \
         has_done or has_not_done"
    )]
    UnknownOperator(String),
    /// The operator of a condition is not followed by a dimension and values.
    #[error("filter {} must have the form [{:?}, dimension, [values]]", json::shortened(.0), .1.name())]
    Condition(Value, FilterOperator),
    /// `and` or `or` is not followed by filters.
    #[error("{0:?} requires a list of filters")]
    NoFilters(String),
    /// An operator that takes one filter has none or several.
    #[error("{0:?} requires exactly one filter")]
    NotOneFilter(String),
    /// The modifiers are unknown.
    #[error("the last element of a filter must be {{\"case_sensitive\": true or false}}")]
    Modifiers,
    /// A value is null, a list or an object.
    #[error("filter value {} is not a string", json::shortened(.0))]
    Value(Value),
    /// A reference to segments is malformed.
    #[error(transparent)]
    Segment(SegmentReferenceError),
}

/// The reason why a filter does not refer to segments that exist.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SegmentReferenceError {
    /// The list of ids is missing or empty.
    #[error("a segment filter must have the form [\"is\", \"segment\", [id, …]]")]
    NoIds,
    /// The operator does not apply to segments.
    #[error("a segment filter requires the operator \"is\" or \"is_not\"")]
    Operator,
    /// No segment has this id.
    #[error("unknown segment {}", json::shortened(.0))]
    Unknown(Value),
}

impl StatsFilter {
    /// Creates a case-sensitive condition.
    pub fn condition(
        operator: FilterOperator,
        dimension: impl Into<String>,
        values: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        Self::Condition(FilterCondition::new(operator, dimension, values))
    }

    /// Creates the condition that a dimension has one of the values.
    pub fn is(
        dimension: impl Into<String>,
        values: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        Self::condition(FilterOperator::Is, dimension, values)
    }

    /// Reads the filters of a record. The metadata stores them as JSON, because it does not depend on this crate.
    #[must_use]
    pub fn from_stored(filters: &[Value]) -> Vec<Self> {
        filters.iter().map(Self::from).collect()
    }

    /// Returns the filters of a [`Self::List`], or else this filter alone.
    #[must_use]
    pub fn as_list(&self) -> &[Self] {
        match self {
            Self::List(filters) => filters,
            filter => std::slice::from_ref(filter),
        }
    }
}

impl FilterCondition {
    /// Creates a case-sensitive condition.
    pub fn new(
        operator: FilterOperator,
        dimension: impl Into<String>,
        values: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        let values = values
            .into_iter()
            .map(|value| FilterValue::Text(value.into()));
        Self {
            operator,
            dimension: dimension.into(),
            values: values.collect(),
            modifiers: None,
        }
    }

    /// Returns false if the modifiers say to ignore case.
    #[must_use]
    pub fn is_case_sensitive(&self) -> bool {
        self.modifiers
            .and_then(|modifiers| modifiers.case_sensitive)
            .unwrap_or(true)
    }
}

impl FilterOperator {
    const ALL: [Self; 6] = [
        Self::Is,
        Self::IsNot,
        Self::Contains,
        Self::ContainsNot,
        Self::Matches,
        Self::MatchesNot,
    ];

    /// Returns the name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Is => "is",
            Self::IsNot => "is_not",
            Self::Contains => "contains",
            Self::ContainsNot => "contains_not",
            Self::Matches => "matches",
            Self::MatchesNot => "matches_not",
        }
    }

    /// Returns the operator with this [name](Self::name).
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|operator| operator.name() == name)
    }
}

/// Writes the filter as JSON.
impl fmt::Display for StatsFilter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        Value::from(self.clone()).fmt(formatter)
    }
}

/// Writes the text that is compared with stored values.
impl fmt::Display for FilterValue {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => text.fmt(formatter),
            Self::Number(number) => number.fmt(formatter),
            Self::Boolean(flag) => flag.fmt(formatter),
        }
    }
}

impl utoipa::PartialSchema for StatsFilter {
    fn schema() -> RefOr<Schema> {
        let description =
            r#"A filter of the query language, such as `["is", "visit:source", ["Google"]]`."#;
        ObjectBuilder::new()
            .schema_type(SchemaType::AnyValue)
            .description(Some(description))
            .into()
    }
}

impl utoipa::ToSchema for StatsFilter {}
