//! Finds the events that match the steps of a funnel, 64 events at a time.

use std::ops::Range;

use ringtail_analytics::block::{ENGAGEMENT, EventColumn, PAGEVIEW, PASSIVE, PackedColumn};

use super::{
    super::{
        matcher::EventMatcher,
        visit::{Visit, VisitEvent},
        window::Window,
    },
    FUNNEL_STEPS_MAX,
};
use crate::{Filter, whole_visits::SegmentRef};

/// The maximum number of events in [`StepMasks`].
pub(super) const CHUNK_EVENTS: usize = u64::BITS as usize;

/// Sets of consecutive events of a visit, with the first event in the lowest bit.
#[derive(Clone, Copy, Default)]
pub(super) struct StepMasks {
    /// The events that match each step.
    pub(super) steps: [u64; FUNNEL_STEPS_MAX],
    /// All events except engagement events.
    pub(super) all: u64,
}

/// Matches the events of a window's visits.
pub(super) struct StepMatcher<'a> {
    matchers: Vec<EventMatcher<'a>>,
    /// Whether all steps depend only on the event, so that they can be evaluated for a whole block.
    is_by_event: bool,
    /// The block that is being read. Visits within one hour come block by block.
    current: Option<BlockSteps>,
}

struct BlockSteps {
    index: u32,
    /// The masks of each 64 events, with the events that have the same time as their predecessor. One more entry follows.
    words: Vec<(StepMasks, u64)>,
    /// The wrapping sum of the time column up to each event.
    elapsed_ms: Vec<u32>,
}

/// The events of a visit whose stored order is their true order. They include engagement events.
pub(super) struct StoredEvents<'a> {
    elapsed_ms: &'a [u32],
    /// The sum of the time column before the first event.
    base_ms: u32,
    kinds: &'a [u8],
    segment: &'a SegmentRef<'a>,
}

impl<'a> StepMatcher<'a> {
    pub(super) fn new(window: &mut Window<'a>, steps: &[Filter]) -> Self {
        Self {
            matchers: steps
                .iter()
                .map(|filter| EventMatcher::new(window, filter))
                .collect(),
            is_by_event: steps.iter().all(Filter::tests_only_events),
            current: None,
        }
    }

    /// Sets the masks of a visit and returns its events without listing them. This works for most visits: those that are short,
    /// lie within one hour of the period and have no ties.
    #[inline]
    pub(super) fn match_stored<'v>(
        &'v mut self,
        visit: &'v Visit<'_, '_>,
        period: &Range<i64>,
        masks: &mut StepMasks,
    ) -> Option<StoredEvents<'v>> {
        let [segment] = visit.segments else {
            return None;
        };
        let positions = segment.segment.positions();
        let is_in_period = period.start <= visit.key.start_ms && visit.end_ms() < period.end;
        if !self.is_by_event
            || !is_in_period
            || !segment.segment.has_whole_run()
            || positions.len() >= CHUNK_EVENTS
        {
            return None;
        }
        if self
            .current
            .as_ref()
            .is_none_or(|block| block.index != segment.block_index)
        {
            self.current = Some(BlockSteps::new(&mut self.matchers, visit, segment));
        }
        let block = self.current.as_ref()?;
        let [(low, low_ties), (high, high_ties)] = block
            .words
            .get(positions.start / CHUNK_EVENTS..)?
            .first_chunk()?;
        let (shift, own) = (positions.start % CHUNK_EVENTS, (1 << positions.len()) - 1);
        let extract = |low: u64, high: u64| {
            ((u128::from(high) << CHUNK_EVENTS | u128::from(low)) >> shift) as u64 & own
        };
        if extract(*low_ties, *high_ties) > 1 {
            return None;
        }
        masks.all = extract(low.all, high.all);
        for ((mask, low), high) in masks
            .steps
            .iter_mut()
            .zip(&low.steps)
            .zip(&high.steps)
            .take(self.matchers.len())
        {
            *mask = extract(*low, *high);
        }
        Some(StoredEvents {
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

    /// Returns the masks of each chunk of a visit's listed events.
    pub(super) fn match_listed(
        &mut self,
        visit: &Visit<'_, '_>,
        events: &[VisitEvent],
        chunks: &mut Vec<StepMasks>,
    ) {
        chunks.clear();
        chunks.extend(events.chunks(CHUNK_EVENTS).map(|events| StepMasks {
            all: u64::MAX >> (CHUNK_EVENTS - events.len()),
            ..StepMasks::default()
        }));
        for (step, matcher) in self.matchers.iter_mut().enumerate() {
            if matcher.search(visit) {
                for (mask, events) in chunks
                    .iter_mut()
                    .filter_map(|masks| masks.steps.get_mut(step))
                    .zip(events.chunks(CHUNK_EVENTS))
                {
                    *mask = events.iter().rfold(0, |mask, event| {
                        mask << 1 | u64::from(matcher.matches(event))
                    });
                }
            }
        }
    }
}

impl BlockSteps {
    #[inline(never)]
    fn new(
        matchers: &mut [EventMatcher<'_>],
        visit: &Visit<'_, '_>,
        segment: &SegmentRef<'_>,
    ) -> Self {
        let block = segment.block;
        let bitmap = |column, number| {
            block
                .column(column)
                .map_or_else(Vec::new, |column| column.bitmap_of(number))
        };
        let words = bitmap(EventColumn::Kind, ENGAGEMENT.into())
            .into_iter()
            .zip(bitmap(EventColumn::Time, 0))
            .chain([(0, 0)]);
        let mut words: Vec<_> = words
            .map(|(engagement, ties)| {
                (
                    StepMasks {
                        all: !engagement,
                        ..StepMasks::default()
                    },
                    ties,
                )
            })
            .collect();
        for (step, matcher) in matchers.iter_mut().enumerate() {
            for ((masks, _), matching) in words.iter_mut().zip(matcher.block_bitmap(visit, segment))
            {
                if let Some(mask) = masks.steps.get_mut(step) {
                    *mask = matching & masks.all;
                }
            }
        }
        let mut elapsed_ms = block
            .column(EventColumn::Time)
            .map_or_else(Vec::new, PackedColumn::to_vec);
        let mut sum_ms = 0_u32;
        for step_ms in &mut elapsed_ms {
            sum_ms = sum_ms.wrapping_add(*step_ms);
            *step_ms = sum_ms;
        }
        Self {
            index: segment.block_index,
            words,
            elapsed_ms,
        }
    }
}

impl StoredEvents<'_> {
    pub(super) const fn len(&self) -> usize {
        self.kinds.len()
    }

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
            is_passive: kind == PASSIVE,
        })
    }
}
