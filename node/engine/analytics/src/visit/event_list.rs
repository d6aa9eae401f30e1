//! The individual events of a visit segment, which filters and multi-field breakdowns need.

use serde::{Deserialize, Serialize};

use super::{details::Details, event_kind::EventKind, hit_sum::HitKind, remap::Remap};
use crate::{ValueId, Values, growth::reserve_one};

/// The number of events after which a segment lists only the copies of orders.
pub(crate) const LISTED_EVENTS_MAX: usize = 1_000;

/// A listed event. Events that are equal in all fields are interchangeable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ListedEvent {
    /// The time since the start of the hour.
    pub(crate) offset_ms: u32,
    pub(crate) kind: EventKind,
    pub(crate) name: ValueId,
    pub(crate) page: ValueId,
    pub(crate) hostname: ValueId,
    /// The id of the event's [`super::details::Details`].
    pub(crate) details: ValueId,
    pub(crate) engaged_ms: u32,
    pub(crate) scroll_plus_one: u8,
}

impl ListedEvent {
    /// Returns whether the event is before `limit_ms`. Offsets 0 and 1 count as the same instant, because a limit of 0
    /// marks segments that predate event lists.
    fn is_before(&self, limit_ms: u32) -> bool {
        self.offset_ms.max(1) < limit_ms
    }

    /// Returns whether a list with this limit has the event.
    fn is_listed(&self, limit_ms: u32, values: &Values) -> bool {
        let is_exempt = |details: &Details| details.has(HitKind::ALWAYS_LISTED);
        self.is_before(limit_ms)
            || limit_ms > 0 && values.details(self.details).is_some_and(is_exempt)
    }
}

/// The events of a segment in order, up to a time limit from which the copies of orders are exempt. It is a commutative
/// monoid: an event beyond the first [`LISTED_EVENTS_MAX`] of a set is also beyond them in every superset.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EventList {
    events: Vec<ListedEvent>,
    /// Events from this offset on exist only in the segment's sums, unless they are exempt.
    until_ms: u32,
}

impl Default for EventList {
    fn default() -> Self {
        Self::from_sorted(Vec::new())
    }
}

impl EventList {
    /// Returns the list of a segment that predates event lists.
    pub(crate) const fn unlisted() -> Self {
        Self {
            events: Vec::new(),
            until_ms: 0,
        }
    }

    /// Creates a complete list from sorted events.
    pub(crate) const fn from_sorted(events: Vec<ListedEvent>) -> Self {
        Self {
            events,
            until_ms: u32::MAX,
        }
    }

    /// Returns the offset in the hour from which events are not listed.
    pub(crate) const fn until_ms(&self) -> u32 {
        self.until_ms
    }

    /// Returns whether every event is listed.
    pub(crate) const fn is_complete(&self) -> bool {
        self.until_ms == u32::MAX
    }

    /// Returns whether the list is empty because the segment predates event lists.
    pub(crate) const fn is_unlisted(&self) -> bool {
        self.until_ms == 0
    }

    pub(crate) const fn len(&self) -> usize {
        self.events.len()
    }

    pub(crate) fn events(&self) -> &[ListedEvent] {
        &self.events
    }

    /// Returns the events with an offset.
    pub(crate) fn events_at(&self, offset_ms: u32) -> impl Iterator<Item = &ListedEvent> {
        let first = self.events.partition_point(|it| it.offset_ms < offset_ms);
        let later = self.events.iter().skip(first);
        later.take_while(move |it| it.offset_ms == offset_ms)
    }

    pub(crate) fn merge(&mut self, other: &Self, values: &Values) {
        self.truncate_at(other.until_ms, values);
        for event in &other.events {
            self.add(*event, values);
        }
    }

    pub(crate) fn add(&mut self, event: ListedEvent, values: &Values) {
        if !event.is_listed(self.until_ms, values) {
            return;
        }
        // Events nearly always arrive in order.
        let index = match self.events.last() {
            Some(last) if *last > event => self.events.partition_point(|known| *known < event),
            _ => self.events.len(),
        };
        reserve_one(&mut self.events);
        self.events.insert(index, event);
        if let Some(first_over) = self.events.get(LISTED_EVENTS_MAX) {
            // Drop all events of that instant, so that the limit depends only on time.
            self.truncate_at(first_over.offset_ms.max(1), values);
        }
    }

    /// Replaces a listed event with one that has the same time.
    pub(crate) fn replace(&mut self, old: ListedEvent, new: ListedEvent) {
        let first = self
            .events
            .partition_point(|it| it.offset_ms < old.offset_ms);
        let end = self
            .events
            .partition_point(|it| it.offset_ms <= old.offset_ms);
        let simultaneous = self.events.get_mut(first..end).unwrap_or_default();
        if let Some(event) = simultaneous.iter_mut().find(|event| **event == old) {
            *event = new;
            simultaneous.sort();
        }
    }

    /// Drops the events from this offset on, unless they are exempt.
    pub(crate) fn truncate_at(&mut self, until_ms: u32, values: &Values) {
        if until_ms < self.until_ms {
            self.until_ms = until_ms;
            self.events
                .retain(|event| event.is_listed(until_ms, values));
        }
    }

    /// Sets the limit with which the list was stored.
    pub(crate) const fn restore_limit(&mut self, until_ms: u32) {
        self.until_ms = until_ms;
    }

    /// Translates every value id to another dictionary or to the remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        for event in &mut self.events {
            event.name = remap.text(HitKind::EVENT_NAME, event.name);
            event.page = remap.text(HitKind::PAGE, event.page);
            event.hostname = remap.text(HitKind::HOSTNAME, event.hostname);
            event.details = remap.details(event.details);
        }
        self.events.sort_unstable();
    }

    /// Passes every value that the list uses to `values`.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        for event in &self.events {
            values.text(HitKind::EVENT_NAME, event.name);
            values.text(HitKind::PAGE, event.page);
            values.text(HitKind::HOSTNAME, event.hostname);
            values.details(event.details);
        }
    }
}
