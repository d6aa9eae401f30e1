//! The stored forms of one event run: whole in the hot state, and hour by hour in the rows of visits.

use std::borrow::Cow;

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::{
    HitSelection, Values,
    visit::{
        derive::{Visit, VisitFacts, visits},
        event_run::EventRun,
        remap::Remap,
        segment::VisitSegment,
        sums::EventSums,
    },
};

/// The segment of an event run in this hour, with information about the whole run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredRow {
    /// The run's visitor ids.
    pub(crate) ids: SmallVec<[u64; 2]>,
    /// The times of the run's first and last event, which identify the other hours that hold it.
    pub(crate) run_first_ms: i64,
    pub(crate) run_last_ms: i64,
    pub(crate) segment: VisitSegment,
    /// Facts derived from the visit's other hours. `None` if the segment is the whole run, or if the visit has only
    /// engagement events and does not count.
    pub(crate) facts: Option<VisitFacts>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredRun {
    pub(crate) home: u64,
    pub(crate) ids: SmallVec<[u64; 2]>,
    pub(crate) segments: Vec<VisitSegment>,
}

/// Returns the rows of an event run in the selected hours.
pub(crate) fn rows_of_run<'a>(
    run: &'a EventRun,
    values: &'a Values,
    mut is_selected: impl FnMut(HourStart) -> bool + 'a,
) -> impl Iterator<Item = StoredRow> + 'a {
    let is_whole = run.segments.len() == 1;
    visits(run).flat_map(move |visit| {
        let positions = visit.segments.iter().enumerate();
        let positions = positions.filter(|(_, segment)| is_selected(segment.hour));
        let selected: Vec<(usize, &VisitSegment)> =
            positions.map(|(at, segment)| (at, *segment)).collect();
        let summed =
            (!is_whole && !selected.is_empty()).then(|| visit.with_sums(values, HitSelection::All));
        selected
            .into_iter()
            .map(move |(position, segment)| StoredRow {
                ids: run.ids.clone(),
                run_first_ms: run.first_ms(),
                run_last_ms: run.last_ms(),
                segment: segment.clone(),
                facts: summed.as_ref().and_then(|visit| visit.facts(position)),
            })
    })
}

impl StoredRow {
    /// Returns whether the run has no segment in another hour.
    pub(crate) fn has_whole_run(&self) -> bool {
        self.run_first_ms == self.segment.first.time_ms && self.run_last_ms == self.segment.last_ms
    }

    /// Returns the segment's sums, with the selected hits, and the visit's facts. Returns `None` if the visit does not
    /// count.
    pub(crate) fn sums_and_facts(
        &self,
        values: &Values,
        selection: HitSelection,
    ) -> Option<(Cow<'_, EventSums>, Cow<'_, VisitFacts>)> {
        if let Some(facts) = &self.facts {
            return Some((self.segment.sums(values, selection), Cow::Borrowed(facts)));
        }
        let visit = self
            .has_whole_run()
            .then(|| Visit::from_segment(&self.segment))?;
        let (sums, facts) = visit.with_sums(values, selection).into_first()?;
        Some((sums, Cow::Owned(facts)))
    }

    /// Translates value ids to another dictionary, or folds values into the remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.segment.remap(remap);
        if let Some(facts) = &mut self.facts {
            facts.remap(remap);
        }
    }

    /// Passes every value that the row uses to `values`.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        self.segment.collect(values);
        if let Some(facts) = &self.facts {
            facts.collect(values);
        }
    }
}
