//! Errors in Google's format.

use std::fmt;

use ringtail_api_model::{GoogleErrorBody, GoogleErrorStatus};
use ringtail_proto::ErrorKind;
use tonic::Code;

/// The maximum length of a message. Messages quote the request, and gRPC clients accept only 8 KiB of trailers.
const MESSAGE_CHARS_MAX: usize = 400;

/// The reason why a call failed. Calls write nothing, so retrying is always safe.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct DataApiError {
    /// The gRPC code, which also determines the HTTP status.
    pub code: Code,
    message: String,
}

impl DataApiError {
    /// Creates an error, and truncates a long message.
    pub fn new(code: Code, message: impl fmt::Display) -> Self {
        let mut message = message.to_string();
        if let Some((end, _)) = message.char_indices().nth(MESSAGE_CHARS_MAX) {
            message.replace_range(end.., "…");
        }
        Self { code, message }
    }

    /// Converts an error of another part of the node. Google's clients read `RESOURCE_EXHAUSTED` as a used-up quota,
    /// so other limits get other codes.
    pub fn from_kind(kind: ErrorKind, message: impl fmt::Display) -> Self {
        let code = match kind {
            ErrorKind::TooLarge => Code::InvalidArgument,
            ErrorKind::Overloaded | ErrorKind::StorageFull => Code::Unavailable,
            kind => kind.grpc_code(),
        };
        Self::new(code, message)
    }

    /// Creates an error for an invalid or unsupported request.
    pub fn invalid(message: impl fmt::Display) -> Self {
        Self::new(Code::InvalidArgument, message)
    }

    /// Returns the body of the HTTP response. The statuses are those of `google.rpc.Code`.
    #[must_use]
    pub fn body(&self) -> GoogleErrorBody {
        let (code, status) = match self.code {
            Code::InvalidArgument => (400, "INVALID_ARGUMENT"),
            Code::FailedPrecondition => (400, "FAILED_PRECONDITION"),
            Code::Unauthenticated => (401, "UNAUTHENTICATED"),
            Code::PermissionDenied => (403, "PERMISSION_DENIED"),
            Code::NotFound => (404, "NOT_FOUND"),
            Code::AlreadyExists => (409, "ALREADY_EXISTS"),
            Code::ResourceExhausted => (429, "RESOURCE_EXHAUSTED"),
            Code::Unimplemented => (501, "UNIMPLEMENTED"),
            Code::Unavailable => (503, "UNAVAILABLE"),
            Code::DeadlineExceeded => (504, "DEADLINE_EXCEEDED"),
            _ => (500, "INTERNAL"),
        };
        let error = GoogleErrorStatus {
            code,
            message: self.message.clone(),
            status: status.to_owned(),
        };
        GoogleErrorBody { error }
    }
}

impl From<DataApiError> for tonic::Status {
    fn from(error: DataApiError) -> Self {
        Self::new(error.code, error.message)
    }
}

/// Returns an `INVALID_ARGUMENT` error with this message.
pub(crate) fn invalid<T>(message: impl fmt::Display) -> Result<T, DataApiError> {
    Err(DataApiError::invalid(message))
}

/// Fails if a list in the request has more than `max` items.
pub(crate) fn check_count(items: &str, count: usize, max: usize) -> Result<(), DataApiError> {
    if count > max {
        invalid(format!("the request has more than {max} {items}"))
    } else {
        Ok(())
    }
}
