//! The distinction between visits and the events that happen without one.

use ringtail_proto::Presence;
use serde::{Deserialize, Serialize};

/// Whether a person is present at some events. The value for several events is the minimum of their values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Attendance {
    /// The events make a visit.
    #[default]
    Present,
    /// The events can join a visit, but do not make one.
    Remote,
    /// The events are filed under the [`absent_id`] of their visitor.
    Absent,
}

impl From<Presence> for Attendance {
    fn from(presence: Presence) -> Self {
        match presence {
            Presence::Action | Presence::Passive => Self::Present,
            Presence::Remote => Self::Remote,
            Presence::Absent => Self::Absent,
        }
    }
}

/// Returns the id under which a visitor's absent events form runs of their own, so that they neither extend nor connect
/// visits. Applying the function again gives the visitor id.
#[must_use]
pub const fn absent_id(visitor: u64) -> u64 {
    visitor ^ 0xab5e_47ab_5e47_ab5e
}
