//! The named rows in which a replica records its use of sealed files. They travel with the pointers, in snapshots and backups.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::{Buf as _, Bytes};
use prost::Message as _;
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupSnapshot, StoreError};
use ringtail_proto::{LogIndex, stored::ArchiveObject};

use crate::file_number;

const VERSION: u8 = 1;
/// The row that exists once the group has adopted a file.
pub(crate) const HAS_FILES: GroupKey = GroupKey::named("sealed");
const RECORD_PREFIX: &[u8] = b"sealed/";
const CURRENT_PREFIX: &[u8] = b"sealed-current/";

/// The states of a file on one replica, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileState {
    /// Some rows have not been compared with the file yet.
    Adopting = 0,
    /// All rows have been compared with the file.
    Adopted = 1,
    /// No row points to the file, and none ever will.
    Released = 2,
    /// The file has also left the manifest. The record prevents an adoption while a restart replays the earlier entries.
    Removed = 3,
}

/// A replica's record of a file.
#[derive(Clone, Debug, PartialEq)]
pub struct FileRecord {
    /// The file's entry in the manifest.
    pub object: ArchiveObject,
    /// The state of the file on this replica.
    pub state: FileState,
    /// The last entry that the replica had applied when the file entered this state.
    pub since: LogIndex,
}

impl FileRecord {
    pub(crate) fn load(rows: &dyn GroupSnapshot, file: u64) -> Result<Option<Self>, StoreError> {
        rows.get(&record_key(file))?.map(Self::decode).transpose()
    }

    pub(crate) fn load_all(rows: &dyn GroupSnapshot) -> Result<BTreeMap<u64, Self>, StoreError> {
        let mut records = Vec::new();
        rows.range(&record_key(0), &record_key(u64::MAX), &mut |_, value| {
            records.push(Self::decode(value).map(|record| (file_number(&record.object), record)));
            ControlFlow::Continue(())
        })?;
        records.into_iter().collect()
    }

    /// Returns a batch that writes the record of a file.
    pub(crate) fn batch(object: &ArchiveObject, state: FileState, since: LogIndex) -> GroupBatch {
        let value = [
            &[VERSION, state as u8][..],
            &since.0.to_be_bytes(),
            &object.encode_to_vec(),
        ]
        .concat();
        let mut batch = GroupBatch::new();
        batch.put(&record_key(file_number(object)), value.into());
        batch
    }

    fn decode(mut value: Bytes) -> Result<Self, StoreError> {
        let states = [
            FileState::Adopting,
            FileState::Adopted,
            FileState::Released,
            FileState::Removed,
        ];
        let record = (value.try_get_u8() == Ok(VERSION)).then(|| {
            Some(Self {
                state: *states.get(usize::from(value.try_get_u8().ok()?))?,
                since: LogIndex(value.try_get_u64().ok()?),
                object: ArchiveObject::decode(value).ok()?,
            })
        });
        record.flatten().ok_or_else(|| StoreError::Corrupt {
            message: "the record of a sealed file is invalid".to_owned(),
        })
    }
}

pub(crate) fn record_key(file: u64) -> GroupKey {
    GroupKey::Group([RECORD_PREFIX, &file.to_be_bytes()].concat().into())
}

/// Returns the key of the row that marks an adopted file as current. Any batch that replaces a pointer removes it.
pub(crate) fn current_mark(file: u64) -> GroupKey {
    GroupKey::Group([CURRENT_PREFIX, &file.to_be_bytes()].concat().into())
}

/// Returns true if this encoded key marks a file as current. A rebuild of the sites' rows must drop these marks.
#[must_use]
pub fn is_current_mark(key: &[u8]) -> bool {
    matches!(GroupKey::decode(key), Ok(GroupKey::Group(name)) if name.starts_with(CURRENT_PREFIX))
}
