//! Moves a group to a copy of its keyspace that lacks the outdated values of some sites.
//!
//! The copy shares most [tables](super::table_copy) with the original. The rows of the memtable, and those that change
//! meanwhile, are written to it again. Nothing uses the copy before the switch, so a crash only leaves an unused keyspace.

use std::collections::BTreeSet;

use bytes::Bytes;
use fjall::{AbstractTree, Keyspace};
use parking_lot::Mutex;
use ringtail_proto::GroupId;

use super::{
    UnusedKeyspaces,
    outdated_values::{OutdatedValues, Run},
    paced, table_bytes,
    table_copy::TableCopier,
};
use crate::{
    StoreError,
    embedded::{
        SharedStoreState,
        directory::sync_keyspaces,
        engine::{Changes, Engine},
        read_error,
    },
};

const BATCH_BYTES: usize = 1 << 20;

/// The keys that commits change in the group that is being copied.
#[derive(Default)]
pub(in crate::embedded) struct ChangedKeys(Mutex<Option<(GroupId, BTreeSet<Bytes>)>>);

impl ChangedKeys {
    pub(in crate::embedded) fn record(&self, group: GroupId, keys: Vec<Bytes>) {
        if let Some((copied, changed)) = &mut *self.0.lock()
            && *copied == group
        {
            changed.extend(keys);
        }
    }

    fn start(&self, group: GroupId) -> Recording<'_> {
        *self.0.lock() = Some((group, BTreeSet::new()));
        Recording(self)
    }
}

/// Keys are recorded until this is dropped.
struct Recording<'a>(&'a ChangedKeys);

impl Recording<'_> {
    fn count(&self) -> usize {
        self.0.0.lock().as_ref().map_or(0, |(_, keys)| keys.len())
    }

    fn take(&self) -> BTreeSet<Bytes> {
        self.0
            .0
            .lock()
            .as_mut()
            .map(|(_, keys)| std::mem::take(keys))
            .unwrap_or_default()
    }
}

impl Drop for Recording<'_> {
    fn drop(&mut self) {
        *self.0.0.lock() = None;
    }
}

impl SharedStoreState {
    /// Switches a group to a copy of its keyspace. Adds the original to `unused`, or the copy if the switch fails.
    pub(super) fn copy_keyspace(
        &self,
        engine: &Engine,
        group: GroupId,
        ranges: &[[Bytes; 2]],
        unused: &mut UnusedKeyspaces,
    ) -> Result<(), StoreError> {
        let generation = self.generations.current_generation(group);
        let old = self.generations.resolve(group, generation, |it| it);
        let source = match engine.find(group, old) {
            Err(StoreError::Replaced { .. }) => return Ok(()),
            found => found?,
        };
        let (replicas, new) = (self.prepare_switch(engine)?, self.generations.next());
        let target = engine
            .keyspace(group, new)
            .map_err(|error| self.fail_if_full(error))?;
        unused.insert((group, new));
        let changed = self.changed_keys.start(group);
        let failed = |error: lsm_tree::Error| {
            let error = error.into();
            self.record_damage(group, generation, &error);
            self.fail_if_full(error)
        };
        if let Err(error) = self.fill_copy(engine, [&source, &target], ranges, &changed, &failed) {
            // The engine may need the space to recover from a full disk. If this fails too, the next purge deletes the copy.
            let _ = engine.delete(group, new);
            return Err(error);
        }
        self.generations
            .switch_to_copy(group, generation, new, || {
                self.copy_rows(engine, [&source, &target], &changed.take(), |_| true)?;
                // After a full disk, the switch could reach a table before the rows do.
                self.check_durable()?;
                self.record_switch(engine, &replicas, group, [old, new])
            })?;
        unused.remove(&(group, new));
        unused.insert((group, old));
        Ok(())
    }

    /// Durably copies all rows except those whose keys remain in `changed`.
    fn fill_copy(
        &self,
        engine: &Engine,
        [source, target]: [&Keyspace; 2],
        ranges: &[[Bytes; 2]],
        changed: &Recording<'_>,
        failed: &dyn Fn(lsm_tree::Error) -> StoreError,
    ) -> Result<(), StoreError> {
        sync_keyspaces(self.generations.path())?;
        // In this order, each row is among the recorded keys, in the memtable or in the tables.
        let unflushed = BTreeSet::from_iter(
            source
                .tree
                .active_memtable()
                .iter()
                .map(|it| Bytes::from(it.key.user_key)),
        );
        self.wait_for_flush(engine, source)?;
        let runs = Run::all_of(source);
        let outdated = OutdatedValues {
            ranges,
            unflushed: &unflushed,
            runs: &runs,
        };
        self.copy_tables(
            &TableCopier::new(target, &runs, table_bytes(source)),
            &outdated,
            failed,
        )?;
        // The key of a removed row can identify a person, and no table has a value left for it to hide.
        self.copy_rows(engine, [source, target], &unflushed, |key| {
            !outdated.covers(key)
        })?;
        loop {
            let keys = changed.take();
            self.copy_rows(engine, [source, target], &keys, |_| true)?;
            self.wait_for_flush(engine, target)?;
            self.persist(engine)?;
            // Commits will wait for the remaining rows, so repeat this while it halves their number.
            if changed.count() >= keys.len() / 2 {
                return Ok(());
            }
        }
    }

    fn copy_tables(
        &self,
        copier: &TableCopier<'_>,
        outdated: &OutdatedValues<'_>,
        failed: &dyn Fn(lsm_tree::Error) -> StoreError,
    ) -> Result<(), StoreError> {
        let affected = paced(|| outdated.tables()).map_err(failed)?;
        self.require_above_reserve(affected.values().sum())?;
        for (position, run) in outdated.runs.iter().enumerate().rev() {
            let mut copies = Vec::new();
            for table in &run.tables {
                if !affected.contains_key(&table.id())
                    && let Some(link) = copier.link(table, run.level).map_err(failed)?
                {
                    copies.push(link);
                } else {
                    self.require_above_reserve(table.metadata.file_size)?;
                    copies.extend(
                        paced(|| {
                            copier
                                .rewrite(table, run.level, |item| outdated.contains(position, item))
                        })
                        .map_err(failed)?,
                    );
                }
            }
            copier.add_run(&copies, run.level).map_err(failed)?;
        }
        Ok(())
    }

    /// Writes the current values of some keys to `target`. A missing row is removed there if `needs_removal` returns true.
    fn copy_rows(
        &self,
        engine: &Engine,
        [source, target]: [&Keyspace; 2],
        keys: &BTreeSet<Bytes>,
        needs_removal: impl Fn(&[u8]) -> bool,
    ) -> Result<(), StoreError> {
        let mut keys = keys.iter().peekable();
        while keys.peek().is_some() {
            let (mut changes, mut bytes) = (Changes::new(), 0);
            while bytes < BATCH_BYTES
                && let Some(key) = keys.next()
            {
                let value = source.get(key).map_err(read_error)?.map(Bytes::from);
                bytes += key.len() + value.as_ref().map_or(0, Bytes::len);
                if value.is_some() || needs_removal(key) {
                    changes.push((key.clone(), value));
                }
            }
            self.check_free_space(engine)?;
            self.write(engine, target, changes)?;
        }
        Ok(())
    }
}
