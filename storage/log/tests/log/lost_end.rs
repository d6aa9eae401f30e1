//! Tests of logs that have lost acknowledged data at their end, and of their replacement.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ringtail_log::{Disk as _, FaultDisk, LogError, LogOptions, Promises, replace_log};
use ringtail_proto::GroupId;

use crate::support::*;

/// Returns the files of a running log with the entries `0..entries`, as a power loss leaves them.
fn crashed_disk(entries: u64) -> FaultDisk {
    let disk = FaultDisk::new();
    let (log, _) = open(&disk);
    append_range(&group(&log, 1), 0..entries);
    wait_for_writer(&log);
    disk.lose_power_and_everything_unsynced()
}

fn newest_segment(disk: &FaultDisk) -> PathBuf {
    Path::new(DIRECTORY).join(segments(disk).last().unwrap())
}

fn assert_rejected_unchanged(disk: &FaultDisk) {
    let before = disk.contents();
    let error = open_error(disk);
    assert!(error.is_damage(), "{error}");
    assert!(disk.contents() == before, "a failed open changed a file");
}

#[test]
fn loss_of_any_number_of_newest_segments_is_rejected_even_after_a_power_loss() {
    let disk = FaultDisk::new();
    let (log, _) = open(&disk);
    append_range(&group(&log, 1), 0..60);
    wait_for_writer(&log);
    let disk = disk.lose_power_and_everything_unsynced();
    assert!(segments(&disk).len() > 2);
    while !segments(&disk).is_empty() {
        disk.remove(&newest_segment(&disk)).unwrap();
        assert!(matches!(open_error(&disk), LogError::LostEnd { .. }));
        assert_rejected_unchanged(&disk);
    }
}

#[test]
fn truncation_at_any_byte_and_any_flip_in_the_last_record_are_rejected() {
    let disk = crashed_disk(3);
    let path = newest_segment(&disk);
    let whole = disk.read(&path).unwrap();
    for cut in 0..whole.len() {
        disk.overwrite(&path, whole[..cut].to_vec());
        assert_rejected_unchanged(&disk);
    }
    for byte in whole.len() - 52..whole.len() {
        disk.overwrite(&path, whole.clone());
        disk.flip_bit(&path, byte, (byte % 8) as u8).unwrap();
        assert_rejected_unchanged(&disk);
    }
}

#[test]
fn intact_log_opens_if_its_end_file_is_damaged_missing_or_behind() {
    let (disk, path) = (crashed_disk(60), Path::new(DIRECTORY).join("end"));
    let whole = disk.read(&path).unwrap();
    let mut variants = vec![Vec::new(), crashed_disk(3).read(&path).unwrap()];
    for byte in 0..whole.len() {
        variants.push(whole.clone());
        variants.last_mut().unwrap()[byte] ^= 0x40;
    }
    for content in variants {
        let copy = disk.copy();
        copy.overwrite(&path, content);
        assert_holds(&group(&open(&copy).0, 1), 0..60);
    }
    disk.remove(&path).unwrap();
    assert_holds(&group(&open(&disk).0, 1), 0..60);
}

#[test]
fn replaced_log_has_only_its_promises_and_an_interrupted_replacement_stays_damaged() {
    let promises = Promises {
        vote: Some(vote(7)),
        last: Some(position(80)),
    };
    let promised = BTreeMap::from([(GroupId(1), promises)]);
    for keeps_purged in [false, true] {
        let disk = crashed_disk(60);
        disk.remove(&newest_segment(&disk)).unwrap();
        let old = segments(&disk);
        let replace = |options| replace_log(&disk, Path::new(DIRECTORY), &options, &promised);
        disk.fail_moves_into(Some(&Path::new(DIRECTORY).join("kept")));
        replace(small_options()).unwrap_err();
        assert_rejected_unchanged(&disk);
        disk.fail_moves_into(None);
        let options = LogOptions {
            keeps_purged,
            ..small_options()
        };
        replace(options).unwrap();
        assert_eq!(kept(&disk).starts_with(&old), keeps_purged);
        let (log, report) = open(&disk.lose_power_and_everything_unsynced());
        let one = group(&log, 1);
        assert_eq!((report.entries, one.last()), (0, None));
        assert_eq!(
            (one.vote(), one.forgotten()),
            (promises.vote, promises.last)
        );
    }
}
