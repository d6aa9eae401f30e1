//! Tests that removals delete exactly the requested rows from every object on every node.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ringtail_archive::IndexKey;
use ringtail_history::{Removal, RemovedRows};
use ringtail_proto::{LogIndex, SiteId, UnixMillis, VisitorId, subject_hash};

use crate::support::{
    GROUP, Ring, RingNode, eager,
    faults::{ALWAYS, StoreFault},
    wait_until,
};

const NAME: u64 = 7;

fn visitor_removal(site: u64, visitor: u64) -> Removal {
    Removal {
        site: SiteId(site),
        name: NAME,
        before: UnixMillis(i64::MAX),
        rows: RemovedRows::Matching {
            keys: Arc::new([IndexKey::visitor(
                SiteId(site),
                subject_hash::visitor(visitor),
            )]),
            predicate: Arc::new(move |row| row.visitor == Some(VisitorId(visitor))),
        },
        is_urgent: true,
    }
}

/// Returns a retention removal. Events of visitor `n` have the leader timestamp 1,000 + n.
fn retention_removal(site: u64, before: i64) -> Removal {
    Removal {
        site: SiteId(site),
        name: Removal::RETENTION,
        before: UnixMillis(before),
        rows: RemovedRows::EventsAndVisits,
        is_urgent: false,
    }
}

fn archived_index(node: &RingNode) -> LogIndex {
    let state = node.partitions().archive_state(GROUP).unwrap();
    state.archived.unwrap()
}

/// Returns the expected counts: two events for each visitor and site, except for the pairs in `gone`.
fn counts_except(
    node: &RingNode,
    visitors: std::ops::Range<u64>,
    gone: &[(u64, u64)],
) -> BTreeMap<(u64, u64), usize> {
    let sites = node.sites().into_iter();
    let all = sites.flat_map(|site| visitors.clone().map(move |visitor| (site, visitor)));
    let left = all.filter(|row| !gone.contains(row));
    left.map(|row| (row, 2)).collect()
}

async fn archive_each(node: &RingNode, visitors: std::ops::Range<u64>) {
    for visitor in visitors {
        node.submit(visitor..visitor + 1).await;
        node.archive_all().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn visitor_is_removed_from_all_nodes_including_later_events_under_a_new_leader() {
    // Without an urgent removal, replaced objects have a grace period of one hour.
    let ring = Ring::new(eager());
    let nodes = ring.bootstrap_three().await;
    archive_each(&nodes[0], 1..5).await;
    let site = nodes[0].sites()[0];
    let is_gone_up_to = async |index: LogIndex| {
        wait_until("the visitor is removed on every node", async || {
            let mut is_gone = true;
            for node in &nodes {
                node.archiver.run_once(false).await;
                let done = node.archiver.is_removal_complete(SiteId(site), NAME, index);
                is_gone &= done.unwrap();
            }
            is_gone
        })
        .await;
    };
    ring.removals.0.lock().push(visitor_removal(site, 2));
    is_gone_up_to(archived_index(&nodes[0])).await;
    let left = counts_except(&nodes[0], 1..5, &[(site, 2)]);
    for node in &nodes {
        node.assert_tidy().await;
        assert_eq!(node.archived_counts().await, left);
    }
    RingNode::move_leadership(&nodes).await;
    RingNode::submit_via_leader(&nodes, 2).await;
    RingNode::archive_via_leader(&nodes).await;
    let leader = nodes.iter().find(|node| node.partitions().is_leader(GROUP));
    is_gone_up_to(archived_index(leader.unwrap())).await;
    for node in &nodes {
        node.assert_tidy().await;
        let archived = node.archived_counts().await;
        assert!(!archived.contains_key(&(site, 2)), "{archived:?}");
        assert_eq!(archived.len(), left.len(), "other visitors are unchanged");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_rows_are_removed_incrementally_without_rereading_objects() {
    let ring = Ring::new(eager());
    let (node, store) = ring.bootstrap_with_bucket().await;
    archive_each(&node, 1..6).await;
    let site = node.sites()[0];
    for (before, gone) in [
        (1_003, &[(site, 1), (site, 2)][..]),
        (1_004, &[(site, 1), (site, 2), (site, 3)]),
    ] {
        *ring.removals.0.lock() = vec![retention_removal(site, before)];
        wait_until("the removal is recorded", async || {
            node.archiver.run_once(false).await;
            let manifest = node.partitions().archive_manifest(GROUP).unwrap();
            let recorded = manifest
                .removal_progress
                .get(&(SiteId(site), Removal::RETENTION));
            recorded.is_some_and(|recorded| recorded.has_taken && recorded.before_ms == before)
        })
        .await;
        assert_eq!(
            node.archived_counts().await,
            counts_except(&node, 1..6, gone)
        );
        let _gate = store.hold_reads().await;
        let again = tokio::time::timeout(Duration::from_secs(60), node.archiver.run_once(false));
        assert_eq!(
            again.await.unwrap().failures,
            0,
            "the round reads no objects"
        );
    }
    assert!(
        node.listed().await.len() > node.objects().len(),
        "readers of the old objects may finish"
    );
    ring.removals.0.lock().clear();
    node.archiver.run_once(false).await;
    let manifest = node.partitions().archive_manifest(GROUP).unwrap();
    assert_eq!(
        manifest.removal_progress.len(),
        1,
        "the truncation stays recorded"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_object_does_not_delay_a_removal_that_its_index_rules_out() {
    let ring = Ring::new(eager());
    let (node, store) = ring.bootstrap_with_bucket().await;
    archive_each(&node, 5..6).await;
    let site = SiteId(node.sites()[0]);
    let is_complete = async |visitor| {
        *ring.removals.0.lock() = vec![Removal {
            name: visitor,
            ..visitor_removal(site.0, visitor)
        }];
        for _ in 0..5 {
            node.archiver.run_once(false).await;
        }
        let done = node
            .archiver
            .is_removal_complete(site, visitor, archived_index(&node));
        done.unwrap()
    };
    let object = node.objects().into_values().next().unwrap();
    // The archiver reads a reported object again at once, and then not for a while.
    store.set(StoreFault::Altered, ALWAYS);
    node.archive.get(&object).await.unwrap_err();
    node.archiver.run_once(false).await;
    store.set(StoreFault::Altered, 0);
    assert!(is_complete(8).await);
    assert!(node.archive.unreadable().contains(&object));
    assert!(!is_complete(5).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_rows_that_are_archived_later_are_removed_under_the_same_cutoff() {
    let ring = Ring::new(eager());
    let (node, _store) = ring.bootstrap_with_bucket().await;
    let (site, mut gone) = (node.sites()[0], Vec::new());
    *ring.removals.0.lock() = vec![retention_removal(site, 1_010)];
    for visitor in 1..4 {
        archive_each(&node, visitor..visitor + 1).await;
        gone.push((site, visitor));
        wait_until("the expired rows are removed", async || {
            node.archiver.run_once(false).await;
            node.archived_counts().await == counts_except(&node, 1..visitor + 1, &gone)
        })
        .await;
        // This round finds no work, so the next plan covers only the changed folders.
        assert_eq!(node.archiver.run_once(false).await.removed_rows, 0);
    }
}
