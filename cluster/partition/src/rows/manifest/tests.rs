use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, MemoryStore};

use super::*;

const GROUP: GroupId = GroupId(3);
const TERM: u64 = 4;

fn object(path: &'static str) -> ArchiveObject {
    ArchiveObject {
        path: Bytes::from_static(path.as_bytes()),
        rows: 5,
        ..ArchiveObject::default()
    }
}

fn archive_range(after_index: u64, index: u64, paths: &[&'static str]) -> ArchiveChange {
    ArchiveChange {
        seal: Some(Seal {
            after_index,
            term: 2,
            node: 1,
            index,
            stamp_ms: 77,
            membership: Bytes::from_static(b"members"),
            began_index: Some(4),
            began_ms: 55,
        }),
        term: TERM,
        added: paths.iter().map(|path| object(path)).collect(),
        ..ArchiveChange::default()
    }
}

fn replace(removed: &[&'static str], added: &[&'static str]) -> ArchiveChange {
    ArchiveChange {
        seal: None,
        term: TERM,
        added: added.iter().map(|path| object(path)).collect(),
        removed: removed.iter().map(|path| object(path).path).collect(),
        ..ArchiveChange::default()
    }
}

fn paths(manifest: &Manifest) -> Vec<&[u8]> {
    manifest.objects().keys().map(|path| &path[..]).collect()
}

#[test]
fn invalid_change_has_no_partial_effect() {
    let mut manifest = Manifest::default();
    assert!(
        manifest
            .apply(TERM, &archive_range(0, 9, &["a", "b"]))
            .is_some()
    );
    let before = manifest.clone();
    for invalid in [
        archive_range(0, 12, &["c"]),
        archive_range(8, 12, &["c"]),
        archive_range(9, 9, &["c"]),
        archive_range(9, 12, &["a"]),
        replace(&["a", "x"], &["c"]),
        replace(&["a"], &["b"]),
    ] {
        assert_eq!(manifest.apply(TERM, &invalid), None, "{invalid:?}");
        assert_eq!(manifest, before);
    }
    let change = replace(&["a", "b"], &["c"]);
    let invalid = manifest.apply(TERM + 1, &change);
    assert_eq!(invalid, None, "another leader prepared it");
    assert!(
        manifest
            .apply(TERM, &replace(&["a", "b"], &["c"]))
            .is_some()
    );
    assert_eq!(paths(&manifest), [b"c"]);
    let mut later = archive_range(9, 14, &["d"]);
    if let Some(range) = &mut later.seal {
        range.began_index = Some(8);
    }
    assert!(manifest.apply(TERM, &later).is_some());
    assert_eq!(paths(&manifest), [b"c", b"d"]);
    let archived = manifest.archived().expect("a range is archived");
    assert_eq!(archived.position.index, LogIndex(14));
    assert_eq!(archived.membership.as_deref(), Some(&b"members"[..]));
    let start = manifest.start().expect("archiving has started");
    assert_eq!(
        (start.after, start.leader_time),
        (LogIndex(4), UnixMillis(55))
    );
}

#[test]
fn overlapping_objects_of_one_table_are_rejected() {
    let covering = |path, table, first_index, last_index| ArchiveObject {
        table,
        first_index,
        last_index,
        ..object(path)
    };
    let mut manifest = Manifest::default();
    let mut first = archive_range(0, 30, &[]);
    first.added = vec![
        covering("a", 1, 1, 9),
        covering("b", 1, 10, 19),
        covering("c", 1, 20, 29),
    ];
    assert!(manifest.apply(TERM, &first).is_some());
    for (removed, added, is_valid) in [
        (&[][..], vec![covering("x", 1, 9, 9)], false),
        (&["a", "c"][..], vec![covering("x", 1, 1, 29)], false),
        (
            &["a"][..],
            vec![covering("x", 1, 1, 5), covering("y", 1, 5, 9)],
            false,
        ),
        (&[][..], vec![covering("x", 2, 1, 29)], true),
        (&["a"][..], vec![covering("x", 1, 1, 9)], true),
        (&["a", "b"][..], vec![covering("x", 1, 1, 19)], true),
        (
            &["a"][..],
            vec![covering("x", 1, 1, 5), covering("y", 1, 6, 9)],
            true,
        ),
    ] {
        let change = ArchiveChange {
            added,
            ..replace(removed, &[])
        };
        let took_effect = manifest.clone().apply(TERM, &change).is_some();
        assert_eq!(took_effect, is_valid, "{change:?}");
    }
}

#[test]
fn damaged_rows_are_rejected() {
    let mut messages = Vec::new();
    let mut check = |key: GroupKey, value: &'static [u8]| {
        let rows = MemoryStore::new().group(GROUP).expect("open");
        let mut batch = GroupBatch::new();
        batch.put(&key, Bytes::from_static(value));
        rows.commit(batch).expect("commit");
        let error = Manifest::load(GROUP, &*rows.snapshot()).expect_err("damaged");
        messages.push(format!("{value:?} => {error}"));
    };
    check(object_key(b"a"), b"");
    check(object_key(b"a"), b"\x09");
    check(ARCHIVED_KEY, b"\x01abc");
    check(START_KEY, b"\x01abc");
    check(object_key(b"a"), b"\x01");
    check(object_key(b"a"), b"\x01\xff");
    ringtail_testkit::assert_wording("damaged_manifest_rows", messages.join("\n"));
}

#[test]
fn a_folder_spans_the_objects_between_its_own_in_the_log() {
    let (mut manifest, mut change) = (
        Manifest::default(),
        replace(&[], &["mon/a", "tue/b", "mon/c", "tue/d", "wed/e"]),
    );
    for (index, object) in (1..).zip(&mut change.added) {
        (
            object.table,
            object.first_index,
            object.last_index,
            object.bytes,
        ) = (1, index, index, index);
    }
    let spanned =
        |manifest: &Manifest| Vec::from_iter(manifest.spanned_by("tue/").map(|it| it.first_index));
    assert!(manifest.apply(TERM, &change).is_some());
    assert_eq!(
        (spanned(&manifest), manifest.object_bytes()),
        (vec![2, 3, 4], 15)
    );
    assert!(manifest.apply(TERM, &replace(&["tue/b"], &[])).is_some());
    assert_eq!((spanned(&manifest), manifest.object_bytes()), (vec![4], 13));
}
