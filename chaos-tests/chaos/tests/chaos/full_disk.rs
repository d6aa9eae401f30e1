//! A full disk sheds new events with a clear answer, keeps answering queries, and loses nothing.

use std::time::{Duration, Instant};

use ringtail_chaos::steady::Steady;
use ringtail_harness::{
    client::TestClient,
    process::{WorkloadNode, TestNodeOptions},
};
use ringtail_testkit::SmallDisk;

/// Size of the small disk.
const DISK_MEGABYTES: u32 = 256;
/// What the node is told to keep free.
const RESERVE_BYTES: u64 = 64 << 20;
/// Both changes must be noticed within this.
const NOTICED_AFTER_MAX: Duration = Duration::from_secs(30);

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
    let mut steady = Steady::start(&node).await.unwrap();
    steady.send(&node, 10).await.unwrap();

    disk.fill(RESERVE_BYTES / 2);
    let started = Instant::now();
    let refused = loop {
        if let Err(error) = steady.send(&node, 1).await {
            break error.to_string();
        }
        assert!(
            started.elapsed() < NOTICED_AFTER_MAX,
            "a full disk is not noticed"
        );
    };
    assert!(
        refused.contains("503") && refused.contains("storage_full"),
        "{refused}"
    );
    // What was counted is still told.
    steady.check(&node).await.unwrap();
    let client = TestClient::new().unwrap();
    assert_eq!(client.get(&node.http, "/health/live").await.unwrap().0, 200);
    assert_eq!(
        client.get(&node.http, "/health/ready").await.unwrap().0,
        200
    );

    disk.clear();
    let started = Instant::now();
    while let Err(error) = steady.send(&node, 1).await {
        assert!(
            started.elapsed() < NOTICED_AFTER_MAX,
            "space is not noticed: {error:#}"
        );
    }
    steady.send(&node, 10).await.unwrap();
    steady.check(&node).await.unwrap();
    node.terminate().await.unwrap();
}
