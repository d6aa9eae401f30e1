use ringtail_checkpoint::{CheckpointStore as _, MemoryStore};
use ringtail_proto::{
    NodeId, SiteId,
    stored::{ArchiveObject, GenerationBegin, Seal, generation_command::Change},
};

use super::*;

const GROUP: GroupId = GroupId(3);
const TERM: u64 = 4;

const fn at(index: u64) -> LogPosition {
    LogPosition {
        term: TERM,
        node: NodeId(1),
        index: LogIndex(index),
    }
}

fn archive(removed: &[&'static str], added: &[&'static str]) -> HistoryCommand {
    let path = |path: &&'static str| Bytes::from_static(path.as_bytes());
    HistoryCommand::Archive(ArchiveChange {
        seal: None,
        added: added
            .iter()
            .map(|name| ArchiveObject {
                path: path(name),
                ..ArchiveObject::default()
            })
            .collect(),
        removed: removed.iter().map(path).collect(),
        term: TERM,
        ..ArchiveChange::default()
    })
}

fn generation() -> HistoryCommand {
    HistoryCommand::Generation(GenerationCommand {
        site: 7,
        change: Some(Change::Begin(GenerationBegin {
            generation: 1,
            rules: Bytes::from_static(b"rules"),
        })),
    })
}

#[test]
fn history_round_trips_and_ignores_replayed_entries() {
    let store = MemoryStore::new();
    let rows = store.group(GROUP).expect("open");
    let archive_range = HistoryCommand::Archive(ArchiveChange {
        seal: Some(Seal {
            index: 9,
            ..Seal::default()
        }),
        term: TERM,
        ..ArchiveChange::default()
    });
    let commands = [
        archive_range,
        archive(&[], &["a", "b"]),
        archive(&["a"], &["c"]),
        generation(),
    ];
    let mut history = GroupHistory::default();
    for (index, command) in (10..).zip(&commands) {
        assert!(history.apply(at(index), command), "{command:?}");
    }
    let mut batch = GroupBatch::new();
    history.write(&mut batch);
    rows.commit(batch).expect("commit");
    history.mark_written(LogIndex(13));
    let mut loaded = GroupHistory::load(GROUP, &*rows.snapshot()).expect("load");
    assert_eq!(loaded, history);
    assert_eq!(loaded.generations.records(SiteId(7)).len(), 2);
    for (index, command) in (10..).zip(&commands) {
        assert!(!loaded.apply(at(index), command));
    }
    assert_eq!(loaded, history);
    let mut batch = GroupBatch::new();
    loaded.write(&mut batch);
    assert!(batch.is_empty());
}

#[test]
fn change_during_a_write_is_included_in_the_next_write() {
    let mut history = GroupHistory::default();
    assert!(history.apply(at(10), &archive(&[], &["a"])));
    let written = history.index();
    assert!(history.apply(at(11), &generation()));
    history.mark_written(written);
    let mut batch = GroupBatch::new();
    history.write(&mut batch);
    assert_eq!(
        batch.len(),
        3,
        "one row each for the object, the site and the index"
    );
}

#[test]
fn damaged_rows_are_rejected() {
    let mut messages = Vec::new();
    let mut check = |name: &'static str, value: &'static [u8]| {
        let rows = MemoryStore::new().group(GROUP).expect("open");
        let mut batch = GroupBatch::new();
        batch.put(&GroupKey::named(name), Bytes::from_static(value));
        rows.commit(batch).expect("commit");
        let error = GroupHistory::load(GROUP, &*rows.snapshot()).expect_err("damaged");
        messages.push(format!("{name} {value:?} => {error}"));
    };
    check("history", b"");
    check("history", b"\x09");
    check("history", b"\x01abc");
    check("generations/x", b"\x01");
    check("generations/7", b"\x01\xff");
    ringtail_testkit::assert_wording("damaged_history_rows", messages.join("\n"));
}
