//! Query errors.

use ringtail_analytics::{RollupDecodeError, StateError};
use ringtail_api_model::{FilterSyntaxError, MetricNameError, SegmentReferenceError};
use ringtail_proto::{ErrorKind, OutOfMemory, RowReadError, SiteRow};

use crate::filter::DEPTH_MAX;

/// The reason why a query failed. Queries write nothing, so retrying is always safe.
#[derive(Clone, Debug, thiserror::Error)]
pub enum QueryError {
    /// The query is invalid. The message gives the reason.
    #[error("{0}")]
    Invalid(String),
    /// The query needs more memory than the node has for queries.
    #[error(
        "the range has too many events to scan; narrow the range, or raise the memory_bytes_max of the node"
    )]
    TooManyEvents,
    /// The result has more rows than this limit.
    #[error(
        "the report has more than {0} rows; narrow the range, use a wider interval or request fewer dimensions"
    )]
    TooManyRows(usize),
    /// Too many scans of this site are already queued.
    #[error("too many concurrent reports for this site; retry when the running ones have finished")]
    TooManyConcurrent,
    /// Other queries use the memory that this one needs.
    #[error("other queries are using the memory of this node; retry when they have finished")]
    MemoryInUse,
    /// The caller stopped waiting, or the report exceeded its time limit.
    #[error("the report took too long; narrow the range")]
    TimedOut,
    /// Reading from the store failed.
    #[error(transparent)]
    Read(#[from] RowReadError),
    /// The rows of an hour cannot be read.
    #[error("cannot read the site's stored rows: {0}")]
    State(String),
    /// A rollup is corrupt.
    #[error("the rollup in row {row:?} is corrupt: {source}")]
    Rollup {
        /// The key of the corrupt row.
        row: SiteRow,
        /// The decoding error.
        source: RollupDecodeError,
    },
}

impl QueryError {
    /// Returns the error kind, which HTTP and gRPC map to a status.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Invalid(_) | Self::TooManyEvents | Self::TooManyRows(_) => {
                ErrorKind::InvalidRequest
            }
            Self::TooManyConcurrent => ErrorKind::RateLimited,
            Self::Read(_) | Self::TimedOut | Self::MemoryInUse => ErrorKind::Unavailable,
            Self::State(_) | Self::Rollup { .. } => ErrorKind::Internal,
        }
    }
}

impl From<OutOfMemory> for QueryError {
    fn from(_: OutOfMemory) -> Self {
        Self::TooManyEvents
    }
}

impl From<StateError> for QueryError {
    fn from(error: StateError) -> Self {
        match error {
            StateError::Read(error) => Self::Read(error),
            error => Self::State(error.to_string()),
        }
    }
}

impl From<MetricNameError> for QueryError {
    fn from(error: MetricNameError) -> Self {
        Self::Invalid(error.to_string())
    }
}

impl From<FilterSyntaxError> for QueryError {
    fn from(error: FilterSyntaxError) -> Self {
        Self::Invalid(error.to_string())
    }
}

impl From<SegmentReferenceError> for QueryError {
    fn from(error: SegmentReferenceError) -> Self {
        Self::Invalid(error.to_string())
    }
}

/// Returns a [`QueryError::Invalid`] with this message.
pub(crate) fn invalid<T>(message: impl Into<String>) -> Result<T, QueryError> {
    Err(QueryError::Invalid(message.into()))
}

/// Converts a JSON parsing error into a query error. Only filters can be nested, and the parser's recursion limit is
/// far above theirs, so that error is reported as the filter depth limit.
pub(crate) fn parse_error(subject: &str, error: &serde_json::Error) -> QueryError {
    let mut error = error.to_string();
    if error.starts_with("recursion limit exceeded") {
        error = format!("filters are nested more than {DEPTH_MAX} levels deep");
    }
    QueryError::Invalid(format!("invalid {subject}: {error}"))
}
