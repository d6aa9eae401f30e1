//! Tests that a node with a full disk rejects new events with a clear error, keeps serving queries and loses nothing.

use std::time::{Duration, Instant};

use ringtail_chaos::steady::BaselineSite;
use ringtail_harness::{
    client::TestClient,
    process::{TestNodeOptions, WorkloadNode},
};
use ringtail_testkit::SmallDisk;

/// The mount option that sets the disk's size.
const DISK_MEGABYTES: u32 = 256;
/// The disk space that the node keeps free.
const RESERVE_BYTES: u64 = 64 << 20;
/// The maximum time for the node to detect a full or freed disk.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_sheds_events_keeps_queries_and_recovers() {
    let Some(disk) = SmallDisk::mount(DISK_MEGABYTES) else {
        return;
    };
    let mut options = TestNodeOptions::new(disk.path().join("data")).unwrap();
    options.environment.push((
        "RINGTAIL_DISK_RESERVE_BYTES".to_owned(),
        RESERVE_BYTES.to_string(),
    ));
    let node = WorkloadNode::start(options).await.unwrap();
    let mut baseline = BaselineSite::start(&node).await.unwrap();
    baseline.send(&node, 10).await.unwrap();

    disk.fill(RESERVE_BYTES / 2);
    let started = Instant::now();
    let rejected = loop {
        if let Err(error) = baseline.send(&node, 1).await {
            break error.to_string();
        }
        assert!(
            started.elapsed() < DETECTION_TIMEOUT,
            "the full disk was not detected"
        );
    };
    assert!(
        rejected.contains("503") && rejected.contains("storage_full"),
        "{rejected}"
    );
    // Queries still return the counted events.
    baseline.check(&node).await.unwrap();
    let client = TestClient::new().unwrap();
    assert_eq!(client.get(&node.http, "/health/live").await.unwrap().0, 200);
    assert_eq!(
        client.get(&node.http, "/health/ready").await.unwrap().0,
        200
    );

    disk.clear();
    let started = Instant::now();
    while let Err(error) = baseline.send(&node, 1).await {
        assert!(
            started.elapsed() < DETECTION_TIMEOUT,
            "the freed space was not detected: {error:#}"
        );
    }
    baseline.send(&node, 10).await.unwrap();
    baseline.check(&node).await.unwrap();
    node.terminate().await.unwrap();
}
