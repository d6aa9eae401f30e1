//! Tests of an embedded store whose files are missing or damaged.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupKey, StoreError,
};
use ringtail_proto::GroupId;
use tempfile::TempDir;

const GROUP: GroupId = GroupId(1);
const VALUE: &[u8] = b"the only value of the group";

fn open(path: &Path) -> Result<EmbeddedStore, StoreError> {
    EmbeddedStore::open(path, EmbeddedOptions::default())
}

fn read(store: &EmbeddedStore) -> Result<Option<Bytes>, StoreError> {
    store.group(GROUP)?.snapshot().get(&GroupKey::named("row"))
}

/// Returns a closed store whose one row is in a table file.
fn stored() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path()).unwrap();
    let mut batch = GroupBatch::new();
    batch.put(&GroupKey::named("row"), Bytes::from_static(VALUE));
    store.group(GROUP).unwrap().commit(batch).unwrap();
    assert!(store.purge_removed(&[GROUP]).unwrap());
    directory
}

fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(contents(&path));
        } else {
            found.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    found
}

#[test]
fn missing_marker_or_journal_is_rejected_and_no_file_changes() {
    let directory = stored();
    let is_journal = |path: &Path| path.extension().is_some_and(|end| end == "jnl");
    let files = contents(directory.path()).into_iter();
    let (journals, files): (Vec<_>, Vec<_>) = files.partition(|(path, _)| is_journal(path));
    let markers = files
        .into_iter()
        .filter(|(path, _)| path.ends_with("current") || path.ends_with("version"));
    let losses: Vec<_> = markers.map(|file| vec![file]).chain([journals]).collect();
    assert!(losses.len() >= 4);
    for lost in losses {
        for (path, _) in &lost {
            fs::remove_file(path).unwrap();
        }
        let before = contents(directory.path());
        let error = open(directory.path()).err().unwrap();
        assert!(matches!(error, StoreError::Corrupt { .. }), "{error}");
        assert!(contents(directory.path()) == before, "{error}");
        for (path, content) in lost {
            fs::write(path, content).unwrap();
        }
    }
    assert_eq!(
        read(&open(directory.path()).unwrap()),
        Ok(Some(VALUE.into()))
    );
}

#[test]
fn keyspace_whose_deletion_was_interrupted_does_not_prevent_opening() {
    let directory = stored();
    let leftover = directory.path().join("engine/keyspaces/99");
    fs::create_dir_all(leftover.join("tables")).unwrap();
    fs::write(leftover.join("tables/1"), "rows").unwrap();
    assert_eq!(
        read(&open(directory.path()).unwrap()),
        Ok(Some(VALUE.into()))
    );
    assert!(!leftover.exists());
}

#[test]
fn flipped_bit_marks_its_group_as_damaged_until_the_rows_are_removed() {
    let directory = stored();
    for (path, mut content) in contents(directory.path()) {
        let found = content.windows(8).position(|bytes| bytes == &VALUE[..8]);
        if let Some(position) = found.filter(|_| path.parent().unwrap().ends_with("tables")) {
            content[position] ^= 1;
            fs::write(path, content).unwrap();
        }
    }
    let store = open(directory.path()).unwrap();
    assert!(matches!(read(&store), Err(StoreError::Corrupt { .. })));
    assert!(store.is_damaged(GROUP) && !store.is_damaged(GroupId(2)));
    store.remove_group(GROUP).unwrap();
    assert_eq!((read(&store), store.is_damaged(GROUP)), (Ok(None), false));
}
