//! Errors of the settings for messages and of requests about them.

use std::fmt::Display;

use ringtail_metadata::MetadataError;
use ringtail_proto::ErrorKind;

/// An error from this crate. Retrying is always safe.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct NotifyError {
    /// The error kind, which determines the response status.
    pub kind: ErrorKind,
    /// A description of the error, including the relevant values.
    pub message: String,
}

impl NotifyError {
    /// Creates an error of this kind.
    pub fn new(kind: ErrorKind, message: impl Display) -> Self {
        let message = message.to_string();
        Self { kind, message }
    }

    pub(crate) fn invalid(message: impl Display) -> Self {
        Self::new(ErrorKind::InvalidRequest, message)
    }

    pub(crate) fn internal(message: impl Display) -> Self {
        Self::new(ErrorKind::Internal, message)
    }
}

impl From<MetadataError> for NotifyError {
    fn from(error: MetadataError) -> Self {
        Self::new(error.kind(), error)
    }
}
