//! Parses the filter language of Plausible's Stats API v2 into scan filters.

use ringtail_analytics::Dimension;
use ringtail_scan::{Field, Filter, Matcher};
use serde_json::Value;

use crate::{
    dimension::{QueryDimension, ValueDimension},
    error::{QueryError, invalid},
    matching::{Case, Comparison, ValuePattern, ValuePredicate},
    source::GoalInfo,
};

/// Limits per query. Anything larger is a mistake or an attack.
pub(crate) const CONDITIONS_MAX: usize = 200;
const VALUES_MAX: usize = 5_000;
pub(crate) const DEPTH_MAX: usize = 16;

const SCREEN: Field = Field::Dimension(Dimension::Screen);

/// The filters of a query.
pub(crate) struct Filters {
    /// The top-level filters, all of which must match.
    all: Vec<Filter>,
    /// The number of conditions, including nested ones.
    pub(crate) conditions: usize,
    /// The filters as given in the request.
    pub(crate) json: Vec<Value>,
    /// Set if the only filter selects a single value, which cells may be able to answer.
    pub(crate) single: Option<SingleValueFilter>,
}

/// A filter that selects one value of one dimension.
pub(crate) struct SingleValueFilter {
    pub(crate) dimension: ValueDimension,
    /// The value as given in the request.
    pub(crate) text: String,
    pub(crate) predicate: ValuePredicate,
}

impl Filters {
    /// Parses the filters for a site with these goals. `property_slot` returns the slot of a property that has cells.
    pub(crate) fn parse(
        filters: &[Value],
        goals: &[GoalInfo],
        property_slot: &dyn Fn(&str) -> Option<u8>,
    ) -> Result<Self, QueryError> {
        let mut parser = FilterParser::new(goals, property_slot);
        let mut all = Vec::new();
        for filter in parser.parse_all(filters)? {
            match filter {
                // A top-level `and` is equivalent to listing its filters separately.
                Filter::All(parts) => all.extend(flattened(parts)),
                other => all.push(other),
            }
        }
        Ok(Self {
            all,
            conditions: parser.conditions,
            json: filters.to_vec(),
            single: parser.single_value(filters),
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Returns true if an event condition outside `has_done` tests a field that matches the predicate.
    pub(crate) fn tests_field(&self, predicate: &dyn Fn(&Field) -> bool) -> bool {
        self.all
            .iter()
            .any(|filter| filter.uses_field_directly(predicate))
    }

    pub(crate) fn to_filter(&self) -> Filter {
        Filter::All(self.all.clone())
    }

    /// Returns true if a filter selects the visits that reached a goal.
    pub(crate) fn has_done_goal(&self) -> bool {
        self.all.iter().any(is_done_goal)
    }

    /// Returns the fields that are tested outside `has_done`.
    pub(crate) fn event_fields(&self) -> Vec<Field> {
        let mut fields = Vec::new();
        collect_fields(&self.all, &mut fields);
        fields
    }

    /// Returns the filter for the events that are conversions. Without a goal filter, any goal counts.
    pub(crate) fn goal_filter(&self) -> Filter {
        if !self.tests_field(&is_goal) {
            return Filter::Value(Field::Goal, Matcher::new(|_| true));
        }
        let all = self.all.iter();
        let goal_filters = all.filter(|filter| filter.uses_field_directly(&is_goal));
        Filter::All(goal_filters.cloned().collect())
    }

    /// Returns the combined filter without the conditions that select conversions.
    ///
    /// A goal in `has_done` is the conversion only if the query has no other goal filter and is not grouped by goal.
    /// Otherwise it is an earlier step that all potential converters have taken.
    pub(crate) fn without_conversions(
        &self,
        describes_conversion: &dyn Fn(&Field) -> bool,
        is_by_goal: bool,
    ) -> Filter {
        let has_other_goal = is_by_goal || self.tests_field(&is_goal);
        let selects_conversions = |filter: &Filter| {
            filter.uses_field_directly(describes_conversion)
                || !has_other_goal && is_done_goal(filter)
        };
        let all = self.all.iter();
        let kept = all.filter(|filter| !selects_conversions(filter));
        Filter::All(kept.cloned().collect())
    }
}

const fn is_goal(field: &Field) -> bool {
    matches!(field, Field::Goal)
}

/// Returns true if the filter contains a `has_done` of a goal that is not negated.
fn is_done_goal(filter: &Filter) -> bool {
    match filter {
        Filter::All(parts) | Filter::Any(parts) => parts.iter().any(is_done_goal),
        Filter::HasDone(inner) => inner.uses_field_directly(&is_goal),
        Filter::Not(_) | Filter::Value(..) => false,
    }
}

fn collect_fields(filters: &[Filter], fields: &mut Vec<Field>) {
    for filter in filters {
        match filter {
            Filter::All(parts) | Filter::Any(parts) => collect_fields(parts, fields),
            Filter::Not(inner) => collect_fields(std::slice::from_ref(inner), fields),
            Filter::Value(field, _) if !fields.contains(field) => fields.push(field.clone()),
            Filter::Value(..) | Filter::HasDone(_) => {}
        }
    }
}

fn flattened(parts: Vec<Filter>) -> Vec<Filter> {
    let parts = parts.into_iter().flat_map(|part| match part {
        Filter::All(parts) => flattened(parts),
        other => vec![other],
    });
    parts.collect()
}

/// A parser for filters.
pub(crate) struct FilterParser<'a> {
    goals: &'a [GoalInfo],
    property_slot: &'a dyn Fn(&str) -> Option<u8>,
    conditions: usize,
    values: usize,
    /// The path of the current filter, as indexes into nested lists. After an error it points to the invalid filter.
    pub(crate) path: Vec<usize>,
}

impl<'a> FilterParser<'a> {
    pub(crate) const fn new(
        goals: &'a [GoalInfo],
        property_slot: &'a dyn Fn(&str) -> Option<u8>,
    ) -> Self {
        Self {
            goals,
            property_slot,
            conditions: 0,
            values: 0,
            path: Vec::new(),
        }
    }

    /// Parses each filter in the list.
    pub(crate) fn parse_all(&mut self, filters: &[Value]) -> Result<Vec<Filter>, QueryError> {
        let filters = filters.iter().enumerate();
        let filters = filters.map(|(position, filter)| self.parse_at(&[position], filter, 0));
        filters.collect()
    }

    /// Parses the filter at `path`, relative to the current filter.
    fn parse_at(
        &mut self,
        path: &[usize],
        filter: &Value,
        depth: usize,
    ) -> Result<Filter, QueryError> {
        self.path.extend(path);
        let filter = self.parse_filter(filter, depth)?;
        self.path.truncate(self.path.len() - path.len());
        Ok(filter)
    }

    /// Recognizes filters of the form `[["is", dimension, [value]]]`.
    fn single_value(&self, filters: &[Value]) -> Option<SingleValueFilter> {
        let [Value::Array(filter)] = filters else {
            return None;
        };
        let [
            Value::String(operator),
            Value::String(dimension),
            Value::Array(values),
        ] = filter.as_slice()
        else {
            return None;
        };
        let [Value::String(text)] = values.as_slice() else {
            return None;
        };
        if operator != "is" {
            return None;
        }
        let pattern = ValuePattern {
            comparison: Comparison::Is,
            values: vec![text.clone()],
            case: Case::Sensitive,
        };
        match QueryDimension::parse(dimension, self.property_slot) {
            // A screen filter also depends on the device, which the cells of screens lack.
            Ok(QueryDimension::Value(dimension)) if dimension.field == SCREEN => None,
            Ok(QueryDimension::Value(dimension)) => Some(SingleValueFilter {
                predicate: pattern.predicate(&dimension, self.goals).ok()?,
                text: text.clone(),
                dimension,
            }),
            _ => None,
        }
    }

    fn parse_filter(&mut self, filter: &Value, depth: usize) -> Result<Filter, QueryError> {
        if depth > DEPTH_MAX {
            return invalid(format!(
                "filters are nested more than {DEPTH_MAX} levels deep"
            ));
        }
        self.conditions += 1;
        if self.conditions > CONDITIONS_MAX {
            return invalid(format!("the query has more than {CONDITIONS_MAX} filters"));
        }
        let parts = filter.as_array().map(Vec::as_slice).unwrap_or_default();
        let Some((Value::String(operator), rest)) = parts.split_first() else {
            return invalid(format!(
                "filter {} must have the form [operator, dimension, [values]]",
                shortened(filter)
            ));
        };
        match (operator.as_str(), rest) {
            ("and" | "or", [Value::Array(filters)]) if !filters.is_empty() => {
                let filters = filters.iter().enumerate();
                let filters = filters
                    .map(|(position, filter)| self.parse_at(&[1, position], filter, depth + 1));
                let filters = filters.collect::<Result<_, _>>()?;
                Ok(match operator.as_str() {
                    "and" => Filter::All(filters),
                    _ => Filter::Any(filters),
                })
            }
            ("and" | "or", _) => invalid(format!("{operator:?} requires a list of filters")),
            ("not", [filter]) => Ok(not(self.parse_at(&[1], filter, depth + 1)?)),
            ("has_done" | "has_not_done", [filter]) => {
                let filter = self.parse_at(&[1], filter, depth + 1)?;
                let is_event_field = |field: &Field| field.is_event_field();
                if !filter.uses_field_directly(&is_event_field) {
                    return invalid(format!("{operator:?} requires a filter on events"));
                }
                let done = Filter::HasDone(Box::new(filter));
                Ok(match operator.as_str() {
                    "has_done" => done,
                    _ => not(done),
                })
            }
            ("not" | "has_done" | "has_not_done", _) => {
                invalid(format!("{operator:?} requires exactly one filter"))
            }
            (
                _,
                [
                    Value::String(dimension),
                    Value::Array(values),
                    modifiers @ ..,
                ],
            ) if modifiers.len() <= 1 => {
                self.values += values.len();
                if values.is_empty() || self.values > VALUES_MAX {
                    return invalid(format!(
                        "each filter requires a value, and a query's filters must have 1 to {VALUES_MAX} \
                         values in total"
                    ));
                }
                let (comparison, is_negated) = parse_operator(operator)?;
                let pattern = ValuePattern {
                    comparison,
                    case: parse_modifiers(modifiers.first())?,
                    values: parse_values(values)?,
                };
                self.condition(dimension, &pattern, is_negated)
            }
            _ => {
                parse_operator(operator)?;
                invalid(format!(
                    "filter {} must have the form [{operator:?}, dimension, [values]]",
                    shortened(filter)
                ))
            }
        }
    }

    fn condition(
        &self,
        dimension: &str,
        pattern: &ValuePattern,
        is_negated: bool,
    ) -> Result<Filter, QueryError> {
        let dimension = match QueryDimension::parse(dimension, self.property_slot)? {
            QueryDimension::Value(dimension) => dimension,
            QueryDimension::Time(_) => {
                return invalid("time cannot be filtered; use date_range instead");
            }
        };
        if dimension.field == Field::PropertyName {
            return invalid("a property filter requires a property name, such as event:props:plan");
        }
        let predicate = pattern.predicate(&dimension, self.goals)?;
        let matches_none = predicate("");
        let is_exact = pattern.comparison == Comparison::Is;
        let field = dimension.field;
        let has_value = || Filter::Value(field.clone(), Matcher::new(|_| true));
        let matching = if is_exact
            || pattern.comparison == Comparison::Contains && pattern.values.len() == 1
        {
            Matcher::new(move |value| predicate(value))
        } else {
            Matcher::slow(move |value| predicate(value))
        };
        let matches = if field == SCREEN && is_exact {
            screen_or_device(matching)
        } else {
            Filter::Value(field.clone(), matching)
        };
        // An event may have no property or revenue. An `is` filter can select that missing value, while text searches
        // only apply to events that have a value.
        Ok(match (field.is_optional(), is_exact, is_negated) {
            (true, false, true) => Filter::All(vec![has_value(), not(matches)]),
            (true, true, _) if matches_none => {
                let lacks_or_matches = Filter::Any(vec![not(has_value()), matches]);
                if is_negated {
                    not(lacks_or_matches)
                } else {
                    lacks_or_matches
                }
            }
            (_, _, true) => not(matches),
            (_, _, false) => matches,
        })
    }
}

/// Matches the screen class, or the device class if the screen's width is unknown. Both classes have the same names,
/// and Plausible treats them as one dimension.
fn screen_or_device(matcher: Matcher) -> Filter {
    let has_screen = Filter::Value(SCREEN, Matcher::new(|screen| !screen.is_empty()));
    let device = Filter::Value(Field::Dimension(Dimension::Device), matcher.clone());
    Filter::Any(vec![
        Filter::Value(SCREEN, matcher),
        Filter::All(vec![not(has_screen), device]),
    ])
}

fn not(filter: Filter) -> Filter {
    Filter::Not(Box::new(filter))
}

fn parse_operator(operator: &str) -> Result<(Comparison, bool), QueryError> {
    Ok(match operator {
        "is" => (Comparison::Is, false),
        "is_not" => (Comparison::Is, true),
        "contains" => (Comparison::Contains, false),
        "contains_not" => (Comparison::Contains, true),
        "matches" => (Comparison::Matches, false),
        "matches_not" => (Comparison::Matches, true),
        _ => {
            return invalid(format!(
                "unknown filter operator {operator:?}; expected is, is_not, contains, contains_not, matches, \
                 matches_not, and, or, not, has_done or has_not_done"
            ));
        }
    })
}

fn parse_modifiers(modifiers: Option<&Value>) -> Result<Case, QueryError> {
    let Some(modifiers) = modifiers else {
        return Ok(Case::Sensitive);
    };
    let object = modifiers.as_object().filter(|object| object.len() <= 1);
    match object.map(|object| object.get("case_sensitive")) {
        Some(Some(Value::Bool(false))) => Ok(Case::Insensitive),
        Some(Some(Value::Bool(true))) => Ok(Case::Sensitive),
        Some(None) if object.is_some_and(serde_json::Map::is_empty) => Ok(Case::Sensitive),
        _ => invalid("the last element of a filter must be {\"case_sensitive\": true or false}"),
    }
}

fn parse_values(values: &[Value]) -> Result<Vec<String>, QueryError> {
    let texts = values.iter().map(|value| match value {
        Value::String(text) => Ok(text.clone()),
        // Properties can be sent as numbers and booleans, which are stored as text.
        Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
        _ => invalid(format!("filter value {} is not a string", shortened(value))),
    });
    texts.collect()
}

/// Truncates user input for use in an error message.
pub(crate) fn shortened(value: &Value) -> String {
    const CHARS_MAX: usize = 80;
    let text = value.to_string();
    match text.char_indices().nth(CHARS_MAX) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}
