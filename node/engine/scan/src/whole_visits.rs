//! Assembly of segments from many blocks into whole visits, visitor by visitor.

use std::sync::Arc;

use ringtail_analytics::{
    HOUR_MS, ValueId,
    block::{BlockSegment, Details, UnlistedEvents, VISIT_HOURS_MAX, VisitBlock},
};
use smallvec::SmallVec;

use crate::{
    event_set::{EventSet, MatchBitmaps},
    query::ScanError,
    refs::ValueRef,
};

pub(crate) const VISIT_MS_MAX: i64 = VISIT_HOURS_MAX * HOUR_MS;

/// The location of a segment, preceded by the fields that sort the segments of a visit together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SegmentLocation {
    pub(crate) visitor: u64,
    run_first_ms: i64,
    hour_ms: i64,
    pub(crate) block: u32,
    pub(crate) segment: u32,
}

impl SegmentLocation {
    /// Creates the location of the segment at index `number` of a block.
    pub(crate) const fn new(segment: &BlockSegment, block: usize, number: u32) -> Self {
        Self {
            visitor: segment.visitor,
            run_first_ms: segment.run.0,
            hour_ms: segment.hour.0,
            block: block as u32,
            segment: number,
        }
    }
}

/// A visit segment together with its block.
#[derive(Clone, Copy)]
pub(crate) struct SegmentRef<'a> {
    /// The index of the block.
    pub(crate) block_index: u32,
    pub(crate) block: &'a VisitBlock,
    pub(crate) segment: &'a BlockSegment,
    /// The index of the segment in the block.
    pub(crate) number: u32,
}

impl<'a> SegmentRef<'a> {
    /// Returns the segment at index `number` of a block.
    pub(crate) fn new(block_index: u32, block: &'a VisitBlock, number: u32) -> Option<Self> {
        let segment = block.segments().get(number as usize)?;
        Some(Self {
            block_index,
            block,
            segment,
            number,
        })
    }

    /// Returns the segment's listed events, in order.
    pub(crate) fn events(&self) -> impl Iterator<Item = EventSet> {
        EventSet::for_range(self.block_index, self.segment.positions())
    }

    /// Returns whether the details of a listed event satisfy a predicate, whose results `bitmaps` caches.
    #[inline]
    pub(crate) fn has_details(
        &self,
        bitmaps: &mut MatchBitmaps,
        predicate: fn(&Details) -> bool,
    ) -> bool {
        self.events().any(|events| {
            !bitmaps
                .matching(events, || self.block.details_bitmap(predicate))
                .is_empty()
        })
    }

    /// Returns the segment's unlisted events.
    pub(crate) fn unlisted(&self) -> Option<&'a UnlistedEvents> {
        self.block.unlisted(self.number)
    }

    /// Converts an offset within the segment's hour to a Unix time.
    pub(crate) fn time_ms(&self, offset_ms: u32) -> i64 {
        self.segment.hour.0 + i64::from(offset_ms)
    }

    /// Returns a reference to a value in the block's dictionary.
    pub(crate) const fn value_at(&self, id: ValueId) -> ValueRef {
        ValueRef {
            block: self.block_index,
            id,
        }
    }
}

/// Splits a visitor's ordered segments into visits, by the same rule as the site's state.
pub(crate) fn for_each_visit<'a>(
    blocks: &'a [Arc<VisitBlock>],
    locations: &[SegmentLocation],
    mut each: impl FnMut(&[SegmentRef<'a>]) -> Result<(), ScanError>,
) -> Result<(), ScanError> {
    let mut visit: SmallVec<[SegmentRef<'a>; 4]> = SmallVec::new();
    // The first segment of the current visit, and the time at which the visit must end.
    let mut first: Option<(&SegmentLocation, i64)> = None;
    for location in locations {
        let Some(block) = blocks.get(location.block as usize) else {
            continue;
        };
        let Some(segment) = SegmentRef::new(location.block, block, location.segment) else {
            continue;
        };
        let is_same_run =
            first.is_some_and(|(first, _)| first.run_first_ms == location.run_first_ms);
        let continues = is_same_run && first.is_some_and(|(_, end_ms)| location.hour_ms < end_ms);
        if !continues {
            if !visit.is_empty() {
                each(&visit)?;
            }
            visit.clear();
            first = Some((location, end_of_visit(location, is_same_run)));
        }
        visit.push(segment);
    }
    if visit.is_empty() {
        Ok(())
    } else {
        each(&visit)
    }
}

/// Returns the time at which a visit must end, [`VISIT_HOURS_MAX`] hours after its first hour starts. If the start of
/// the run was not loaded, its visits are assumed to follow each other without a gap.
fn end_of_visit(first: &SegmentLocation, is_next_in_run: bool) -> i64 {
    let since_run_ms = first.hour_ms - first.run_first_ms;
    let elapsed_ms = if is_next_in_run || since_run_ms < 0 {
        0
    } else {
        // The run's first hour starts up to an hour before its first event.
        (since_run_ms + HOUR_MS - 1) / HOUR_MS * HOUR_MS % VISIT_MS_MAX
    };
    first.hour_ms - elapsed_ms + VISIT_MS_MAX
}
