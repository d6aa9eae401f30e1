//! Finds the steps of a funnel that events match. A set of steps has one bit for each step.

use std::ops::Range;

use super::super::{
    matcher::EventMatcher,
    visit::{Visit, VisitEvent},
    window::Window,
};
use crate::{
    Filter,
    rows::event_columns::EventColumn,
    scan::{
        block::{ENGAGEMENT, PAGEVIEW},
        whole_visits::SegmentRef,
    },
};

/// Matches the events of a window's visits.
pub(super) struct StepMatcher<'a> {
    /// The steps that depend only on the event. They are evaluated for a whole block on its first use.
    by_event: Vec<(u16, EventMatcher<'a>)>,
    blocks: Vec<Option<BlockSteps>>,
    /// The steps that must be searched in each visit.
    by_visit: Vec<(u16, EventMatcher<'a>)>,
}

struct BlockSteps {
    /// The steps of each event. Engagement events have none.
    steps: Vec<u16>,
    /// The wrapping sum of the time column up to each event.
    elapsed_ms: Vec<u32>,
    /// The number of events up to each one that have the same time as their predecessor or start a segment.
    ties: Vec<u16>,
}

/// The events of a visit whose stored order is their true order. They include engagement events.
pub(super) struct StoredEvents<'a> {
    pub(super) steps: &'a [u16],
    elapsed_ms: &'a [u32],
    /// The sum of the time column before the first event.
    base_ms: u32,
    kinds: &'a [u8],
    segment: &'a SegmentRef<'a>,
}

impl<'a> StepMatcher<'a> {
    pub(super) fn new(window: &mut Window<'a>, steps: &[Filter]) -> Self {
        let matchers = steps
            .iter()
            .enumerate()
            .map(|(step, filter)| (1 << step, EventMatcher::new(window, filter)));
        let (by_event, by_visit) = matchers.partition(|(_, matcher)| matcher.is_by_event);
        Self {
            by_event,
            blocks: window.visits.blocks.iter().map(|_| None).collect(),
            by_visit,
        }
    }

    /// Prepares the other methods for a visit.
    #[inline]
    pub(super) fn search(&mut self, visit: &Visit<'_, '_>) {
        for segment in visit.segments {
            if let Some(block @ None) = self.blocks.get_mut(segment.block_index as usize) {
                *block = Some(BlockSteps::new(&mut self.by_event, visit, segment));
            }
        }
        for (_, matcher) in &mut self.by_visit {
            matcher.search(visit);
        }
    }

    /// Returns the steps of an event.
    #[inline]
    pub(super) fn steps(&self, event: &VisitEvent) -> u16 {
        let own = self
            .blocks
            .get(event.block as usize)
            .and_then(|block| block.as_ref()?.steps.get(event.position as usize));
        let others = self
            .by_visit
            .iter()
            .filter(|(_, matcher)| matcher.matches(event));
        others.fold(own.copied().unwrap_or_default(), |all, (bit, _)| all | bit)
    }

    /// Returns the events of a visit without listing them, if it lies within one hour of the period and has no ties. That is
    /// true of most visits.
    #[inline]
    pub(super) fn stored_events<'v>(
        &'v self,
        visit: &'v Visit<'_, '_>,
        period: &Range<i64>,
    ) -> Option<StoredEvents<'v>> {
        let ([segment], []) = (visit.segments, self.by_visit.as_slice()) else {
            return None;
        };
        let (block, positions) = (
            self.blocks.get(segment.block_index as usize)?.as_ref()?,
            segment.segment.positions(),
        );
        let ties = block.ties.get(positions.clone())?;
        let is_in_period = period.start <= visit.key.start_ms && visit.end_ms() < period.end;
        (is_in_period && ties.first() == ties.last()).then_some(StoredEvents {
            steps: block.steps.get(positions.clone())?,
            base_ms: block
                .elapsed_ms
                .get(..positions.start)?
                .last()
                .copied()
                .unwrap_or_default(),
            elapsed_ms: block.elapsed_ms.get(positions)?,
            kinds: segment.block.kinds(segment.segment),
            segment,
        })
    }
}

impl BlockSteps {
    #[inline(never)]
    fn new(
        matchers: &mut [(u16, EventMatcher<'_>)],
        visit: &Visit<'_, '_>,
        segment: &SegmentRef<'_>,
    ) -> Self {
        let (block, all) = (segment.block, 0..segment.block.events);
        let mut steps = vec![0; all.len()];
        for (bit, matcher) in matchers {
            matcher.for_each_in_block(visit, segment, |position| {
                if let Some(steps) = steps.get_mut(position) {
                    *steps |= *bit;
                }
            });
        }
        let kinds = block
            .column(EventColumn::Kind)
            .map_or(&[][..], |kinds| kinds.low_bytes(&all));
        for (steps, kind) in steps.iter_mut().zip(kinds) {
            *steps *= u16::from(*kind != ENGAGEMENT);
        }
        let mut elapsed_ms = block
            .column(EventColumn::Time)
            .map_or_else(Vec::new, |times| times.to_vec());
        let (mut sum_ms, mut tied) = (0_u32, 0_u16);
        let ties = elapsed_ms.iter_mut().map(|step_ms| {
            tied = tied.wrapping_add((*step_ms == 0).into());
            sum_ms = sum_ms.wrapping_add(*step_ms);
            *step_ms = sum_ms;
            tied
        });
        Self {
            steps,
            ties: ties.collect(),
            elapsed_ms,
        }
    }
}

impl StoredEvents<'_> {
    /// Returns an event, unless it is an engagement event.
    #[inline]
    pub(super) fn get(&self, index: usize) -> Option<VisitEvent> {
        let kind = *self.kinds.get(index).filter(|kind| **kind != ENGAGEMENT)?;
        let since_first_ms = self.elapsed_ms.get(index)?.wrapping_sub(self.base_ms);
        Some(VisitEvent {
            time_ms: self.segment.time_ms(self.segment.segment.first) + i64::from(since_first_ms),
            block: self.segment.block_index,
            position: self.segment.segment.events.0 + index as u32,
            is_pageview: kind == PAGEVIEW,
        })
    }
}
