//! Tests that a torn tail of the log is truncated, and that damage anywhere else prevents startup without changing the
//! log.

use std::{
    fs::{self, OpenOptions},
    io::Write,
    path::Path,
};

use ringtail_chaos::steady::BaselineSite;
use ringtail_harness::{
    data_files::newest_segment,
    process::{TestNodeOptions, WorkloadNode},
};

/// The exit code for a data directory that cannot be used.
const DATA_DIRECTORY_EXIT_CODE: Option<i32> = Some(5);

fn append(path: &Path, bytes: &[u8]) {
    OpenOptions::new()
        .append(true)
        .open(path)
        .unwrap()
        .write_all(bytes)
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_torn_tail_is_truncated_without_losing_acknowledged_events() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = WorkloadNode::start(TestNodeOptions::new(folder.path().join("data")).unwrap())
        .await
        .unwrap();
    let mut baseline = BaselineSite::start(&node).await.unwrap();
    for kind in ["zeros", "garbage", "half a record", "one byte"] {
        baseline.send(&node, 20).await.unwrap();
        let options = node.kill().await.unwrap();
        let segment = newest_segment(&options.data_dir).unwrap();
        let whole = fs::read(&segment).unwrap();
        match kind {
            "zeros" => append(&segment, &[0; 5000]),
            "garbage" => append(&segment, &garbage(5000)),
            // The start of an earlier record, as left by an interrupted write.
            "half a record" => append(&segment, whole.get(32..72).unwrap()),
            _ => append(&segment, &[7]),
        }
        node = WorkloadNode::start(options)
            .await
            .unwrap_or_else(|error| panic!("{kind}: {error:#}"));
        baseline
            .check(&node)
            .await
            .unwrap_or_else(|error| panic!("{kind}: {error:#}"));
    }
    node.terminate().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damage_below_the_durable_mark_is_rejected_and_reported() {
    let folder = tempfile::tempdir().unwrap();
    let options = TestNodeOptions::new(folder.path().join("data")).unwrap();
    let node = WorkloadNode::start(options).await.unwrap();
    let mut baseline = BaselineSite::start(&node).await.unwrap();
    baseline.send(&node, 20).await.unwrap();
    // The restart records how far the log was valid.
    let node = WorkloadNode::start(node.kill().await.unwrap())
        .await
        .unwrap();
    baseline.send(&node, 20).await.unwrap();
    let options = node.kill().await.unwrap();
    let segment = newest_segment(&options.data_dir).unwrap();
    let good = fs::read(&segment).unwrap();
    for position in [good.len() / 3, 40, 2] {
        let mut bad = good.clone();
        *bad.get_mut(position).unwrap() ^= 0x40;
        fs::write(&segment, &bad).unwrap();
        let rejection = options.start_expecting_failure().await.unwrap();
        assert_eq!(
            rejection.status.code(),
            DATA_DIRECTORY_EXIT_CODE,
            "{}",
            rejection.message
        );
        assert!(
            rejection.message.contains("segment"),
            "{}",
            rejection.message
        );
        assert_eq!(
            fs::read(&segment).unwrap(),
            bad,
            "a rejected log must be left unchanged"
        );
    }
    fs::write(&segment, &good).unwrap();
    let node = WorkloadNode::start(options).await.unwrap();
    baseline.check(&node).await.unwrap();
    node.terminate().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_without_its_segments_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let node = WorkloadNode::start(TestNodeOptions::new(folder.path().join("data")).unwrap())
        .await
        .unwrap();
    let mut baseline = BaselineSite::start(&node).await.unwrap();
    baseline.send(&node, 20).await.unwrap();
    // A graceful shutdown leaves a checkpoint that refers to log entries.
    let options = node.terminate().await.unwrap();
    fs::remove_file(newest_segment(&options.data_dir).unwrap()).unwrap();
    let rejection = options.start_expecting_failure().await.unwrap();
    assert_eq!(
        rejection.status.code(),
        DATA_DIRECTORY_EXIT_CODE,
        "{}",
        rejection.message
    );
}

/// Returns pseudorandom bytes that are the same in every run.
fn garbage(length: u32) -> Vec<u8> {
    let mixed = |position: u32| {
        position
            .wrapping_mul(2_654_435_761)
            .rotate_left(7)
            .to_le_bytes()[0]
    };
    (0..length).map(mixed).collect()
}
