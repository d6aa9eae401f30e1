//! Helpers that encode, decode and scan the rows of a group.

use std::ops::ControlFlow;

use bytes::{BufMut, Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_proto::LogIndex;

const VERSION: u8 = 1;

/// A row and its new value, none to remove it.
pub(crate) type RowChange = (GroupKey, Option<Bytes>);

/// Visits the rows whose names begin with a prefix.
pub(crate) fn each_row(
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

/// The bytes behind the version byte.
pub(crate) fn versioned(value: &Bytes, known: u8) -> Result<Bytes, StoreError> {
    match value.first() {
        Some(found) if *found == known => Ok(value.slice(1..)),
        Some(found) => Err(corrupt(format!(
            "version {found} is unknown, this binary knows {known}"
        ))),
        None => Err(corrupt("it is empty")),
    }
}

pub(crate) fn corrupt(message: impl std::fmt::Display) -> StoreError {
    StoreError::Corrupt {
        message: format!("a row of the group's history: {message}"),
    }
}

/// The value of a row that holds an index and nothing else.
pub(crate) fn index_row(index: LogIndex) -> Bytes {
    let mut value = BytesMut::with_capacity(9);
    value.put_u8(VERSION);
    value.put_u64(index.0);
    value.freeze()
}

/// Reads what [`index_row`] wrote.
pub(crate) fn read_index(value: &Bytes) -> Result<LogIndex, StoreError> {
    let body = versioned(value, VERSION)?;
    let index = <[u8; 8]>::try_from(&body[..]);
    let index = index.map_err(|_| corrupt("its index is cut short"))?;
    Ok(LogIndex(u64::from_be_bytes(index)))
}
