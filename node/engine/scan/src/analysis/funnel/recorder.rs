//! The first stage of a funnel: reduces each visit to the events that can matter to an attempt.

use super::{
    super::{
        bins::BINS,
        labels::{GroupLabeler, Labels, NO_LABEL, StepLabeler, VisitStep},
        matcher::EventMatcher,
        visit::{Visit, VisitEvent},
        window::Window,
    },
    FunnelQuery,
    records::{FunnelRecords, RecordedEvent, RecordedVisit},
    step_matcher::{CHUNK_EVENTS, StepMasks, StepMatcher},
};
use crate::ScanError;

/// Visits are moved to their bins in batches, because a short loop lets the cache misses overlap.
const BATCH_VISITS: usize = 512;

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
        records: FunnelRecords::default(),
    };
    let mut bins: Vec<_> = (0..BINS)
        .map(|_| FunnelRecords::with_capacity(segments / BINS))
        .collect();
    let (mut events, mut masks, mut chunks) = (Vec::new(), StepMasks::default(), Vec::new());
    let period = query.period.start..i64::MAX;
    window.for_each_visit(|visit| {
        if visit.is_on_shared_device() {
            visit.list_events(&period, &mut events)?;
            for (person, own) in visit.events_by_person(&events) {
                matcher.match_listed(visit, &own, &mut chunks);
                recorder.record(visit, person, &mut chunks, own.len(), |index| {
                    own.get(index).copied()
                });
            }
        } else if let Some(stored) = matcher.match_stored(visit, &period, &mut masks) {
            recorder.record(
                visit,
                visit.person(),
                std::slice::from_mut(&mut masks),
                stored.len(),
                |index| stored.get(index),
            );
        } else {
            visit.list_events(&period, &mut events)?;
            matcher.match_listed(visit, &events, &mut chunks);
            recorder.record(visit, visit.person(), &mut chunks, events.len(), |index| {
                events.get(index).copied()
            });
        }
        if recorder.records.visits.len() >= BATCH_VISITS {
            recorder.records.move_to(&mut bins);
        }
        Ok(())
    })?;
    recorder.records.move_to(&mut bins);
    window
        .analyzer
        .track_memory(bins.iter_mut().map(FunnelRecords::shrink).sum());
    Ok(bins)
}

struct Recorder<'a> {
    query: &'a FunnelQuery<'a>,
    scope: EventMatcher<'a>,
    groups: Option<GroupLabeler<'a>>,
    labeler: StepLabeler<'a>,
    /// The latest visits, which have not been moved to their bins yet.
    records: FunnelRecords,
}

impl Recorder<'_> {
    /// Records the `len` events that a person has in a visit. `event_at` returns `None` for engagement events.
    #[inline(always)]
    fn record(
        &mut self,
        visit: &Visit<'_, '_>,
        person: u64,
        chunks: &mut [StepMasks],
        len: usize,
        event_at: impl Fn(usize) -> Option<VisitEvent>,
    ) {
        let query = self.query;
        let has_start = chunks.iter().any(|masks| masks.steps[0] != 0) & self.scope.search(visit);
        let spans_visits = query.within_ms.is_some();
        if !spans_visits && !has_start {
            return;
        }
        let records = &mut self.records;
        let is_unconstrained = !query.is_consecutive
            && visit.end_ms() < query.period.end
            && query
                .within_ms
                .is_none_or(|within_ms| visit.end_ms() - visit.key.start_ms <= within_ms);
        // The steps at which the person's best attempt can end without completing the funnel.
        let mut exit_steps: u16 = (1 << (query.steps.len() - 1)) - 1;
        let (first_event, mut next) = (records.events.len(), (0, NO_LABEL));
        for (chunk, masks) in chunks.iter_mut().enumerate() {
            masks.steps[0] *= u64::from(has_start);
            // An attempt can come from before these events, and for a user also from another device at any time.
            let arrivals = if spans_visits && person != visit.key.visitor {
                u64::MAX
            } else {
                u64::from(spans_visits || chunk > 0)
            };
            let step_masks = masks.steps.get_mut(..query.steps.len()).unwrap_or_default();
            let (usable, passed_steps) = keep_usable_events(step_masks, arrivals);
            if is_unconstrained {
                exit_steps &= !passed_steps;
            }
            let mut remaining = if query.is_consecutive {
                masks.all
            } else {
                usable
            };
            while remaining != 0 {
                let bit = remaining.trailing_zeros();
                remaining &= remaining - 1;
                let index = chunk * CHUNK_EVENTS + bit as usize;
                let Some(event) = event_at(index) else {
                    continue;
                };
                let steps = step_masks
                    .iter()
                    .rfold(0, |steps, mask| steps << 1 | (mask >> bit & 1) as u16);
                if steps & exit_steps != 0 && next.0 <= index {
                    let later =
                        (index + 1..len).filter_map(|index| Some((index, event_at(index)?)));
                    next = self
                        .labeler
                        .next_different(visit, &event, later)
                        .unwrap_or((len, NO_LABEL));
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
        }
        let event_count = (records.events.len() - first_event) as u32;
        if event_count > 0 {
            records.visits.push(RecordedVisit {
                person,
                key: visit.key,
                first_event: first_event as u32,
                event_count,
                has_start,
            });
        }
    }
}

/// Removes the matches that no attempt can take: an attempt takes the first match after its previous step, or from one of the
/// `arrivals` on. Returns the events that remain, and the steps that an attempt within these events gets past.
#[inline(always)]
fn keep_usable_events(steps: &mut [u64], arrivals: u64) -> (u64, u16) {
    let Some((first, later)) = steps.split_first_mut() else {
        return (0, 0);
    };
    let (mut usable, mut previous, mut own_attempts, mut passed) = (*first, *first, *first, 0);
    for (step, matches) in later.iter_mut().enumerate() {
        own_attempts = first_matches(*matches, own_attempts << 1);
        passed |= u16::from(own_attempts != 0) << step;
        previous = first_matches(*matches, previous << 1 | arrivals);
        *matches = previous;
        usable |= previous;
    }
    (usable, passed)
}

/// Returns the first bit of `matches` at or above each bit of `starts`. Adding a start carries it through the gap to that bit.
const fn first_matches(matches: u64, starts: u64) -> u64 {
    ((starts & !matches).wrapping_add(!matches) | starts) & matches
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_carry_finds_the_first_match_of_each_start(bits: [u64; 4]) {
            let (matches, starts) = (bits[0] & bits[1], bits[2] & bits[3]);
            let found = (0..64).filter(|start| starts >> start & 1 == 1).filter_map(|start| (start..64).find(|bit| matches >> bit & 1 == 1));
            prop_assert_eq!(first_matches(matches, starts), found.fold(0, |all, bit| all | 1 << bit));
        }
    }
}
