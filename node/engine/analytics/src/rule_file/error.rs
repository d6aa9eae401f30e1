//! Errors of rule files.

use crate::RuleSetError;

/// An error in a rule file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleFileError {
    /// The file exceeds the size limit.
    #[error("the rule file has {found} bytes, at most {max} are allowed")]
    TooLarge {
        /// Its length in bytes.
        found: usize,
        /// The maximum length in bytes.
        max: usize,
    },
    /// The file is not valid TOML, or has an unknown key or a value of the wrong type.
    #[error("line {line}, column {column}: {message}")]
    Syntax {
        /// The line number, starting at 1.
        line: usize,
        /// The column in characters, starting at 1.
        column: usize,
        /// A description of the problem and of the expected input.
        message: String,
    },
    /// An entry is contradictory or empty.
    #[error("{path}: {message}")]
    Entry {
        /// The path of the entry, such as `pages[2]`, with indexes starting at 0.
        path: String,
        /// A description of the problem and of the expected input.
        message: String,
    },
    /// A rule exceeds a limit or does not compile.
    #[error(transparent)]
    Rule(#[from] RuleSetError),
    /// The time zone is unknown.
    #[error("settings.timezone: {message}")]
    Zone {
        /// The error from the time zone lookup.
        message: String,
    },
}
