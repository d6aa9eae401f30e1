//! A prefilter that evaluates a filter over all segments of a block at once, before visits are assembled.
//!
//! If an event of a visit matches, at least one segment of that visit is not [`SegmentMatch::No`]. For a visit with
//! several segments, this is the only guarantee.

use std::sync::Arc;

use ringtail_analytics::block::{BlockSegment, VisitBlock};

use super::{FilterEvaluator, FilterNode, ValueTest};
use crate::{event_set::EventSet, goals::GoalMatcher, refs::ValueRef};

/// Whether the events of a segment match the filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SegmentMatch {
    No,
    Maybe,
    /// All events match because of the visit's attributes, regardless of their pages.
    Yes,
}

/// The prefilter's result for a block. The variant depends only on the filter.
pub(crate) enum PrefilterResult {
    Uniform(SegmentMatch),
    BySegment(Vec<SegmentMatch>),
}

impl PrefilterResult {
    /// Combines two results with a logical AND.
    pub(crate) fn and(self, other: Self, segments: &[BlockSegment]) -> Self {
        match (self, other) {
            (Self::BySegment(mut first), Self::BySegment(second)) => {
                // Two segments of a longer visit can each meet one of the conditions, so only the first result is used
                // for them.
                for ((first, second), segment) in first.iter_mut().zip(second).zip(segments) {
                    if segment.has_whole_run() {
                        *first = second.min(*first);
                    }
                }
                Self::BySegment(first)
            }
            (first, second) => first.combine(second, SegmentMatch::min),
        }
    }

    fn combine(
        self,
        other: Self,
        both: impl Fn(SegmentMatch, SegmentMatch) -> SegmentMatch,
    ) -> Self {
        match (self, other) {
            (Self::Uniform(one), Self::Uniform(other)) => Self::Uniform(both(one, other)),
            (Self::BySegment(all), Self::Uniform(other))
            | (Self::Uniform(other), Self::BySegment(all)) => {
                Self::BySegment(all.into_iter().map(|one| both(one, other)).collect())
            }
            (Self::BySegment(all), Self::BySegment(others)) => {
                let pairs = all.into_iter().zip(others);
                Self::BySegment(pairs.map(|(one, other)| both(one, other)).collect())
            }
        }
    }
}

const UNKNOWN: PrefilterResult = PrefilterResult::Uniform(SegmentMatch::Maybe);

struct Prefilter<'a, 't> {
    block: u32,
    blocks: &'a [Arc<VisitBlock>],
    segments: &'a [BlockSegment],
    tests: &'a mut [ValueTest<'t>],
    goals: &'a mut GoalMatcher,
}

impl FilterEvaluator<'_> {
    /// Runs the prefilter on a decompressed block.
    pub(crate) fn prefilter(
        &mut self,
        block: usize,
        blocks: &[Arc<VisitBlock>],
        goals: &mut GoalMatcher,
    ) -> PrefilterResult {
        let mut prefilter = Prefilter {
            block: block as u32,
            blocks,
            segments: blocks.get(block).map_or(&[], |block| block.segments()),
            tests: &mut self.tests,
            goals,
        };
        prefilter.evaluate_node(&self.root, true)
    }
}

impl Prefilter<'_, '_> {
    /// Finds the segments where a node can evaluate to `expected`.
    fn evaluate_node(&mut self, node: &FilterNode, expected: bool) -> PrefilterResult {
        let (block, blocks, segments) = (self.block, self.blocks, self.segments);
        match (node, expected) {
            (FilterNode::All(nodes), true) | (FilterNode::Any(nodes), false) => {
                let each = nodes.iter().map(|node| self.evaluate_node(node, expected));
                each.fold(PrefilterResult::Uniform(SegmentMatch::Yes), |all, one| {
                    all.and(one, segments)
                })
            }
            (FilterNode::Any(nodes), true) | (FilterNode::All(nodes), false) => {
                let each = nodes.iter().map(|node| self.evaluate_node(node, expected));
                each.fold(PrefilterResult::Uniform(SegmentMatch::No), |any, one| {
                    any.combine(one, SegmentMatch::max)
                })
            }
            (FilterNode::Not(node), _) => self.evaluate_node(node, !expected),
            (FilterNode::HasDone(_, node), true) => {
                self.evaluate_node(node, true).and(UNKNOWN, segments)
            }
            (FilterNode::HasDone(..) | FilterNode::Goals(_), false) => UNKNOWN,
            (FilterNode::Goals(goals), true) => {
                let each = goals.iter().map(|goal| {
                    segments_with_match(segments, block, |events| {
                        self.goals.matching(*goal, events, blocks)
                    })
                });
                each.fold(PrefilterResult::Uniform(SegmentMatch::No), |any, one| {
                    any.combine(one, SegmentMatch::max)
                })
            }
            (FilterNode::Value(test), _) => self.evaluate_test(*test, expected).unwrap_or(UNKNOWN),
        }
    }

    fn evaluate_test(&mut self, test: usize, expected: bool) -> Option<PrefilterResult> {
        let (block, blocks) = (self.block, self.blocks);
        let test = self.tests.get_mut(test)?;
        if let Some(column) = test.condition.field.column() {
            let matching = |events| test.matching_in_column(column, events, blocks);
            // Nearly every visit has an event with another value, so a negated test would exclude little.
            return expected.then(|| segments_with_match(self.segments, block, matching));
        }
        let attribute = test.condition.field.attribute()?;
        let each = self.segments.iter().map(|segment| {
            let value_ref = ValueRef {
                block,
                id: attribute.of(segment),
            };
            let decide = || test.condition.matches(value_ref, blocks);
            if test.cache.get_or_insert_with(value_ref, decide) == expected {
                SegmentMatch::Yes
            } else {
                SegmentMatch::No
            }
        });
        Some(PrefilterResult::BySegment(each.collect()))
    }
}

/// Finds the segments that have a matching event. The events of a segment are consecutive in the block.
fn segments_with_match(
    segments: &[BlockSegment],
    block: u32,
    expected: impl FnMut(EventSet) -> EventSet,
) -> PrefilterResult {
    let all = 0..segments.last().map_or(0, |last| last.positions().end);
    let mut expected = EventSet::for_range(block, all)
        .map(expected)
        .flat_map(EventSet::positions);
    let mut next = expected.next();
    let each = segments.iter().map(|segment| {
        let end = segment.positions().end;
        if next.is_none_or(|next| next >= end) {
            return SegmentMatch::No;
        }
        next = expected.find(|position| *position >= end);
        SegmentMatch::Maybe
    });
    PrefilterResult::BySegment(each.collect())
}
