//! The visitors of one user, and the joins that keep a visit whole when its sender drops the visitor id at login.
//!
//! Event runs merge if they share a visitor id. An event that names only its user therefore also takes the ids of the
//! user's visitors. Its minute is remembered, so that a link that arrives later can add its id to the same run. Events
//! that name their device take no other ids, which keeps simultaneous visits on two devices apart.
//!
//! Joins cannot be undone, so the result depends on the order of arrival once a user exceeds one of the limits below.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::{DAY_MS, zone::MINUTE_MS};

/// The maximum number of visitors of a user. The least recently seen one is dropped.
const LINKS_MAX: usize = 1_000;
/// The maximum number of remembered minutes. The earliest one is dropped.
const MINUTES_MAX: usize = 2_000;
/// A user id with more visitors at one time is shared, and joins no further visits.
const ACTIVE_LINKS_MAX: usize = 64;
/// The number of days before its first event and after its last one on which a lasting id joins visits.
const LASTING_JOIN_DAYS: (i64, i64) = (3, 30);
/// The corresponding numbers of days for a daily hash.
const DAILY_JOIN_DAYS: (i64, i64) = (1, 1);

/// The data about one user id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Person {
    /// Sorted by visitor.
    pub(crate) links: Vec<VisitorLink>,
    /// The earliest event without a device of each minute and visitor, sorted by those two.
    minutes: Vec<UserEvent>,
}

/// A visitor id that occurred together with the user id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VisitorLink {
    /// The visitor id.
    pub visitor: u64,
    is_lasting: bool,
    /// The time of the first event with both ids.
    pub first_ms: i64,
    /// The time of the last event with both ids.
    pub last_ms: i64,
}

/// The time and visitor of an event with the user id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UserEvent {
    pub(crate) time_ms: i64,
    pub(crate) visitor: u64,
    pub(crate) is_lasting: bool,
}

/// A visitor id that must be added to the run of an event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Join {
    pub(crate) event: UserEvent,
    pub(crate) visitor: u64,
}

impl UserEvent {
    const fn key(&self) -> (i64, u64) {
        (self.time_ms.div_euclid(MINUTE_MS), self.visitor)
    }
}

impl VisitorLink {
    /// Returns the period in which events join this visitor. It consists of whole days, so it rarely changes.
    const fn join_period(&self) -> Range<i64> {
        let (before, after) = if self.is_lasting {
            LASTING_JOIN_DAYS
        } else {
            DAILY_JOIN_DAYS
        };
        (self.first_ms.div_euclid(DAY_MS) - before) * DAY_MS
            ..(self.last_ms.div_euclid(DAY_MS) + after + 1) * DAY_MS
    }

    /// Two daily hashes are never joined, because their addresses or user agents show that they are different devices.
    fn join(&self, event: UserEvent) -> Option<Join> {
        let visitor = self.visitor;
        let is_joined = visitor != event.visitor
            && (self.is_lasting || event.is_lasting)
            && self.join_period().contains(&event.time_ms);
        is_joined.then_some(Join { event, visitor })
    }
}

impl Person {
    /// Links the visitor of an event to the user, and adds the resulting joins of earlier events.
    pub(crate) fn link(&mut self, event: UserEvent, joins: &mut Vec<Join>) {
        let mut link = VisitorLink {
            visitor: event.visitor,
            is_lasting: event.is_lasting,
            first_ms: event.time_ms,
            last_ms: event.time_ms,
        };
        let position = self
            .links
            .partition_point(|known| known.visitor < event.visitor);
        let before = match self.links.get_mut(position) {
            Some(known) if known.visitor == event.visitor => {
                link.is_lasting |= known.is_lasting;
                link.first_ms = link.first_ms.min(known.first_ms);
                link.last_ms = link.last_ms.max(known.last_ms);
                Some(std::mem::replace(known, link))
            }
            _ => {
                self.links.insert(position, link);
                None
            }
        };
        if before.is_none_or(|before| before.join_period() != link.join_period())
            && !self.is_shared_at(event.time_ms)
        {
            let is_new =
                |event: &&UserEvent| before.is_none_or(|before| before.join(**event).is_none());
            let events = self.minutes.iter().filter(is_new);
            joins.extend(events.filter_map(|event| link.join(*event)));
        }
        if self.links.len() > LINKS_MAX {
            let oldest = self.links.iter().min_by_key(|link| link.last_ms).copied();
            self.links.retain(|link| Some(*link) != oldest);
        }
    }

    /// Records an event without a device, and adds its joins.
    pub(crate) fn add_event_without_device(&mut self, event: UserEvent, joins: &mut Vec<Join>) {
        let position = self
            .minutes
            .partition_point(|known| known.key() < event.key());
        if let Some(known) = self
            .minutes
            .get_mut(position)
            .filter(|known| known.key() == event.key())
        {
            // The shortest visit timeout is a minute, so the event is in a run that already has the ids.
            known.time_ms = known.time_ms.min(event.time_ms);
            return;
        }
        self.minutes.insert(position, event);
        if self.minutes.len() > MINUTES_MAX {
            self.minutes.remove(0);
        }
        if !self.is_shared_at(event.time_ms) {
            joins.extend(self.links.iter().filter_map(|link| link.join(event)));
        }
    }

    fn is_shared_at(&self, time_ms: i64) -> bool {
        let mut active = self
            .links
            .iter()
            .filter(|link| link.join_period().contains(&time_ms));
        active.nth(ACTIVE_LINKS_MAX).is_some()
    }

    /// Returns true if the user's links may have joined visits.
    pub(super) const fn has_events_without_device(&self) -> bool {
        !self.minutes.is_empty()
    }

    pub(super) fn has_data_before(&self, time_ms: i64) -> bool {
        self.links.iter().any(|link| link.last_ms < time_ms)
            || self.minutes.iter().any(|event| event.time_ms < time_ms)
    }

    pub(super) fn remove_before(&mut self, time_ms: i64) {
        self.links.retain(|link| link.last_ms >= time_ms);
        self.minutes.retain(|event| event.time_ms >= time_ms);
    }
}
