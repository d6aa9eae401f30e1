//! The course of a scan: each thread counts the visits of some windows, and then their rows are merged.

mod finished_days;
mod merge;

use std::{ops::Range, sync::Arc};

use ringtail_analytics::block::IdSet;
use smallvec::SmallVec;

use self::merge::{PartialRows, RowPositions, merge};
use crate::{
    Field, People, RevenueConverter, ScanError, ScanQuery, ScanResult, ScanSource,
    distinct::ID_BINS,
    evaluator::SegmentMatch,
    fold::{ScanFold, Tallies},
    selection::Selections,
    site_visits::SiteVisits,
    whole_visits::{SegmentLocation, SegmentRef, for_each_visit},
    windows::Windows,
};

/// The number of visits counted between two checks of the limits.
const VISITS_PER_LIMIT_CHECK: usize = 256;

/// A query with the data that it needs besides the visits.
pub struct Scan<'a> {
    /// The query.
    pub query: &'a ScanQuery,
    /// The users and histories of the visits.
    pub people: Option<&'a Arc<People>>,
    /// If this is set, revenue is summed in the reporting currency.
    pub converter: Option<&'a Arc<RevenueConverter>>,
    /// For each bucket, the index of the bucket in whose rows it is counted, or nothing. A visitor with events in several
    /// merged buckets counts once, which summing their rows afterwards could not achieve.
    pub merged_into: &'a [u32],
    /// Whether distinct visitors are counted. Otherwise every row has none.
    pub counts_visitors: bool,
}

impl<'a> Scan<'a> {
    /// Creates a scan that needs only the visits.
    #[must_use]
    pub const fn new(query: &'a ScanQuery) -> Self {
        Self {
            query,
            people: None,
            converter: None,
            merged_into: &[],
            counts_visitors: true,
        }
    }

    /// Runs the scan.
    ///
    /// # Errors
    /// Fails if a limit is reached, a row is corrupt, or the scan is cancelled.
    pub fn run(&self, source: &ScanSource<'_>) -> Result<ScanResult, ScanError> {
        let (mut result, mut positions) = (ScanResult::default(), RowPositions::new());
        let has_no_groups =
            self.query.goals.is_empty() && self.query.group_by.contains(&Field::Goal);
        let buckets = self
            .query
            .buckets
            .first()
            .zip(self.query.buckets.last())
            .filter(|_| !has_no_groups);
        let Some(period) = buckets.map(|(first, last)| first.start.0..last.end.0) else {
            return Ok(result);
        };
        let mut first_bin = 0;
        while first_bin < ID_BINS {
            let count = |part| self.count_part(source, &period, part, first_bin);
            let parts = if first_bin == 0 {
                self.reuse_finished_days(source, &period, count)?
            } else {
                count(period.clone())?
            };
            let end = parts
                .iter()
                .map(|it| it.ids.kept.end)
                .min()
                .unwrap_or(ID_BINS);
            merge(parts, first_bin..end, (&mut result, &mut positions), source)?;
            first_bin = end;
        }
        Ok(result)
    }

    /// Returns each thread's rows of the visits that enter the period within `part`.
    fn count_part(
        &self,
        source: &ScanSource<'_>,
        period: &Range<i64>,
        part: Range<i64>,
        first_bin: usize,
    ) -> Result<Vec<PartialRows>, ScanError> {
        let selections = Selections::new(source, self.query);
        let windows = Windows::new(
            source,
            std::slice::from_ref(period),
            self.query.block_form(),
        )
        .within(part)
        .with_selections(selections.as_ref());
        source.on_threads(|| self.count_windows(source, &windows, selections.as_ref(), first_bin))
    }

    fn count_windows(
        &self,
        source: &ScanSource<'_>,
        windows: &Windows<'_>,
        selections: Option<&Selections<'_>>,
        first_bin: usize,
    ) -> Result<PartialRows, ScanError> {
        let mut tallies = Tallies::new(self.query);
        tallies.rows.merged_into = self.merged_into.to_vec();
        (tallies.rows.lists_visitors, tallies.rows.ids.kept.start) =
            (self.counts_visitors, first_bin);
        let (rows_memory, ids_memory) = (source.reserve(0)?, source.reserve(0)?);
        // The fold of each window takes the tallies, and returns them.
        let mut idle = Some(tallies);
        windows.for_each(|plan| {
            let visits = SiteVisits::load(source, plan, self.people, self.converter)?;
            let tallies = idle.take().expect("the last fold has returned the tallies");
            let mut fold = ScanFold::resume(self.query, &visits, source.is_cancelled, tallies);
            count_window(&mut fold, &visits, selections, |tallies| {
                source.check_rows(tallies.rows.len())?;
                Ok(rows_memory.resize(tallies.rows_bytes())?)
            })?;
            idle.insert(fold.suspend())
                .rows
                .limit_ids(&ids_memory, source.limits.ids_bytes_max)
        })?;
        let tallies = idle.expect("the last fold has returned the tallies");
        PartialRows::new(tallies, rows_memory, ids_memory)
    }
}

fn count_window(
    fold: &mut ScanFold<'_>,
    visits: &SiteVisits,
    selections: Option<&Selections<'_>>,
    check: impl Fn(&Tallies) -> Result<(), ScanError>,
) -> Result<(), ScanError> {
    let mut counted = 0;
    let mut check_sometimes = |fold: &ScanFold<'_>| {
        counted += 1;
        if counted % VISITS_PER_LIMIT_CHECK == 0 {
            check(&fold.tallies)
        } else {
            Ok(())
        }
    };
    let mut partial = Vec::new();
    for (index, block) in visits.blocks.iter().enumerate() {
        check(&fold.tallies)?;
        let passes = fold.prefilter(index)?;
        if let Some(selections) = selections {
            // A cancellation makes the prefilter wrong.
            check(&fold.tallies)?;
            selections.insert(block, &passes);
        }
        let candidates = visits.candidates(index);
        let segments = block.segments().get(candidates.clone()).unwrap_or_default();
        let numbered = (candidates.start as u32..).zip(segments);
        for ((number, segment), &passes) in numbered.zip(passes.get(candidates).unwrap_or_default())
        {
            let is_whole = segment.has_whole_run();
            if is_whole && passes == SegmentMatch::No || !visits.is_needed(index, segment) {
                continue;
            }
            if !is_whole {
                partial.push((SegmentLocation::new(segment, index, number), passes));
            } else if let Some(segment) =
                SegmentRef::new(index as u32, block, number).filter(|it| visits.owns(&[*it]))
            {
                if passes == SegmentMatch::Yes {
                    fold.count_passing(segment)
                } else {
                    fold.count(&[segment])
                }
                check_sometimes(fold)?;
            }
        }
    }
    if partial
        .iter()
        .any(|(_, passes)| *passes == SegmentMatch::No)
    {
        let candidates = partial
            .iter()
            .filter(|(_, passes)| *passes != SegmentMatch::No);
        let visitors = IdSet::from_iter(candidates.map(|(it, _)| it.visitor));
        partial.retain(|(it, _)| visitors.contains(&it.visitor));
    }
    partial.sort_unstable();
    for found in partial.chunk_by(|(one, _), (other, _)| one.visitor == other.visitor) {
        let locations: SmallVec<[SegmentLocation; 4]> =
            found.iter().map(|(location, _)| *location).collect();
        for_each_visit(&visits.blocks, &locations, |segments| {
            if visits.owns(segments) {
                fold.count(segments);
            }
            check_sometimes(fold)
        })?;
    }
    // The results of a filter are meaningless after a cancellation, so the check comes last.
    check(&fold.tallies)
}
