//! Tests of the operations that work on single tables: the purge of some sites, and fingerprints.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    os::unix::fs::MetadataExt,
    path::Path,
    process::Command,
    sync::Arc,
    thread,
};

use bytes::Bytes;
use ringtail_checkpoint::{
    CheckpointStore, EmbeddedOptions, EmbeddedStore, FreeSpace, GroupBatch, GroupKey,
    GroupSnapshot, GroupStore, PurgeScope, StoreError,
};
use ringtail_proto::{Generation, GroupId, SiteGeneration, SiteId, SiteRow};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::embedded::any_file_contains;

const GROUP: GroupId = GroupId(1);
const PURGED: u64 = 2;
const SECRET: &[u8] = b"a forgotten buyer";

/// A group, and the rows that it should have.
struct CheckedGroup {
    rows: Arc<dyn GroupStore>,
    expected: BTreeMap<Bytes, Bytes>,
}

impl CheckedGroup {
    fn new(store: &EmbeddedStore) -> Self {
        Self {
            rows: store.group(GROUP).unwrap(),
            expected: BTreeMap::new(),
        }
    }

    fn set(&mut self, site: u64, number: u64, value: Option<&[u8]>) {
        let (key, mut batch) = (key(site, number), GroupBatch::new());
        let value = value.map(Bytes::copy_from_slice);
        if let Some(value) = &value {
            batch.put(&key, value.clone());
            self.expected.insert(key.encode(), value.clone());
        } else {
            batch.remove(&key);
            self.expected.remove(&key.encode());
        }
        self.rows.commit(batch).unwrap();
        assert_eq!(self.rows.snapshot().get(&key).unwrap(), value);
    }

    /// Checks scans and single reads, which find the newest version in different ways.
    fn check(&self) {
        let rows = self.rows.snapshot();
        assert!(BTreeMap::from_iter(rows.rows_after(None, u64::MAX).unwrap()) == self.expected);
        for (key, value) in &self.expected {
            assert_eq!(
                rows.get(&GroupKey::decode(key).unwrap()).unwrap().as_ref(),
                Some(value)
            );
        }
    }

    fn reopen(self, store: EmbeddedStore, path: &Path) -> (EmbeddedStore, Self) {
        store.persist().unwrap();
        drop((self.rows, store));
        let store = open(path);
        let group = Self {
            expected: self.expected,
            ..Self::new(&store)
        };
        (store, group)
    }
}

fn key(site: u64, number: u64) -> GroupKey {
    let site = SiteGeneration {
        site: SiteId(site),
        generation: Generation(number as u32 % 2),
    };
    GroupKey::Site(site, SiteRow::Person(number))
}

/// Returns bytes that do not compress.
fn noise(seed: u64, words: u64) -> Vec<u8> {
    (0..words)
        .flat_map(|word| xxh3_64_with_seed(&word.to_le_bytes(), seed).to_le_bytes())
        .collect()
}

fn open(path: &Path) -> EmbeddedStore {
    EmbeddedStore::open(
        path,
        EmbeddedOptions {
            memtable_bytes_max: 256 << 10,
            ..EmbeddedOptions::default()
        },
    )
    .unwrap()
}

fn try_purge(store: &EmbeddedStore) -> Result<bool, StoreError> {
    let scope = PurgeScope::Sites {
        sites: [SiteId(PURGED)].into(),
        with_named_rows: true,
    };
    store.purge(&[(GROUP, scope)].into())
}

fn purge(store: &EmbeddedStore) -> bool {
    try_purge(store).unwrap()
}

/// Skips the files that the engine deletes meanwhile.
fn table_files(store: &Path) -> impl Iterator<Item = fs::Metadata> {
    let keyspaces = fs::read_dir(store.join("engine/keyspaces")).unwrap();
    keyspaces
        .flat_map(|it| fs::read_dir(it?.path().join("tables")))
        .flatten()
        .flat_map(|it| it?.metadata())
}

/// Returns the sizes of all tables, by inode and time of modification.
fn tables(store: &Path) -> BTreeMap<(u64, i64), u64> {
    table_files(store)
        .map(|it| ((it.ino(), it.mtime_nsec()), it.len()))
        .collect()
}

#[test]
fn the_tables_of_large_neighbours_are_not_rewritten() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path());
    let mut group = CheckedGroup::new(&store);
    group.set(PURGED, 0, Some(SECRET));
    for (site, number) in [1, 3]
        .into_iter()
        .flat_map(|site| (0..90).map(move |it| (site, 2 * it)))
    {
        group.set(site, number, Some(&noise(number, 12_500)));
    }
    assert!(store.purge_removed(&[GROUP]).unwrap());
    let before = tables(directory.path());
    assert!(before.values().sum::<u64>() > 18_000_000);
    assert!(any_file_contains(directory.path(), SECRET));

    group.set(PURGED, 0, None);
    assert!(purge(&store));
    let mut written = tables(directory.path());
    written.retain(|file, _| !before.contains_key(file));
    assert!(written.values().sum::<u64>() < 3_000_000, "{written:?}");
    #[cfg(target_os = "linux")]
    for file in fs::read_dir("/proc/self/fd")
        .unwrap()
        .flat_map(|it| fs::read_link(it?.path()))
    {
        assert!(
            !file.starts_with(directory.path()) || file.exists(),
            "{file:?} is still open"
        );
    }
    assert!(!any_file_contains(directory.path(), SECRET));
    group.reopen(store, directory.path()).1.check();
}

#[test]
fn values_and_keys_are_purged_wherever_their_versions_are() {
    let number = u64::from_be_bytes(*b"cookie42");
    for (first_is_flushed, second_is_flushed) in
        [(false, false), (true, false), (false, true), (true, true)]
    {
        let directory = tempfile::tempdir().unwrap();
        let store = open(directory.path());
        let mut group = CheckedGroup::new(&store);
        // The reader makes a flush keep all versions.
        let reader = group.rows.snapshot();
        for (kept, removed, is_flushed) in [
            (SECRET, Some(SECRET), first_is_flushed),
            (b"nobody", None, second_is_flushed),
        ] {
            group.set(PURGED, 0, Some(kept));
            group.set(PURGED, number, removed);
            group.set(1, 0, removed.map(|_| &b"a neighbour"[..]));
            if is_flushed {
                assert!(!store.purge_removed(&[]).unwrap());
            }
        }
        drop(reader);
        store.persist().unwrap();
        let found = || [SECRET, b"cookie42"].map(|it| any_file_contains(directory.path(), it));
        assert_eq!(found(), [true; 2]);
        assert!(purge(&store));
        assert_eq!(
            found(),
            [false; 2],
            "{first_is_flushed}, {second_is_flushed}"
        );
        group.check();
    }
}

#[test]
fn a_value_is_purged_once_its_reader_has_ended() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path());
    let mut group = CheckedGroup::new(&store);
    group.set(PURGED, 0, Some(SECRET));
    let reader = group.rows.snapshot();
    group.set(PURGED, 0, Some(b"nobody"));
    // Both versions are now in the only table.
    assert!(!store.purge_removed(&[]).unwrap());
    assert!(!purge(&store));
    assert_eq!(reader.get(&key(PURGED, 0)).unwrap().unwrap(), SECRET);
    drop(reader);
    assert!(purge(&store));
    assert!(!any_file_contains(directory.path(), SECRET));
    group.check();
}

#[test]
fn commits_during_purges_are_kept() {
    let seed = 54;
    eprintln!("seed {seed}");
    let directory = tempfile::tempdir().unwrap();
    let mut store = open(directory.path());
    // The tables of a replacement store their sequence number separately.
    let rows = BTreeMap::from_iter(
        (0..6_000).map(|it| (key(1 + it % 3, it / 3).encode(), Bytes::from(noise(it, 4)))),
    );
    store
        .replace_rows(GROUP, rows.clone().into_iter().collect())
        .unwrap();
    let mut group = CheckedGroup {
        expected: rows,
        ..CheckedGroup::new(&store)
    };
    let mut random = (0_u64..).map(|step| xxh3_64_with_seed(&step.to_le_bytes(), seed));
    for round in 0..3 {
        thread::scope(|scope| {
            let purging = scope.spawn(|| while !purge(&store) {});
            for choice in random.by_ref().take_while(|_| !purging.is_finished()) {
                let value = (choice % 5 > 0).then(|| noise(choice, 4));
                group.set(1 + choice % 3, (choice >> 32) % 2_000, value.as_deref());
            }
        });
        group.check();
        if round % 2 == 1 {
            (store, group) = group.reopen(store, directory.path());
            group.check();
        }
    }
}

#[test]
fn a_replacement_that_began_before_a_purge_takes_effect() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path());
    let mut old = CheckedGroup::new(&store);
    old.set(PURGED, 0, Some(b"old"));
    let row = (key(PURGED, 1).encode(), Bytes::from("new"));
    let mut replacement = store.replace_group(GROUP).unwrap();
    replacement.put(vec![row.clone()]).unwrap();
    store.mark_damaged(GROUP);
    assert!(purge(&store));
    assert!(store.is_damaged(GROUP));
    replacement.finish().unwrap();
    assert!(purge(&store));
    assert!(!store.is_damaged(GROUP));
    assert_eq!(
        old.rows.commit(GroupBatch::new()),
        Err(StoreError::Replaced { group: GROUP })
    );
    old.expected = [row].into();
    old.reopen(store, directory.path()).1.check();
}

#[test]
fn a_fingerprint_changes_only_with_the_rows_or_tables_of_its_range() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path());
    let mut group = CheckedGroup::new(&store);
    let of = |rows: Arc<dyn GroupSnapshot>| {
        rows.fingerprint(&key(1, 2).encode(), &key(1, 6).encode())
            .unwrap()
            .unwrap()
    };
    let flush = || assert!(store.purge_removed(&[]).unwrap());
    group.set(1, 4, Some(b"inside"));
    flush();
    let mut seen = vec![of(group.rows.snapshot())];
    for number in [2, 8] {
        group.set(1, number, Some(b"outside"));
    }
    assert_eq!(seen, [of(group.rows.snapshot())]);
    flush();
    let earlier = group.rows.snapshot();
    for (number, value) in [(6, Some(&b""[..])), (6, None), (4, None)] {
        group.set(1, number, value);
        seen.push(of(group.rows.snapshot()));
    }
    assert_eq!(of(earlier), seen[0]);
    flush();
    seen.push(of(group.rows.snapshot()));
    assert_eq!(BTreeSet::from_iter(&seen).len(), seen.len());
}

#[test]
fn deleted_keyspaces_leave_the_catalog() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path());
    (0..130).for_each(|_| drop(store.replace_group(GROUP).unwrap()));
    let mut group = CheckedGroup::new(&store);
    group.set(PURGED, 0, Some(b"before"));
    let bytes = || tables(directory.path()).values().sum::<u64>();
    assert!(bytes() > 5 << 20, "{}", bytes());
    // A running compaction postpones the cleanup.
    assert!(
        (0..5).any(|_| purge(&store) && bytes() < 50_000),
        "{}",
        bytes()
    );
    group.set(PURGED, 2, Some(b"after"));
    assert!(purge(&store));
    group.reopen(store, directory.path()).1.check();
}

/// Runs a function whenever the test's thread checks the free space, which a purge does before each step.
struct BeforeSteps<F>(thread::ThreadId, F);

impl<F: Fn() -> u64 + Send + Sync> FreeSpace for BeforeSteps<F> {
    fn free_bytes(&self) -> io::Result<u64> {
        Ok(if thread::current().id() == self.0 {
            self.1()
        } else {
            u64::MAX
        })
    }
}

#[test]
fn a_crash_or_a_lack_of_space_during_the_copy_keeps_the_rows() {
    let directory = tempfile::tempdir().unwrap();
    let [path, crashed] = ["store", "crashed"].map(|name| directory.path().join(name));
    let (from, to) = (path.clone(), crashed.clone());
    let interrupt = move || {
        let has_link = table_files(&from).any(|it| it.nlink() > 1);
        if !has_link || to.exists() {
            return u64::MAX;
        }
        assert!(
            Command::new("cp")
                .arg("-R")
                .args([&from, &to])
                .status()
                .unwrap()
                .success()
        );
        0
    };
    let options = EmbeddedOptions {
        free_space: Some(Arc::new(BeforeSteps(thread::current().id(), interrupt))),
        ..EmbeddedOptions::default()
    };
    let store = EmbeddedStore::open(&path, options).unwrap();
    let mut group = CheckedGroup::new(&store);
    group.set(1, 0, Some(&noise(0, 300_000)));
    group.set(PURGED, 0, Some(SECRET));
    assert!(store.purge_removed(&[GROUP]).unwrap());
    group.set(PURGED, 0, None);
    assert!(matches!(try_purge(&store), Err(StoreError::Full { .. })));
    for (store, path) in [(store, &path), (open(&crashed), &crashed)] {
        group.rows = store.group(GROUP).unwrap();
        group.check();
        assert!(any_file_contains(path, SECRET));
        assert!(purge(&store));
        assert!(!any_file_contains(path, SECRET));
        assert!(table_files(path).map(|it| it.len()).sum::<u64>() < 3_000_000);
        group.check();
    }
}
