//! Tests of reading the log with its verdicts, including purged ranges.

use ringtail_proto::{
    LogIndex,
    Verdict::{Accepted, Duplicate, Late},
    stored::ArchiveChange,
};
use ringtail_raft::EntryBody;

use super::{
    adding_machine::LATE,
    world::{Process, TestEvent, World, add, run},
};
use crate::history::{ArchiveBatchLimits, UnarchivedBatch, log_range::LogRange};

/// The entry index and verdict codes of each slice.
type SliceCodes = Vec<(u64, Vec<u8>)>;

async fn log_range(process: &Process, after: u64) -> Option<LogRange> {
    process.partition.log_range(LogIndex(after)).await.unwrap()
}

/// Reads the verdict codes of the whole log.
async fn codes_from_log(process: &Process) -> SliceCodes {
    let Some(LogRange::Entries { entries, through }) = log_range(process, 0).await else {
        panic!("the log has been purged")
    };
    let applied = process.partition.applied().0.unwrap();
    assert_eq!(through, applied.index, "the whole log is read at once");
    let slices = entries.into_iter().flat_map(|entry| {
        entry
            .codes
            .into_iter()
            .map(move |codes| (entry.index.0, codes))
    });
    slices.collect()
}

async fn unarchived_batch(process: &Process) -> UnarchivedBatch {
    let limits = ArchiveBatchLimits {
        bytes_max: 1 << 20,
        events_max: 1 << 20,
    };
    let unarchived = process.partition.unarchived_batch(limits).await.unwrap();
    unarchived.expect("some entries are checkpointed")
}

/// Returns the verdict codes that the archive would store for the same entries.
async fn codes_for_archive(process: &Process) -> SliceCodes {
    let found = unarchived_batch(process).await;
    let mut slices = Vec::new();
    for entry in found.entries {
        let ringtail_proto::stored::partition_entry::Body::Events(batch) = entry.body else {
            continue;
        };
        for (slice, events) in (0..).zip(&batch.sites) {
            let recorded = found.verdicts.get(&(entry.index, slice));
            let all_accepted = vec![Accepted.code(); events.events.len()];
            slices.push((entry.index.0, recorded.cloned().unwrap_or(all_accepted)));
        }
    }
    slices
}

async fn run_checkpoint(world: &World, process: &Process) {
    world.advance_clock(10);
    process.run_maintenance().await;
}

#[test]
fn log_and_archive_report_the_same_verdicts() {
    run(async {
        let mut world = World::new();
        world.options.is_archive_enabled = true;
        let mut process = world.start().await;
        let mut expected = SliceCodes::new();
        let [duplicate, accepted, late] = [Duplicate, Accepted, Late].map(|verdict| verdict.code());
        for round in 0..4_u64 {
            let fresh = 100 * round;
            for (events, codes) in [
                (
                    vec![add(1, fresh + 1), add(1, fresh + 2)],
                    vec![vec![accepted; 2]],
                ),
                (
                    vec![add(1, fresh + 1), add(1, fresh + 3), add(2, fresh + 4)],
                    vec![vec![duplicate, accepted], vec![accepted]],
                ),
                (
                    vec![TestEvent(2, fresh + 5, 6, LATE), add(1, fresh + 3)],
                    vec![vec![late], vec![duplicate]],
                ),
            ] {
                let entry = world.log.append_events(&events);
                let index = entry.position.index.0;
                expected.extend(codes.into_iter().map(|codes| (index, codes)));
                process.apply(entry).await;
                assert_eq!(
                    codes_from_log(&process).await,
                    expected,
                    "verdicts from memory"
                );
            }
            // The next process finds some of these verdicts in change records and has to recompute the others.
            if round % 2 == 0 {
                run_checkpoint(&world, &process).await;
                assert_eq!(
                    codes_from_log(&process).await,
                    expected,
                    "verdicts from change records"
                );
                assert_eq!(codes_for_archive(&process).await, expected);
            }
            let more = world.log.append_events(&[add(1, 1), add(3, 7 + round)]);
            let index = more.position.index.0;
            expected.extend([(index, vec![duplicate]), (index, vec![accepted])]);
            process.apply(more).await;
            process.kill().await;
            process = world.start().await;
            assert_eq!(
                codes_from_log(&process).await,
                expected,
                "verdicts after a restart"
            );
        }
        run_checkpoint(&world, &process).await;
        assert_eq!(codes_for_archive(&process).await, expected);
        assert_eq!(codes_from_log(&process).await, expected);
    });
}

#[test]
fn up_to_date_reader_needs_no_change_records() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(1, 1)]))
            .await;
        codes_from_log(&process).await;
        for id in 2..5 {
            process
                .apply(world.log.append_events(&[add(1, id), add(1, 1)]))
                .await;
            let applied = process.partition.applied().0.unwrap().index;
            let known = process
                .partition
                .recent_verdicts
                .lock()
                .range(applied, applied);
            assert!(known.is_complete);
            assert_eq!(
                known.replies[&applied][..],
                [Accepted.code(), Duplicate.code()]
            );
        }
    });
}

#[test]
fn reader_misses_nothing_if_only_entries_without_site_data_were_purged() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        for _ in 0..3 {
            process.apply(world.log.append(EntryBody::Blank)).await;
        }
        run_checkpoint(&world, &process).await;
        process.apply(world.log.append(EntryBody::Blank)).await;
        let mut process = process;
        for _ in 0..2 {
            let nothing = LogRange::Entries {
                entries: Vec::new(),
                through: LogIndex(5),
            };
            for (after, expect) in [
                (0, LogRange::Purged(LogIndex(5))),
                (1, LogRange::Purged(LogIndex(5))),
                (2, nothing.clone()),
                (4, nothing),
            ] {
                assert_eq!(log_range(&process, after).await, Some(expect), "{after}");
            }
            process.kill().await;
            world.memory.crash(0);
            process = world.start().await;
        }
    });
}

#[test]
fn entries_purged_before_the_archive_started_are_reported_as_purged() {
    run(async {
        let mut world = World::new();
        let process = world.start().await;
        for id in 1..4 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        run_checkpoint(&world, &process).await;
        process.kill().await;
        world.options.is_archive_enabled = true;
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 4)])).await;
        run_checkpoint(&world, &process).await;
        let purged = Some(LogRange::Purged(LogIndex(3)));
        for after in [0, 1, 2] {
            assert_eq!(log_range(&process, after).await, purged, "{after}");
        }
        let found = unarchived_batch(&process).await;
        let change = ArchiveChange {
            seal: Some(found.range),
            ..ArchiveChange::default()
        };
        let change = world.log.append_change(change);
        assert_eq!(process.apply(change).await, [Accepted]);
        for after in [0, 1, 2] {
            assert_eq!(log_range(&process, after).await, purged, "{after}");
        }
        assert_eq!(log_range(&process, 3).await, Some(LogRange::Archived));
    });
}
