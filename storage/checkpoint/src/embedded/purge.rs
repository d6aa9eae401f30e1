//! Physical deletion of removed values from all files.
//!
//! The engine keeps removed and replaced values in two places: in tables until they are compacted, and in the journal
//! until it is full and every keyspace is flushed. This module forces both: it fills the journal with zeros, flushes
//! every keyspace, and then fully compacts the keyspaces of the given groups. The engine cannot compact a range of keys.

use std::{
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use fjall::{
    CompressionType, Keyspace, KeyspaceCreateOptions, PersistMode, config::CompressionPolicy,
};
use ringtail_proto::GroupId;

use super::{
    SharedStoreState,
    compaction_space::without_waiting,
    directory::journals,
    engine::Engine,
    generations::{delete_keyspace, parse_name},
};
use crate::StoreError;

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

/// Runs one step of a purge, and pauses afterwards.
fn paced<T>(step: impl FnOnce() -> T) -> T {
    let started = Instant::now();
    let outcome = step();
    thread::sleep(PAUSE_MAX.min(PAUSE_RATIO * started.elapsed()));
    outcome
}

impl SharedStoreState {
    /// Returns true if no file still holds a value of these groups that was removed or replaced before the call. Fails before writing
    /// anything unless there is space for a second copy of the largest of them.
    pub(super) fn purge_removed(&self, groups: &[GroupId]) -> Result<bool, StoreError> {
        let _purging = self.purging.lock();
        let engine = self.engine()?;
        self.check_free_space(&engine)?;
        let mut compacted = engine.all_keyspaces();
        compacted.retain(|keyspace| {
            parse_name(keyspace.name()).is_some_and(|(group, _)| groups.contains(&group))
        });
        let sizes = compacted.iter().map(Keyspace::disk_space);
        self.require_above_reserve(FILLER_BYTES + sizes.max().unwrap_or_default())?;
        let store = self.generations.path();
        let before = journals(store)?;
        let written = engine.database.seqno();
        let purged = self.rewrite(&engine, &compacted, written);
        let deleted = delete_keyspace(&engine.database, FILLER);
        deleted.map_err(|error| self.fail(error))?;
        Ok(purged? && before.is_disjoint(&journals(store)?))
    }

    fn rewrite(
        &self,
        engine: &Engine,
        compacted: &[Keyspace],
        written: u64,
    ) -> Result<bool, StoreError> {
        let keyspaces = engine.all_keyspaces();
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
        for keyspace in &keyspaces {
            paced(|| self.flush_keyspace(engine, keyspace))?;
        }
        self.trigger_gc(engine, &filler)?;
        // An open snapshot keeps the old values alive.
        let snapshots = &engine.database.supervisor.snapshot_tracker;
        if snapshots.get_seqno_safe_to_gc() < written {
            return Ok(false);
        }
        for keyspace in compacted {
            self.require_above_reserve(keyspace.disk_space())?;
            let outcome = paced(|| without_waiting(|| keyspace.major_compact()));
            // A failed compaction leaves the old tables unchanged.
            outcome.map_err(|error| self.fail_if_full(error))?;
            // The compacted tables are deleted at the engine's next garbage collection.
            self.trigger_gc(engine, &filler)?;
        }
        Ok(true)
    }

    fn require_above_reserve(&self, required_bytes: u64) -> Result<(), StoreError> {
        self.require_free_bytes(self.options.disk_reserve_bytes + required_bytes)
    }

    /// Flushes a keyspace's memtable and waits for the flush. Fails if the engine cannot make progress.
    fn flush_keyspace(&self, engine: &Engine, keyspace: &Keyspace) -> Result<(), StoreError> {
        // A flush blocks all writes while it syncs the journal, so leave it little to sync.
        engine.sync_journal().map_err(|error| self.fail(error))?;
        let rotated = keyspace.rotate_memtable();
        if !rotated.map_err(|error| self.fail(error))? {
            return Ok(());
        }
        while engine.database.outstanding_flushes() > 0 || keyspace.sealed_memtable_count() > 0 {
            // This fails if the engine's worker has stopped.
            let alive = engine.database.persist(PersistMode::Buffer);
            alive.map_err(|error| self.fail(error))?;
            self.require_free_bytes(engine.compaction_space.required_bytes())?;
            thread::sleep(Duration::from_millis(10));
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
