//! The store on local disk: one fjall database with one keyspace per group. Replacing a group's rows creates a new
//! keyspace.

mod catalog;
mod compaction_space;
mod deleted_keyspaces;
mod directory;
mod engine;
mod file_check;
mod full_disk;
mod generations;
mod group;
mod journal_chain;
mod journal_check;
mod journal_sync;
mod named_copy;
mod purge;
mod replacement;
mod shared_syncs;
mod snapshot_sources;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering},
    },
};

use fjall::{Keyspace, KeyspaceCreateOptions};
use parking_lot::{MappedRwLockReadGuard, Mutex, RwLock, RwLockReadGuard};
use ringtail_proto::GroupId;

use crate::{
    CheckpointStore, DiskFreeSpace, FreeSpace, GroupReplacement, GroupStore, PurgeScope, RawRow,
    StoreError,
};
use engine::Engine;
use generations::{KeyspaceGenerations, REPLICAS};
use group::{EmbeddedGroup, is_damage};
use named_copy::{CurrentRows, NamedCopy};
use replacement::EmbeddedReplacement;
use shared_syncs::SharedSyncs;

pub use journal_check::JournalTail;
pub use named_copy::{NamedRows, read_named_copy};

/// Memory and disk limits of an [`EmbeddedStore`].
#[derive(Clone)]
pub struct EmbeddedOptions {
    /// Memory for blocks read from disk, shared by all groups. Default 32 MiB.
    pub cache_bytes: u64,
    /// The size of one group's memtable at which it is flushed to disk. A few memtables may be queued at a time.
    /// Default 8 MiB, because the engine's default of 64 MiB is too much for 17 groups.
    pub memtable_bytes_max: u64,
    /// The maximum size of the journals that a restart replays; at least 64 MiB. Default 128 MiB.
    pub journal_bytes_max: u64,
    /// The number of background flush and compaction threads. Default 1: checkpoints are periodic and nothing waits for
    /// them, and with more threads one only polls for work while another compacts.
    pub worker_threads: usize,
    /// Disk space that only small batches and the metadata may use. Default 64 MiB.
    pub disk_reserve_bytes: u64,
    /// The source of free space measurements. Defaults to the file system.
    pub free_space: Option<Arc<dyn FreeSpace>>,
}

impl Default for EmbeddedOptions {
    fn default() -> Self {
        Self {
            cache_bytes: 32 << 20,
            memtable_bytes_max: 8 << 20,
            journal_bytes_max: 128 << 20,
            worker_threads: 1,
            disk_reserve_bytes: 64 << 20,
            free_space: None,
        }
    }
}

/// The store on local disk. Dropping the last handle closes it and lets another process open it.
pub struct EmbeddedStore {
    shared: Arc<SharedStoreState>,
    cut_tail: Option<JournalTail>,
}

/// State shared by the store and its groups.
struct SharedStoreState {
    weak_self: Weak<Self>,
    /// Reopened under the write lock after the disk was full. `None` if reopening failed.
    engine: RwLock<Option<Engine>>,
    engine_path: PathBuf,
    options: EmbeddedOptions,
    free_space: Arc<dyn FreeSpace>,
    /// The keyspace that currently holds each group's rows.
    generations: KeyspaceGenerations,
    /// The keyspaces in which a read has found damage, by group and generation.
    damaged: RwLock<BTreeSet<(GroupId, u64)>>,
    written_bytes: AtomicU64,
    syncs: SharedSyncs,
    /// Locked during a purge, because all purges use the same temporary keyspace.
    unused_keyspaces: Mutex<purge::UnusedKeyspaces>,
    changed_keys: purge::ChangedKeys,
    /// The disk was full, so commits stay in memory until the engine is reopened.
    is_waiting: AtomicBool,
    /// The number of background failures of the engine since the disk was last nearly full, which may have caused them.
    unexplained_failures: AtomicU32,
    /// The first failure not caused by a full disk. The state of the disk is unknown after it, so all writes are
    /// rejected.
    poison: OnceLock<String>,
    copy: OnceLock<NamedCopy>,
}

impl EmbeddedStore {
    /// Opens the store in a directory, creating the store if the directory is absent or empty.
    ///
    /// # Errors
    /// Fails if the directory holds other files or a newer or damaged store, is in use, or cannot be written.
    pub fn open(path: &Path, options: EmbeddedOptions) -> Result<Self, StoreError> {
        let (engine_path, mut cut_tail) = directory::prepare(path)?;
        let free_space = options
            .free_space
            .clone()
            .unwrap_or_else(|| Arc::new(DiskFreeSpace::new(PathBuf::from(path))));
        let open = || {
            // The engine panics on some damaged files.
            let engine = catch_unwind(AssertUnwindSafe(|| {
                Engine::open(&engine_path, &options, &free_space)
            }));
            let engine = engine.unwrap_or(Err(fjall::Error::Unrecoverable));
            let engine = engine.map_err(|error| open_error(path, error))?;
            journal_chain::check(&engine.database)?;
            let generations = KeyspaceGenerations::open(path, &engine.database)?;
            Ok::<_, StoreError>((engine, generations))
        };
        let (engine, generations) = open().inspect_err(|_| {
            if let Some(tail) = cut_tail.take() {
                tail.put_back();
            }
        })?;
        let (failed, mut damaged) = (path.join(directory::FAILED), BTreeSet::new());
        if failed.exists() {
            damaged = engine.damaged_keyspaces();
            if damaged.is_empty() {
                fs::remove_file(failed).map_err(|error| io_error(&error))?;
            }
        }
        let shared = Arc::new_cyclic(|me| SharedStoreState {
            weak_self: me.clone(),
            engine: RwLock::new(Some(engine)),
            engine_path,
            options,
            free_space,
            generations,
            damaged: RwLock::new(damaged),
            written_bytes: AtomicU64::new(0),
            syncs: SharedSyncs::default(),
            unused_keyspaces: Mutex::default(),
            changed_keys: purge::ChangedKeys::default(),
            is_waiting: AtomicBool::new(false),
            unexplained_failures: AtomicU32::new(0),
            poison: OnceLock::new(),
            copy: OnceLock::new(),
        });
        Ok(Self { shared, cut_tail })
    }

    /// Estimates the number of partitions in a store without opening it. Returns 0 if there is no store.
    #[must_use]
    pub fn estimate_partitions(path: &Path) -> u32 {
        // The engine, the journal's chain and the metadata each have a keyspace too.
        directory::keyspace_count(path).saturating_sub(3) as u32
    }

    /// Returns the unreadable end of the journal that opening has cut off.
    pub const fn take_cut_tail(&mut self) -> Option<JournalTail> {
        self.cut_tail.take()
    }

    /// Makes every later persist also write the named rows to this file. Call it only once the store is known to match
    /// the log, because the first persist replaces the file.
    pub fn keep_named_copy(&self, path: PathBuf) {
        self.shared.copy.get_or_init(|| NamedCopy::new(path));
    }
}

impl CheckpointStore for EmbeddedStore {
    fn group(&self, group: GroupId) -> Result<Arc<dyn GroupStore>, StoreError> {
        let shared = &self.shared;
        let generation = shared.generations.current_generation(group);
        let engine = shared.engine()?;
        let opened = shared
            .generations
            .resolve(group, generation, |it| engine.keyspace(group, it));
        opened.map_err(|error| shared.fail_if_full(error))?;
        Ok(Arc::new(EmbeddedGroup::new(
            shared.clone(),
            group,
            generation,
        )))
    }

    fn replace_group(&self, group: GroupId) -> Result<Box<dyn GroupReplacement>, StoreError> {
        // The rows of an interrupted attempt may occupy the space that this one needs.
        let engine = self.shared.engine()?;
        self.shared
            .generations
            .delete_leftovers(&engine, |other| other == group)?;
        drop(engine);
        let replacement = EmbeddedReplacement::begin(self.shared.clone(), group)?;
        Ok(Box::new(replacement))
    }

    fn remove_group(&self, group: GroupId) -> Result<(), StoreError> {
        let current = self.shared.generations.current_generation(group);
        if self
            .shared
            .find(&*self.shared.engine()?, group, current)
            .is_err()
        {
            return Ok(());
        }
        // Switch the group to an empty keyspace, which is created on first use.
        let next = self.shared.generations.next();
        self.shared.switch(group, next)
    }

    fn persist(&self) -> Result<(), StoreError> {
        self.shared.syncs.run(|| {
            let engine = self.shared.engine()?;
            self.shared.link_journal(&engine)?;
            self.shared.persist(&engine)?;
            engine.deleted.lock().close_removed();
            drop(engine);
            self.shared.try_persist_copy();
            Ok(())
        })
    }

    fn rewrite_named_copy(&self) -> Result<(), StoreError> {
        self.shared
            .copy
            .get()
            .inspect(|copy| copy.request_rewrite());
        self.shared.persist_copy()
    }

    fn named_copy(&self, group: GroupId) -> Result<Option<Vec<RawRow>>, StoreError> {
        let Some(copy) = self.shared.copy.get() else {
            return Ok(None);
        };
        self.shared.try_persist_copy();
        Ok(read_named_copy(copy.path())?.remove(&group))
    }

    fn purge(&self, scopes: &BTreeMap<GroupId, PurgeScope>) -> Result<bool, StoreError> {
        let is_purged = self.shared.purge(scopes)?;
        self.rewrite_named_copy()?;
        Ok(is_purged)
    }

    fn delete_leftovers(&self) -> Result<(), StoreError> {
        let engine = self.shared.engine()?;
        self.shared.generations.delete_leftovers(&engine, |_| true)
    }

    fn is_damaged(&self, group: GroupId) -> bool {
        let shared = &self.shared;
        // Every query calls this, and the generations stay locked while a switch waits for the disk.
        if shared.damaged.read().is_empty() {
            return false;
        }
        let generation = shared.generations.current_generation(group);
        shared.damaged.read().contains(&(group, generation))
    }

    fn mark_damaged(&self, group: GroupId) {
        let generation = self.shared.generations.current_generation(group);
        self.shared.damaged.write().insert((group, generation));
    }

    fn written_bytes(&self) -> u64 {
        self.shared.written_bytes.load(Ordering::Relaxed)
    }

    fn disk_bytes(&self) -> u64 {
        let Ok(engine) = self.shared.engine() else {
            return 0;
        };
        match engine.database.disk_space() {
            Ok(bytes) => bytes,
            Err(error) => {
                tracing::warn!(%error, "checkpoint: size on disk is unknown");
                0
            }
        }
    }

    fn required_bytes(&self) -> u64 {
        let shared = &self.shared;
        // Do not block while the engine is being reopened.
        let engine = shared.engine.try_read();
        let engine = engine.as_ref().and_then(|engine| engine.as_ref());
        let merges = engine.map_or(0, |engine| engine.compaction_space.required_bytes());
        if shared.is_waiting() {
            merges.max(shared.options.disk_reserve_bytes)
        } else {
            merges
        }
    }
}

impl SharedStoreState {
    /// Returns the engine, which stays open while the guard is held. Calling this again while holding the guard can
    /// deadlock with a thread that waits to close the engine.
    fn engine(&self) -> Result<MappedRwLockReadGuard<'_, Engine>, StoreError> {
        let engine = RwLockReadGuard::try_map(self.engine.read(), Option::as_ref);
        engine.map_err(|_| StoreError::Poisoned {
            cause: self.poison.get().cloned().unwrap_or_default(),
        })
    }

    /// Returns the keyspace that holds the rows of a generation, or fails if it was deleted.
    fn find(
        &self,
        engine: &Engine,
        group: GroupId,
        generation: u64,
    ) -> Result<Keyspace, StoreError> {
        self.generations
            .resolve(group, generation, |it| engine.find(group, it))
    }

    /// Returns the keyspace that names each group's keyspace, once all keyspaces are durable.
    fn prepare_switch(&self, engine: &Engine) -> Result<Keyspace, StoreError> {
        self.check_durable()?;
        let replicas = engine
            .database
            .keyspace(REPLICAS, KeyspaceCreateOptions::default)
            .map_err(|error| self.fail(error))?;
        directory::sync_keyspaces(self.generations.path())?;
        Ok(replicas)
    }

    /// Durably records that a group's rows are in the keyspace `new` instead of `old`.
    fn record_switch(
        &self,
        engine: &Engine,
        replicas: &Keyspace,
        group: GroupId,
        [old, new]: [u64; 2],
    ) -> Result<(), StoreError> {
        let write =
            |generation| self.write(engine, replicas, vec![generations::row(group, generation)]);
        write(new)?;
        let persisted = self.persist(engine);
        // The store stays usable after a full disk, so restore the old generation.
        if let Err(StoreError::Full { .. }) = persisted {
            write(old)?;
        }
        persisted
    }

    /// Durably switches the group to another keyspace, persisting all earlier commits, then deletes the old keyspace.
    fn switch(self: &Arc<Self>, group: GroupId, generation: u64) -> Result<(), StoreError> {
        let engine = self.engine()?;
        let replicas = self.prepare_switch(&engine)?;
        let old = self.generations.switch(group, generation, |old| {
            self.record_switch(&engine, &replicas, group, [old, generation])
        })?;
        drop(engine);
        self.drop_rows(group, old);
        self.copy.get().inspect(|copy| copy.request_rewrite());
        self.try_persist_copy();
        Ok(())
    }

    /// Only logs a failure, because on a full disk it would keep the log from being purged.
    fn try_persist_copy(self: &Arc<Self>) {
        if let Err(error) = self.persist_copy() {
            tracing::warn!(%error, "checkpoint: cannot write the copy of the named rows");
        }
    }

    fn persist_copy(self: &Arc<Self>) -> Result<(), StoreError> {
        let persisted = self
            .copy
            .get()
            .map(|copy| copy.persist(|| self.named_rows()));
        persisted
            .unwrap_or(Ok(()))
            .map_err(|error| io_error(&error))
    }

    fn named_rows(self: &Arc<Self>) -> Result<CurrentRows, StoreError> {
        let engine = self.engine()?;
        let names = engine.database.list_keyspace_names();
        let keyspaces = names
            .iter()
            .filter_map(|name| generations::parse_name(name));
        let mut current = BTreeMap::from_iter(
            keyspaces.map(|(group, _)| (group, self.generations.current_generation(group))),
        );
        current.retain(|group, generation| self.find(&engine, *group, *generation).is_ok());
        drop(engine);
        let rows = current.into_iter().map(|(group, generation)| {
            let snapshot = EmbeddedGroup::new(Arc::clone(self), group, generation).snapshot();
            (group, snapshot.named_rows().ok())
        });
        Ok(rows.collect())
    }

    /// Deletes an unused keyspace. If that fails, it is a leftover at the next start.
    fn drop_rows(&self, group: GroupId, generation: u64) {
        let deleted = match self.engine() {
            Ok(engine) => engine.delete(group, generation).map_err(read_error),
            Err(error) => Err(error),
        };
        if let Err(error) = deleted {
            tracing::warn!(%group, %error, "checkpoint: cannot delete an unused keyspace");
        }
    }

    fn persist(&self, engine: &Engine) -> Result<(), StoreError> {
        self.check_durable()?;
        engine.sync_journal().map_err(|error| self.fail(error))?;
        metrics::counter!("ringtail_checkpoint_persists_total").increment(1);
        Ok(())
    }

    /// Marks a generation as damaged if the error of a read reveals that.
    fn record_damage(&self, group: GroupId, generation: u64, error: &fjall::Error) {
        if is_damage(error) && self.damaged.write().insert((group, generation)) {
            tracing::error!(%group, %error, "checkpoint: the rows of a group are damaged");
        }
    }

    fn check_poison(&self) -> Result<(), StoreError> {
        match self.poison.get() {
            None => Ok(()),
            Some(cause) => Err(StoreError::Poisoned {
                cause: cause.clone(),
            }),
        }
    }

    /// Fails while the engine waits for free space, because no write can be made durable then.
    fn check_durable(&self) -> Result<(), StoreError> {
        self.check_poison()?;
        if self.is_waiting() {
            Err(self.full_error(self.options.disk_reserve_bytes))
        } else {
            Ok(())
        }
    }

    /// Fails if the disk is nearly full or the engine waits for free space. Called before large writes.
    fn check_free_space(&self, engine: &Engine) -> Result<(), StoreError> {
        self.check_poison()?;
        let reserve_bytes = self.options.disk_reserve_bytes;
        let required_bytes = reserve_bytes.max(engine.compaction_space.required_bytes());
        let checked = if self.is_waiting() {
            Err(self.full_error(required_bytes))
        } else {
            self.require_free_bytes(required_bytes)
        };
        if let Err(StoreError::Full { .. }) = checked {
            metrics::counter!("ringtail_checkpoint_full_total").increment(1);
        }
        checked
    }

    /// Fails if less than `required_bytes` are free.
    fn require_free_bytes(&self, required_bytes: u64) -> Result<(), StoreError> {
        let free_bytes = self.free_space.free_bytes().map_err(|error| {
            let message = format!("free space is unknown: {error}");
            StoreError::Io { message }
        })?;
        if free_bytes < required_bytes {
            self.unexplained_failures.store(0, Ordering::Relaxed);
            return Err(self.full_error(required_bytes));
        }
        Ok(())
    }

    fn full_error(&self, required_bytes: u64) -> StoreError {
        StoreError::Full {
            free_bytes: self.free_space.free_bytes().unwrap_or_default(),
            reserve_bytes: required_bytes,
        }
    }
}

fn open_error(path: &Path, error: fjall::Error) -> StoreError {
    match error {
        fjall::Error::Locked => StoreError::InUse { path: path.into() },
        fjall::Error::InvalidVersion(found) => StoreError::NotAStore {
            path: path.into(),
            message: format!("the engine's files have format {found:?}"),
        },
        other => match (is_damage(&other), read_error(other)) {
            (true, StoreError::Io { message }) => StoreError::Corrupt { message },
            (_, error) => error,
        },
    }
}

fn io_error(error: &std::io::Error) -> StoreError {
    StoreError::Io {
        message: error.to_string(),
    }
}

/// Converts the error of a failed read.
fn read_error(error: fjall::Error) -> StoreError {
    match error {
        fjall::Error::Io(error) | fjall::Error::Storage(fjall::LsmError::Io(error)) => {
            io_error(&error)
        }
        other => StoreError::Corrupt {
            message: other.to_string(),
        },
    }
}

/// Converts the error of a write that failed for a reason other than a full disk.
fn write_error(error: fjall::Error) -> StoreError {
    match read_error(error) {
        StoreError::Corrupt { message } => StoreError::Poisoned { cause: message },
        other => other,
    }
}
