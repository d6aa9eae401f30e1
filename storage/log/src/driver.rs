//! A manually driven writer, with which a simulator controls when I/O happens.

use std::sync::atomic::Ordering;

use crate::writer::LogWriter;

/// Writes and syncs on demand, on the caller's thread; see [`SegmentLog::open_driven`](crate::SegmentLog::open_driven).
///
/// Dropping the driver leaves pending requests incomplete, as a process exit does.
pub struct LogDriver {
    writer: LogWriter,
}

impl LogDriver {
    pub(crate) fn new(writer: LogWriter) -> Self {
        Self { writer }
    }

    /// Resolves once a write is pending or the log is closed.
    pub async fn waiting(&self) {
        self.writer.shared.queue.filled().await;
    }

    /// Writes and syncs all pending requests and calls their callbacks. Returns the driver, or `None` after finalizing
    /// the last segment if the log is closed.
    ///
    /// Do not call this while the disk is full: call [`LogDriver::set_full`] and wait instead.
    #[must_use]
    pub fn step(mut self) -> Option<Self> {
        match self.writer.shared.queue.take_now() {
            Some(requests) => {
                self.writer.commit_all(requests);
                Some(self)
            }
            None => {
                self.writer.finish();
                None
            }
        }
    }

    /// Marks the disk as full or not, so that callers shed load. A writer thread detects this itself.
    pub fn set_full(&self, is_full: bool) {
        self.writer.shared.is_full.store(is_full, Ordering::Relaxed);
    }
}
