//! Filters that select the events to count.

use std::{fmt, sync::Arc};

use ringtail_analytics::{
    Goal, ItemField,
    block::{Attribute, item_field},
};
use xxhash_rust::xxh3::xxh3_128;

use crate::field::Field;

/// A condition on an event of a visit. All subconditions apply to the same event, except within [`Filter::HasDone`].
#[derive(Clone, Debug)]
pub enum Filter {
    /// All of the filters match.
    All(Vec<Filter>),
    /// At least one of the filters matches.
    Any(Vec<Filter>),
    /// The filter does not match.
    Not(Box<Filter>),
    /// The filter matches some event of the visit.
    HasDone(Box<Filter>),
    /// The event or its visit has a matching value. A missing property never matches.
    Value(Field, Matcher),
}

/// A predicate on values, evaluated once per distinct value.
#[derive(Clone)]
pub struct Matcher {
    matches: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    pub(crate) is_slow: bool,
    memory_bytes: usize,
    key: Option<u128>,
}

impl Matcher {
    /// Creates a matcher from a function.
    pub fn new(matches: impl Fn(&str) -> bool + Send + Sync + 'static) -> Self {
        Self {
            matches: Arc::new(matches),
            is_slow: false,
            memory_bytes: 0,
            key: None,
        }
    }

    /// Creates a matcher that can take long for one value. Scans check for cancellation before each call.
    pub fn slow(matches: impl Fn(&str) -> bool + Send + Sync + 'static) -> Self {
        Self {
            is_slow: true,
            ..Self::new(matches)
        }
    }

    /// States the memory that the matcher can take.
    #[must_use]
    pub fn with_memory(self, memory_bytes: usize) -> Self {
        Self {
            memory_bytes,
            ..self
        }
    }

    /// Gives the matcher a text that determines its results, so that caches can recognize it.
    #[must_use]
    pub fn with_key(self, description: &str) -> Self {
        Self {
            key: Some(xxh3_128(description.as_bytes())),
            ..self
        }
    }

    pub(crate) fn matches(&self, value: &str) -> bool {
        (self.matches)(value)
    }
}

impl fmt::Debug for Matcher {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Matcher")
    }
}

impl Filter {
    /// Returns the filter that matches every event.
    #[must_use]
    pub const fn everything() -> Self {
        Self::All(Vec::new())
    }

    /// Splits the filter into a visit-level part and an event-level part. Both must match.
    pub(crate) fn split(&self) -> (Self, Self) {
        let mut children = Vec::new();
        self.conjuncts(&mut children);
        let (event_filter, visit_filter) = children.into_iter().partition(Self::needs_events);
        (Self::All(visit_filter), Self::All(event_filter))
    }

    /// Splits the filter into the conditions on single items and the rest. Both must match.
    #[must_use]
    pub fn split_items(&self) -> (Self, Self) {
        let mut children = Vec::new();
        self.conjuncts(&mut children);
        let (items, rest) = children.into_iter().partition(Self::tests_only_items);
        (Self::All(items), Self::All(rest))
    }

    /// Returns the conditions that all events must meet and that test only the fields of one attribute group.
    pub(crate) fn conditions_on(&self, attribute: Attribute) -> Self {
        let mut children = Vec::new();
        self.conjuncts(&mut children);
        children.retain(|it| {
            !it.needs_events() && !it.uses_field(|field| field.attribute() != Some(attribute))
        });
        Self::All(children)
    }

    fn tests_only_items(&self) -> bool {
        match self {
            Self::All(children) | Self::Any(children) => {
                !children.is_empty() && children.iter().all(Self::tests_only_items)
            }
            Self::Not(child) => child.tests_only_items(),
            Self::HasDone(_) => false,
            Self::Value(field, _) => field.is_item_field(),
        }
    }

    /// Evaluates the first part of [`Self::split_items`] for the item with these fields.
    #[must_use]
    pub fn matches_item<'a>(&self, item: &dyn Fn(ItemField) -> &'a str) -> bool {
        match self {
            Self::All(children) => children.iter().all(|child| child.matches_item(item)),
            Self::Any(children) => children.iter().any(|child| child.matches_item(item)),
            Self::Not(child) => !child.matches_item(item),
            Self::Value(Field::Item(field), matcher) => matcher.matches(item(*field)),
            Self::HasDone(_) | Self::Value(..) => false,
        }
    }

    /// Returns true if all conditions test `field`, and none is a [`Self::HasDone`].
    #[must_use]
    pub fn tests_only(&self, field: &Field) -> bool {
        match self {
            Self::All(children) | Self::Any(children) => {
                children.iter().all(|child| child.tests_only(field))
            }
            Self::Not(child) => child.tests_only(field),
            Self::HasDone(_) => false,
            Self::Value(tested, _) => tested == field,
        }
    }

    /// Evaluates a filter that [tests only one field](Self::tests_only) for a value of that field.
    #[must_use]
    pub fn matches_value(&self, value: &str) -> bool {
        match self {
            Self::All(children) => children.iter().all(|child| child.matches_value(value)),
            Self::Any(children) => children.iter().any(|child| child.matches_value(value)),
            Self::Not(child) => !child.matches_value(value),
            Self::HasDone(_) => false,
            Self::Value(_, matcher) => matcher.matches(value),
        }
    }

    /// Evaluates the filter for a visit of one event, given the values of each field.
    #[must_use]
    pub fn matches_event<'a>(&self, values: &dyn Fn(&Field) -> Vec<&'a str>) -> bool {
        match self {
            Self::All(children) => children.iter().all(|child| child.matches_event(values)),
            Self::Any(children) => children.iter().any(|child| child.matches_event(values)),
            Self::Not(child) => !child.matches_event(values),
            Self::HasDone(child) => child.matches_event(values),
            Self::Value(field, matcher) => values(field).iter().any(|it| matcher.matches(it)),
        }
    }

    /// Returns the result for all events without revenue and without an order, or `None` if it depends on other fields.
    pub(crate) fn result_without_sale(&self, goals: &[Goal]) -> Option<bool> {
        match self {
            Self::All(children) | Self::Any(children) => {
                let deciding = matches!(self, Self::Any(_));
                let results =
                    Vec::from_iter(children.iter().map(|it| it.result_without_sale(goals)));
                if results.contains(&Some(deciding)) {
                    Some(deciding)
                } else {
                    (!results.contains(&None)).then_some(!deciding)
                }
            }
            Self::Not(child) => child.result_without_sale(goals).map(|is_match| !is_match),
            Self::Value(Field::Revenue | Field::Currency | Field::OrderMark, _) => Some(false),
            Self::Value(Field::Goal, matcher)
                if !goals.iter().any(|it| matcher.matches(&it.id.to_string())) =>
            {
                Some(false)
            }
            Self::Value(..) | Self::HasDone(_) => None,
        }
    }

    /// Returns a hash that identifies the filter, if all its matchers have a [key](Matcher::with_key).
    #[must_use]
    pub fn key(&self) -> Option<u128> {
        let keys = |children: &[Self]| children.iter().map(Self::key).collect::<Option<Vec<_>>>();
        let description = match self {
            Self::All(children) => format!("all {:?}", keys(children)?),
            Self::Any(children) => format!("any {:?}", keys(children)?),
            Self::Not(child) => format!("not {}", child.key()?),
            Self::HasDone(child) => format!("done {}", child.key()?),
            Self::Value(field, matcher) => format!("{field:?} {}", matcher.key?),
        };
        Some(xxh3_128(description.as_bytes()))
    }

    /// Returns the memory that the filter's matchers can take.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        match self {
            Self::All(children) | Self::Any(children) => {
                children.iter().map(Self::memory_bytes).sum()
            }
            Self::Not(child) | Self::HasDone(child) => child.memory_bytes(),
            Self::Value(_, matcher) => matcher.memory_bytes,
        }
    }

    /// Returns true if the filter contains a [`Self::HasDone`].
    #[must_use]
    pub fn tests_other_events(&self) -> bool {
        match self {
            Self::All(children) | Self::Any(children) => {
                children.iter().any(Self::tests_other_events)
            }
            Self::Not(child) => child.tests_other_events(),
            Self::HasDone(_) => true,
            Self::Value(..) => false,
        }
    }

    /// Returns true if the filter has no conditions.
    #[must_use]
    pub fn is_everything(&self) -> bool {
        matches!(self, Self::All(children) if children.is_empty())
    }

    /// Returns the filter with its conditions on single items combined into one, which an event meets if one of its
    /// items meets them all.
    pub(crate) fn with_combined_items(&self) -> Self {
        let (items, rest) = self.split_items();
        let rest = rest.with_combined_items_in_has_done();
        if items.is_everything() {
            return rest;
        }
        let matcher =
            Matcher::slow(move |text| items.matches_item(&|field| item_field(text, field)));
        Self::All(vec![rest, Self::Value(Field::WholeItem, matcher)])
    }

    fn with_combined_items_in_has_done(&self) -> Self {
        let each = |children: &[Self]| {
            children
                .iter()
                .map(Self::with_combined_items_in_has_done)
                .collect()
        };
        match self {
            Self::All(children) => Self::All(each(children)),
            Self::Any(children) => Self::Any(each(children)),
            Self::Not(child) => Self::Not(Box::new(child.with_combined_items_in_has_done())),
            Self::HasDone(child) => Self::HasDone(Box::new(child.with_combined_items())),
            Self::Value(..) => self.clone(),
        }
    }

    fn conjuncts(&self, found: &mut Vec<Self>) {
        match self {
            Self::All(children) => children.iter().for_each(|child| child.conjuncts(found)),
            child => found.push(child.clone()),
        }
    }

    /// Returns whether the filter depends on individual events.
    pub(crate) fn needs_events(&self) -> bool {
        match self {
            Self::All(children) | Self::Any(children) => children.iter().any(Self::needs_events),
            Self::Not(child) => child.needs_events(),
            Self::HasDone(_) => true,
            Self::Value(field, _) => field.is_event_field(),
        }
    }

    /// Returns whether the filter depends on nothing but the event itself.
    pub(crate) fn tests_only_events(&self) -> bool {
        match self {
            Self::All(children) | Self::Any(children) => {
                children.iter().all(Self::tests_only_events)
            }
            Self::Not(child) => child.tests_only_events(),
            Self::HasDone(_) => false,
            Self::Value(field, _) => field.column().is_some() || *field == Field::Goal,
        }
    }

    /// Calls `each` for every field that the filter uses.
    pub(crate) fn for_each_field(&self, each: &mut dyn FnMut(&Field)) {
        match self {
            Self::All(children) | Self::Any(children) => {
                children.iter().for_each(|child| child.for_each_field(each));
            }
            Self::Not(child) | Self::HasDone(child) => child.for_each_field(each),
            Self::Value(field, _) => each(field),
        }
    }

    /// Returns the number of tests of values.
    #[must_use]
    pub fn conditions(&self) -> usize {
        let mut count = 0;
        self.for_each_field(&mut |_| count += 1);
        count
    }

    /// Returns whether the filter uses a field that satisfies `predicate`, at any depth.
    #[must_use]
    pub fn uses_field(&self, predicate: impl Fn(&Field) -> bool) -> bool {
        let mut is_used = false;
        self.for_each_field(&mut |field| is_used |= predicate(field));
        is_used
    }

    /// Returns whether the filter uses a field that satisfies `predicate` outside of [`Self::HasDone`].
    #[must_use]
    pub fn uses_field_directly(&self, predicate: &dyn Fn(&Field) -> bool) -> bool {
        match self {
            Self::All(children) | Self::Any(children) => children
                .iter()
                .any(|child| child.uses_field_directly(predicate)),
            Self::Not(child) => child.uses_field_directly(predicate),
            Self::HasDone(_) => false,
            Self::Value(field, _) => predicate(field),
        }
    }
}
