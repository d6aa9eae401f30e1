//! The status that a site's actor shares with the maintenance task without exchanging messages.

use std::{
    sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering},
    time::Duration,
};

use ringtail_proto::LogIndex;
use ringtail_runtime::Backoff;

use crate::machine::DirtyState;

/// The sentinel for "never" and "clean". It is larger than any index or time.
const NONE: u64 = u64::MAX;

/// The backoff after failed checkpoints.
const RETRY: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(5 * 60));

/// Written by the site's actor and read by the maintenance task. It outlives a crashed actor, so the replacement knows
/// which entries were applied.
#[derive(Debug)]
pub(crate) struct SiteStatus {
    applied: AtomicU64,
    dirty_since: AtomicU64,
    dirty_at_ms: AtomicU64,
    dirty_at_log_bytes: AtomicU64,
    late_at_ms: AtomicU64,
    is_checkpoint_requested: AtomicBool,
    used_at_ms: AtomicU64,
    /// The number of consecutive failed checkpoints.
    failures: AtomicU32,
    retry_at_ms: AtomicU64,
    memory_bytes: AtomicU64,
    releasable_bytes: AtomicU64,
    hot_state_bytes: AtomicU64,
}

/// A point-in-time copy of a site's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SiteStatusSnapshot {
    /// The first index that has not been checkpointed.
    pub(crate) dirty_since: Option<LogIndex>,
    pub(crate) dirty_at_ms: u64,
    pub(crate) dirty_at_log_bytes: u64,
    pub(crate) late_at_ms: Option<u64>,
    pub(crate) is_checkpoint_requested: bool,
    pub(crate) used_at_ms: u64,
    /// The number of consecutive failed checkpoints.
    pub(crate) failures: u32,
    /// The earliest time for the next checkpoint, or 0 if the last one did not fail.
    pub(crate) retry_at_ms: u64,
    /// The estimated memory of the actor and its state.
    pub(crate) memory_bytes: u64,
    /// The number of bytes that a checkpoint would free.
    pub(crate) releasable_bytes: u64,
    /// The memory that the hot state takes, or would take if it were loaded.
    pub(crate) hot_state_bytes: u64,
}

impl SiteStatus {
    pub(crate) const fn new(now_ms: u64) -> Self {
        Self {
            applied: AtomicU64::new(0),
            dirty_since: AtomicU64::new(NONE),
            dirty_at_ms: AtomicU64::new(NONE),
            dirty_at_log_bytes: AtomicU64::new(NONE),
            late_at_ms: AtomicU64::new(NONE),
            is_checkpoint_requested: AtomicBool::new(false),
            used_at_ms: AtomicU64::new(now_ms),
            failures: AtomicU32::new(0),
            retry_at_ms: AtomicU64::new(0),
            memory_bytes: AtomicU64::new(0),
            releasable_bytes: AtomicU64::new(0),
            hot_state_bytes: AtomicU64::new(0),
        }
    }

    /// Returns the site's last entry that this process has applied, or 0 if there is none.
    pub(crate) fn applied(&self) -> LogIndex {
        LogIndex(self.applied.load(Ordering::Acquire))
    }

    /// Publishes the actor's progress. The order of the stores matters: a reader that sees the partition's new applied
    /// index must also see that the site is dirty.
    pub(crate) fn advance(
        &self,
        applied: LogIndex,
        dirty_state: DirtyState,
        now_ms: u64,
        log_bytes: u64,
    ) {
        match dirty_state.dirty_since {
            Some(index) => {
                if self.dirty_since.load(Ordering::Relaxed) == NONE {
                    self.dirty_at_ms.store(now_ms, Ordering::Relaxed);
                    self.dirty_at_log_bytes.store(log_bytes, Ordering::Relaxed);
                }
                self.dirty_since.store(index.0, Ordering::Release);
            }
            None => self.dirty_since.store(NONE, Ordering::Release),
        }
        if dirty_state.pending_late == 0 {
            self.late_at_ms.store(NONE, Ordering::Relaxed);
        } else if self.late_at_ms.load(Ordering::Relaxed) == NONE {
            self.late_at_ms.store(now_ms, Ordering::Relaxed);
        }
        self.is_checkpoint_requested
            .store(dirty_state.is_checkpoint_requested, Ordering::Relaxed);
        self.applied.fetch_max(applied.0, Ordering::AcqRel);
    }

    pub(crate) fn set_memory(&self, bytes: u64, releasable_bytes: u64, hot_state_bytes: u64) {
        self.memory_bytes.store(bytes, Ordering::Relaxed);
        self.releasable_bytes
            .store(releasable_bytes, Ordering::Relaxed);
        self.hot_state_bytes
            .store(hot_state_bytes, Ordering::Relaxed);
    }

    /// Records that the site was used.
    pub(crate) fn touch(&self, now_ms: u64) {
        self.used_at_ms.store(now_ms, Ordering::Relaxed);
    }

    /// Records a failed checkpoint, which discarded the in-memory state. Rebuilding is slow, so the delay grows with
    /// each failure.
    pub(crate) fn record_failure(&self, now_ms: u64) {
        let before = self.failures.fetch_add(1, Ordering::Relaxed);
        let delay_ms = RETRY.after(before.saturating_add(1)).as_millis() as u64;
        self.retry_at_ms
            .store(now_ms.saturating_add(delay_ms), Ordering::Relaxed);
    }

    /// Resets the backoff after a successful checkpoint.
    pub(crate) fn record_success(&self) {
        self.failures.store(0, Ordering::Relaxed);
        self.retry_at_ms.store(0, Ordering::Relaxed);
    }

    pub(crate) fn read(&self) -> SiteStatusSnapshot {
        let index = |value: u64| (value != NONE).then_some(value);
        SiteStatusSnapshot {
            dirty_since: index(self.dirty_since.load(Ordering::Acquire)).map(LogIndex),
            dirty_at_ms: self.dirty_at_ms.load(Ordering::Relaxed),
            dirty_at_log_bytes: self.dirty_at_log_bytes.load(Ordering::Relaxed),
            late_at_ms: index(self.late_at_ms.load(Ordering::Relaxed)),
            is_checkpoint_requested: self.is_checkpoint_requested.load(Ordering::Relaxed),
            used_at_ms: self.used_at_ms.load(Ordering::Relaxed),
            failures: self.failures.load(Ordering::Relaxed),
            retry_at_ms: self.retry_at_ms.load(Ordering::Relaxed),
            memory_bytes: self.memory_bytes.load(Ordering::Relaxed),
            releasable_bytes: self.releasable_bytes.load(Ordering::Relaxed),
            hot_state_bytes: self.hot_state_bytes.load(Ordering::Relaxed),
        }
    }
}
