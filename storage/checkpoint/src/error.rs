//! Errors of a checkpoint store.

use std::path::PathBuf;

use ringtail_proto::{ErrorKind, GroupId, RowReadError};

/// An error reading from or writing to a store.
///
/// After a failed `commit` the batch is either fully applied or not at all. It is known not to be applied only if
/// [`Self::is_before_the_write`] returns true.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The disk is full or nearly full. Nothing was written, and the store recovers when there is free space.
    #[error("disk is full: {free_bytes} bytes are free, {reserve_bytes} are needed")]
    Full {
        /// Bytes free on the disk.
        free_bytes: u64,
        /// Bytes that have to be free.
        reserve_bytes: u64,
    },
    /// An earlier write failed, so the state of the disk is unknown. The store must be reopened.
    #[error("store rejects writes because an earlier one failed: {cause}")]
    Poisoned {
        /// The first failure.
        cause: String,
    },
    /// The directory was written by a newer version.
    #[error("store in {path} has format {found}, but this binary supports up to {known}")]
    Newer {
        /// The store's directory.
        path: PathBuf,
        /// The format found.
        found: u32,
        /// The newest format that this binary supports.
        known: u32,
    },
    /// The directory is not empty and is not a checkpoint store.
    #[error("{path} is not a checkpoint store: {message}")]
    NotAStore {
        /// The directory.
        path: PathBuf,
        /// The reason the directory was rejected.
        message: String,
    },
    /// Another process has the store open.
    #[error("store in {path} is in use by another process")]
    InUse {
        /// The store's directory.
        path: PathBuf,
    },
    /// The stored data is corrupt.
    #[error("store is damaged: {message}")]
    Corrupt {
        /// A description of the corruption.
        message: String,
    },
    /// A name or a value over its limit; nothing was written.
    #[error("a name or value has {bytes} bytes, at most {bytes_max} are allowed")]
    TooLarge {
        /// Size of the name or value.
        bytes: u64,
        /// The limit.
        bytes_max: u64,
    },
    /// The group's rows were replaced or removed after this handle was created. Nothing was written.
    #[error("rows of group {group} were replaced, so this handle is stale")]
    Replaced {
        /// The group.
        group: GroupId,
    },
    /// A replacement row has an invalid key or is out of order. It was not written.
    #[error("invalid row: {message}")]
    BadRow {
        /// The reason the directory was rejected.
        message: String,
    },
    /// The store is intact, but the file with a row's value cannot be read now.
    #[error("a sealed file cannot be read: {message}")]
    Sealed {
        /// The archive's error message.
        message: String,
    },
    /// The operating system reported an I/O error.
    #[error("store cannot be accessed: {message}")]
    Io {
        /// The operating system's error message.
        message: String,
    },
}

impl StoreError {
    /// Returns the error kind reported by the APIs.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Full { .. } => ErrorKind::StorageFull,
            Self::InUse { .. } | Self::Replaced { .. } => ErrorKind::Conflict,
            Self::BadRow { .. } => ErrorKind::InvalidRequest,
            Self::TooLarge { .. } => ErrorKind::TooLarge,
            Self::Poisoned { .. } | Self::Sealed { .. } => ErrorKind::Unavailable,
            Self::Newer { .. }
            | Self::NotAStore { .. }
            | Self::Corrupt { .. }
            | Self::Io { .. } => ErrorKind::Internal,
        }
    }

    /// Returns true if the batch is known not to be written and the store still accepts writes.
    #[must_use]
    pub const fn is_before_the_write(&self) -> bool {
        matches!(
            self,
            Self::Full { .. } | Self::TooLarge { .. } | Self::Replaced { .. } | Self::BadRow { .. }
        )
    }
}

impl From<StoreError> for RowReadError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Sealed { message } => Self::Sealed(message),
            error => Self::Store(error.to_string()),
        }
    }
}
