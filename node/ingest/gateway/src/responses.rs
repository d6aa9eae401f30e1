//! The outcomes of collect requests, before a dialect formats them.

use std::fmt;

use ringtail_proto::{DropReason, Verdict};
use serde::Serialize;

use crate::ignored_fields::IgnoredFields;

/// The outcome of an event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlausibleResponse {
    /// The drop reason of each site that dropped the event.
    pub dropped: Vec<DropReason>,
    /// The invalid fields that were ignored.
    pub ignored_fields: IgnoredFields,
}

/// The outcome of a batch. Each event is in exactly one of the four counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct EventsResponse {
    /// Events that were counted and are visible in the next query.
    pub accepted: u32,
    /// Events that were already counted under the same id.
    pub duplicate: u32,
    /// Events that are counted but not yet merged into completed hours, or durable but not yet counted.
    pub pending: u32,
    /// True if the partition has no quorum, so the verdicts are not known yet.
    #[serde(skip)]
    pub is_waiting: bool,
    /// The dropped events, ordered by position in the request.
    pub dropped: Vec<DroppedEvent>,
    /// The number of dropped events, by reason.
    pub dropped_by_reason: std::collections::BTreeMap<&'static str, u32>,
    /// The events that were accepted with ignored fields, ordered by position in the request.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<EventIgnoredFields>,
}

/// One event that was not counted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DroppedEvent {
    /// The zero-based position in the request.
    pub position: u32,
    /// The name of the reason.
    pub reason: &'static str,
    /// The invalid field and its problem, if a single field caused the drop.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub error: String,
}

/// The invalid fields of one event, which was accepted without them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct EventIgnoredFields {
    /// The zero-based position in the request.
    pub position: u32,
    /// The names of the ignored fields.
    pub parts: Vec<&'static str>,
}

/// The reason why an event of a batch is not counted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventError {
    pub(crate) reason: DropReason,
    /// The invalid field and its problem. Empty if no field caused the drop.
    pub(crate) error: String,
}

impl EventError {
    pub(crate) fn malformed(field: &str, message: impl fmt::Display) -> Self {
        Self {
            reason: DropReason::Malformed,
            error: format!("{field}: {message}"),
        }
    }

    pub(crate) fn at(self, position: u32) -> DroppedEvent {
        DroppedEvent {
            position,
            reason: self.reason.name(),
            error: self.error,
        }
    }
}

impl EventsResponse {
    pub(crate) fn add_drop(&mut self, dropped: DroppedEvent) {
        *self.dropped_by_reason.entry(dropped.reason).or_default() += 1;
        self.dropped.push(dropped);
    }

    pub(crate) fn add(&mut self, position: u32, verdict: Verdict) {
        match verdict {
            Verdict::Accepted => self.accepted += 1,
            Verdict::Late => self.pending += 1,
            Verdict::Summary => {}
            Verdict::Duplicate => self.duplicate += 1,
            Verdict::Dropped(reason) => self.add_drop(EventError::from(reason).at(position)),
        }
    }
}

impl From<DropReason> for EventError {
    fn from(reason: DropReason) -> Self {
        Self {
            reason,
            error: String::new(),
        }
    }
}
