//! The tables and the memtable that a snapshot reads. Tables never change, so their checksums identify their rows.

use std::{
    ops::Bound,
    sync::{Arc, OnceLock},
};

use fjall::{Database, Keyspace, Snapshot};
use lsm_tree::{AbstractTree, InternalValue, KeyRange, Memtable, SeqNo, Table, UserKey};
use xxhash_rust::xxh3::Xxh3;

/// Returns the tables that overlap a range, from the newest to the oldest. The engine does not export the type of its list.
type OverlappingTables = dyn Fn(&KeyRange) -> Vec<Table> + Send + Sync;

pub(super) struct SnapshotSources {
    tables: Box<OverlappingTables>,
    memtable: Arc<Memtable>,
    seqno: SeqNo,
    /// The items of the memtable that the snapshot sees, ordered by key.
    unflushed: OnceLock<Vec<InternalValue>>,
}

impl SnapshotSources {
    /// Takes a snapshot. Its sources are unknown while a memtable is being flushed.
    pub(super) fn capture(database: &Database, keyspace: &Keyspace) -> (Snapshot, Option<Self>) {
        let tree = &keyspace.tree;
        let memtable = tree.active_memtable();
        let is_flushed = tree.sealed_memtable_count() == 0;
        let version = tree.current_version();
        let snapshot = database.snapshot();
        let is_complete = is_flushed && tree.active_memtable().id() == memtable.id();
        let sources = is_complete.then(|| Self {
            tables: Box::new(move |range| {
                let runs = version.iter_levels().flat_map(|level| level.iter());
                runs.flat_map(|run| run.get_overlapping(range))
                    .cloned()
                    .collect()
            }),
            memtable,
            seqno: snapshot.seqno(),
            unflushed: OnceLock::new(),
        });
        (snapshot, sources)
    }

    pub(super) fn fingerprint(&self, after: &[u8], through: &[u8]) -> lsm_tree::Result<u128> {
        let (after, through, mut hasher) =
            (UserKey::from(after), UserKey::from(through), Xxh3::new());
        let bounds = (Bound::Excluded(&after), Bound::Included(&through));
        for table in (self.tables)(&KeyRange::new((after.clone(), through.clone()))) {
            // A new table overlaps most ranges, but has keys in few.
            if table.range(bounds).next().transpose()?.is_some() {
                hasher.update(&table.checksum().into_u128().to_le_bytes());
            }
        }
        let unflushed = self.unflushed.get_or_init(|| {
            self.memtable
                .iter()
                .filter(|it| it.key.seqno < self.seqno)
                .collect()
        });
        let start = unflushed.partition_point(|it| it.key.user_key <= after);
        for item in unflushed
            .iter()
            .skip(start)
            .take_while(|it| it.key.user_key <= through)
        {
            hasher.update(&[u8::from(item.is_tombstone())]);
            for field in [&item.key.user_key, &item.value] {
                hasher.update(&field.len().to_le_bytes());
                hasher.update(field);
            }
        }
        Ok(hasher.digest128())
    }
}
