//! Evaluation of a filter on one visit at a time.

use ringtail_analytics::block::ENGAGEMENT;

use super::{
    visit::{Visit, VisitEvent},
    window::Window,
};
use crate::{
    Filter,
    evaluator::{FilterContext, FilterEvaluator},
    event_set::EventSet,
    goals::GoalMatcher,
    whole_visits::SegmentRef,
};

/// Finds the events of a visit that match a filter.
pub(super) struct EventMatcher<'a> {
    evaluator: FilterEvaluator<'a>,
    goals: GoalMatcher,
    matches_all: bool,
    /// The matching events of the last visit.
    found: Vec<EventSet>,
}

impl<'a> EventMatcher<'a> {
    pub(super) fn new(window: &mut Window<'a>, filter: &Filter) -> Self {
        window.require_filter(filter);
        let goals = window.goal_matcher();
        Self {
            evaluator: FilterEvaluator::new(
                &filter.with_combined_items(),
                &goals,
                window.analyzer.source.scan.is_cancelled,
            ),
            goals,
            matches_all: filter.is_everything(),

            found: Vec::new(),
        }
    }

    /// Creates the matcher for the filter that selects the visits of the analysis.
    pub(super) fn for_scope(window: &mut Window<'a>) -> Self {
        let analyzer = window.analyzer;
        Self::new(window, &analyzer.source.filter)
    }

    /// Searches a visit. Returns whether an event other than an engagement event matches.
    #[inline]
    pub(super) fn search(&mut self, visit: &Visit<'_, '_>) -> bool {
        self.matches_all || self.find_events(visit)
    }

    fn find_events(&mut self, visit: &Visit<'_, '_>) -> bool {
        self.found.clear();
        self.evaluator.begin_visit();
        let mut context = context(visit, &mut self.goals);
        for segment in visit.segments {
            for events in segment.events() {
                let events = self.evaluator.matching(events, &mut context);
                if events
                    .positions()
                    .any(|position| segment.block.kind(position) != ENGAGEMENT)
                {
                    self.found.push(events);
                }
            }
        }
        !self.found.is_empty()
    }

    /// Returns the bitmap of the matching events in a segment's whole block, including engagement events. The filter must
    /// [test only events](Filter::tests_only_events).
    pub(super) fn block_bitmap(
        &mut self,
        visit: &Visit<'_, '_>,
        segment: &SegmentRef<'_>,
    ) -> Vec<u64> {
        let mut context = context(visit, &mut self.goals);
        let words = EventSet::for_range(segment.block_index, 0..segment.block.events);
        words
            .map(|events| self.evaluator.matching(events, &mut context).bits)
            .collect()
    }

    /// Returns whether an event of the last searched visit matches.
    #[inline]
    pub(super) fn matches(&self, event: &VisitEvent) -> bool {
        self.matches_all
            || self
                .found
                .iter()
                .any(|events| events.has_event(event.block, event.position as usize))
    }
}

fn context<'a>(visit: &'a Visit<'_, '_>, goals: &'a mut GoalMatcher) -> FilterContext<'a> {
    FilterContext {
        blocks: visit.blocks(),
        visit: &visit.attributes,
        segments: visit.segments,
        page: None,
        goals,
    }
}
