//! The removal of the rows that a parent has handed over.

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupSnapshot, GroupStore, StoreError};
use ringtail_proto::{GroupId, LogIndex, stored::SplitPhase};
use ringtail_runtime::boxed;

use super::child_copy::blocking;
use crate::{
    error::PartitionError,
    partitions::Partitions,
    rows::{
        codec::{index_row, read_index},
        ownership::Ownership,
    },
};

/// The row with the index of the last split whose sites have left the files of this replica's store.
pub(super) const CLEARED_KEY: GroupKey = GroupKey::named("split-cleared");
const STEP_BYTES: u64 = 1 << 20;

pub(crate) fn cleared_split(rows: &dyn GroupSnapshot) -> Result<Option<LogIndex>, StoreError> {
    rows.get(&CLEARED_KEY)?.as_ref().map(read_index).transpose()
}

impl Partitions {
    /// Returns true if the files of a group's store may hold sites that have left the group.
    #[must_use]
    pub fn has_foreign_rows(&self, group: GroupId) -> bool {
        self.replica(group).is_ok_and(|replica| {
            let progress = replica.partition.progress.lock();
            progress.history.ownership.children.values().max().copied() > progress.cleared_split
        })
    }

    /// Removes those sites, unless the child still needs them. An erasure in the child does not reach them.
    ///
    /// # Errors
    /// Fails if the store cannot be read or written. The next call starts again.
    #[boxed]
    pub async fn remove_foreign_rows(&self, group: GroupId) -> Result<(), PartitionError> {
        if !self.has_foreign_rows(group)
            || self.ownership(group)?.phase() == SplitPhase::HandingOver
        {
            return Ok(());
        }
        // Only a stored split keeps a restart from applying entries to half-removed sites.
        self.advance_durable_index(group).await?;
        let partition = &self.replica(group)?.partition;
        let (rows, store) = (partition.rows(), self.deps.store.clone());
        let ownership = Ownership::load(&*rows.snapshot())?;
        let Some(index) = ownership.children.values().max().copied() else {
            return Ok(());
        };
        let mut after = None::<Bytes>;
        loop {
            let (rows, ownership) = (rows.clone(), ownership.clone());
            after = blocking(group, move || {
                remove_step(&*rows, &ownership, after.as_deref())
            })
            .await?;
            if after.is_none() {
                break;
            }
        }
        if blocking(group, move || store.purge_removed(&[group])).await? {
            let (_access, mut batch) = (partition.acquire_shared().await?, GroupBatch::new());
            batch.put(&CLEARED_KEY, index_row(index));
            blocking(group, move || rows.commit(batch)).await?;
            partition.progress.lock().cleared_split = Some(index);
            return Ok(());
        }
        Err(partition.snapshot_error("an open snapshot still holds the removed rows".to_owned()))
    }
}

/// Removes the foreign ones among the next rows. Returns the last key that it has read.
fn remove_step(
    rows: &dyn GroupStore,
    ownership: &Ownership,
    after: Option<&[u8]>,
) -> Result<Option<Bytes>, StoreError> {
    let (mut read, mut batch) = (
        rows.snapshot().rows_after(after, STEP_BYTES)?,
        GroupBatch::new(),
    );
    for (key, _) in &read {
        if ownership.is_foreign_row(key)? {
            batch.remove(&GroupKey::decode(key)?);
        }
    }
    rows.commit(batch)?;
    Ok(read.pop().map(|(key, _)| key))
}
