//! The outcomes of collect requests, before a dialect formats them.

use std::fmt;

use ringtail_proto::{DropReason, Verdict};
use serde::Serialize;

use crate::left_out::LeftOut;

/// What became of the event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlausibleAnswer {
    /// The reason of each site that dropped the event.
    pub dropped: Vec<DropReason>,
    /// Parts of the event that were not understood.
    pub left_out: LeftOut,
}

/// What became of a batch: each event is in exactly one of the four counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct EventsAnswer {
    /// Counted, visible in the next query.
    pub accepted: u32,
    /// Counted before under the same id.
    pub duplicate: u32,
    /// Counted, and waiting to be merged into hours already folded; or durable, and waiting to be counted.
    pub pending: u32,
    /// True when the partition has no quorum, so that nobody knows each event's verdict yet.
    #[serde(skip)]
    pub is_waiting: bool,
    /// Not counted, by position in the request.
    pub dropped: Vec<DroppedEvent>,
    /// Not counted, by reason.
    pub dropped_by_reason: std::collections::BTreeMap<&'static str, u32>,
    /// Taken without some of their parts, by position in the request.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<LeftOutParts>,
}

/// One event that was not counted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DroppedEvent {
    /// Position in the request, from 0.
    pub position: u32,
    /// The name of the reason.
    pub reason: &'static str,
    /// The field at fault and what is wrong with it, where it is one field.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub error: String,
}

/// Parts of one event that were not understood; it was taken without them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LeftOutParts {
    /// Position in the request, from 0.
    pub position: u32,
    /// Names of the parts.
    pub parts: Vec<&'static str>,
}

/// Why an event of a batch is not counted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Fault {
    pub(crate) reason: DropReason,
    /// The field at fault and what is wrong with it; empty where no field is.
    pub(crate) error: String,
}

impl Fault {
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

impl EventsAnswer {
    pub(crate) fn add_drop(&mut self, dropped: DroppedEvent) {
        *self.dropped_by_reason.entry(dropped.reason).or_default() += 1;
        self.dropped.push(dropped);
    }

    pub(crate) fn add(&mut self, position: u32, verdict: Verdict) {
        match verdict {
            Verdict::Accepted => self.accepted += 1,
            Verdict::Late => self.pending += 1,
            Verdict::Duplicate => self.duplicate += 1,
            Verdict::Dropped(reason) => self.add_drop(Fault::from(reason).at(position)),
        }
    }
}

impl From<DropReason> for Fault {
    fn from(reason: DropReason) -> Self {
        Self {
            reason,
            error: String::new(),
        }
    }
}
