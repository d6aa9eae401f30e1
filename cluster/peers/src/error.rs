//! Errors of certificates and peer connections.

use std::{io, path::PathBuf};

/// An error with certificates or peer connections.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// A step of a rotation of the authority is out of order.
    #[error(
        "the step does not continue rotation {number}; the newest rotation on this node is {newest}"
    )]
    Rotation {
        /// The rotation to which the step belongs.
        number: u64,
        /// The newest rotation that the node has seen.
        newest: u64,
    },
    /// A certificate or key file cannot be read or written.
    #[error("{path}: {source}")]
    File {
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// A certificate or key cannot be created or used.
    #[error("certificate of this node: {0}")]
    Certificate(String),
    /// No node of the ring is reachable at an address.
    #[error("no node of the ring responds at {address:?}: {reason}")]
    Address {
        /// The address that was tried.
        address: String,
        /// The reason the connection failed.
        reason: String,
    },
}

pub(crate) fn certificate_error(error: impl ToString) -> PeerError {
    PeerError::Certificate(error.to_string())
}
