//! The backup of a simulated ring's partitions, and their restore on a new machine.

use std::{collections::BTreeSet, path::Path, sync::Arc, time::Duration};

use anyhow::Context as _;
use ringtail_aggregator::Aggregator;
use ringtail_archive::{BackupStore, object_store::memory::InMemory};
use ringtail_backup::{BackupRestorer, KnownParts, Uploader};
use ringtail_log::{LogOptions, SegmentLog};
use ringtail_partition::{
    GroupSnapshotView, LocalSpawner, PartitionDeps, PartitionOptions, Partitions, SharedLog,
};
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{PeerTransport, RaftNode, RaftOptions};
use tokio::time::{sleep, timeout};

use crate::{
    bucket::{self, SimBucket},
    host::SimHost,
    node::log::drive,
    ring::SimRing,
};

const NODE: NodeId = NodeId(1);
const LEADER_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns the restored partitions, which run as long as their Raft node and their bucket exist.
pub(crate) async fn back_up_and_restore(
    ring: &SimRing,
) -> anyhow::Result<(RaftNode, SimBucket, Arc<Partitions>)> {
    let (archive, bucket) = (ring.bucket.open().await?, SimBucket::new()?);
    let location =
        BackupStore::open_store(Arc::new(InMemory::new()), bucket::location(), "simulated").await?;
    let uploader = Uploader {
        location: location.clone(),
        progress: Arc::default(),
    };
    let host = SimHost::new(0, 0, false);
    let (log, driver, _) = SegmentLog::open_driven(
        Arc::new(host.disk()),
        Path::new("/log"),
        LogOptions::default(),
    )?;
    tokio::spawn(drive(driver, Arc::clone(&host)));
    let restorer = BackupRestorer {
        location,
        node: NODE,
        store: bucket.store_of(&host).await?,
        log: Arc::clone(&log),
        archive: Some(bucket.open().await?),
    };
    let slots = ring
        .any_running()
        .context("no node is running")?
        .partitions
        .slots();
    let groups: BTreeSet<GroupId> = slots.partitions().into_keys().collect();
    for group in &groups {
        let snapshot = timeout(LEADER_TIMEOUT, snapshot_of_leader(ring, *group)).await;
        let snapshot =
            snapshot.with_context(|| format!("no node takes a snapshot of group {group}"))?;
        restorer
            .restore_partition(
                &uploader
                    .upload_partition(snapshot, Some(&archive), &KnownParts::default())
                    .await?,
            )
            .await?;
    }
    let deps = PartitionDeps {
        store: restorer.store,
        log: Arc::new(SharedLog(Arc::clone(&log))),
        clock: Arc::new(host.clock.clone()),
        spawner: LocalSpawner::new(),
        node_log_bytes: Arc::default(),
    };
    let raft = RaftNode::start(RaftOptions::new(NODE), log, PeerTransport::none())?;
    let partitions = Partitions::open(
        &raft,
        (*slots).clone(),
        groups,
        Arc::new(Aggregator::default()),
        deps,
        PartitionOptions::default(),
    )
    .await?;
    partitions.ready().await?;
    Ok((raft, bucket, partitions))
}

async fn snapshot_of_leader(ring: &SimRing, group: GroupId) -> GroupSnapshotView {
    loop {
        for (_, node) in ring.running() {
            if let Ok(snapshot) = node.partitions.snapshot_view(group).await {
                return snapshot;
            }
        }
        sleep(Duration::from_millis(200)).await;
    }
}
