//! SQL errors.

use std::fmt::Display;

use datafusion::{
    arrow::error::ArrowError, common::SchemaError, error::DataFusionError,
    sql::sqlparser::parser::ParserError,
};
use pgwire::error::PgWireError;
use ringtail_proto::ErrorKind;
use tonic::{Code, Status};

pub(crate) type Result<T> = std::result::Result<T, SqlError>;

/// The reason why a statement failed. No data was changed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct SqlError {
    pub(crate) kind: SqlErrorKind,
    message: String,
}

/// The error categories that clients can distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SqlErrorKind {
    Syntax,
    Invalid,
    DivisionByZero,
    InvalidValue,
    OutOfRange,
    UnknownColumn,
    UnknownTable,
    UnknownFunction,
    Grouping,
    NotSupported,
    Unknown,
    UnknownStatement,
    DuplicateStatement,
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

impl SqlErrorKind {
    /// Creates an error of this kind.
    pub(crate) fn error(self, message: impl Display) -> SqlError {
        SqlError {
            kind: self,
            message: message.to_string(),
        }
    }

    /// Returns the metric label, the Postgres SQLSTATE and the gRPC code.
    pub(crate) const fn codes(self) -> (&'static str, &'static str, Code) {
        match self {
            Self::Syntax => ("syntax", "42601", Code::InvalidArgument),
            Self::Invalid => ("invalid", "42000", Code::InvalidArgument),
            Self::DivisionByZero => ("invalid", "22012", Code::InvalidArgument),
            Self::InvalidValue => ("invalid", "22P02", Code::InvalidArgument),
            Self::OutOfRange => ("invalid", "22003", Code::InvalidArgument),
            Self::UnknownColumn => ("invalid", "42703", Code::InvalidArgument),
            Self::UnknownTable => ("invalid", "42P01", Code::InvalidArgument),
            Self::UnknownFunction => ("invalid", "42883", Code::InvalidArgument),
            Self::Grouping => ("invalid", "42803", Code::InvalidArgument),
            Self::NotSupported => ("invalid", "0A000", Code::InvalidArgument),
            Self::Unknown => ("unknown", "42704", Code::NotFound),
            Self::UnknownStatement => ("unknown", "26000", Code::NotFound),
            Self::DuplicateStatement => ("invalid", "42P05", Code::InvalidArgument),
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
    /// Creates an error from one of the node's error kinds.
    #[must_use]
    pub fn new(kind: ErrorKind, message: impl Display) -> Self {
        let kind = match kind {
            ErrorKind::InvalidRequest | ErrorKind::Conflict => SqlErrorKind::Invalid,
            ErrorKind::Unauthenticated | ErrorKind::Forbidden => SqlErrorKind::Unauthenticated,
            ErrorKind::NotFound => SqlErrorKind::Unknown,
            ErrorKind::TooLarge => SqlErrorKind::Limit,
            ErrorKind::RateLimited | ErrorKind::Overloaded => SqlErrorKind::Overloaded,
            ErrorKind::StorageFull | ErrorKind::Unavailable | ErrorKind::InDoubt => {
                SqlErrorKind::Unavailable
            }
            ErrorKind::Internal => SqlErrorKind::Internal,
        };
        kind.error(message)
    }

    /// Increments the error metric. Called when the error is sent to a client.
    pub(crate) fn record_metric(&self) {
        let (kind, ..) = self.kind.codes();
        metrics::counter!("ringtail_sql_errors_total", "kind" => kind).increment(1);
    }
}

/// Creates an error for data that is temporarily unavailable.
pub(crate) fn unavailable(error: impl Display) -> SqlError {
    SqlErrorKind::Unavailable.error(error)
}

impl From<DataFusionError> for SqlError {
    fn from(error: DataFusionError) -> Self {
        let root = error.find_root();
        if let Some(error) = translate_engine_error(&root.message()) {
            return error;
        }
        let kind = match root {
            DataFusionError::External(source) => match source.downcast_ref::<Self>() {
                Some(sql_error) => return sql_error.clone(),
                None => SqlErrorKind::Internal,
            },
            DataFusionError::SQL(..) => SqlErrorKind::Syntax,
            DataFusionError::ResourcesExhausted(_) => {
                return SqlErrorKind::Memory.error(
                    "the statement exceeded the memory limit for its key (half of sql_memory_bytes_max) or for all queries (a part of memory_bytes_max); \
                     filter by site, narrow the time range or add a LIMIT",
                );
            }
            DataFusionError::Internal(_) | DataFusionError::ExecutionJoin(_) => {
                SqlErrorKind::Internal
            }
            DataFusionError::NotImplemented(_) => SqlErrorKind::NotSupported,
            DataFusionError::SchemaError(error, _)
                if matches!(**error, SchemaError::FieldNotFound { .. }) =>
            {
                SqlErrorKind::UnknownColumn
            }
            _ => kind_of_message(&root.message()),
        };
        kind.error(without_dump(&root.message()))
    }
}

/// Replaces the messages that report an ordinary limitation as a defect of the engine.
fn translate_engine_error(message: &str) -> Option<SqlError> {
    if let Some((_, reason)) = message.split_once("' user-defined coercion failed with: ") {
        let reason = reason.split(". No function matches").next()?;
        let reason = reason.rsplit("error: ").next()?;
        return Some(
            SqlErrorKind::UnknownFunction
                .error(reason.trim_start_matches("Error during planning: ")),
        );
    }
    if let Some((before, _)) = message.split_once("' failed to match any signature") {
        let (_, name) = before.rsplit_once('\'')?;
        let message =
            format!("the function {name} does not accept these arguments; a cast may help");
        return Some(SqlErrorKind::UnknownFunction.error(message));
    }
    if message.starts_with("regex parse error") {
        return Some(SqlErrorKind::InvalidValue.error(message));
    }
    let is_unordered = message.contains("does not satisfy order requirements");
    is_unordered.then(|| {
        SqlErrorKind::NotSupported.error(
            "this combination of conditions and sort keys is not supported; simplify one of them",
        )
    })
}

/// Classifies an error of the engine by its text, because errors from other nodes and from the optimizer have lost
/// their types.
fn kind_of_message(message: &str) -> SqlErrorKind {
    let has = |parts: &[&str]| parts.iter().any(|part| message.contains(part));
    if has(&["Divide by zero", "division by zero"]) {
        SqlErrorKind::DivisionByZero
    } else if has(&[
        "Arithmetic overflow",
        "Can't cast value",
        "too large to store",
    ]) {
        SqlErrorKind::OutOfRange
    } else if has(&["Cast error", "Parser error"]) {
        SqlErrorKind::InvalidValue
    } else if message.starts_with("table ") && has(&["not found"]) {
        SqlErrorKind::UnknownTable
    } else if has(&[
        "Invalid function",
        "No function matches",
        "Cannot coerce",
        "Cannot infer common",
    ]) {
        SqlErrorKind::UnknownFunction
    } else if has(&["must be in GROUP BY", "must appear in the GROUP BY"]) {
        SqlErrorKind::Grouping
    } else {
        SqlErrorKind::Invalid
    }
}

/// Shortens a message that ends in the debug output of a syntax tree or plan to the name of its outermost node.
fn without_dump(message: &str) -> &str {
    let is_struct = |(at, _): &(usize, &str)| {
        let field = message.get(at + 3..).and_then(|rest| rest.split_once(": "));
        field.is_some_and(|(name, _)| {
            name.chars()
                .all(|letter| letter.is_ascii_lowercase() || letter == '_')
        })
    };
    let Some((at, _)) = message.match_indices(" { ").find(is_struct) else {
        return message;
    };
    let head = message.get(..at).unwrap_or_default();
    let word = head.rfind(' ').unwrap_or(0);
    let open = head.get(word..).and_then(|word| word.find('('));
    open.and_then(|open| head.get(..word + open))
        .unwrap_or(head)
}

impl From<SqlError> for DataFusionError {
    fn from(error: SqlError) -> Self {
        Self::External(Box::new(error))
    }
}

impl From<ArrowError> for SqlError {
    fn from(error: ArrowError) -> Self {
        kind_of_message(&error.to_string()).error(error)
    }
}

impl From<ParserError> for SqlError {
    fn from(error: ParserError) -> Self {
        match error {
            ParserError::RecursionLimitExceeded => {
                SqlErrorKind::Limit.error("the statement is nested too deeply")
            }
            ParserError::ParserError(message) | ParserError::TokenizerError(message) => {
                SqlErrorKind::Syntax.error(message)
            }
        }
    }
}

impl From<PgWireError> for SqlError {
    fn from(error: PgWireError) -> Self {
        match error {
            PgWireError::UserError(info) => SqlErrorKind::Invalid.error(&info.message),
            other => SqlErrorKind::Protocol.error(other),
        }
    }
}

impl From<std::io::Error> for SqlError {
    fn from(error: std::io::Error) -> Self {
        SqlErrorKind::Protocol.error(error)
    }
}

impl From<SqlError> for Status {
    fn from(error: SqlError) -> Self {
        error.record_metric();
        Self::new(error.kind.codes().2, error.message)
    }
}
