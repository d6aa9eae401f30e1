//! Tests nodes that are no longer members without knowing it: a removed node, and an old copy of a data directory. They
//! detect this and exit, no other node exits, and no acknowledged event is lost.

use std::{
    fs,
    path::Path,
    process::{Command, Stdio},
    thread,
};

use anyhow::ensure;
use ringtail_testkit::assert_wording;
use tempfile::TempDir;
use tokio::time::{Instant, sleep, timeout};

use crate::support::{
    TestNode,
    ring::{
        POLL_INTERVAL, TIMEOUT, is_converged, ring_of_three, send, wait_for_count, wait_for_ring,
    },
    serve, wait_for,
};

/// Starts a node that must exit by itself, and returns its exit code and stderr.
async fn run_until_exit(data: &Path) -> (Option<i32>, String) {
    let stderr_file = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data, &[]);
    command
        .stdout(Stdio::null())
        .stderr(stderr_file.reopen().unwrap());
    let mut child = command.spawn().unwrap();
    let started_at = Instant::now();
    let code = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break status.code();
        }
        if started_at.elapsed() > TIMEOUT {
            child.kill().unwrap();
            child.wait().unwrap();
            break None;
        }
        sleep(POLL_INTERVAL).await;
    };
    (code, fs::read_to_string(stderr_file.path()).unwrap())
}

fn copy_of(data: &Path) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    let mut copying = Command::new("cp");
    copying.arg("-a").arg(data.join(".")).arg(copy.path());
    assert!(copying.status().unwrap().success());
    copy
}

#[tokio::test]
async fn only_the_old_copy_of_a_data_directory_exits() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..10 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    let data = nodes.remove(1).terminate().await;
    let copy = copy_of(data.path());
    let incarnation = |data: &Path| fs::read(data.join("ages.json")).ok();
    let second = TestNode::start_in(data, &[]);
    wait_for(async || {
        ensure!(
            incarnation(second.data.path()) != incarnation(copy.path()),
            "the incarnation did not advance"
        );
        Ok(())
    })
    .await;
    for number in 10..40 {
        send(&nodes[number as usize % 2], &token, number).await;
    }
    wait_for_count(&second, &token, 40).await;
    // A node that restarts after a crash is not mistaken for a copy.
    let second = TestNode::start_in(second.kill(), &[]);
    wait_for_count(&second, &token, 40).await;
    drop(second.kill());
    // The copy is also detected when it retries.
    for _ in 0..2 {
        let (code, printed) = run_until_exit(copy.path()).await;
        assert_eq!(code, Some(5), "{printed}");
        assert_wording("old_copy_of_node", &printed);
    }
    send(&nodes[0], &token, 40).await;
    for node in &mut nodes {
        assert!(node.is_running());
        wait_for_count(node, &token, 41).await;
    }
}

#[tokio::test]
async fn removed_node_that_keeps_running_detects_it_and_exits() {
    let (mut nodes, token) = ring_of_three().await;
    let removed = nodes.pop().unwrap();
    for arguments in [["drain", "3", "--force"].as_slice(), &["remove", "3"]] {
        let output = nodes[0].cli(arguments);
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{arguments:?}: {printed}");
    }
    let (status, data) = timeout(TIMEOUT, removed.ended()).await.unwrap();
    assert_eq!(status.code(), Some(9));
    let (code, printed) = run_until_exit(data.path()).await;
    assert_eq!(code, Some(9), "{printed}");
    assert!(printed.contains("node 3"), "{printed}");
    assert!(printed.trim_end().ends_with("empty"), "{printed}");
    send(&nodes[1], &token, 0).await;
}

#[tokio::test]
async fn spooled_events_of_a_removed_node_can_be_recovered_manually() {
    let (mut nodes, token) = ring_of_three().await;
    let alone = nodes.pop().unwrap();
    let others: Vec<_> = nodes
        .into_iter()
        .map(|node| (node.peer.clone(), node.kill()))
        .collect();
    for number in 0..12 {
        send(&alone, &token, number).await;
    }
    let data = alone.kill();
    // Start both at once and at their old addresses, because each must find the other.
    let starting = others.into_iter().map(|(address, data)| {
        thread::spawn(move || TestNode::start_in(data, &["--peer", &address]))
    });
    let starting: Vec<_> = starting.collect();
    let started = starting.into_iter().map(|node| node.join().unwrap());
    let mut nodes: Vec<TestNode> = started.collect();
    wait_for_ring(&nodes[0], &token, "led again", |ring| {
        let groups = ring["groups"].as_array().unwrap();
        groups.iter().all(|group| group["leader"].is_number())
    })
    .await;
    let removed = nodes[0].cli(&["remove", "3", "--force"]);
    let printed = String::from_utf8_lossy(&removed.stderr);
    assert!(removed.status.success(), "{printed}");

    let (code, printed) = run_until_exit(data.path()).await;
    assert_eq!(code, Some(9), "{printed}");
    let spool = data.path().join("spool");
    let files = format!("{}/*.spool", spool.display());
    assert!(printed.contains(&files), "{printed}");

    wait_for_ring(&nodes[0], &token, "converged without node 3", |ring| {
        is_converged(ring, 2)
    })
    .await;
    let receiving_data = nodes.remove(0).terminate().await;
    for file in fs::read_dir(&spool).unwrap() {
        let file = file.unwrap();
        if file.file_type().unwrap().is_file() {
            fs::copy(
                file.path(),
                receiving_data.path().join("spool").join(file.file_name()),
            )
            .unwrap();
        }
    }
    nodes.push(TestNode::start_in(receiving_data, &[]));
    // Either node may forward the query to the one that holds the site.
    for node in &nodes {
        wait_for_count(node, &token, 12).await;
    }
}
