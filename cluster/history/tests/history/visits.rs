//! Tests that archived visits match the rows under any leader and are rewritten only when they change.

use std::{cell::RefCell, collections::BTreeMap};

use ringtail_archive::{RewriteOutcome, TableKind, rewrite};
use ringtail_history::HistoryOptions;
use ringtail_proto::{LogIndex, stored::ArchiveObject};

use crate::support::{GROUP, Ring, RingNode, eager, wait_until};

fn objects(node: &RingNode) -> Vec<ArchiveObject> {
    let objects = node.objects().into_values();
    let of_visits =
        |object: &ArchiveObject| TableKind::from_stored(object.table) == Some(TableKind::Visits);
    objects.filter(of_visits).collect()
}

/// Returns the index of the newest visit rows of each site.
async fn newest(node: &RingNode) -> BTreeMap<u64, LogIndex> {
    let found = RefCell::new(BTreeMap::<u64, LogIndex>::new());
    for object in objects(node) {
        let bytes = node.archive.get(&object).await.unwrap();
        let seen = rewrite(&object, bytes, &|row| {
            let mut found = found.borrow_mut();
            let newest = found.entry(row.site.0).or_default();
            *newest = row.index.max(*newest);
            true
        });
        assert_eq!(seen.unwrap(), RewriteOutcome::Unchanged);
    }
    found.into_inner()
}

fn visits_through(node: &RingNode) -> Option<LogIndex> {
    node.partitions().archive_manifest(GROUP).unwrap().visits
}

#[tokio::test(flavor = "multi_thread")]
async fn visits_follow_the_rows_under_any_leader_and_are_not_rewritten_when_unchanged() {
    // Each export writes several objects.
    let ring = Ring::new(HistoryOptions {
        visit_rows_max: 3,
        ..eager()
    });
    let nodes = ring.bootstrap_three().await;
    nodes[0].submit(1..3).await;
    nodes[0].archive_all().await;
    wait_until("all visits are archived", async || {
        nodes[0].archiver.run_once(true).await;
        newest(&nodes[0]).await.len() == nodes[0].sites().len()
    })
    .await;
    let before = objects(&nodes[0]);
    let round = nodes[0].archiver.run_once(true).await;
    assert_eq!((round.visits, round.failures), (0, 0));
    assert_eq!(objects(&nodes[0]), before, "nothing changed");
    let through = visits_through(&nodes[0]);
    assert!(through.is_some());

    RingNode::move_leadership(&nodes).await;
    RingNode::submit_via_leader(&nodes, 3).await;
    RingNode::archive_via_leader(&nodes).await;
    let leader = nodes
        .iter()
        .find(|node| node.partitions().is_leader(GROUP))
        .unwrap();
    wait_until("the changed visits are archived again", async || {
        leader.checkpoint().await;
        leader.archiver.run_once(true).await;
        let newest = newest(leader).await;
        newest.values().all(|index| Some(*index) > through)
    })
    .await;
    for node in &nodes {
        wait_until("every node has the visits", async || {
            node.archiver.run_once(false).await;
            node.objects() == leader.objects()
                && node.partitions().missing_objects(GROUP).unwrap().is_empty()
        })
        .await;
        node.assert_tidy().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn visits_of_a_removed_leader_are_written_again_at_once() {
    assert_lost_visits_are_written_again(u64::MAX, |ring| ring.peers.remove(1)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn visits_of_an_unreachable_leader_are_written_again_after_the_wait() {
    assert_lost_visits_are_written_again(0, |ring| ring.peers.disconnect(1)).await;
}

async fn assert_lost_visits_are_written_again(
    lost_visits_ms_max: u64,
    lose_leader: impl Fn(&Ring),
) {
    let mut ring = Ring::new(HistoryOptions {
        lost_visits_ms_max,
        ..eager()
    });
    let mut nodes = ring.bootstrap_three().await;
    nodes[0].submit(1..3).await;
    nodes[0].archive_all().await;
    wait_until("the other nodes have the events", async || {
        let mut has_all = true;
        for node in &nodes {
            node.checkpoint().await;
            node.archiver.run_once(false).await;
            has_all &= node.objects() == nodes[0].objects()
                && node.partitions().missing_objects(GROUP).unwrap().is_empty();
        }
        has_all
    })
    .await;
    ring.options.visit_rows_max = HistoryOptions::default().visit_rows_max;
    for node in &mut nodes {
        node.archiver = ring.archiver(node.partitions(), &node.archive);
    }
    wait_until("the visits are archived", async || {
        nodes[0].archiver.run_once(true).await;
        newest(&nodes[0]).await.len() == nodes[0].sites().len()
    })
    .await;
    // No node has fetched the visits, and now none can.
    lose_leader(&ring);
    nodes[1].take_leadership(&nodes[0]).await;
    wait_until("the visits are written again", async || {
        nodes[1].checkpoint().await;
        nodes[1].archiver.run_once(true).await;
        nodes[1]
            .partitions()
            .missing_objects(GROUP)
            .unwrap()
            .is_empty()
    })
    .await;
    assert_eq!(newest(&nodes[1]).await.len(), nodes[1].sites().len());
    nodes[1].assert_tidy().await;
}
