//! The archive of real nodes: what was acknowledged is sealed, copied to the others, and checked.

use std::{collections::BTreeSet, fs, path::Path};

use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::support::{
    TestNode, WITHOUT_ARCHIVE, refused_start_in,
    ring::{LOOK, PATIENCE, SITE, ring_of_three_with, send, until_counted},
};
use ringtail_testkit::s3::{BUCKET, S3Server, SECRET};
use ringtail_testkit::wire::{FaultProxy, LinkBehavior};

/// Each node archives into its own directory, and is soon ready to.
const OWN: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];

fn start() -> TestNode {
    TestNode::start_with(tempfile::tempdir().unwrap(), &[], OWN)
}

async fn ask(node: &TestNode, token: &str, method: Method, path: &str) -> Value {
    let (status, answer) = node.send(method, path, Some(token), "{}").await;
    assert!(status.is_success(), "{path}: {status} {answer}");
    answer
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

/// Seals until the archive, as this node knows it, holds so many events.
async fn until_sealed(nodes: &[TestNode], token: &str, events: u64) -> Value {
    let begin = Instant::now();
    loop {
        for node in nodes {
            ask(node, token, Method::POST, "/api/v1/archive/seal").await;
        }
        let archive = ask(&nodes[0], token, Method::GET, "/api/v1/archive").await;
        let found = rows_of(&archive, "events");
        if found == events {
            return archive;
        }
        assert!(found < events && begin.elapsed() < PATIENCE, "{archive:#}");
        sleep(LOOK).await;
    }
}

/// A ring of three whose archive holds 30 events.
async fn sealed_ring_of_three(environment: &[(&str, &str)]) -> (Vec<TestNode>, String) {
    let (nodes, token) = ring_of_three_with(environment).await;
    for number in 0..30 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    until_sealed(&nodes, &token, 30).await;
    (nodes, token)
}

/// The objects that lie below a directory.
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
async fn what_was_acknowledged_is_sealed_and_damage_is_found() {
    let node = start();
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in (0..20).chain(0..5) {
        send(&node, &token, number).await;
    }
    let nodes = [node];
    let archive = until_sealed(&nodes, &token, 25).await;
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
        let said = loop {
            match bytes {
                Some(bytes) => fs::write(&file, bytes).unwrap(),
                None => fs::remove_file(&file).unwrap(),
            }
            let verified = node.cli(&["archive", "verify"]);
            if !verified.status.success() {
                break String::from_utf8(verified.stdout).unwrap();
            }
            // The node had found it first, and made the object again.
            assert_eq!(fs::read(&file).unwrap(), good);
        };
        assert!(said.contains(damaged), "{said}");
    }
    fs::write(&file, &good).unwrap();
    assert!(node.cli(&["archive", "verify"]).status.success());
}

#[tokio::test]
async fn a_restart_keeps_the_archive_and_goes_on_with_it() {
    let node = start();
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }
    until_sealed(std::slice::from_ref(&node), &token, 10).await;
    for number in 10..15 {
        send(&node, &token, number).await;
    }
    let node = TestNode::start_with(node.kill(), &[], OWN);
    until_counted(&node, &token, 15).await;
    let archive = until_sealed(std::slice::from_ref(&node), &token, 15).await;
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
    let is_apart = |pair: &[(u64, u64)]| pair[0].1 < pair[1].0;
    assert!(ends.len() >= 2 && ends.windows(2).all(is_apart), "{ends:?}");
}

#[tokio::test]
async fn every_node_of_a_ring_gets_what_a_leader_sealed() {
    let (nodes, token) = sealed_ring_of_three(OWN).await;
    for node in &nodes {
        let begin = Instant::now();
        loop {
            let archive = ask(node, &token, Method::GET, "/api/v1/archive").await;
            let named = objects(&archive).into_iter();
            let named = named.map(|object| object["path"].as_str().unwrap().to_owned());
            let named: BTreeSet<String> = named.collect();
            let held = files(&node.path("archive"));
            if rows_of(&archive, "events") == 30 && held.is_superset(&named) {
                break;
            }
            assert!(begin.elapsed() < PATIENCE, "{held:?} of {named:?}");
            sleep(LOOK).await;
        }
        let verified = ask(node, &token, Method::POST, "/api/v1/archive/verify").await;
        assert_eq!(verified["wrong"], json!(0), "{verified:#}");
    }
    what_is_damaged_is_got_from_another_node(&nodes[1], &token).await;
}

async fn what_is_damaged_is_got_from_another_node(node: &TestNode, token: &str) {
    let named = files(&node.path("archive")).into_iter().next().unwrap();
    fs::write(node.path("archive").join(named), "something else").unwrap();
    let verify = "/api/v1/archive/verify";
    let verified = ask(node, token, Method::POST, verify).await;
    assert_eq!(verified["wrong"], json!(1), "{verified:#}");
    let begin = Instant::now();
    loop {
        let verified = ask(node, token, Method::POST, verify).await;
        if verified["wrong"] == json!(0) {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "{verified:#}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn an_archive_of_another_ring_is_refused() {
    let theirs = start();
    let (data, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let config = folder.path().join("ringtail.toml");
    let archive = theirs.path("archive");
    fs::write(
        &config,
        format!("archive = \"file://{}\"\n", archive.display()),
    )
    .unwrap();
    let said = refused_start_in(&data, &["--config", config.to_str().unwrap()]);
    assert!(said.contains("cluster"), "{said}");
    fs::write(&config, "archive = \"ftp://elsewhere\"\n").unwrap();
    let said = refused_start_in(&data, &["--config", config.to_str().unwrap()]);
    assert!(said.contains("file: nor with s3:"), "{said}");
}

#[tokio::test]
async fn the_archive_of_a_directory_that_had_none_begins_with_the_next_start() {
    let soon = ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1");
    let without = [WITHOUT_ARCHIVE, &[soon]].concat();
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &without);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }
    until_counted(&node, &token, 10).await;
    // A stop in order gives up the log of everything that is in the rows.
    let node = TestNode::start_with(node.terminate().await, &[], &[soon]);
    until_counted(&node, &token, 10).await;
    for number in 10..15 {
        send(&node, &token, number).await;
    }
    until_counted(&node, &token, 15).await;
    until_sealed(std::slice::from_ref(&node), &token, 5).await;
    let refused = node.cli(&["reprocess", "--site", SITE]);
    assert!(!refused.status.success());
    let said = String::from_utf8(refused.stderr).unwrap();
    assert!(said.contains("after the first events"), "{said}");
    let node = TestNode::start_with(node.kill(), &[], &[soon]);
    until_counted(&node, &token, 15).await;
}

#[tokio::test]
async fn a_node_without_an_archive_says_so() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], WITHOUT_ARCHIVE);
    let said = node.cli(&["archive", "seal"]);
    assert!(!said.status.success());
    let said = String::from_utf8(said.stderr).unwrap();
    assert!(said.contains("archives nothing"), "{said}");
}

/// The archive in a bucket behind this port.
fn bucket_at(port: u16) -> String {
    let endpoint = format!("http://127.0.0.1:{port}");
    format!("s3://{BUCKET}/ring?endpoint={endpoint}&region=us-east-1&allow_http=true")
}

fn in_bucket(bucket: &str) -> [(&str, &str); 4] {
    [
        ("RINGTAIL_ARCHIVE", bucket),
        ("AWS_ACCESS_KEY_ID", "key"),
        ("AWS_SECRET_ACCESS_KEY", SECRET),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn the_nodes_of_a_ring_may_share_a_bucket() {
    let server = S3Server::start().await;
    let bucket = bucket_at(server.port);
    let environment = in_bucket(&bucket);
    let (nodes, token) = sealed_ring_of_three(&environment).await;
    for node in &nodes {
        let verified = ask(node, &token, Method::POST, "/api/v1/archive/verify").await;
        assert_eq!(verified["wrong"], json!(0), "{verified:#}");
    }
    for arguments in [
        &["reprocess", "--site", SITE][..],
        &["reprocess", "switch", "--site", SITE],
    ] {
        let done = nodes[1].cli_as(&token, arguments);
        assert!(
            done.status.success(),
            "{}",
            String::from_utf8_lossy(&done.stderr)
        );
    }
    for node in &nodes {
        until_counted(node, &token, 30).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_that_goes_away_after_the_start_is_told_until_it_is_back() {
    let server = S3Server::start().await;
    let wire = FaultProxy::start(server.port).await;
    let bucket = bucket_at(wire.port);
    let environment = in_bucket(&bucket);
    let data = tempfile::tempdir().unwrap();
    let node = tokio::task::block_in_place(|| TestNode::start_with(data, &[], &environment));
    for (fault, is_reached) in [
        (LinkBehavior::Healthy, true),
        (LinkBehavior::Refused, false),
        (LinkBehavior::Healthy, true),
    ] {
        wire.always(fault);
        until_archive(&node, is_reached).await;
    }
}

/// Waits until status and metrics agree on whether the archive is reached.
async fn until_archive(node: &TestNode, is_reached: bool) {
    let begin = Instant::now();
    let metric = format!("ringtail_archive_reached {}\n", u8::from(is_reached));
    loop {
        let status = node.admin(Method::GET, "/api/v1/status", json!({})).await;
        let archive = &status["archive"];
        let (_, metrics) = node.send(Method::GET, "/metrics", None, "").await;
        let is_so = archive["is_reached"] == json!(is_reached)
            && archive["failure"].is_null() == is_reached
            && metrics.as_str().unwrap().contains(&metric);
        if is_so {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "not {is_reached}: {archive:#}");
        sleep(LOOK).await;
    }
}
