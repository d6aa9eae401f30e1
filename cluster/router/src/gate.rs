//! The switch that sheds ingest while the disk is near its limit or the node is leaving.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicUsize, Ordering},
};

use crate::RouteError;

/// The switch that the disk monitor sets and every submission of events checks. Commands are not affected by a full
/// disk: they are few, and the disk reserve is meant for them.
#[derive(Debug, Default)]
pub struct IngestGate {
    is_storage_full: AtomicBool,
    is_stopping: AtomicBool,
    pauses: AtomicUsize,
}

/// A guard that makes the node reject the events of its clients. Spooled and forwarded entries are not affected.
#[derive(Debug)]
#[must_use = "ingest resumes when the guard is dropped"]
pub struct IngestPause(Arc<IngestGate>);

impl Drop for IngestPause {
    fn drop(&mut self) {
        self.0.pauses.fetch_sub(1, Ordering::AcqRel);
    }
}

impl IngestGate {
    /// Sets whether the disk is near its limit.
    pub fn set_storage_full(&self, is_storage_full: bool) {
        self.is_storage_full
            .store(is_storage_full, Ordering::Release);
    }

    /// Returns true while events are shed because the disk is near its limit.
    #[must_use]
    pub fn is_storage_full(&self) -> bool {
        self.is_storage_full.load(Ordering::Acquire)
    }

    /// Rejects the events of this node's clients until the guard is dropped.
    pub fn pause(self: Arc<Self>) -> IngestPause {
        self.pauses.fetch_add(1, Ordering::AcqRel);
        IngestPause(self)
    }

    /// Returns true while an [`IngestPause`] exists.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.pauses.load(Ordering::Acquire) > 0
    }

    /// Rejects all further events and commands.
    pub fn stop(&self) {
        self.is_stopping.store(true, Ordering::Release);
    }

    pub(crate) fn check_events(&self) -> Result<(), RouteError> {
        self.check_commands()?;
        if self.is_storage_full() {
            return Err(RouteError::StorageFull);
        }
        Ok(())
    }

    pub(crate) fn check_commands(&self) -> Result<(), RouteError> {
        if self.is_stopping.load(Ordering::Acquire) {
            return Err(RouteError::Stopping);
        }
        Ok(())
    }
}
