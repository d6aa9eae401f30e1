//! The prefilter, which rules out most visits before a scan assembles them.
//!
//! A *run* is a visitor's events without a gap longer than the timeout, and is usually one visit. A *segment* is the part
//! of a run in one hour. A *block* holds the segments of one or more hours, and their events by column.
//!
//! Testing a column of a whole block is much cheaper than collecting each visit from several blocks. The prefilter
//! therefore gives every segment of a block a [`SegmentMatch`]. For `country = DE and page = /cart`:
//!
//! | Segment | `country = DE` | `page = /cart` | Result |
//! |---|---|---|---|
//! | from France, views `/cart` | `No` | `Maybe` | `No`: the scan skips the visit |
//! | from Germany, views `/` | `Yes` | `No` | `No` |
//! | from Germany, views `/` and `/cart` | `Yes` | `Maybe` | `Maybe`: the scan tests each event |
//!
//! This holds for a segment that is a whole run. A visit with several segments takes each attribute from only one of
//! them, so there is a weaker guarantee: if an event of the visit matches, at least one of its segments is not `No`.

use std::sync::Arc;

use ringtail_analytics::block::{BlockSegment, VisitBlock};

use super::{FilterEvaluator, FilterNode, ValueTest};
use crate::{event_set::EventSet, goals::GoalMatcher, refs::ValueRef, site_visits::SiteVisits};

/// Whether the events of a segment match the filter. The order makes `min` a logical AND and `max` a logical OR.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SegmentMatch {
    /// No event matches.
    No,
    /// Some events may match, so each must be tested.
    Maybe,
    /// All events match because of the visit's attributes or history, regardless of their pages.
    Yes,
}

/// The prefilter's result for a block. The variant is the same for all blocks of a query that have visits.
pub(crate) enum PrefilterResult {
    /// The same result for all segments.
    Uniform(SegmentMatch),
    /// One result for each segment of the block, in order.
    BySegment(Vec<SegmentMatch>),
}

impl PrefilterResult {
    /// Returns the result for each segment of the block.
    pub(crate) fn by_segment(self, block: &VisitBlock) -> Vec<SegmentMatch> {
        match self {
            Self::Uniform(passes) => vec![passes; block.segments().len()],
            Self::BySegment(by_segment) => by_segment,
        }
    }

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

/// The result for a condition that only the assembled visit can decide.
const UNKNOWN: PrefilterResult = PrefilterResult::Uniform(SegmentMatch::Maybe);

/// The evaluation of one filter on one block.
struct Prefilter<'a, 't> {
    /// The index of the block in `blocks`.
    block: u32,
    blocks: &'a [Arc<VisitBlock>],
    segments: &'a [BlockSegment],
    /// The history of each segment, if the query has loaded them.
    histories: Option<&'a Vec<ValueRef>>,
    tests: &'a mut [ValueTest<'t>],
    goals: &'a mut GoalMatcher,
}

impl FilterEvaluator<'_> {
    /// Runs the prefilter on a decompressed block.
    pub(crate) fn prefilter(
        &mut self,
        block: usize,
        window: &SiteVisits,
        goals: &mut GoalMatcher,
    ) -> PrefilterResult {
        let blocks = &window.blocks;
        let mut prefilter = Prefilter {
            histories: window.histories.get(block),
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
    /// Finds the segments where a node can evaluate to `outcome`. A `Not` flips the outcome that is searched for, because
    /// the negation of `Maybe` rules nothing out.
    fn evaluate_node(&mut self, node: &FilterNode, outcome: bool) -> PrefilterResult {
        let (block, blocks, segments) = (self.block, self.blocks, self.segments);
        match (node, outcome) {
            (FilterNode::All(nodes), true) | (FilterNode::Any(nodes), false) => {
                let each = nodes.iter().map(|node| self.evaluate_node(node, outcome));
                each.fold(PrefilterResult::Uniform(SegmentMatch::Yes), |all, one| {
                    all.and(one, segments)
                })
            }
            (FilterNode::Any(nodes), true) | (FilterNode::All(nodes), false) => {
                let each = nodes.iter().map(|node| self.evaluate_node(node, outcome));
                each.fold(PrefilterResult::Uniform(SegmentMatch::No), |any, one| {
                    any.combine(one, SegmentMatch::max)
                })
            }
            (FilterNode::Not(node), _) => self.evaluate_node(node, !outcome),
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
            (FilterNode::Value(test), _) => self.evaluate_test(*test, outcome).unwrap_or(UNKNOWN),
        }
    }

    /// Tests a field of events or of segments. Returns `None` if that needs the assembled visit or would exclude little.
    fn evaluate_test(&mut self, test: usize, outcome: bool) -> Option<PrefilterResult> {
        let (block, blocks) = (self.block, self.blocks);
        let test = self.tests.get_mut(test)?;
        if let Some(column) = test.condition.field.column() {
            let matching = |events| test.matching_in_column(column, events, blocks);
            // Nearly every visit has an event with another value, so a negated test would exclude little.
            return outcome.then(|| segments_with_match(self.segments, block, matching));
        }
        let decide = |value_ref| {
            let matches = || test.condition.matches(value_ref, blocks);
            if test.cache.get_or_insert_with(value_ref, matches) == outcome {
                SegmentMatch::Yes
            } else {
                SegmentMatch::No
            }
        };
        Some(PrefilterResult::BySegment(
            if test.condition.field.is_history_field() {
                self.histories?.iter().copied().map(decide).collect()
            } else {
                let attribute = test.condition.field.attribute()?;
                self.segments
                    .iter()
                    .map(|it| ValueRef {
                        block,
                        id: attribute.of(it),
                    })
                    .map(decide)
                    .collect()
            },
        ))
    }
}

/// Finds the segments that have a matching event. The events of a segment are consecutive in the block. A match in a gap
/// between segments makes the next one a candidate, which only costs time.
fn segments_with_match(
    segments: &[BlockSegment],
    block: u32,
    keep_matching: impl FnMut(EventSet) -> EventSet,
) -> PrefilterResult {
    let all_events = 0..segments.last().map_or(0, |last| last.positions().end);
    let mut matching_positions = EventSet::for_range(block, all_events)
        .map(keep_matching)
        .flat_map(EventSet::positions);
    let mut next_match = matching_positions.next();
    let each = segments.iter().map(|segment| {
        let end = segment.positions().end;
        if next_match.is_none_or(|next_match| next_match >= end) {
            return SegmentMatch::No;
        }
        next_match = matching_positions.find(|position| *position >= end);
        SegmentMatch::Maybe
    });
    PrefilterResult::BySegment(each.collect())
}
