//! The error format of Google's Data API. Its other messages are defined in `node/interface/data-api/proto`.

use serde::{Deserialize, Serialize};

/// The body of an error response of Google's Data API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GoogleErrorBody {
    /// The error.
    pub error: GoogleErrorStatus,
}

/// An error of Google's Data API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GoogleErrorStatus {
    /// The HTTP status.
    pub code: u16,
    /// A description of the failure.
    pub message: String,
    /// The name of the gRPC code, such as `INVALID_ARGUMENT`.
    pub status: String,
}
