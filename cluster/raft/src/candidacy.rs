//! A flag that controls whether this node stands for election in its groups.

use std::sync::atomic::{AtomicBool, Ordering};

/// A node that is shutting down does not become the leader of further groups, but keeps voting until it exits.
#[derive(Debug, Default)]
pub(crate) struct Candidacy {
    is_withdrawn: AtomicBool,
}

impl Candidacy {
    pub(crate) fn is_withdrawn(&self) -> bool {
        self.is_withdrawn.load(Ordering::Acquire)
    }

    /// Withdraws the candidacy for the remaining lifetime of the process.
    pub(crate) fn withdraw(&self) {
        self.is_withdrawn.store(true, Ordering::Release);
    }
}
