//! Counts a [batch](super::batch) for a report whose groups follow from one column, such as the pages or the items.
//!
//! Counting a visit alone looks up the rows of each event. Here the rows of all values are found first, in the order of the
//! block's dictionary.

use ringtail_analytics::block::{ENGAGEMENT, EventColumn, PAGEVIEW, PackedColumn};

use super::ScanFold;
use crate::{
    event_set::EventSet,
    groups::single_group,
    refs::{EventRef, ValueRef, VisitRef},
    whole_visits::SegmentRef,
};

/// Marks a value that no counted event has.
const UNUSED: u32 = u32::MAX;
/// The number of visits, values or events between two calls that let a large scan pause.
const STEPS_PER_POLL: usize = 1_024;

/// An event that matches the filter and is not an engagement event.
#[derive(Clone, Copy)]
struct CountedEvent {
    /// The stored number in the column.
    value: u32,
    /// The index of the visit in the batch.
    visit: u32,
    is_pageview: bool,
}

/// The rows in which the events with each value count.
struct ValueRows {
    rows: Vec<u32>,
    /// The position in `rows` at which those of each value begin, followed by the length of `rows`.
    starts: Vec<u32>,
}

impl ValueRows {
    #[inline]
    fn of(&self, value: u32) -> &[u32] {
        match self.starts.get(value as usize..) {
            Some([start, end, ..]) => self
                .rows
                .get(*start as usize..*end as usize)
                .unwrap_or_default(),
            _ => &[],
        }
    }
}

impl ScanFold<'_> {
    /// Counts ordinary visits that match the visit-level conditions. Without `tests_events`, all their events must match too.
    pub(super) fn count_by_column(
        &mut self,
        visits: &[SegmentRef<'_>],
        column: EventColumn,
        tests_events: bool,
    ) {
        let Some(&SegmentRef {
            block_index, block, ..
        }) = visits.first()
        else {
            return;
        };
        let column = block
            .column(column)
            .expect("the prefilter has decompressed the column");
        let matching = Vec::from_iter(EventSet::for_range(block_index, 0..block.events).map(
            |events| {
                if tests_events {
                    self.event_filter.matching_without_visit(
                        events,
                        ValueRef::NONE,
                        self.blocks,
                        &mut self.goals,
                    )
                } else {
                    events
                }
            },
        ));
        let (mut rest, mut event_positions) = (visits, vec![UNUSED; column.largest() as usize + 1]);
        while let Some(first) = rest.first() {
            let bucket = self.tallies.rows.bucket(first.time_ms(0));
            let end = rest
                .iter()
                .position(|it| self.tallies.rows.bucket(it.time_ms(0)) != bucket);
            let (own, later) = rest.split_at(end.unwrap_or(rest.len()));
            rest = later;
            let Some(bucket) = bucket else {
                continue;
            };
            let (visitors, events) = counted_events(
                own,
                column,
                &matching,
                &mut event_positions,
                self.is_cancelled,
            );
            let rows = self.rows_of_values(block_index, bucket, &event_positions);
            self.tallies.rows.count_in_rows(
                &visitors,
                polling(&events, self.is_cancelled)
                    .map(|it| (it.visit, rows.of(it.value), it.is_pageview)),
            );
        }
        let has_samples = |column| block.column(column).is_some_and(|it| it.largest() > 0);
        if self.engagement.is_some()
            && (has_samples(EventColumn::Engaged) || has_samples(EventColumn::Scroll))
        {
            for segments in polling(visits, self.is_cancelled).map(std::slice::from_ref) {
                if let Some(visit) = VisitRef::from_segments(segments) {
                    self.find_passing(&visit, segments, true);
                    self.count_engagement(&visit, segments, None);
                }
            }
        }
    }

    /// Finds or creates the rows of the values that are in use, given the position of an event with each value.
    fn rows_of_values(&mut self, block: u32, bucket: u32, event_positions: &[u32]) -> ValueRows {
        let (groups, visit) = (
            &mut self.tallies.groups,
            VisitRef::with_attribute(ValueRef::NONE),
        );
        let has_one_group = groups.column(block, self.blocks).is_some();
        let (mut rows, mut starts) = (Vec::new(), Vec::with_capacity(event_positions.len() + 1));
        starts.push(0);
        for (value, &position) in (0..).zip(polling(event_positions, self.is_cancelled)) {
            if position != UNUSED {
                let own = if has_one_group {
                    single_group(groups.for_value(block, value, self.blocks))
                } else {
                    groups.for_event(
                        &visit,
                        &EventRef::at(block, position as usize),
                        &mut self.goals,
                        self.blocks,
                    )
                };
                rows.extend_from_slice(&own);
            }
            starts.push(rows.len() as u32);
        }
        // At this point, `rows` contains group ids. Replacing them with row indexes in a separate loop lets the memory loads overlap.
        for group in &mut rows {
            *group = self.tallies.rows.index_of(bucket, *group);
        }
        ValueRows { rows, starts }
    }
}

/// Iterates over all items, and regularly calls `is_cancelled`. The pass acts on a cancellation after the batch.
fn polling<'a, T>(items: &'a [T], is_cancelled: &dyn Fn() -> bool) -> impl Iterator<Item = &'a T> {
    items.iter().zip(1_usize..).map(move |(item, count)| {
        if count.is_multiple_of(STEPS_PER_POLL) {
            is_cancelled();
        }
        item
    })
}

/// Returns the visitors and the counted events of some visits. For each value, it sets `event_positions` to the position of such an event or to [`UNUSED`].
fn counted_events(
    visits: &[SegmentRef<'_>],
    column: &PackedColumn,
    matching: &[EventSet],
    event_positions: &mut [u32],
    is_cancelled: &dyn Fn() -> bool,
) -> (Vec<u64>, Vec<CountedEvent>) {
    event_positions.fill(UNUSED);
    let mut visitors = Vec::with_capacity(visits.len());
    let mut events = Vec::with_capacity(visits.iter().map(|it| it.segment.positions().len()).sum());
    for (visit, SegmentRef { block, segment, .. }) in (0..).zip(polling(visits, is_cancelled)) {
        visitors.push(segment.visitor);
        let values = segment.positions().zip(column.numbers(segment.positions()));
        for ((position, value), &kind) in values.zip(block.kinds(segment)) {
            if kind != ENGAGEMENT
                && matching
                    .get(position / u64::BITS as usize)
                    .is_some_and(|it| it.contains(position))
                && let Some(event_position) = event_positions.get_mut(value as usize)
            {
                *event_position = position as u32;
                events.push(CountedEvent {
                    value,
                    visit,
                    is_pageview: kind == PAGEVIEW,
                });
            }
        }
    }
    (visitors, events)
}
