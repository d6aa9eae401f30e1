//! New rows for a closed partition whose store is damaged.
//!
//! They consist of the partition's named rows, and of each site as of the durable index or later. Opening the partition
//! then applies the log, as after any restart. Calls block on disk I/O.

use std::{collections::BTreeSet, ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{
    CheckpointStore, GroupBatch, GroupKey, GroupSnapshot, GroupStore, RawRow, SiteReader,
};
use ringtail_proto::{
    GroupId, LogIndex, RowReader as _, SiteGeneration, SiteId, SiteRow, UnixMillis,
    stored::{ArchiveObject, SiteErasure},
};
use ringtail_raft::CommittedEntry;

use crate::{
    PartitionError, RemovalProgressMap, ReplaySlice, SiteError, SiteMachine, SiteMachineState,
    StoredPartition,
    history::replay_slice::apply_entry,
    rows::{
        change_record::ChangeRecord, checkpointed_index::CheckpointedIndex,
        complete_generations::complete_generations, recorded_since::RECORDED_SINCE_KEY,
        retention_bound::RetentionBound,
    },
    site::{lazy_rows::LazyRows, site_actor::catch_panic},
    state::active_generations::is_complete,
};

/// The size at which a batch of copied rows is committed.
const BATCH_BYTES_MAX: usize = 4 << 20;

/// The new rows of a partition.
pub struct RebuiltPartition {
    rows: Arc<dyn GroupStore>,
    machine: Arc<dyn SiteMachine>,
    stored: StoredPartition,
    complete: BTreeSet<SiteGeneration>,
    retention_bound: Option<RetentionBound>,
}

impl RebuiltPartition {
    /// Replaces the group's rows in `store` by its named rows.
    ///
    /// # Errors
    /// Fails if the rows cannot be written or decoded.
    pub fn begin(
        store: &dyn CheckpointStore,
        group: GroupId,
        mut named: Vec<RawRow>,
        machine: Arc<dyn SiteMachine>,
    ) -> Result<Self, PartitionError> {
        // These markers describe the old site rows, so they are invalid after a rebuild.
        let outdated = [CheckpointedIndex::KEY, RECORDED_SINCE_KEY].map(|key| key.encode());
        named.retain(|(key, _)| !outdated.contains(key));
        store.replace_rows(group, named)?;
        let rows = store.group(group)?;
        let snapshot = rows.snapshot();
        let bound = snapshot.get(&RetentionBound::KEY)?;
        Ok(Self {
            retention_bound: bound.as_ref().map(RetentionBound::decode).transpose()?,
            complete: complete_generations(&*snapshot)?,
            stored: StoredPartition::load(group, snapshot)?,
            rows,
            machine,
        })
    }

    /// Returns the entry up to which the sites must be rebuilt.
    #[must_use]
    pub fn durable_index(&self) -> LogIndex {
        self.stored
            .durable_index()
            .map(|position| position.index)
            .unwrap_or_default()
    }

    /// Reads the next entry after the durable index, which may have replaced archived objects or begun a generation.
    ///
    /// # Errors
    /// Fails if the entry was written by a newer binary.
    pub fn replay(&mut self, entry: CommittedEntry) -> Result<(), PartitionError> {
        self.stored.replay(entry)
    }

    /// Returns the archived objects.
    #[must_use]
    pub fn objects(&self) -> Vec<ArchiveObject> {
        self.stored.objects().values().cloned().collect()
    }

    /// Returns the records of rows that were removed from the archive.
    #[must_use]
    pub fn removal_progress(&self) -> &RemovalProgressMap {
        self.stored.history.manifest.removal_progress()
    }

    /// Returns true if all entries from a time up to the durable index were archived.
    #[must_use]
    pub fn is_archived_since(&self, time: UnixMillis) -> bool {
        let manifest = &self.stored.history.manifest;
        let archived = manifest
            .archived()
            .map(|row| row.position.index)
            .unwrap_or_default();
        let has_start = manifest
            .start()
            .is_none_or(|start| start.after.0 == 0 || start.leader_time < time);
        let has_end = self
            .retention_bound
            .is_some_and(|RetentionBound(since)| since <= archived);
        (has_start && has_end) || self.durable_index() == LogIndex(0)
    }

    /// Returns the generations of a site that need rows, with their rules. Unfinished builds start again by themselves.
    #[must_use]
    pub fn generations(&self, site: SiteId) -> Vec<(SiteGeneration, Bytes)> {
        let records = self.stored.history.generations.records(site).iter();
        records
            .map(|record| {
                (
                    SiteGeneration {
                        site,
                        generation: record.generation(),
                    },
                    record.rules.clone(),
                )
            })
            .filter(|(site, _)| is_complete(&self.complete, *site))
            .collect()
    }

    /// Copies a generation from the damaged rows. Returns false, without a write, if it cannot be read completely.
    ///
    /// # Errors
    /// Fails if the rows cannot be written.
    pub fn copy_site(
        &self,
        site: SiteGeneration,
        damaged: Arc<dyn GroupSnapshot>,
    ) -> Result<bool, PartitionError> {
        let reader = SiteReader::new(damaged, site);
        let (first, last) = (SiteRow::Site, SiteRow::LAST);
        if reader
            .range(first, last, &mut |_, _| ControlFlow::Continue(()))
            .is_err()
        {
            return Ok(false);
        }
        let mut next = Some(first);
        while let Some(first) = next.take() {
            let (mut batch, mut bytes) = (GroupBatch::new(), 0);
            let read = reader.range(first, last, &mut |row, value| {
                if bytes >= BATCH_BYTES_MAX {
                    next = Some(row);
                    return ControlFlow::Break(());
                }
                bytes += value.len();
                batch.put(&GroupKey::Site(site, row), value);
                ControlFlow::Continue(())
            });
            read.map_err(|error| site_error(site, SiteError::Machine(error.into())))?;
            self.rows.commit(batch)?;
        }
        Ok(true)
    }

    /// Starts a generation without events, which will not count the people of these erasures.
    #[must_use]
    pub fn new_site(
        &self,
        site: SiteGeneration,
        rules: Bytes,
        erasures: Vec<SiteErasure>,
    ) -> RebuiltSite {
        RebuiltSite {
            site,
            rules,
            erasures,
            rows: Arc::clone(&self.rows),
            machine: Arc::clone(&self.machine),
            durable_index: self.durable_index(),
            state: None,
            changed_hours: ChangeRecord::default(),
        }
    }
}

/// A generation that is being rebuilt from its entries.
pub struct RebuiltSite {
    site: SiteGeneration,
    rules: Bytes,
    erasures: Vec<SiteErasure>,
    rows: Arc<dyn GroupStore>,
    machine: Arc<dyn SiteMachine>,
    durable_index: LogIndex,
    state: Option<Box<dyn SiteMachineState>>,
    /// It is unknown which hours the archive's visits lack, so all count as changed.
    changed_hours: ChangeRecord,
}

impl RebuiltSite {
    /// Applies whole entries in log order, and writes a checkpoint.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or written.
    pub fn add(&mut self, slices: &[impl ReplaySlice]) -> Result<(), PartitionError> {
        let written = self.apply(slices).and_then(|state| self.checkpoint(state));
        written.map_err(|error| site_error(self.site, error))
    }

    /// Starts again from the last checkpoint after an entry that cannot be applied, and then skips it.
    fn apply(
        &mut self,
        slices: &[impl ReplaySlice],
    ) -> Result<Box<dyn SiteMachineState>, SiteError> {
        let (rows, mut poisoned) = (LazyRows::new(&*self.rows, self.site), BTreeSet::new());
        loop {
            let mut state = self.state.take().map_or_else(|| self.load(&rows), Ok)?;
            let mut entries = slices.chunk_by(|left, right| left.at().index == right.at().index);
            match entries.try_for_each(|entry| apply_entry(&mut *state, &poisoned, entry, &rows)) {
                Ok(()) => return Ok(state),
                Err((index, error)) if error.is_poison() => {
                    tracing::error!(site = %self.site, %index, %error, "rebuild: skipping a poisoned entry");
                    poisoned.insert(index);
                }
                Err((_, error)) => return Err(error),
            }
        }
    }

    fn load(&self, rows: &LazyRows<'_>) -> Result<Box<dyn SiteMachineState>, SiteError> {
        let mut state = catch_panic("load", || self.machine.load(self.site, &self.rules, rows))?;
        for erasure in &self.erasures {
            state.presume_erased(erasure);
        }
        Ok(state)
    }

    fn checkpoint(&mut self, mut state: Box<dyn SiteMachineState>) -> Result<(), SiteError> {
        let (site, mut batch) = (self.site, GroupBatch::new());
        let rows = LazyRows::new(&*self.rows, site);
        let writes = catch_panic("checkpoint", || state.checkpoint(&rows))?;
        self.changed_hours
            .record_hours(site, writes.iter().map(|write| write.row));
        self.changed_hours.write(
            site,
            ChangeRecord::hours_row(self.durable_index),
            &mut batch,
        );
        for write in writes {
            batch.write(site, write);
        }
        self.state = Some(state);
        Ok(self.rows.commit(batch)?)
    }
}

const fn site_error(site: SiteGeneration, error: SiteError) -> PartitionError {
    PartitionError::Site { site, error }
}
