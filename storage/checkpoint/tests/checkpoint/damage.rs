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

fn flip_bit_of_value(store: &Path) {
    for (path, mut content) in contents(store) {
        let found = content.windows(8).position(|bytes| bytes == &VALUE[..8]);
        if let Some(position) = found.filter(|_| path.parent().unwrap().ends_with("tables")) {
            content[position] ^= 1;
            fs::write(path, content).unwrap();
        }
    }
}

#[test]
fn flipped_bit_marks_its_group_as_damaged_until_the_rows_are_removed() {
    let directory = stored();
    flip_bit_of_value(directory.path());
    let store = open(directory.path()).unwrap();
    assert!(matches!(read(&store), Err(StoreError::Corrupt { .. })));
    assert!(store.is_damaged(GROUP) && !store.is_damaged(GroupId(2)));
    store.remove_group(GROUP).unwrap();
    assert_eq!((read(&store), store.is_damaged(GROUP)), (Ok(None), false));
}

/// Returns a closed store whose row was written three times, with the path and the content of its journal.
fn journaled() -> (TempDir, PathBuf, Vec<u8>) {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path()).unwrap();
    for value in ["one", "two", "six"] {
        let mut batch = GroupBatch::new();
        batch.put(&GroupKey::named("row"), Bytes::from(value));
        store.group(GROUP).unwrap().commit(batch).unwrap();
    }
    drop(store);
    // Opening removes the space that was allocated ahead.
    assert!(open(directory.path()).unwrap().take_cut_tail().is_none());
    let journal = directory.path().join("engine/0.jnl");
    let content = fs::read(&journal).unwrap();
    (directory, journal, content)
}

#[test]
fn damage_anywhere_in_a_journal_batch_is_noticed_or_harmless_and_loses_no_byte() {
    let (directory, journal, intact) = journaled();
    for position in intact.len() / 3..intact.len() * 2 / 3 {
        let mut damaged = intact.clone();
        damaged[position] ^= 4;
        fs::write(&journal, &damaged).unwrap();
        match open(directory.path()).map(|mut store| (read(&store), store.take_cut_tail())) {
            Ok((_, Some(tail))) => tail.put_back(),
            Ok((value, None)) => assert_eq!(value, Ok(Some("six".into())), "{position}"),
            Err(error) => assert!(matches!(error, StoreError::Corrupt { .. }), "{error}"),
        }
        assert_eq!(fs::read(&journal).unwrap(), damaged, "{position}");
    }
}

#[test]
fn truncated_journal_with_a_successor_is_rejected() {
    let (directory, journal, intact) = journaled();
    fs::write(&journal, &intact[..intact.len() / 2]).unwrap();
    fs::write(journal.with_file_name("1.jnl"), []).unwrap();
    assert!(matches!(
        open(directory.path()),
        Err(StoreError::Corrupt { .. })
    ));
}

#[test]
fn flipped_bit_anywhere_in_a_list_of_tables_is_rejected() {
    let directory = stored();
    let keyspace = directory.path().join("engine/keyspaces/1");
    let list = keyspace.join(format!(
        "v{}",
        fs::read(keyspace.join("current")).unwrap()[0]
    ));
    let intact = fs::read(&list).unwrap();
    for position in (0..intact.len()).step_by(7) {
        let mut damaged = intact.clone();
        damaged[position] ^= 1;
        fs::write(&list, damaged).unwrap();
        let opened = open(directory.path());
        assert!(
            matches!(opened, Err(StoreError::Corrupt { .. })),
            "{position}"
        );
    }
}

#[test]
fn store_whose_writes_have_failed_reads_all_tables_when_it_opens() {
    let directory = stored();
    let marker = directory.path().join("failed");
    fs::write(&marker, []).unwrap();
    drop(open(directory.path()).unwrap());
    assert!(!marker.exists());
    flip_bit_of_value(directory.path());
    fs::write(&marker, []).unwrap();
    assert!(open(directory.path()).unwrap().is_damaged(GROUP) && marker.exists());
}

#[test]
fn missing_older_journal_is_rejected() {
    let (directory, journal, _) = journaled();
    let persist = || open(directory.path()).unwrap().persist().unwrap();
    persist();
    // The engine would flush and delete an older journal at once, so move the next batch into a newer one afterwards.
    let older = fs::read(&journal).unwrap();
    let newer = journal.with_file_name("1.jnl");
    fs::rename(&journal, &newer).unwrap();
    persist();
    fs::write(&newer, &fs::read(&newer).unwrap()[older.len()..]).unwrap();
    assert!(matches!(
        open(directory.path()),
        Err(StoreError::Corrupt { .. })
    ));
    fs::write(&journal, older).unwrap();
    assert_eq!(
        read(&open(directory.path()).unwrap()),
        Ok(Some("six".into()))
    );
}
