//! Tests of replicas on several nodes with real connections: joining, leaving, and equal state at equal indexes.

use std::{collections::BTreeSet, path::Path, time::Duration};

use ringtail_partition::{PartitionError, PartitionOptions, SiteHashes};
use ringtail_proto::{GroupId, LogIndex, NodeId, SiteGeneration, SiteId};
use tokio::time::timeout;

use ringtail_cluster_testkit::{NodeChannels, PartitionNode, SITES, groups};

/// The time after which a wait fails the test.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns options with which every maintenance round checkpoints all sites and purges the log.
fn eager() -> PartitionOptions {
    PartitionOptions {
        dirty_age_ms_max: 0,
        durable_index_age_ms_max: 0,
        ..PartitionOptions::default()
    }
}

async fn start(
    nodes: &NodeChannels,
    id: u64,
    path: &Path,
    hosted: BTreeSet<GroupId>,
) -> PartitionNode {
    let directory = path.join(id.to_string());
    PartitionNode::start_in(nodes, id, &directory, hosted, eager()).await
}

/// Bootstraps a ring, submits events and waits until their log is purged.
async fn bootstrap_node(nodes: &NodeChannels, path: &Path) -> PartitionNode {
    let node = start(nodes, 1, path, groups()).await;
    node.partitions.initialize_single(groups()).await.unwrap();
    node.partitions.ready().await.unwrap();
    for visitor in 1..=3 {
        for site in 1..=SITES {
            node.submit(site, visitor).await;
        }
    }
    node.partitions.run_maintenance().await.unwrap();
    for group in groups() {
        let raft = node.partitions.group(group).unwrap();
        let purged = async {
            while raft
                .metrics()
                .purged
                .is_none_or(|purged| purged.index < LogIndex(5))
            {
                tokio::task::yield_now().await;
            }
        };
        timeout(TIMEOUT, purged).await.expect("the log is purged");
    }
    node
}

/// Returns a group's hashes on a node once it has applied the given entry.
async fn hashes_at(node: &PartitionNode, group: GroupId, index: LogIndex) -> SiteHashes {
    let raft = node.partitions.group(group).unwrap();
    let mut applied = raft.watch_applied();
    let reached = applied.wait_for(|applied| applied.is_some_and(|at| at.index >= index));
    timeout(TIMEOUT, reached)
        .await
        .expect("the replica catches up")
        .unwrap();
    node.partitions.site_hashes(group).await.unwrap()
}

async fn assert_equal(nodes: &[&PartitionNode], group: GroupId) {
    let leader = nodes[0].partitions.group(group).unwrap();
    let index = leader.applied().unwrap().index;
    let expected = hashes_at(nodes[0], group, index).await;
    assert_eq!(expected.index, index);
    assert!(!expected.sites.is_empty());
    for node in &nodes[1..] {
        assert_eq!(hashes_at(node, group, index).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn joining_replica_receives_rows_and_log_and_converges() {
    let directory = tempfile::tempdir().unwrap();
    let nodes = NodeChannels::default();
    let first = bootstrap_node(&nodes, directory.path()).await;
    let second = start(&nodes, 2, directory.path(), BTreeSet::new()).await;
    for group in groups() {
        second
            .partitions
            .open_replica(&second.raft, group)
            .await
            .unwrap();
        let site = (1..=SITES).map(SiteId);
        let site = site
            .into_iter()
            .find(|site| first.partitions.slots().group_of(*site) == group);
        let site = site.unwrap();
        let error = second
            .partitions
            .view::<u64>(SiteGeneration::first(site))
            .await
            .err()
            .unwrap();
        assert!(
            matches!(error, PartitionError::NotInitialized(_)),
            "{error}"
        );
        let leader = first.partitions.group(group).unwrap();
        timeout(TIMEOUT, leader.add_learner(NodeId(2)))
            .await
            .unwrap()
            .unwrap();
        // Events keep arriving during the snapshot transfer.
        first.submit(site.0, 4).await;
        assert_equal(&[&first, &second], group).await;
        let (here, there) = (
            first
                .partitions
                .view::<u64>(SiteGeneration::first(site))
                .await
                .unwrap(),
            second
                .partitions
                .view::<u64>(SiteGeneration::first(site))
                .await
                .unwrap(),
        );
        assert_eq!((here.view, here.leader_time), (8, there.leader_time));
        assert_eq!(here.view, there.view);
    }
    for status in second.partitions.status() {
        assert!(status.is_initialized && !status.is_leader);
        assert_eq!(status.received_bytes, None);
        assert!(
            status.events <= 8,
            "the state arrived as a snapshot: {status:?}"
        );
    }
    // The second node keeps its data across a restart, and both nodes converge again.
    second.stop().await;
    for site in 1..=SITES {
        first.submit(site, 5).await;
    }
    let second = start(&nodes, 2, directory.path(), groups()).await;
    for group in groups() {
        assert_equal(&[&first, &second], group).await;
    }
    second.stop().await;
    first.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_behind_the_purged_log_catches_up_from_a_snapshot() {
    let directory = tempfile::tempdir().unwrap();
    let nodes = NodeChannels::default();
    let first = bootstrap_node(&nodes, directory.path()).await;
    let second = start(&nodes, 2, directory.path(), groups()).await;
    let group = GroupId(1);
    let leader = first.partitions.group(group).unwrap();
    timeout(TIMEOUT, leader.add_learner(NodeId(2)))
        .await
        .unwrap()
        .unwrap();
    assert_equal(&[&first, &second], group).await;
    second.stop().await;
    nodes.lock().remove(&NodeId(2));
    let before = leader.applied().unwrap().index;
    for visitor in 5..=8 {
        for site in 1..=SITES {
            first.submit(site, visitor).await;
        }
        first.partitions.run_maintenance().await.unwrap();
    }
    let purged = async {
        while leader
            .metrics()
            .purged
            .is_none_or(|purged| purged.index <= before)
        {
            tokio::task::yield_now().await;
        }
    };
    timeout(TIMEOUT, purged).await.expect("the log is purged");
    let second = start(&nodes, 2, directory.path(), groups()).await;
    assert_equal(&[&first, &second], group).await;
    let status = second.partitions.status();
    assert!(
        status[0].events < 2 * SITES,
        "the state arrived as a snapshot: {status:?}"
    );
    second.stop().await;
    first.stop().await;
}
