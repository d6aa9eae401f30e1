//! Errors of a site's state.

use ringtail_proto::{RowReadError, SiteRow};

use crate::{cell::RollupDecodeError, rows::RowError};

/// An error from reading or decoding the rows of a site's state.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StateError {
    /// Reading from the store failed.
    #[error(transparent)]
    Read(#[from] RowReadError),
    /// A row cannot be decoded.
    #[error("{row:?}: {source}")]
    Row {
        /// The row's key.
        row: SiteRow,
        /// The decoding error.
        source: RowError,
    },
    /// A row that the site row refers to is missing.
    #[error("{row:?} is missing, but the site row refers to it")]
    Missing {
        /// The row's key.
        row: SiteRow,
    },
    /// A rollup cannot be decoded.
    #[error("cannot decode a rollup: {0}")]
    Rollup(#[from] RollupDecodeError),
}
