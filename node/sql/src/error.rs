//! Why a statement has no answer.

use std::fmt::Display;

use datafusion::{
    arrow::error::ArrowError, error::DataFusionError, sql::sqlparser::parser::ParserError,
};
use pgwire::error::PgWireError;
use ringtail_proto::ErrorKind;
use tonic::{Code, Status};

pub(crate) type Result<T> = std::result::Result<T, SqlError>;

/// Why a statement has no answer. Nothing was changed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct SqlError {
    pub(crate) kind: Kind,
    message: String,
}

/// What clients tell apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Syntax,
    Invalid,
    Unknown,
    ReadOnly,
    Limit,
    Memory,
    Cancelled,
    Unauthenticated,
    NoDatabase,
    Overloaded,
    Unavailable,
    Protocol,
    Internal,
}

impl Kind {
    /// An error of this kind.
    pub(crate) fn error(self, message: impl Display) -> SqlError {
        SqlError {
            kind: self,
            message: message.to_string(),
        }
    }

    /// Its label in metrics, Postgres's SQLSTATE, and gRPC's code.
    pub(crate) const fn codes(self) -> (&'static str, &'static str, Code) {
        match self {
            Self::Syntax => ("syntax", "42601", Code::InvalidArgument),
            Self::Invalid => ("invalid", "42000", Code::InvalidArgument),
            Self::Unknown => ("unknown", "42704", Code::NotFound),
            Self::ReadOnly => ("read_only", "25006", Code::PermissionDenied),
            Self::Limit => ("limit", "54000", Code::OutOfRange),
            Self::Memory => ("memory", "53200", Code::ResourceExhausted),
            Self::Cancelled => ("cancelled", "57014", Code::DeadlineExceeded),
            Self::Unauthenticated => ("unauthenticated", "28P01", Code::Unauthenticated),
            Self::NoDatabase => ("no_database", "3D000", Code::NotFound),
            Self::Overloaded => ("overloaded", "53300", Code::ResourceExhausted),
            Self::Unavailable => ("unavailable", "57P03", Code::Unavailable),
            Self::Protocol => ("protocol", "08P01", Code::InvalidArgument),
            Self::Internal => ("internal", "XX000", Code::Internal),
        }
    }
}

impl SqlError {
    /// An error of the node.
    #[must_use]
    pub fn new(kind: ErrorKind, message: impl Display) -> Self {
        let kind = match kind {
            ErrorKind::InvalidRequest | ErrorKind::Conflict => Kind::Invalid,
            ErrorKind::Unauthenticated | ErrorKind::Forbidden => Kind::Unauthenticated,
            ErrorKind::NotFound => Kind::Unknown,
            ErrorKind::TooLarge => Kind::Limit,
            ErrorKind::RateLimited | ErrorKind::Overloaded => Kind::Overloaded,
            ErrorKind::StorageFull | ErrorKind::Unavailable | ErrorKind::InDoubt => {
                Kind::Unavailable
            }
            ErrorKind::Internal => Kind::Internal,
        };
        kind.error(message)
    }

    /// Counts an error that a client is told.
    pub(crate) fn count(&self) {
        let (kind, ..) = self.kind.codes();
        metrics::counter!("ringtail_sql_errors_total", "kind" => kind).increment(1);
    }
}

/// What the ring cannot give at the moment.
pub(crate) fn unavailable(error: impl Display) -> SqlError {
    Kind::Unavailable.error(error)
}

impl From<DataFusionError> for SqlError {
    fn from(error: DataFusionError) -> Self {
        let root = error.find_root();
        let kind = match root {
            DataFusionError::External(source) => match source.downcast_ref::<Self>() {
                Some(own) => return own.clone(),
                None => Kind::Internal,
            },
            DataFusionError::SQL(..) => Kind::Syntax,
            DataFusionError::ResourcesExhausted(_) => {
                return Kind::Memory.error(
                    "the statement needs more memory than its key may have (half of sql_memory_bytes_max): \
                     name sites, narrow the time, or add a LIMIT",
                );
            }
            DataFusionError::Internal(_) | DataFusionError::ExecutionJoin(_) => Kind::Internal,
            _ => Kind::Invalid,
        };
        kind.error(root.message())
    }
}

impl From<SqlError> for DataFusionError {
    fn from(error: SqlError) -> Self {
        Self::External(Box::new(error))
    }
}

impl From<ArrowError> for SqlError {
    fn from(error: ArrowError) -> Self {
        Kind::Invalid.error(error)
    }
}

impl From<ParserError> for SqlError {
    fn from(error: ParserError) -> Self {
        match error {
            ParserError::RecursionLimitExceeded => {
                Kind::Limit.error("the statement is nested too deeply")
            }
            ParserError::ParserError(message) | ParserError::TokenizerError(message) => {
                Kind::Syntax.error(message)
            }
        }
    }
}

impl From<PgWireError> for SqlError {
    fn from(error: PgWireError) -> Self {
        match error {
            PgWireError::UserError(info) => Kind::Invalid.error(&info.message),
            other => Kind::Protocol.error(other),
        }
    }
}

impl From<std::io::Error> for SqlError {
    fn from(error: std::io::Error) -> Self {
        Kind::Protocol.error(error)
    }
}

impl From<SqlError> for Status {
    fn from(error: SqlError) -> Self {
        error.count();
        Self::new(error.kind.codes().2, error.message)
    }
}
