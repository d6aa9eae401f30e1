//! The filter language of Plausible's Stats API v2: from JSON to what a scan tests.

use ringtail_analytics::{Field, Filter, Matcher};
use serde_json::Value;

use crate::{
    dimension::{QueryDimension, ValueDimension},
    error::{QueryError, invalid},
    matching::{Case, Comparison, IsWanted, Wanted},
    source::GoalInfo,
};

/// Limits of one query: more is a mistake, or an attack.
pub(crate) const CONDITIONS_MAX: usize = 200;
const VALUES_MAX: usize = 5_000;
pub(crate) const DEPTH_MAX: usize = 16;

/// The filters of a query.
pub(crate) struct Filters {
    /// Each of them has to hold.
    all: Vec<Filter>,
    /// How many there are, nested ones included.
    pub(crate) conditions: usize,
    /// As they came.
    pub(crate) json: Vec<Value>,
    /// The only one, where it asks for a single value: cells may know it.
    pub(crate) single: Option<SingleValue>,
}

/// Only what has this value counts.
pub(crate) struct SingleValue {
    pub(crate) dimension: ValueDimension,
    /// The value as it was asked for.
    pub(crate) text: String,
    pub(crate) is_wanted: IsWanted,
}

impl Filters {
    /// Reads them for a site with these goals. `property_slot` knows the properties that have cells.
    pub(crate) fn parse(
        filters: &[Value],
        goals: &[GoalInfo],
        property_slot: &dyn Fn(&str) -> Option<u8>,
    ) -> Result<Self, QueryError> {
        let mut parser = Parser::new(goals, property_slot);
        let mut all = Vec::new();
        for filter in parser.all(filters)? {
            match filter {
                // They say the same as filters side by side.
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

    /// True when some condition on events, outside of `has_done`, tests such a field.
    pub(crate) fn test(&self, is_wanted: &dyn Fn(&Field) -> bool) -> bool {
        self.all.iter().any(|filter| filter.uses_field_directly(is_wanted))
    }

    pub(crate) fn to_filter(&self) -> Filter {
        Filter::All(self.all.clone())
    }

    /// Without those that test such a field.
    pub(crate) fn without(&self, is_unwanted: &dyn Fn(&Field) -> bool) -> Filter {
        let kept = self.all.iter().filter(|filter| !filter.uses_field_directly(is_unwanted));
        Filter::All(kept.cloned().collect())
    }
}

fn flattened(parts: Vec<Filter>) -> Vec<Filter> {
    let parts = parts.into_iter().flat_map(|part| match part {
        Filter::All(parts) => flattened(parts),
        other => vec![other],
    });
    parts.collect()
}

/// Reads filters.
pub(crate) struct Parser<'a> {
    goals: &'a [GoalInfo],
    property_slot: &'a dyn Fn(&str) -> Option<u8>,
    conditions: usize,
    values: usize,
    /// The present filter by its positions in lists of lists; after an error the one that is wrong.
    pub(crate) place: Vec<usize>,
}

impl<'a> Parser<'a> {
    pub(crate) const fn new(
        goals: &'a [GoalInfo],
        property_slot: &'a dyn Fn(&str) -> Option<u8>,
    ) -> Self {
        Self {
            goals,
            property_slot,
            conditions: 0,
            values: 0,
            place: Vec::new(),
        }
    }

    /// Each of the filters.
    pub(crate) fn all(&mut self, filters: &[Value]) -> Result<Vec<Filter>, QueryError> {
        let filters = filters.iter().enumerate();
        let filters = filters.map(|(position, filter)| self.at(&[position], filter, 0));
        filters.collect()
    }

    /// The filter at a place within the present one.
    fn at(&mut self, place: &[usize], filter: &Value, depth: usize) -> Result<Filter, QueryError> {
        self.place.extend(place);
        let filter = self.filter(filter, depth)?;
        self.place.truncate(self.place.len() - place.len());
        Ok(filter)
    }

    /// `[["is", dimension, [value]]]`.
    fn single_value(&self, filters: &[Value]) -> Option<SingleValue> {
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
        let wanted = Wanted {
            comparison: Comparison::Is,
            values: vec![text.clone()],
            case: Case::Sensitive,
        };
        match QueryDimension::parse(dimension, self.property_slot) {
            Ok(QueryDimension::Value(dimension)) => Some(SingleValue {
                is_wanted: wanted.of(&dimension, self.goals).ok()?,
                text: text.clone(),
                dimension,
            }),
            _ => None,
        }
    }

    fn filter(&mut self, filter: &Value, depth: usize) -> Result<Filter, QueryError> {
        if depth > DEPTH_MAX {
            return invalid(format!("filters are nested more than {DEPTH_MAX} deep"));
        }
        self.conditions += 1;
        if self.conditions > CONDITIONS_MAX {
            return invalid(format!("more than {CONDITIONS_MAX} filters"));
        }
        let parts = filter.as_array().map(Vec::as_slice).unwrap_or_default();
        let Some((Value::String(operator), rest)) = parts.split_first() else {
            return invalid(format!(
                "filter {} is not [operator, dimension, [values]]",
                shortened(filter)
            ));
        };
        match (operator.as_str(), rest) {
            ("and" | "or", [Value::Array(filters)]) if !filters.is_empty() => {
                let filters = filters.iter().enumerate();
                let filters =
                    filters.map(|(position, filter)| self.at(&[1, position], filter, depth + 1));
                let filters = filters.collect::<Result<_, _>>()?;
                Ok(match operator.as_str() {
                    "and" => Filter::All(filters),
                    _ => Filter::Any(filters),
                })
            }
            ("and" | "or", _) => invalid(format!("{operator:?} needs a list of filters")),
            ("not", [filter]) => Ok(not(self.at(&[1], filter, depth + 1)?)),
            ("has_done" | "has_not_done", [filter]) => {
                let filter = self.at(&[1], filter, depth + 1)?;
                let is_of_events = |field: &Field| field.is_event_field();
                if !filter.uses_field_directly(&is_of_events) {
                    return invalid(format!("{operator:?} needs a filter on events"));
                }
                let done = Filter::HasDone(Box::new(filter));
                Ok(match operator.as_str() {
                    "has_done" => done,
                    _ => not(done),
                })
            }
            ("not" | "has_done" | "has_not_done", _) => {
                invalid(format!("{operator:?} needs one filter"))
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
                        "the filters need 1 to {VALUES_MAX} values, each of them at least one"
                    ));
                }
                let (comparison, is_negated) = parse_operator(operator)?;
                let wanted = Wanted {
                    comparison,
                    case: parse_modifiers(modifiers.first())?,
                    values: texts(values)?,
                };
                self.condition(dimension, &wanted, is_negated)
            }
            _ => {
                parse_operator(operator)?;
                invalid(format!(
                    "filter {} is not [{operator:?}, dimension, [values]]",
                    shortened(filter)
                ))
            }
        }
    }

    fn condition(
        &self,
        dimension: &str,
        wanted: &Wanted,
        is_negated: bool,
    ) -> Result<Filter, QueryError> {
        let dimension = match QueryDimension::parse(dimension, self.property_slot)? {
            QueryDimension::Value(dimension) => dimension,
            QueryDimension::Time(_) => return invalid("a filter on time is a date_range"),
        };
        if dimension.field == Field::PropertyName {
            return invalid("a filter needs the name of one property: event:props:plan");
        }
        let is_wanted = wanted.of(&dimension, self.goals)?;
        let matches_none = is_wanted("");
        let is_exact = wanted.comparison == Comparison::Is;
        let field = dimension.field;
        let has_value = || Filter::Value(field.clone(), Matcher::new(|_| true));
        let matching = Matcher::new(move |value| is_wanted(value));
        let matches = Filter::Value(field.clone(), matching);
        // An event may lack a property or money: that is no value, which "is" may ask for. Texts are looked for where there is one.
        Ok(match (field.is_optional(), is_exact, is_negated) {
            (true, false, true) => Filter::All(vec![has_value(), not(matches)]),
            (true, true, _) if matches_none => {
                let lacks_or_matches = Filter::Any(vec![not(has_value()), matches]);
                match is_negated {
                    true => not(lacks_or_matches),
                    false => lacks_or_matches,
                }
            }
            (_, _, true) => not(matches),
            (_, _, false) => matches,
        })
    }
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
                "filter operator {operator:?} is not known: is, is_not, contains, contains_not, matches, matches_not, \
                 and, or, not, has_done, has_not_done"
            ));
        }
    })
}

fn parse_modifiers(modifiers: Option<&Value>) -> Result<Case, QueryError> {
    let Some(modifiers) = modifiers else {
        return Ok(Case::Sensitive);
    };
    let known = modifiers.as_object().filter(|known| known.len() <= 1);
    match known.map(|known| known.get("case_sensitive")) {
        Some(Some(Value::Bool(false))) => Ok(Case::Folded),
        Some(Some(Value::Bool(true))) => Ok(Case::Sensitive),
        Some(None) if known.is_some_and(serde_json::Map::is_empty) => Ok(Case::Sensitive),
        _ => invalid("the last part of a filter is {\"case_sensitive\": true or false}"),
    }
}

fn texts(values: &[Value]) -> Result<Vec<String>, QueryError> {
    let texts = values.iter().map(|value| match value {
        Value::String(text) => Ok(text.clone()),
        // Numbers as names: properties have them.
        Value::Number(number) => Ok(number.to_string()),
        _ => invalid(format!("filter value {} is not a text", shortened(value))),
    });
    texts.collect()
}

/// Of what somebody sent, as much as an error needs.
pub(crate) fn shortened(value: &Value) -> String {
    const CHARS_MAX: usize = 80;
    let text = value.to_string();
    match text.char_indices().nth(CHARS_MAX) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}
