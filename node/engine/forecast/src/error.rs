//! Forecast errors.

use std::fmt::Display;

use ringtail_metadata::MetadataError;
use ringtail_notify::NotifyError;
use ringtail_proto::ErrorKind;

/// An error from this crate or from a report that it requested. Retrying is always safe.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ForecastError {
    /// The error kind, which determines the response status.
    pub kind: ErrorKind,
    /// A description of the error, including the relevant values.
    pub message: String,
}

impl ForecastError {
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

/// Time arithmetic only fails for dates at the limits of the calendar.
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

impl From<NotifyError> for ForecastError {
    fn from(NotifyError { kind, message }: NotifyError) -> Self {
        Self { kind, message }
    }
}
