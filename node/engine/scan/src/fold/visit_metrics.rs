//! Visit-level metrics: bounces, durations and engaged visits.

use ringtail_analytics::{
    NO_VALUE, VisitTotals,
    block::{ENGAGEMENT, HitKind, visit_totals},
};

use super::{
    super::{
        evaluator::FilterContext,
        field::Field,
        query::{Measure, ScanQuery},
        refs::{EventRef, VisitRef},
        whole_visits::SegmentRef,
    },
    ScanFold,
};

/// Describes how a query counts visit-level metrics.
#[derive(Clone, Copy)]
pub(super) struct VisitMetricOptions {
    is_by_page: bool,
    tests_pages: bool,
    with_engaged: bool,
}

impl VisitMetricOptions {
    /// Returns `None` if the query does not need visit-level metrics or groups by an event field other than the page,
    /// for which they are undefined.
    pub(super) fn for_query(query: &ScanQuery) -> Option<Self> {
        let by = &query.group_by;
        let is_non_page_event_field =
            |field: &Field| field.is_event_field() && !field.is_page_field();
        let is_needed = query.has_measure(Measure::WholeVisits);
        (is_needed && !by.iter().any(is_non_page_event_field)).then(|| Self {
            is_by_page: by.iter().any(Field::is_page_field),
            tests_pages: query.filter.uses_field_directly(&Field::is_page_field),
            with_engaged: query.has_measure(Measure::EngagedVisits),
        })
    }
}

impl ScanFold<'_> {
    /// Counts a visit with a matching event in the bucket where it starts. When grouping by page, it counts for its
    /// entry page. Under a page filter, it counts as a bounce only if the entry page matches.
    #[inline(always)]
    pub(super) fn count_visit_metrics(
        &mut self,
        visit: &VisitRef,
        segments: &[SegmentRef<'_>],
        all_match: bool,
    ) {
        let Some(VisitMetricOptions {
            is_by_page,
            tests_pages,
            with_engaged,
        }) = self.visit_metrics
        else {
            return;
        };
        let bucket = self.tallies.rows.bucket(visit.first_ms);
        if bucket.is_none() {
            return;
        }
        let has_page = visit.entry.page.id != NO_VALUE || !(is_by_page || tests_pages);
        let enters =
            has_page && (all_match || !tests_pages || self.passes_by_entry(visit, segments));
        if !enters && (is_by_page || !tests_pages) {
            return;
        }
        let totals = totals(visit, segments, with_engaged);
        let is_engaged = totals.is_engaged || with_engaged && self.meets_goal(segments);
        for group in self.groups(visit, &EventRef::placeholder(Some(visit.entry))) {
            if let Some(row) = self.tallies.rows.extra(bucket, group) {
                row.cell.add_entrance(&VisitTotals {
                    is_bounce: totals.is_bounce && enters,
                    is_engaged,
                    ..totals
                });
                row.bounce_base_visits += u64::from(enters);
            }
        }
    }

    /// Returns whether any event would match if it were on the visit's entry page.
    fn passes_by_entry(&mut self, visit: &VisitRef, segments: &[SegmentRef<'_>]) -> bool {
        let mut context = FilterContext {
            blocks: self.blocks,
            visit,
            segments,
            page: Some(visit.entry),
            goals: &mut self.goals,
        };
        segments.iter().any(|segment| {
            segment.events().any(|events| {
                let passing = self.event_filter.matching(events, &mut context);
                let is_counted = |position| segment.block.kind(position) != ENGAGEMENT;
                passing.positions().any(is_counted)
            })
        })
    }

    /// Returns whether the visit meets a goal, including goals that were created later or have been deleted.
    fn meets_goal(&mut self, segments: &[SegmentRef<'_>]) -> bool {
        let blocks = self.blocks;
        let goals = &mut self.goals;
        let has_stored_goal = |event: &EventRef| {
            let details = event.details(blocks).into_iter();
            let mut values = details.flat_map(|details| &details.values);
            values.any(|detail| detail.kind == HitKind::GOAL)
        };
        let mut events = segments.iter().flat_map(SegmentRef::events);
        events.any(|events| {
            let mut seen = events.positions().map(|at| EventRef::at(events.block, at));
            let mut all = 0..goals.len();
            seen.any(|event| has_stored_goal(&event))
                || all.any(|goal| !goals.matching(goal, events, blocks).is_empty())
        })
    }
}

/// Returns the totals of the whole visit, regardless of the filter.
#[inline(always)]
fn totals(visit: &VisitRef, segments: &[SegmentRef<'_>], with_engaged: bool) -> VisitTotals {
    let listed = segments.iter().map(|segment| {
        if with_engaged {
            segment.block.totals(segment.segment)
        } else {
            segment.block.counts(segment.segment)
        }
    });
    let unlisted = segments.iter().filter_map(SegmentRef::unlisted);
    let unlisted = unlisted.map(|unlisted| unlisted.totals);
    let last_ms = segments
        .iter()
        .map(|segment| segment.time_ms(segment.segment.last))
        .max();
    visit_totals(
        visit.first_ms,
        last_ms.unwrap_or(visit.first_ms),
        unlisted.chain(listed),
    )
}
