//! Recovery from a full disk. The engine stops writing until it is reopened. Meanwhile commits are held in memory and
//! reads continue.

use std::{
    fs,
    sync::{Weak, atomic::Ordering},
    thread,
    time::{Duration, Instant},
};

use fjall::Keyspace;

use super::{
    SharedStoreState,
    compaction_space::without_waiting,
    directory,
    engine::{Changes, Engine},
    open_error, read_error, write_error,
};
use crate::StoreError;

/// The interval at which free space is polled while the engine waits for it.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The initial limit on how long reopening the engine may block other callers.
const REOPEN_TIMEOUT_MIN: Duration = Duration::from_millis(250);
/// The largest such limit, which is reached if there are always readers.
const REOPEN_TIMEOUT_MAX: Duration = Duration::from_secs(4);
/// How long opening the engine is retried on a full disk, while all callers are blocked. The store is then poisoned,
/// but its files hold all rows.
const OPEN_RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// An upper bound on the space that the engine's compactions, journals and new tables need at once.
const BACKGROUND_WORK_BYTES_MAX: u64 = 1 << 30;
/// The maximum number of times the engine is reopened after failures that a full disk does not explain.
const UNEXPLAINED_FAILURES_MAX: u32 = 3;

/// The outcome of an attempt to reopen the engine.
enum ReopenOutcome {
    Opened,
    NoSpace,
    /// Readers are still active.
    Busy,
}

impl SharedStoreState {
    /// Applies the changes atomically. If the disk is full, they are held in memory until there is space.
    pub(super) fn write(
        &self,
        engine: &Engine,
        keyspace: &Keyspace,
        changes: Changes,
    ) -> Result<(), StoreError> {
        if !self.is_waiting() {
            match engine.write(keyspace, &changes) {
                Ok(()) => return Ok(()),
                Err(error) => self.handle_write_error(error)?,
            }
        }
        engine.write_to_memory(keyspace, changes);
        Ok(())
    }

    /// Returns true from the first write that failed on a full disk until the engine is reopened.
    pub(super) fn is_waiting(&self) -> bool {
        self.is_waiting.load(Ordering::Acquire)
    }

    /// Handles a failed write and returns the error to report.
    pub(super) fn fail(&self, error: fjall::Error) -> StoreError {
        match self.handle_write_error(error) {
            Ok(()) => self.full_error(self.options.disk_reserve_bytes),
            Err(error) => error,
        }
    }

    /// Returns the error to report for an operation that changes nothing when it fails.
    pub(super) fn fail_if_full(&self, error: fjall::Error) -> StoreError {
        if is_full(&error) {
            self.fail(error)
        } else {
            read_error(error)
        }
    }

    /// Handles a failed write: waits for free space if the disk is full, and otherwise poisons the store.
    fn handle_write_error(&self, error: fjall::Error) -> Result<(), StoreError> {
        let is_full = match &error {
            fjall::Error::Poisoned => self.is_waiting() || self.may_have_been_full(),
            error => is_full(error),
        };
        if is_full {
            self.start_waiting_for_space(&error);
            return Ok(());
        }
        Err(self.poison_store(write_error(error)))
    }

    /// Guesses whether a full disk caused a background failure, since the engine does not report the cause. That is
    /// likely even if there is space now, because the table that did not fit may have been deleted. Repeated failures
    /// with plenty of free space have another cause.
    fn may_have_been_full(&self) -> bool {
        let _ = self.require_free_bytes(BACKGROUND_WORK_BYTES_MAX);
        self.unexplained_failures.fetch_add(1, Ordering::Relaxed) < UNEXPLAINED_FAILURES_MAX
    }

    /// Records the first failure, after which all writes are rejected.
    fn poison_store(&self, failure: StoreError) -> StoreError {
        metrics::counter!("ringtail_checkpoint_write_failures_total").increment(1);
        tracing::error!(error = %failure, "checkpoint: a write failed, the store rejects all further writes");
        // A disk that has failed may reject this write too, and the error above is the one that matters.
        let _ = fs::write(self.generations.path().join(directory::FAILED), []);
        let cause = self.poison.get_or_init(|| failure.to_string());
        match failure {
            StoreError::Poisoned { .. } => StoreError::Poisoned {
                cause: cause.clone(),
            },
            first => first,
        }
    }

    fn start_waiting_for_space(&self, error: &fjall::Error) {
        if self.is_waiting.swap(true, Ordering::AcqRel) {
            return;
        }
        tracing::warn!(%error, "checkpoint: the disk is full, rows stay in memory until there is free space");
        let store = self.weak_self.clone();
        let poller = thread::Builder::new().name("checkpoint-disk".to_owned());
        if let Err(error) = poller.spawn(move || reopen_when_possible(&store)) {
            self.poison_store(super::io_error(&error));
        }
    }

    /// Flushes the memtables and reopens the engine. After an error the store is poisoned.
    fn reopen(&self, timeout: Duration) -> Result<ReopenOutcome, StoreError> {
        let engine = self.engine()?;
        // A compaction may be waiting for more space than the flush needs, and would block it.
        engine.compaction_space.close();
        // This also unblocks writers that wait for the engine's worker.
        let is_flushed = self.flush_all(&engine)?;
        drop(engine);
        if !is_flushed {
            return Ok(ReopenOutcome::NoSpace);
        }
        let Some(mut engine) = self.engine.try_write_for(timeout) else {
            return Ok(ReopenOutcome::Busy);
        };
        if let Some(old) = engine.as_ref() {
            if !self.flush_all(old)? {
                return Ok(ReopenOutcome::NoSpace);
            }
            if !old.wait_for_readers(timeout) {
                return Ok(ReopenOutcome::Busy);
            }
            let reset = directory::reset_journal(&self.engine_path);
            if !self.had_space(reset.map_err(fjall::Error::Io))? {
                return Ok(ReopenOutcome::NoSpace);
            }
        }
        *engine = None;
        *engine = Some(self.open_again()?);
        self.is_waiting.store(false, Ordering::Release);
        tracing::warn!("checkpoint: the disk has free space again, all rows are written");
        Ok(ReopenOutcome::Opened)
    }

    pub(super) fn open_again(&self) -> Result<Engine, StoreError> {
        let started = Instant::now();
        loop {
            match Engine::open(&self.engine_path, &self.options, &self.free_space) {
                Ok(engine) => return Ok(engine),
                Err(error) if is_full(&error) && started.elapsed() < OPEN_RETRY_TIMEOUT => {
                    thread::sleep(POLL_INTERVAL);
                }
                Err(error) => return Err(self.poison_store(open_error(&self.engine_path, error))),
            }
        }
    }

    /// Flushes all memtables. Returns false if there is not enough free space.
    fn flush_all(&self, engine: &Engine) -> Result<bool, StoreError> {
        let required_bytes = self.options.disk_reserve_bytes + engine.unflushed_bytes();
        if self.require_free_bytes(required_bytes).is_err() {
            return Ok(false);
        }
        self.had_space(without_waiting(|| engine.flush_all()))
    }

    /// Returns false if the disk was full. Any other failure poisons the store.
    fn had_space(&self, written: fjall::Result<()>) -> Result<bool, StoreError> {
        match written {
            Ok(()) => Ok(true),
            Err(error) if is_full(&error) => Ok(false),
            Err(error) => Err(self.poison_store(write_error(error))),
        }
    }
}

fn reopen_when_possible(store: &Weak<SharedStoreState>) {
    let mut timeout = REOPEN_TIMEOUT_MIN;
    loop {
        // Let other callers run for at least as long as an attempt may block them.
        thread::sleep(timeout.max(POLL_INTERVAL));
        let Some(store) = store.upgrade() else { return };
        match store.reopen(timeout) {
            Ok(ReopenOutcome::NoSpace) => {}
            Ok(ReopenOutcome::Busy) => timeout = REOPEN_TIMEOUT_MAX.min(2 * timeout),
            Ok(ReopenOutcome::Opened) | Err(_) => return,
        }
    }
}

pub(super) fn is_full(error: &fjall::Error) -> bool {
    use std::io::ErrorKind::{QuotaExceeded, StorageFull};
    match error {
        fjall::Error::Io(error) | fjall::Error::Storage(fjall::LsmError::Io(error)) => {
            matches!(error.kind(), StorageFull | QuotaExceeded)
        }
        _ => false,
    }
}
