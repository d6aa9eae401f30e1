//! Disks that are really full: nodes refuse and wait, and go on by themselves when there is room.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::json;
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep},
};

use crate::{
    small_disk::SmallDisk,
    support::{
        Node,
        ring::{LOOK, PATIENCE, SITE, is_settled, send, try_to_send_to, until_counted, until_ring},
    },
};

/// Less than the default, so that a small disk has room for more.
const RESERVE: (&str, &str) = ("RINGTAIL_DISK_RESERVE_BYTES", "50000000");
/// And every round of duties writes checkpoints.
const SETTINGS: &[(&str, &str)] = &[RESERVE, ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
/// Long enough for every duty of a node to meet the full disk.
const FULL_FOR: Duration = Duration::from_secs(5);

#[tokio::test]
async fn a_ring_whose_disks_are_full_to_the_last_byte_loses_no_node_and_no_event() {
    let Some(disk) = SmallDisk::mount(1_000) else {
        return;
    };
    let data = || tempfile::tempdir_in(disk.path()).unwrap();
    let first = Node::start_with(data(), &[], SETTINGS);
    let token = first.token();
    let site = json!({"domain": SITE});
    first.admin(Method::POST, "/api/v1/sites", site).await;
    let second = first.start_joining_in(data(), SETTINGS);
    let third = first.start_joining_in(data(), SETTINGS);
    let mut nodes = vec![first, second, third];
    for node in &nodes {
        until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
    // The disk fills under traffic, so that checkpoints are due when its last byte goes.
    for number in 0..30 {
        disk.fill((590 - 10 * number) << 20);
        send(&nodes[number as usize % 3], &token, number).await;
    }
    disk.fill(0);
    for (number, node) in (30..).zip(&nodes) {
        until_refused(node, &token, number).await;
    }
    sleep(FULL_FOR).await;
    for node in &mut nodes {
        assert!(node.is_running());
    }
    // One that starts now waits for room, too; its end gave back what it had deleted.
    let data = nodes.remove(2).kill();
    disk.fill(0);
    let back = spawn_blocking(move || Node::start_with(data, &[], SETTINGS));
    sleep(FULL_FOR).await;
    assert!(!back.is_finished());

    disk.clear();
    nodes.push(back.await.unwrap());
    // The same events once more, as clients repeat what was refused.
    for (number, node) in (30..).zip(&nodes) {
        send(node, &token, number).await;
    }
    for node in &mut nodes {
        until_counted(node, &token, 33).await;
        assert!(node.is_running());
    }
}

async fn until_refused(node: &Node, token: &str, number: u64) {
    let begin = Instant::now();
    loop {
        let (status, answer) = try_to_send_to(node, token, SITE, number).await;
        if status == StatusCode::SERVICE_UNAVAILABLE && answer.to_string().contains("storage_full")
        {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "{status} {answer}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn erasing_waits_for_room_on_the_disk_and_says_so() {
    let Some(disk) = SmallDisk::mount(700) else {
        return;
    };
    let data = tempfile::tempdir_in(disk.path()).unwrap();
    let node = Node::start_with(data, &[], SETTINGS);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in 0..5 {
        send(&node, &token, number).await;
    }
    // Enough to serve, not enough to fill the engine's journal up.
    disk.fill(150 << 20);
    let path = format!("/api/v1/sites/{SITE}");
    let erasure = node.admin(Method::DELETE, &path, json!({})).await;
    let path = format!("/api/v1/erasures/{}", erasure["id"].as_str().unwrap());
    let until = async |what: &str, is_so: fn(&serde_json::Value) -> bool| {
        let begin = Instant::now();
        loop {
            let erasure = node.admin(Method::GET, &path, json!({})).await;
            if is_so(&erasure) {
                return;
            }
            assert!(begin.elapsed() < 4 * PATIENCE, "not {what}: {erasure:#}");
            sleep(LOOK).await;
        }
    };
    until("waiting", |erasure| {
        erasure["nodes"][0]["waits_for_free_bytes"].as_u64() > Some(150 << 20)
    })
    .await;
    let id = erasure["id"].as_str().unwrap();
    let status = node.cli(&["erase", "status", id]).stdout;
    let status = String::from_utf8(status).unwrap();
    assert!(status.contains("node 1 waits until "), "{status}");
    disk.clear();
    until("done", |erasure| erasure["state"] == "done").await;
}
