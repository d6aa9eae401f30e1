//! The log and Raft groups of a simulated node, on a disk that has latency and can be full.

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::Context as _;
use ringtail_log::{LogDriver, LogOptions, SegmentLog};
use ringtail_proto::NodeId;
use ringtail_raft::{PeerTransport, RaftNode, RaftOptions, SnapshotStaging, TailLimits};
use tokio::{task::JoinHandle, time::sleep};

use crate::{host::SimHost, peers::SimPeers, ring::SimRing};

/// The interval at which the writer checks a full disk for free space.
const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(250);
const SEGMENT_BYTES_MAX: u64 = 32 << 10;
/// Short enough that an absent node sometimes gets entries and sometimes a snapshot.
const TAIL: TailLimits = TailLimits {
    age_max: Duration::from_secs(2),
    log_bytes_max: u64::MAX,
};

pub(super) fn start_raft(
    ring: &SimRing,
    host: &Arc<SimHost>,
    node: NodeId,
    peers: &SimPeers,
) -> anyhow::Result<(Arc<RaftNode>, JoinHandle<()>)> {
    let disk = Arc::new(host.disk());
    let options = LogOptions {
        segment_bytes_max: SEGMENT_BYTES_MAX,
        ..LogOptions::default()
    };
    let (log, driver, report) = SegmentLog::open_driven(disk.clone(), Path::new("/log"), options)
        .context("cannot open the log")?;
    if report.torn_tail.is_some() {
        ring.record(format!("node {node} truncates a torn tail"));
    }
    let writing = tokio::spawn(drive(driver, Arc::clone(host)));
    let transport = PeerTransport {
        channels: peers.channels(),
        staging: Some(SnapshotStaging::open(disk, Path::new("/snapshots"))?),
    };
    let options = ring.bug.fault().raft_options(RaftOptions {
        tail: TAIL,
        ..RaftOptions::new(node)
    });
    let raft = RaftNode::start(options, log, transport)?;
    Ok((Arc::new(raft), writing))
}

/// Drives the log with the disk's latency for each write and sync. A full disk accepts no writes.
async fn drive(driver: LogDriver, host: Arc<SimHost>) {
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
