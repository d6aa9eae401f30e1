//! The mapping from groups to keyspaces.
//!
//! A keyspace is never emptied and refilled. Replacement rows are written to a keyspace with a new generation number,
//! and one small row in the keyspace [`REPLICAS`] names the current generation. All keyspaces share one journal, so
//! that row is never on disk without the rows it refers to.
//!
//! A purge also moves a group to a new keyspace, but keeps its rows. Until the store is closed, that copy replaces the keyspace of the
//! generation that the group's handles know.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
};

use bytes::Bytes;
use fjall::{Database, KeyspaceCreateOptions, Readable as _};
use parking_lot::{RwLock, RwLockReadGuard};
use ringtail_proto::GroupId;

use super::{engine::Engine, read_error};
use crate::StoreError;

/// The keyspace that maps group ids to generations. A group without a row has generation 0.
pub(super) const REPLICAS: &str = "replicas";

const VERSION: u8 = 1;

/// The current keyspace generation of each group.
pub(super) struct KeyspaceGenerations {
    path: PathBuf,
    current: RwLock<BTreeMap<GroupId, u64>>,
    /// The copies that have replaced the keyspaces of current generations. Readers take only this lock, which no switch holds during a sync.
    copies: RwLock<BTreeMap<(GroupId, u64), u64>>,
    /// Greater than the generation of every current or deleted keyspace.
    next: AtomicU64,
    /// The names of the keyspaces that were unused when the store was opened.
    leftovers: Vec<(GroupId, String)>,
}

impl KeyspaceGenerations {
    /// Reads the generations and finds unused keyspaces, which a crash during a replacement leaves behind.
    pub(super) fn open(path: &Path, database: &Database) -> Result<Self, StoreError> {
        let mut current = BTreeMap::new();
        if database.keyspace_exists(REPLICAS) {
            let replicas = database
                .keyspace(REPLICAS, KeyspaceCreateOptions::default)
                .map_err(read_error)?;
            for row in database.snapshot().iter(&replicas) {
                let (key, value) = row.into_inner().map_err(read_error)?;
                let (group, generation) = decode(&key, &value)?;
                current.insert(group, generation);
            }
        }
        let mut highest = current.values().copied().max().unwrap_or_default();
        let mut leftovers = Vec::new();
        for name in database.list_keyspace_names() {
            let Some((group, generation)) = parse_name(&name) else {
                continue;
            };
            highest = highest.max(generation);
            if current.get(&group).copied().unwrap_or_default() != generation {
                leftovers.push((group, name.to_string()));
            }
        }
        Ok(Self {
            path: path.into(),
            current: RwLock::new(current),
            copies: RwLock::default(),
            next: AtomicU64::new(highest + 1),
            leftovers,
        })
    }

    /// Deletes the keyspaces of some groups that were unused when the store was opened. Their generations are never
    /// allocated again.
    pub(super) fn delete_leftovers(
        &self,
        engine: &Engine,
        is_selected: impl Fn(GroupId) -> bool,
    ) -> Result<(), StoreError> {
        let selected = self
            .leftovers
            .iter()
            .filter(|(group, _)| is_selected(*group));
        for (_, name) in selected.filter(|(_, name)| engine.database.keyspace_exists(name)) {
            tracing::info!(%name, "checkpoint: deleting an unfinished or unused keyspace");
            engine.delete_keyspace(name).map_err(read_error)?;
        }
        Ok(())
    }

    /// Returns the store's directory.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn current_generation(&self, group: GroupId) -> u64 {
        self.current.read().get(&group).copied().unwrap_or_default()
    }

    /// Allocates a generation that no keyspace has used.
    pub(super) fn next(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    /// Locks the generations while a batch is written. Fails if `generation` is not the current one.
    pub(super) fn lock_current(
        &self,
        group: GroupId,
        generation: u64,
    ) -> Result<RwLockReadGuard<'_, BTreeMap<GroupId, u64>>, StoreError> {
        let current = self.current.read();
        if current.get(&group).copied().unwrap_or_default() == generation {
            Ok(current)
        } else {
            Err(StoreError::Replaced { group })
        }
    }

    /// Calls `open` with the generation of the keyspace that holds the rows of `generation`. No purge deletes it meanwhile.
    pub(super) fn resolve<T>(
        &self,
        group: GroupId,
        generation: u64,
        open: impl FnOnce(u64) -> T,
    ) -> T {
        let copies = self.copies.read();
        open(
            copies
                .get(&(group, generation))
                .copied()
                .unwrap_or(generation),
        )
    }

    /// Makes a generation the current one if `record` succeeds, which runs while commits wait. The generation of the old
    /// keyspace is passed to `record` and returned.
    pub(super) fn switch(
        &self,
        group: GroupId,
        generation: u64,
        record: impl FnOnce(u64) -> Result<(), StoreError>,
    ) -> Result<u64, StoreError> {
        let mut current = self.current.write();
        let replaced = current.get(&group).copied().unwrap_or_default();
        let old = self.resolve(group, replaced, |it| it);
        record(old)?;
        current.insert(group, generation);
        self.copies.write().remove(&(group, replaced));
        Ok(old)
    }

    /// Replaces the keyspace of `generation` with `copy` if it is still current and `record` succeeds, which runs while commits wait.
    pub(super) fn switch_to_copy(
        &self,
        group: GroupId,
        generation: u64,
        copy: u64,
        record: impl FnOnce() -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let current = self.current.write();
        if current.get(&group).copied().unwrap_or_default() != generation {
            return Err(StoreError::Replaced { group });
        }
        record()?;
        self.copies.write().insert((group, generation), copy);
        Ok(())
    }
}

/// Returns the change to [`REPLICAS`] that makes a generation the current one.
pub(super) fn row(group: GroupId, generation: u64) -> (Bytes, Option<Bytes>) {
    (
        Bytes::copy_from_slice(&group.0.to_be_bytes()),
        Some(encode(generation).into()),
    )
}

/// Returns the name of a keyspace. The name of a group's first keyspace has no generation suffix.
pub(super) fn keyspace_name(group: GroupId, generation: u64) -> String {
    match generation {
        0 => format!("group-{group}"),
        _ => format!("group-{group}-{generation}"),
    }
}

/// Returns the group and generation of a keyspace, or `None` if it belongs to no group.
pub(super) fn parse_name(name: &str) -> Option<(GroupId, u64)> {
    let rest = name.strip_prefix("group-")?;
    let (group, generation) = rest.split_once('-').unwrap_or((rest, "0"));
    Some((GroupId(group.parse().ok()?), generation.parse().ok()?))
}

/// Encodes a version byte followed by the generation.
fn encode(generation: u64) -> Vec<u8> {
    let mut bytes = vec![VERSION];
    bytes.extend(generation.to_be_bytes());
    bytes
}

fn decode(key: &[u8], value: &[u8]) -> Result<(GroupId, u64), StoreError> {
    let group = key.try_into().ok().map(u32::from_be_bytes).map(GroupId);
    let generation = match value.split_first() {
        Some((&VERSION, rest)) => rest.try_into().ok().map(u64::from_be_bytes),
        _ => None,
    };
    group.zip(generation).ok_or_else(|| StoreError::Corrupt {
        message: format!("row {key:?} of {REPLICAS} holds {value:?}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keyspace_names_and_generation_rows_round_trip() {
        for (group, generation) in [(0, 0), (1, 0), (7, 1), (16, 300)] {
            let group = GroupId(group);
            let name = keyspace_name(group, generation);
            assert_eq!(parse_name(&name), Some((group, generation)));
            let decoded = decode(&group.0.to_be_bytes(), &encode(generation));
            assert_eq!(decoded, Ok((group, generation)));
        }
        for name in ["replicas", "group-", "group-x", "group-1-", "group-1-2-3"] {
            assert_eq!(parse_name(name), None);
        }
    }

    #[test]
    fn damaged_rows_are_rejected() {
        let key = GroupId(1).0.to_be_bytes();
        for value in [&b""[..], b"\x01\0", b"\x02\0\0\0\0\0\0\0\x01"] {
            assert!(matches!(
                decode(&key, value),
                Err(StoreError::Corrupt { .. })
            ));
        }
        assert!(decode(b"odd", &encode(1)).is_err());
    }
}
