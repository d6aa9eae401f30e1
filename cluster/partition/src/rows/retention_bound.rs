//! The index from which a replica retains its log until it is archived.

use bytes::Bytes;
use ringtail_checkpoint::{GroupKey, StoreError};
use ringtail_proto::LogIndex;

use crate::rows::codec::{index_row, read_index};

/// The durable index at the time when a replica began to retain its log for the archive. Unarchived entries up to this
/// index may have been purged. Later unarchived entries are always retained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RetentionBound(pub(crate) LogIndex);

impl RetentionBound {
    pub(crate) const KEY: GroupKey = GroupKey::named("capped");

    pub(crate) fn encode(self) -> Bytes {
        index_row(self.0)
    }

    pub(crate) fn decode(value: &Bytes) -> Result<Self, StoreError> {
        read_index(value).map(Self)
    }
}
