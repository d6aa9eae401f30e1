//! Physical deletion of removed values from all files.
//!
//! The engine keeps removed and replaced values in two places: in tables until they are compacted, and in the journal
//! until it is full and every keyspace is flushed. This module forces both: it fills the journal with zeros, flushes
//! the keyspaces, and then rewrites tables. The engine can only compact a whole keyspace, so a purge of some sites
//! [copies](keyspace_copy) the keyspace instead.

mod keyspace_copy;
mod outdated_values;
mod table_copy;

use std::{
    collections::{BTreeMap, BTreeSet},
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use fjall::{
    AbstractTree, CompressionType, Keyspace, KeyspaceCreateOptions, PersistMode,
    config::CompressionPolicy,
};
use ringtail_proto::GroupId;

use super::{
    SharedStoreState, compaction_space::without_waiting, directory::journals, engine::Engine,
    generations::parse_name,
};
use crate::{PurgeScope, StoreError};

pub(super) use keyspace_copy::ChangedKeys;

/// The temporary keyspace for the values that fill the journal.
const FILLER: &str = "filler";
/// The size of one filler value. Each is synced alone, so that the log's syncs do not wait for a large write.
const FILLER_VALUE_BYTES: usize = 1 << 20;
/// Enough filler values to make the engine rotate its journal.
const FILLER_VALUES: u32 = 65;
/// The space for the filler, and as much again for other writes meanwhile.
const FILLER_BYTES: u64 = 2 * FILLER_VALUES as u64 * FILLER_VALUE_BYTES as u64;

/// The ratio of pause to work. A purge at full speed would delay the requests of all tenants.
const PAUSE_RATIO: u32 = 3;
const PAUSE_MAX: Duration = Duration::from_millis(200);

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How long a purge waits for the readers that began during it. This is the time limit of a report.
const READERS_TIMEOUT: Duration = Duration::from_secs(30);

/// The keyspaces that a purge has left to be deleted, by group and generation.
pub(super) type UnusedKeyspaces = BTreeSet<(GroupId, u64)>;

/// Returns the size of the tables that a purge writes. Small tables make the next purge cheaper, but a large number
/// of tables slows the engine.
fn table_bytes(keyspace: &Keyspace) -> u64 {
    (keyspace.disk_space() / 64).clamp(2 << 20, 64 << 20)
}

/// Runs one step of a purge, and pauses afterwards.
fn paced<T>(step: impl FnOnce() -> T) -> T {
    let started = Instant::now();
    let outcome = step();
    thread::sleep(PAUSE_MAX.min(PAUSE_RATIO * started.elapsed()));
    outcome
}

impl SharedStoreState {
    /// Returns true if no file still holds a value in these scopes that was removed or replaced before the call. Fails
    /// before it rewrites a keyspace unless there is space for that.
    pub(super) fn purge(&self, scopes: &BTreeMap<GroupId, PurgeScope>) -> Result<bool, StoreError> {
        let mut unused = self.unused_keyspaces.lock();
        let engine = self.engine()?;
        self.delete_unused(&engine, &mut unused)?;
        self.generations
            .delete_leftovers(&engine, |group| scopes.contains_key(&group))?;
        self.check_free_space(&engine)?;
        let largest = compacted_keyspaces(&engine, scopes)
            .iter()
            .map(Keyspace::disk_space)
            .max();
        self.require_above_reserve(FILLER_BYTES + largest.unwrap_or_default())?;
        let store = self.generations.path();
        let before = journals(store)?;
        let purged = self.rewrite(&engine, scopes, &mut unused);
        engine
            .delete_keyspace(FILLER)
            .map_err(|error| self.fail(error))?;
        drop(engine);
        let is_purged =
            purged? && before.is_disjoint(&journals(store)?) && self.wait_until_deleted()?;
        if is_purged && self.require_above_reserve(FILLER_BYTES).is_ok() {
            self.shrink_catalog()?;
        }
        Ok(is_purged)
    }

    /// Waits until the files of all deleted keyspaces are gone. Returns false on timeout.
    fn wait_until_deleted(&self) -> Result<bool, StoreError> {
        let started = Instant::now();
        while !self.engine()?.deleted.lock().close_removed() {
            if started.elapsed() >= READERS_TIMEOUT {
                return Ok(false);
            }
            thread::sleep(POLL_INTERVAL);
        }
        Ok(true)
    }

    fn rewrite(
        &self,
        engine: &Engine,
        scopes: &BTreeMap<GroupId, PurgeScope>,
        unused: &mut UnusedKeyspaces,
    ) -> Result<bool, StoreError> {
        let written = engine.database.seqno();
        let filler = self.rotate_journal(engine)?;
        // A copy takes over the memtable. A flush would add a small table, and every fourth one starts a large compaction.
        self.flush_keyspaces(engine, &filler, |it| {
            !matches!(scope_of(it, scopes), Some(PurgeScope::Sites { .. }))
        })?;
        // An open snapshot keeps the old values alive.
        let snapshots = &engine.database.supervisor.snapshot_tracker;
        if snapshots.get_seqno_safe_to_gc() < written {
            return Ok(false);
        }
        for keyspace in compacted_keyspaces(engine, scopes) {
            self.require_above_reserve(keyspace.disk_space())?;
            let compact = || {
                keyspace
                    .tree
                    .major_compact(table_bytes(&keyspace), snapshots.get_seqno_safe_to_gc())
            };
            // A failed compaction leaves the old tables unchanged.
            paced(|| without_waiting(compact)).map_err(|error| self.fail_if_full(error.into()))?;
            // The compacted tables are deleted at the engine's next garbage collection.
            self.trigger_gc(engine, &filler)?;
        }
        for (group, scope) in scopes {
            if let Some(ranges) = scope.ranges() {
                self.copy_keyspace(engine, *group, &ranges, unused)?;
                self.delete_unused(engine, unused)?;
                self.trigger_gc(engine, &filler)?;
            }
        }
        // A journal that has filled up meanwhile keeps the old keyspaces open.
        if engine.database.journal_count() > 1 {
            self.flush_keyspaces(engine, &filler, |_| true)?;
        }
        Ok(true)
    }

    /// Fills the journal, so that the engine starts a new one. Returns the keyspace of the filler.
    fn rotate_journal(&self, engine: &Engine) -> Result<Keyspace, StoreError> {
        let options = || {
            KeyspaceCreateOptions::default()
                .max_memtable_size(FILLER_BYTES)
                .data_block_compression_policy(CompressionPolicy::all(CompressionType::Lz4))
        };
        let filler = engine.database.keyspace(FILLER, options);
        let filler = filler.map_err(|error| self.fail(error))?;
        let zeros = Bytes::from(vec![0; FILLER_VALUE_BYTES]);
        for _ in 0..FILLER_VALUES {
            paced(|| {
                filler
                    .insert(FILLER, zeros.clone())
                    .and_then(|()| engine.sync_journal())
            })
            .map_err(|error| self.fail(error))?;
        }
        self.trigger_gc(engine, &filler)?;
        Ok(filler)
    }

    fn flush_keyspaces(
        &self,
        engine: &Engine,
        filler: &Keyspace,
        is_selected: impl Fn(&Keyspace) -> bool,
    ) -> Result<(), StoreError> {
        for keyspace in engine.all_keyspaces().into_iter().filter(is_selected) {
            paced(|| self.flush_keyspace(engine, &keyspace))?;
        }
        self.trigger_gc(engine, filler)
    }

    fn delete_unused(
        &self,
        engine: &Engine,
        unused: &mut UnusedKeyspaces,
    ) -> Result<(), StoreError> {
        // After a failed switch, the disk may name an unused keyspace until the engine is reopened.
        self.check_durable()?;
        for (group, generation) in &*unused {
            engine
                .delete(*group, *generation)
                .map_err(|error| self.fail(error))?;
        }
        unused.clear();
        Ok(())
    }

    fn require_above_reserve(&self, required_bytes: u64) -> Result<(), StoreError> {
        self.require_free_bytes(self.options.disk_reserve_bytes + required_bytes)
    }

    /// Flushes a keyspace's memtable and waits for the flush. Fails if the engine cannot make progress.
    fn flush_keyspace(&self, engine: &Engine, keyspace: &Keyspace) -> Result<(), StoreError> {
        // A flush blocks all writes while it syncs the journal, so leave it little to sync.
        engine.sync_journal().map_err(|error| self.fail(error))?;
        keyspace
            .rotate_memtable()
            .map_err(|error| self.fail(error))?;
        self.wait_for_flush(engine, keyspace)
    }

    fn wait_for_flush(&self, engine: &Engine, keyspace: &Keyspace) -> Result<(), StoreError> {
        while keyspace.sealed_memtable_count() > 0 {
            // This fails if the engine's worker has stopped.
            let alive = engine.database.persist(PersistMode::Buffer);
            alive.map_err(|error| self.fail(error))?;
            self.require_free_bytes(engine.compaction_space.required_bytes())?;
            thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Triggers the engine's garbage collection of unread versions, which runs whenever it writes a table.
    fn trigger_gc(&self, engine: &Engine, filler: &Keyspace) -> Result<(), StoreError> {
        let inserted = filler.insert(FILLER, b"");
        inserted.map_err(|error| self.fail(error))?;
        self.flush_keyspace(engine, filler)
    }
}

fn scope_of<'a>(
    keyspace: &Keyspace,
    scopes: &'a BTreeMap<GroupId, PurgeScope>,
) -> Option<&'a PurgeScope> {
    scopes.get(&parse_name(keyspace.name())?.0)
}

fn compacted_keyspaces(engine: &Engine, scopes: &BTreeMap<GroupId, PurgeScope>) -> Vec<Keyspace> {
    let mut keyspaces = engine.all_keyspaces();
    keyspaces.retain(|it| scope_of(it, scopes) == Some(&PurgeScope::All));
    keyspaces
}
