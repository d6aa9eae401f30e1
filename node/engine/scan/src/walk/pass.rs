//! One pass over the windows of a period, which reads each window once and counts it for one or more scans.

use std::{
    ops::Range,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use ringtail_analytics::block::IdSet;
use ringtail_proto::Reservation;
use smallvec::SmallVec;

use super::{Scan, merge::PartialRows};
use crate::{
    ScanError, ScanSource,
    evaluator::SegmentMatch,
    fold::{ScanFold, Tallies},
    selection::Selections,
    site_visits::SiteVisits,
    source::memory_bytes,
    whole_visits::{SegmentLocation, SegmentRef, for_each_visit},
    windows::Windows,
};

/// The number of visits counted between two checks of the limits.
const VISITS_PER_LIMIT_CHECK: usize = 256;

/// The visits that enter a period within one of its parts.
pub(super) struct Pass<'a> {
    pub(super) source: &'a ScanSource<'a>,
    pub(super) period: &'a Range<i64>,
    pub(super) part: Range<i64>,
    /// The first bin of distinct ids that no earlier pass has counted.
    pub(super) first_bin: usize,
}

/// The state of one scan on one thread.
struct Counter<'a> {
    scan: &'a Scan<'a>,
    tallies: Tallies,
    rows_memory: Reservation,
    ids_memory: Reservation,
}

impl Pass<'_> {
    /// Returns each thread's rows of a scan.
    pub(super) fn count_alone(&self, scan: &Scan<'_>) -> Result<Vec<PartialRows>, ScanError> {
        Ok(self.count(scan, &[], &|| 0)?.swap_remove(0))
    }

    /// Returns each thread's rows of a scan, followed by those of the first few `others`. These must read the same form of blocks, and need
    /// no further data about people. The pass drops the first of them that fails or takes too much memory, and all after it.
    /// `awaited` returns the number of `others` up to the first whose query has ended.
    pub(super) fn count(
        &self,
        own: &Scan<'_>,
        others: &[Scan<'_>],
        awaited: &(dyn Fn() -> usize + Sync),
    ) -> Result<Vec<Vec<PartialRows>>, ScanError> {
        let (source, scans) = (self.source, [&[*own], others].concat());
        let selections = Selections::new(source, scans.iter().map(|it| it.query).collect());
        let windows = Windows::new(
            source,
            std::slice::from_ref(self.period),
            own.query.block_form(),
        )
        .within(self.part.clone())
        .with_selections(selections.as_ref());
        let remaining = AtomicUsize::new(scans.len());
        let by_thread = source.on_threads(|| {
            let mut counters = Vec::from_iter(scans.iter().map(|scan| self.counter(scan)));
            windows.for_each(|plan| {
                if let Some(selections) = &selections {
                    let _memory = source.reserve(memory_bytes(&plan.blocks))?;
                    plan.blocks.iter().try_for_each(|it| selections.apply(it))?;
                }
                let mut visits = SiteVisits::load(source, plan, own.people, None)?;
                let mut ids_bytes_left = self.ids_bytes_until(visits.range.end, own);
                for counter in std::mem::take(&mut counters)
                    .into_iter()
                    .take(remaining.load(Relaxed).min(1 + awaited()))
                {
                    let counter = match counter.count(source, &mut visits) {
                        counted if counters.is_empty() => counted?,
                        Ok(counter) if counter.ids_memory.bytes() <= ids_bytes_left => counter,
                        _ => break,
                    };
                    ids_bytes_left = ids_bytes_left.saturating_sub(counter.ids_memory.bytes());
                    counters.push(counter);
                }
                remaining.fetch_min(counters.len(), Relaxed);
                Ok(())
            })?;
            counters
                .into_iter()
                .map(|it| PartialRows::new(it.tallies, it.rows_memory, it.ids_memory))
                .collect::<Result<Vec<_>, _>>()
        })?;
        let mut by_scan = Vec::from_iter((0..remaining.into_inner()).map(|_| Vec::new()));
        for of_thread in by_thread {
            by_scan
                .iter_mut()
                .zip(of_thread)
                .for_each(|(all, rows)| all.push(rows));
        }
        Ok(by_scan)
    }

    fn counter<'a>(&self, scan: &'a Scan<'a>) -> Counter<'a> {
        let (mut tallies, budget) = (Tallies::new(scan.query), &self.source.cache.memory);
        tallies.rows.merged_into = scan.merged_into.to_vec();
        (tallies.rows.lists_visitors, tallies.rows.ids.kept.start) =
            (scan.counts_visitors, self.first_bin);
        Counter {
            scan,
            tallies,
            rows_memory: budget.reservation(),
            ids_memory: budget.reservation(),
        }
    }

    /// Returns the memory that the ids of all scans may take on one thread when the pass has reached a time. It grows with the time,
    /// so that a scan that cannot finish is dropped before it has done much work.
    fn ids_bytes_until(&self, time_ms: i64, own: &Scan<'_>) -> usize {
        let start_ms = self.part.start.max(self.source.view.visits_from_ms());
        let progress = (time_ms - start_ms) as f64 / (self.part.end - start_ms) as f64;
        let people_bytes = own.people.map_or(0, |it| it.reserved_bytes());
        let free_share = 1.0 - people_bytes as f64 / self.source.cache.memory.bytes_max() as f64;
        // Traffic is uneven, and a thread can be ahead of the others.
        (self.source.limits.ids_bytes_max as f64 * free_share * (progress + 0.05).min(1.0)) as usize
    }
}

impl Counter<'_> {
    /// Adds the visits of a window.
    fn count(self, source: &ScanSource<'_>, visits: &mut SiteVisits) -> Result<Self, ScanError> {
        visits.converter = self.scan.converter.cloned();
        let mut fold = ScanFold::resume(self.scan.query, visits, source.is_cancelled, self.tallies);
        count_window(&mut fold, visits, |tallies| {
            source.check_rows(tallies.rows.len())?;
            Ok(self.rows_memory.resize(tallies.rows_bytes())?)
        })?;
        let mut tallies = fold.suspend();
        tallies
            .rows
            .limit_ids(&self.ids_memory, source.limits.ids_bytes_max)?;
        Ok(Self { tallies, ..self })
    }
}

fn count_window(
    fold: &mut ScanFold<'_>,
    visits: &SiteVisits,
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
    let (mut partial, mut batch) = (Vec::new(), Vec::new());
    for (index, block) in visits.blocks.iter().enumerate() {
        check(&fold.tallies)?;
        let passes = fold.prefilter(index)?;
        let method = fold.batch_method(block);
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
                continue;
            }
            let visit = SegmentRef {
                block_index: index as u32,
                block,
                segment,
                number,
            };
            if !visits.owns(&[visit]) {
                continue;
            }
            match method.filter(|it| it.accepts(&visit, passes)) {
                Some(method) => {
                    batch.push(visit);
                    if batch.len() == method.visits_max() {
                        fold.count_batch(method, &mut batch);
                    }
                }
                None if passes == SegmentMatch::Yes => fold.count_passing(visit),
                None => fold.count(&[visit]),
            }
            check_sometimes(fold)?;
        }
        if let Some(method) = method {
            fold.count_batch(method, &mut batch);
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
