//! Helpers that encode, decode and scan the rows of a group.

use std::ops::ControlFlow;

use bytes::{BufMut, Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_proto::LogIndex;

const VERSION: u8 = 1;

/// A row key and its new value, or `None` to remove the row.
pub(crate) type RowChange = (GroupKey, Option<Bytes>);

/// Calls `visit` for each group row whose name starts with `prefix`.
pub(crate) fn for_each_row(
    rows: &dyn GroupSnapshot,
    prefix: &[u8],
    visit: &mut dyn FnMut(GroupKey, Bytes) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    let first = GroupKey::Group(Bytes::copy_from_slice(prefix));
    let last = GroupKey::Group([prefix, &[0xff]].concat().into());
    let mut failed = None;
    rows.range(&first, &last, &mut |key, value| match visit(key, value) {
        Ok(()) => ControlFlow::Continue(()),
        Err(error) => {
            failed = Some(error);
            ControlFlow::Break(())
        }
    })?;
    failed.map_or(Ok(()), Err)
}

/// Checks the version byte and returns the bytes after it.
pub(crate) fn strip_version(value: &Bytes, known: u8) -> Result<Bytes, StoreError> {
    match value.first() {
        Some(found) if *found == known => Ok(value.slice(1..)),
        Some(found) => Err(corrupt(format!(
            "version {found} is not supported; this binary supports version {known}"
        ))),
        None => Err(corrupt("the row is empty")),
    }
}

pub(crate) fn corrupt(message: impl std::fmt::Display) -> StoreError {
    StoreError::Corrupt {
        message: format!("invalid group history row: {message}"),
    }
}

/// Encodes a row that contains only an index.
pub(crate) fn index_row(index: LogIndex) -> Bytes {
    let mut value = BytesMut::with_capacity(9);
    value.put_u8(VERSION);
    value.put_u64(index.0);
    value.freeze()
}

/// Decodes a row that was encoded by [`index_row`].
pub(crate) fn read_index(value: &Bytes) -> Result<LogIndex, StoreError> {
    let body = strip_version(value, VERSION)?;
    let index = <[u8; 8]>::try_from(&body[..]);
    let index = index.map_err(|_| corrupt("the index is truncated"))?;
    Ok(LogIndex(u64::from_be_bytes(index)))
}
