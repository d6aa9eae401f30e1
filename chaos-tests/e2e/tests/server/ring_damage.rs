//! Tests that a node finds damage in its log, store and archive, and repairs it from its peers.

use std::{
    fs,
    path::{Path, PathBuf},
    thread,
};

use anyhow::{Context as _, ensure};
use reqwest::Method;
use ringtail_checkpoint::{CheckpointStore as _, EmbeddedOptions, EmbeddedStore};
use ringtail_harness::{
    data_files::{files_below, newest_segment},
    file_damage::FileDamage,
};
use ringtail_proto::GroupId;
use serde_json::{Value, json};

use crate::{
    ring_verify::archived_files,
    support::{
        PARTITIONS, TestNode, WITHOUT_ARCHIVE,
        ring::{SITE, ring_of_three, ring_of_three_with, send, wait_for_count},
        serve, wait_for, wait_long_for,
    },
};

/// Archives events within seconds, and checks all files continuously.
const SCRUBBING: &[(&str, &str)] = &[
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ("RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX", "1"),
    ("RINGTAIL_SCRUB_INTERVAL_SECONDS", "1"),
    ("RINGTAIL_SCRUB_PERCENT_MAX", "50"),
];

fn remove_newest_segment(data: &Path) {
    fs::remove_file(newest_segment(data).unwrap()).unwrap();
}

pub(crate) fn flip_bit(file: &Path, place: usize) {
    let mut content = fs::read(file).unwrap();
    content[place] ^= 4;
    fs::write(file, content).unwrap();
}

pub(crate) fn open_store(data: &Path) -> EmbeddedStore {
    EmbeddedStore::open(&data.join("store"), EmbeddedOptions::default()).unwrap()
}

/// Moves the partitions' rows of a stopped node into table files, and flips a bit in the middle of the largest one. The
/// rows in its first and last blocks, which a start reads, stay intact.
pub(crate) fn damage_store(data: &Path) -> PathBuf {
    let store = open_store(data);
    let groups: Vec<GroupId> = (1..=PARTITIONS).map(GroupId).collect();
    assert!(store.purge_removed(&groups).unwrap());
    drop(store);
    let size = |file: &PathBuf| fs::metadata(file).unwrap().len() as usize;
    let tables = files_below(&data.join("store"), "/tables/");
    let largest = tables.into_iter().max_by_key(size).unwrap();
    flip_bit(&largest, size(&largest) / 2);
    largest
}

/// Sends page views with incompressible properties, one in each of the last `hours` hours.
pub(crate) async fn send_large_history(node: &TestNode, hours: i64) {
    let events = (1..=hours).map(|hour| {
        let noise = |_| (0..12).map(|_| uuid::Uuid::new_v4().to_string()).collect::<String>();
        let names = (0..10).map(|number| format!("p{number}"));
        json!({
            "name": "pageview",
            "url": format!("https://{SITE}/"),
            "visitor": format!("visitor {hour}"),
            "time": (jiff::Timestamp::now() - jiff::SignedDuration::from_hours(hour)).to_string(),
            "props": names.zip((0..10).map(noise).map(Value::from)).collect::<serde_json::Map<_, _>>(),
        })
    });
    let batch = json!({"site": SITE, "events": events.collect::<Vec<_>>()});
    node.admin(Method::POST, "/api/v1/events", batch).await;
}

pub(crate) async fn wait_for_finding(node: &TestNode, token: &str, kind: &str) {
    wait_long_for(async || {
        let status = node.cli_as(token, &["status", "--json"]).stdout;
        let status = String::from_utf8_lossy(&status).into_owned();
        ensure!(status.contains(&format!("\"{kind}\"")), "{status}");
        Ok(())
    })
    .await;
}

pub(crate) async fn node_with_site(environment: &[(&str, &str)]) -> (TestNode, String) {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], environment);
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let token = node.token();
    (node, token)
}

#[tokio::test(flavor = "multi_thread")]
async fn single_node_without_the_end_of_its_log_starts_only_if_the_loss_is_accepted() {
    let (node, token) = node_with_site(&[]).await;
    send(&node, &token, 0).await;
    let node = TestNode::start_in(node.kill(), &[]);
    send(&node, &token, 1).await;
    let data = node.kill();
    remove_newest_segment(data.path());
    let refused = serve(data.path(), &[]).output().unwrap();
    assert_eq!(refused.status.code(), Some(5), "{refused:?}");
    fs::remove_file(data.path().join("log/end")).unwrap();
    wait_for_count(&TestNode::start_in(data, &[]), &token, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_without_the_end_of_its_log_does_not_outvote_the_intact_replica() {
    assert_intact_replica_wins(remove_newest_segment).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: restarts two rings"]
async fn node_without_the_record_of_its_log_end_does_not_outvote_the_intact_replica() {
    assert_intact_replica_wins(|data| {
        FileDamage::Truncated(0.5)
            .apply(&newest_segment(data).unwrap())
            .unwrap();
        flip_bit(&data.join("log/end"), 5);
    })
    .await;
    assert_intact_replica_wins(|data| fs::remove_dir_all(data.join("log")).unwrap()).await;
}

/// Damages the log of one of the two nodes that have acknowledged 20 events, and starts it beside the third node first.
async fn assert_intact_replica_wins(damage: impl Fn(&Path)) {
    let (mut nodes, token) = ring_of_three().await;
    let addresses: Vec<String> = nodes.iter().map(|node| node.peer.clone()).collect();
    let behind = nodes.pop().unwrap().terminate().await;
    for number in 0..20 {
        send(&nodes[0], &token, number).await;
    }
    wait_for_count(&nodes[1], &token, 20).await;
    let (damaged, intact) = (nodes.pop().unwrap().kill(), nodes.pop().unwrap().kill());
    damage(damaged.path());
    let start = |data, number: usize| {
        let address = addresses[number].clone();
        thread::spawn(move || TestNode::start_in(data, &["--peer", &address]))
    };
    let (behind, damaged) = (start(behind, 2), start(damaged, 1));
    // This returns only after its wait for leaders, in which the two nodes could have elected one.
    let behind = behind.join().unwrap();
    assert!(!damaged.is_finished());
    let (intact, damaged) = (start(intact, 0).join().unwrap(), damaged.join().unwrap());
    for node in [&intact, &damaged, &behind] {
        wait_for_count(node, &token, 20).await;
    }
    wait_for_finding(&damaged, &token, "well").await;
    // The repaired node is part of the quorum again.
    drop(intact.kill());
    send(&damaged, &token, 20).await;
    wait_for_count(&damaged, &token, 21).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_store_and_archive_are_found_and_repaired_without_an_operator() {
    let (mut nodes, token) = ring_of_three_with(SCRUBBING).await;
    send_large_history(&nodes[0], 60).await;
    wait_for_count(&nodes[0], &token, 60).await;
    let object = wait_for(async || {
        archived_files(&nodes[0], &token)
            .pop()
            .context("the events are not archived")
    })
    .await;
    let address = nodes[0].peer.clone();
    let data = nodes.remove(0).terminate().await;
    let table = damage_store(data.path());

    let intact = fs::read(&object).unwrap();
    flip_bit(&object, intact.len() / 2);
    let node = TestNode::start_with(data, &["--peer", &address], SCRUBBING);
    wait_for_finding(&nodes[0], &token, "store_damaged").await;
    wait_for_count(&node, &token, 60).await;
    wait_for(async || {
        ensure!(!table.exists(), "the store is not repaired");
        ensure!(fs::read(&object)? == intact, "the archive is not repaired");
        Ok(())
    })
    .await;
    wait_for_finding(&node, &token, "well").await;
    // Alone, the node can only answer from its own replica.
    drop(nodes);
    wait_for_count(&node, &token, 60).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn single_node_without_an_archive_reports_a_damaged_store_and_keeps_it() {
    let (node, token) = node_with_site(WITHOUT_ARCHIVE).await;
    send_large_history(&node, 60).await;
    let data = node.terminate().await;
    let table = damage_store(data.path());
    let node = TestNode::start_with(data, &[], &[&SCRUBBING[2..], WITHOUT_ARCHIVE].concat());
    wait_for_finding(&node, &token, "store_damaged").await;
    assert_eq!(node.cli(&["status"]).status.code(), Some(11));
    assert!(table.exists());
}
