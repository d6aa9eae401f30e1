//! Event runs: a visitor's events without a gap longer than the visit timeout.

use ringtail_proto::HourStart;
use smallvec::SmallVec;

use super::{applied_event::AppliedEvent, segment::VisitSegment};
use crate::Values;

/// A maximal sequence of events in event time, including engagement events.
///
/// Two runs are connected if they share a visitor id and the gap between their spans is at most the timeout. Growing a
/// run never disconnects it, so merging connected runs gives the same result for any order of events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventRun {
    /// All visitor ids of the run's events, sorted.
    pub(crate) ids: SmallVec<[u64; 2]>,
    /// Sorted by hour and never empty.
    pub(crate) segments: SmallVec<[Box<VisitSegment>; 1]>,
    /// The hot row that holds the current version of the run, or `None` if it has changed since it was written.
    pub(crate) written_in: Option<u8>,
}

impl EventRun {
    /// Creates a run from a single event.
    pub(crate) fn from_event(hour: HourStart, event: &AppliedEvent, values: &Values) -> Self {
        let mut run = Self {
            ids: SmallVec::new(),
            segments: SmallVec::new(),
            written_in: None,
        };
        run.add(hour, event, values);
        run
    }

    /// Rebuilds a run from its stored segments.
    pub(crate) fn from_segments(ids: &[u64], mut segments: Vec<VisitSegment>) -> Self {
        segments.sort_by_key(|segment| segment.hour);
        let mut run = Self {
            ids: SmallVec::new(),
            segments: segments.into_iter().map(Box::new).collect(),
            written_in: None,
        };
        for id in ids {
            run.add_id(*id);
        }
        run
    }

    /// Returns the time of the first event.
    pub(crate) fn first_ms(&self) -> i64 {
        self.segments
            .first()
            .map_or(i64::MAX, |segment| segment.first.time_ms)
    }

    /// Returns the time of the last event.
    pub(crate) fn last_ms(&self) -> i64 {
        self.segments
            .last()
            .map_or(i64::MIN, |segment| segment.last_ms)
    }

    /// Returns the visitor id of the earliest event, to which the run's visits are attributed.
    pub(crate) fn visitor(&self) -> u64 {
        self.segments
            .first()
            .map_or(0, |segment| segment.first.visitor)
    }

    /// Returns whether the span `first_ms..=last_ms` is within the timeout of this run's span.
    pub(crate) fn is_near(&self, first_ms: i64, last_ms: i64, timeout_ms: i64) -> bool {
        first_ms <= self.last_ms().saturating_add(timeout_ms)
            && last_ms >= self.first_ms().saturating_sub(timeout_ms)
    }

    /// Returns whether this run supersedes another one: it shares a visitor id and contains the other's span.
    pub(crate) fn covers(&self, ids: &[u64], first_ms: i64, last_ms: i64) -> bool {
        self.first_ms() <= first_ms
            && last_ms <= self.last_ms()
            && ids.iter().any(|id| self.ids.contains(id))
    }

    /// Adds an event.
    pub(crate) fn add(&mut self, hour: HourStart, event: &AppliedEvent, values: &Values) {
        self.written_in = None;
        for id in event.ids() {
            self.add_id(id);
        }
        match self.find(hour) {
            Ok(position) => {
                if let Some(segment) = self.segments.get_mut(position) {
                    segment.add(event, values);
                }
            }
            Err(position) => {
                let segment = VisitSegment::from_event(hour, event, values);
                self.segments.insert(position, Box::new(segment));
            }
        }
    }

    /// Absorbs all events of another run.
    pub(crate) fn merge(&mut self, other: Self, values: &Values) {
        self.written_in = None;
        for id in &other.ids {
            self.add_id(*id);
        }
        for segment in other.segments {
            match self.find(segment.hour) {
                Ok(position) => {
                    if let Some(known) = self.segments.get_mut(position) {
                        known.merge(&segment, values);
                    }
                }
                Err(position) => self.segments.insert(position, segment),
            }
        }
    }

    /// Returns the segment of an hour.
    pub(crate) fn segment(&self, hour: HourStart) -> Option<&VisitSegment> {
        let position = self.find(hour).ok()?;
        self.segments.get(position).map(|segment| &**segment)
    }

    /// Returns the segment of an hour for modification, and marks the run as unwritten.
    pub(crate) fn segment_mut(&mut self, hour: HourStart) -> Option<&mut VisitSegment> {
        self.written_in = None;
        let position = self.find(hour).ok()?;
        self.segments
            .get_mut(position)
            .map(|segment| &mut **segment)
    }

    fn find(&self, hour: HourStart) -> Result<usize, usize> {
        // Nearly every run has one segment, and the next event usually goes into the latest.
        match self.segments.last() {
            Some(segment) if segment.hour == hour => Ok(self.segments.len() - 1),
            Some(segment) if segment.hour < hour => Err(self.segments.len()),
            _ => self
                .segments
                .binary_search_by_key(&hour, |segment| segment.hour),
        }
    }

    fn add_id(&mut self, id: u64) {
        if let Err(position) = self.ids.binary_search(&id) {
            self.ids.insert(position, id);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{
        Money, NO_VALUE,
        interner::Interner,
        visit::{
            details::{Detail, Details},
            event_kind::EventKind,
            hit_sum::HitKind,
        },
        zone::HOUR_MS,
    };

    /// Generates an event and its details, which are not interned yet.
    fn event() -> impl Strategy<Value = (AppliedEvent, Details)> {
        let kind = prop_oneof![
            Just(EventKind::Pageview),
            Just(EventKind::Engagement),
            any::<bool>().prop_map(|is_interactive| EventKind::Custom { is_interactive }),
        ];
        let numbers = (0..4 * HOUR_MS, any::<u64>(), 1..4_u64, 0..4_u64, 0..5_u32);
        let more = (0..102_u8, any::<u32>(), 0..3_u32, -5..5_i64, 0..8_u8);
        (kind, numbers, more).prop_map(
            |(
                kind,
                (time_ms, id, visitor, previous, value),
                (scroll, engaged_ms, goals, amount, listed),
            )| {
                let event = AppliedEvent {
                    time_ms,
                    begins_ms: time_ms - time_ms % HOUR_MS / 2,
                    id,
                    visitor,
                    visitor_previous: previous,
                    attendance: crate::block::Attendance::Present,
                    knows: [true; 3],
                    kind,
                    name: value,
                    page: value + 10,
                    hostname: 20,
                    client: value,
                    geo: value,
                    acquisition: value,
                    keeps_source: value == 0,
                    scroll_plus_one: scroll,
                    engaged_ms,
                    details: NO_VALUE,
                    is_listed: listed > 0,
                    is_join: false,
                };
                let goals = (0..goals).map(|goal| Detail {
                    kind: HitKind::GOAL,
                    key: NO_VALUE,
                    value: goal,
                });
                let details = Details {
                    values: goals.collect(),
                    revenue: (amount != 0).then(|| Money {
                        currency: ringtail_proto::CurrencyCode::parse(b"EUR")
                            .expect("the currency code is valid"),
                        amount_micros: amount * (i64::MAX / 5),
                        events: value % 2,
                    }),
                };
                (event, details)
            },
        )
    }

    fn run_from_events(events: &[AppliedEvent], values: &Values) -> EventRun {
        let hour = |event: &AppliedEvent| HourStart(event.time_ms / HOUR_MS * HOUR_MS);
        let mut run = EventRun::from_event(hour(&events[0]), &events[0], values);
        for event in &events[1..] {
            run.add(hour(event), event, values);
        }
        run
    }

    proptest! {
        #[test]
        fn merge_is_associative_and_commutative(
            events in prop::collection::vec(event(), 3..40),
            cuts in (0.0..1.0_f64, 0.0..1.0_f64),
        ) {
            let mut interner = Interner::default();
            let events: Vec<AppliedEvent> = events
                .into_iter()
                .map(|(event, details)| AppliedEvent {
                    details: interner.details(details),
                    ..event
                })
                .collect();
            let values = interner.values();
            let merged = |mut one: EventRun, other: EventRun| {
                one.merge(other, values);
                one
            };
            let at = |share: f64, of: usize| 1 + (share * (of - 2) as f64) as usize;
            let second = at(cuts.0, events.len()).max(2).min(events.len() - 1);
            let first = 1 + (cuts.1 * (second - 1) as f64) as usize;
            let first = first.min(second - 1).max(1);
            let (a, b, c) = (
                run_from_events(&events[..first], values),
                run_from_events(&events[first..second], values),
                run_from_events(&events[second..], values),
            );
            let left = merged(merged(a.clone(), b.clone()), c.clone());
            prop_assert_eq!(&left, &merged(a.clone(), merged(b.clone(), c.clone())));
            prop_assert_eq!(&merged(a.clone(), b.clone()), &merged(b.clone(), a.clone()));
            prop_assert_eq!(&left, &merged(c, merged(b, a)));
            prop_assert_eq!(&left, &run_from_events(&events, values));
        }
    }
}
