//! The row that lets a restart skip entries that are kept only for the archive.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, StoreError};
use ringtail_proto::{Generation, LogIndex, SiteGeneration, UnixMillis};

use crate::{
    machine::ApplyAt,
    rows::codec::{corrupt, strip_version},
};

const VERSION: u8 = 1;

/// An entry up to which the stored rows of all sites are complete.
///
/// The durable index stays below the first unarchived entry, so a restart reads many entries that the rows already
/// include. Without this row, each of them would load its sites.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CheckpointedIndex {
    pub(crate) index: LogIndex,
    /// The group's leader timestamp when the row was written.
    pub(crate) leader_time: UnixMillis,
}

impl CheckpointedIndex {
    pub(crate) const KEY: GroupKey = GroupKey::named("checkpointed");

    /// Returns true if the site's rows are known to include this entry.
    ///
    /// Later generations are excluded, because one can be built during the replay. The timestamp excludes the entries of
    /// a restored ring, which can reuse indexes: an older binary keeps this row when it restores a backup.
    pub(crate) fn includes(self, site: SiteGeneration, at: ApplyAt) -> bool {
        at.index <= self.index
            && at.leader_time < self.leader_time
            && site.generation == Generation(0)
    }

    pub(crate) fn encode(self) -> Bytes {
        let mut value = BytesMut::with_capacity(17);
        value.put_u8(VERSION);
        value.put_u64(self.index.0);
        value.put_i64(self.leader_time.0);
        value.freeze()
    }

    pub(crate) fn decode(value: &Bytes) -> Result<Self, StoreError> {
        let mut body = strip_version(value, VERSION)?;
        match (body.try_get_u64(), body.try_get_i64()) {
            (Ok(index), Ok(leader_time)) => Ok(Self {
                index: LogIndex(index),
                leader_time: UnixMillis(leader_time),
            }),
            _ => Err(corrupt("row `checkpointed` has an invalid length")),
        }
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::SiteId;

    use super::*;

    #[test]
    fn only_earlier_entries_of_initial_generations_are_included() {
        let row = CheckpointedIndex {
            index: LogIndex(10),
            leader_time: UnixMillis(500),
        };
        assert_eq!(CheckpointedIndex::decode(&row.encode()).unwrap(), row);
        assert!(CheckpointedIndex::decode(&row.encode().slice(..16)).is_err());
        for (generation, index, time, expected) in [
            (0, 10, 499, true),
            (0, 11, 499, false),
            (0, 10, 500, false),
            (1, 10, 499, false),
        ] {
            let site = SiteGeneration {
                site: SiteId(1),
                generation: Generation(generation),
            };
            let at = ApplyAt {
                index: LogIndex(index),
                leader_time: UnixMillis(time),
            };
            assert_eq!(row.includes(site, at), expected, "{site} {at:?}");
        }
    }
}
