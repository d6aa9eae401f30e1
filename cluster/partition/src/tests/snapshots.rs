//! Tests that a replica restored from a snapshot equals one that applied the whole log.

use std::sync::{Arc, atomic::Ordering};

use bytes::Bytes;
use futures::{FutureExt as _, future::join3};
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupStore, StoreError};
use ringtail_proto::{GroupId, HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};
use ringtail_raft::{DurableIndex, EntryBody, Machine as _, SNAPSHOT_PART_BYTES_MAX, SnapshotPart};

use super::{
    adding_machine::{PANIC, REJECT, stored_ids},
    world::{GROUP, Process, TestEvent, World, add, run},
};
use crate::{
    error::{PartitionError, SiteError},
    site::site_actor::Checkpoint,
};

/// Returns the durable index and all parts of a replica's snapshot.
pub(super) async fn snapshot_parts(from: &Process) -> (DurableIndex, Vec<SnapshotPart>) {
    let (durable_index, mut source) = from.raft.snapshot().await.unwrap();
    let mut parts = Vec::new();
    while let Some(part) = source.next().await.unwrap() {
        parts.push(part);
    }
    (durable_index, parts)
}

pub(super) async fn receive(
    to: &Process,
    parts: Vec<SnapshotPart>,
) -> Result<DurableIndex, String> {
    let sink = to.raft.receive_snapshot().await;
    let mut sink = sink.map_err(|error| error.to_string())?;
    for part in parts {
        let put = sink.put(part).await;
        put.map_err(|error| error.to_string())?;
    }
    sink.finish().await.map_err(|error| error.to_string())
}

/// Transfers a snapshot and returns its durable index.
pub(super) async fn transfer(from: &Process, to: &Process) -> u64 {
    let (durable_index, parts) = snapshot_parts(from).await;
    let received = receive(to, parts).await.unwrap();
    assert_eq!(received, durable_index);
    assert_eq!(to.raft.durable_index().await.unwrap(), durable_index);
    durable_index.position.unwrap().index.0
}

/// Returns the world of a separate, empty replica.
pub(super) fn joiner(world: &World) -> World {
    World {
        options: world.options.clone(),
        ..World::new()
    }
}

async fn catch_up(process: &Process, world: &World, from: &World, batch_size: usize) {
    world.log.copy(&from.log);
    let applied = process.partition.applied().0;
    let applied = applied.map_or(0, |position| position.index.0);
    for run in world.log.after(applied).chunks(batch_size) {
        process.raft.apply(run.to_vec()).await.unwrap();
    }
}

pub(super) fn rows_of(group: &dyn GroupStore) -> Vec<(Bytes, Bytes)> {
    group.snapshot().rows_after(None, u64::MAX).unwrap()
}

#[test]
fn sites_ahead_of_the_durable_index_skip_entries_they_include() {
    run(async {
        let mut world = World::new();
        world.options.durable_index_age_ms_max = 50;
        let process = world.start().await;
        for id in 1..=5 {
            let events = [add(1, id), add(2, id), add(3, id)];
            process.apply(world.log.append_events(&events)).await;
        }
        world.advance_clock(60);
        assert!(process.run_maintenance().await.has_advanced_durable_index);
        for id in 10..=15 {
            let events = [
                add(1, id),
                TestEvent(2, id, id, [0, PANIC, REJECT][id as usize % 3]),
            ];
            process.apply(world.log.append_events(&events)).await;
        }
        process.apply(world.log.append_command(3)).await;
        world.advance_clock(20);
        let report = process.run_maintenance().await;
        assert_eq!(
            (report.checkpoints, report.has_advanced_durable_index),
            (3, false)
        );
        process
            .apply(world.log.append_events(&[add(1, 20), add(4, 1)]))
            .await;

        let other = joiner(&world);
        let joined = other.start().await;
        assert!(!joined.partition.is_initialized());
        let durable_index = transfer(&process, &joined).await;
        assert_eq!(durable_index, 5);
        assert!(joined.partition.is_initialized());
        assert_eq!(
            joined.partition.applied().1,
            process.partition.durable_index().unwrap().leader_time
        );
        let ahead = joined.partition.site_hashes().await.unwrap_err();
        assert!(matches!(ahead, PartitionError::Behind { .. }), "{ahead}");
        catch_up(&joined, &other, &world, 3).await;

        let (expected, found) = (
            process.partition.site_hashes().await.unwrap(),
            joined.partition.site_hashes().await.unwrap(),
        );
        assert_eq!(expected.index, LogIndex(13));
        assert_eq!(expected.sites.len(), 4);
        assert_eq!(found, expected);
        assert_eq!(joined.sum(2).await.poisoned, process.sum(2).await.poisoned);
        assert_eq!(joined.partition.applied(), process.partition.applied());
    });
}

#[test]
fn a_received_snapshot_survives_a_crash_and_an_unfinished_one_leaves_nothing() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(2, 2)]))
            .await;
        let (durable_index, parts) = snapshot_parts(&process).await;

        let other = joiner(&world);
        let joined = other.start().await;
        let mut sink = joined.raft.receive_snapshot().await.unwrap();
        sink.put(parts[0].clone()).await.unwrap();
        assert!(joined.partition.received_bytes().unwrap() > 0);
        assert!(!joined.partition.is_initialized());
        drop(sink);
        joined.kill().await;
        other.memory.crash(0);
        let joined = other.start().await;
        assert_eq!(
            joined.raft.durable_index().await.unwrap(),
            DurableIndex::default()
        );
        assert_eq!(rows_of(&*joined.partition.rows()), []);
        assert_eq!(joined.partition.received_bytes(), None);

        receive(&joined, parts).await.unwrap();
        joined.kill().await;
        other.memory.crash(0);
        let joined = other.start().await;
        assert_eq!(joined.raft.durable_index().await.unwrap(), durable_index);
        assert_eq!(joined.hash(1).await, process.hash(1).await);
        assert_eq!(joined.sum(2).await.sum, 2);
    });
}

#[test]
fn snapshot_creates_a_missing_durable_index_and_fails_without_state() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let error = process.raft.snapshot().await.err().unwrap();
        ringtail_testkit::assert_wording("snapshot_without_state", error.to_string());
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.apply(world.log.append_events(&[add(2, 1)])).await;
        assert_eq!(process.partition.durable_index(), None);
        let (durable_index, _) = snapshot_parts(&process).await;
        assert_eq!(durable_index.position.unwrap().index, LogIndex(2));
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        let (again, _) = snapshot_parts(&process).await;
        assert_eq!(again, durable_index, "an existing durable index is reused");
    });
}

#[test]
fn large_values_are_sent_in_bounded_parts_at_a_limited_rate() {
    run(async {
        let mut world = World::new();
        world.options.snapshot_bytes_per_second_max = 1 << 20;
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        let sizes = [
            0,
            1,
            700_000,
            1 << 20,
            (1 << 20) + 1,
            5_000_000,
            400_000,
            400_000,
        ];
        let mut batch = GroupBatch::new();
        for (hour, size) in (0..).zip(sizes) {
            let row = SiteRow::Rows(HourStart(hour));
            let value = Bytes::from(vec![hour as u8 + 1; size]);
            batch.put(
                &GroupKey::Site(SiteGeneration::first(SiteId(1)), row),
                value,
            );
        }
        process.partition.rows().commit(batch).unwrap();
        let before_ms = world.clock.0.load(Ordering::Relaxed);
        let (_, parts) = snapshot_parts(&process).await;
        let took_ms = world.clock.0.load(Ordering::Relaxed) - before_ms;
        assert!((7_000..10_000).contains(&took_ms), "{took_ms} ms for 9 MB");
        let mut last = Bytes::new();
        for part in &parts {
            let bytes = part.rows.iter().map(|(key, value)| key.len() + value.len());
            assert!(bytes.sum::<usize>() <= SNAPSHOT_PART_BYTES_MAX);
            for (key, _) in &part.rows {
                assert!(last < *key, "keys ascend over all parts");
                last = key.clone();
            }
        }
        let other = joiner(&world);
        let joined = other.start().await;
        receive(&joined, parts).await.unwrap();
        let (sent, received) = (process.partition.rows(), joined.partition.rows());
        assert!(rows_of(&*sent) == rows_of(&*received));
    });
}

#[test]
fn installing_a_snapshot_keeps_old_views_and_rejects_writes_of_old_actors() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for id in 1..=4 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        let (_, parts) = snapshot_parts(&process).await;
        let behind = joiner(&world);
        let lagging = behind.start().await;
        lagging.apply(behind.log.append_events(&[add(1, 1)])).await;
        behind.advance_clock(20);
        lagging.run_maintenance().await;
        lagging.apply(behind.log.append_events(&[add(1, 2)])).await;
        let view = lagging.view(1).await;
        let old = lagging
            .partition
            .sites
            .active_address(SiteGeneration::first(SiteId(1)))
            .unwrap();
        receive(&lagging, parts).await.unwrap();

        assert_eq!(stored_ids(&view.reader).unwrap().len(), 1);
        assert_eq!((view.view.sum, view.index), (3, LogIndex(2)));
        let before = rows_of(&*lagging.partition.rows());
        // Simulate a request whose sender has stopped waiting.
        let written = old.send(Checkpoint::OnActorThread).await.unwrap();
        let expected = StoreError::Replaced { group: GROUP };
        assert!(matches!(written, Err(SiteError::Store(error)) if error == expected));
        assert_eq!(rows_of(&*lagging.partition.rows()), before);
        assert_eq!(lagging.partition.sites.len(), 0);
        assert_eq!(lagging.hash(1).await, process.hash(1).await);
        assert_eq!(lagging.view(1).await.index, LogIndex(4));
    });
}

#[test]
fn snapshot_is_installed_during_maintenance_and_queries() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for id in 1..=20 {
            let events: Vec<_> = (1..=10).map(|site| add(site, id)).collect();
            process.apply(world.log.append_events(&events)).await;
        }
        let (_, parts) = snapshot_parts(&process).await;
        let other = joiner(&world);
        let joined = other.start().await;
        for id in 1..=5 {
            let events: Vec<_> = (1..=10).map(|site| add(site, id)).collect();
            joined.apply(other.log.append_events(&events)).await;
        }
        other.advance_clock(20);
        let maintenance = joined.maintenance.run_once(false);
        let queries = async {
            for _ in 0..50 {
                let _access = joined.partition.acquire_shared().await.unwrap();
                let sum = joined.sum(3).await.sum;
                assert!(
                    sum == 15 || sum == 210,
                    "sum {sum} comes from a partially installed snapshot"
                );
            }
        };
        let installed = receive(&joined, parts);
        let (report, (), installed) = join3(maintenance, queries, installed).await;
        report.unwrap();
        installed.unwrap();
        for site in 1..=10 {
            assert_eq!(joined.hash(site).await, process.hash(site).await);
        }
    });
}

#[test]
fn durable_index_never_has_the_membership_of_a_later_entry() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let membership =
            |name: &'static str| EntryBody::Membership(Bytes::from_static(name.as_bytes()));
        let entries = vec![
            world.log.append(membership("first")),
            world.log.append_events(&[add(1, 1)]),
        ];
        process.raft.apply(entries).await.unwrap();
        process
            .machine
            .panics_at_checkpoint
            .store(true, Ordering::Relaxed);
        world.advance_clock(20);
        process
            .raft
            .apply(vec![world.log.append(membership("second"))])
            .await
            .unwrap();
        // The site cannot be checkpointed, so the durable index stays below its entry.
        assert!(process.run_maintenance().await.has_advanced_durable_index);
        let (durable_index, _) = snapshot_parts(&process).await;
        assert_eq!(durable_index.position.unwrap().index, LogIndex(1));
        assert_eq!(durable_index.membership.as_deref(), Some(&b"first"[..]));
        world.advance_clock(10_000);
        assert!(process.run_maintenance().await.has_advanced_durable_index);
        let (durable_index, _) = snapshot_parts(&process).await;
        assert_eq!(durable_index.position.unwrap().index, LogIndex(3));
        assert_eq!(durable_index.membership.as_deref(), Some(&b"second"[..]));
        process.kill().await;
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        world.advance_clock(20);
        process.run_maintenance().await;
        let (later, _) = snapshot_parts(&process).await;
        assert_eq!(later.position.unwrap().index, LogIndex(4));
        assert_eq!(later.membership, durable_index.membership);
    });
}

#[test]
fn entries_that_leave_a_gap_stop_the_partition() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let first = world.log.append_events(&[add(1, 1)]);
        let second = world.log.append_events(&[add(1, 2)]);
        let error = process.raft.apply(vec![second]).await.unwrap_err();
        ringtail_testkit::assert_wording("gap_in_the_log", error.to_string());
        assert!(
            process.raft.apply(vec![first]).await.is_err(),
            "it has stopped"
        );
        assert!(!process.partition.is_initialized());
    });
}

#[test]
fn hashes_of_all_sites_are_taken_between_entries() {
    run(async {
        let mut world = World::new();
        world.options.dirty_age_ms_max = u64::MAX;
        let process = Arc::new(world.start().await);
        let reference = joiner(&world);
        let untouched = reference.start().await;
        for round in 0..10 {
            let entries: Vec<_> = (1..=5)
                .map(|entry| {
                    let id = round * 10 + entry;
                    let events = [add(1, id), add(2, id), add(entry, 1_000 + id)];
                    reference.log.append_events(&events);
                    world.log.append_events(&events)
                })
                .collect();
            let (applied, hashes, _) = join3(
                process.raft.apply(entries),
                process.partition.site_hashes(),
                async {},
            )
            .await;
            applied.unwrap();
            let hashes = match hashes {
                Err(PartitionError::NotInitialized(_)) if round == 0 => continue,
                hashes => hashes.unwrap(),
            };
            let applied = untouched
                .partition
                .applied()
                .0
                .map_or(0, |position| position.index.0);
            let upto = hashes.index.0 - applied;
            for entry in reference.log.after(applied).into_iter().take(upto as usize) {
                untouched.raft.apply(vec![entry]).await.unwrap();
            }
            assert_eq!(untouched.partition.site_hashes().await.unwrap(), hashes);
        }
        // Passivated sites are hashed too, and stay passivated.
        world.options.dirty_age_ms_max = 10;
        process.maintenance.run_once(true).await.unwrap();
        world.advance_clock(1_000);
        process.run_maintenance().await;
        assert_eq!(process.partition.sites.len(), 0);
        assert_eq!(
            process.partition.site_hashes().await.unwrap().sites.len(),
            5
        );
        assert_eq!(process.partition.sites.len(), 0);
    });
}

#[test]
fn closed_partition_rejects_all_access() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.partition.close().await;
        let entered = process.partition.acquire_shared().await.map(drop);
        assert!(matches!(entered, Err(PartitionError::NotHere(GroupId(1)))));
        assert!(process.maintenance.run_once(false).await.is_err());
        let late = world.log.append_events(&[add(1, 2)]);
        assert!(process.raft.apply(vec![late]).await.is_err());
        assert_eq!(process.partition.sites.len(), 0);
        assert!(process.node.failure.wait().now_or_never().is_none());
    });
}
