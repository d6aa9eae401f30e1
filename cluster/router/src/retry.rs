//! The decision whether to retry an entry.

use crate::RouteError;

/// The reason for a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RetryReason {
    NotLeader,
    Unavailable,
    InDoubt,
}

impl RetryReason {
    pub(crate) const ALL: [Self; 3] = [Self::NotLeader, Self::Unavailable, Self::InDoubt];

    /// Returns the metric label.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::NotLeader => "not_leader",
            Self::Unavailable => "unavailable",
            Self::InDoubt => "in_doubt",
        }
    }

    /// Returns the reason to retry after this error, or `None` if a retry would fail the same way.
    ///
    /// An entry in doubt may already be in the log. Resending the same bytes is safe: apply deduplicates events by id,
    /// imports by mark and settings by revision, and finishing an import is idempotent.
    pub(crate) const fn from_error(error: &RouteError) -> Option<Self> {
        match error {
            RouteError::NotLeader { .. } => Some(Self::NotLeader),
            RouteError::Unavailable { .. } => Some(Self::Unavailable),
            RouteError::InDoubt { .. } => Some(Self::InDoubt),
            _ => None,
        }
    }
}

/// Returns the next pseudorandom number of a xorshift sequence, which needs no entropy source.
pub(crate) const fn xorshift(mut state: u64) -> u64 {
    state ^= state << 13;
    state ^= state >> 7;
    state ^ state << 17
}
