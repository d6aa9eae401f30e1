//! The error of decoding a stored row.

/// An error from decoding a stored row.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RowError {
    /// The version byte is missing, or the row is shorter than its lengths declare.
    #[error("row is truncated")]
    Truncated,
    /// The row was written by a newer binary.
    #[error("row has version {found}, but this binary supports versions up to {known}")]
    Newer {
        /// The version found.
        found: u8,
        /// The newest supported version.
        known: u8,
    },
    /// The row does not match the format of its version.
    #[error("row is damaged: {reason}")]
    Damaged {
        /// A description of the problem.
        reason: String,
    },
}

pub(crate) fn damaged(error: impl std::fmt::Display) -> RowError {
    RowError::Damaged {
        reason: error.to_string(),
    }
}
