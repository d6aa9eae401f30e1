//! The engine: one database with a keyspace for each generation of a group's rows.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use fjall::{
    AbstractTree as _, CompressionType, Database, Keyspace, KeyspaceCreateOptions, Snapshot,
    config::PartitioningPolicy,
};
use lsm_tree::{AnyTree, Tree};
use parking_lot::{Mutex, RwLock};
use ringtail_proto::GroupId;

use super::{
    EmbeddedOptions, catalog, compaction_space::CompactionSpace,
    deleted_keyspaces::DeletedKeyspaces, generations, journal_sync::JournalSync,
    snapshot_sources::SnapshotSources,
};
use crate::{FreeSpace, StoreError};

/// New values by encoded key. `None` deletes the row.
pub(super) type Changes = Vec<(Bytes, Option<Bytes>)>;

/// The number of level-0 runs at which the engine stalls writes.
const RUNS_MAX: usize = 30;

/// An open database. Dropping it closes it.
pub(super) struct Engine {
    pub(super) database: Database,
    pub(super) deleted: Mutex<DeletedKeyspaces>,
    journal_sync: JournalSync,
    pub(super) compaction_space: Arc<CompactionSpace>,
    /// The keyspaces opened so far, by group and generation.
    keyspaces: RwLock<BTreeMap<(GroupId, u64), Keyspace>>,
    memtable_bytes_max: u64,
    /// Cloned by every reader, so that the strong count is the number of readers plus one.
    readers: Arc<()>,
    memory_write_lock: Mutex<()>,
}

/// A point-in-time view of one keyspace.
pub(super) struct KeyspaceView {
    pub(super) snapshot: Snapshot,
    pub(super) keyspace: Keyspace,
    pub(super) sources: Option<SnapshotSources>,
    _reader: Arc<()>,
}

impl Engine {
    pub(super) fn open(
        path: &Path,
        options: &EmbeddedOptions,
        free_space: &Arc<dyn FreeSpace>,
    ) -> fjall::Result<Self> {
        let compaction_space = CompactionSpace::new(path, free_space, options.disk_reserve_bytes);
        let filter_space = Arc::clone(&compaction_space);
        let catalog_seqno = catalog::compact(path)?;
        let database = Database::builder(path)
            .cache_size(options.cache_bytes)
            .max_journaling_size(options.journal_bytes_max.max(64 << 20))
            .worker_threads(options.worker_threads.max(1))
            // Rollups and rows are already compressed.
            .journal_compression(CompressionType::None)
            .with_compaction_filter_factories(Arc::new(move |_: &str| {
                Some(filter_space.filter_factory())
            }))
            .open()?;
        // The engine's recovery ignores the catalog, so a later change to it could otherwise lose against an earlier one.
        if let Some(seqno) = catalog_seqno {
            database.supervisor.seqno.fetch_max(seqno + 1);
            database.supervisor.snapshot_tracker.publish(seqno);
        }
        Ok(Self {
            database,
            deleted: Mutex::default(),
            journal_sync: JournalSync::new(path),
            compaction_space,
            keyspaces: RwLock::default(),
            memtable_bytes_max: options.memtable_bytes_max,
            readers: Arc::default(),
            memory_write_lock: Mutex::default(),
        })
    }

    /// Returns the keyspace of a generation, creating it if necessary.
    pub(super) fn keyspace(&self, group: GroupId, generation: u64) -> fjall::Result<Keyspace> {
        let known = self.keyspaces.read().get(&(group, generation)).cloned();
        if let Some(keyspace) = known {
            return Ok(keyspace);
        }
        let name = generations::keyspace_name(group, generation);
        let keyspace = self.database.keyspace(&name, || self.keyspace_options())?;
        let mut keyspaces = self.keyspaces.write();
        keyspaces.insert((group, generation), keyspace.clone());
        Ok(keyspace)
    }

    /// Returns the options of a new keyspace. An existing one keeps those with which it was created.
    fn keyspace_options(&self) -> KeyspaceCreateOptions {
        // Unpartitioned, the index and the filter of a large table are single blocks of up to a megabyte, which a read
        // loads and verifies whenever they are not cached. Those of level 0 are small and stay in memory.
        let partitioned = || PartitioningPolicy::new([false, true]);
        KeyspaceCreateOptions::default()
            .max_memtable_size(self.memtable_bytes_max)
            .index_block_partitioning_policy(partitioned())
            .filter_block_partitioning_policy(partitioned())
    }

    /// Returns the keyspace of a generation, or fails if it was deleted.
    pub(super) fn find(&self, group: GroupId, generation: u64) -> Result<Keyspace, StoreError> {
        let is_known = self.keyspaces.read().contains_key(&(group, generation));
        let name = generations::keyspace_name(group, generation);
        if is_known || self.database.keyspace_exists(&name) {
            self.keyspace(group, generation).map_err(super::read_error)
        } else {
            Err(StoreError::Replaced { group })
        }
    }

    /// Deletes the rows of a generation. Existing readers are not affected.
    pub(super) fn delete(&self, group: GroupId, generation: u64) -> fjall::Result<()> {
        let name = generations::keyspace_name(group, generation);
        let deleted = self.delete_keyspace(&name);
        self.keyspaces.write().remove(&(group, generation));
        deleted
    }

    /// Deletes a keyspace if it exists. Existing readers are not affected.
    pub(super) fn delete_keyspace(&self, name: &str) -> fjall::Result<()> {
        if self.database.keyspace_exists(name) {
            let keyspace = self
                .database
                .keyspace(name, KeyspaceCreateOptions::default)?;
            self.database.delete_keyspace(keyspace.clone())?;
            self.deleted.lock().add(&keyspace);
        }
        self.deleted.lock().close_removed();
        Ok(())
    }

    pub(super) fn view(&self, group: GroupId, generation: u64) -> Result<KeyspaceView, StoreError> {
        let keyspace = self.find(group, generation)?;
        let (snapshot, sources) = SnapshotSources::capture(&self.database, &keyspace);
        Ok(KeyspaceView {
            keyspace,
            snapshot,
            sources,
            _reader: Arc::clone(&self.readers),
        })
    }

    /// Applies the changes atomically.
    pub(super) fn write(&self, keyspace: &Keyspace, changes: &Changes) -> fjall::Result<()> {
        let mut writes = self.database.batch();
        for (key, value) in changes {
            match value {
                Some(value) => writes.insert(keyspace, key.clone(), value.clone()),
                None => writes.remove(keyspace, key.clone()),
            }
        }
        writes.commit()
    }

    /// Makes all earlier writes durable, without blocking other writers.
    pub(super) fn sync_journal(&self) -> fjall::Result<()> {
        self.journal_sync.run(&self.database)
    }

    /// Applies the changes to the memtable only, for use after the engine has stopped writing. This is the step that
    /// the engine itself performs after writing its journal.
    pub(super) fn write_to_memory(&self, keyspace: &Keyspace, changes: Changes) {
        let _guard = self.memory_write_lock.lock();
        // This takes the journal's lock, so writes in progress finish first and readers see all changes in order.
        if let Err(error) = self.database.journal_disk_space() {
            tracing::debug!(%error, "checkpoint: size of the journal is unknown");
        }
        let tree = &keyspace.tree;
        // A concurrent flush must include all of the changes or none.
        let _flushing = tree.get_flush_lock();
        let memtable = tree.active_memtable().id();
        let number = self.database.supervisor.seqno.next();
        for (key, value) in changes {
            match value {
                Some(value) => tree.insert(key, value, number),
                None => tree.remove(key, number),
            };
        }
        if tree.active_memtable().id() != memtable {
            tree.rotate_memtable();
        }
        self.database.supervisor.snapshot_tracker.publish(number);
    }

    /// Returns the size of the data that is only in memtables and the journal.
    pub(super) fn unflushed_bytes(&self) -> u64 {
        let keyspaces = self.all_keyspaces();
        let memtables = keyspaces
            .iter()
            .map(|keyspace| keyspace.tree.active_memtable());
        memtables.map(|memtable| memtable.size()).sum()
    }

    /// Durably flushes all memtables to tables, even if the engine's worker has stopped.
    pub(super) fn flush_all(&self) -> fjall::Result<()> {
        for keyspace in self.all_keyspaces() {
            let gc_watermark = self
                .database
                .supervisor
                .snapshot_tracker
                .get_seqno_safe_to_gc();
            keyspace.tree.flush_active_memtable(gc_watermark)?;
            // A writer may be stalled on a compaction that the stopped worker will never run.
            if keyspace.tree.l0_run_count() >= RUNS_MAX {
                keyspace.major_compact()?;
            }
        }
        Ok(())
    }

    /// Reads all tables, and returns the group and generation of each keyspace in which that fails.
    pub(super) fn damaged_keyspaces(&self) -> BTreeSet<(GroupId, u64)> {
        let damaged = self
            .all_keyspaces()
            .into_iter()
            .filter(|it| it.len().is_err());
        damaged
            .filter_map(|it| generations::parse_name(it.name()))
            .collect()
    }

    /// Returns all keyspaces. If one is deleted concurrently, its files are deleted with it.
    pub(super) fn all_keyspaces(&self) -> Vec<Keyspace> {
        let keyspaces = self.database.supervisor.keyspaces.read();
        let keyspaces = keyspaces.expect("the keyspaces lock is not poisoned");
        keyspaces.values().cloned().collect()
    }

    /// Waits for all readers to finish. Returns false on timeout.
    pub(super) fn wait_for_readers(&self, timeout: Duration) -> bool {
        let started = Instant::now();
        while Arc::strong_count(&self.readers) > 1 {
            if started.elapsed() >= timeout {
                return false;
            }
            thread::sleep(Duration::from_millis(5));
        }
        true
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        // Otherwise closing the database would wait for a compaction that waits for free space.
        self.compaction_space.close();
    }
}

/// Returns the tree with a keyspace's tables.
pub(super) fn tree_of(keyspace: &Keyspace) -> &Tree {
    match &keyspace.tree {
        AnyTree::Standard(tree) => tree,
        AnyTree::Blob(tree) => &tree.index,
    }
}
