//! Tests of the check of segments in an open log.

use std::path::Path;

use ringtail_log::{Disk as _, FaultDisk, SegmentId};

use crate::support::*;

#[test]
fn flip_of_any_byte_is_found() {
    let disk = FaultDisk::new();
    let (log, _) = open(&disk);
    append_range(&group(&log, 1), 0..3);
    wait_for_writer(&log);
    let (id, path) = (SegmentId(1), segment_path(1));
    log.check_segment(id).unwrap();
    assert!(!log.is_damaged());
    for byte in 0..disk.read(&path).unwrap().len() {
        disk.flip_bit(&path, byte, 3).unwrap();
        assert!(log.check_segment(id).unwrap_err().is_damage(), "{byte}");
        disk.flip_bit(&path, byte, 3).unwrap();
    }
    assert!(log.is_damaged());
}

#[test]
fn purge_heals_a_flipped_truncated_or_deleted_segment() {
    let damages: [fn(&FaultDisk, &Path); 3] = [
        |disk, path| disk.flip_bit(path, 100, 1).unwrap(),
        |disk, path| disk.overwrite(path, disk.read(path).unwrap()[..100].to_vec()),
        |disk, path| disk.remove(path).unwrap(),
    ];
    for damage in damages {
        let disk = FaultDisk::new();
        let (log, _) = open(&disk);
        append_range(&group(&log, 1), 0..60);
        wait_for_writer(&log);
        damage(&disk, &segment_path(2));
        let mut damaged = log.segment_ids();
        damaged.retain(|id| log.check_segment(*id).is_err());
        assert_eq!((damaged, log.is_damaged()), (vec![SegmentId(2)], true));

        group(&log, 1).purge(position(58)).unwrap();
        wait_for_writer(&log);
        wait_for_writer(&log);
        assert!(!log.is_damaged());
        drop(log);
        assert_holds(&group(&open(&disk).0, 1), 59..60);
    }
}
