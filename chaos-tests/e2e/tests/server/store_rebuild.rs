//! Tests that a node replaces a damaged store, from its archive or from its peers.

use std::{fs, path::Path};

use anyhow::ensure;
use reqwest::Method;
use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, GroupKey};
use ringtail_harness::{data_files::files_below, file_damage::FileDamage};
use ringtail_proto::GroupId;
use serde_json::{Value, json};

use crate::{
    erase::{
        erasures::{cli, wait_for_state},
        retention::{import, wait_for_rows},
    },
    ring_damage::{
        damage_store, flip_bit, node_with_site, open_store, send_large_history, wait_for_finding,
    },
    ring_verify::{
        WITHOUT_SCRUB, archived_files, state_hashes, wait_for_replacement, wait_until_verified,
    },
    support::{
        TestNode, WITHOUT_ARCHIVE,
        ring::{SITE, restart_all, ring_of_three_with, send, send_to, wait_for_count, wait_until},
        serve, wait_for,
    },
};

/// Sends one order of each user, hours ago. Repeating the call sends duplicates.
async fn send_orders(node: &TestNode, users: &[&str]) {
    let events = (1..).zip(users).map(|(number, user)| {
        let time = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(5 * number);
        json!({
            "id": user, "order_id": user, "visitor": format!("laptop of {user}"), "user_id": user,
            "name": "purchase",
            "url": format!("https://{SITE}/thanks"), "time": time.to_string(),
            "revenue": {"amount": 10 * number, "currency": "EUR"},
        })
    });
    let batch = json!({"site": SITE, "events": Vec::from_iter(events)});
    node.admin(Method::POST, "/api/v1/events", batch).await;
}

/// Returns the date range from yesterday to tomorrow.
pub(crate) fn days_around_now() -> [String; 2] {
    let times =
        [-24, 24].map(|hours| jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours));
    times.map(|time| time.strftime("%F").to_string())
}

async fn orders(node: &TestNode) -> Value {
    let query = json!({"site_id": SITE, "metrics": ["orders"], "date_range": days_around_now()});
    node.admin(Method::POST, "/api/v2/query", query).await["results"][0]["metrics"][0].take()
}

/// Stops a node once its log has no events left, so that only the archive can restore them.
async fn stop_archived(node: TestNode) -> tempfile::TempDir {
    let node = TestNode::start_with(node.terminate().await, &[], WITHOUT_SCRUB);
    cli(&node, &["archive", "seal"]);
    node.terminate().await
}

#[tokio::test(flavor = "multi_thread")]
async fn single_node_rebuilds_a_store_that_it_cannot_start_with() {
    let (node, token) = node_with_site(WITHOUT_SCRUB).await;
    import(&node, &[3, 40, 41]);
    send_orders(&node, &["ann", "bob"]).await;
    cli(&node, &["reprocess", "--site", SITE]);
    // These events stay in the log.
    let mut node = TestNode::start_in(stop_archived(node).await, &[]);
    send_orders(&node, &["ann", "bob", "cem"]).await;
    let hashes = state_hashes(&node, &token).await;
    for (file, damage) in [
        (".jnl", FileDamage::Truncated(0.3)),
        (".jnl", FileDamage::FlippedBit(0.5)),
        ("/keyspaces/0/tables/", FileDamage::Deleted),
        ("/current", FileDamage::FlippedBit(0.5)),
        ("/", FileDamage::Deleted),
    ] {
        let data = node.kill();
        for file in files_below(&data.path().join("store"), file) {
            damage.apply(&file).unwrap();
        }
        node = TestNode::start_in(data, &[]);
        send_orders(&node, &["ann", "bob", "cem"]).await;
        assert_eq!(
            state_hashes(&node, &token).await,
            hashes,
            "{file} {damage:?}"
        );
    }
    assert_eq!(orders(&node).await, 3);
    // A shutdown merges the late order into its visit.
    let node = TestNode::start_in(node.terminate().await, &[]);
    wait_for_rows(&node, &token, 6).await;
    wait_until_verified(&node, &token).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn start_that_cannot_rebuild_everything_leaves_the_store_unchanged() {
    let (node, token) = node_with_site(WITHOUT_SCRUB).await;
    send(&node, &token, 1).await;
    let data = stop_archived(node).await;
    let [marker, object] =
        ["/current", "table=events"].map(|part| files_below(data.path(), part).remove(0));
    let contents = || {
        Vec::from_iter(
            files_below(data.path(), "/store")
                .iter()
                .map(|file| fs::read(file).unwrap()),
        )
    };
    flip_bit(&marker, 10);
    let before = contents();
    for needed in [object, data.path().join("named-rows")] {
        flip_bit(&needed, 30);
        let refused = serve(data.path(), &[]).output().unwrap();
        assert_eq!(refused.status.code(), Some(5), "{refused:?}");
        assert!(contents() == before);
        flip_bit(&needed, 30);
    }
    wait_for_count(&TestNode::start_in(data, &[]), &token, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn start_without_metadata_or_an_archive_copies_the_intact_sites() {
    let (node, token) = node_with_site(WITHOUT_ARCHIVE).await;
    send(&node, &token, 1).await;
    let data = node.terminate().await;
    open_store(data.path()).remove_group(GroupId(0)).unwrap();
    wait_for_count(&TestNode::start_with(data, &[], WITHOUT_ARCHIVE), &token, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn running_single_node_rebuilds_a_damaged_site_and_keeps_the_others() {
    // The search for rows to seal could find the damage, and have it repaired before the verification.
    let settings = [
        ("RINGTAIL_PARTITIONS", "1"),
        ("RINGTAIL_HISTORY_SEAL_DAYS", "0"),
    ];
    let environment = [WITHOUT_SCRUB, &settings].concat();
    let (node, token) = node_with_site(&environment).await;
    cli(&node, &["site", "add", "other.test"]);
    send_to(&node, &token, "other.test", 1).await;
    send_large_history(&node, 60).await;
    let hashes = state_hashes(&node, &token).await;
    let data = stop_archived(node).await;
    let table = damage_store(data.path());
    let node = TestNode::start_with(data, &[], &environment);
    assert!(table.exists());
    assert_eq!(node.cli(&["verify"]).status.code(), Some(11));
    wait_until(async || state_hashes(&node, &token).await == hashes).await;
    wait_until_verified(&node, &token).await;
    wait_for_finding(&node, &token, "well").await;
    send(&node, &token, 2).await;
    wait_for_count(&TestNode::start_in(node.kill(), &[]), &token, 61).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: waits for an erasure"]
async fn rebuilt_store_keeps_expired_totals_and_still_drops_an_erased_person() {
    let (node, token) = node_with_site(WITHOUT_SCRUB).await;
    import(&node, &[3, 100]);
    send_orders(&node, &["ann", "bob"]).await;
    cli(&node, &["site", "set", SITE, "--archive-days", "30"]);
    wait_for_rows(&node, &token, 3).await;
    cli(
        &node,
        &["erase", "--site", SITE, "--user", "bob", "--detach"],
    );
    wait_for_state(&node, &token, "1", &["done"]).await;
    let hashes = state_hashes(&node, &token).await;
    let data = stop_archived(node).await;
    fs::remove_dir_all(data.path().join("store")).unwrap();
    let node = TestNode::start_in(data, &[]);
    send_orders(&node, &["ann", "bob"]).await;
    assert_eq!(state_hashes(&node, &token).await, hashes);
    assert_eq!(orders(&node).await, 1);
    wait_for_count(&node, &token, 2).await;
}

/// Deletes the sites from a stopped node's metadata, so that all checksums stay valid.
fn delete_sites(data: &Path) {
    let store = open_store(data);
    let (metadata, mut batch) = (store.group(GroupId(0)).unwrap(), GroupBatch::new());
    for (key, _) in metadata.snapshot().named_rows().unwrap() {
        if key[1..].starts_with(b"site/") {
            batch.remove(&GroupKey::decode(&key).unwrap());
        }
    }
    assert_eq!(batch.len(), 1);
    metadata.commit(batch).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn ring_replaces_the_wrong_metadata_of_one_node_and_the_lost_store_of_another() {
    let (mut nodes, token) = ring_of_three_with(WITHOUT_SCRUB).await;
    for number in 0..10 {
        send(&nodes[0], &token, number).await;
    }
    let address = nodes[2].peer.clone();
    let data = nodes.remove(2).terminate().await;
    delete_sites(data.path());
    nodes.push(TestNode::start_with(
        data,
        &["--peer", &address],
        WITHOUT_SCRUB,
    ));
    wait_for(async || {
        let verification: Value =
            serde_json::from_slice(&nodes[0].cli(&["verify", "--json"]).stdout)?;
        let mut findings = verification["findings"].as_array().unwrap().iter();
        ensure!(
            findings.any(|it| it["node"] == 3 && it["group"] == 0),
            "{verification}"
        );
        Ok(())
    })
    .await;
    wait_until_verified(&nodes[0], &token).await;
    wait_for_count(&nodes[2], &token, 10).await;

    let address = nodes[0].peer.clone();
    let data = nodes.remove(0).kill();
    fs::remove_dir_all(data.path().join("store")).unwrap();
    nodes.insert(
        0,
        TestNode::start_with(data, &["--peer", &address], WITHOUT_SCRUB),
    );
    wait_for_replacement(nodes, &token).await;
}

/// Starts a ring with 60 archived page views, and restarts it with damaged data directories. Also returns the admin
/// token and the state hashes from before the damage.
async fn damaged_ring(damage: impl Fn(usize, &Path)) -> (Vec<TestNode>, String, Vec<Value>) {
    let (nodes, token) = ring_of_three_with(WITHOUT_SCRUB).await;
    send_large_history(&nodes[0], 60).await;
    for node in &nodes {
        wait_for_count(node, &token, 60).await;
        wait_until(async || !archived_files(node, &token).is_empty()).await;
    }
    let hashes = state_hashes(&nodes[0], &token).await;
    (
        restart_all(nodes, WITHOUT_SCRUB, damage).await,
        token,
        hashes,
    )
}

async fn wait_for_repair(nodes: &[TestNode], token: &str, hashes: &[Value]) {
    wait_until_verified(&nodes[0], token).await;
    for node in nodes {
        wait_until(async || state_hashes(node, token).await == hashes).await;
    }
    send(&nodes[0], token, 1).await;
    wait_for_count(&nodes[2], token, 61).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: repairs three replicas in turn"]
async fn ring_rebuilds_a_partition_that_is_damaged_on_all_replicas() {
    let (nodes, token, hashes) = damaged_ring(|_, data| drop(damage_store(data))).await;
    assert_eq!(nodes[0].cli(&["verify"]).status.code(), Some(11));
    wait_for_repair(&nodes, &token, &hashes).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: the nodes first wait for each other's response"]
async fn two_nodes_without_their_stores_rebuild_them_from_the_archive() {
    let (nodes, token, hashes) = damaged_ring(|number, data| {
        if number < 2 {
            fs::remove_dir_all(data.join("store")).unwrap();
        }
    })
    .await;
    wait_for_repair(&nodes, &token, &hashes).await;
}
