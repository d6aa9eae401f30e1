//! Whole visits: bounces, durations and engaged ones.

use crate::{
    NO_VALUE, VisitTotals,
    visit::{derive::StartFacts, touch_sum::TouchKind},
};

use super::{
    super::{
        block::ENGAGEMENT,
        condition::Around,
        field::Field,
        question::{Measure, Question},
        seen::{SeenEvent, SeenVisit},
        whole_visits::BlockPart,
    },
    Fold,
};

/// How a question counts whole visits.
#[derive(Clone, Copy)]
pub(super) struct Entrances {
    is_by_page: bool,
    tests_pages: bool,
    with_engaged: bool,
}

impl Entrances {
    /// None when it does not: by single events, pages aside, there is no telling.
    pub(super) fn of(question: &Question) -> Option<Self> {
        let by = &question.by;
        let is_of_single_events = |field: &Field| field.is_of_events() && !field.is_of_pages();
        let is_wanted = question.wants(Measure::WholeVisits);
        (is_wanted && !by.iter().any(is_of_single_events)).then(|| Self {
            is_by_page: by.iter().any(Field::is_of_pages),
            tests_pages: question.filter.tests(&Field::is_of_pages),
            with_engaged: question.wants(Measure::EngagedVisits),
        })
    }
}

impl Fold<'_> {
    /// Whole visits of which an event passes count where they start. By page they count for the one that they enter by, and
    /// under a filter on pages their bounces do.
    #[inline(always)]
    pub(super) fn count_entrance(
        &mut self,
        visit: &SeenVisit,
        parts: &[BlockPart<'_>],
        all_pass: bool,
    ) {
        let Some(Entrances {
            is_by_page,
            tests_pages,
            with_engaged,
        }) = self.entrances
        else {
            return;
        };
        let bucket = self.rows.bucket(visit.first_ms);
        if bucket.is_none() {
            return;
        }
        let has_page = visit.entry.page.id != NO_VALUE || !(is_by_page || tests_pages);
        let enters = has_page && (all_pass || !tests_pages || self.passes_by_entry(visit, parts));
        if !enters && (is_by_page || !tests_pages) {
            return;
        }
        let totals = totals(visit, parts, with_engaged);
        let is_engaged = totals.is_engaged || with_engaged && self.meets_goal(parts);
        for group in self.groups(visit, &SeenEvent::on(Some(visit.entry))) {
            if let Some(row) = self.rows.more(bucket, group) {
                row.cell.add_entrance(&VisitTotals {
                    is_bounce: totals.is_bounce && enters,
                    is_engaged,
                    ..totals
                });
                row.entered += u64::from(enters);
            }
        }
    }

    /// True when an event would pass on the page by which the visit enters.
    fn passes_by_entry(&mut self, visit: &SeenVisit, parts: &[BlockPart<'_>]) -> bool {
        let mut around = Around {
            blocks: self.blocks,
            visit,
            parts,
            page: Some(visit.entry),
            goals: &mut self.goals,
        };
        parts.iter().any(|part| {
            part.events().any(|events| {
                let passing = self.of_events.among(events, &mut around);
                let is_counted = |position| part.block.kind(position) != ENGAGEMENT;
                passing.positions().any(is_counted)
            })
        })
    }

    /// Goals that were set later count, too, and so do those that are gone.
    fn meets_goal(&mut self, parts: &[BlockPart<'_>]) -> bool {
        let blocks = self.blocks;
        let goals = &mut self.goals;
        let met_one = |event: &SeenEvent| {
            let details = event.details(blocks).into_iter();
            let mut values = details.flat_map(|details| &details.values);
            values.any(|detail| detail.kind == TouchKind::GOAL)
        };
        let mut events = parts.iter().flat_map(BlockPart::events);
        events.any(|events| {
            let mut seen = events.positions().map(|at| SeenEvent::at(events.block, at));
            let mut all = 0..goals.len();
            seen.any(|event| met_one(&event))
                || all.any(|goal| !goals.among(goal, events, blocks).is_empty())
        })
    }
}

/// Of the whole visit, whatever passes.
#[inline(always)]
fn totals(visit: &SeenVisit, parts: &[BlockPart<'_>], with_engaged: bool) -> VisitTotals {
    let listed = parts.iter().map(|part| match with_engaged {
        true => part.block.totals(part.part),
        false => part.block.counts(part.part),
    });
    let unlisted = parts.iter().filter_map(BlockPart::unlisted);
    let unlisted = unlisted.map(|unlisted| unlisted.totals);
    let last_ms = parts.iter().map(|part| part.time_ms(part.part.last)).max();
    VisitTotals::from(StartFacts::new(
        visit.first_ms,
        last_ms.unwrap_or(visit.first_ms),
        unlisted.chain(listed),
    ))
}
