//! The error that API calls end with, over HTTP and gRPC alike.

use std::fmt;

use ringtail_membership::NotReady;
use ringtail_proto::ErrorKind;

/// Kind and message of a failed call.
#[derive(Clone, Debug)]
pub struct ApiError {
    /// The kind; decides the status.
    pub kind: ErrorKind,
    /// What went wrong, with the values.
    pub message: String,
}

impl ApiError {
    /// An error of this kind.
    pub fn new(kind: ErrorKind, message: impl fmt::Display) -> Self {
        let message = message.to_string();
        Self { kind, message }
    }

    /// The request is not understood.
    pub fn invalid(message: impl fmt::Display) -> Self {
        Self::new(ErrorKind::InvalidRequest, message)
    }

    /// The request is no JSON of its shape.
    pub fn not_json(error: &serde_json::Error) -> Self {
        let error = error.to_string();
        match error.starts_with("recursion limit exceeded") {
            true => Self::invalid("its lists and objects are nested more than 127 deep"),
            false => Self::invalid(error),
        }
    }

    /// False for what every node would say.
    pub(crate) fn may_be_answered_elsewhere(&self) -> bool {
        self.kind.is_retryable() || self.kind == ErrorKind::Internal
    }

    /// A fault of ours; the caller learns no details, the log does.
    pub fn internal(error: impl fmt::Display) -> Self {
        tracing::error!(%error, "a call failed");
        Self::new(ErrorKind::Internal, "internal error, see the node's log")
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl std::error::Error for ApiError {}

impl From<ApiError> for tonic::Status {
    fn from(error: ApiError) -> Self {
        Self::new(error.kind.grpc_code(), error.message)
    }
}

impl From<NotReady> for ApiError {
    fn from(error: NotReady) -> Self {
        Self::new(ErrorKind::Unavailable, error)
    }
}
