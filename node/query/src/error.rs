//! What a query can be refused for.

use ringtail_analytics::{RollupDecodeError, StateError};
use ringtail_proto::{ErrorKind, RowReadError, SiteRow};

use crate::filter::DEPTH_MAX;

/// Why a query has no answer. Queries write nothing, so that asking again is always safe.
#[derive(Clone, Debug, thiserror::Error)]
pub enum QueryError {
    /// The question is wrong; the message says how.
    #[error("{0}")]
    Invalid(String),
    /// The question is right, but cells do not answer it and nothing else is built.
    #[error("{0}: not built yet")]
    NotBuilt(String),
    /// The range has more events than a scan may look at.
    #[error("the range has more events than can be looked at one by one: narrow it")]
    TooManyEvents,
    /// The answer has more rows than this.
    #[error(
        "the report has more than {0} rows: narrow the range, take a wider interval or ask for fewer dimensions"
    )]
    TooManyRows(usize),
    /// Too many scans of the site wait already.
    #[error(
        "too many reports of this site are asked for at once: ask again when those are answered"
    )]
    TooManyAtOnce,
    /// Nobody waits for the answer any more, or it takes longer than a report may.
    #[error("the report takes too long: narrow its range")]
    TooLong,
    /// The store did not answer.
    #[error(transparent)]
    Read(#[from] RowReadError),
    /// The rows of an hour cannot be read.
    #[error("minutes cannot be read: {0}")]
    State(String),
    /// A page is damaged.
    #[error("the page in row {row:?} is damaged: {source}")]
    Page {
        /// The row.
        row: SiteRow,
        /// What is wrong with it.
        source: RollupDecodeError,
    },
}

impl QueryError {
    /// The kind that HTTP and gRPC map to a status.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Invalid(_) | Self::NotBuilt(_) | Self::TooManyEvents | Self::TooManyRows(_) => {
                ErrorKind::InvalidRequest
            }
            Self::TooManyAtOnce => ErrorKind::RateLimited,
            Self::Read(_) | Self::TooLong => ErrorKind::Unavailable,
            Self::State(_) | Self::Page { .. } => ErrorKind::Internal,
        }
    }
}

impl From<StateError> for QueryError {
    fn from(error: StateError) -> Self {
        Self::State(error.to_string())
    }
}

/// Shorthand for the most frequent refusal.
pub(crate) fn invalid<T>(message: impl Into<String>) -> Result<T, QueryError> {
    Err(QueryError::Invalid(message.into()))
}

/// What was sent is no JSON of its shape. A reader of JSON gives up far beyond the limit of filters, which are all that
/// nests in a question.
pub(crate) fn not_understood(what: &str, error: &serde_json::Error) -> QueryError {
    let mut error = error.to_string();
    if error.starts_with("recursion limit exceeded") {
        error = format!("filters are nested more than {DEPTH_MAX} deep");
    }
    QueryError::Invalid(format!("{what} not understood: {error}"))
}
