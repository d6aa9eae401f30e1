//! Free space for compactions. The engine writes merged tables before it deletes their inputs, and fails permanently if
//! the disk is full. A compaction therefore starts only when there is space for it, and pauses while the disk is nearly
//! full.

use std::{
    cell::Cell,
    io,
    panic::AssertUnwindSafe,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use fjall::{
    LsmError,
    compaction::filter::{
        CompactionFilter, CompactionFilterResult, Context, Factory, ItemAccessor, Verdict,
    },
};

use super::directory;
use crate::FreeSpace;

/// The interval at which a waiting compaction polls the free space.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A compaction checks the free space each time it has read this many bytes.
const CHECK_INTERVAL_BYTES: u64 = 1 << 20;

thread_local! {
    /// True on a thread whose compactions fail instead of waiting.
    static FAILS_FAST: Cell<bool> = const { Cell::new(false) };
}

/// Makes the engine's compactions wait for free space.
pub(super) struct CompactionSpace {
    engine: PathBuf,
    free_space: Arc<dyn FreeSpace>,
    /// The space that compactions leave free for other writers.
    headroom_bytes: u64,
    /// The free space that a compaction is waiting for, or 0 if none is waiting.
    required_bytes: AtomicU64,
    is_closing: AtomicBool,
}

impl CompactionSpace {
    pub(super) fn new(
        engine: &Path,
        free_space: &Arc<dyn FreeSpace>,
        reserve_bytes: u64,
    ) -> Arc<Self> {
        Arc::new(Self {
            engine: engine.into(),
            free_space: Arc::clone(free_space),
            headroom_bytes: reserve_bytes / 2,
            required_bytes: AtomicU64::new(0),
            is_closing: AtomicBool::new(false),
        })
    }

    /// Returns a compaction filter factory. The filters keep all rows and only serve as a hook into each compaction.
    pub(super) fn filter_factory(self: &Arc<Self>) -> Arc<dyn Factory> {
        Arc::new(SpaceGateFactory(AssertUnwindSafe(Arc::clone(self))))
    }

    /// Returns the free space that the engine needs to continue, or 0 if it is not waiting.
    pub(super) fn required_bytes(&self) -> u64 {
        self.required_bytes.load(Ordering::Relaxed)
    }

    /// Makes current and future waits fail.
    pub(super) fn close(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }

    fn wait_for(&self, required_bytes: u64) -> io::Result<()> {
        let fails_fast = FAILS_FAST.get();
        let required_bytes = if fails_fast {
            self.headroom_bytes
        } else {
            self.headroom_bytes + required_bytes
        };
        while self.free_space.free_bytes()? < required_bytes {
            if fails_fast {
                return Err(io::ErrorKind::StorageFull.into());
            }
            if self.is_closing.load(Ordering::Relaxed) {
                return Err(io::ErrorKind::Interrupted.into());
            }
            if self.required_bytes.swap(required_bytes, Ordering::Relaxed) == 0 {
                tracing::warn!(
                    required_bytes,
                    "checkpoint: compaction is waiting for free disk space"
                );
            }
            thread::sleep(POLL_INTERVAL);
        }
        if !fails_fast {
            self.required_bytes.store(0, Ordering::Relaxed);
        }
        Ok(())
    }
}

/// Runs a compaction that fails instead of waiting. The caller must have checked the free space.
pub(super) fn without_waiting<T>(merge: impl FnOnce() -> T) -> T {
    FAILS_FAST.set(true);
    let merged = merge();
    FAILS_FAST.set(false);
    merged
}

/// Returns an upper bound on the output of one compaction, derived from the engine's rules for 64 MiB tables. A
/// compaction takes either the whole first level (four tables plus new ones), or one table of a deeper level and ten of
/// the next.
fn compaction_bytes_max(keyspace_bytes: u64) -> u64 {
    let deeper = (64 << 20) + keyspace_bytes / 4;
    keyspace_bytes.min(deeper.clamp(384 << 20, 768 << 20))
}

struct SpaceGateFactory(AssertUnwindSafe<Arc<CompactionSpace>>);

impl Factory for SpaceGateFactory {
    fn name(&self) -> &str {
        "room"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(SpaceGate {
            space: Arc::clone(&self.0),
            passed_bytes: None,
        })
    }
}

/// A compaction filter that pauses one compaction while free space is low.
struct SpaceGate {
    space: Arc<CompactionSpace>,
    /// Bytes read since the last free space check, or `None` before the first check.
    passed_bytes: Option<u64>,
}

impl CompactionFilter for SpaceGate {
    fn filter_item(&mut self, item: ItemAccessor<'_>, _: &Context) -> CompactionFilterResult {
        let mut passed_bytes = self.passed_bytes.unwrap_or_default();
        if self.passed_bytes.is_none() {
            let largest = directory::largest_keyspace_bytes(&self.space.engine);
            let required_bytes = compaction_bytes_max(largest.map_err(LsmError::Io)?);
            self.space.wait_for(required_bytes).map_err(LsmError::Io)?;
        } else if passed_bytes >= CHECK_INTERVAL_BYTES {
            self.space.wait_for(0).map_err(LsmError::Io)?;
            passed_bytes = 0;
        }
        self.passed_bytes = Some(passed_bytes + item.value()?.len() as u64);
        Ok(Verdict::Keep)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compaction_size_is_bounded_by_the_keyspace_and_by_a_fixed_maximum() {
        let check = |keyspace: u64, expect: u64| {
            assert_eq!(
                compaction_bytes_max(keyspace << 20),
                expect << 20,
                "{keyspace}"
            );
        };
        check(0, 0);
        check(300, 300);
        check(1_000, 384);
        check(2_000, 564);
        check(100_000, 768);
    }
}
