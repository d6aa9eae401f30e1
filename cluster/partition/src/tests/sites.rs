//! Tests of site actors: passivation, the site limit, mailboxes and views.

use std::sync::{Arc, atomic::Ordering};

use futures::future::join_all;
use ringtail_proto::{LogIndex, UnixMillis};
use ringtail_raft::Machine as _;

use super::{
    adding_machine::{CHANGE_ROWS, STATE_BYTES},
    world::{TestEvent, World, add, run},
};
use crate::PartitionOptions;

#[test]
fn idle_clean_site_is_passivated_and_reloaded() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(2, 1)]))
            .await;
        world.advance_clock(20);
        assert_eq!(
            process.run_maintenance().await.passivations,
            0,
            "written, but not idle yet"
        );
        world.advance_clock(60);
        process.apply(world.log.append_events(&[add(2, 2)])).await;
        world.advance_clock(60);
        assert_eq!(process.run_maintenance().await.passivations, 1);
        assert_eq!(process.partition.sites.len(), 1);
        process
            .apply(world.log.append_events(&[add(1, 2), add(1, 1)]))
            .await;
        let sum = process.sum(1).await;
        assert_eq!((sum.sum, sum.count), (3, 2));
    });
}

#[test]
fn active_site_limit_is_enforced_without_data_loss() {
    check_at_most_eight_sites_stay(|options| options.sites_active_max = 8);
}

#[test]
fn memory_limit_is_enforced_without_data_loss() {
    check_at_most_eight_sites_stay(|options| options.memory_bytes_max = 8 * STATE_BYTES);
}

fn check_at_most_eight_sites_stay(limit: fn(&mut PartitionOptions)) {
    run(async {
        let mut world = World::new();
        limit(&mut world.options);
        world.options.dirty_age_ms_max = u64::MAX;
        let process = world.start().await;
        for round in 0..3_u64 {
            for site in 1..=50 {
                world.advance_clock(1);
                process
                    .apply(world.log.append_events(&[add(site, round * 100 + site)]))
                    .await;
                assert!(process.partition.sites.len() <= 8);
            }
        }
        for site in 1..=50 {
            let sum = process.sum(site).await;
            assert_eq!((sum.sum, sum.count), (300 + 3 * site, 3));
        }
        process.run_maintenance().await;
        assert!(
            process.partition.sites.len() <= 8,
            "sites activated by queries also count"
        );
    });
}

#[test]
fn full_mailboxes_delay_and_never_drop() {
    run(async {
        let mut world = World::new();
        world.options.mailbox_messages_max = 1;
        let process = Arc::new(world.start().await);
        let mut expected = 0;
        for round in 1..=20_u64 {
            let entries: Vec<_> = (0..10)
                .map(|entry| {
                    let id = round * 1_000 + entry;
                    expected += id;
                    world.log.append_events(&[add(1, id), add(2, id)])
                })
                .collect();
            let applied = process.raft.apply(entries);
            let views = join_all((0..100).map(|_| process.view(1)));
            let (replies, views) = futures::future::join(applied, views).await;
            assert_eq!(replies.unwrap().len(), 10);
            assert_eq!(views.len(), 100);
        }
        assert_eq!(process.sum(1).await.sum, expected);
        assert_eq!(process.sum(2).await.sum, expected);
    });
}

#[test]
fn view_is_immutable_and_reports_its_index() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.apply(world.log.append_events(&[add(2, 1)])).await;
        let old = process.view(1).await;
        assert_eq!(
            (old.index, old.leader_time),
            (LogIndex(2), UnixMillis(1_001))
        );
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        world.advance_clock(20);
        process.run_maintenance().await;
        let ids = super::adding_machine::stored_ids(&old.reader).unwrap();
        assert!(ids.is_empty(), "the rows are as of the view's creation");
        assert_eq!(old.view.new_ids.len(), 1);
        let new = process.view(1).await;
        assert_eq!(
            super::adding_machine::stored_ids(&new.reader)
                .unwrap()
                .len(),
            2
        );
        assert!(new.view.new_ids.is_empty());
    });
}

#[test]
fn batch_of_entries_sends_one_message_per_site() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let entries: Vec<_> = (1..=20)
            .map(|id| {
                world
                    .log
                    .append_events(&[add(1, id), add(2, id), add(1, id)])
            })
            .collect();
        let replies = process.raft.apply(entries).await.unwrap();
        for reply in &replies {
            let names: Vec<_> = super::world::verdicts(reply);
            use ringtail_proto::Verdict::{Accepted, Duplicate};
            assert_eq!(names, [Accepted, Accepted, Duplicate]);
        }
        assert_eq!(process.machine.loads.load(Ordering::Relaxed), 2);
        assert_eq!(process.sum(1).await.sum, 210);
    });
}

#[test]
fn eviction_checkpoints_only_the_evicted_sites() {
    run(async {
        let mut world = World::new();
        world.options.sites_active_max = 8;
        let process = world.start().await;
        for site in 1..=8 {
            world.advance_clock(1);
            process
                .apply(world.log.append_events(&[add(site, 1)]))
                .await;
        }
        // All sites are due for a checkpoint, but only one has to be evicted.
        world.advance_clock(20);
        process.apply(world.log.append_events(&[add(9, 1)])).await;
        let checkpoints = &process.partition.counters.checkpoints;
        assert_eq!(checkpoints.load(Ordering::Relaxed), 1);
        assert_eq!(process.partition.sites.len(), 8);
        assert_eq!(process.run_maintenance().await.checkpoints, 7);
    });
}

#[test]
fn changed_rows_are_written_when_their_entry_is_applied_or_before_the_next_view() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let checkpoints = || {
            process
                .partition
                .counters
                .checkpoints
                .load(Ordering::Relaxed)
        };
        let change = |id| {
            world
                .log
                .append_events(&[TestEvent(1, id, id, CHANGE_ROWS)])
        };
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        assert_eq!(checkpoints(), 0);
        process.apply(change(2)).await;
        assert_eq!(checkpoints(), 1);

        process
            .machine
            .panics_at_checkpoint
            .store(true, Ordering::Relaxed);
        process.apply(change(3)).await;
        assert_eq!(checkpoints(), 1);
        assert_eq!((process.sum(1).await.sum, checkpoints()), (6, 2));
    });
}
