//! The error type of API calls, shared by HTTP and gRPC.

use std::fmt;

use ringtail_api_model::ErrorCode;
use ringtail_membership::NotReady;
use ringtail_proto::ErrorKind;

/// The delay that gRPC clients should wait after a retryable error.
const RETRY_AFTER_MS: u32 = 1_000;

/// The kind and message of a failed API call.
#[derive(Clone, Debug)]
pub struct ApiError {
    /// The error kind, which determines the status code.
    pub kind: ErrorKind,
    /// A description of the failure, including the relevant values.
    pub message: String,
    /// The specific reason, if clients may want to react to it.
    pub code: Option<ErrorCode>,
}

impl ApiError {
    /// Creates an error of the given kind.
    pub fn new(kind: ErrorKind, message: impl fmt::Display) -> Self {
        let message = message.to_string();
        Self {
            kind,
            message,
            code: None,
        }
    }

    /// Adds the specific reason.
    #[must_use]
    pub fn with_code(self, code: ErrorCode) -> Self {
        Self {
            code: Some(code),
            ..self
        }
    }

    /// Creates an error for an invalid request.
    pub fn invalid(message: impl fmt::Display) -> Self {
        Self::new(ErrorKind::InvalidRequest, message)
    }

    /// Creates an error for a request body that is not JSON of the expected shape.
    pub fn invalid_json(error: &serde_json::Error) -> Self {
        let error = error.to_string();
        if error.starts_with("recursion limit exceeded") {
            Self::invalid("the JSON document is nested more than 127 levels deep")
        } else {
            Self::invalid(error)
        }
    }

    /// Returns `true` if another node might succeed, and `false` if every node would return this error.
    pub(crate) fn allows_failover(&self) -> bool {
        self.kind.is_retryable() || self.kind == ErrorKind::Internal
    }

    /// Creates an internal error. The details are logged and hidden from the caller.
    pub fn internal(error: impl fmt::Display) -> Self {
        tracing::error!(%error, "API call failed");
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
        let retry_after_ms = error.kind.is_retryable().then_some(RETRY_AFTER_MS);
        error.kind.grpc_status(error.message, retry_after_ms)
    }
}

impl From<NotReady> for ApiError {
    fn from(error: NotReady) -> Self {
        Self::new(ErrorKind::Unavailable, error)
    }
}
