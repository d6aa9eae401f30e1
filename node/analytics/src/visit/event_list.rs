//! What happened in a visit's part of an hour, event by event: what filters and combinations look at.

use serde::{Deserialize, Serialize};

use super::{applied_event::EventKind, part::Remap, touch_sum::TouchKind};
use crate::{ValueId, growth::make_room};

/// A part lists its first events up to so many. Robots have more; people do not.
pub(crate) const LISTED_EVENTS_MAX: usize = 1_000;

/// One event. Those that are alike in all of this are interchangeable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ListedEvent {
    /// Since the beginning of the hour.
    pub(crate) offset_ms: u32,
    pub(crate) kind: EventKind,
    pub(crate) name: ValueId,
    pub(crate) page: ValueId,
    pub(crate) hostname: ValueId,
    /// Position of its [`super::details::Details`].
    pub(crate) details: ValueId,
    pub(crate) engaged_ms: u32,
    pub(crate) scroll_plus_one: u8,
}

impl ListedEvent {
    /// An hour's first two milliseconds are one instant here: a cut at 0 marks parts from before there were lists.
    fn is_before(&self, cut_ms: u32) -> bool {
        self.offset_ms.max(1) < cut_ms
    }
}

/// The events of a part in order, up to an instant. A commutative monoid: what is beyond the first
/// [`LISTED_EVENTS_MAX`] events of a set is so in every larger set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EventList {
    events: Vec<ListedEvent>,
    /// Events from here on are in the part's sums alone.
    until_ms: u32,
}

impl Default for EventList {
    fn default() -> Self {
        Self::of(Vec::new())
    }
}

impl EventList {
    /// Of events that came before there were lists.
    pub(crate) const fn unlisted() -> Self {
        Self {
            events: Vec::new(),
            until_ms: 0,
        }
    }

    /// Of events in order, all that there are.
    pub(crate) const fn of(events: Vec<ListedEvent>) -> Self {
        Self {
            events,
            until_ms: u32::MAX,
        }
    }

    /// Events from here on, in milliseconds of the hour, are not listed.
    pub(crate) const fn until_ms(&self) -> u32 {
        self.until_ms
    }

    /// True when it has every event.
    pub(crate) const fn is_whole(&self) -> bool {
        self.until_ms == u32::MAX
    }

    /// True when it has none because there were no lists.
    pub(crate) const fn is_unlisted(&self) -> bool {
        self.until_ms == 0
    }

    pub(crate) const fn len(&self) -> usize {
        self.events.len()
    }

    pub(crate) fn events(&self) -> &[ListedEvent] {
        &self.events
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.cut(other.until_ms);
        for event in &other.events {
            self.add(*event);
        }
    }

    pub(crate) fn add(&mut self, event: ListedEvent) {
        if !event.is_before(self.until_ms) {
            return;
        }
        // Nearly every event comes after those before it.
        let place = match self.events.last() {
            Some(last) if *last > event => self.events.partition_point(|known| *known < event),
            _ => self.events.len(),
        };
        make_room(&mut self.events);
        self.events.insert(place, event);
        if let Some(first_over) = self.events.get(LISTED_EVENTS_MAX) {
            // With all of its instant, so that nothing but time decides.
            self.cut(first_over.offset_ms.max(1));
        }
    }

    /// Lets go of the events from an instant on.
    pub(crate) fn cut(&mut self, until_ms: u32) {
        if until_ms < self.until_ms {
            self.until_ms = until_ms;
            let listed = self
                .events
                .partition_point(|event| event.is_before(until_ms));
            self.events.truncate(listed);
        }
    }

    /// Replaces every position, for another dictionary or for a remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        for event in &mut self.events {
            event.name = remap.text(TouchKind::EVENT_NAME, event.name);
            event.page = remap.text(TouchKind::PAGE, event.page);
            event.hostname = remap.text(TouchKind::HOSTNAME, event.hostname);
            event.details = remap.details(event.details);
        }
        self.events.sort_unstable();
    }

    /// Notes every value that it uses.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        for event in &self.events {
            values.text(TouchKind::EVENT_NAME, event.name);
            values.text(TouchKind::PAGE, event.page);
            values.text(TouchKind::HOSTNAME, event.hostname);
            values.details(event.details);
        }
    }
}
