//! Exit codes, and the error type that carries one.

use std::{fmt, process::ExitCode};

/// Why the process ends; the number is part of the command line's contract (`ops/docs/troubleshooting.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitKind {
    /// A failure that has no specific code.
    Failure = 1,
    /// The command line or the configuration is invalid.
    Usage = 2,
    /// The server did not respond.
    Unreachable = 3,
    /// The server rejected the request.
    Rejected = 4,
    /// The data directory cannot be used: damaged, newer, another cluster's, or in use.
    DataDirectory = 5,
    /// An address cannot be bound.
    Address = 6,
    /// The disk failed while the node was serving.
    Disk = 7,
    /// A file named on the command line cannot be read.
    Input = 8,
    /// The node was removed from its ring.
    Removed = 9,
    /// The ring is still converging; wait before stopping a node.
    Converging = 10,
    /// The ring serves all requests, but needs an operator's attention.
    AtRisk = 11,
    /// The ring rejects events or delays counting them.
    Stopped = 12,
}

/// An error with an exit code and a one-line message.
#[derive(Debug)]
pub struct ExitError {
    /// The exit code.
    pub exit: ExitKind,
    /// A description of the failure, including the relevant values.
    pub message: String,
}

impl ExitError {
    /// Creates an error that ends the process with this code.
    pub fn new(exit: ExitKind, message: impl fmt::Display) -> Self {
        let message = message.to_string().replace('\n', " ");
        Self { exit, message }
    }

    /// Creates an error for an unusable data directory.
    pub fn damaged(message: impl fmt::Display) -> Self {
        Self::new(ExitKind::DataDirectory, message)
    }

    /// Creates an error without a message, for a command that has already printed its result.
    pub const fn silent(exit: ExitKind) -> Self {
        let message = String::new();
        Self { exit, message }
    }

    /// Creates an error with the generic failure code.
    pub fn failure(message: impl fmt::Display) -> Self {
        Self::new(ExitKind::Failure, message)
    }
}

impl fmt::Display for ExitError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl std::error::Error for ExitError {}

impl From<ExitKind> for ExitCode {
    fn from(exit: ExitKind) -> Self {
        Self::from(exit as u8)
    }
}
