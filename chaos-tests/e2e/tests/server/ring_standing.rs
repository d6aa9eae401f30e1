//! Nodes on which the ring does not count any more, though they do not know it: one that was removed, and an old copy of a
//! data directory. They find out and end; nobody else does, and no acknowledged event is lost.

use std::{
    fs,
    path::Path,
    process::{Command, Stdio},
    thread,
};

use tempfile::TempDir;
use tokio::time::{Instant, sleep, timeout};

use crate::support::{
    TestNode,
    ring::{LOOK, PATIENCE, is_settled, ring_of_three, send, until_counted, until_ring},
    serve,
};

/// Starts a node that has to end by itself; its exit code, and what it said.
async fn end_of(data: &Path) -> (Option<i32>, String) {
    let said = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data, &[]);
    command.stdout(Stdio::null()).stderr(said.reopen().unwrap());
    let mut child = command.spawn().unwrap();
    let begin = Instant::now();
    let code = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break status.code();
        }
        if begin.elapsed() > PATIENCE {
            child.kill().unwrap();
            child.wait().unwrap();
            break None;
        }
        sleep(LOOK).await;
    };
    (code, fs::read_to_string(said.path()).unwrap())
}

fn copy_of(data: &Path) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    let mut copying = Command::new("cp");
    copying.arg("-a").arg(data.join(".")).arg(copy.path());
    assert!(copying.status().unwrap().success());
    copy
}

#[tokio::test]
async fn an_old_copy_of_a_data_directory_ends_and_nobody_else() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..10 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    let data = nodes.remove(1).terminate().await;
    let copy = copy_of(data.path());
    let age = |data: &Path| fs::read(data.join("ages.json")).ok();
    let second = TestNode::start_in(data, &[]);
    let begin = Instant::now();
    while age(second.data.path()) == age(copy.path()) {
        assert!(begin.elapsed() < PATIENCE, "it grows no older");
        sleep(LOOK).await;
    }
    for number in 10..40 {
        send(&nodes[number as usize % 2], &token, number).await;
    }
    until_counted(&second, &token, 40).await;
    // A crash makes no copy of it.
    let second = TestNode::start_in(second.kill(), &[]);
    until_counted(&second, &token, 40).await;
    drop(second.kill());
    // Nor does the copy come to pass for the node by trying again.
    for _ in 0..2 {
        let (code, said) = end_of(copy.path()).await;
        assert_eq!(code, Some(5), "{said}");
        assert!(said.contains("is an old copy"), "{said}");
    }
    send(&nodes[0], &token, 40).await;
    for node in &mut nodes {
        assert!(node.is_running());
        until_counted(node, &token, 41).await;
    }
}

#[tokio::test]
async fn a_node_that_was_removed_and_runs_on_finds_out_and_ends() {
    let (mut nodes, token) = ring_of_three().await;
    let removed = nodes.pop().unwrap();
    for arguments in [["drain", "3", "--force"].as_slice(), &["remove", "3"]] {
        let output = nodes[0].cli(arguments);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{arguments:?}: {said}");
    }
    let (status, data) = timeout(PATIENCE, removed.ended()).await.unwrap();
    assert_eq!(status.code(), Some(9));
    let (code, said) = end_of(data.path()).await;
    assert_eq!(code, Some(9), "{said}");
    assert!(said.contains("node 3 has left the ring"), "{said}");
    assert!(said.contains("no events wait in its spool"), "{said}");
    send(&nodes[1], &token, 0).await;
}

#[tokio::test]
async fn events_in_the_spool_of_a_removed_node_are_brought_to_the_ring_by_hand() {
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
    // Together, and where they were: either has to find the other.
    let starting = others.into_iter().map(|(address, data)| {
        thread::spawn(move || TestNode::start_in(data, &["--peer", &address]))
    });
    let starting: Vec<_> = starting.collect();
    let started = starting.into_iter().map(|node| node.join().unwrap());
    let mut nodes: Vec<TestNode> = started.collect();
    until_ring(&nodes[0], &token, "led again", |ring| {
        let groups = ring["groups"].as_array().unwrap();
        groups.iter().all(|group| group["leader"].is_number())
    })
    .await;
    let removed = nodes[0].cli(&["remove", "3", "--force"]);
    let said = String::from_utf8_lossy(&removed.stderr);
    assert!(removed.status.success(), "{said}");

    let (code, said) = end_of(data.path()).await;
    assert_eq!(code, Some(9), "{said}");
    let spool = data.path().join("spool");
    let advice = format!("copy {}/*.spool into its spool", spool.display());
    assert!(said.contains(&advice), "{said}");

    until_ring(&nodes[0], &token, "settled without it", |ring| {
        is_settled(ring, 2)
    })
    .await;
    let keeper = nodes.remove(0).terminate().await;
    for file in fs::read_dir(&spool).unwrap() {
        let file = file.unwrap();
        if file.file_type().unwrap().is_file() {
            fs::copy(
                file.path(),
                keeper.path().join("spool").join(file.file_name()),
            )
            .unwrap();
        }
    }
    nodes.push(TestNode::start_in(keeper, &[]));
    // Each of the two may ask the other, which holds the site.
    for node in &nodes {
        until_counted(node, &token, 12).await;
    }
}
