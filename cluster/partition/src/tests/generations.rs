//! Tests of building, activating and removing generations of a site.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use ringtail_proto::{
    DropReason, Generation, LogIndex, SiteGeneration, SiteId,
    Verdict::{Accepted, Dropped, Duplicate},
    stored::{GenerationBegin, generation_command::Change},
};
use ringtail_raft::EntryBody;

use super::{
    adding_machine::PANIC,
    snapshots::{joiner, transfer},
    world::{Process, TestEvent, World, add, run},
};
use crate::{error::PartitionError, history::generation_build::GenerationBuild};

const SITE: u64 = 1;
const SECOND: SiteGeneration = SiteGeneration {
    site: SiteId(SITE),
    generation: Generation(1),
};

fn begin(generation: u32) -> Change {
    Change::Begin(GenerationBegin {
        generation,
        rules: Bytes::new(),
    })
}

/// Starts the build of the second generation.
async fn begin_build(process: &Process) -> Result<GenerationBuild, PartitionError> {
    GenerationBuild::begin(process.partition.clone(), SECOND).await
}

async fn build(process: &Process) -> Result<(), PartitionError> {
    let build = begin_build(process).await?;
    let from = build.applied();
    build.finish(from).await
}

fn active_numbers(process: &Process) -> Vec<u32> {
    let active_generations = process.partition.active_generations();
    active_generations
        .for_site(SiteId(SITE))
        .map(|site| site.generation.0)
        .collect()
}

#[test]
fn built_generation_receives_live_entries() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1), add(2, 2)]))
            .await;
        let verdicts = process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        assert_eq!(verdicts, [Accepted]);
        process
            .apply(world.log.append_events(&[add(SITE, 4)]))
            .await;
        assert_eq!(active_numbers(&process), [0], "it is not built yet");
        build(&process).await.unwrap();
        assert_eq!(active_numbers(&process), [0, 1]);
        let given = process
            .apply(world.log.append_events(&[add(SITE, 8), add(SITE, 8)]))
            .await;
        assert_eq!(given, [Accepted, Duplicate], "one verdict for each event");
        assert_eq!(process.hash_of(SECOND).await, process.hash(SITE).await);
        world.advance_clock(10);
        process.run_maintenance().await;
        process.kill().await;
        world.memory.crash(0);
        let process = world.start().await;
        assert_eq!(active_numbers(&process), [0, 1]);
        assert_eq!(process.hash_of(SECOND).await, process.hash(SITE).await);
    });
}

#[test]
fn interrupted_build_resumes_from_its_checkpoint() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for id in 1..=3 {
            process
                .apply(world.log.append_events(&[add(SITE, id)]))
                .await;
        }
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        let half = begin_build(&process).await;
        half.unwrap()
            .replay_and_checkpoint(LogIndex(1), LogIndex(2))
            .await
            .unwrap();
        process.kill().await;
        let process = world.start().await;
        assert_eq!(active_numbers(&process), [0]);
        let resumed = begin_build(&process).await.unwrap();
        assert_eq!(resumed.applied(), LogIndex(2));
        resumed.finish(LogIndex(2)).await.unwrap();
        assert_eq!(process.hash_of(SECOND).await, process.hash(SITE).await);
    });
}

#[test]
fn build_skips_poisoned_entries() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let poisoned = [add(SITE, 1), TestEvent(SITE, 2, 2, PANIC)];
        process
            .apply(world.log.append_events(&[add(SITE, 7)]))
            .await;
        process.apply(world.log.append_events(&poisoned)).await;
        process
            .apply(world.log.append_events(&[add(SITE, 9)]))
            .await;
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        build(&process).await.unwrap();
        assert_eq!(process.hash_of(SECOND).await, process.hash(SITE).await);
    });
}

#[test]
fn ended_generation_is_removed_and_its_number_is_not_reused() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1)]))
            .await;
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        build(&process).await.unwrap();
        world.advance_clock(10);
        process.run_maintenance().await;
        let ended = process
            .apply(world.log.append_generation(SITE, Change::End(0)))
            .await;
        assert_eq!(ended, [Accepted]);
        let verdicts = process
            .apply(world.log.append_events(&[add(SITE, 1), add(SITE, 2)]))
            .await;
        assert_eq!(
            verdicts,
            [Duplicate, Accepted],
            "the new generation is now the primary"
        );
        world.advance_clock(10);
        let report = process.run_maintenance().await;
        assert!(report.removed_rows > 0);
        assert_eq!(process.run_maintenance().await.removed_rows, 0);
        for (change, expected) in [(begin(1), Duplicate), (begin(2), Accepted)] {
            let entry = world.log.append_generation(SITE, change);
            assert_eq!(process.apply(entry).await, [expected]);
        }
        let rejected = process
            .partition
            .check_active(SiteGeneration::first(SiteId(SITE)));
        assert!(matches!(rejected, Err(PartitionError::NotBuilt(_))));
        process.kill().await;
        let process = world.start().await;
        assert_eq!(active_numbers(&process), [1]);
    });
}

#[test]
fn build_resumes_at_the_start_of_the_log_and_skips_a_poisoned_entry_there() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1)]))
            .await;
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        let mut build = begin_build(&process).await.unwrap();
        build
            .replay_and_checkpoint(LogIndex(1), LogIndex(1))
            .await
            .unwrap();
        world.advance_clock(10);
        process.run_maintenance().await;
        let poisoned = [TestEvent(SITE, 2, 2, PANIC)];
        process.apply(world.log.append_events(&poisoned)).await;
        process
            .apply(world.log.append_events(&[add(SITE, 9)]))
            .await;
        build.finish(LogIndex(2)).await.unwrap();
        assert_eq!(process.hash_of(SECOND).await, process.hash(SITE).await);
    });
}

#[test]
fn build_finishes_if_only_entries_without_site_data_were_purged() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for id in [1, 2] {
            process
                .apply(world.log.append_events(&[add(SITE, id)]))
                .await;
        }
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        let mut build = begin_build(&process).await.unwrap();
        build
            .replay_and_checkpoint(LogIndex(1), LogIndex(3))
            .await
            .unwrap();
        for _ in 0..3 {
            process.apply(world.log.append(EntryBody::Blank)).await;
        }
        world.advance_clock(10);
        process.run_maintenance().await;
        assert_eq!(world.log.durable_index.load(Ordering::Relaxed), 6);
        build.finish(LogIndex(3)).await.unwrap();
        assert_eq!(process.hash_of(SECOND).await, process.hash(SITE).await);
        // Purged entries that contain site data are never skipped.
        process
            .apply(world.log.append_generation(SITE, begin(2)))
            .await;
        process
            .apply(world.log.append_events(&[add(SITE, 3)]))
            .await;
        world.advance_clock(10);
        process.run_maintenance().await;
        let third = SiteGeneration {
            generation: Generation(2),
            ..SECOND
        };
        let build = GenerationBuild::begin(process.partition.clone(), third).await;
        let rejected = build.unwrap().finish(LogIndex(7)).await;
        assert!(
            matches!(rejected, Err(PartitionError::Log { .. })),
            "{rejected:?}"
        );
    });
}

#[test]
fn build_of_an_ended_generation_leaves_no_rows() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1), add(SITE, 2)]))
            .await;
        let unknown = begin_build(&process).await;
        assert!(matches!(unknown, Err(PartitionError::NotBuilt(_))));
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        let mut build = begin_build(&process).await.unwrap();
        build
            .replay_and_checkpoint(LogIndex(1), LogIndex(1))
            .await
            .unwrap();
        process
            .apply(world.log.append_generation(SITE, Change::End(1)))
            .await;
        world.advance_clock(10);
        assert!(process.run_maintenance().await.removed_rows > 0);
        let rejected = build.finish(LogIndex(1)).await;
        assert!(matches!(rejected, Err(PartitionError::NotBuilt(_))));
        assert_eq!(process.run_maintenance().await.removed_rows, 0);
        assert_eq!(active_numbers(&process), [0]);
    });
}

#[test]
fn finished_build_is_durable_before_it_becomes_active() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1)]))
            .await;
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        build(&process).await.unwrap();
        process.kill().await;
        world.memory.crash(0);
        let process = world.start().await;
        assert_eq!(active_numbers(&process), [0, 1]);
    });
}

#[test]
fn ended_generation_stays_active_until_its_successor_is_built_locally() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1)]))
            .await;
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        process
            .apply(world.log.append_generation(SITE, Change::End(0)))
            .await;
        let again = world.log.append_events(&[add(SITE, 1), add(SITE, 4)]);
        assert_eq!(process.apply(again).await, [Duplicate, Accepted]);
        assert_eq!(process.run_maintenance().await.removed_rows, 0);
        assert_eq!(active_numbers(&process), [0]);
        build(&process).await.unwrap();
        assert_eq!(active_numbers(&process), [1]);
        let verdicts = process
            .apply(world.log.append_events(&[add(SITE, 4)]))
            .await;
        assert_eq!(verdicts, [Duplicate]);
        world.advance_clock(10);
        assert!(process.run_maintenance().await.removed_rows > 0);
    });
}

#[test]
fn snapshot_includes_built_generations() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1)]))
            .await;
        process
            .apply(world.log.append_generation(SITE, begin(1)))
            .await;
        build(&process).await.unwrap();
        world.advance_clock(10);
        process.run_maintenance().await;
        let other = joiner(&world);
        other.log.copy(&world.log);
        let joiner = other.start_unapplied().await;
        transfer(&process, &joiner).await;
        assert_eq!(active_numbers(&joiner), [0, 1]);
        assert_eq!(joiner.hash_of(SECOND).await, process.hash_of(SECOND).await);
    });
}

#[test]
fn deleted_site_is_removed_and_drops_events_while_other_sites_continue() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(SITE, 1), add(2, 2)]))
            .await;
        world.advance_clock(10);
        process.run_maintenance().await;
        process
            .apply(world.log.append_events(&[add(SITE, 4), add(2, 8)]))
            .await;
        let delete = || Change::DeleteSite(true);
        for expected in [Accepted, Duplicate] {
            let entry = world.log.append_generation(SITE, delete());
            assert_eq!(process.apply(entry).await, [expected]);
        }
        let erased = Dropped(DropReason::Erased);
        for round in 0..2_u64 {
            let late = [add(SITE, 16 + round), add(2, 32 + round)];
            let verdicts = process.apply(world.log.append_events(&late)).await;
            assert_eq!(verdicts, [erased, Accepted], "round {round}");
            assert!(active_numbers(&process).is_empty());
            world.advance_clock(10);
            let report = process.run_maintenance().await;
            assert_eq!(report.removed_rows > 0, round == 0);
        }
        let entry = world.log.append_generation(SITE, begin(1));
        assert_eq!(process.apply(entry).await, [Duplicate]);
        let has_removed = || {
            let progress = process.partition.progress.lock();
            progress.has_removed_ended(SiteId(SITE))
        };
        assert!(has_removed());
        process.kill().await;
        let process = world.start().await;
        assert!(active_numbers(&process).is_empty());
        assert_eq!(process.sum(2).await.sum, 2 + 8 + 32 + 33);
    });
}
