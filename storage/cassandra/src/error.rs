//! Errors of the mirror, and their classification.

use std::time::Duration;

use ringtail_proto::ErrorKind;
use scylla::errors::{
    ConnectionError, ConnectionPoolError, ConnectionSetupRequestErrorKind, DbError, ExecutionError,
    MetadataError, NewSessionError, PagerExecutionError, PrepareError, RequestAttemptError,
};
use uuid::Uuid;

/// An error using ScyllaDB or Cassandra.
///
/// A write that failed with [`Self::is_outage`] may be partly applied, and more of it may be applied later. It is
/// always safe to repeat it or to send a later write.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MirrorError {
    /// The options are invalid.
    #[error("invalid mirror options: {message}")]
    BadOptions {
        /// The reason the options are invalid.
        message: String,
    },
    /// No server is reachable.
    #[error("no server is reachable at {nodes}: {message}")]
    Unreachable {
        /// The servers that were tried.
        nodes: String,
        /// The last failure.
        message: String,
    },
    /// The credentials are wrong or missing.
    #[error("servers reject the user {user:?}: {message}")]
    NotAuthenticated {
        /// The user, empty when none was given.
        user: String,
        /// The server's error message.
        message: String,
    },
    /// The user lacks a permission.
    #[error("the user {user:?} has no permission: {message}")]
    NoPermission {
        /// The user, empty when none was given.
        user: String,
        /// The server's error message.
        message: String,
    },
    /// No server is in the configured data centre.
    #[error("no server is in data centre {datacenter:?}; known data centres: {known:?}")]
    UnknownDatacenter {
        /// The configured data centre.
        datacenter: String,
        /// The data centres that have servers.
        known: Vec<String>,
    },
    /// The keyspace does not exist.
    #[error("keyspace {keyspace} does not exist; run `ringtail store init` to create it")]
    NoKeyspace {
        /// The keyspace name.
        keyspace: String,
    },
    /// The keyspace exists, but tables are missing.
    #[error(
        "keyspace {keyspace} lacks the tables {missing:?}; run `ringtail store init` to create them"
    )]
    NoTables {
        /// The keyspace.
        keyspace: String,
        /// The missing tables.
        missing: Vec<String>,
    },
    /// The tables exist, but no cluster has claimed them.
    #[error("keyspace {keyspace} belongs to no cluster yet; run `ringtail store init` to claim it")]
    NotInitialized {
        /// The keyspace.
        keyspace: String,
    },
    /// The table of the current schema is missing, and the user lacks the permission to create it.
    #[error(
        "keyspace {keyspace} has an older schema and cannot be upgraded: {message}; run `ringtail store init` \
         to upgrade it"
    )]
    OldSchema {
        /// The keyspace.
        keyspace: String,
        /// The reason the upgrade failed.
        message: String,
    },
    /// The tables have a newer schema.
    #[error(
        "tables of keyspace {keyspace} have schema {found}, but this binary supports up to {known}"
    )]
    NewerSchema {
        /// The keyspace.
        keyspace: String,
        /// The schema found.
        found: i32,
        /// The newest schema that this binary supports.
        known: i32,
    },
    /// The keyspace belongs to another cluster.
    #[error("keyspace {keyspace} belongs to cluster {found}, this is {own}")]
    OtherCluster {
        /// The keyspace.
        keyspace: String,
        /// The cluster that owns the keyspace.
        found: Uuid,
        /// This cluster.
        own: Uuid,
    },
    /// The servers did not respond in time. A write may have been applied, or may be applied later.
    #[error("servers do not respond: {message}")]
    NoResponse {
        /// The last failure.
        message: String,
    },
    /// The circuit breaker is open after repeated failures.
    #[error("requests to the servers are paused for {} ms after failures: {message}", retry_after.as_millis())]
    Paused {
        /// The time to wait before retrying.
        retry_after: Duration,
        /// The last failure.
        message: String,
    },
    /// The servers rejected the request. Retrying does not help.
    #[error("servers rejected the request: {message}")]
    Rejected {
        /// The server's error message.
        message: String,
    },
    /// The write is invalid. Nothing was sent.
    #[error("invalid write: {message}")]
    BadWrite {
        /// The reason the write is invalid.
        message: String,
    },
    /// Rows are incomplete.
    #[error("the mirror is damaged: {message}")]
    Damaged {
        /// A description of the damage.
        message: String,
    },
}

impl MirrorError {
    /// Returns true if a retry may succeed, because the servers are down, overloaded or slow.
    #[must_use]
    pub const fn is_outage(&self) -> bool {
        matches!(
            self,
            Self::Unreachable { .. } | Self::NoResponse { .. } | Self::Paused { .. }
        )
    }

    /// Returns the error kind reported by the APIs.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Unreachable { .. } | Self::NoResponse { .. } | Self::Paused { .. } => {
                ErrorKind::Unavailable
            }
            Self::OtherCluster { .. } => ErrorKind::Conflict,
            Self::BadOptions { .. } | Self::BadWrite { .. } => ErrorKind::InvalidRequest,
            _ => ErrorKind::Internal,
        }
    }

    /// Returns a short name for metrics.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::BadOptions { .. } => "bad_options",
            Self::Unreachable { .. } => "unreachable",
            Self::NotAuthenticated { .. } => "not_authenticated",
            Self::NoPermission { .. } => "no_permission",
            Self::UnknownDatacenter { .. } => "unknown_datacenter",
            Self::NoKeyspace { .. } | Self::NoTables { .. } | Self::NotInitialized { .. } => {
                "not_initialized"
            }
            Self::OldSchema { .. } | Self::NewerSchema { .. } => "other_schema",
            Self::OtherCluster { .. } => "other_cluster",
            Self::NoResponse { .. } => "no_answer",
            Self::Paused { .. } => "paused",
            Self::Rejected { .. } => "refused",
            Self::BadWrite { .. } => "bad_write",
            Self::Damaged { .. } => "damaged",
        }
    }
}

/// Classifies an execution error of the driver.
pub(super) fn from_execution_error(error: ExecutionError, user: &str) -> MirrorError {
    let message = error.to_string();
    match error {
        ExecutionError::LastAttemptError(error) => from_attempt_error(&error, message, user),
        ExecutionError::PrepareError(error) => from_prepare_error(&error, message, user),
        ExecutionError::BadQuery(_) => MirrorError::Rejected { message },
        _ => MirrorError::NoResponse { message },
    }
}

pub(super) fn from_prepare_error(error: &PrepareError, message: String, user: &str) -> MirrorError {
    match error {
        PrepareError::AllAttemptsFailed { first_attempt } => {
            from_attempt_error(first_attempt, message, user)
        }
        PrepareError::PreparedStatementIdsMismatch => MirrorError::Rejected { message },
        _ => MirrorError::NoResponse { message },
    }
}

pub(super) fn from_pager_error(error: &PagerExecutionError, user: &str) -> MirrorError {
    let message = error.to_string();
    match error {
        PagerExecutionError::SerializationError(_) => MirrorError::Rejected { message },
        PagerExecutionError::PrepareError(error) => from_prepare_error(error, message, user),
        // The details do not matter here, because a page that fails is requested again.
        _ => MirrorError::NoResponse { message },
    }
}

/// Classifies an error from creating a session.
pub(super) fn from_new_session_error(
    error: NewSessionError,
    nodes: &[String],
    user: &str,
) -> MirrorError {
    let message = error.to_string();
    if let NewSessionError::MetadataError(MetadataError::ConnectionPoolError(
        ConnectionPoolError::Broken {
            last_connection_error: ConnectionError::ConnectionSetupRequestError(error),
            ..
        },
    )) = &error
    {
        let is_rejected = matches!(
            error.get_error(),
            ConnectionSetupRequestErrorKind::DbError(DbError::AuthenticationError, _)
                | ConnectionSetupRequestErrorKind::MissingAuthentication
        );
        if is_rejected {
            return MirrorError::NotAuthenticated {
                user: user.to_owned(),
                message,
            };
        }
    }
    MirrorError::Unreachable {
        nodes: nodes.join(", "),
        message,
    }
}

fn from_attempt_error(error: &RequestAttemptError, message: String, user: &str) -> MirrorError {
    let RequestAttemptError::DbError(error, server_message) = error else {
        return match error {
            RequestAttemptError::SerializationError(_)
            | RequestAttemptError::CqlRequestSerialization(_) => MirrorError::Rejected { message },
            _ => MirrorError::NoResponse { message },
        };
    };
    match error {
        DbError::Unauthorized => MirrorError::NoPermission {
            user: user.to_owned(),
            message: server_message.clone(),
        },
        DbError::AuthenticationError => MirrorError::NotAuthenticated {
            user: user.to_owned(),
            message: server_message.clone(),
        },
        DbError::SyntaxError
        | DbError::Invalid
        | DbError::ConfigError
        | DbError::AlreadyExists { .. } => MirrorError::Rejected { message },
        _ => MirrorError::NoResponse { message },
    }
}
