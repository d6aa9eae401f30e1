//! The index of a group's last entry with site data, for readers that resume after a pause.

use bytes::{Buf as _, BufMut, Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, StoreError};
use ringtail_proto::LogIndex;

use crate::{
    rows::codec::{corrupt, strip_version},
    state::index_runs::IndexRuns,
};

const VERSION: u8 = 1;

/// The last entry with site data at or below the durable index. A reader that has seen all entries up to it misses
/// nothing, even if later entries have been purged.
#[derive(Debug, Default)]
pub(crate) struct LastDataIndex {
    index: LogIndex,
    /// The entries with site data above the durable index.
    later: IndexRuns,
}

impl LastDataIndex {
    pub(crate) const KEY: GroupKey = GroupKey::named("quiet");

    /// Loads the index from its row. Without a durable index, the whole log is replayed and the row is ignored.
    pub(crate) fn load(
        row: Option<Bytes>,
        durable_index: Option<LogIndex>,
    ) -> Result<Self, StoreError> {
        let last = match (row, durable_index) {
            (Some(row), Some(_)) => {
                let mut body = strip_version(&row, VERSION)?;
                match (body.try_get_u64(), body.try_get_u64()) {
                    (Ok(_durable_index), Ok(last)) => LogIndex(last),
                    _ => return Err(corrupt("row `quiet` has an invalid length")),
                }
            }
            // Without the row, any entry up to the durable index may contain site data.
            _ => durable_index.unwrap_or_default(),
        };
        Ok(Self {
            index: last,
            later: IndexRuns::default(),
        })
    }

    /// Encodes the row to write with a durable index. It contains that index and the last entry with site data at or
    /// below it.
    pub(crate) fn row(&self, durable_index: LogIndex) -> Bytes {
        let mut value = BytesMut::with_capacity(17);
        value.put_u8(VERSION);
        value.put_u64(durable_index.0);
        value.put_u64(self.index_at(durable_index).0);
        value.freeze()
    }

    fn index_at(&self, durable_index: LogIndex) -> LogIndex {
        self.later.last_through(durable_index).unwrap_or(self.index)
    }

    /// Records the next entry with site data.
    pub(crate) fn record(&mut self, index: LogIndex) {
        self.later.record(index);
    }

    /// Advances to a new durable index.
    pub(crate) fn advance(&mut self, durable_index: LogIndex) {
        self.index = self.index_at(durable_index);
        self.later.forget_through(durable_index);
    }

    /// Returns true if no entry after `after` and up to the durable index contains site data.
    pub(crate) fn has_no_data_after(&self, after: LogIndex) -> bool {
        self.index <= after
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_data_index_survives_a_restart() {
        let mut last_data_index =
            LastDataIndex::load(None, None).expect("loading without a row cannot fail");
        for index in [3, 4, 9] {
            last_data_index.record(LogIndex(index));
        }
        for (durable_index, last) in [(2, 0), (3, 3), (8, 4), (12, 9)] {
            let durable_index = LogIndex(durable_index);
            let row = last_data_index.row(durable_index);
            last_data_index.advance(durable_index);
            assert!(
                last_data_index.has_no_data_after(LogIndex(last)),
                "{durable_index}"
            );
            assert!(last == 0 || !last_data_index.has_no_data_after(LogIndex(last - 1)));
            let reloaded = LastDataIndex::load(Some(row), Some(durable_index))
                .expect("the row was just encoded");
            assert_eq!(reloaded.index, LogIndex(last));
        }
    }
}
