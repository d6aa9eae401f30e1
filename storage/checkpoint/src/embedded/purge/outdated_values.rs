//! Finds the outdated values of some key ranges in a keyspace's tables: values that a newer one hides, and tombstones.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
};

use bytes::Bytes;
use fjall::Keyspace;
use lsm_tree::{
    AbstractTree, CompressionType, InternalValue, Result, SeqNo, Table, TableId, UserKey,
    table::{Block, DataBlock, filter::standard_bloom},
};

/// Tables of one level whose key ranges ascend and do not overlap.
pub(super) struct Run {
    pub(super) level: u8,
    pub(super) tables: Vec<Table>,
}

impl Run {
    /// Returns the runs of a keyspace, from the newest to the oldest. Their files stay on disk while they exist.
    pub(super) fn all_of(keyspace: &Keyspace) -> Vec<Self> {
        let version = keyspace.tree.current_version();
        let levels = (0..).zip(version.iter_levels());
        levels
            .flat_map(|(level, runs)| {
                runs.iter().map(move |run| Self {
                    level,
                    tables: run.to_vec(),
                })
            })
            .collect()
    }

    /// Returns the only table that can hold a key.
    fn table_for(&self, key: &[u8]) -> Option<&Table> {
        let position = self
            .tables
            .partition_point(|it| **it.metadata.key_range.max() < *key);
        self.tables
            .get(position)
            .filter(|it| it.metadata.key_range.contains_key(key))
    }
}

pub(super) struct OutdatedValues<'a> {
    /// The first and last key of each range to purge, in ascending order.
    pub(super) ranges: &'a [[Bytes; 2]],
    /// The keys of the memtable, which hide the values of all tables.
    pub(super) unflushed: &'a BTreeSet<Bytes>,
    pub(super) runs: &'a [Run],
}

impl OutdatedValues<'_> {
    /// Returns true if a key lies in one of the ranges.
    pub(super) fn covers(&self, key: &[u8]) -> bool {
        self.ranges_between(key, key).next().is_some()
    }

    /// Returns true if the newest version of a key in the run at `position` is outdated.
    pub(super) fn contains(&self, position: usize, item: &InternalValue) -> Result<bool> {
        let key = &*item.key.user_key;
        if !self.covers(key) {
            return Ok(false);
        }
        for table in self
            .runs
            .iter()
            .take(position)
            .filter_map(|run| run.table_for(key))
        {
            if has_key(table, key)? {
                return Ok(true);
            }
        }
        Ok(item.is_tombstone() || self.unflushed.contains(key))
    }

    /// Returns the sizes of the tables that hold outdated values.
    pub(super) fn tables(&self) -> Result<BTreeMap<TableId, u64>> {
        let mut found = BTreeMap::new();
        for key in self.unflushed.iter().filter(|key| self.covers(key)) {
            add_tables_with_key(self.runs, key, &mut found)?;
        }
        let mut older = self.runs;
        while let Some(run) = older.split_off_first() {
            for table in &run.tables {
                self.search(table, older, &mut found)?;
            }
        }
        Ok(found)
    }

    /// Adds the tables whose values this table makes outdated, which can include itself.
    fn search(
        &self,
        table: &Table,
        older: &[Run],
        found: &mut BTreeMap<TableId, u64>,
    ) -> Result<()> {
        let keys = &table.metadata.key_range;
        let mut ranges = self.ranges_between(keys.min(), keys.max()).peekable();
        // The oldest run holds most of the rows, and hides no other.
        if ranges.peek().is_none() || older.is_empty() && has_one_value_per_key(table)? {
            return Ok(());
        }
        let mut previous = None;
        for item in ranges.flat_map(|[first, last]| {
            table.range(UserKey::from(first.clone())..=last.clone().into())
        }) {
            let key = item?.key;
            if key.is_tombstone() || previous.as_ref() == Some(&key.user_key) {
                found.insert(table.id(), table.metadata.file_size);
            }
            add_tables_with_key(older, &key.user_key, found)?;
            previous = Some(key.user_key);
        }
        Ok(())
    }

    fn ranges_between(&self, from: &[u8], to: &[u8]) -> impl Iterator<Item = &[Bytes; 2]> {
        let start = self.ranges.partition_point(|[_, last]| **last < *from);
        self.ranges
            .iter()
            .skip(start)
            .take_while(move |[first, _]| **first <= *to)
    }
}

fn add_tables_with_key(runs: &[Run], key: &[u8], found: &mut BTreeMap<TableId, u64>) -> Result<()> {
    for table in runs.iter().filter_map(|run| run.table_for(key)) {
        if !found.contains_key(&table.id()) && has_key(table, key)? {
            found.insert(table.id(), table.metadata.file_size);
        }
    }
    Ok(())
}

fn has_key(table: &Table, key: &[u8]) -> Result<bool> {
    Ok(table
        .get(key, SeqNo::MAX, standard_bloom::Builder::get_hash(key))?
        .is_some())
}

fn has_one_value_per_key(table: &Table) -> Result<bool> {
    // The engine writes the number of keys, but does not load it.
    let metadata = Block::from_file(
        &File::open(&*table.path)?,
        table.regions.metadata,
        CompressionType::None,
    )?;
    let keys = DataBlock::new(metadata).point_read(b"key_count", SeqNo::MAX);
    Ok(table.tombstone_count() == 0
        && keys.is_some_and(|it| *it.value == table.metadata.item_count.to_le_bytes()))
}
