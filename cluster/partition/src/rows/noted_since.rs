//! The row with the index from which every row change has a change record.

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupSnapshot, GroupStore, StoreError};
use ringtail_proto::LogIndex;

use crate::rows::codec::read_index;

/// The row that says since when every change of rows here has left a note. `noted` was that of older binaries, which forget
/// notes by what another table has.
pub(crate) const NOTED_SINCE: GroupKey = GroupKey::named("plainly-noted");

/// A replica whose options leave no notes must not say that it does.
pub(crate) fn forget_noting(rows: &dyn GroupStore, mirrors: bool) -> Result<(), StoreError> {
    if mirrors || noted_since(&*rows.snapshot())?.is_none() {
        return Ok(());
    }
    let mut batch = GroupBatch::new();
    batch.remove(&NOTED_SINCE);
    rows.commit(batch)
}

pub(crate) fn noted_since(rows: &dyn GroupSnapshot) -> Result<Option<LogIndex>, StoreError> {
    let row: Option<Bytes> = rows.get(&NOTED_SINCE)?;
    row.map(|row| read_index(&row)).transpose()
}
