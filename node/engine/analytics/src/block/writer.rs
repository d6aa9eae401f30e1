//! Builds blocks from visits that are not stored by column: those in memory and those in version 1 rows.

use std::sync::OnceLock;

use super::{
    values::BlockValues,
    visit_block::{BlockSegment, NO_ORIGIN, VisitBlock},
};
use crate::{
    NO_VALUE, Values,
    rows::{
        columns::{PackedColumn, elapsed_ms},
        event_columns::EventsWriter,
    },
    visit::{segment::VisitSegment, sums::SegmentSums},
};

/// Collects the segments of one hour. They are scattered in memory, so each is read only once.
#[derive(Default)]
pub(super) struct BlockWriter<'a> {
    segments: Vec<BlockSegment>,
    events: EventsWriter,
    run_span: Option<(i64, i64)>,
    /// For each segment that does not list all of its events: its index, its sums, and whether it predates event lists.
    sums: Vec<(u32, &'a SegmentSums, bool)>,
}

impl<'a> BlockWriter<'a> {
    /// Creates a writer with capacity for this many single-event segments.
    pub(super) fn with_capacity(segments: usize) -> Self {
        Self {
            segments: Vec::with_capacity(segments),
            events: EventsWriter::with_capacity(segments),
            ..Self::default()
        }
    }

    /// Adds a segment, given the visitor of its run and the times of the run's first and last event.
    pub(super) fn push(&mut self, visitor: u64, run: (i64, i64), segment: &'a VisitSegment) {
        let run_span = self.run_span.unwrap_or(run);
        self.run_span = Some((run_span.0.min(run.0), run_span.1.max(run.1)));
        if let Some(sums) = &segment.sums {
            let number = self.segments.len() as u32;
            self.sums.push((number, sums, segment.list.is_unlisted()));
        }
        let from = self.segments.last().map_or(0, |last| last.events.1);
        let since = |time_ms: i64| elapsed_ms(segment.hour.0, time_ms) as u32;
        let origin = segment.origin;
        self.segments.push(BlockSegment {
            hour: segment.hour,
            visitor,
            run,
            first: since(segment.first.time_ms),
            last: since(segment.last_ms),
            origin: origin.map_or(NO_ORIGIN, |origin| since(origin.time_ms)),
            client: origin.map_or(NO_VALUE, |origin| origin.client),
            geo: origin.map_or(NO_VALUE, |origin| origin.geo),
            acquisition: origin.map_or(NO_VALUE, |origin| origin.acquisition()),
            events: (from, from + segment.list.len() as u32),
            attendance: origin
                .map(|origin| origin.provenance.attendance)
                .unwrap_or_default(),
            knows: origin.map_or([false; 3], |origin| origin.knows()),
        });
        self.events.push(segment);
    }

    /// Builds the block. `values` is the dictionary of the segments.
    pub(super) fn finish(self, values: &Values) -> VisitBlock {
        let last = self.segments.last();
        let events = last.map_or(0, |last| last.positions().end);
        let columns = self.events.finish().map(|column| {
            let column = PackedColumn::read(&column.into(), events);
            OnceLock::from(column.expect("the column was written with this length"))
        });
        let mut block = VisitBlock {
            hour: last.map(|last| last.hour).unwrap_or_default(),
            run_span: self.run_span.unwrap_or((i64::MAX, i64::MIN)),
            events,
            values: OnceLock::from(BlockValues::InMemory(values.clone())),
            segments: OnceLock::from(self.segments),
            columns,
            ..VisitBlock::default()
        };
        block.unlisted = OnceLock::from(block.unlisted_events(self.sums.into_iter()));
        block
    }
}
