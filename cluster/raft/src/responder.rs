//! The responder through which openraft reports the outcome of a proposal.

use openraft::raft::responder::Responder;

use crate::types::{LogId, TypeConfig};

/// Runs one callback when the proposal commits and another when it completes. If the group stops first, the callbacks
/// are dropped without being called.
pub(crate) struct CallbackResponder<T> {
    on_commit: Option<Box<dyn FnOnce(LogId) + Send>>,
    on_complete: Box<dyn FnOnce(T) + Send>,
}

impl<T> CallbackResponder<T> {
    pub(crate) fn new(
        on_commit: impl FnOnce(LogId) + Send + 'static,
        on_complete: impl FnOnce(T) + Send + 'static,
    ) -> Self {
        Self {
            on_commit: Some(Box::new(on_commit)),
            on_complete: Box::new(on_complete),
        }
    }
}

impl<T: Send + 'static> Responder<TypeConfig, T> for CallbackResponder<T> {
    fn on_commit(&mut self, log_id: LogId) {
        if let Some(on_commit) = self.on_commit.take() {
            on_commit(log_id);
        }
    }

    fn on_complete(self, result: T) {
        (self.on_complete)(result);
    }
}
