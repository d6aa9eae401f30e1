//! The log and Raft groups of a simulated node, on a disk that has latency and can be full.

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::Context as _;
use ringtail_checkpoint::CheckpointStore as _;
use ringtail_log::{LogDriver, LogOptions, SegmentLog, has_recorded_end, replace_log};
use ringtail_membership::{expects_recorded_end, query_peer_replicas};
use ringtail_metadata::{METADATA_GROUP, MetadataMachine};
use ringtail_partition::StoredPartition;
use ringtail_raft::{PeerTransport, RaftNode, RaftOptions, SnapshotStaging, TailLimits};
use tokio::{task::JoinHandle, time::sleep};

use crate::{
    host::{SimHost, SimIdentity},
    peers::SimPeers,
    ring::SimRing,
};

/// The interval at which the writer checks a full disk for free space.
const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(250);
const SEGMENT_BYTES_MAX: u64 = 32 << 10;
/// Short enough that an absent node sometimes gets entries and sometimes a snapshot.
const TAIL: TailLimits = TailLimits {
    age_max: Duration::from_secs(2),
    log_bytes_max: u64::MAX,
};

pub(super) async fn start_raft(
    ring: &SimRing,
    host: &Arc<SimHost>,
    identity: &SimIdentity,
    peers: &SimPeers,
) -> anyhow::Result<(Arc<RaftNode>, JoinHandle<()>)> {
    let (node, disk, directory) = (identity.node, Arc::new(host.disk()), Path::new("/log"));
    let options = LogOptions {
        segment_bytes_max: SEGMENT_BYTES_MAX,
        ..LogOptions::default()
    };
    let staging = SnapshotStaging::open(disk.clone(), Path::new("/snapshots"))?;
    let open = || SegmentLog::open_driven(disk.clone(), directory, options.clone());
    let view = MetadataMachine::open(Arc::new(host.store.clone()))?.view();
    let intact = if expects_recorded_end(&view, node) && !has_recorded_end(&*disk, directory)? {
        None
    } else {
        match open() {
            Err(error) if error.is_damage() => None,
            Ok((log, ..)) if has_lost_rows(host, &log, &staging).await? => None,
            opened => Some(opened.context("cannot open the log")?),
        }
    };
    let (log, driver, report) = match intact {
        Some(opened) => opened,
        None => {
            let mut addresses = view.peer_addresses();
            addresses.extend(identity.peers.clone());
            let connect = |addresses: &_| {
                peers.set_addresses(addresses);
                Ok(peers.channels())
            };
            let promises = query_peer_replicas(node, connect, addresses)
                .await?
                .promises;
            replace_log(&*disk, directory, &options, &promises)?;
            ring.record(format!("node {node} replaces its log"));
            open()?
        }
    };
    if report.torn_tail.is_some() {
        ring.record(format!("node {node} truncates a torn tail"));
    }
    let writing = tokio::spawn(drive(driver, Arc::clone(host)));
    let transport = PeerTransport {
        channels: peers.channels(),
        staging: Some(staging),
    };
    let options = ring.bug.fault().raft_options(RaftOptions {
        tail: TAIL,
        ..RaftOptions::new(node)
    });
    let raft = RaftNode::start(options, log, transport)?;
    Ok((Arc::new(raft), writing))
}

async fn has_lost_rows(
    host: &SimHost,
    log: &Arc<SegmentLog>,
    staging: &SnapshotStaging,
) -> anyhow::Result<bool> {
    for group in log.groups() {
        let durable_index = if group == METADATA_GROUP {
            MetadataMachine::open(Arc::new(host.store.clone()))?
                .current_durable_index()
                .position
        } else {
            StoredPartition::load(group, host.store.group(group)?.snapshot())?.durable_index()
        };
        if staging
            .is_state_missing(&log.group(group), durable_index)
            .await?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Drives the log with the disk's latency for each write and sync. A full disk accepts no writes.
pub(crate) async fn drive(driver: LogDriver, host: Arc<SimHost>) {
    let mut driver = driver;
    loop {
        driver.waiting().await;
        let sync_us = host.sync_us.load(std::sync::atomic::Ordering::Relaxed);
        sleep(Duration::from_micros(sync_us)).await;
        while host.is_full() {
            driver.set_full(true);
            sleep(SPACE_RETRY_INTERVAL).await;
        }
        driver.set_full(false);
        match driver.step() {
            Some(next) => driver = next,
            None => return,
        }
    }
}
