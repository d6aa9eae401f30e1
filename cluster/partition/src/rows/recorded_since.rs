//! The row with the index from which every row change has a change record.

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupSnapshot, GroupStore, StoreError};
use ringtail_proto::LogIndex;

use crate::rows::codec::read_index;

/// The row that stores the index since which every local row change has a change record. Older binaries used the row
/// `noted` and remove change records based on the contents of a different table.
pub(crate) const RECORDED_SINCE_KEY: GroupKey = GroupKey::named("plainly-noted");

/// Removes the marker row if mirroring is disabled, because the replica then stops recording its row changes.
pub(crate) fn clear_recorded_since(
    rows: &dyn GroupStore,
    is_mirror_enabled: bool,
) -> Result<(), StoreError> {
    if is_mirror_enabled || recorded_since(&*rows.snapshot())?.is_none() {
        return Ok(());
    }
    let mut batch = GroupBatch::new();
    batch.remove(&RECORDED_SINCE_KEY);
    rows.commit(batch)
}

pub(crate) fn recorded_since(rows: &dyn GroupSnapshot) -> Result<Option<LogIndex>, StoreError> {
    let row: Option<Bytes> = rows.get(&RECORDED_SINCE_KEY)?;
    row.map(|row| read_index(&row)).transpose()
}
