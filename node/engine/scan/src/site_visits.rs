//! Loading of the visits that a query needs, from memory and from the stored hours around its range.

use std::{mem::replace, ops::Range, sync::Arc};

use ringtail_analytics::{
    DAY_MS, HOUR_MS, RowError, SiteView, StateError,
    block::{BlockSegment, HotBlocks, IdMap, VISIT_HOURS_MAX, VisitBlock},
};
use ringtail_proto::{HourStart, RowReader, SiteRow, UnixMillis};
use smallvec::SmallVec;

use crate::{
    RevenueConverter,
    people::People,
    stored_hours::{BlockLoader, ReadHours, StoredHoursKey},
};

/// Stored hours of roughly the last day are not joined, because late events and ongoing visits still cause them to be
/// rewritten.
const STABLE_AFTER_MS: i64 = 6 * HOUR_MS;

/// All visits with an event in a range, including their segments outside the range.
#[derive(Clone, Debug, Default)]
pub struct SiteVisits {
    /// The in-memory blocks come first.
    pub(crate) blocks: Vec<Arc<VisitBlock>>,
    in_memory: usize,
    pub(crate) people: Option<Arc<People>>,
    /// If this is set, scans sum revenue in the reporting currency.
    pub converter: Option<Arc<RevenueConverter>>,
    /// By visitor id, the time spans of the in-memory runs that extend into stored hours. The stored rows of these runs
    /// are out of date.
    spans_in_memory: IdMap<u64, SmallVec<[(i64, i64); 1]>>,
}

/// A share of a scan's work. Each shard has its own visitors, and shards can run concurrently.
#[derive(Clone, Copy, Debug)]
pub struct Shard {
    /// The index of the shard, starting at 0.
    pub index: usize,
    /// The total number of shards.
    pub count: usize,
}

impl Shard {
    /// A single shard that covers all the work.
    pub const WHOLE: Self = Self { index: 0, count: 1 };

    /// Returns all `count` shards.
    pub fn all(count: usize) -> impl Iterator<Item = Self> {
        (0..count).map(move |index| Self { index, count })
    }

    /// Returns this shard's range out of `all` items.
    pub(crate) const fn range_of(self, all: usize) -> Range<usize> {
        all * self.index / self.count..all * (self.index + 1) / self.count
    }
}

impl SiteVisits {
    /// Loads the visits of a range. Returns `None` if they need more than `bytes_max` of memory.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn load(
        view: &SiteView,
        (from, to): (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
        hour_reader: &dyn ReadHours,
        bytes_max: usize,
    ) -> Result<Option<Self>, StateError> {
        let hot_from = view.hot_from();
        let HotBlocks {
            blocks,
            spans_reaching_store,
        } = view.hot_blocks(from, to);
        let blocks: Vec<Arc<VisitBlock>> = blocks.into_iter().map(Arc::new).collect();
        let mut visits = Self {
            in_memory: blocks.len(),
            spans_in_memory: spans_reaching_store,
            ..Self::default()
        };
        let bytes: usize = blocks.iter().map(|block| block.memory_bytes()).sum();
        let mut loader = BlockLoader {
            bytes_left: bytes_max.checked_sub(bytes),
            rows,
            hour_reader,
            blocks,
        };
        let zone = view.zone();
        let (first, end) = (zone.hour_of(from), to.0.min(hot_from.0));
        let stable_until = hot_from.0.saturating_sub(STABLE_AFTER_MS);
        let stable_until = stable_until.saturating_sub(stable_until.rem_euclid(DAY_MS));
        let stable_until = stable_until.min(end).max(first.0);
        loader.load_joined(StoredHoursKey::new(view, first, HourStart(stable_until)))?;
        loader.load(stable_until, end)?;
        // Load neighbouring hours only as far as some visit extends beyond the range.
        let reach_ms = VISIT_HOURS_MAX * HOUR_MS;
        let run_spans = || loader.blocks.iter().map(|block| block.run_span);
        let earliest = run_spans()
            .map(|run_span| run_span.0)
            .min()
            .unwrap_or(first.0);
        let latest = run_spans().map(|run_span| run_span.1).max().unwrap_or(end);
        let before = zone.hour_of(UnixMillis(earliest.max(first.0 - reach_ms)));
        let after = latest.saturating_add(1).min(end.saturating_add(reach_ms));
        loader.load(before.0, first.0)?;
        loader.load(end, after.min(hot_from.0))?;
        visits.blocks = loader.blocks;
        Ok(loader.bytes_left.map(|_| visits))
    }

    /// Makes users and history fields available to scans of these visits.
    pub fn set_people(&mut self, people: Arc<People>) {
        self.blocks.push(Arc::clone(&people.dictionary));
        self.people = Some(people);
    }

    /// Returns the approximate memory usage in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.blocks.iter().map(|block| block.memory_bytes()).sum()
    }

    /// Returns the approximate number of events.
    #[must_use]
    pub fn events(&self) -> usize {
        self.blocks.iter().map(|block| block.events).sum()
    }

    /// Returns the blocks of a shard. All shards get about the same number of events.
    pub(crate) fn blocks_of(&self, shard: Shard) -> Range<usize> {
        let events = shard.range_of(self.events() + 1);
        let begun_before = |event: usize| {
            let starts = self
                .blocks
                .iter()
                .scan(0, |sum, block| Some(replace(sum, *sum + block.events)));
            starts.take_while(|start| *start < event).count()
        };
        begun_before(events.start)..begun_before(events.end)
    }

    /// Returns `false` if a newer version of the segment's run is in memory. The in-memory run has every id of its
    /// stored segments.
    pub(crate) fn is_current(&self, block: usize, segment: &BlockSegment) -> bool {
        if block < self.in_memory || self.spans_in_memory.is_empty() {
            return true;
        }
        let (first, last) = segment.run;
        let spans = self.spans_in_memory.get(&segment.visitor);
        !spans.is_some_and(|spans| spans.iter().any(|span| span.0 <= first && last <= span.1))
    }
}

/// Returns a function that adds the block's row to a decoding error.
pub(crate) fn row_error_for(block: &VisitBlock) -> impl FnOnce(RowError) -> StateError {
    let row = SiteRow::Rows(block.hour);
    move |source| StateError::Row { row, source }
}
