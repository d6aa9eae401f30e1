//! Since when a group has been quiet, for those who come back after a while.

use bytes::{Buf as _, BufMut, Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, StoreError};
use ringtail_proto::LogIndex;

use crate::{
    rows::codec::{corrupt, versioned},
    state::index_runs::IndexRuns,
};

const VERSION: u8 = 1;

/// The last entry at or below the floor that says something to sites. Whoever was told of everything up to there misses
/// nothing, though the log behind it has gone.
#[derive(Debug, Default)]
pub(crate) struct Quiet {
    since: LogIndex,
    /// Such entries above the floor.
    later: IndexRuns,
}

impl Quiet {
    pub(crate) const KEY: GroupKey = GroupKey::named("quiet");

    /// What the rows say at a floor; all of the log is read when there is none.
    pub(crate) fn load(row: Option<Bytes>, floor: Option<LogIndex>) -> Result<Self, StoreError> {
        let since = match (row, floor) {
            (Some(row), Some(_)) => {
                let mut body = versioned(&row, VERSION)?;
                match (body.try_get_u64(), body.try_get_u64()) {
                    (Ok(_floor), Ok(since)) => LogIndex(since),
                    _ => return Err(corrupt("since when it is quiet has another length")),
                }
            }
            // Of what a floor alone covers anything may have been said to sites.
            _ => floor.unwrap_or_default(),
        };
        Ok(Self {
            since,
            later: IndexRuns::default(),
        })
    }

    /// What the rows say together with a floor: the floor, and since when it is quiet there.
    pub(crate) fn row(&self, floor: LogIndex) -> Bytes {
        let mut value = BytesMut::with_capacity(17);
        value.put_u8(VERSION);
        value.put_u64(floor.0);
        value.put_u64(self.since_at(floor).0);
        value.freeze()
    }

    fn since_at(&self, floor: LogIndex) -> LogIndex {
        self.later.last_through(floor).unwrap_or(self.since)
    }

    /// Takes the next entry that says something to sites.
    pub(crate) fn record(&mut self, index: LogIndex) {
        self.later.record(index);
    }

    /// The floor is here now.
    pub(crate) fn raise(&mut self, floor: LogIndex) {
        self.since = self.since_at(floor);
        self.later.forget_through(floor);
    }

    /// True when no entry from the one behind `after` to the floor says something to sites.
    pub(crate) fn is_quiet_after(&self, after: LogIndex) -> bool {
        self.since <= after
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn since_when_it_is_quiet_is_known_after_a_restart() {
        let mut quiet = Quiet::load(None, None).expect("nothing to read");
        for index in [3, 4, 9] {
            quiet.record(LogIndex(index));
        }
        for (floor, since) in [(2, 0), (3, 3), (8, 4), (12, 9)] {
            let floor = LogIndex(floor);
            let row = quiet.row(floor);
            quiet.raise(floor);
            assert!(quiet.is_quiet_after(LogIndex(since)), "{floor}");
            assert!(since == 0 || !quiet.is_quiet_after(LogIndex(since - 1)));
            let again = Quiet::load(Some(row), Some(floor)).expect("it is a row of ours");
            assert_eq!(again.since, LogIndex(since));
        }
    }
}
