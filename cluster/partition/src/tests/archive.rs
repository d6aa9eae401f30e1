//! Tests of log retention for the archive and of the archive manifest.

use std::{ops::ControlFlow, sync::atomic::Ordering};

use bytes::Bytes;
use ringtail_checkpoint::GroupKey;
use ringtail_proto::{
    Generation, LogIndex, SiteGeneration, SiteId, SiteRow,
    Verdict::{Accepted, Duplicate, Late},
    stored::{
        ArchiveChange, ArchiveObject, GenerationBegin, Seal, generation_command::Change,
        partition_entry::Body as PartitionEntryBody,
    },
};
use ringtail_raft::EntryBody;

use super::{
    adding_machine::LATE,
    snapshots::{joiner, transfer},
    world::{Process, TestEvent, World, add, run},
};
use crate::history::{ArchiveBatchLimits, UnarchivedBatch, generation_build::GenerationBuild};

const LIMITS: ArchiveBatchLimits = ArchiveBatchLimits {
    bytes_max: 1 << 20,
    events_max: 1 << 20,
};

fn world_with_archive() -> World {
    let mut world = World::new();
    world.options.is_archive_enabled = true;
    world
}

async fn unarchived(process: &Process) -> Option<UnarchivedBatch> {
    process.partition.unarchived_batch(LIMITS).await.unwrap()
}

/// Returns the change that the archiver would propose for a batch.
fn archive_change(unarchived: &UnarchivedBatch) -> ArchiveChange {
    let path = format!("{}-{}", unarchived.entries[0].index, unarchived.range.index);
    ArchiveChange {
        seal: Some(unarchived.range.clone()),
        added: vec![ArchiveObject {
            path: Bytes::from(path),
            ..ArchiveObject::default()
        }],
        ..ArchiveChange::default()
    }
}

fn durable_index(world: &World) -> u64 {
    world.log.durable_index.load(Ordering::Relaxed)
}

async fn run_checkpoint(world: &World, process: &Process) {
    world.advance_clock(10);
    process.run_maintenance().await;
}

#[test]
fn log_is_retained_until_it_is_archived() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process.apply(world.log.append(EntryBody::Blank)).await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.apply(world.log.append_events(&[add(2, 2)])).await;
        run_checkpoint(&world, &process).await;
        assert_eq!(durable_index(&world), 1, "the blank entry has no site data");
        let found = unarchived(&process).await.unwrap();
        assert_eq!(found.range.index, 3);
        process.apply(world.log.append_events(&[add(1, 3)])).await;
        let change = world.log.append_change(archive_change(&found));
        assert_eq!(process.apply(change).await, [Accepted]);
        run_checkpoint(&world, &process).await;
        assert_eq!(durable_index(&world), 3, "entry 4 is not archived");
        process.kill().await;
        world.memory.crash(0);
        let process = world.start().await;
        let found = unarchived(&process).await;
        assert_eq!(found.map(|found| found.range.after_index), Some(3));
    });
}

#[test]
fn entries_without_site_data_need_no_archiving() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        run_checkpoint(&world, &process).await;
        let found = unarchived(&process).await.unwrap();
        let change = world.log.append_change(archive_change(&found));
        process.apply(change).await;
        process.apply(world.log.append(EntryBody::Blank)).await;
        run_checkpoint(&world, &process).await;
        assert_eq!(
            durable_index(&world),
            3,
            "the archive entry itself and the blank entry"
        );
        assert_eq!(unarchived(&process).await, None);
    });
}

#[test]
fn archiving_the_same_entries_twice_has_no_effect() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        run_checkpoint(&world, &process).await;
        let found = unarchived(&process).await.unwrap();
        let first = world.log.append_change(archive_change(&found));
        let second = world.log.append_change(archive_change(&found));
        assert_eq!(process.apply(first).await, [Accepted]);
        assert_eq!(process.apply(second).await, [Duplicate]);
    });
}

#[test]
fn archive_change_from_another_term_has_no_effect() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        run_checkpoint(&world, &process).await;
        let found = unarchived(&process).await.unwrap();
        // The term is 1 up to entry 6.
        while process.partition.applied().0.unwrap().index < LogIndex(6) {
            process.apply(world.log.append(EntryBody::Blank)).await;
        }
        let late = ArchiveChange {
            term: 1,
            ..archive_change(&found)
        };
        let entry = ringtail_proto::stored::PartitionEntry {
            stamp_ms: 0,
            body: Some(PartitionEntryBody::Archive(late)),
        };
        let entry = world.log.append(EntryBody::Command(entry.to_log()));
        assert_eq!(process.apply(entry).await, [Duplicate]);
        let now = world.log.append_change(archive_change(&found));
        assert_eq!(process.apply(now).await, [Accepted]);
    });
}

#[test]
fn verdicts_survive_a_restart() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(2, 2)]))
            .await;
        let events = [add(1, 1), add(1, 5), TestEvent(2, 6, 6, LATE)];
        let given = process.apply(world.log.append_events(&events)).await;
        assert_eq!(given, [Duplicate, Accepted, Late]);
        run_checkpoint(&world, &process).await;
        process.apply(world.log.append_events(&[add(1, 5)])).await;
        process.kill().await;
        let process = world.start().await;
        run_checkpoint(&world, &process).await;
        let found = unarchived(&process).await.unwrap();
        let verdicts: Vec<_> = found
            .verdicts
            .into_iter()
            .map(|((index, slice), codes)| (index.0, slice, codes))
            .collect();
        let [duplicate, accepted, late] = [Duplicate, Accepted, Late].map(|verdict| verdict.code());
        assert_eq!(
            verdicts,
            [
                (2, 0, vec![duplicate, accepted]),
                (2, 1, vec![late]),
                (3, 0, vec![duplicate]),
            ]
        );
        assert_eq!(found.entries.len(), 3);
    });
}

#[test]
fn verdicts_of_an_ended_generation_are_archived() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        let begin = Change::Begin(GenerationBegin {
            generation: 1,
            rules: Bytes::new(),
        });
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.apply(world.log.append_generation(1, begin)).await;
        let second = SiteGeneration {
            site: SiteId(1),
            generation: Generation(1),
        };
        let build = GenerationBuild::begin(process.partition.clone(), second).await;
        build.unwrap().finish(LogIndex(0)).await.unwrap();
        process
            .apply(world.log.append_events(&[add(1, 1), add(1, 3)]))
            .await;
        let end = world.log.append_generation(1, Change::End(0));
        assert_eq!(process.apply(end).await, [Accepted]);
        process.apply(world.log.append_events(&[add(1, 3)])).await;
        // No verdict from before or after the end of the generation has been checkpointed yet.
        process.kill().await;
        let process = world.start().await;
        run_checkpoint(&world, &process).await;
        let found = unarchived(&process).await.unwrap();
        let [duplicate, accepted] = [Duplicate, Accepted].map(|verdict| verdict.code());
        let verdicts: Vec<_> = found
            .verdicts
            .clone()
            .into_iter()
            .map(|((index, slice), codes)| (index.0, slice, codes))
            .collect();
        assert_eq!(
            verdicts,
            [(3, 0, vec![duplicate, accepted]), (5, 0, vec![duplicate])]
        );
        // Once the verdicts are archived, all rows of the ended generation are removed.
        process
            .apply(world.log.append_change(archive_change(&found)))
            .await;
        run_checkpoint(&world, &process).await;
        run_checkpoint(&world, &process).await;
        let initial = SiteGeneration::first(SiteId(1));
        let rows = process.partition.rows().snapshot();
        let (first, last) = (
            GroupKey::Site(initial, SiteRow::Site),
            GroupKey::Site(initial, SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX)),
        );
        let mut left = Vec::new();
        rows.range(&first, &last, &mut |key, _| {
            if matches!(key, GroupKey::Site(site, _) if site == initial) {
                left.push(key);
            }
            ControlFlow::Continue(())
        })
        .unwrap();
        assert_eq!(left, []);
    });
}

#[test]
fn archived_entries_are_not_archived_again_after_replay() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        for id in 1..=3 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        // Another replica is the leader and has checkpointed further.
        let change = ArchiveChange {
            seal: Some(Seal {
                index: 2,
                term: 1,
                node: 1,
                ..Seal::default()
            }),
            ..ArchiveChange::default()
        };
        let archived = process.apply(world.log.append_change(change)).await;
        assert_eq!(archived, [Accepted]);
        let report = process.run_maintenance().await;
        assert!(
            !report.has_advanced_durable_index,
            "the site is dirty since entry 1"
        );
        process.kill().await;
        let process = world.start().await;
        run_checkpoint(&world, &process).await;
        let found = unarchived(&process).await.unwrap();
        let indexes: Vec<u64> = found.entries.iter().map(|entry| entry.index.0).collect();
        assert_eq!((found.range.after_index, indexes), (2, vec![3]));
    });
}

#[test]
fn archive_batch_ends_at_the_last_checkpointed_entry() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        assert_eq!(
            unarchived(&process).await,
            None,
            "the entry is not checkpointed yet"
        );
        run_checkpoint(&world, &process).await;
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        let found = unarchived(&process).await.unwrap();
        assert_eq!(found.range.index, 1);
    });
}

#[test]
fn replica_with_purged_unarchived_entries_does_not_archive_across_the_gap() {
    run(async {
        let mut world = World::new();
        let process = world.start().await;
        for id in 1..=3 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        run_checkpoint(&world, &process).await;
        assert_eq!(durable_index(&world), 3);
        // Another replica with archiving enabled archived entry 1 and then lost leadership.
        let change = ArchiveChange {
            seal: Some(Seal {
                index: 1,
                term: 1,
                node: 1,
                ..Seal::default()
            }),
            ..ArchiveChange::default()
        };
        process.apply(world.log.append_change(change)).await;
        process.run_maintenance().await;
        process.kill().await;
        world.options.is_archive_enabled = true;
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 4)])).await;
        run_checkpoint(&world, &process).await;
        let error = process
            .partition
            .unarchived_batch(LIMITS)
            .await
            .unwrap_err();
        assert!(error.to_string().contains("entries 2..=3"), "{error}");
    });
}

#[test]
fn archive_batch_is_bounded_and_has_at_least_one_entry() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        for id in 1..=4 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        run_checkpoint(&world, &process).await;
        let all = unarchived(&process).await.unwrap();
        assert_eq!(all.entries.len(), 4);
        for (bytes_max, events_max, expect) in [(1, 99, 1), (99_999, 1, 1), (99_999, 3, 3)] {
            let limits = ArchiveBatchLimits {
                bytes_max,
                events_max,
            };
            let some = process
                .partition
                .unarchived_batch(limits)
                .await
                .unwrap()
                .unwrap();
            assert_eq!(some.entries.len(), expect, "{limits:?}");
            assert_eq!(some.range.index, expect as u64);
        }
    });
}

#[test]
fn change_records_are_removed_once_archived() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(1, 1)]))
            .await;
        world.advance_clock(10);
        let report = process.run_maintenance().await;
        assert_eq!(report.removed_change_records, 0);
        let found = unarchived(&process).await.unwrap();
        assert_eq!(found.verdicts.len(), 1);
        let change = world.log.append_change(archive_change(&found));
        process.apply(change).await;
        let forgotten = process.run_maintenance().await.removed_change_records;
        assert_eq!(forgotten, 1);
    });
}

#[test]
fn joining_replica_receives_the_manifest_and_the_unarchived_log() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        run_checkpoint(&world, &process).await;
        let found = unarchived(&process).await.unwrap();
        let change = world.log.append_change(archive_change(&found));
        process.apply(change).await;
        process
            .apply(world.log.append_events(&[add(1, 2), add(1, 1)]))
            .await;
        run_checkpoint(&world, &process).await;
        let other = joiner(&world);
        other.log.copy(&world.log);
        let joiner = other.start_unapplied().await;
        assert_eq!(transfer(&process, &joiner).await, 2);
        for entry in world.log.after(2) {
            joiner.apply(entry).await;
        }
        let theirs = unarchived(&process).await.unwrap();
        assert_eq!(theirs.range.after_index, 1);
        assert_eq!(unarchived(&joiner).await, Some(theirs));
        assert_eq!(joiner.hash(1).await, process.hash(1).await);
    });
}

#[test]
fn restart_loads_no_site_for_entries_that_only_the_archive_needs() {
    run(async {
        let world = world_with_archive();
        let process = world.start().await;
        for id in 1..=300 {
            process.apply(world.log.append_events(&[add(id, id)])).await;
        }
        process
            .apply(world.log.append_events(&[add(1, 1_000)]))
            .await;
        run_checkpoint(&world, &process).await;
        process
            .apply(world.log.append_events(&[add(1, 1_001)]))
            .await;
        process.kill().await;

        let process = world.start().await;
        assert_eq!(process.machine.loads.load(Ordering::Relaxed), 1);
        assert_eq!(
            (process.sum(1).await.count, process.sum(300).await.count),
            (3, 1)
        );
        assert!(durable_index(&world) < 10);
    });
}
