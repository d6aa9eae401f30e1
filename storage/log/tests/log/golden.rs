//! Golden tests that pin the bytes of format version 1.

use std::path::Path;

use ringtail_log::{FaultDisk, Vote};
use ringtail_proto::{LogIndex, NodeId};

use crate::support::*;

const GOLDEN: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/golden/version-1.segment"
);

/// The second segment of a group that has left the node twice: once recorded in the segment's head, and once as a
/// record.
const GOLDEN_FORGOTTEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/left.segment");

fn segment_with_forgotten_group() -> Vec<u8> {
    let disk = FaultDisk::new();
    let mut entries = 0..4;
    for _ in 0..2 {
        let (log, _) = open(&disk);
        let group = group(&log, 1);
        save_vote(&group, vote(3)).unwrap();
        append_range(&group, entries.clone());
        durably(&disk, || group.forget(Box::new(|_| ())));
        log.close();
        entries = 7..9;
    }
    disk.read(&segment_path(2)).unwrap()
}

/// Returns the second segment of a log that was closed and reopened, with all other kinds of record in a fixed order.
fn segment_with_all_record_kinds() -> Vec<u8> {
    let disk = FaultDisk::new();
    let (log, _) = open(&disk);
    save_vote(&group(&log, 1), vote(3)).unwrap();
    append_range(&group(&log, 1), 0..4);
    durably(&disk, || group(&log, 1).purge(position(1)));
    group(&log, 1).save_committed(Some(position(2)));
    log.close();
    let (log, _) = open(&disk);
    append_range(&group(&log, 1), 4..6);
    group(&log, 1).save_committed(Some(position(4)));
    append_range(&group(&log, 1), 6..8);
    durably(&disk, || group(&log, 1).truncate_after(Some(LogIndex(6))));
    let winner = Vote {
        term: 4,
        node: NodeId(2),
        is_committed: true,
    };
    save_vote(&group(&log, 2), winner).unwrap();
    durably(&disk, || group(&log, 1).purge(position(4)));
    log.close();
    disk.read(&segment_path(2)).unwrap()
}

#[test]
fn written_segment_matches_the_golden_file() {
    let golden = std::fs::read(GOLDEN).unwrap();
    assert_eq!(
        segment_with_all_record_kinds(),
        golden,
        "the format changed: it needs a new version byte"
    );
}

#[test]
fn forgotten_group_matches_the_golden_file() {
    let golden = std::fs::read(GOLDEN_FORGOTTEN).unwrap();
    assert_eq!(segment_with_forgotten_group(), golden, "the format changed");
    let disk = FaultDisk::new();
    disk.overwrite(&segment_path(2), golden);
    let (log, _) = open(&disk);
    let left = group(&log, 1);
    assert_eq!((left.vote(), left.last()), (Some(vote(3)), None));
    assert_eq!(left.forgotten(), Some(position(8)));
}

#[test]
fn segment_of_version_1_is_read() {
    let disk = FaultDisk::new();
    let path = Path::new(DIRECTORY).join("00000002.segment");
    disk.overwrite(&path, std::fs::read(GOLDEN).unwrap());
    let (log, report) = open(&disk);
    assert_eq!(report.torn_tail, None);
    let one = group(&log, 1);
    assert_holds(&one, 5..7);
    assert_eq!(one.purged(), Some(position(4)));
    assert_eq!(one.committed(), Some(position(4)));
    assert_eq!(one.vote(), Some(vote(3)));
    let other = group(&log, 2).vote().unwrap();
    assert_eq!(
        (other.term, other.node, other.is_committed),
        (4, NodeId(2), true)
    );
}
