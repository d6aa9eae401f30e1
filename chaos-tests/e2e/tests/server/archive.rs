//! Tests that real nodes archive acknowledged events, copy the objects to their peers and verify them.

use std::{collections::BTreeSet, fs, path::Path};

use anyhow::{bail, ensure};
use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::support::{
    Host, TestNode, WITHOUT_ARCHIVE, failed_start_in,
    ring::{SITE, reprocess, ring_of_three_with, send, wait_for_count},
    wait_for,
};
use ringtail_testkit::s3::{BUCKET, S3Server, SECRET};
use ringtail_testkit::wire::{FaultProxy, LinkBehavior};

/// Gives each node its own archive directory and frequent checkpoints.
const LOCAL_ARCHIVE: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];

fn start(host: Host) -> TestNode {
    TestNode::start_on(host, LOCAL_ARCHIVE)
}

async fn call_api(node: &TestNode, token: &str, method: Method, path: &str) -> Value {
    let (status, response) = node.send(method, path, Some(token), "{}").await;
    assert!(status.is_success(), "{path}: {status} {response}");
    response
}

fn objects(archive: &Value) -> Vec<&Value> {
    let groups = archive["groups"].as_array().unwrap().iter();
    groups
        .flat_map(|group| group["objects"].as_array().unwrap())
        .collect()
}

fn rows_of(archive: &Value, table: &str) -> u64 {
    let of_table = objects(archive)
        .into_iter()
        .filter(|object| object["table"] == json!(table));
    of_table
        .map(|object| object["rows"].as_u64().unwrap())
        .sum()
}

/// Triggers archiving until the first node sees `events` events in the archive.
async fn wait_until_archived(nodes: &[TestNode], token: &str, events: u64) -> Value {
    wait_for(async || {
        for node in nodes {
            call_api(node, token, Method::POST, "/api/v1/archive/seal").await;
        }
        let archive = call_api(&nodes[0], token, Method::GET, "/api/v1/archive").await;
        let found = rows_of(&archive, "events");
        if found == events {
            return Ok(archive);
        }
        assert!(found < events, "{archive:#}");
        bail!("{archive:#}")
    })
    .await
}

/// Starts a ring of three nodes whose archive holds 30 events.
async fn archived_ring_of_three(environment: &[(&str, &str)]) -> (Vec<TestNode>, String) {
    let (nodes, token) = ring_of_three_with(environment).await;
    for number in 0..30 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    // An event that is sent again after a change of leader is also archived as a duplicate.
    wait_for_count(&nodes[0], &token, 30).await;
    crate::subscribe::wait_until_archived(&nodes, &token, 30).await;
    (nodes, token)
}

/// Returns the paths of the Parquet objects under a directory.
fn files(directory: &Path) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut folders = vec![directory.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|end| end == "parquet") {
                let name = path.strip_prefix(directory).unwrap();
                found.insert(name.to_str().unwrap().to_owned());
            }
        }
    }
    found
}

#[tokio::test]
async fn acknowledged_events_are_archived_and_damage_is_detected() {
    let node = start(Host::InProcess);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in (0..20).chain(0..5) {
        send(&node, &token, number).await;
    }
    let nodes = [node];
    let archive = wait_until_archived(&nodes, &token, 25).await;
    assert!(rows_of(&archive, "changes") > 0, "the site's settings");
    let [node] = nodes;
    let verified = node.cli(&["archive", "verify"]);
    assert!(verified.status.success());
    let listed = node.cli(&["archive", "ls"]);
    let listed = String::from_utf8(listed.stdout).unwrap();
    assert!(listed.contains("table=events"), "{listed}");

    let paths = node.cli(&["archive", "ls", "--paths"]);
    let paths = String::from_utf8(paths.stdout).unwrap();
    assert!(
        paths.lines().all(|path| Path::new(path).is_file()),
        "{paths}"
    );

    let damaged = objects(&archive)[0]["path"].as_str().unwrap();
    let file = node.path("archive").join(damaged);
    let good = fs::read(&file).unwrap();
    let mut altered = good.clone();
    let middle = altered.len() / 2;
    altered[middle] ^= 1;
    for bytes in [Some(&altered[..]), Some(&good[..middle]), None] {
        let printed = loop {
            match bytes {
                Some(bytes) => fs::write(&file, bytes).unwrap(),
                None => fs::remove_file(&file).unwrap(),
            }
            let verified = node.cli(&["archive", "verify"]);
            if !verified.status.success() {
                break String::from_utf8(verified.stdout).unwrap();
            }
            // The node detected the damage first and rebuilt the object.
            assert_eq!(fs::read(&file).unwrap(), good);
        };
        assert!(printed.contains(damaged), "{printed}");
    }
    fs::write(&file, &good).unwrap();
    assert!(node.cli(&["archive", "verify"]).status.success());
}

#[tokio::test]
async fn archiving_continues_after_a_restart() {
    let node = start(Host::Process);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }
    wait_until_archived(std::slice::from_ref(&node), &token, 10).await;
    for number in 10..15 {
        send(&node, &token, number).await;
    }
    let node = TestNode::start_with(node.kill(), &[], LOCAL_ARCHIVE);
    wait_for_count(&node, &token, 15).await;
    let archive = wait_until_archived(std::slice::from_ref(&node), &token, 15).await;
    let group = archive["groups"].as_array().unwrap().iter();
    let mut ends: Vec<(u64, u64)> = group
        .flat_map(|group| group["objects"].as_array().unwrap())
        .filter(|object| object["table"] == json!("events"))
        .map(|object| {
            let end = |name: &str| object[name].as_u64().unwrap();
            (end("first_index"), end("last_index"))
        })
        .collect();
    ends.sort_unstable();
    let is_disjoint = |pair: &[(u64, u64)]| pair[0].1 < pair[1].0;
    assert!(
        ends.len() >= 2 && ends.windows(2).all(is_disjoint),
        "{ends:?}"
    );
}

#[tokio::test]
async fn archived_objects_are_copied_to_every_node() {
    let (nodes, token) = archived_ring_of_three(LOCAL_ARCHIVE).await;
    for node in &nodes {
        wait_for(async || {
            let archive = call_api(node, &token, Method::GET, "/api/v1/archive").await;
            let named = objects(&archive).into_iter();
            let named = named.map(|object| object["path"].as_str().unwrap().to_owned());
            let named: BTreeSet<String> = named.collect();
            let held = files(&node.path("archive"));
            ensure!(
                rows_of(&archive, "events") >= 30 && held.is_superset(&named),
                "{held:?} of {named:?}"
            );
            Ok(())
        })
        .await;
        let verified = call_api(node, &token, Method::POST, "/api/v1/archive/verify").await;
        assert_eq!(verified["wrong"], json!(0), "{verified:#}");
    }
    assert_damaged_object_is_fetched_from_peer(&nodes[1], &token).await;
}

async fn assert_damaged_object_is_fetched_from_peer(node: &TestNode, token: &str) {
    let named = files(&node.path("archive")).into_iter().next().unwrap();
    fs::write(node.path("archive").join(named), "something else").unwrap();
    let verify = "/api/v1/archive/verify";
    let verified = call_api(node, token, Method::POST, verify).await;
    assert_eq!(verified["wrong"], json!(1), "{verified:#}");
    wait_for(async || {
        let verified = call_api(node, token, Method::POST, verify).await;
        ensure!(verified["wrong"] == json!(0), "{verified:#}");
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn an_object_that_a_follower_has_yet_to_copy_is_not_reported_as_damage() {
    let (nodes, token) = archived_ring_of_three(LOCAL_ARCHIVE).await;
    let checks = nodes
        .iter()
        .map(|node| call_api(node, &token, Method::POST, "/api/v1/archive/verify"));
    for check in futures::future::join_all(checks).await {
        assert_eq!(check["wrong"], 0, "{check:#}");
    }
}

#[tokio::test]
async fn archive_of_another_ring_is_rejected() {
    let theirs = start(Host::InProcess);
    let (data, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let config = folder.path().join("ringtail.toml");
    let archive = theirs.path("archive");
    fs::write(
        &config,
        format!("archive = \"file://{}\"\n", archive.display()),
    )
    .unwrap();
    let printed = failed_start_in(&data, &["--config", config.to_str().unwrap()]);
    assert!(printed.contains("cluster"), "{printed}");
    fs::write(&config, "archive = \"ftp://elsewhere\"\n").unwrap();
    let printed = failed_start_in(&data, &["--config", config.to_str().unwrap()]);
    assert_wording("archive_with_unknown_scheme", &printed);
}

#[tokio::test]
async fn archiving_can_be_enabled_on_an_existing_data_directory() {
    let fast_checkpoints = ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1");
    let without = [WITHOUT_ARCHIVE, &[fast_checkpoints]].concat();
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &without);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }
    wait_for_count(&node, &token, 10).await;
    // A graceful shutdown truncates all log entries that are checkpointed.
    let node = TestNode::start_with(node.terminate().await, &[], &[fast_checkpoints]);
    wait_for_count(&node, &token, 10).await;
    for number in 10..15 {
        send(&node, &token, number).await;
    }
    wait_for_count(&node, &token, 15).await;
    wait_until_archived(std::slice::from_ref(&node), &token, 5).await;
    let rejected = node.cli(&["reprocess", "--site", SITE]);
    assert!(!rejected.status.success());
    let printed = String::from_utf8(rejected.stderr).unwrap();
    assert!(printed.contains("after the first events"), "{printed}");
    let node = TestNode::start_with(node.kill(), &[], &[fast_checkpoints]);
    wait_for_count(&node, &token, 15).await;
}

#[tokio::test]
async fn node_without_an_archive_rejects_archive_commands() {
    let node = TestNode::in_process_with(WITHOUT_ARCHIVE);
    let printed = node.cli(&["archive", "seal"]);
    assert!(!printed.status.success());
    let printed = String::from_utf8(printed.stderr).unwrap();
    assert_wording("archive_disabled", &printed);
}

/// Returns the URL of an archive in the bucket served on this port.
pub(crate) fn bucket_at(port: u16) -> String {
    let endpoint = format!("http://127.0.0.1:{port}");
    format!("s3://{BUCKET}/ring?endpoint={endpoint}&region=us-east-1&allow_http=true")
}

pub(crate) fn bucket_environment(bucket: &str) -> [(&str, &str); 4] {
    [
        ("RINGTAIL_ARCHIVE", bucket),
        ("AWS_ACCESS_KEY_ID", "key"),
        ("AWS_SECRET_ACCESS_KEY", SECRET),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_of_a_ring_can_share_a_bucket() {
    let server = S3Server::start().await;
    let bucket = bucket_at(server.port);
    let environment = bucket_environment(&bucket);
    let (nodes, token) = archived_ring_of_three(&environment).await;
    for node in &nodes {
        let verified = call_api(node, &token, Method::POST, "/api/v1/archive/verify").await;
        assert_eq!(verified["wrong"], json!(0), "{verified:#}");
    }
    reprocess(&nodes[1], &token, SITE).await;
    for node in &nodes {
        wait_for_count(node, &token, 30).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn archive_outage_is_reported_until_it_ends() {
    let server = S3Server::start().await;
    let wire = FaultProxy::start(server.port).await;
    let bucket = bucket_at(wire.port);
    let environment = bucket_environment(&bucket);
    let data = tempfile::tempdir().unwrap();
    let node = tokio::task::block_in_place(|| TestNode::start_with(data, &[], &environment));
    for (fault, is_reached) in [
        (LinkBehavior::Healthy, true),
        (LinkBehavior::Refused, false),
        (LinkBehavior::Healthy, true),
    ] {
        wire.always(fault);
        wait_for_archive_health(&node, is_reached).await;
    }
}

/// Waits until both the status and the metrics report the given archive reachability.
async fn wait_for_archive_health(node: &TestNode, is_reached: bool) {
    let metric = format!("ringtail_archive_reached {}\n", u8::from(is_reached));
    wait_for(async || {
        let status = node.admin(Method::GET, "/api/v1/status", json!({})).await;
        let archive = &status["archive"];
        let (_, metrics) = node.send(Method::GET, "/metrics", None, "").await;
        let predicate = archive["is_reached"] == json!(is_reached)
            && archive["failure"].is_null() == is_reached
            && metrics.as_str().unwrap().contains(&metric);
        ensure!(predicate, "expected is_reached = {is_reached}: {archive:#}");
        Ok(())
    })
    .await;
}
