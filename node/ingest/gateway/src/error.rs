//! Errors that reject a whole request.

use ringtail_proto::ErrorKind;

use crate::SinkError;

/// The reason why a whole request was rejected. Single events of a batch are dropped with a reason instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CollectError {
    /// The body or one of its fields is invalid.
    #[error("{field}: {message}")]
    Malformed {
        /// The field, or `body`.
        field: &'static str,
        /// A description of the problem.
        message: String,
    },
    /// The body is over its limit.
    #[error("the body is larger than {bytes_max} bytes")]
    BodyTooLarge {
        /// The limit, after decompression.
        bytes_max: usize,
    },
    /// The body's compression ratio is too high.
    #[error("the body decompresses to more than {ratio_max} times its size")]
    InflateRatio {
        /// The limit.
        ratio_max: usize,
    },
    /// The body did not arrive in time.
    #[error("the body did not arrive within {ms_max} ms")]
    BodyTimeout {
        /// The limit.
        ms_max: u64,
    },
    /// Too many events in one request.
    #[error("the request has {found} events, but the limit is {events_max}")]
    TooManyEvents {
        /// The number of events in the request.
        found: usize,
        /// The limit.
        events_max: usize,
    },
    /// No site has this domain.
    #[error("no site has the domain {domain:?}")]
    UnknownSite {
        /// The requested domain, truncated to a printable length.
        domain: String,
    },
    /// There are no sites at all: the ring is new, or its data directory is missing.
    #[error(
        "this ring has no site yet; if it had sites before, the node was started without its data directory"
    )]
    NoSite,
    /// The authorization is not a valid key.
    #[error("{message}")]
    Unauthenticated {
        /// The reason.
        message: String,
    },
    /// The key is valid but may not write events for this site.
    #[error("the key may not write events for this site")]
    Forbidden,
    /// A rate limit was exceeded.
    #[error("the rate limit of this {scope} was exceeded; try again in {retry_after_ms} ms")]
    RateLimited {
        /// `site` or `address`.
        scope: &'static str,
        /// The time until the request would be within the limit.
        retry_after_ms: u32,
    },
    /// Too many requests are pending.
    #[error("the node is overloaded with {requests_max} pending requests; try again in a second")]
    Overloaded {
        /// The limit.
        requests_max: usize,
    },
    /// The events could not be written.
    #[error(transparent)]
    Sink(#[from] SinkError),
}

impl CollectError {
    /// Returns the error kind, which maps to HTTP and gRPC statuses.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Malformed { .. } | Self::BodyTimeout { .. } => ErrorKind::InvalidRequest,
            Self::BodyTooLarge { .. } | Self::InflateRatio { .. } | Self::TooManyEvents { .. } => {
                ErrorKind::TooLarge
            }
            Self::UnknownSite { .. } => ErrorKind::NotFound,
            Self::NoSite => ErrorKind::Unavailable,
            Self::Unauthenticated { .. } => ErrorKind::Unauthenticated,
            Self::Forbidden => ErrorKind::Forbidden,
            Self::RateLimited { .. } => ErrorKind::RateLimited,
            Self::Overloaded { .. } => ErrorKind::Overloaded,
            Self::Sink(error) => error.kind,
        }
    }

    /// Returns the HTTP status. A body timeout has its own status, 408.
    #[must_use]
    pub const fn http_status(&self) -> u16 {
        match self {
            Self::BodyTimeout { .. } => 408,
            _ => self.kind().http_status(),
        }
    }

    /// Returns the delay after which a retry may succeed, if any.
    #[must_use]
    pub const fn retry_after_ms(&self) -> Option<u32> {
        match self {
            Self::RateLimited { retry_after_ms, .. } => Some(*retry_after_ms),
            Self::NoSite => Some(10_000),
            Self::Overloaded { .. } => Some(1_000),
            Self::Sink(error) if error.kind.is_retryable() => Some(1_000),
            _ => None,
        }
    }

    pub(crate) fn malformed(field: &'static str, message: impl Into<String>) -> Self {
        Self::Malformed {
            field,
            message: message.into(),
        }
    }

    pub(crate) fn unknown_site(domain: &str) -> Self {
        Self::UnknownSite {
            domain: domain.chars().take(100).collect(),
        }
    }
}
