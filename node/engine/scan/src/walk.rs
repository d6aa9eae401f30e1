//! The course of a scan: each thread counts the visits of some windows, and then their rows are merged.

use std::{
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use hashbrown::HashMap;
use ringtail_proto::{Reservation, Text};
use smallvec::SmallVec;

use crate::{
    Field, People, RevenueConverter, ScanError, ScanQuery, ScanResult, ScanRow, ScanSource,
    distinct::{DistinctIds, ID_BINS},
    evaluator::SegmentMatch,
    fold::{ScanFold, Tallies},
    selection::Selections,
    site_visits::SiteVisits,
    whole_visits::{SegmentLocation, SegmentRef, for_each_visit},
    windows::{BlockForm, Windows},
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

/// The rows of one thread, with the reservations for the rows and for their ids.
type ThreadRows = (Tallies, Reservation, Reservation);
/// The position of each row in a result, by its bucket and values.
type RowPositions = HashMap<(usize, Vec<Option<Text>>), usize>;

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
        let periods = buckets.map(|(first, last)| first.start.0..last.end.0);
        let form = if self.query.needs_only_sales() {
            BlockForm::Sales
        } else if self.query.needs_descriptions() {
            BlockForm::Hours
        } else {
            BlockForm::Joined
        };
        let selections = Selections::new(source, self.query);
        let mut first_bin = 0;
        while first_bin < ID_BINS {
            let windows =
                Windows::new(source, periods.as_slice(), form).with_selections(selections.as_ref());
            let threads = source.on_threads(|| {
                self.count_windows(source, &windows, selections.as_ref(), first_bin)
            })?;
            let end = threads
                .iter()
                .map(|(tallies, ..)| tallies.rows.ids.kept.end)
                .min()
                .unwrap_or(ID_BINS);
            merge(
                threads,
                first_bin..end,
                (&mut result, &mut positions),
                source,
            )?;
            first_bin = end;
        }
        Ok(result)
    }

    fn count_windows(
        &self,
        source: &ScanSource<'_>,
        windows: &Windows<'_>,
        selections: Option<&Selections<'_>>,
        first_bin: usize,
    ) -> Result<ThreadRows, ScanError> {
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
        let mut tallies = idle.expect("the last fold has returned the tallies");
        tallies.rows.ids.flush();
        Ok((tallies, rows_memory, ids_memory))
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
    partial.sort_unstable();
    let by_visitor = partial.chunk_by(|(one, _), (other, _)| one.visitor == other.visitor);
    for found in
        by_visitor.filter(|found| found.iter().any(|(_, passes)| *passes != SegmentMatch::No))
    {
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

/// Adds the rows of one pass to the result. The passes after the first only add distinct ids.
fn merge(
    threads: Vec<ThreadRows>,
    bins: Range<usize>,
    (result, positions): (&mut ScanResult, &mut RowPositions),
    source: &ScanSource<'_>,
) -> Result<(), ScanError> {
    let is_first_pass = bins.start == 0;
    let has_distinct_rows = threads.len() == 1 && bins.len() == ID_BINS;
    let (mut lists, mut lists_memory) = (Vec::new(), Vec::new());
    for (tallies, rows_memory, ids_memory) in threads {
        lists_memory.push(ids_memory);
        if is_first_pass {
            result.unlisted_events += tallies.unlisted_events;
            result.last_unlisted_hour = result.last_unlisted_hour.max(tallies.last_unlisted_hour);
            result.lacks_values |= tallies.lacks_values;
            result.memory.push(rows_memory);
        }
        result
            .rows
            .reserve(tallies.rows.len().saturating_sub(result.rows.len()));
        let ((ids, rows), mut sets) = (tallies.rows.finish(&tallies.groups), Vec::new());
        for row in rows {
            let Some(row) = row else {
                sets.extend([None; 2]);
                continue;
            };
            let next = result.rows.len();
            let position = if has_distinct_rows {
                next
            } else {
                *positions
                    .entry((row.bucket, row.values.clone()))
                    .or_insert(next)
            };
            result.lacks_values |= row.values.contains(&None);
            match result.rows.get_mut(position) {
                Some(known) if is_first_pass => known.add_sums(&row),
                Some(_) => {}
                None => result.rows.push(ScanRow { visitors: 0, ..row }),
            }
            sets.extend([0, 1].map(|set| Some(2 * position as u32 + set)));
            source.check_rows(result.rows.len())?;
        }
        lists.push((ids, sets));
    }
    if lists.iter().all(|(ids, _)| ids.memory_bytes() == 0) {
        return Ok(());
    }
    let (next_bin, sets) = (AtomicUsize::new(bins.start), 2 * result.rows.len());
    let counts = source.on_threads(|| {
        let own = std::iter::repeat_with(|| next_bin.fetch_add(1, Relaxed))
            .take_while(|bin| *bin < bins.end && source.check().is_ok());
        let counts = DistinctIds::count(&lists, own, sets);
        source.check().map(|()| counts)
    })?;
    for counts in counts {
        for (row, [visitors, users]) in result.rows.iter_mut().zip(counts.as_chunks().0) {
            row.visitors += visitors;
            row.users += users;
        }
    }
    Ok(())
}
