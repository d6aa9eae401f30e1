//! Funnels: how far each person gets through a list of steps.

mod attempts;
mod recorder;
mod records;
mod step_matcher;

use std::{cmp::Reverse, iter::repeat_n, ops::Range};

use hashbrown::HashMap;

use self::{
    attempts::{AttemptRules, FunnelEvent},
    recorder::read_window,
    records::{FunnelRecords, RecordedVisit},
};
use super::{
    analyzer::{Analyzer, add_counts, bucket_of},
    labels::{Grouping, Labels, NO_LABEL, VisitStep},
    visit::VisitKey,
};
use crate::{Filter, ScanError};

pub use self::attempts::FUNNEL_STEPS_MAX;

/// A funnel to count.
pub struct FunnelQuery<'a> {
    /// The period that contains the first step.
    pub period: Range<i64>,
    /// The present. Attempts whose time has not run out by then are open.
    pub now_ms: i64,
    /// At most [`FUNNEL_STEPS_MAX`] steps.
    pub steps: Vec<Filter>,
    /// The longest time from the first step to the last, or `None` if they must be in one visit.
    pub within_ms: Option<i64>,
    /// Whether any other event ends an attempt.
    pub is_consecutive: bool,
    /// Groups the attempts by their first event.
    pub grouping: Option<Grouping<'a>>,
    /// The start of each bucket of the trend.
    pub bucket_starts: Vec<i64>,
    /// The cell whose visits are returned.
    pub cell: Option<FunnelCell>,
}

impl FunnelQuery<'_> {
    /// Returns the period whose visits can have a step.
    #[must_use]
    pub fn reach(&self) -> Range<i64> {
        self.period.start..self.period.end.saturating_add(self.within_ms.unwrap_or(0))
    }
}

/// A number in a funnel.
#[derive(Clone, Debug)]
pub struct FunnelCell {
    /// The index of the step.
    pub step: usize,
    /// Whether to select only the people who dropped out.
    pub is_dropped: bool,
    /// The label of a group, or `None` for the total.
    pub group: Option<String>,
    /// The index of a bucket, or `None` for the total.
    pub bucket: Option<usize>,
    /// Narrows the people of the total who dropped out to those with this next step, or to those without one.
    pub exit: Option<Option<VisitStep>>,
}

/// The result of a funnel. Lists of people have one entry for each step that was reached.
pub struct FunnelCounts {
    /// One entry for each step.
    pub steps: Vec<StepCounts>,
    /// The people of each group, in no particular order.
    pub groups: Vec<(String, Vec<u64>)>,
    /// The people of each bucket.
    pub buckets: Vec<Vec<u64>>,
    /// The visits of the query's cell.
    pub cell_visits: Vec<VisitKey>,
}

/// The people who reached one step.
pub struct StepCounts {
    /// Their number.
    pub people: u64,
    /// Those of them who still have time for the next step.
    pub open: u64,
    /// Each one's time since the previous step, in no particular order.
    pub durations_ms: Vec<i64>,
    /// The next steps in the visits of those who dropped out here, with their numbers of people.
    pub went_to: Vec<(VisitStep, u64)>,
}

/// A row of the result other than the total.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Row {
    Group(u32),
    Bucket(usize),
}

#[derive(Default)]
struct FunnelFold {
    /// The people who reached the first step. Those of the later steps each have a duration.
    started: u64,
    /// For each step, the people whose attempt is open there.
    open: [u64; FUNNEL_STEPS_MAX],
    /// Whether the current person has an open attempt that is as long as the best one.
    is_open: bool,
    durations_ms: [Vec<i64>; FUNNEL_STEPS_MAX],
    /// For each step of the funnel, the next step in the visit of each person who dropped out there.
    exits: [Vec<u32>; FUNNEL_STEPS_MAX],
    rows: HashMap<Row, Vec<u64>>,
    cell_visits: Vec<VisitKey>,
    /// Scratch space for one person: the events, the best attempt, and the length of each attempt in each row.
    events: Vec<FunnelEvent>,
    best: Vec<FunnelEvent>,
    lengths: Vec<(Row, Reverse<usize>)>,
}

impl Analyzer<'_> {
    /// Counts a funnel.
    pub fn funnel(&self, query: &FunnelQuery<'_>) -> Result<FunnelCounts, ScanError> {
        let (groups, exit_labels) = (Labels::new(self), Labels::new(self));
        let windows = self.read(&query.reach(), |window| {
            read_window(window, query, &groups, &exit_labels)
        })?;
        let only_group = query
            .cell
            .as_ref()
            .and_then(|cell| Some(groups.number(cell.group.clone()?)));
        let only_exit = query.cell.as_ref().and_then(|cell| cell.exit.clone());
        let only_exit =
            only_exit.map(|step| step.map_or(NO_LABEL, |step| exit_labels.number(step)));
        let folds = self.map_bins(|bin| {
            let records = FunnelRecords::concat(windows.iter().filter_map(|bins| bins.get(bin)));
            let mut fold = FunnelFold::default();
            records.for_each_person(|visits| {
                fold.find_attempts(query, &records, visits, only_group);
                fold.count_attempts(query, &records, visits, only_exit);
            });
            Ok(fold)
        })?;
        let total = folds
            .into_iter()
            .reduce(FunnelFold::merge)
            .unwrap_or_default();
        Ok(total.finish(query, groups.into_list(), &exit_labels.into_list()))
    }
}

impl FunnelFold {
    /// Finds a person's best attempt and the lengths of all attempts, within the cell's group and bucket if there is one.
    fn find_attempts(
        &mut self,
        query: &FunnelQuery<'_>,
        records: &FunnelRecords,
        visits: &[RecordedVisit],
        only_group: Option<u32>,
    ) {
        let Self {
            events,
            best,
            lengths,
            is_open,
            ..
        } = self;
        events.clear();
        best.clear();
        lengths.clear();
        for (number, visit) in (0..).zip(visits) {
            let recorded = records
                .events
                .get(visit.first_event as usize..)
                .unwrap_or_default();
            events.extend(
                (visit.first_event..visit.first_event + visit.event_count)
                    .zip(recorded)
                    .map(|(index, event)| FunnelEvent {
                        time_ms: visit.key.start_ms + i64::from(event.offset_ms),
                        steps: event.steps,
                        location: (number, index),
                    }),
            );
        }
        let spans_visits = query.within_ms.is_some();
        if spans_visits && visits.len() > 1 && !events.is_sorted_by_key(|event| event.time_ms) {
            events.sort_by_key(|event| event.time_ms);
        }
        let rules = AttemptRules {
            steps: query.steps.len(),
            within_ms: query.within_ms.unwrap_or(i64::MAX),
            is_consecutive: query.is_consecutive,
        };
        for events in
            events.chunk_by(|one, other| spans_visits || one.location.0 == other.location.0)
        {
            rules.for_each_attempt(events, |attempt| {
                let Some(first) = attempt
                    .first()
                    .and_then(|index| events.get(*index))
                    .filter(|first| first.time_ms < query.period.end)
                else {
                    return;
                };
                let (groups, bucket) = (
                    || records.groups_of(first.location.1),
                    bucket_of(&query.bucket_starts, first.time_ms),
                );
                let is_other_bucket = query
                    .cell
                    .as_ref()
                    .is_some_and(|cell| cell.bucket.is_some() && cell.bucket != bucket);
                if is_other_bucket
                    || only_group.is_some_and(|only| groups().all(|group| group != only))
                {
                    return;
                }
                let length = Reverse(attempt.len());
                if query.grouping.is_some() {
                    lengths.extend(groups().map(|group| (Row::Group(group), length)));
                }
                if let Some(bucket) = bucket {
                    lengths.push((Row::Bucket(bucket), length));
                }
                if attempt.len() >= best.len() {
                    let can_continue =
                        !query.is_consecutive || attempt.last() == Some(&(events.len() - 1));
                    *is_open = can_continue
                        && query
                            .within_ms
                            .is_some_and(|ms| first.time_ms + ms > query.now_ms);
                }
                if best.first().is_none_or(|known| {
                    (length, first.time_ms) < (Reverse(best.len()), known.time_ms)
                }) {
                    best.clear();
                    best.extend(attempt.iter().filter_map(|index| events.get(*index)));
                }
            });
        }
    }

    fn count_attempts(
        &mut self,
        query: &FunnelQuery<'_>,
        records: &FunnelRecords,
        visits: &[RecordedVisit],
        only_exit: Option<u32>,
    ) {
        let Some(last) = self.best.last() else { return };
        let reached = self.best.len();
        let visit_of = |event: &FunnelEvent| visits.get(event.location.0 as usize);
        self.started += 1;
        for ([earlier, later], durations) in self
            .best
            .array_windows()
            .zip(self.durations_ms.iter_mut().skip(1))
        {
            durations.push(later.time_ms - earlier.time_ms);
        }
        let is_unfinished = reached < query.steps.len();
        let has_dropped = is_unfinished && !self.is_open;
        if let Some(open) = self.open.get_mut(reached - 1) {
            *open += u64::from(is_unfinished && self.is_open);
        }
        let exit = records
            .events
            .get(last.location.1 as usize)
            .filter(|_| has_dropped)
            .map(|event| event.next_step);
        if let Some(exits) = self.exits.get_mut(reached - 1) {
            exits.extend(exit);
        }
        self.lengths.sort_unstable();
        self.lengths.dedup_by_key(|(row, _)| *row);
        for (row, Reverse(length)) in &self.lengths {
            add_counts(self.rows.entry(*row).or_default(), repeat_n(1, *length));
        }
        if let Some(cell) = query
            .cell
            .as_ref()
            .filter(|cell| !cell.is_dropped || has_dropped && cell.step == reached - 1)
            && (only_exit.is_none() || only_exit == exit)
        {
            self.cell_visits.extend(
                self.best
                    .get(cell.step)
                    .and_then(visit_of)
                    .map(|visit| visit.key),
            );
        }
    }

    fn merge(mut self, other: Self) -> Self {
        self.started += other.started;
        for (open, added) in self.open.iter_mut().zip(other.open) {
            *open += added;
        }
        for (durations, added) in self.durations_ms.iter_mut().zip(other.durations_ms) {
            durations.extend(added);
        }
        for (exits, added) in self.exits.iter_mut().zip(other.exits) {
            exits.extend(added);
        }
        for (row, people) in other.rows {
            add_counts(self.rows.entry(row).or_default(), people.into_iter());
        }
        self.cell_visits.extend(other.cell_visits);
        self
    }

    fn finish(
        mut self,
        query: &FunnelQuery<'_>,
        groups: Vec<String>,
        steps: &[VisitStep],
    ) -> FunnelCounts {
        let counts = (0..query.steps.len())
            .zip(self.durations_ms)
            .map(|(index, durations_ms)| {
                let mut people = vec![0; steps.len()];
                for next in self.exits.get(index).into_iter().flatten() {
                    people
                        .get_mut(*next as usize)
                        .into_iter()
                        .for_each(|count| *count += 1);
                }
                let went_to = steps
                    .iter()
                    .cloned()
                    .zip(people)
                    .filter(|(_, people)| *people > 0);
                StepCounts {
                    people: if index == 0 {
                        self.started
                    } else {
                        durations_ms.len() as u64
                    },
                    open: self.open.get(index).copied().unwrap_or_default(),
                    durations_ms,
                    went_to: went_to.collect(),
                }
            });
        let mut take = |row| self.rows.remove(&row);
        FunnelCounts {
            steps: counts.collect(),
            groups: (0..)
                .zip(groups)
                .filter_map(|(group, label)| Some((label, take(Row::Group(group))?)))
                .collect(),
            buckets: (0..query.bucket_starts.len())
                .map(|bucket| take(Row::Bucket(bucket)).unwrap_or_default())
                .collect(),
            cell_visits: self.cell_visits,
        }
    }
}
