//! Visits are in the archive as they are in the rows, whoever leads, and are written again only when they changed.

use std::{cell::RefCell, collections::BTreeMap};

use ringtail_archive::{RewriteOutcome, TableKind, rewrite};
use ringtail_history::HistoryOptions;
use ringtail_proto::{LogIndex, stored::ArchiveObject};

use crate::support::{GROUP, Ring, RingNode, eager, until};

fn objects(node: &RingNode) -> Vec<ArchiveObject> {
    let objects = node.objects().into_values();
    let of_visits =
        |object: &ArchiveObject| TableKind::from_stored(object.table) == Some(TableKind::Visits);
    objects.filter(of_visits).collect()
}

/// The newest rows of each site: from which entry they are.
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
async fn visits_follow_the_rows_whoever_leads_and_rest_when_nothing_changes() {
    // Several objects each time.
    let ring = Ring::new(HistoryOptions {
        visit_rows_max: 3,
        ..eager()
    });
    let nodes = ring.found_three().await;
    nodes[0].submit(1..3).await;
    nodes[0].seal().await;
    until("all visits are there", async || {
        nodes[0].archivist.run_once(true).await;
        newest(&nodes[0]).await.len() == nodes[0].sites().len()
    })
    .await;
    let before = objects(&nodes[0]);
    let round = nodes[0].archivist.run_once(true).await;
    assert_eq!((round.visits, round.failures), (0, 0));
    assert_eq!(objects(&nodes[0]), before, "nothing changed");
    let through = visits_through(&nodes[0]);
    assert!(through.is_some());

    RingNode::lead_by_another(&nodes).await;
    RingNode::submit_by_any(&nodes, 3).await;
    RingNode::seal_by_any(&nodes).await;
    let leader = nodes
        .iter()
        .find(|node| node.partitions().is_leader(GROUP))
        .unwrap();
    until("what changed is there again", async || {
        leader.settle().await;
        leader.archivist.run_once(true).await;
        let newest = newest(leader).await;
        newest.values().all(|index| Some(*index) > through)
    })
    .await;
    for node in &nodes {
        until("every node has them", async || {
            node.archivist.run_once(false).await;
            node.objects() == leader.objects()
                && node.partitions().missing_objects(GROUP).unwrap().is_empty()
        })
        .await;
        node.assert_tidy().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn visits_that_were_lost_with_their_leader_are_written_again() {
    let mut ring = Ring::new(HistoryOptions {
        lost_visits_ms_max: 0,
        ..eager()
    });
    let mut nodes = ring.found_three().await;
    nodes[0].submit(1..3).await;
    nodes[0].seal().await;
    until("the others have the events", async || {
        let mut has_all = true;
        for node in &nodes {
            node.settle().await;
            node.archivist.run_once(false).await;
            has_all &= node.objects() == nodes[0].objects()
                && node.partitions().missing_objects(GROUP).unwrap().is_empty();
        }
        has_all
    })
    .await;
    ring.options.visit_rows_max = HistoryOptions::default().visit_rows_max;
    for node in &mut nodes {
        node.archivist = ring.archivist(node.partitions(), &node.archive);
    }
    until("visits are there", async || {
        nodes[0].archivist.run_once(true).await;
        newest(&nodes[0]).await.len() == nodes[0].sites().len()
    })
    .await;
    // Nobody has fetched them, and nobody can any more.
    ring.neighbours.forget(1);
    nodes[1].lead(&nodes[0]).await;
    until("they are written again", async || {
        nodes[1].settle().await;
        nodes[1].archivist.run_once(true).await;
        nodes[1].partitions().missing_objects(GROUP).unwrap().is_empty()
    })
    .await;
    assert_eq!(newest(&nodes[1]).await.len(), nodes[1].sites().len());
    nodes[1].assert_tidy().await;
}
