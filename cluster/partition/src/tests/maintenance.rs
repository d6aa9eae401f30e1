//! Tests of maintenance rounds.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use ringtail_proto::{LogIndex, SiteGeneration, SiteId, UnixMillis};
use ringtail_raft::{EntryBody, Machine as _};

use super::{
    adding_machine::{LATE, REQUEST_CHECKPOINT, pages, rolled_up_pages},
    world::{TestEvent, World, add, run},
};
use crate::{
    SiteMachine as _,
    site::site_actor::{BeginRewrite, FinishRewrite},
};

#[test]
fn durable_index_stays_below_the_first_uncheckpointed_entry() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        world.advance_clock(5);
        process.apply(world.log.append_events(&[add(2, 2)])).await;
        process.apply(world.log.append_events(&[add(1, 3)])).await;
        world.advance_clock(5);
        let report = process.run_maintenance().await;
        assert_eq!(
            (report.checkpoints, report.has_advanced_durable_index),
            (1, true)
        );
        assert_eq!(
            world.log.durable_index.load(Ordering::Relaxed),
            1,
            "site 2 is dirty since entry 2"
        );
        world.advance_clock(5);
        process.run_maintenance().await;
        assert_eq!(world.log.durable_index.load(Ordering::Relaxed), 3);
        let report = process.run_maintenance().await;
        assert!(
            !report.has_advanced_durable_index,
            "no new entries were applied"
        );
    });
}

#[test]
fn durable_index_row_stores_leader_time_and_membership() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let members = Bytes::from_static(b"members");
        let replies = process
            .raft
            .apply(vec![
                world.log.append(EntryBody::Blank),
                world.log.append(EntryBody::Membership(members.clone())),
            ])
            .await
            .unwrap();
        assert_eq!(replies, [Bytes::new(), Bytes::new()]);
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.maintenance.run_once(true).await.unwrap();
        process.kill().await;
        world.memory.crash(0);
        let process = world.start().await;
        let durable_index = process.raft.durable_index().await.unwrap();
        assert_eq!(durable_index.membership, Some(members));
        assert_eq!(durable_index.position.unwrap().index, LogIndex(3));
        assert_eq!(process.partition.applied().1, UnixMillis(1_002));
        assert_eq!(
            process.machine.loads.load(Ordering::Relaxed),
            0,
            "nothing to replay"
        );
    });
}

#[test]
fn requested_checkpoint_runs_immediately_and_late_events_shorten_the_delay() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let events = [
            TestEvent(1, 1, 1, REQUEST_CHECKPOINT),
            TestEvent(2, 1, 1, LATE),
            add(3, 1),
        ];
        process.apply(world.log.append_events(&events)).await;
        assert_eq!(process.run_maintenance().await.checkpoints, 1);
        world.advance_clock(5);
        assert_eq!(process.run_maintenance().await.checkpoints, 1);
        world.advance_clock(5);
        assert_eq!(process.run_maintenance().await.checkpoints, 1);
        assert_eq!(process.run_maintenance().await.checkpoints, 0);
    });
}

#[test]
fn site_is_checkpointed_after_the_log_byte_limit() {
    run(async {
        let mut world = World::new();
        world.options.dirty_log_bytes_max = 200;
        world.options.dirty_age_ms_max = u64::MAX;
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        assert_eq!(process.run_maintenance().await.checkpoints, 0);
        let mut id = 1;
        while process.partition.counters.log_bytes.load(Ordering::Relaxed) < 300 {
            id += 1;
            process.apply(world.log.append_events(&[add(2, id)])).await;
        }
        let report = process.run_maintenance().await;
        assert!(report.checkpoints >= 1);
        assert!(world.log.durable_index.load(Ordering::Relaxed) >= 1);
    });
}

#[test]
fn rollups_are_updated_after_a_checkpoint() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        for round in 1..=3 {
            process
                .apply(world.log.append_events(&[add(1, round)]))
                .await;
            world.advance_clock(20);
            let report = process.run_maintenance().await;
            assert_eq!((report.checkpoints, report.roll_ups), (1, 1));
            let reader = process.view(1).await.reader;
            assert_eq!(pages(&reader).unwrap() as u64, round);
            assert_eq!(rolled_up_pages(&reader), Some(round.to_string()));
        }
    });
}

#[test]
fn explicit_checkpoint_merges_late_events_before_returning() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let events = [TestEvent(1, 1, 1, LATE)];
        process.apply(world.log.append_events(&events)).await;
        let written = process
            .partition
            .checkpoint_site(SiteGeneration::first(SiteId(1)))
            .await
            .unwrap();
        let change_record_bytes = 8;
        assert_eq!(
            (written.rows, written.value_bytes),
            (3, 40 + 8 + 4 + change_record_bytes)
        );
        assert_eq!(pages(&process.view(1).await.reader).unwrap(), 1);
        let again = process
            .partition
            .checkpoint_site(SiteGeneration::first(SiteId(1)))
            .await
            .unwrap();
        assert_eq!(again.rows, 0);
        let value_bytes = &process.partition.counters.value_bytes;
        assert_eq!(
            value_bytes.load(Ordering::Relaxed),
            52 + change_record_bytes
        );
    });
}

#[test]
fn rollup_from_a_replaced_actor_is_discarded() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let partition = &process.partition;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        partition
            .checkpoint_site(SiteGeneration::first(SiteId(1)))
            .await
            .unwrap();
        let snapshot = partition
            .sites
            .request(SiteGeneration::first(SiteId(1)), || BeginRewrite)
            .await
            .unwrap();
        let (reader, revision) = snapshot.unwrap();
        let writes = process.machine.roll_up(SiteId(1), &reader).unwrap();
        // The replacement actor writes the same number of batches as its predecessor.
        process.machine.kills_actor.store(true, Ordering::Relaxed);
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        partition
            .checkpoint_site(SiteGeneration::first(SiteId(1)))
            .await
            .unwrap();
        let finish = || FinishRewrite {
            revision,
            writes: writes.clone(),
        };
        let finished = partition
            .sites
            .request(SiteGeneration::first(SiteId(1)), finish)
            .await
            .unwrap();
        assert!(
            !finished.unwrap(),
            "the day rollup would lack the newest hourly rollup"
        );
    });
}

#[test]
fn durable_index_advances_after_the_node_wide_log_byte_limit() {
    run(async {
        let mut world = World::new();
        world.options.durable_index_age_ms_max = u64::MAX;
        world.options.durable_index_node_log_bytes_max = 1 << 20;
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        world.advance_clock(20);
        let report = process.run_maintenance().await;
        assert_eq!(
            (report.checkpoints, report.has_advanced_durable_index),
            (1, false)
        );
        // Simulate log written by the node's other groups.
        let node_log_bytes = &process.partition.deps.node_log_bytes;
        node_log_bytes.fetch_add(1 << 20, Ordering::Relaxed);
        assert!(process.run_maintenance().await.has_advanced_durable_index);
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        world.advance_clock(20);
        let report = process.run_maintenance().await;
        assert_eq!(
            (report.checkpoints, report.has_advanced_durable_index),
            (1, false)
        );
    });
}

#[test]
fn a_requested_checkpoint_is_followed_by_rollups() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process
            .partition
            .checkpoint_site(SiteGeneration::first(SiteId(1)))
            .await
            .unwrap();
        let report = process.run_maintenance().await;
        assert_eq!((report.checkpoints, report.roll_ups), (0, 1));
        assert_eq!(
            rolled_up_pages(&process.view(1).await.reader),
            Some("1".to_owned())
        );
    });
}

#[test]
fn remaining_rollups_run_in_later_rounds_and_an_idle_node_does_no_work() {
    run(async {
        let mut world = World::new();
        world.options.round_roll_ups_max = 1;
        let process = world.start().await;
        let events: Vec<_> = (1..=3).map(|site| add(site, 1)).collect();
        process.apply(world.log.append_events(&events)).await;
        world.advance_clock(20);
        let mut reports = Vec::new();
        while process.maintenance.roll_ups_left() > 0 || reports.is_empty() {
            reports.push(process.run_maintenance().await);
        }
        let roll_ups: Vec<_> = reports.iter().map(|report| report.roll_ups).collect();
        assert_eq!(
            roll_ups,
            [1, 1, 1, 0, 0, 0],
            "each site is then checked once more"
        );
        for site in 1..=3 {
            let reader = process.view(site).await.reader;
            assert_eq!(rolled_up_pages(&reader), Some("1".to_owned()));
        }
        world.advance_clock(100);
        assert_eq!(process.run_maintenance().await.passivations, 3);
        let loads = process.machine.loads.load(Ordering::Relaxed);
        let unpersisted = world.memory.unpersisted();
        assert_eq!(
            process.run_maintenance().await,
            crate::MaintenanceReport::default()
        );
        assert_eq!(process.partition.sites.len(), 0, "no actor was started");
        assert_eq!(process.machine.loads.load(Ordering::Relaxed), loads);
        assert_eq!(world.memory.unpersisted(), unpersisted);
    });
}
