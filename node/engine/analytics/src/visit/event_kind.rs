//! The kinds of events.

use serde::{Deserialize, Serialize};

/// The kind of an event, which determines its effect on a visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum EventKind {
    /// A page view.
    Pageview,
    /// Joins or extends a visit but never creates one.
    Engagement,
    /// An event with any other name.
    Custom {
        /// Whether the event keeps its visit from being a bounce.
        is_interactive: bool,
    },
}
