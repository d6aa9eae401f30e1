//! The in-memory data of an hour other than its visits.

use std::sync::Arc;

use super::value_caps::ValueCaps;
use crate::rows::{hour_rows::RemainderCounts, minute::Minutes};

/// The minutes and value caps of one hour. For a stored hour, the minutes hold only the events added since it was
/// stored.
#[derive(Clone, Debug, Default)]
pub(crate) struct HourSums {
    /// Shared with views.
    pub(crate) minutes: Arc<Minutes>,
    /// The number of values folded into the remainder.
    pub(crate) remainder_counts: RemainderCounts,
    pub(crate) caps: ValueCaps,
}
