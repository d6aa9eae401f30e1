//! Validates the filters of a query and turns them into scan filters.

use ringtail_analytics::Dimension;
use ringtail_api_model::{
    FilterCondition, FilterOperator, FilterSyntaxError, FilterValue, StatsFilter,
};
use ringtail_scan::{Field, Filter, Matcher};

use crate::{
    dimension::{QueryDimension, ValueDimension},
    error::{QueryError, invalid},
    matching::{Case, Comparison, ValuePattern, ValuePredicate},
    source::GoalInfo,
};

/// Limits per query. Anything larger is a mistake or an attack.
pub(crate) const CONDITIONS_MAX: usize = 200;
const VALUES_MAX: usize = 5_000;
const PATTERN_BYTES_MAX: usize = 16 << 20;
pub(crate) const DEPTH_MAX: usize = 16;

/// The memory of a pattern relative to its compiled size. Each thread adds a cache of at most that size.
const PATTERN_MEMORY_FACTOR: usize = 3;
const SCREEN: Field = Field::Dimension(Dimension::Screen);

/// The filters of a query.
pub(crate) struct Filters {
    /// The top-level filters, all of which must match.
    all: Vec<Filter>,
    /// The number of conditions, including nested ones.
    pub(crate) conditions: usize,
    /// The filters as given in the request.
    pub(crate) requested: Vec<StatsFilter>,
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
        filters: &[StatsFilter],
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
            requested: filters.to_vec(),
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

    /// Returns the filters without the conditions that select conversions.
    ///
    /// A goal in `has_done` is the conversion only if the query has no other goal filter and is not grouped by goal.
    /// Otherwise it is an earlier step that all potential converters have taken.
    pub(crate) fn without_conversions(
        &self,
        describes_conversion: &dyn Fn(&Field) -> bool,
        is_by_goal: bool,
    ) -> Vec<Filter> {
        let has_other_goal = is_by_goal || self.tests_field(&is_goal);
        let selects_conversions = |filter: &Filter| {
            filter.uses_field_directly(describes_conversion)
                || !has_other_goal && is_done_goal(filter)
        };
        let all = self.all.iter();
        let kept = all.filter(|filter| !selects_conversions(filter));
        kept.cloned().collect()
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
    pattern_bytes: usize,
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
            pattern_bytes: 0,
            path: Vec::new(),
        }
    }

    /// Parses each filter in the list.
    pub(crate) fn parse_all(&mut self, filters: &[StatsFilter]) -> Result<Vec<Filter>, QueryError> {
        let filters = filters.iter().enumerate();
        let filters = filters.map(|(position, filter)| self.parse_at(&[position], filter, 0));
        filters.collect()
    }

    /// Parses the filter at `path`, relative to the current filter.
    fn parse_at(
        &mut self,
        path: &[usize],
        filter: &StatsFilter,
        depth: usize,
    ) -> Result<Filter, QueryError> {
        self.path.extend(path);
        let filter = self.parse_filter(filter, depth)?;
        self.path.truncate(self.path.len() - path.len());
        Ok(filter)
    }

    /// Recognizes filters of the form `[["is", dimension, [value]]]`.
    fn single_value(&self, filters: &[StatsFilter]) -> Option<SingleValueFilter> {
        let [
            StatsFilter::Condition(
                condition @ FilterCondition {
                    operator: FilterOperator::Is,
                    modifiers: None,
                    ..
                },
            ),
        ] = filters
        else {
            return None;
        };
        let [FilterValue::Text(text)] = condition.values.as_slice() else {
            return None;
        };
        let dimension = self.dimension(condition).ok()?;
        // A screen filter also depends on the device, which the cells of screens lack.
        if dimension.field == SCREEN {
            return None;
        }
        Some(SingleValueFilter {
            predicate: pattern_of(condition)
                .0
                .predicate(&dimension, self.goals, &mut 0)
                .ok()?,
            text: text.clone(),
            dimension,
        })
    }

    fn parse_filter(&mut self, filter: &StatsFilter, depth: usize) -> Result<Filter, QueryError> {
        if depth > DEPTH_MAX {
            return invalid(format!(
                "filters are nested more than {DEPTH_MAX} levels deep"
            ));
        }
        self.conditions += 1;
        if self.conditions > CONDITIONS_MAX {
            return invalid(format!("the query has more than {CONDITIONS_MAX} filters"));
        }
        match filter {
            StatsFilter::Condition(condition) => self.condition(condition),
            StatsFilter::And(filters) => self.parse_parts(filters, depth).map(Filter::All),
            StatsFilter::Or(filters) => self.parse_parts(filters, depth).map(Filter::Any),
            StatsFilter::Not(inner) => self.parse_at(&[1], inner, depth + 1).map(not),
            StatsFilter::HasDone(inner) => self.has_done("has_done", inner, depth),
            StatsFilter::HasNotDone(inner) => self.has_done("has_not_done", inner, depth).map(not),
            StatsFilter::Segment { .. } => {
                invalid("a filter on \"segment\" must be resolved before the query runs")
            }
            StatsFilter::List(_) => {
                Err(FilterSyntaxError::NoOperator(filter.clone().into()).into())
            }
            StatsFilter::Invalid(_, error) => Err(error.clone().into()),
        }
    }

    /// Parses the filters of an `and` or `or`.
    fn parse_parts(
        &mut self,
        filters: &[StatsFilter],
        depth: usize,
    ) -> Result<Vec<Filter>, QueryError> {
        let filters = filters.iter().enumerate();
        filters
            .map(|(position, filter)| self.parse_at(&[1, position], filter, depth + 1))
            .collect()
    }

    fn has_done(
        &mut self,
        operator: &str,
        inner: &StatsFilter,
        depth: usize,
    ) -> Result<Filter, QueryError> {
        let filter = self.parse_at(&[1], inner, depth + 1)?;
        if !filter.uses_field_directly(&Field::is_event_field) {
            return invalid(format!("{operator:?} requires a filter on events"));
        }
        Ok(Filter::HasDone(Box::new(filter)))
    }

    fn dimension(&self, condition: &FilterCondition) -> Result<ValueDimension, QueryError> {
        match QueryDimension::parse(&condition.dimension, self.property_slot)?.into_attribute() {
            None => invalid("time cannot be filtered; use date_range instead"),
            Some(dimension) if dimension.field == Field::PropertyName => {
                invalid("a property filter requires a property name, such as event:props:plan")
            }
            Some(dimension) => Ok(dimension),
        }
    }

    fn condition(&mut self, condition: &FilterCondition) -> Result<Filter, QueryError> {
        self.values += condition.values.len();
        if condition.values.is_empty() || self.values > VALUES_MAX {
            return invalid(format!(
                "each filter requires a value, and a query's filters must have 1 to {VALUES_MAX} values in total"
            ));
        }
        let dimension = self.dimension(condition)?;
        let (pattern, is_negated) = pattern_of(condition);
        let mut pattern_bytes = 0;
        let predicate = pattern.predicate(&dimension, self.goals, &mut pattern_bytes)?;
        self.pattern_bytes += pattern_bytes;
        if self.pattern_bytes > PATTERN_BYTES_MAX {
            return invalid(format!(
                "the patterns of the query compile to more than {} MiB; use fewer or simpler ones",
                PATTERN_BYTES_MAX >> 20
            ));
        }
        let matches_none = predicate("");
        let is_exact = pattern.comparison == Comparison::Is;
        let field = dimension.field;
        let has_value = || Filter::Value(field.clone(), Matcher::new(|_| true).with_key("any"));
        let matching = if is_exact
            || pattern.comparison == Comparison::Contains && pattern.values.len() == 1
        {
            Matcher::new(move |value| predicate(value))
        } else {
            Matcher::slow(move |value| predicate(value))
                .with_memory(PATTERN_MEMORY_FACTOR * pattern_bytes)
        };
        let matching = matching.with_key(&format!(
            "{condition:?} {:?}",
            (field == Field::Goal).then_some(self.goals)
        ));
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
    let has_screen = Filter::Value(
        SCREEN,
        Matcher::new(|screen| !screen.is_empty()).with_key("not empty"),
    );
    let device = Filter::Value(Field::Dimension(Dimension::Device), matcher.clone());
    Filter::Any(vec![
        Filter::Value(SCREEN, matcher),
        Filter::All(vec![not(has_screen), device]),
    ])
}

fn not(filter: Filter) -> Filter {
    Filter::Not(Box::new(filter))
}

/// Returns the pattern of a condition, and whether the condition negates it.
fn pattern_of(condition: &FilterCondition) -> (ValuePattern, bool) {
    let (comparison, is_negated) = match condition.operator {
        FilterOperator::Is => (Comparison::Is, false),
        FilterOperator::IsNot => (Comparison::Is, true),
        FilterOperator::Contains => (Comparison::Contains, false),
        FilterOperator::ContainsNot => (Comparison::Contains, true),
        FilterOperator::Matches => (Comparison::Matches, false),
        FilterOperator::MatchesNot => (Comparison::Matches, true),
    };
    let pattern = ValuePattern {
        comparison,
        values: condition
            .values
            .iter()
            .map(FilterValue::to_string)
            .collect(),
        case: if condition.is_case_sensitive() {
            Case::Sensitive
        } else {
            Case::Insensitive
        },
    };
    (pattern, is_negated)
}
