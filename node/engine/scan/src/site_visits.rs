//! The visits of one window, from memory and from the store.
//!
//! Nearly all runs end within the hours next to the window. The few longer ones are completed from excerpts, so that
//! one open browser tab does not make each window hold two further days.

use std::{
    ops::{Range, RangeInclusive},
    sync::Arc,
};

use ringtail_analytics::{
    HOUR_MS, LinkReach, RowError, StateError,
    block::{BlockSegment, ColumnSet, Excerpt, HotBlocks, VisitBlock},
};
use ringtail_proto::{HourStart, Reservation, SiteRow, UnixMillis};

use crate::{
    People, RevenueConverter, ScanError, ScanSource, UserLinks,
    cache::Derived,
    excerpts::DerivedBlocks,
    refs::ValueRef,
    source::memory_bytes,
    whole_visits::{SegmentRef, VISIT_MS_MAX},
    windows::{BlockForm, WindowPlan, overlaps, run_span},
};

/// All visits with an event in a window, including their segments outside it.
pub(crate) struct SiteVisits {
    /// The hours in memory, then the stored hours, then the excerpts, and last the dictionaries of the histories.
    pub(crate) blocks: Vec<Arc<VisitBlock>>,
    /// The indexes of the stored hours.
    stored: Range<usize>,
    /// See [`WindowPlan::near`].
    near: Range<i64>,
    pub(crate) period: Range<i64>,
    pub(crate) range: Range<i64>,
    /// Links that cover the needed segments, if the query counts people.
    pub(crate) links: Option<Arc<UserLinks>>,
    /// If this is set, scans sum revenue in the reporting currency.
    pub(crate) converter: Option<Arc<RevenueConverter>>,
    /// Identifies the stored runs that have a newer version in memory. Its blocks were moved to `blocks`.
    hot: HotBlocks,
    /// For each block, the history of each segment.
    pub(crate) histories: Vec<Vec<ValueRef>>,
    /// Whether the first source of some person was folded into the remainder.
    pub(crate) lacks_first_sources: bool,
    /// The excerpts by day. They hold their own reservations.
    excerpts: Vec<(HourStart, Arc<DerivedBlocks>)>,
    pub(crate) memory: Reservation,
}

impl SiteVisits {
    /// Returns a window without visits.
    pub(crate) fn empty(source: &ScanSource<'_>) -> Self {
        Self {
            blocks: Vec::new(),
            stored: 0..0,
            near: 0..0,
            period: 0..0,
            range: 0..0,
            links: None,
            converter: None,
            hot: HotBlocks::default(),
            histories: Vec::new(),
            lacks_first_sources: false,
            excerpts: Vec::new(),
            memory: source.cache.memory.reservation(),
        }
    }

    pub(crate) fn load(
        source: &ScanSource<'_>,
        plan: WindowPlan,
        people: Option<&Arc<People>>,
        converter: Option<&Arc<RevenueConverter>>,
    ) -> Result<Self, ScanError> {
        source.check()?;
        let mut hot = source
            .view
            .hot_blocks(UnixMillis(plan.range.start), UnixMillis(plan.range.end));
        let mut blocks = Vec::from_iter(hot.blocks.drain(..).map(Arc::new));
        source.count_read(memory_bytes(&blocks))?;
        let first_stored = blocks.len();
        blocks.extend(plan.blocks);
        let mut visits = Self {
            memory: source.reserve(memory_bytes(&blocks))?,
            stored: first_stored..blocks.len(),
            blocks,
            near: plan.near,
            period: plan.period,
            range: plan.range,

            converter: converter.cloned(),
            hot,
            ..Self::empty(source)
        };
        let excerpt = if plan.form == BlockForm::Sales {
            visits.add_excerpts(
                source,
                Excerpt::Sales,
                visits.range.start..=visits.range.end - 1,
            )?;
            Excerpt::Sales
        } else {
            Excerpt::LongRuns
        };
        visits.complete_runs(source, excerpt)?;
        if let Some(people) = people {
            let links = visits.load_links(source, people)?;
            if let Some(history) = &people.history {
                history.number_visits(&mut visits, &links, source)?;
            }
            visits.links = Some(links);
        }
        Ok(visits)
    }

    fn load_links(
        &self,
        source: &ScanSource<'_>,
        people: &People,
    ) -> Result<Arc<UserLinks>, ScanError> {
        if let Some(all) = people.links.all() {
            return Ok(Arc::clone(all));
        }
        let mut ids = Vec::new();
        for (index, block) in self.blocks.iter().enumerate() {
            block
                .unpack(&ColumnSet::default())
                .map_err(row_error_for(block))?;
            for segment in block
                .segments()
                .iter()
                .filter(|it| self.is_needed(index, it))
            {
                ids.push(segment.visitor);
                ids.extend(Some(segment.owner()).filter(|it| *it != segment.visitor));
            }
        }
        let reach = if people.history.is_some() {
            LinkReach::Devices
        } else {
            LinkReach::Users
        };
        people.links.of(source, ids, reach)
    }

    /// Adds the excerpts into which the window's stored runs extend.
    fn complete_runs(
        &mut self,
        source: &ScanSource<'_>,
        excerpt: Excerpt,
    ) -> Result<(), ScanError> {
        let Some((first_ms, last_ms)) = run_span(
            self.blocks.get(self.stored.start..).unwrap_or_default(),
            &self.range,
        ) else {
            return Ok(());
        };
        // If a run can skip an hour, the start of each of its visits depends on all earlier ones.
        let may_skip_hours = source.view.timeout_ms_max() > HOUR_MS;
        let start_ms = if may_skip_hours {
            self.period.start
        } else {
            self.range.start
        };
        let first_ms = first_ms.max(start_ms - VISIT_MS_MAX);
        let last_ms = last_ms.min(self.range.end.saturating_add(VISIT_MS_MAX));
        self.add_excerpts(source, excerpt, first_ms..=last_ms.min(self.near.start - 1))?;
        self.add_excerpts(source, excerpt, first_ms.max(self.near.end)..=last_ms)
    }

    fn add_excerpts(
        &mut self,
        source: &ScanSource<'_>,
        excerpt: Excerpt,
        times: RangeInclusive<i64>,
    ) -> Result<(), ScanError> {
        let (first_ms, last_ms) = (
            *times.start(),
            source.view.hot_from().0.saturating_sub(1).min(*times.end()),
        );
        if first_ms > last_ms {
            return Ok(());
        }
        let zone = source.view.zone();
        for part in zone.split_at_midnight(zone.hour_of(UnixMillis(first_ms)).0..last_ms + 1) {
            let day = zone.day_of(UnixMillis(part.start));
            if self.excerpts.iter().all(|(known, _)| *known != day) {
                let found = source.excerpt(excerpt, day)?;
                source.count_read(found.reserved_bytes())?;
                self.blocks.extend(
                    found
                        .blocks
                        .iter()
                        .filter(|it| overlaps(it.run_span, &self.range))
                        .cloned(),
                );
                self.excerpts.push((day, found));
            }
        }
        Ok(())
    }

    /// Returns the number of segments in all blocks, which is an upper bound on the number of visits.
    pub(crate) fn segment_count(&self) -> usize {
        self.blocks.iter().map(|it| it.segment_count()).sum()
    }

    /// Returns the indexes of the segments of a decompressed block that can be [needed](Self::is_needed).
    pub(crate) fn candidates(&self, block: usize) -> Range<usize> {
        let segments = self.blocks.get(block).map_or(&[][..], |it| it.segments());
        if !self.stored.contains(&block) {
            return 0..segments.len();
        }
        let position = |ms| segments.partition_point(|it| it.hour.0 < ms);
        position(self.near.start)..position(self.near.end)
    }

    /// Returns whether a segment's run overlaps the window, and this copy of the segment counts. Memory takes
    /// precedence over stored hours, and those over excerpts.
    #[inline]
    pub(crate) fn is_needed(&self, block: usize, segment: &BlockSegment) -> bool {
        overlaps(segment.run, &self.range)
            && (block < self.stored.start
                || self.near.contains(&segment.hour.0) == (block < self.stored.end)
                    && !self.hot.supersedes(segment.visitor, segment.run))
    }

    /// Returns whether a visit belongs to this window, which is the one in which it enters the period.
    #[inline]
    pub(crate) fn owns(&self, segments: &[SegmentRef<'_>]) -> bool {
        let start_of = |it: &SegmentRef<'_>| it.time_ms(it.segment.first);
        let entering = segments
            .iter()
            .find(|it| it.time_ms(it.segment.last) >= self.period.start);
        segments
            .first()
            .zip(entering)
            .is_some_and(|(first, entering)| {
                start_of(first) < self.period.end
                    && self
                        .range
                        .contains(&start_of(entering).clamp(self.period.start, self.period.end - 1))
            })
    }

    /// Returns the history of the visit with this segment.
    #[inline]
    pub(crate) fn history(&self, segment: &SegmentRef<'_>) -> ValueRef {
        let of_block = self.histories.get(segment.block_index as usize);
        of_block
            .and_then(|it| it.get(segment.number as usize))
            .copied()
            .unwrap_or(ValueRef::NONE)
    }
}

/// Returns a function that adds the block's row to a decoding error.
pub(crate) fn row_error_for(block: &VisitBlock) -> impl FnOnce(RowError) -> StateError {
    let row = SiteRow::Rows(block.hour);
    move |source| StateError::Row { row, source }
}
