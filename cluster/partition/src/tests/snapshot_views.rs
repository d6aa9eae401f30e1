//! Tests that a consistent snapshot stays at one entry while other entries are applied and purged.

use bytes::Bytes;
use ringtail_checkpoint::CheckpointStore as _;
use ringtail_proto::LogIndex;
use ringtail_raft::{Machine as _, MachineError};

use super::{
    snapshots::joiner,
    world::{GROUP, Process, World, add, run},
};
use crate::history::snapshot_view::{GroupSnapshotView, row_for_new_ring};

async fn entries(view: &GroupSnapshotView) -> Vec<ringtail_raft::CommittedEntry> {
    let mut entries: Vec<ringtail_raft::CommittedEntry> = Vec::new();
    loop {
        let last = entries.last().map(|entry| entry.position.index);
        let read = view
            .entries_after(last.unwrap_or(view.durable_index.index), 1)
            .await;
        let read = read.unwrap();
        if read.is_empty() {
            return entries;
        }
        entries.extend(read);
    }
}

/// Starts a process of a new ring from the rows of a snapshot.
async fn restore(view: &GroupSnapshotView, world: &World) -> Process {
    let other = joiner(world);
    let membership = Bytes::from_static(b"this node alone");
    let mut rows = other.memory.replace_group(GROUP).unwrap();
    let mut last = None;
    loop {
        let read = view.rows_after(last.clone(), 1).await.unwrap();
        let Some((key, _)) = read.last() else {
            break;
        };
        last = Some(key.clone());
        let converted = read
            .into_iter()
            .map(|row| row_for_new_ring(GROUP, row, &membership));
        rows.put(converted.filter_map(Result::unwrap).collect())
            .unwrap();
    }
    rows.finish().unwrap();
    let process = other.start_unapplied().await;
    let durable_index = process.raft.durable_index().await.unwrap();
    assert_eq!(durable_index.position, Some(view.durable_index));
    assert_eq!(durable_index.membership, Some(membership));
    process
}

#[test]
fn rows_and_log_of_a_snapshot_reproduce_the_group_at_its_entry() {
    run(async {
        let mut world = World::new();
        world.options.durable_index_age_ms_max = 50;
        let process = world.start().await;
        for id in 1..=5 {
            let events = [add(1, id), add(2, id)];
            process.apply(world.log.append_events(&events)).await;
        }
        world.advance_clock(60);
        assert!(process.run_maintenance().await.has_advanced_durable_index);
        for id in 6..=9 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        world.advance_clock(20);
        assert_eq!(
            process.run_maintenance().await.checkpoints,
            1,
            "the site is ahead of the durable index"
        );
        process
            .apply(world.log.append_events(&[add(2, 10), add(3, 1)]))
            .await;
        let expected = process.partition.site_hashes().await.unwrap();

        let mut view = process.partition.snapshot_view().await.unwrap();
        assert_eq!(
            (view.durable_index.index, view.through.index),
            (LogIndex(5), LogIndex(10))
        );
        for id in 11..=15 {
            process
                .apply(world.log.append_events(&[add(1, id), add(3, id)]))
                .await;
        }
        world.advance_clock(60);
        let held = process.run_maintenance().await;
        assert!(held.checkpoints > 0 && !held.has_advanced_durable_index);
        let entries = entries(&view).await;
        view.release_log();
        world.advance_clock(60);
        process.apply(world.log.append_events(&[add(1, 16)])).await;
        world.advance_clock(60);
        assert!(process.run_maintenance().await.has_advanced_durable_index);
        let gone: Result<_, MachineError> = process.raft.durable_index().await;
        assert!(gone.unwrap().position > Some(view.through));

        let restored = restore(&view, &world).await;
        restored.raft.apply(entries).await.unwrap();
        assert_eq!(restored.partition.site_hashes().await.unwrap(), expected);
        assert_eq!(restored.partition.applied().1, view.leader_time);
    });
}
