//! The first fatal error of the node's partitions, which other tasks can wait for.

use tokio::sync::watch;

/// Holds the first error that requires a restart.
#[derive(Debug)]
pub(crate) struct FatalError {
    message: watch::Sender<Option<String>>,
}

impl Default for FatalError {
    fn default() -> Self {
        Self {
            message: watch::Sender::new(None),
        }
    }
}

impl FatalError {
    /// Stores the message unless an earlier error is already stored.
    pub(crate) fn set(&self, message: impl FnOnce() -> String) {
        self.message.send_if_modified(|failure| {
            let is_first = failure.is_none();
            failure.get_or_insert_with(message);
            is_first
        });
    }

    /// Waits for the first error. Never resolves if there is none.
    pub(crate) async fn wait(&self) -> String {
        let mut message = self.message.subscribe();
        let failure = message.wait_for(Option::is_some).await;
        let failure = failure.expect("the sender lives as long as self");
        failure.clone().unwrap_or_default()
    }
}
