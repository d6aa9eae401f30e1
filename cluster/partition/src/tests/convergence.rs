//! Tests that replicas at the same index are identical, however they reached it.

use std::sync::atomic::Ordering;

use proptest::prelude::*;
use ringtail_raft::{LogPosition, Machine as _};

use super::{
    snapshots::{joiner, transfer},
    world::{Process, TestEvent, World, run},
};

/// One step in the lifetime of a replica.
#[derive(Clone, Debug)]
enum Step {
    /// Applies this many entries in one batch.
    Apply(usize),
    /// Time passes, and then a maintenance round runs.
    Maintenance(u64),
    /// The rows are sent to another replica, which then replaces this one. The receiver has applied this many entries
    /// and checkpointed some of them.
    Snapshot(u64),
    /// Power is lost, and this many unsynced writes survive.
    Crash(usize),
}

fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (1..7_usize).prop_map(Step::Apply),
        3 => (0..30_u64).prop_map(Step::Maintenance),
        2 => (0..12_u64).prop_map(Step::Snapshot),
        1 => (0..6_usize).prop_map(Step::Crash),
    ]
}

async fn check_convergence(entries: Vec<Vec<(u64, u64, u32)>>, steps: Vec<Step>) {
    let reference_world = World::new();
    let reference = reference_world.start().await;
    let mut world = joiner(&reference_world);
    for entry in &entries {
        let events: Vec<_> = entry
            .iter()
            .map(|(site, id, action)| TestEvent(*site, *id, *id, *action))
            .collect();
        world.log.append_events(&events);
        reference
            .apply(reference_world.log.append_events(&events))
            .await;
    }
    let last = entries.len() as u64;
    let mut process = world.start_unapplied().await;
    let applied = |process: &Process| {
        let position: Option<LogPosition> = process.partition.applied().0;
        position.map_or(0, |position| position.index.0)
    };
    for step in steps {
        match step {
            Step::Apply(count) => {
                let entries = world.log.after(applied(&process));
                let entries = entries.into_iter().take(count).collect();
                process.raft.apply(entries).await.unwrap();
            }
            Step::Maintenance(ms) => {
                world.advance_clock(ms);
                process.run_maintenance().await;
            }
            Step::Snapshot(lag) if process.partition.is_initialized() => {
                let other = joiner(&reference_world);
                other.log.copy(&reference_world.log);
                let joined = other.start_unapplied().await;
                let durable_index = process.partition.durable_index();
                let upto = durable_index
                    .map_or(0, |durable_index| durable_index.position.index.0)
                    .min(lag);
                for entry in other.log.after(0).into_iter().take(upto as usize) {
                    if entry.position.index.0 == upto.div_ceil(2) {
                        other.advance_clock(20);
                        joined.run_maintenance().await;
                    }
                    joined.raft.apply(vec![entry]).await.unwrap();
                }
                let durable_index = transfer(&process, &joined).await;
                other.log.copy(&world.log);
                other
                    .log
                    .durable_index
                    .store(durable_index, Ordering::Relaxed);
                (world, process) = (other, joined);
            }
            Step::Snapshot(_) => {}
            Step::Crash(kept) => {
                process.kill().await;
                world.memory.crash(kept);
                process = world.start_unapplied().await;
            }
        }
    }
    let remainder = world.log.after(applied(&process));
    process.raft.apply(remainder).await.unwrap();
    assert_eq!(applied(&process), last);
    let (found, expected) = (
        process.partition.site_hashes().await.unwrap(),
        reference.partition.site_hashes().await.unwrap(),
    );
    assert_eq!(found, expected);
    assert_eq!(
        process.partition.applied().1,
        reference.partition.applied().1
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ringtail_testkit::scaled(96)))]

    #[test]
    fn replicas_at_the_same_index_have_equal_hashes(
        entries in proptest::collection::vec(
            proptest::collection::vec((1..=4_u64, 1..60_u64, 0..5_u32), 1..6),
            1..40,
        ),
        steps in proptest::collection::vec(any_step(), 1..30),
    ) {
        run(check_convergence(entries, steps));
    }
}
