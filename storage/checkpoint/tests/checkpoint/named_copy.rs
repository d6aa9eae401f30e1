//! Tests of the second copy of the named rows.

use std::{fs, path::PathBuf};

use bytes::Bytes;
use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupKey, read_named_copy,
};
use ringtail_proto::{GroupId, SiteGeneration, SiteId, SiteRow};
use tempfile::TempDir;

const GROUP: GroupId = GroupId(1);

struct CopiedStore {
    store: EmbeddedStore,
    copy: PathBuf,
    _directory: TempDir,
}

impl CopiedStore {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let store =
            EmbeddedStore::open(&directory.path().join("store"), EmbeddedOptions::default());
        let (store, copy) = (store.unwrap(), directory.path().join("copy"));
        store.keep_named_copy(copy.clone());
        Self {
            store,
            copy,
            _directory: directory,
        }
    }

    /// Sets or removes a named row, together with a row of a site.
    fn write(&self, name: &'static str, value: Option<&str>) {
        let mut batch = GroupBatch::new();
        batch.put(
            &GroupKey::Site(SiteGeneration::first(SiteId(1)), SiteRow::Site),
            "site".into(),
        );
        match value {
            Some(value) => batch.put(&GroupKey::named(name), value.to_owned().into()),
            None => batch.remove(&GroupKey::named(name)),
        }
        self.store.group(GROUP).unwrap().commit(batch).unwrap();
        self.store.persist().unwrap();
    }

    fn copied_values(&self) -> Vec<Bytes> {
        let rows = read_named_copy(&self.copy).unwrap().into_values().flatten();
        rows.map(|(_, value)| value).collect()
    }
}

#[test]
fn copy_follows_commits_replacements_and_removals() {
    let copied = CopiedStore::new();
    copied.write("a", Some("1"));
    copied.write("b", Some("2"));
    assert_eq!(copied.copied_values(), ["1", "2"]);
    copied.write("a", None);
    assert_eq!(copied.copied_values(), ["2"]);
    let rows = vec![(GroupKey::named("c").encode(), "3".into())];
    copied.store.replace_rows(GROUP, rows).unwrap();
    assert_eq!(copied.copied_values(), ["3"]);
    copied.store.remove_group(GROUP).unwrap();
    assert!(copied.copied_values().is_empty());
}

#[test]
fn damaged_copy_gives_an_earlier_state_or_an_error() {
    let copied = CopiedStore::new();
    copied.write("a", Some("1"));
    let first = fs::read(&copied.copy).unwrap();
    assert_eq!(&first[..13], b"RTNR\x01\0\0\0\0\0\0\0\x0d");
    assert_eq!(&first[21..], b"\0\0\0\x01\0\x02\0\0\0\x01\x01a1");
    copied.write("a", Some("2"));
    let intact = fs::read(&copied.copy).unwrap();
    for position in 0..intact.len() {
        let mut flipped = intact.clone();
        flipped[position] ^= 64;
        for damaged in [&flipped, &intact[..position]] {
            fs::write(&copied.copy, damaged).unwrap();
            if position < first.len() {
                assert!(read_named_copy(&copied.copy).is_err(), "{position}");
            } else {
                assert_eq!(copied.copied_values(), ["1"], "{position}");
            }
        }
    }
    copied.store.rewrite_named_copy().unwrap();
    assert_eq!(copied.copied_values(), ["2"]);
}

#[test]
fn former_values_are_bounded_and_a_purge_removes_them() {
    let copied = CopiedStore::new();
    for _ in 0..30 {
        copied.write("a", Some(&"x".repeat(100_000)));
    }
    assert!(fs::metadata(&copied.copy).unwrap().len() < 1_200_000);
    copied.write("a", None);
    assert!(copied.store.purge_removed(&[GROUP]).unwrap());
    assert!(fs::metadata(&copied.copy).unwrap().len() < 100);
}
