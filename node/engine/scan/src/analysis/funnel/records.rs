//! The records that a funnel keeps of visits. Most visits have one, so they are more compact than those of other analyses.

use super::super::{bins::bin_of, visit::VisitKey};

/// The recorded visits of one bin.
#[derive(Default)]
pub(super) struct FunnelRecords {
    pub(super) visits: Vec<RecordedVisit>,
    pub(super) events: Vec<RecordedEvent>,
    /// The index and a group of each event that matches the first step, in order.
    pub(super) groups: Vec<(u32, u32)>,
}

#[derive(Clone, Copy)]
pub(super) struct RecordedVisit {
    pub(super) person: u64,
    pub(super) key: VisitKey,
    pub(super) first_event: u32,
    pub(super) event_count: u32,
    /// Whether an attempt starts in the visit.
    pub(super) has_start: bool,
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
    pub(super) fn with_capacity(visits: usize) -> Self {
        Self {
            visits: Vec::with_capacity(visits),
            events: Vec::with_capacity(2 * visits),
            groups: Vec::new(),
        }
    }

    /// Releases unused capacity, and returns the remaining size in bytes.
    pub(super) fn shrink(&mut self) -> usize {
        self.visits.shrink_to_fit();
        self.events.shrink_to_fit();
        size_of_val(self.visits.as_slice())
            + size_of_val(self.events.as_slice())
            + size_of_val(self.groups.as_slice())
    }

    /// Moves each visit to the bin of its person.
    pub(super) fn move_to(&mut self, bins: &mut [Self]) {
        let (mut events, mut groups) = (self.events.drain(..), self.groups.drain(..).peekable());
        for visit in self.visits.drain(..) {
            let Some(bin) = bins.get_mut(bin_of(visit.person)) else {
                continue;
            };
            let (first_event, end) = (
                bin.events.len() as u32,
                visit.first_event + visit.event_count,
            );
            while let Some((event, group)) = groups.next_if(|(event, _)| *event < end) {
                bin.groups
                    .push((event - visit.first_event + first_event, group));
            }
            bin.events
                .extend(events.by_ref().take(visit.event_count as usize));
            bin.visits.push(RecordedVisit {
                first_event,
                ..visit
            });
        }
    }

    pub(super) fn concat<'a>(parts: impl Iterator<Item = &'a Self> + Clone) -> Self {
        let mut all = Self::with_capacity(parts.clone().map(|part| part.visits.len()).sum());
        for part in parts {
            let offset = all.events.len() as u32;
            all.visits
                .extend(part.visits.iter().map(|visit| RecordedVisit {
                    first_event: visit.first_event + offset,
                    ..*visit
                }));
            all.groups.extend(
                part.groups
                    .iter()
                    .map(|(event, group)| (event + offset, *group)),
            );
            all.events.extend_from_slice(&part.events);
        }
        all
    }

    /// Calls `each` with the ordered visits of every person who starts an attempt.
    pub(super) fn for_each_person(&self, mut each: impl FnMut(&[RecordedVisit])) {
        // A hash of the person and the visit's index fit into one integer, which sorts much faster than the visits.
        let hash = |visit: &RecordedVisit| (visit.person ^ visit.person << 32) >> 32;
        let keys = (0..)
            .zip(&self.visits)
            .map(|(index, visit)| hash(visit) << 32 | index);
        let mut keys: Vec<u64> = keys.collect();
        keys.sort_unstable();
        let mut sorted: Vec<_> = keys
            .iter()
            .filter_map(|key| self.visits.get(*key as u32 as usize))
            .copied()
            .collect();
        for visits in sorted.chunk_by_mut(|one, other| hash(one) == hash(other)) {
            if visits.iter().any(|visit| visit.has_start) {
                visits.sort_unstable_by_key(|visit| (visit.person, visit.key));
                visits
                    .chunk_by(|one, other| one.person == other.person)
                    .for_each(&mut each);
            }
        }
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
}
