//! The health of the object store, for monitoring.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

/// An aspect of the store that can fail independently of the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HealthAspect {
    /// The location still holds this cluster's archive.
    Presence,
    Writing,
    Reading,
}

impl HealthAspect {
    pub(crate) fn for_action(action: &str) -> Self {
        match action {
            "write" | "delete" => Self::Writing,
            _ => Self::Reading,
        }
    }
}

/// The store's current failure, if any.
#[derive(Clone, Default)]
pub(crate) struct StoreHealth {
    /// Indexed by `HealthAspect`.
    failures: Arc<Mutex<[Option<String>; 3]>>,
    published: watch::Sender<Option<String>>,
}

impl StoreHealth {
    pub(crate) fn subscribe(&self) -> watch::Receiver<Option<String>> {
        self.published.subscribe()
    }

    /// Records a successful request. A response of "not found" counts as a success.
    pub(crate) fn record_success(&self, aspect: HealthAspect) {
        self.set(aspect, None);
    }

    pub(crate) fn record_failure(&self, aspect: HealthAspect, message: String) {
        self.set(aspect, Some(message));
    }

    fn set(&self, aspect: HealthAspect, failure: Option<String>) {
        let mut failures = self.failures.lock();
        if let Some(known) = failures.get_mut(aspect as usize) {
            *known = failure;
        }
        let worst = failures.iter().flatten().next();
        self.published.send_if_modified(|published| {
            let has_changed = published.as_ref() != worst;
            if has_changed {
                *published = worst.cloned();
            }
            has_changed
        });
    }
}
