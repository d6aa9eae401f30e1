//! Error kinds exposed by the APIs.

use std::fmt;

use tonic::{
    Status,
    metadata::{MetadataMap, MetadataValue},
};

/// The kind of an error, which determines its HTTP status and gRPC code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ErrorKind {
    /// The request is malformed.
    InvalidRequest,
    /// The key is missing, wrong, expired or revoked.
    Unauthenticated,
    /// The key lacks the required permission.
    Forbidden,
    /// No such site, goal, key or event.
    NotFound,
    /// The resource already exists or was changed concurrently.
    Conflict,
    /// The body or a list in it is over its limit.
    TooLarge,
    /// Over a rate limit; try again later.
    RateLimited,
    /// The node sheds load; nothing was written; try again later.
    Overloaded,
    /// The disk is near its limit; nothing was written; try again later.
    StorageFull,
    /// The node is starting, stopping, or its partition has no leader; try again later.
    Unavailable,
    /// The outcome is unknown: the write may still commit; retry with the same ids.
    InDoubt,
    /// An internal server error.
    Internal,
}

impl ErrorKind {
    /// The metadata key of a gRPC error that holds the kind's name. Several kinds share one status code.
    pub const GRPC_KIND_KEY: &'static str = "ringtail-error-kind";
    /// The metadata key of a gRPC error that holds the milliseconds to wait before a retry.
    pub const GRPC_RETRY_AFTER_KEY: &'static str = "ringtail-retry-after-ms";

    /// Returns the name used in responses and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::InvalidRequest => "invalid_request",
            Self::Unauthenticated => "unauthenticated",
            Self::Forbidden => "forbidden",
            Self::NotFound => "not_found",
            Self::Conflict => "conflict",
            Self::TooLarge => "too_large",
            Self::RateLimited => "rate_limited",
            Self::Overloaded => "overloaded",
            Self::StorageFull => "storage_full",
            Self::Unavailable => "unavailable",
            Self::InDoubt => "in_doubt",
            Self::Internal => "internal",
        }
    }

    /// Returns the HTTP status.
    #[must_use]
    pub const fn http_status(self) -> u16 {
        match self {
            Self::InvalidRequest => 400,
            Self::Unauthenticated => 401,
            Self::Forbidden => 403,
            Self::NotFound => 404,
            Self::Conflict => 409,
            Self::TooLarge => 413,
            Self::RateLimited => 429,
            Self::Overloaded | Self::StorageFull | Self::Unavailable | Self::InDoubt => 503,
            Self::Internal => 500,
        }
    }

    /// Returns the gRPC status code.
    #[must_use]
    pub const fn grpc_code(self) -> tonic::Code {
        match self {
            Self::InvalidRequest => tonic::Code::InvalidArgument,
            Self::Unauthenticated => tonic::Code::Unauthenticated,
            Self::Forbidden => tonic::Code::PermissionDenied,
            Self::NotFound => tonic::Code::NotFound,
            Self::Conflict => tonic::Code::AlreadyExists,
            Self::TooLarge | Self::RateLimited | Self::Overloaded | Self::StorageFull => {
                tonic::Code::ResourceExhausted
            }
            Self::Unavailable | Self::InDoubt => tonic::Code::Unavailable,
            Self::Internal => tonic::Code::Internal,
        }
    }

    /// Returns a gRPC error with the kind and the retry delay in its metadata.
    #[must_use]
    pub fn grpc_status(self, message: String, retry_after_ms: Option<u32>) -> Status {
        let mut metadata = MetadataMap::new();
        metadata.insert(Self::GRPC_KIND_KEY, MetadataValue::from_static(self.name()));
        if let Some(retry_after_ms) = retry_after_ms {
            metadata.insert(Self::GRPC_RETRY_AFTER_KEY, retry_after_ms.into());
        }
        Status::with_metadata(self.grpc_code(), message, metadata)
    }

    /// Returns true if the same request may succeed later.
    #[must_use]
    pub const fn is_retryable(self) -> bool {
        matches!(
            self,
            Self::RateLimited
                | Self::Overloaded
                | Self::StorageFull
                | Self::Unavailable
                | Self::InDoubt
        )
    }
}

impl fmt::Display for ErrorKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
