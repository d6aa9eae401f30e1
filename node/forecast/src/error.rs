//! Why there is no answer.

use std::fmt::Display;

use ringtail_metadata::MetadataError;
use ringtail_proto::ErrorKind;

/// A refusal of this crate, or one of the reports that it asked for. Asking again is always safe.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ForecastError {
    /// Decides the status.
    pub kind: ErrorKind,
    /// What went wrong, with the values.
    pub message: String,
}

impl ForecastError {
    /// An error of this kind.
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

/// Only a date at the end of the calendar leads to one.
impl From<jiff::Error> for ForecastError {
    fn from(error: jiff::Error) -> Self {
        Self::invalid(error)
    }
}

impl From<MetadataError> for ForecastError {
    fn from(error: MetadataError) -> Self {
        Self::new(error.kind(), error)
    }
}
