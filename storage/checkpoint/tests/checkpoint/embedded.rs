//! Tests of the embedded store: directory validation, locking, low disk space and purging.

use std::{
    fs, io,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use ringtail_checkpoint::{
    CheckpointStore, EmbeddedOptions, EmbeddedStore, FreeSpace, GroupBatch, GroupKey, StoreError,
};
use ringtail_proto::{ErrorKind, GroupId};

#[test]
fn the_format_marker_matches_the_golden_file() {
    let directory = tempfile::tempdir().unwrap();
    open(directory.path()).unwrap();
    let marker = fs::read_to_string(directory.path().join("format")).unwrap();
    assert_eq!(marker, include_str!("../golden/format"));
}

#[test]
fn a_newer_store_is_rejected_and_not_modified() {
    let directory = tempfile::tempdir().unwrap();
    drop(open(directory.path()).unwrap());
    let marker = directory.path().join("format");
    let newer = "ringtail-checkpoint 5\n";
    fs::write(&marker, newer).unwrap();
    let error = open(directory.path()).err().unwrap();
    let expect = StoreError::Newer {
        path: directory.path().into(),
        found: 5,
        known: 4,
    };
    assert_eq!(error, expect);
    assert_eq!(fs::read_to_string(&marker).unwrap(), newer);
}

#[test]
fn a_store_with_format_4_opens() {
    let directory = tempfile::tempdir().unwrap();
    drop(open(directory.path()).unwrap());
    fs::write(directory.path().join("format"), "ringtail-checkpoint 4\n").unwrap();
    open(directory.path()).unwrap();
}

#[test]
fn foreign_directories_are_rejected() {
    let check = |name: &str, content: &[u8], expect: &str| {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join(name), content).unwrap();
        let error = open(directory.path()).err().unwrap();
        assert!(matches!(error, StoreError::NotAStore { .. }), "{error}");
        assert!(error.to_string().contains(expect), "{error}");
        assert_eq!(fs::read(directory.path().join(name)).unwrap(), content);
    };
    check("photo.jpg", b"x", "photo.jpg");
    check("format", b"ringtail-log 1\n", "ringtail-log");
    check("format", b"ringtail-checkpoint one\n", "one");
    check("format", b"ringtail-checkpoint 2\n", "checkpoint 2");
    check("format", b"", "\"\"");
    check("format", b"\xff\xfe", "UTF-8");
}

#[test]
fn a_path_that_is_a_file_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("file");
    fs::write(&path, "x").unwrap();
    let error = open(&path).err().unwrap();
    assert!(matches!(error, StoreError::Io { .. }), "{error}");
}

#[test]
fn a_store_in_use_is_rejected_until_it_is_closed() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path()).unwrap();
    let error = open(directory.path()).err().unwrap();
    assert!(matches!(error, StoreError::InUse { .. }), "{error}");
    assert_eq!(error.kind(), ErrorKind::Conflict);
    drop(store);
    open(directory.path()).unwrap();
}

#[test]
fn a_partially_created_store_is_recreated() {
    let directory = tempfile::tempdir().unwrap();
    drop(open(directory.path()).unwrap());
    let engine = directory.path().join("engine");
    fs::remove_file(engine.join("version")).unwrap();
    assert!(engine.join("0.jnl").exists());
    let store = open(directory.path()).unwrap();
    assert!(store.group(GroupId(1)).unwrap().check_free_space().is_ok());
}

#[test]
fn a_nearly_full_disk_rejects_large_batches_and_loses_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let disk = Arc::new(FakeDisk(AtomicU64::new(1 << 40)));
    let options = EmbeddedOptions {
        free_space: Some(disk.clone()),
        ..EmbeddedOptions::default()
    };
    let store = EmbeddedStore::open(directory.path(), options).unwrap();
    let group = store.group(GroupId(1)).unwrap();
    let metadata = store.group(GroupId(0)).unwrap();
    group.commit(batch("before", 1 << 20)).unwrap();

    disk.0.store(1 << 20, Ordering::Relaxed);
    let error = group.commit(batch("large", 1 << 20)).unwrap_err();
    assert!(matches!(error, StoreError::Full { .. }), "{error}");
    assert_eq!(error.kind(), ErrorKind::StorageFull);
    assert!(error.is_before_the_write());
    assert_eq!(group.check_free_space().unwrap_err(), error);
    group.commit(batch("floor", 100)).unwrap();
    metadata.check_free_space().unwrap();
    metadata.commit(batch("site", 1 << 20)).unwrap();
    let mut replacement = store.replace_group(GroupId(1)).unwrap();
    let row = (GroupKey::named("new").encode(), Bytes::new());
    assert_eq!(replacement.put(vec![row]), Err(error));
    drop(replacement);
    store.persist().unwrap();

    disk.0.store(1 << 40, Ordering::Relaxed);
    group.commit(batch("after", 1 << 20)).unwrap();
    let snapshot = group.snapshot();
    let present = ["before", "large", "floor", "after"]
        .map(|name| snapshot.get(&GroupKey::named(name)).unwrap().is_some());
    assert_eq!(present, [true, false, true, true]);
}

#[test]
fn disk_bytes_include_unflushed_rows() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path()).unwrap();
    let group = store.group(GroupId(1)).unwrap();
    group.commit(batch("row", 4 << 20)).unwrap();
    store.persist().unwrap();
    assert!(store.disk_bytes() >= 4 << 20);
}

struct FakeDisk(AtomicU64);

impl FreeSpace for FakeDisk {
    fn free_bytes(&self) -> io::Result<u64> {
        Ok(self.0.load(Ordering::Relaxed))
    }
}

fn open(path: &Path) -> Result<EmbeddedStore, StoreError> {
    EmbeddedStore::open(path, EmbeddedOptions::default())
}

fn batch(name: &'static str, bytes: usize) -> GroupBatch {
    let mut batch = GroupBatch::new();
    batch.put(&GroupKey::named(name), Bytes::from(vec![7; bytes]));
    batch
}

#[test]
fn a_large_replacement_bypasses_the_journal_and_later_writes_override_it() {
    const GROUP: GroupId = GroupId(1);
    let directory = tempfile::tempdir().unwrap();
    let options = EmbeddedOptions {
        memtable_bytes_max: 64 << 10,
        ..EmbeddedOptions::default()
    };
    let store = EmbeddedStore::open(directory.path(), options).unwrap();
    let key = |number: u32| GroupKey::Group(Bytes::copy_from_slice(&number.to_be_bytes()));
    let mut expected = Vec::from_iter((0..2_000).map(|number| {
        (
            key(number).encode(),
            Bytes::from(format!("value {number:04}")),
        )
    }));
    let mut replacement = store.replace_group(GROUP).unwrap();
    for rows in expected.chunks(100) {
        replacement.put(rows.to_vec()).unwrap();
    }
    replacement.finish().unwrap();
    let journal = fs::read(directory.path().join("engine/0.jnl")).unwrap();
    let is_in_journal = |value: &[u8]| {
        journal
            .windows(value.len())
            .take(1 << 20)
            .any(|it| it == value)
    };
    assert!(!is_in_journal(b"value 0000") && is_in_journal(b"value 1999"));

    let mut batch = GroupBatch::new();
    batch.remove(&key(0));
    batch.put(&key(1), "changed".into());
    store.group(GROUP).unwrap().commit(batch).unwrap();
    store.persist().unwrap();
    expected.splice(..2, [(key(1).encode(), "changed".into())]);
    drop(store);
    let store = open(directory.path()).unwrap();
    let rows = || {
        store
            .group(GROUP)
            .unwrap()
            .snapshot()
            .rows_after(None, u64::MAX)
            .unwrap()
    };
    assert_eq!(rows(), expected);
    assert!(store.purge_removed(&[GROUP]).unwrap());
    assert_eq!(rows(), expected);
}

#[test]
fn purge_deletes_removed_values_from_all_files() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path()).unwrap();
    let rows = store.group(GroupId(1)).unwrap();
    let put = |name: &'static str, value: &'static [u8]| {
        let mut batch = GroupBatch::new();
        batch.put(&GroupKey::named(name), Bytes::from_static(value));
        rows.commit(batch).unwrap();
    };
    put("replaced", b"the secret of one row");
    put("removed", b"the secret of another row");
    put("kept", b"a value that is not secret");
    store.persist().unwrap();
    assert!(any_file_contains(directory.path(), b"the secret"));
    let reader = rows.snapshot();
    put("replaced", b"nothing");
    let mut batch = GroupBatch::new();
    batch.remove(&GroupKey::named("removed"));
    rows.commit(batch).unwrap();
    assert!(
        !store.purge_removed(&[GroupId(1)]).unwrap(),
        "a snapshot still references the rows"
    );
    let old = reader.get(&GroupKey::named("removed")).unwrap();
    assert_eq!(old.unwrap(), "the secret of another row");
    drop(reader);
    assert!(store.purge_removed(&[GroupId(1)]).unwrap());
    assert!(!any_file_contains(directory.path(), b"the secret"));
    drop((rows, store));
    let store = open(directory.path()).unwrap();
    let rows = store.group(GroupId(1)).unwrap().snapshot();
    let kept = rows.get(&GroupKey::named("kept")).unwrap();
    assert_eq!(kept.unwrap(), "a value that is not secret");
    assert_eq!(rows.get(&GroupKey::named("removed")), Ok(None));
}

/// Returns true if any file below the directory contains these bytes.
pub(crate) fn any_file_contains(folder: &Path, needle: &[u8]) -> bool {
    fs::read_dir(folder).unwrap().any(|entry| {
        let path = entry.unwrap().path();
        if path.is_dir() {
            return any_file_contains(&path, needle);
        }
        let content = fs::read(&path).unwrap();
        memchr::memmem::find(&content, needle).is_some()
    })
}
