//! Cancellation-safe reading of an object.

use tokio::task::JoinSet;

use crate::error::ArchiveError;

/// A read that runs as a task. It continues while it is not awaited, and is aborted on drop.
pub(crate) struct BackgroundRead<T>(JoinSet<Result<T, ArchiveError>>);

impl<T> Default for BackgroundRead<T> {
    fn default() -> Self {
        Self(JoinSet::new())
    }
}

impl<T: Send + 'static> BackgroundRead<T> {
    /// Waits for the read in progress, first starting `read` if there is none.
    pub(crate) async fn resume_or_start(
        &mut self,
        path: &str,
        read: impl Future<Output = Result<T, ArchiveError>> + Send + 'static,
    ) -> Result<T, ArchiveError> {
        if self.0.is_empty() {
            self.0.spawn(read);
        }
        match self.0.join_next().await {
            Some(Ok(read)) => read,
            Some(Err(error)) => Err(ArchiveError::damaged(path, error)),
            None => Err(ArchiveError::damaged(path, "the read task is missing")),
        }
    }
}
