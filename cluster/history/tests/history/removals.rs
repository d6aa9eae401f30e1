//! Rows that have to go are gone from every object of every node, and nothing else is.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ringtail_archive::{Archive, ArchiveOptions, StoreLocation};
use ringtail_history::{Removal, RemovedRows};
use ringtail_proto::{LogIndex, SiteId, UnixMillis, VisitorId};

use crate::support::{GROUP, Ring, RingNode, eager, faults::FaultStore, until};

const NAME: u64 = 7;

fn visitor_goes(site: u64, visitor: u64) -> Removal {
    Removal {
        site: SiteId(site),
        name: NAME,
        before: UnixMillis(i64::MAX),
        rows: RemovedRows::Chosen(Arc::new(move |row| row.visitor == Some(VisitorId(visitor)))),
        is_urgent: true,
    }
}

/// Events of visitor `n` are stamped 1,000 + n.
fn older_goes(site: u64, before: i64) -> Removal {
    Removal {
        site: SiteId(site),
        name: Removal::RETENTION,
        before: UnixMillis(before),
        rows: RemovedRows::Past,
        is_urgent: false,
    }
}

fn sealed(node: &RingNode) -> LogIndex {
    let state = node.partitions().archive_state(GROUP).unwrap();
    state.archived.unwrap()
}

/// Two events of each visitor on each site, but for some.
fn all_but(
    node: &RingNode,
    visitors: std::ops::Range<u64>,
    gone: &[(u64, u64)],
) -> BTreeMap<(u64, u64), usize> {
    let sites = node.sites().into_iter();
    let all = sites.flat_map(|site| visitors.clone().map(move |visitor| (site, visitor)));
    let left = all.filter(|row| !gone.contains(row));
    left.map(|row| (row, 2)).collect()
}

async fn seal_each(node: &RingNode, visitors: std::ops::Range<u64>) {
    for visitor in visitors {
        node.submit(visitor..visitor + 1).await;
        node.seal().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_visitor_goes_from_all_nodes_at_once_and_later_events_follow_under_another_leader() {
    // Replaced objects have an hour's grace otherwise.
    let ring = Ring::new(eager());
    let nodes = ring.found_three().await;
    seal_each(&nodes[0], 1..5).await;
    let site = nodes[0].sites()[0];
    let is_gone_up_to = async |index: LogIndex| {
        until("it is gone everywhere", async || {
            let mut is_gone = true;
            for node in &nodes {
                node.archivist.run_once(false).await;
                let done = node.archivist.is_carried_out(SiteId(site), NAME, index);
                is_gone &= done.unwrap();
            }
            is_gone
        })
        .await;
    };
    ring.removals.0.lock().push(visitor_goes(site, 2));
    is_gone_up_to(sealed(&nodes[0])).await;
    let left = all_but(&nodes[0], 1..5, &[(site, 2)]);
    for node in &nodes {
        node.assert_tidy().await;
        assert_eq!(node.archived().await, left);
    }
    RingNode::lead_by_another(&nodes).await;
    RingNode::submit_by_any(&nodes, 2).await;
    RingNode::seal_by_any(&nodes).await;
    let leader = nodes.iter().find(|node| node.partitions().is_leader(GROUP));
    is_gone_up_to(sealed(leader.unwrap())).await;
    for node in &nodes {
        node.assert_tidy().await;
        let archived = node.archived().await;
        assert!(!archived.contains_key(&(site, 2)), "{archived:?}");
        assert_eq!(archived.len(), left.len(), "others count as before");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_too_old_goes_by_and_by_and_nothing_is_read_twice_for_it() {
    let ring = Ring::new(eager());
    let store = FaultStore::new();
    let options = ArchiveOptions::new(StoreLocation::parse("s3://bucket").unwrap());
    let archive = Archive::open_store(Arc::new(store.clone()), options, "ring");
    let node = ring.start_over(1, &[GROUP], archive.await.unwrap()).await;
    node.initialize().await;
    seal_each(&node, 1..6).await;
    let site = node.sites()[0];
    for (before, gone) in [
        (1_003, &[(site, 1), (site, 2)][..]),
        (1_004, &[(site, 1), (site, 2), (site, 3)]),
    ] {
        *ring.removals.0.lock() = vec![older_goes(site, before)];
        until("it is noted", async || {
            node.archivist.run_once(false).await;
            let manifest = node.partitions().archive_manifest(GROUP).unwrap();
            let noted = manifest.removal_progress.get(&(SiteId(site), Removal::RETENTION));
            noted.is_some_and(|noted| noted.has_taken && noted.before_ms == before)
        })
        .await;
        assert_eq!(node.archived().await, all_but(&node, 1..6, gone));
        let _gate = store.hold_reads().await;
        let again = tokio::time::timeout(Duration::from_secs(60), node.archivist.run_once(false));
        assert_eq!(again.await.unwrap().failures, 0, "it reads nothing");
    }
    assert!(
        node.listed().await.len() > node.objects().len(),
        "readers of the old objects may finish"
    );
    ring.removals.0.lock().clear();
    node.archivist.run_once(false).await;
    let manifest = node.partitions().archive_manifest(GROUP).unwrap();
    assert_eq!(manifest.removal_progress.len(), 1, "that something went stays known");
}
