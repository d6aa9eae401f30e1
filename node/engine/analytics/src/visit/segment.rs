//! Visit segments: the events of one event run in one local hour.

use std::borrow::Cow;

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};

use super::{
    applied_event::AppliedEvent,
    event_kind::EventKind,
    event_list::{EventList, LISTED_EVENTS_MAX, ListedEvent},
    hit_sum::HitSelection,
    origin::Origin,
    remap::Remap,
    sums::{EventSums, SegmentSums},
    views::{self, EntryExitViews},
};
use crate::Values;

/// The events of a run in one local hour. It is a commutative monoid, so the result does not depend on the order or
/// grouping of arrival.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VisitSegment {
    pub(crate) hour: HourStart,
    /// The earliest event of any kind.
    pub(crate) first: FirstEvent,
    /// The time of the latest event of any kind.
    pub(crate) last_ms: i64,
    /// The earliest non-engagement event, with the attributes of the visit.
    pub(crate) origin: Option<Origin>,
    pub(crate) list: EventList,
    /// The sums over all events, or `None` if the list is complete.
    pub(crate) sums: Option<Box<SegmentSums>>,
}

/// The earliest event and its visitor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct FirstEvent {
    pub(crate) time_ms: i64,
    pub(crate) id: u64,
    pub(crate) visitor: u64,
}

impl FirstEvent {
    const fn from_event(event: &AppliedEvent) -> Self {
        Self {
            time_ms: event.begins_ms,
            id: event.id,
            visitor: event.visitor,
        }
    }
}

impl VisitSegment {
    /// Creates a segment from a single event.
    pub(crate) fn from_event(hour: HourStart, event: &AppliedEvent, values: &Values) -> Self {
        let mut segment = Self {
            hour,
            first: FirstEvent::from_event(event),
            last_ms: event.time_ms,
            origin: None,
            list: EventList::default(),
            sums: None,
        };
        segment.add(event, values);
        segment
    }

    /// Adds an event of this hour.
    pub(crate) fn add(&mut self, event: &AppliedEvent, values: &Values) {
        self.first = self.first.min(FirstEvent::from_event(event));
        self.last_ms = self.last_ms.max(event.time_ms);
        if event.is_join {
            return;
        }
        if event.kind != EventKind::Engagement {
            self.origin = Origin::merge(self.origin, Some(Origin::from_event(event)), values);
        }
        let listed = event.to_listed(self.hour);
        let stays_complete = event.is_listed && self.list.len() < LISTED_EVENTS_MAX;
        if !stays_complete {
            self.ensure_sums(values);
        }
        if let Some(sums) = &mut self.sums {
            sums.sums.add(&listed, values, HitSelection::All);
            // Unlisted events break ties by event id, as older nodes in the ring do.
            let hash = if event.is_listed {
                views::page_hash(values.text(listed.page).map_or("", |page| page))
            } else {
                event.id
            };
            sums.views.add(&listed, self.hour, hash);
        }
        if event.is_listed {
            self.list.add(listed, values)
        } else {
            self.list.truncate_at(0, values)
        }
    }

    /// Adds all events of another segment of the same hour.
    pub(crate) fn merge(&mut self, other: &Self, values: &Values) {
        self.first = self.first.min(other.first);
        self.last_ms = self.last_ms.max(other.last_ms);
        self.origin = Origin::merge(self.origin, other.origin, values);
        let listed = self.list.len() + other.list.len();
        if other.sums.is_some() || listed > LISTED_EVENTS_MAX {
            self.ensure_sums(values);
        }
        if let Some(sums) = &mut self.sums {
            sums.sums.merge(&other.sums(values, HitSelection::All));
            sums.views.merge(match &other.sums {
                Some(sums) => sums.views,
                None => EntryExitViews::from_events_hashed(other.list.events(), other.hour, values),
            });
        }
        self.list.merge(&other.list, values);
    }

    /// Replaces a listed event with one that differs only in its name and its details.
    pub(crate) fn replace(&mut self, old: ListedEvent, new: ListedEvent, values: &Values) {
        if let Some(sums) = &mut self.sums {
            sums.sums.replace(&old, &new, values);
        }
        self.list.replace(old, new);
    }

    /// Returns the sums over all events, with at least the selected hits.
    pub(crate) fn sums(&self, values: &Values, selection: HitSelection) -> Cow<'_, EventSums> {
        match &self.sums {
            Some(sums) => Cow::Borrowed(&sums.sums),
            None => Cow::Owned(EventSums::from_events(
                self.list.events(),
                values,
                selection,
            )),
        }
    }

    /// Returns the segment's first and last page view.
    pub(crate) fn views(&self, values: &Values) -> EntryExitViews {
        match &self.sums {
            Some(sums) => sums.views,
            None => EntryExitViews::from_events(self.list.events(), self.hour, values),
        }
    }

    /// Computes the sums if they do not exist yet. This must happen before the list drops an event.
    fn ensure_sums(&mut self, values: &Values) {
        if self.sums.is_none() {
            let events = self.list.events();
            self.sums = Some(Box::new(SegmentSums {
                sums: EventSums::from_events(events, values, HitSelection::All),
                views: EntryExitViews::from_events_hashed(events, self.hour, values),
            }));
        }
    }

    /// Returns whether the event that can open a visit keeps the source of the previous visit.
    pub(crate) fn keeps_source(&self) -> bool {
        self.origin.is_some_and(|origin| origin.inherited.is_some())
    }

    /// Translates every value id to another dictionary or to the remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        if let Some(origin) = &mut self.origin {
            origin.remap(remap);
        }
        self.list.remap(remap);
        if let Some(sums) = &mut self.sums {
            sums.remap(remap);
        }
    }

    /// Passes every value that the segment uses to `values`.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        if let Some(mut origin) = self.origin {
            origin.remap(values);
        }
        self.list.collect(values);
        if let Some(sums) = &self.sums {
            sums.collect(values);
        }
    }
}
