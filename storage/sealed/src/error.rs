//! Errors of sealed history.

use ringtail_archive::ArchiveError;
use ringtail_checkpoint::StoreError;

/// The failure of a step. It has changed no value that a reader sees, and can be repeated.
#[derive(Debug, thiserror::Error)]
pub enum SealError {
    /// The store cannot be read or written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A sealed file cannot be read.
    #[error(transparent)]
    File(#[from] ArchiveError),
}

impl From<SealError> for StoreError {
    fn from(error: SealError) -> Self {
        match error {
            SealError::Store(error) => error,
            SealError::File(error) => Self::Sealed {
                message: error.to_string(),
            },
        }
    }
}
