//! The order in which shards process the visits of a query.
//!
//! Each shard takes a range of blocks and the visitors that first appear in them, so it touches few dictionaries.
//! Shared data is computed once, by the first shard that needs it.

use std::{ops::Range, sync::OnceLock};

use ringtail_analytics::block::BlockSegment;

use crate::{
    evaluator::SegmentMatch,
    fold::ScanFold,
    query::{ScanError, ScanLimits, ScanQuery, ScanResult},
    returning::ReturningVisitors,
    site_visits::{Shard, SiteVisits},
    whole_visits::{SegmentLocation, SegmentRef, for_each_visit},
};

/// The number of visits counted between two checks of the limits.
const VISITS_PER_LIMIT_CHECK: usize = 256;
/// The segments of returning visitors are sorted in this many bins, chosen by the lowest bits of the visitor id.
const BINS: usize = 16;

/// The state of one scan, shared by its shards.
pub struct Scan<'a> {
    visits: &'a SiteVisits,
    query: &'a ScanQuery,
    merged_into: &'a [u32],
    /// One per block.
    candidates: Vec<OnceLock<Result<Candidates, ScanError>>>,
    returning_visitors: OnceLock<ReturningVisitors>,
    /// One per block.
    splits: Vec<OnceLock<SplitCandidates>>,
    bins: [OnceLock<Vec<SegmentLocation>>; BINS],
}

/// The segments of a block that may match the filter.
#[derive(Default)]
struct Candidates {
    /// One per segment.
    passes: Vec<SegmentMatch>,
    /// The visitor and index of each segment that is a whole visit.
    whole: Vec<(u64, u32)>,
    /// The visitor and index of each segment whose run continues in other hours.
    partial: Vec<(u64, u32)>,
    /// The visitors of the partial segments that may match.
    partial_visitors: Vec<u64>,
}

/// The candidates of a block, split by whether other segments may belong to the same visitor.
#[derive(Default)]
struct SplitCandidates {
    /// Whole visits whose visitor occurs in no other block. The flag is `true` if all events match.
    standalone: Vec<(u32, bool)>,
    /// Segments whose visitor may have other segments, by bin.
    linked: [Vec<SegmentLocation>; BINS],
}

impl<'a> Scan<'a> {
    /// Creates a scan. The query's buckets must lie within the range of `visits`.
    #[must_use]
    pub fn new(visits: &'a SiteVisits, query: &'a ScanQuery) -> Self {
        Self {
            visits,
            query,
            merged_into: &[],
            candidates: visits.blocks.iter().map(|_| OnceLock::new()).collect(),
            returning_visitors: OnceLock::new(),
            splits: visits.blocks.iter().map(|_| OnceLock::new()).collect(),
            bins: Default::default(),
        }
    }

    /// Counts each bucket in the rows of the bucket that `merged_into` has at its index. A visitor with events in
    /// several merged buckets counts once, which summing their rows afterwards could not achieve.
    #[must_use]
    pub const fn merging_buckets(mut self, merged_into: &'a [u32]) -> Self {
        self.merged_into = merged_into;
        self
    }

    /// Runs the scan for the visitors of one shard. Shards can run concurrently or sequentially.
    ///
    /// # Errors
    ///
    /// Fails if a limit is reached or a row is corrupt.
    pub fn count(&self, shard: Shard, limits: &ScanLimits<'_>) -> Result<ScanResult, ScanError> {
        let blocks = &self.visits.blocks;
        let own = self.visits.blocks_of(shard);
        let mut fold = ScanFold::new(self.query, self.visits, limits.is_cancelled);
        fold.merge_buckets(self.merged_into);
        let candidates = compute_shared(&self.candidates, &own, |index| {
            fold.check(limits)?;
            Ok(self.find_candidates(index, fold.prefilter(index)?))
        });
        let candidates = candidates.into_iter().map(Result::as_ref);
        let candidates: Vec<_> = candidates.collect::<Result<_, _>>().map_err(Clone::clone)?;
        let returning = self
            .returning_visitors
            .get_or_init(|| find_returning_visitors(&candidates));
        let splits = compute_shared(&self.splits, &own, |index| {
            let candidates = candidates.get(index);
            candidates.map_or_else(SplitCandidates::default, |it| {
                self.split_candidates(index, it, returning)
            })
        });
        let linked = self.by_first_block(&splits, shard, &own);
        let all = (0..).zip(blocks).zip(splits).skip(own.start);
        for (((index, block), split), linked) in all.zip(linked) {
            for numbers in split.standalone.chunks(VISITS_PER_LIMIT_CHECK) {
                fold.prefetch(numbers.iter().map(|(number, _)| (index, *number)));
                for (number, all_match) in numbers {
                    match SegmentRef::new(index, block, *number) {
                        Some(segment) if *all_match => fold.count_passing(segment),
                        segment => fold.count(segment.as_slice()),
                    }
                }
                fold.check(limits)?;
            }
            for visitors in linked.chunks(VISITS_PER_LIMIT_CHECK) {
                let locations = visitors.iter().copied().flatten();
                fold.prefetch(locations.map(|location| (location.block, location.segment)));
                for segments in visitors {
                    for_each_visit(blocks, segments, |segments| {
                        fold.count(segments);
                        fold.check(limits)
                    })?;
                }
            }
        }
        fold.finish(limits)
    }

    fn segments(&self, block: usize) -> &[BlockSegment] {
        let block = self.visits.blocks.get(block);
        block.map_or(&[], |block| block.segments())
    }

    fn find_candidates(&self, block: usize, passes: Vec<SegmentMatch>) -> Candidates {
        let mut found = Candidates::default();
        let buckets = &self.query.buckets;
        let Some((first, last)) = buckets.first().zip(buckets.last()) else {
            return found;
        };
        found
            .whole
            .reserve(passes.iter().filter(|it| **it != SegmentMatch::No).count());
        for ((number, segment), passes) in (0..).zip(self.segments(block)).zip(&passes) {
            let may_pass = *passes != SegmentMatch::No;
            let is_whole = segment.has_whole_run();
            let is_in_range = segment.run.0 < last.end.0 && segment.run.1 >= first.start.0;
            if is_whole && !may_pass || !is_in_range || !self.visits.is_current(block, segment) {
                continue;
            }
            if is_whole {
                found.whole.push((segment.visitor, number));
            } else {
                found.partial.push((segment.visitor, number));
                found
                    .partial_visitors
                    .extend(may_pass.then_some(segment.visitor));
            }
        }
        Candidates { passes, ..found }
    }

    fn split_candidates(
        &self,
        block: usize,
        candidates: &Candidates,
        returning: &ReturningVisitors,
    ) -> SplitCandidates {
        let mut standalone = Vec::with_capacity(candidates.whole.len());
        let mut numbers = Vec::new();
        for (visitor, number) in &candidates.whole {
            if returning.may_contain(*visitor) {
                numbers.push(*number)
            } else {
                let passes = candidates.passes.get(*number as usize);
                standalone.push((*number, passes == Some(&SegmentMatch::Yes)));
            }
        }
        let partial = candidates.partial.iter();
        let partial = partial.filter(|(visitor, _)| returning.may_contain(*visitor));
        numbers.extend(partial.map(|(_, number)| number));
        // A separate loop lets the memory loads of the segments overlap.
        let segments = self.segments(block);
        let locations = numbers.into_iter().filter_map(|number| {
            let segment = segments.get(number as usize)?;
            Some(SegmentLocation::new(segment, block, number))
        });
        let locations: Vec<SegmentLocation> = locations.collect();
        let mut linked: [Vec<SegmentLocation>; BINS] = Default::default();
        for location in locations {
            if let Some(bin) = linked.get_mut(location.visitor as usize % BINS) {
                bin.push(location);
            }
        }
        SplitCandidates { standalone, linked }
    }

    /// Returns, for each block of a shard, the returning visitors that first appear in it, with their segments in
    /// order.
    fn by_first_block(
        &self,
        splits: &[&SplitCandidates],
        shard: Shard,
        blocks: &Range<usize>,
    ) -> Vec<Vec<&[SegmentLocation]>> {
        let bins = compute_shared(&self.bins, &shard.range_of(BINS), |bin| {
            let segments = splits.iter().filter_map(|it| it.linked.get(bin));
            let mut segments = segments.map(Vec::as_slice).collect::<Vec<_>>().concat();
            segments.sort_unstable();
            segments
        });
        let mut by_block = vec![Vec::new(); blocks.len()];
        for bin in bins {
            for segments in bin.chunk_by(|one, other| one.visitor == other.visitor) {
                let first = segments.first().map_or(0, |first| first.block as usize);
                let own = first.checked_sub(blocks.start);
                if let Some(visitors) = own.and_then(|own| by_block.get_mut(own)) {
                    visitors.push(segments);
                }
            }
        }
        by_block
    }
}

/// Returns a filter of the visitors whose candidates are not all adjacent, with some false positives.
fn find_returning_visitors(blocks: &[&Candidates]) -> ReturningVisitors {
    let visitors = blocks
        .iter()
        .map(|it| it.whole.len() + 2 * it.partial_visitors.len());
    let mut found = ReturningVisitors::new(visitors.sum());
    for block in blocks {
        let mut last = None;
        for (visitor, _) in &block.whole {
            if last.replace(*visitor) != Some(*visitor) {
                found.add(*visitor);
            }
        }
        for visitor in &block.partial_visitors {
            found.add(*visitor);
            found.add(*visitor);
        }
    }
    found
}

/// Computes each value once and returns all of them. A shard computes its own range first and then helps the others,
/// starting from the end.
fn compute_shared<'a, T>(
    values: &'a [OnceLock<T>],
    own: &Range<usize>,
    mut compute: impl FnMut(usize) -> T,
) -> Vec<&'a T> {
    for index in own.clone().chain((0..values.len()).rev()) {
        if let Some(value) = values.get(index) {
            value.get_or_init(|| compute(index));
        }
    }
    values.iter().map(OnceLock::wait).collect()
}
