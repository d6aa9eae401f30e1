//! Atomic replacement of a group's rows in the embedded store.

use std::sync::{Arc, atomic::Ordering};

use fjall::{AbstractTree as _, Database, Keyspace, compaction::Leveled};
use ringtail_proto::GroupId;

use super::{SharedStoreState, compaction_space::without_waiting, group::METADATA};
use crate::{GroupReplacement, RawRow, StoreError, row_check::RowValidator};

/// Collects the replacement rows in a new keyspace.
pub(super) struct EmbeddedReplacement {
    shared: Arc<SharedStoreState>,
    group: GroupId,
    generation: u64,
    check: RowValidator,
    /// The rows for the next table, and the memory that they take.
    pending: Vec<RawRow>,
    pending_bytes: u64,
    is_finished: bool,
}

impl EmbeddedReplacement {
    pub(super) fn begin(shared: Arc<SharedStoreState>, group: GroupId) -> Result<Self, StoreError> {
        shared.check_durable()?;
        let generation = shared.generations.next();
        let created = shared.engine()?.keyspace(group, generation);
        created.map_err(|error| shared.fail_if_full(error))?;
        Ok(Self {
            shared,
            group,
            generation,
            check: RowValidator::default(),
            pending: Vec::new(),
            pending_bytes: 0,
            is_finished: false,
        })
    }

    /// Writes the pending rows. Since they are sorted, a whole table of them needs neither the journal nor a memtable.
    fn write_pending(&mut self) -> Result<(), StoreError> {
        let (shared, engine) = (&self.shared, self.shared.engine()?);
        let keyspace = engine.find(self.group, self.generation)?;
        if self.pending_bytes >= shared.options.memtable_bytes_max && !shared.is_waiting() {
            ingest(&engine.database, &keyspace, &self.pending)
                .map_err(|error| shared.fail_if_full(error))?;
        } else {
            let changes = self
                .pending
                .iter()
                .map(|(key, value)| (key.clone(), Some(value.clone())));
            shared.write(&engine, &keyspace, changes.collect())?;
        }
        self.pending.clear();
        self.pending_bytes = 0;
        Ok(())
    }
}

/// Adds a table to a keyspace that has no other writer. [`Keyspace::start_ingestion`] would block the commits of all groups while it
/// syncs the table.
fn ingest(database: &Database, keyspace: &Keyspace, rows: &[RawRow]) -> fjall::Result<()> {
    let mut table = keyspace.tree.ingestion()?;
    for (key, value) in rows {
        table.write(key.clone(), value.clone())?;
    }
    table.finish()?;
    // The table overlaps no other, so this moves it to the last level without rewriting it.
    let gc_watermark = database.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
    Ok(without_waiting(|| {
        keyspace
            .tree
            .compact(Arc::new(Leveled::default()), gc_watermark)
    })?)
}

impl GroupReplacement for EmbeddedReplacement {
    fn put(&mut self, rows: Vec<RawRow>) -> Result<(), StoreError> {
        self.check.check(&rows)?;
        let engine = self.shared.engine()?;
        match self.group {
            METADATA => self.shared.check_poison()?,
            _ => self.shared.check_free_space(&engine)?,
        }
        let value_bytes: u64 = rows.iter().map(|(_, value)| value.len() as u64).sum();
        // This fails if a later replacement has deleted the keyspace.
        engine.find(self.group, self.generation)?;
        // A second guard could deadlock with a thread that closes the engine.
        drop(engine);
        let other_bytes = rows.iter().map(|(key, _)| key.len() + size_of::<RawRow>());
        self.pending_bytes += value_bytes + other_bytes.sum::<usize>() as u64;
        self.pending.extend(rows);
        if self.pending_bytes >= self.shared.options.memtable_bytes_max {
            self.write_pending()?;
        }
        self.shared
            .written_bytes
            .fetch_add(value_bytes, Ordering::Relaxed);
        metrics::counter!("ringtail_checkpoint_replaced_bytes_total").increment(value_bytes);
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<(), StoreError> {
        self.write_pending()?;
        self.shared.check_durable()?;
        // After a failure it is unknown which keyspace is current, so keep both until the store is reopened.
        self.is_finished = true;
        self.shared.switch(self.group, self.generation)
    }
}

impl Drop for EmbeddedReplacement {
    fn drop(&mut self) {
        if !self.is_finished {
            self.shared.drop_rows(self.group, self.generation);
        }
    }
}
