//! Tests of poisoned entries and lost in-memory state.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::FutureExt as _;
use ringtail_checkpoint::StoreError;
use ringtail_proto::Verdict::{Accepted, Duplicate};
use ringtail_raft::{EntryBody, Machine as _};

use super::{
    adding_machine::{PANIC, POISONED, REJECT},
    world::{TestEvent, World, add, run},
};

#[test]
fn poisoned_entry_is_skipped_only_for_its_site() {
    for action in [PANIC, REJECT] {
        run(async {
            let world = World::new();
            let process = world.start().await;
            process.apply(world.log.append_events(&[add(1, 1)])).await;
            process
                .apply(world.log.append_events(&[add(1, 2), add(2, 2)]))
                .await;
            // The failure occurs halfway through the site's slice, and another slice of the site follows.
            let events = [add(1, 3), TestEvent(1, 4, 4, action), add(2, 5), add(1, 6)];
            let verdicts = process.apply(world.log.append_events(&events)).await;
            assert_eq!(verdicts, [POISONED, POISONED, Accepted, POISONED]);
            let verdicts = process
                .apply(world.log.append_events(&[add(1, 3), add(1, 2)]))
                .await;
            assert_eq!(verdicts, [Accepted, Duplicate]);
            let sum = process.sum(1).await;
            assert_eq!((sum.sum, sum.count, sum.poisoned), (6, 3, 1));
            assert_eq!(process.sum(2).await.sum, 7);
            assert_eq!(world.log.reads.load(Ordering::Relaxed), 1);
        });
    }
}

#[test]
fn rebuild_reads_the_log_in_bounded_batches() {
    run(async {
        let mut world = World::new();
        world.options.rebuild_bytes_max = 1;
        let process = world.start().await;
        for id in 1..=6 {
            process
                .apply(world.log.append_events(&[add(1, id), add(2, id)]))
                .await;
        }
        let events = [TestEvent(1, 7, 7, PANIC)];
        process.apply(world.log.append_events(&events)).await;
        assert_eq!(process.sum(1).await.sum, 21);
        let reads = world.log.reads.load(Ordering::Relaxed);
        assert_eq!(reads, 6, "each entry exceeds the limit");
    });
}

#[test]
fn replay_skips_previously_poisoned_entries() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for id in 1..=9 {
            let action = if id % 3 == 0 { PANIC } else { 0 };
            process
                .apply(world.log.append_events(&[TestEvent(1, id, id, action)]))
                .await;
        }
        let before = (process.sum(1).await, process.hash(1).await);
        assert_eq!((before.0.sum, before.0.poisoned), (27, 3));
        process.kill().await;
        let process = world.start().await;
        assert_eq!((process.sum(1).await, process.hash(1).await), before);
    });
}

#[test]
fn a_clean_site_is_rebuilt_without_the_log() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        world.advance_clock(20);
        assert_eq!(process.run_maintenance().await.checkpoints, 1);
        process
            .apply(world.log.append_events(&[TestEvent(1, 2, 2, PANIC)]))
            .await;
        assert_eq!(process.sum(1).await.sum, 1);
        assert_eq!(world.log.reads.load(Ordering::Relaxed), 0);
    });
}

#[test]
fn a_dead_actor_is_replaced_and_catches_up() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for id in 1..=5 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        process.machine.kills_actor.store(true, Ordering::Relaxed);
        let verdicts = process
            .apply(world.log.append_events(&[add(1, 6), add(1, 1)]))
            .await;
        assert_eq!(verdicts, [Accepted, Duplicate]);
        assert_eq!(process.sum(1).await.sum, 21);
        assert_eq!(world.log.reads.load(Ordering::Relaxed), 1);
    });
}

#[test]
fn a_checkpoint_that_fails_half_way_loses_nothing() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(2, 1)]))
            .await;
        process
            .machine
            .panics_at_checkpoint
            .store(true, Ordering::Relaxed);
        world.advance_clock(20);
        let report = process.run_maintenance().await;
        assert_eq!((report.checkpoints, report.checkpoint_failures), (1, 1));
        assert!(
            !report.has_advanced_durable_index,
            "one site is still dirty at the first entry"
        );
        let verdicts = process
            .apply(world.log.append_events(&[add(1, 1), add(1, 2)]))
            .await;
        assert_eq!(verdicts, [Duplicate, Accepted]);
        assert_eq!(process.run_maintenance().await.checkpoints, 0, "too early");
        world.advance_clock(2_000);
        let report = process.run_maintenance().await;
        assert_eq!(
            (report.checkpoints, report.has_advanced_durable_index),
            (1, true)
        );
        assert_eq!(process.sum(1).await.sum, 3);
    });
}

#[test]
fn full_disk_keeps_states_in_memory_until_space_is_free() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        world.memory.fail_with(Some(StoreError::Full {
            free_bytes: 0,
            reserve_bytes: 1,
        }));
        world.advance_clock(20);
        let report = process.run_maintenance().await;
        assert_eq!(
            (
                report.checkpoint_failures,
                report.has_advanced_durable_index
            ),
            (1, false)
        );
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        assert_eq!(process.sum(1).await.sum, 3);
        world.memory.fail_with(None);
        let report = process.run_maintenance().await;
        assert_eq!(
            (report.checkpoints, report.has_advanced_durable_index),
            (1, true)
        );
        assert_eq!(
            process.machine.loads.load(Ordering::Relaxed),
            1,
            "never reloaded"
        );
    });
}

#[test]
fn failed_persist_does_not_advance_the_durable_index() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        world.advance_clock(20);
        process
            .partition
            .checkpoint_site(ringtail_proto::SiteGeneration::first(
                ringtail_proto::SiteId(1),
            ))
            .await
            .unwrap();
        let cause = "disk".to_owned();
        world.memory.fail_with(Some(StoreError::Poisoned { cause }));
        assert!(process.node.failure.wait().now_or_never().is_none());
        process.maintenance.run_once(false).await.unwrap_err();
        let cause = "disk".to_owned();
        assert_eq!(
            process.node.failure.wait().await,
            StoreError::Poisoned { cause }.to_string()
        );
        assert_eq!(world.log.durable_index.load(Ordering::Relaxed), 0);
        assert_eq!(process.partition.durable_index(), None);
        process.kill().await;
        world.memory.crash(0);
        let process = world.start().await;
        assert_eq!(process.sum(1).await.sum, 1);
    });
}

#[test]
fn broken_entries_are_skipped_and_newer_ones_stop_the_partition() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for bytes in [&b""[..], b"\x01\xff\xff\xff", b"\x01"] {
            let entry = world
                .log
                .append(EntryBody::Command(Bytes::from_static(bytes)));
            assert_eq!(process.apply(entry).await, []);
        }
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        assert_eq!(process.sum(1).await.sum, 1);
        let newer = world
            .log
            .append(EntryBody::Command(Bytes::from_static(b"\x63")));
        let error = process.raft.apply(vec![newer]).await.unwrap_err();
        assert!(error.to_string().contains("version 99"), "{error}");
        let failure = process.node.failure.wait().await;
        assert!(
            failure.starts_with("partition 1 ") && failure.ends_with(&error.to_string()),
            "{failure}"
        );
        let next = world.log.append_events(&[add(1, 2)]);
        process.raft.apply(vec![next]).await.unwrap_err();
        assert_eq!(
            process.sum(1).await.sum,
            1,
            "nothing is applied after a gap"
        );
    });
}

#[test]
fn command_reply_has_one_code() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let verdicts = process.apply(world.log.append_command(1)).await;
        assert_eq!(verdicts, [Accepted]);
        assert_eq!(process.sum(1).await.commands, 1);
    });
}

#[test]
fn transient_read_failure_delays_the_partition_without_stopping_it() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let machine = &process.machine;
        machine.failing_loads.store(3, Ordering::Relaxed);
        let verdicts = process
            .apply(world.log.append_events(&[add(1, 1), add(2, 1)]))
            .await;
        assert_eq!(verdicts, [Accepted, Accepted]);
        // The replacement actor needs the rows and the log, and both fail at first.
        machine.kills_actor.store(true, Ordering::Relaxed);
        machine.failing_loads.store(2, Ordering::Relaxed);
        world.log.failing_reads.store(2, Ordering::Relaxed);
        let verdicts = process
            .apply(world.log.append_events(&[add(1, 1), add(1, 2)]))
            .await;
        assert_eq!(verdicts, [Duplicate, Accepted]);
        assert_eq!(process.sum(1).await.sum, 3);
        assert_eq!(process.partition.failure(), None);
    });
}

#[test]
fn persistent_read_failure_stops_the_partition() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .machine
            .failing_loads
            .store(u64::MAX, Ordering::Relaxed);
        let entry = world.log.append_events(&[add(1, 1)]);
        process.raft.apply(vec![entry]).await.unwrap_err();
        assert_eq!(process.machine.loads.load(Ordering::Relaxed), 11);
        assert_eq!(
            process.partition.now_ms(),
            50 + 100 + 200 + 400 + 800 + 5_000
        );
    });
}

#[test]
fn site_that_panics_while_it_loads_loses_nothing_and_does_not_stop_its_partition() {
    for restarts in [false, true] {
        run(async {
            let world = World::new();
            let mut process = world.start().await;
            process.machine.panicking_site.store(1, Ordering::Relaxed);
            for id in [1, 2, 2] {
                process
                    .apply(world.log.append_events(&[add(1, id), add(2, id)]))
                    .await;
            }
            assert_eq!(process.sum(2).await.sum, 3);
            assert_eq!(process.machine.loads.load(Ordering::Relaxed), 2);
            world.advance_clock(10_000);
            let report = process.run_maintenance().await;
            assert_eq!((report.checkpoints, report.checkpoint_failures), (1, 1));
            assert_eq!(process.partition.failure(), None);
            assert_eq!(world.log.durable_index.load(Ordering::Relaxed), 0);

            process.machine.panicking_site.store(0, Ordering::Relaxed);
            if restarts {
                process.kill().await;
                process = world.start().await;
            }
            assert_eq!(process.sum(1).await.sum, 3);
            let verdicts = process
                .apply(world.log.append_events(&[add(1, 2), add(1, 3)]))
                .await;
            assert_eq!(verdicts, [Duplicate, Accepted]);
        });
    }
}

#[test]
fn entries_of_a_site_with_a_damaged_row_wait_in_the_log() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.machine.finds_damage.store(true, Ordering::Relaxed);
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        assert_eq!(process.partition.failure(), None);
        world.advance_clock(60_000);
        let verdicts = process
            .apply(world.log.append_events(&[add(1, 1), add(1, 2)]))
            .await;
        assert_eq!(verdicts, [Duplicate, Accepted]);
        assert_eq!(process.sum(1).await.sum, 3);
    });
}

#[test]
fn failing_checkpoint_is_retried_with_backoff() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        let failing = || process.partition.sites.statuses()[0].1.failures;
        for second in 1..=1_000 {
            let machine = &process.machine;
            machine.panics_at_checkpoint.store(true, Ordering::Relaxed);
            world.advance_clock(1_000);
            let report = process.run_maintenance().await;
            assert_eq!(report.checkpoints, 0, "second {second}");
        }
        // Attempts happen at seconds 1, 3, 7, 15, ..., 511, and then every 300 seconds.
        assert_eq!(failing(), 10);
        let machine = &process.machine;
        machine.panics_at_checkpoint.store(false, Ordering::Relaxed);
        world.advance_clock(300_000);
        assert_eq!(process.run_maintenance().await.checkpoints, 1);
        assert_eq!(failing(), 0);
    });
}
