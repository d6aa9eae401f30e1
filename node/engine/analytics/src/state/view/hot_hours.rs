//! Conversion of a view's event runs into the rows and cells of an hour.

use std::hint::black_box;

use ringtail_proto::HourStart;

use super::SiteView;
use crate::{
    CellTable, Dimension, HitSelection,
    cell::DimensionFold,
    rows::HourRows,
    visit::{derive::visit_of_hour, event_run::EventRun, segment::VisitSegment},
};

/// The segments and events of this many runs fit into the L1 cache.
const BATCH_RUNS: usize = 64;

impl SiteView {
    pub(super) fn hot_rows(
        &self,
        hour: HourStart,
        selection: HitSelection,
        is_included: impl Fn(&VisitSegment) -> bool,
    ) -> HourRows {
        let Some((_, remainder_counts)) = self.hours.get(&hour) else {
            return HourRows::default();
        };
        let mut rows = HourRows::new(self.values.clone(), remainder_counts.clone());
        self.for_each_run_batch(|runs| {
            self.push_rows(runs, hour, selection, &is_included, &mut rows)
        });
        rows
    }

    /// Returns the cells of an in-memory hour, or an empty table for any other hour.
    #[must_use]
    pub fn fold_hour(&self, hour: HourStart, dimension: Dimension) -> CellTable {
        let Some((_, remainder_counts)) = self.hours.get(&hour) else {
            return CellTable::new(dimension);
        };
        let mut rows = HourRows::new(self.values.clone(), remainder_counts.clone());
        let mut fold = DimensionFold::new(dimension);
        self.for_each_run_batch(|runs| {
            rows.clear();
            self.push_rows(runs, hour, HitSelection::Of(dimension), |_| true, &mut rows);
            fold.add_rows(rows.iter(), &rows, self.settings.sketch_key);
        });
        fold.finish(&rows)
    }

    /// Returns an approximate upper bound on the visits of an in-memory hour, or 0 for any other hour.
    pub(crate) fn visits_at_most(&self, hour: HourStart) -> usize {
        let minutes = self
            .hours
            .get(&hour)
            .into_iter()
            .flat_map(|(minutes, _)| minutes.iter());
        let events: u64 = minutes.map(|(_, minute)| minute.events).sum();
        let visitors: usize = self.chunks.iter().map(|chunk| chunk.len()).sum();
        visitors.min(events as usize)
    }

    fn push_rows(
        &self,
        runs: &[&EventRun],
        hour: HourStart,
        selection: HitSelection,
        is_included: impl Fn(&VisitSegment) -> bool,
        rows: &mut HourRows,
    ) {
        for run in runs {
            let Some(visit) = visit_of_hour(run, hour) else {
                continue;
            };
            let position = visit
                .segments
                .iter()
                .position(|segment| segment.hour == hour);
            if let (Some(segment), Some(position)) = (run.segment(hour), position)
                && is_included(segment)
            {
                let visit = visit.with_sums(&self.values, selection);
                if let (Some(sums), Some(facts)) = (visit.sums(position), visit.facts(position)) {
                    rows.push(sums, &facts, selection);
                }
            }
        }
    }

    /// Calls `each` for all runs, in batches. Their segments and events are scattered in memory, so a short loop first
    /// prefetches a batch with overlapping loads instead of waiting for each in turn.
    pub(crate) fn for_each_run_batch<'a>(&'a self, mut each: impl FnMut(&[&'a EventRun])) {
        let mut runs = self.runs().peekable();
        let mut batch = Vec::with_capacity(BATCH_RUNS);
        while runs.peek().is_some() {
            batch.clear();
            batch.extend(runs.by_ref().take(BATCH_RUNS));
            let segments = || batch.iter().filter_map(|run| run.segments.last());
            for segment in segments() {
                black_box((
                    segment.hour,
                    segment.last_ms,
                    segment.origin.is_some(),
                    segment.list.len(),
                ));
            }
            for segment in segments() {
                black_box(segment.list.events().first().map(|event| event.offset_ms));
            }
            each(&batch);
        }
    }
}
