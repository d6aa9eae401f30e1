//! Tests on a real full disk: the store rejects writes, waits, and recovers by itself when there is free space.

use std::{
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use ringtail_checkpoint::{
    CheckpointStore, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupKey, GroupStore, StoreError,
};
use ringtail_proto::GroupId;

use ringtail_testkit::SmallDisk;

/// Enough space for the store, its journals and a full compaction.
const DISK_MEGABYTES: u32 = 1_200;
/// Filling a store of this size triggers several compactions of 300 MB.
const STORE_BYTES: usize = 320 << 20;
const ROW_BYTES: usize = 64 << 10;
const ROWS: usize = STORE_BYTES / ROW_BYTES;
/// Long enough for the engine's background work to fail.
const FULL_FOR: Duration = Duration::from_secs(1);
/// The duration of each of the continuous reads. It exceeds the store's initial reopen timeout.
const READ_FOR: Duration = Duration::from_secs(1);
/// The time within which the store must recover once there is free space.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// Rows with incompressible values that differ in each round.
struct Rows {
    noise: Bytes,
    /// The round in which each row was written last.
    rounds: Vec<usize>,
}

impl Rows {
    fn new() -> Self {
        let mut state = 1_u64;
        let noise = (0..2 * ROW_BYTES).map(|_| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (state >> 56) as u8
        });
        Self {
            noise: noise.collect(),
            rounds: vec![0; ROWS],
        }
    }

    /// Scatters consecutive rows over the key space, so that tables overlap.
    fn key(row: usize) -> GroupKey {
        let name = (row as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        GroupKey::Group(Bytes::copy_from_slice(&name.to_be_bytes()))
    }

    fn value(&self, round: usize) -> Bytes {
        self.noise.slice(round..round + ROW_BYTES)
    }

    fn write(
        &mut self,
        group: &dyn GroupStore,
        first: usize,
        round: usize,
    ) -> Result<(), StoreError> {
        let rows = (first..first + 16).map(|row| row % ROWS);
        let mut batch = GroupBatch::new();
        for row in rows.clone() {
            batch.put(&Self::key(row), self.value(round));
        }
        group.commit(batch)?;
        rows.for_each(|row| self.rounds[row] = round);
        Ok(())
    }

    fn fill(&mut self, group: &dyn GroupStore) {
        for first in (0..ROWS).step_by(16) {
            self.write(group, first, 1).unwrap();
        }
    }

    /// Asserts that every row has its last acknowledged value.
    fn check(&self, group: &dyn GroupStore) {
        let snapshot = group.snapshot();
        for (row, round) in self.rounds.iter().enumerate() {
            let found = snapshot.get(&Self::key(row)).unwrap();
            assert!(
                found == Some(self.value(*round)),
                "row {row} of round {round}"
            );
        }
    }
}

fn open(path: &Path) -> EmbeddedStore {
    EmbeddedStore::open(path, EmbeddedOptions::default()).unwrap()
}

fn is_full(result: &Result<(), StoreError>) -> bool {
    match result {
        Ok(()) => false,
        Err(StoreError::Full { .. }) => true,
        Err(other) => panic!("{other}"),
    }
}

/// Waits until the engine is reopened after the disk was full.
fn wait_while(mut is_full: impl FnMut() -> bool) {
    let started = Instant::now();
    while is_full() {
        assert!(
            started.elapsed() < RECOVERY_TIMEOUT,
            "the store did not notice the free space"
        );
        thread::yield_now();
    }
}

fn applied(value: &str) -> GroupBatch {
    let mut batch = GroupBatch::new();
    let value = Bytes::copy_from_slice(value.as_bytes());
    batch.put(&GroupKey::named("applied"), value);
    batch
}

#[test]
fn a_store_on_a_full_disk_waits_and_recovers_by_itself() {
    let Some(disk) = SmallDisk::mount(DISK_MEGABYTES) else {
        return;
    };
    let store = open(&disk.path().join("store"));
    let (group, metadata) = (
        store.group(GroupId(1)).unwrap(),
        store.group(GroupId(0)).unwrap(),
    );
    let mut rows = Rows::new();
    rows.fill(&*group);
    store.persist().unwrap();
    for (round, free_bytes) in [(2, 100 << 20), (3, 0)] {
        disk.fill(free_bytes);
        let started = Instant::now();
        let (mut next, mut rejected) = (0, 0);
        while started.elapsed() < FULL_FOR || rejected == 0 {
            if is_full(&rows.write(&*group, next, round)) {
                rejected += 1
            } else {
                next += 16
            }
            is_full(&store.persist());
            let value = format!("{round} {rejected}");
            metadata.commit(applied(&value)).unwrap();
            let found = metadata.snapshot().get(&GroupKey::named("applied"));
            assert_eq!(found.unwrap().unwrap(), value, "the metadata never waits");
            assert!(
                started.elapsed() < RECOVERY_TIMEOUT,
                "the store did not notice the full disk"
            );
        }
        rows.check(&*group);

        disk.clear();
        let cleared = Instant::now();
        let has_recovered = AtomicBool::new(false);
        thread::scope(|scope| {
            scope.spawn(|| {
                while !has_recovered.load(Ordering::Relaxed) && cleared.elapsed() < RECOVERY_TIMEOUT
                {
                    let snapshot = group.snapshot();
                    thread::sleep(READ_FOR);
                    assert!(snapshot.get(&Rows::key(0)).unwrap().is_some());
                }
            });
            wait_while(|| is_full(&rows.write(&*group, next, round)) || is_full(&store.persist()));
            has_recovered.store(true, Ordering::Relaxed);
        });
    }
    rows.check(&*group);
    drop((group, metadata, store));
    let store = open(&disk.path().join("store"));
    rows.check(&*store.group(GroupId(1)).unwrap());
    drop(store);
}

#[test]
fn purge_without_enough_space_fails_and_leaves_the_store_usable() {
    let Some(disk) = SmallDisk::mount(DISK_MEGABYTES) else {
        return;
    };
    let store = open(&disk.path().join("store"));
    let group = store.group(GroupId(1)).unwrap();
    let mut rows = Rows::new();
    rows.fill(&*group);
    store.persist().unwrap();
    disk.fill(200 << 20);
    let rejected = store.purge_removed(&[GroupId(1)]);
    assert!(
        matches!(rejected, Err(StoreError::Full { .. })),
        "{rejected:?}"
    );
    store
        .group(GroupId(0))
        .unwrap()
        .commit(applied("1"))
        .unwrap();
    disk.clear();
    wait_while(|| is_full(&store.persist()));
    wait_while(|| match store.purge_removed(&[GroupId(1)]) {
        Err(StoreError::Full { .. }) => true,
        other => !other.unwrap(),
    });
    rows.check(&*group);
}

#[test]
fn a_replacement_that_fills_the_disk_keeps_the_old_rows_and_can_be_repeated() {
    let Some(disk) = SmallDisk::mount(DISK_MEGABYTES) else {
        return;
    };
    // Without a reserve, the write of a table fails instead of the check before it.
    let options = EmbeddedOptions {
        disk_reserve_bytes: 0,
        ..EmbeddedOptions::default()
    };
    let store = EmbeddedStore::open(&disk.path().join("store"), options).unwrap();
    let (group, old_key, value) = (GroupId(1), GroupKey::named("applied"), Rows::new().value(1));
    let read = |store: &EmbeddedStore, key: &GroupKey| {
        store.group(group).unwrap().snapshot().get(key).unwrap()
    };
    store.group(group).unwrap().commit(applied("old")).unwrap();
    store.persist().unwrap();
    let keys = Vec::from_iter(
        (0..400_u16).map(|row| GroupKey::Group(Bytes::copy_from_slice(&row.to_be_bytes()))),
    );
    let replace = || {
        let mut replacement = store.replace_group(group)?;
        for key in &keys {
            replacement.put(vec![(key.encode(), value.clone())])?;
        }
        replacement.finish()
    };

    // The first table fits, and the second does not.
    disk.fill(12 << 20);
    assert!(is_full(&replace()));
    assert_eq!(read(&store, &old_key).unwrap(), "old");
    assert_eq!(read(&store, &keys[0]), None);

    disk.clear();
    wait_while(|| is_full(&replace()));
    drop(store);
    let store = open(&disk.path().join("store"));
    assert_eq!(read(&store, &old_key), None);
    assert!(
        keys.iter()
            .all(|key| read(&store, key).as_ref() == Some(&value))
    );
}
