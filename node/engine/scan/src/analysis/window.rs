//! The visits that start in one part of a period.

use std::{ops::Range, sync::atomic::Ordering::Relaxed};

use ringtail_analytics::block::{BlockSegment, ColumnSet, VisitBlock};

use super::{
    analyzer::Analyzer,
    bins::{BINS, bin_of},
    visit::Visit,
};
use crate::{
    Field, Filter, HistoryField, ScanError, ScanQuery,
    evaluator::{FilterEvaluator, SegmentMatch},
    fold::{ScanFold, Tallies},
    goals::GoalMatcher,
    site_visits::{SiteVisits, row_error_for},
    whole_visits::{SegmentLocation, SegmentRef, for_each_visit},
    windows::{BlockForm, has_hour_in},
};

/// The number of visits between two checks of the limits.
const VISITS_PER_CHECK: u64 = 256;
/// The segments of a batch stay in the CPU cache while its users are looked up.
const SEGMENTS_PER_BATCH: usize = 256;

/// The loaded visits of a window. Matchers and labelers register the fields that they read when they are created.
pub(super) struct Window<'a> {
    pub(super) analyzer: &'a Analyzer<'a>,
    pub(super) visits: &'a SiteVisits,
    /// Whether unlisted events affect the result.
    pub(super) is_in_period: bool,
    /// The number of skipped visits that have only engagement events.
    pub(super) empty_visits: u64,
    /// A query with all registered fields and measures, which determines the columns to decompress. Its filter is the prefilter.
    needs: ScanQuery,
    bins: Range<usize>,
}

impl<'a> Window<'a> {
    pub(super) const fn new(analyzer: &'a Analyzer<'a>, visits: &'a SiteVisits) -> Self {
        let needs = ScanQuery {
            filter: Filter::everything(),
            group_by: Vec::new(),
            buckets: Vec::new(),
            goals: Vec::new(),
            measures: Vec::new(),
        };
        Self {
            analyzer,
            visits,
            is_in_period: false,
            empty_visits: 0,
            needs,
            bins: 0..BINS,
        }
    }

    pub(super) fn require_fields(&mut self, fields: &[Field]) {
        self.needs.group_by.extend_from_slice(fields);
    }

    /// Requires the titles, search terms, items and Web Vitals of events.
    pub(super) fn require_descriptions(&mut self) {
        // A block has all of them or none, so one field stands for all.
        self.require_fields(&[Field::Title]);
    }

    /// Returns the form of blocks that has all required values.
    pub(super) fn block_form(&self) -> BlockForm {
        if self.needs.description().is_some() {
            BlockForm::Hours
        } else {
            BlockForm::Joined
        }
    }

    /// Allows the window to skip visits without a matching event. It finds most of them without assembling them.
    pub(super) fn prefilter(&mut self, filter: &Filter) {
        self.require_filter(filter);
        self.needs.filter = filter.with_combined_items();
    }

    /// Allows the window to skip the visits of the people outside some bins.
    pub(super) fn narrow_to(&mut self, bins: &Range<usize>) {
        self.bins = bins.clone();
    }

    /// Requires the properties, the revenue and the other extras of events, which one column holds.
    pub(super) fn require_details(&mut self) {
        self.require_fields(&[Field::Revenue]);
    }

    pub(super) fn require_filter(&mut self, filter: &Filter) {
        filter.for_each_field(&mut |field| self.needs.group_by.push(field.clone()));
    }

    /// Creates the fold that reports use for a query.
    pub(super) fn fold<'q>(&mut self, query: &'q ScanQuery) -> ScanFold<'q>
    where
        'a: 'q,
    {
        self.require_filter(&query.filter);
        self.needs.measures.extend(&query.measures);
        ScanFold::resume(
            query,
            self.visits,
            self.analyzer.source.scan.is_cancelled,
            Tallies::new(query),
        )
    }

    pub(super) fn goal_matcher(&self) -> GoalMatcher {
        GoalMatcher::new(&self.analyzer.source.scan.view.settings().goals)
    }

    /// Calls `each` for every visit, in no particular order.
    pub(super) fn for_each_visit(
        &mut self,
        mut each: impl FnMut(&Visit<'_, 'a>) -> Result<(), ScanError>,
    ) -> Result<(), ScanError> {
        let mut columns = self.needs.columns(&self.visits.range, true);
        columns.add_times();
        let needs = |predicate: fn(&Field) -> bool| self.needs.group_by.iter().any(predicate);
        let (with_entry, with_exit) = (
            needs(Field::is_entry_or_exit_field),
            needs(Field::is_exit_field),
        );
        let with_history = needs(Field::is_history_field);
        // A missing value, such as the entry page of a visit without page views, refers to the first block.
        if let Some(first) = self.visits.blocks.first() {
            first.unpack(&columns).map_err(row_error_for(first))?;
        }
        let mut is_unpacked = vec![false; self.visits.blocks.len()];
        let (mut seen, mut empty) = (0, 0);
        self.assemble_visits(&columns, |segments, user| {
            if !self.visits.owns(segments) {
                return Ok(());
            }
            seen += 1;
            if seen % VISITS_PER_CHECK == 0 {
                self.analyzer.check()?;
            }
            for segment in segments {
                if let Some(is_unpacked @ false) = is_unpacked.get_mut(segment.block_index as usize)
                {
                    self.unpack(segment.block, &columns)?;
                    *is_unpacked = true;
                }
                self.count_unlisted(segment)?;
            }
            let Some(mut visit) = Visit::new(self.visits, segments, user) else {
                empty += 1;
                return Ok(());
            };
            if with_entry {
                visit.attributes.find_pages(segments, with_exit);
            }
            if with_history {
                visit.find_history();
            }
            each(&visit)
        })?;
        self.empty_visits = empty;
        self.analyzer.check()
    }

    /// Calls `each` with the segments and the user of every visit whose run overlaps the window.
    fn assemble_visits(
        &self,
        columns: &ColumnSet,
        mut each: impl FnMut(&[SegmentRef<'a>], Option<u64>) -> Result<(), ScanError>,
    ) -> Result<(), ScanError> {
        let user_of = |segment: &BlockSegment| self.visits.links.as_ref()?.user(segment);
        let is_shared = |segment: &BlockSegment| {
            self.visits
                .links
                .as_ref()
                .is_some_and(|it| it.is_shared(segment.visitor))
        };
        let mut goals = self.goal_matcher();
        let mut filter = FilterEvaluator::new(
            &self.needs.filter,
            &goals,
            self.analyzer.source.scan.is_cancelled,
        );
        let (mut partial, mut whole, mut users) = (Vec::new(), Vec::new(), Vec::new());
        let mut blocks: Vec<_> = self.visits.blocks.iter().enumerate().collect();
        blocks.sort_by_key(|(_, block)| block.hour);
        let next_hours = blocks
            .iter()
            .skip(1)
            .map(|(_, block)| block.hour.0)
            .chain([i64::MAX]);
        for (&(index, block), next_hour_ms) in blocks.iter().zip(next_hours) {
            self.analyzer.check()?;
            block
                .unpack(&ColumnSet::default())
                .map_err(row_error_for(block))?;
            let mut passes = Vec::new();
            if !self.needs.filter.is_everything() && has_hour_in(block, &self.visits.range) {
                self.unpack(block, columns)?;
                passes = filter
                    .prefilter(index, self.visits, &mut goals)
                    .by_segment(block);
            }
            let candidates = self.visits.candidates(index);
            let segments = block.segments().get(candidates.clone()).unwrap_or_default();
            for (start, segments) in candidates
                .step_by(SEGMENTS_PER_BATCH)
                .zip(segments.chunks(SEGMENTS_PER_BATCH))
            {
                whole.clear();
                for (number, segment) in (start as u32..).zip(segments) {
                    if !self.visits.is_needed(index, segment) {
                        continue;
                    }
                    if !segment.has_whole_run() {
                        partial.push((segment.run.1, SegmentLocation::new(segment, index, number)));
                    } else if passes.get(number as usize) != Some(&SegmentMatch::No)
                        || block.unlisted(number).is_some()
                    {
                        whole.extend(SegmentRef::new(index as u32, block, number));
                    }
                }
                // A separate loop lets the memory loads of the users overlap.
                users.clear();
                users.extend(whole.iter().map(|it| user_of(it.segment)));
                for (visit, user) in whole.iter().zip(&users) {
                    let bin = bin_of(user.unwrap_or(visit.segment.owner()));
                    if self.bins.contains(&bin)
                        || is_shared(visit.segment)
                        || visit.unlisted().is_some()
                    {
                        each(std::slice::from_ref(visit), *user)?;
                    }
                }
            }
            // A run is assembled as soon as it is complete, while its blocks are still in the CPU cache.
            let complete = partial.extract_if(.., |(last_ms, _)| *last_ms < next_hour_ms);
            let mut complete: Vec<_> = complete.map(|(_, location)| location).collect();
            complete.sort_unstable();
            for locations in complete.chunk_by(|one, other| one.visitor == other.visitor) {
                for_each_visit(&self.visits.blocks, locations, |segments| {
                    each(
                        segments,
                        segments.first().and_then(|first| user_of(first.segment)),
                    )
                })?;
            }
        }
        Ok(())
    }

    /// Decompresses a block, and records whether it lacks required values.
    fn unpack(&self, block: &VisitBlock, columns: &ColumnSet) -> Result<(), ScanError> {
        block.unpack(columns).map_err(row_error_for(block))?;
        let lacks_values = self.needs.group_by.iter().any(|field| match field {
            Field::History(HistoryField::FirstSource) => self.visits.lacks_first_sources,
            _ => field.is_folded_in(block),
        });
        self.analyzer.lacks_values.fetch_or(lacks_values, Relaxed);
        Ok(())
    }

    /// Counts a segment's unlisted events. Fails if they were stored before event lists existed.
    fn count_unlisted(&self, segment: &SegmentRef<'_>) -> Result<(), ScanError> {
        let Some(unlisted) = segment.unlisted().filter(|_| self.is_in_period) else {
            return Ok(());
        };
        self.analyzer
            .unlisted_events
            .fetch_add(unlisted.totals.events.into(), Relaxed);
        match unlisted.legacy_hour {
            Some(_) if segment.time_ms(segment.segment.last) >= self.visits.range.start => {
                Err(ScanError::OnlyTotals)
            }
            _ => Ok(()),
        }
    }
}
