//! Filter evaluation: finds the matching events of a set and tests each distinct value of an hour only once.

mod prefilter;

use std::sync::Arc;

use ringtail_analytics::{
    Dimension, REMAINDER,
    block::{ENGAGEMENT, EventColumn, HitKind, VisitBlock, decode_id},
};

use crate::{
    event_set::{EventSet, MatchBitmaps},
    field::Field,
    filter::{Filter, Matcher},
    goals::GoalMatcher,
    refs::{EventRef, FieldValue, PageRef, ValueRef, VisitRef},
    value_cache::ValueCache,
    whole_visits::SegmentRef,
};

pub(crate) use prefilter::SegmentMatch;

/// A compiled filter that caches its results.
pub(crate) struct FilterEvaluator<'a> {
    is_cancelled: &'a dyn Fn() -> bool,
    root: FilterNode,
    tests: Vec<ValueTest<'a>>,
    /// The cached result of each [`Filter::HasDone`] for the current visit.
    has_done_cache: Vec<Option<bool>>,
}

struct ValueCondition<'a> {
    field: Field,
    matcher: Matcher,
    is_cancelled: &'a dyn Fn() -> bool,
}

struct ValueTest<'a> {
    condition: ValueCondition<'a>,
    /// Cached results for visit attributes.
    cache: ValueCache<bool>,
    /// Cached results for event values.
    bitmaps: MatchBitmaps,
}

enum FilterNode {
    All(Vec<FilterNode>),
    Any(Vec<FilterNode>),
    Not(Box<FilterNode>),
    HasDone(usize, Box<FilterNode>),
    Value(usize),
    /// Indexes of goals.
    Goals(Vec<usize>),
}

/// The data that a filter needs in addition to the events.
pub(crate) struct FilterContext<'a> {
    pub(crate) blocks: &'a [Arc<VisitBlock>],
    pub(crate) visit: &'a VisitRef,
    /// All segments of the visit.
    pub(crate) segments: &'a [SegmentRef<'a>],
    /// Overrides the page of every event.
    pub(crate) page: Option<PageRef>,
    pub(crate) goals: &'a mut GoalMatcher,
}

impl<'a> FilterEvaluator<'a> {
    /// Compiles a filter. Its results are meaningless once `is_cancelled` returns `true`, so the caller must check last.
    pub(crate) fn new(
        filter: &Filter,
        goals: &GoalMatcher,
        is_cancelled: &'a dyn Fn() -> bool,
    ) -> Self {
        let mut evaluator = Self {
            is_cancelled,
            root: FilterNode::All(Vec::new()),
            tests: Vec::new(),
            has_done_cache: Vec::new(),
        };
        evaluator.root = evaluator.compile_node(filter, goals);
        evaluator
    }

    fn compile_node(&mut self, filter: &Filter, goals: &GoalMatcher) -> FilterNode {
        if let Filter::All(items) | Filter::Any(items) = filter
            && let [only] = items.as_slice()
        {
            return self.compile_node(only, goals);
        }
        match filter {
            Filter::All(items) => FilterNode::All(
                items
                    .iter()
                    .map(|item| self.compile_node(item, goals))
                    .collect(),
            ),
            Filter::Any(items) => FilterNode::Any(
                items
                    .iter()
                    .map(|item| self.compile_node(item, goals))
                    .collect(),
            ),
            Filter::Not(item) => FilterNode::Not(Box::new(self.compile_node(item, goals))),
            Filter::HasDone(item) => {
                let item = self.compile_node(item, goals);
                self.has_done_cache.push(None);
                FilterNode::HasDone(self.has_done_cache.len() - 1, Box::new(item))
            }
            Filter::Value(Field::Goal, matcher) => {
                let matching = goals.ids().enumerate();
                let matching = matching.filter(|(_, id)| matcher.matches(&id.to_string()));
                FilterNode::Goals(matching.map(|(position, _)| position).collect())
            }
            Filter::Value(field, matcher) => {
                self.tests.push(ValueTest {
                    condition: ValueCondition {
                        field: field.clone(),
                        matcher: matcher.clone(),
                        is_cancelled: self.is_cancelled,
                    },
                    cache: ValueCache::default(),
                    bitmaps: MatchBitmaps::default(),
                });
                FilterNode::Value(self.tests.len() - 1)
            }
        }
    }

    /// Resets the per-visit cache.
    pub(crate) fn begin_visit(&mut self) {
        self.has_done_cache.fill(None);
    }

    /// Like [`Self::matching`], for a filter that needs no visit, or only the value of one attribute group.
    pub(crate) fn matching_without_visit(
        &mut self,
        events: EventSet,
        attribute: ValueRef,
        blocks: &[Arc<VisitBlock>],
        goals: &mut GoalMatcher,
    ) -> EventSet {
        let mut context = FilterContext {
            blocks,
            visit: &VisitRef::with_attribute(attribute),
            segments: &[],
            page: None,
            goals,
        };
        self.matching(events, &mut context)
    }

    /// Returns the events of a visit that match.
    #[inline]
    pub(crate) fn matching(
        &mut self,
        events: EventSet,
        context: &mut FilterContext<'_>,
    ) -> EventSet {
        match &self.root {
            FilterNode::All(items) if items.is_empty() => events,
            root => matching(
                root,
                &mut self.tests,
                &mut self.has_done_cache,
                events,
                context,
            ),
        }
    }
}

fn matching(
    node: &FilterNode,
    tests: &mut [ValueTest<'_>],
    has_done_cache: &mut [Option<bool>],
    events: EventSet,
    context: &mut FilterContext<'_>,
) -> EventSet {
    match node {
        FilterNode::All(items) => {
            let mut remaining = events;
            for item in items {
                if remaining.is_empty() {
                    break;
                }
                remaining = matching(item, tests, has_done_cache, remaining, context);
            }
            remaining
        }
        FilterNode::Any(items) => {
            let mut remaining = events;
            for item in items {
                if remaining.is_empty() {
                    break;
                }
                remaining =
                    remaining.difference(matching(item, tests, has_done_cache, remaining, context));
            }
            events.difference(remaining)
        }
        FilterNode::Not(item) => {
            events.difference(matching(item, tests, has_done_cache, events, context))
        }
        FilterNode::Goals(goals) => {
            let mut remaining = events;
            for goal in goals {
                remaining =
                    remaining.difference(context.goals.matching(*goal, remaining, context.blocks));
            }
            events.difference(remaining)
        }
        FilterNode::Value(position) => match tests.get_mut(*position) {
            Some(test) => test.matching(events, context),
            None => events.keep_if(false),
        },
        FilterNode::HasDone(position, item) => {
            let cached = has_done_cache.get(*position).copied().flatten();
            let has_done = cached.unwrap_or_else(|| has_done(item, tests, has_done_cache, context));
            if let Some(cached) = has_done_cache.get_mut(*position) {
                *cached = Some(has_done);
            }
            events.keep_if(has_done)
        }
    }
}

/// Returns whether any event of the visit matches.
fn has_done(
    node: &FilterNode,
    tests: &mut [ValueTest<'_>],
    has_done_cache: &mut [Option<bool>],
    context: &mut FilterContext<'_>,
) -> bool {
    let items = context.segments;
    let mut context = FilterContext {
        page: None,
        goals: &mut *context.goals,
        ..*context
    };
    items.iter().any(|item| {
        item.events().any(|events| {
            let passing = matching(node, tests, has_done_cache, events, &mut context);
            let is_counted = |position| item.block.kind(position) != ENGAGEMENT;
            passing.positions().any(is_counted)
        })
    })
}

impl ValueTest<'_> {
    fn matching(&mut self, events: EventSet, context: &FilterContext<'_>) -> EventSet {
        let (field, blocks) = (&self.condition.field, context.blocks);
        let is_page_overridden = context.page.is_some() && field.is_page_field();
        if let Some(column) = field.column().filter(|_| !is_page_overridden) {
            return self.matching_in_column(column, events, blocks);
        }
        let event = EventRef::placeholder(context.page);
        let value_ref = field.value_ref(context.visit, &event, blocks);
        let is_met = self
            .cache
            .get_or_insert_with(value_ref, || self.condition.matches(value_ref, blocks));
        events.keep_if(is_met)
    }

    /// Returns the events whose own value in the field's column matches.
    #[inline]
    fn matching_in_column(
        &mut self,
        column: EventColumn,
        events: EventSet,
        blocks: &[Arc<VisitBlock>],
    ) -> EventSet {
        self.bitmaps.matching(events, || {
            let block = events.block;
            let found = blocks.get(block as usize).map(|found| {
                found.match_bitmap(column, |number| {
                    let id = decode_id(number);
                    self.condition.matches(ValueRef { block, id }, blocks)
                })
            });
            found.unwrap_or_default()
        })
    }
}

impl ValueCondition<'_> {
    fn matches(&self, value_ref: ValueRef, blocks: &[Arc<VisitBlock>]) -> bool {
        let Self {
            field,
            matcher,
            is_cancelled,
        } = self;
        if matcher.is_slow && is_cancelled() {
            return false;
        }
        let Some(values) = value_ref.values(blocks) else {
            return false;
        };
        let matches = |id| matches!(field.value(values, id), FieldValue::Text(text) if matcher.matches(&text));
        match field {
            Field::Item(_) | Field::WholeItem => {
                let details = values.details(value_ref.id);
                details.is_some_and(|details| details.values_of(HitKind::ITEM).any(matches))
            }
            // The most common tests skip the general lookup.
            Field::Dimension(Dimension::Page | Dimension::EventName)
                if value_ref.id != REMAINDER =>
            {
                matcher.matches(values.text(value_ref.id))
            }
            _ => matches(value_ref.id),
        }
    }
}
