//! The reasons why a node cannot become or remain a member of a ring.

use std::fmt;

use crate::data_directory::DataDirectoryError;

/// An error that prevents a node from starting, joining or staying in a ring.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct MembershipError {
    /// The category of the error, which decides the exit code of the process.
    pub kind: MembershipErrorKind,
    /// The description for the operator.
    pub message: String,
}

/// The category of a [`MembershipError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MembershipErrorKind {
    /// A setting or the join token is invalid.
    Usage,
    /// The data directory is damaged, outdated or belongs to another ring.
    DataDirectory,
    /// An address cannot be bound or reached.
    Address,
    /// The node was removed from its ring.
    Left,
    /// Any other failure.
    Failure,
}

impl MembershipError {
    pub(crate) fn new(kind: MembershipErrorKind, message: impl fmt::Display) -> Self {
        let message = message.to_string();
        Self { kind, message }
    }

    pub(crate) fn damaged(message: impl fmt::Display) -> Self {
        Self::new(MembershipErrorKind::DataDirectory, message)
    }

    /// Creates an error of the kind [`MembershipErrorKind::Failure`].
    pub fn failure(message: impl fmt::Display) -> Self {
        Self::new(MembershipErrorKind::Failure, message)
    }
}

impl From<DataDirectoryError> for MembershipError {
    fn from(error: DataDirectoryError) -> Self {
        Self::damaged(error)
    }
}
