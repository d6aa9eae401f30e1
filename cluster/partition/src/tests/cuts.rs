//! Cuts: rows and log of one entry, whatever is applied and given up while they are read.

use bytes::Bytes;
use ringtail_checkpoint::CheckpointStore as _;
use ringtail_proto::LogIndex;
use ringtail_raft::{Machine as _, MachineError};

use super::{
    snapshots::joiner,
    world::{GROUP, Process, World, add, run},
};
use crate::history::cut::{GroupCut, row_of_new_ring};

async fn entries(cut: &GroupCut) -> Vec<ringtail_raft::CommittedEntry> {
    let mut entries: Vec<ringtail_raft::CommittedEntry> = Vec::new();
    loop {
        let last = entries.last().map(|entry| entry.position.index);
        let read = cut.entries_after(last.unwrap_or(cut.floor.index), 1).await;
        let read = read.unwrap();
        if read.is_empty() {
            return entries;
        }
        entries.extend(read);
    }
}

/// A process of another ring, over the rows of a cut.
async fn reborn(cut: &GroupCut, world: &World) -> Process {
    let other = joiner(world);
    let membership = Bytes::from_static(b"this node alone");
    let mut rows = other.memory.replace_group(GROUP).unwrap();
    let mut last = None;
    loop {
        let read = cut.rows_after(last.clone(), 1).await.unwrap();
        let Some((key, _)) = read.last() else {
            break;
        };
        last = Some(key.clone());
        let renewed = read
            .into_iter()
            .map(|row| row_of_new_ring(GROUP, row, &membership));
        rows.put(renewed.filter_map(Result::unwrap).collect())
            .unwrap();
    }
    rows.finish().unwrap();
    let process = other.start_unapplied().await;
    let floor = process.raft.durable_index().await.unwrap();
    assert_eq!(floor.position, Some(cut.floor));
    assert_eq!(floor.membership, Some(membership));
    process
}

#[test]
fn rows_and_log_of_a_cut_are_the_group_at_its_entry() {
    run(async {
        let mut world = World::new();
        world.options.floor_age_ms_max = 50;
        let process = world.start().await;
        for id in 1..=5 {
            let events = [add(1, id), add(2, id)];
            process.apply(world.log.append_events(&events)).await;
        }
        world.pass(60);
        assert!(process.duties().await.has_raised_floor);
        for id in 6..=9 {
            process.apply(world.log.append_events(&[add(1, id)])).await;
        }
        world.pass(20);
        assert_eq!(process.duties().await.checkpoints, 1, "ahead of the floor");
        process
            .apply(world.log.append_events(&[add(2, 10), add(3, 1)]))
            .await;
        let expected = process.partition.site_hashes().await.unwrap();

        let mut cut = process.partition.cut().await.unwrap();
        assert_eq!(
            (cut.floor.index, cut.through.index),
            (LogIndex(5), LogIndex(10))
        );
        for id in 11..=15 {
            process
                .apply(world.log.append_events(&[add(1, id), add(3, id)]))
                .await;
        }
        world.pass(60);
        let held = process.duties().await;
        assert!(held.checkpoints > 0 && !held.has_raised_floor);
        let entries = entries(&cut).await;
        cut.let_log_go();
        world.pass(60);
        process.apply(world.log.append_events(&[add(1, 16)])).await;
        world.pass(60);
        assert!(process.duties().await.has_raised_floor);
        let gone: Result<_, MachineError> = process.raft.durable_index().await;
        assert!(gone.unwrap().position > Some(cut.through));

        let reborn = reborn(&cut, &world).await;
        reborn.raft.apply(entries).await.unwrap();
        assert_eq!(reborn.partition.site_hashes().await.unwrap(), expected);
        assert_eq!(reborn.partition.applied().1, cut.stamp);
    });
}
