//! The first stage of a funnel: reduces each visit to the events that can matter to an attempt.

use std::ops::Range;

use super::{
    super::{
        labels::{GroupLabeler, Labels, NO_LABEL, StepLabeler, VisitStep},
        matcher::EventMatcher,
        visit::{Visit, VisitEvent, VisitKey},
        window::Window,
    },
    FunnelQuery,
    step_matcher::StepMatcher,
};
use crate::ScanError;

/// People are divided among this many bins, so that each bin is sorted and folded within the CPU cache.
pub(super) const BINS: usize = 128;

/// The recorded visits of some people. Most visits have a record, so their events share one allocation.
#[derive(Clone, Default)]
pub(super) struct FunnelRecords {
    pub(super) visits: Vec<RecordedVisit>,
    pub(super) events: Vec<RecordedEvent>,
    /// The index and a group of each event that matches the first step, in order.
    groups: Vec<(u32, u32)>,
}

#[derive(Clone)]
pub(super) struct RecordedVisit {
    pub(super) person: u64,
    pub(super) key: VisitKey,
    pub(super) events: Range<u32>,
}

#[derive(Clone, Copy)]
pub(super) struct RecordedEvent {
    /// The time since the start of the visit.
    pub(super) offset_ms: u32,
    /// The next different step of the visit, if the person's best attempt can end here.
    pub(super) next_step: u32,
    /// One bit for each step of the funnel that the event can fill.
    pub(super) steps: u16,
}

impl FunnelRecords {
    fn with_capacity(visits: usize) -> Self {
        Self {
            visits: Vec::with_capacity(visits),
            events: Vec::with_capacity(2 * visits),
            groups: Vec::new(),
        }
    }

    /// Concatenates records and groups their visits by person.
    pub(super) fn join<'a>(parts: impl Iterator<Item = &'a Self> + Clone) -> Self {
        let mut all = Self::default();
        all.visits
            .reserve(parts.clone().map(|part| part.visits.len()).sum());
        all.events
            .reserve(parts.clone().map(|part| part.events.len()).sum());
        for part in parts {
            let offset = all.events.len() as u32;
            let moved = |visit: &RecordedVisit| RecordedVisit {
                events: visit.events.start + offset..visit.events.end + offset,
                ..*visit
            };
            all.visits.extend(part.visits.iter().map(moved));
            all.groups.extend(
                part.groups
                    .iter()
                    .map(|(event, group)| (event + offset, *group)),
            );
            all.events.extend_from_slice(&part.events);
        }
        all.visits = group_by_person(&all.visits);
        all
    }

    /// Returns the groups of an event that matches the first step.
    pub(super) fn groups_of(&self, event: u32) -> impl Iterator<Item = u32> {
        let groups = self
            .groups
            .iter()
            .skip(self.groups.partition_point(|(other, _)| *other < event));
        groups
            .take_while(move |(other, _)| *other == event)
            .map(|(_, group)| *group)
    }

    const fn memory_bytes(&self) -> usize {
        size_of_val(self.visits.as_slice())
            + size_of_val(self.events.as_slice())
            + size_of_val(self.groups.as_slice())
    }
}

/// Puts each person's visits together and in order. Keys of people are hashes, so a counting sort by some of their bits leaves
/// little to compare.
fn group_by_person(visits: &[RecordedVisit]) -> Vec<RecordedVisit> {
    let slots = visits.len().next_power_of_two();
    let slot_of = |visit: &RecordedVisit| (visit.person as usize / BINS) & (slots - 1);
    let mut starts = vec![0_u32; slots];
    for visit in visits {
        starts
            .get_mut(slot_of(visit))
            .into_iter()
            .for_each(|count| *count += 1);
    }
    starts
        .iter_mut()
        .fold(0, |sum, count| sum + std::mem::replace(count, sum));
    let mut grouped = visits.to_vec();
    for visit in visits {
        if let Some(next) = starts.get_mut(slot_of(visit))
            && let Some(target) = grouped.get_mut(*next as usize)
        {
            target.clone_from(visit);
            *next += 1;
        }
    }
    for slot in grouped.chunk_by_mut(|one, other| slot_of(one) == slot_of(other)) {
        slot.sort_unstable_by_key(|visit| (visit.person, visit.key));
    }
    grouped
}

/// Returns the records of a window, by bin.
pub(super) fn read_window(
    window: &mut Window<'_>,
    query: &FunnelQuery<'_>,
    groups: &Labels<'_, String>,
    steps: &Labels<'_, VisitStep>,
) -> Result<Vec<FunnelRecords>, ScanError> {
    let mut matcher = StepMatcher::new(window, &query.steps);
    let segments: usize = window
        .visits
        .blocks
        .iter()
        .map(|block| block.segment_count())
        .sum();
    let mut recorder = Recorder {
        query,
        scope: EventMatcher::for_scope(window),
        groups: query
            .grouping
            .as_ref()
            .map(|grouping| GroupLabeler::new(window, grouping, groups)),
        labeler: StepLabeler::new(window, steps),
        bins: (0..BINS)
            .map(|_| FunnelRecords::with_capacity(segments / BINS))
            .collect(),
        selected: Vec::new(),
    };
    let (mut events, mut matches) = (Vec::new(), Vec::new());
    window.for_each_visit(|visit| {
        matcher.search(visit);
        if let Some(stored) = matcher.stored_events(visit, &query.period) {
            recorder.record(visit, stored.steps, |index| stored.get(index));
        } else {
            visit.list_events(&query.period, &mut events)?;
            matches.clear();
            matches.extend(events.iter().map(|event| matcher.steps(event)));
            recorder.record(visit, &matches, |index| events.get(index).copied());
        }
        Ok(())
    })?;
    for records in &mut recorder.bins {
        records.visits.shrink_to_fit();
        records.events.shrink_to_fit();
    }
    window
        .analyzer
        .track_memory(recorder.bins.iter().map(FunnelRecords::memory_bytes).sum());
    Ok(recorder.bins)
}

struct Recorder<'a> {
    query: &'a FunnelQuery<'a>,
    scope: EventMatcher<'a>,
    groups: Option<GroupLabeler<'a>>,
    labeler: StepLabeler<'a>,
    bins: Vec<FunnelRecords>,
    /// Scratch space for the index and steps of a visit's relevant events.
    selected: Vec<(u16, u16)>,
}

impl Recorder<'_> {
    /// Records a visit, given the steps that each of its events matches. `event_at` returns `None` for events to ignore.
    #[inline]
    fn record(
        &mut self,
        visit: &Visit<'_, '_>,
        matches: &[u16],
        event_at: impl Fn(usize) -> Option<VisitEvent>,
    ) {
        let (query, person) = (self.query, visit.person());
        let (count, reached) = self.select_events(visit, matches, person != visit.key.visitor);
        let can_matter = count > 0 && (reached != 0 || query.within_ms.is_some());
        let Some(records) = self
            .bins
            .get_mut(person as usize % BINS)
            .filter(|_| can_matter)
        else {
            return;
        };
        // The person can drop out at any step but the last, unless this visit alone gets past it.
        let mut exit_steps = (1 << (query.steps.len() - 1)) - 1;
        if !query.is_consecutive
            && query
                .within_ms
                .is_none_or(|within_ms| visit.end_ms() - visit.key.start_ms <= within_ms)
        {
            exit_steps &= !(reached >> 1);
        }
        let (start, mut next) = (records.events.len() as u32, (0, NO_LABEL));
        for &(index, steps) in self.selected.iter().take(count) {
            let index = usize::from(index);
            let Some(event) = event_at(index) else {
                continue;
            };
            if steps & exit_steps != 0 && next.0 <= index {
                let mut later =
                    (index + 1..matches.len()).filter_map(|index| Some((index, event_at(index)?)));
                let found =
                    later.find(|(_, other)| !self.labeler.is_same_step(visit, &event, other));
                next = found.map_or((matches.len(), NO_LABEL), |(index, other)| {
                    (index, self.labeler.step(visit, &other))
                });
            }
            // If no attempt gets past the first step, the earliest one counts.
            exit_steps &= !(steps & 1);
            if let Some(groups) = self.groups.as_mut().filter(|_| steps & 1 != 0) {
                records.groups.extend(
                    groups
                        .groups(visit, Some(&event))
                        .iter()
                        .map(|group| (records.events.len() as u32, *group)),
                );
            }
            records.events.push(RecordedEvent {
                offset_ms: (event.time_ms - visit.key.start_ms) as u32,
                next_step: next.1,
                steps,
            });
        }
        records.visits.push(RecordedVisit {
            person,
            key: visit.key,
            events: start..records.events.len() as u32,
        });
    }

    /// Selects the events that an attempt can take, or that can interrupt one. Returns their number, and the steps that the
    /// visit passes in order.
    ///
    /// An attempt takes the first match of a step, so further matches are irrelevant until the previous step occurs again.
    /// For a user, that can happen at any time on another device.
    #[inline]
    fn select_events(
        &mut self,
        visit: &Visit<'_, '_>,
        matches: &[u16],
        has_user: bool,
    ) -> (usize, u16) {
        let first_step = u16::from(self.scope.search(visit));
        let mut open = first_step
            | if self.query.within_ms.is_some() {
                !1
            } else {
                0
            };
        let always_open = if has_user { open } else { first_step };
        if self.selected.len() < matches.len() {
            self.selected.resize(matches.len(), (0, 0));
        }
        let (mut count, mut reached, keeps_all) = (0, 0, self.query.is_consecutive);
        for (index, steps) in (0..).zip(matches) {
            let steps = steps & open;
            open = open & !steps | steps << 1 | always_open;
            reached |= steps & (reached << 1 | 1);
            // Every event is written, because a branch on its steps would often be mispredicted.
            if let Some(slot) = self.selected.get_mut(count) {
                *slot = (index, steps);
            }
            count += usize::from((steps != 0) | keeps_all);
        }
        (count, reached)
    }
}
