//! Filters that select the events to count.

use std::{fmt, sync::Arc};

use super::field::Field;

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
pub struct Matcher(Arc<dyn Fn(&str) -> bool + Send + Sync>);

impl Matcher {
    /// Creates a matcher from a function.
    pub fn new(matches: impl Fn(&str) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(matches))
    }

    pub(super) fn matches(&self, value: &str) -> bool {
        (self.0)(value)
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
    pub(super) fn split(&self) -> (Self, Self) {
        let mut children = Vec::new();
        self.conjuncts(&mut children);
        let (event_filter, visit_filter) = children.into_iter().partition(Self::needs_events);
        (Self::All(visit_filter), Self::All(event_filter))
    }

    fn conjuncts(&self, found: &mut Vec<Self>) {
        match self {
            Self::All(children) => children.iter().for_each(|child| child.conjuncts(found)),
            child => found.push(child.clone()),
        }
    }

    /// Returns whether the filter depends on individual events.
    pub(super) fn needs_events(&self) -> bool {
        match self {
            Self::All(children) | Self::Any(children) => children.iter().any(Self::needs_events),
            Self::Not(child) => child.needs_events(),
            Self::HasDone(_) => true,
            Self::Value(field, _) => field.is_event_field(),
        }
    }

    /// Calls `each` for every field that the filter uses.
    pub(super) fn for_each_field(&self, each: &mut dyn FnMut(&Field)) {
        match self {
            Self::All(children) | Self::Any(children) => {
                children.iter().for_each(|child| child.for_each_field(each));
            }
            Self::Not(child) | Self::HasDone(child) => child.for_each_field(each),
            Self::Value(field, _) => each(field),
        }
    }

    /// Returns whether the filter uses a field that satisfies `predicate`, at any depth.
    pub(super) fn uses_field(&self, predicate: impl Fn(&Field) -> bool) -> bool {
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
