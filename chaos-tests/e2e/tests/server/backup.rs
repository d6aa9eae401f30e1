//! Backups of real rings, and the rings that are made of them.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    process::Output,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
};

use reqwest::{Method, StatusCode};
use ringtail_archive::{BackupStore, StoreLocation, BackupPart};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{
    task::block_in_place,
    time::{Instant, sleep},
};

use crate::support::{
    PARTITIONS, TestNode,
    ring::{
        BROWSER, LOOK, PATIENCE, SITE, beacon, count, is_settled, send, until_all_is_used,
        until_counted, until_ring,
    },
    ringtail,
};
use ringtail_testkit::s3::{BUCKET, S3Server, SECRET};

fn said(output: &Output) -> String {
    let (out, error) = (&output.stdout, &output.stderr);
    String::from_utf8_lossy(&[out.as_slice(), error.as_slice()].concat()).into_owned()
}

fn document(output: &Output) -> Value {
    assert!(output.status.success(), "{}", said(output));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn url(directory: &Path) -> String {
    format!("file://{}", directory.display())
}

/// Restores into a new directory; it has to succeed.
fn restore(from: &str, more: &[&str]) -> (TempDir, Value) {
    let data = tempfile::tempdir().unwrap();
    let path = data.path().to_str().unwrap();
    let arguments = ["restore", "--from", from, "--data-dir", path, "--json"];
    let restored = document(&ringtail(&[&arguments[..], more].concat(), &[]));
    (data, restored)
}

/// The hashes of all sites on a node, by group.
async fn hashes(node: &TestNode, token: &str) -> BTreeMap<u64, Value> {
    let (status, found) = node
        .send(Method::GET, "/api/v1/ring/hashes", Some(token), "")
        .await;
    assert_eq!(status, StatusCode::OK, "{found}");
    let groups = found["groups"].as_array().unwrap().iter();
    let hashes = groups.map(|group| (group["group"].as_u64().unwrap(), group["sites"].clone()));
    hashes.collect()
}

async fn with_site(node: &TestNode) -> String {
    let site = json!({"domain": SITE, "timezone": "Europe/Berlin"});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    node.token()
}

#[tokio::test]
async fn a_node_alone_comes_back_as_it_was() {
    let node = TestNode::start();
    let token = with_site(&node).await;
    let goal = json!({"name": "Sign up", "event": "signup"});
    let path = format!("/api/v1/sites/{SITE}/goals");
    node.admin(Method::POST, &path, goal).await;
    until_all_is_used(&node).await;
    let segment = json!({"name": "Buyers", "filters": [["is", "event:goal", ["Sign up"]]]});
    let segments = format!("/api/v1/sites/{SITE}/segments");
    let segment = node.admin(Method::POST, &segments, segment).await;
    for number in 0..40 {
        send(&node, &token, number).await;
    }
    let place = tempfile::tempdir().unwrap();
    let place = url(place.path());
    let made = document(&node.cli(&["backup", "--to", &place, "--json"]));
    let made = &made["backup"];
    let groups = made["groups"].as_array().unwrap();
    assert_eq!(groups.len(), 1 + PARTITIONS as usize, "{made:#}");
    let before = hashes(&node, &token).await;

    let (data, restored) = restore(&place, &[]);
    assert_eq!(restored["groups"], made["groups"]);
    let other = TestNode::start_in(data, &[]);
    let own = other.token();
    assert_ne!(own, token);
    until_counted(&other, &own, 40).await;
    assert_eq!(hashes(&other, &own).await, before);
    assert_eq!(
        count(&other, &token).await,
        Some(40),
        "keys are those of the old ring"
    );
    let goals = other.admin(Method::GET, &path, json!({})).await;
    assert!(goals.to_string().contains("Sign up"), "{goals}");
    let kept = other.admin(Method::GET, &segments, json!({})).await;
    assert_eq!(kept["segments"], json!([segment]));
    let audit = other.admin(Method::GET, "/api/v1/audit", json!({})).await;
    let audit = audit.to_string();
    assert!(
        audit.contains("restore backup") && audit.contains("add site"),
        "{audit}"
    );

    for number in 35..45 {
        send(&other, &own, number).await;
    }
    until_counted(&other, &own, 45).await;
    let other = TestNode::start_in(other.kill(), &[]);
    until_counted(&other, &own, 45).await;
    until_counted(&node, &token, 40).await;
}

/// Where the backups of a test's ring are, on a real S3 server.
struct Bucket {
    url: String,
    _server: S3Server,
}

/// The keys of that server.
const KEYS: &[(&str, &str)] = &[
    ("AWS_ACCESS_KEY_ID", "key"),
    ("AWS_SECRET_ACCESS_KEY", SECRET),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];

impl Bucket {
    async fn start() -> Self {
        let server = S3Server::start().await;
        let port = server.port;
        let at = format!("endpoint=http://127.0.0.1:{port}&region=us-east-1&allow_http=true");
        Self {
            url: format!("s3://{BUCKET}/ring?{at}"),
            _server: server,
        }
    }

    /// Runs a command line that asks the server.
    fn run(&self, arguments: &[&str]) -> Output {
        block_in_place(|| ringtail(arguments, KEYS))
    }
}

/// Three nodes with keys for the bucket, each with an archive of its own.
async fn ring_of_three() -> (Vec<TestNode>, String) {
    let first = TestNode::start_with(tempfile::tempdir().unwrap(), &[], KEYS);
    let token = with_site(&first).await;
    let (second, third) = (
        first.start_joining_with(KEYS),
        first.start_joining_with(KEYS),
    );
    let nodes = vec![first, second, third];
    until_settled(&nodes, &token).await;
    (nodes, token)
}

async fn until_settled(nodes: &[TestNode], token: &str) {
    for node in nodes {
        until_ring(node, token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
}

async fn begin(node: &TestNode, token: &str, to: &str) -> Value {
    let wanted = json!({"to": to}).to_string();
    let (status, begun) = node
        .send(Method::POST, "/api/v1/backups", Some(token), wanted)
        .await;
    assert_eq!(status, StatusCode::ACCEPTED, "{begun}");
    begun["backup"].clone()
}

/// Waits until the backup that a node makes is over.
async fn until_over(node: &TestNode, token: &str) -> Value {
    let started = Instant::now();
    loop {
        let (_, found) = node
            .send(Method::GET, "/api/v1/backups", Some(token), "")
            .await;
        if found["backup"]["state"] != json!("running") {
            return found["backup"].clone();
        }
        assert!(started.elapsed() < PATIENCE, "{found:#}");
        sleep(LOOK).await;
    }
}

async fn back_up(node: &TestNode, token: &str, to: &str) -> Value {
    begin(node, token, to).await;
    let backup = until_over(node, token).await;
    assert_eq!(backup["state"], json!("finished"), "{backup:#}");
    backup
}

/// The entry in which an event was accepted; none when it was not.
async fn entry_of(node: &TestNode, token: &str, number: u64) -> Option<u64> {
    let id = uuid::Uuid::from_u128(u128::from(number) + (1 << 90));
    let path = format!("/api/v1/events/{id}?site={SITE}");
    let (status, event) = node.send(Method::GET, &path, Some(token), "").await;
    assert!(
        status == StatusCode::OK || status == StatusCode::NOT_FOUND,
        "{event}"
    );
    event["index"].as_u64()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ring_under_traffic_comes_back_at_the_named_entries_as_a_ring_of_another_size() {
    let bucket = Bucket::start().await;
    let (nodes, token) = ring_of_three().await;
    let sent = AtomicU64::new(0);
    let is_over = AtomicBool::new(false);
    let sending = async {
        while !is_over.load(Ordering::Relaxed) {
            let number = sent.load(Ordering::Relaxed);
            send(&nodes[number as usize % 3], &token, number).await;
            sent.store(number + 1, Ordering::Relaxed);
        }
    };
    let backing_up = async {
        while sent.load(Ordering::Relaxed) < 200 {
            sleep(LOOK).await;
        }
        let (before, backup) = (
            sent.load(Ordering::Relaxed),
            back_up(&nodes[1], &token, &bucket.url).await,
        );
        is_over.store(true, Ordering::Relaxed);
        (before, backup)
    };
    let ((), (before, backup)) = tokio::join!(sending, backing_up);
    let sent = sent.into_inner();

    let of_site = hashes(&nodes[0], &token).await;
    let has_site = |sites: &Value| !sites.as_object().unwrap().is_empty();
    let (group, _) = of_site.iter().find(|(_, sites)| has_site(sites)).unwrap();
    let groups = backup["groups"].as_array().unwrap();
    let named = groups.iter().find(|found| found["group"] == json!(group));
    let named = named.unwrap()["index"].as_u64().unwrap();
    let mut held = Vec::new();
    for number in 0..sent {
        let entry = entry_of(&nodes[0], &token, number).await.unwrap();
        held.push(entry <= named);
    }
    let expected = held.iter().filter(|held| **held).count() as u64;
    assert!(
        before <= expected && expected < sent,
        "{before} {expected} {sent}"
    );

    let data = tempfile::tempdir().unwrap();
    let path = data.path().to_str().unwrap();
    let restored = bucket.run(&[
        "restore",
        "--from",
        &bucket.url,
        "--data-dir",
        path,
        "--json",
    ]);
    assert_eq!(document(&restored)["groups"], backup["groups"]);
    let other = TestNode::start_with(data, &[], KEYS);
    until_counted(&other, &token, expected).await;
    for (number, held) in (0..).zip(&held) {
        assert_eq!(
            entry_of(&other, &token, number).await.is_some(),
            *held,
            "{number}"
        );
    }
    for number in 0..sent + 5 {
        send(&other, &token, number).await;
    }
    until_counted(&other, &token, sent + 5).await;

    let (second, third) = (
        other.start_joining_with(KEYS),
        other.start_joining_with(KEYS),
    );
    let others = [other, second, third];
    until_settled(&others, &token).await;
    for node in &others {
        until_counted(node, &token, sent + 5).await;
    }
    until_counted(&nodes[2], &token, sent).await;
}

/// A directory with a backup of a node with some events, and that node's salts.
async fn small_backup() -> (TempDir, String) {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], KEYS);
    let token = with_site(&node).await;
    for number in 0..5 {
        send(&node, &token, number).await;
    }
    until_sealed(&node, &token, 5).await;
    send(&node, &token, 5).await;
    let place = tempfile::tempdir().unwrap();
    let at = url(place.path());
    let backup = back_up(&node, &token, &at).await;
    (place, backup["name"].as_str().unwrap().to_owned())
}

/// Restoring fails with a reason and an exit code, and leaves nothing that could be started.
fn refused(from: &str, more: &[&str], why: &str, exit: i32) {
    let data = tempfile::tempdir().unwrap();
    let path = data.path().to_str().unwrap();
    let arguments = ["restore", "--from", from, "--data-dir", path];
    let output = ringtail(&[&arguments[..], more].concat(), &[]);
    let text = said(&output);
    assert!(text.contains(why), "{why}: {text}");
    assert_eq!(output.status.code(), Some(exit), "{text}");
    let left: Vec<_> = fs::read_dir(data.path()).unwrap().collect();
    assert!(left.len() <= 1, "only the lock: {left:?}");
}

/// Parts of a backup: a list, rows of the metadata and of a partition, log, and an object of the archive.
async fn one_of_each_kind(place: &Path, name: &str) -> Vec<BackupPart> {
    let place = BackupStore::open(StoreLocation::Local(place.to_owned())).await;
    let place = place.unwrap();
    let groups = place.manifest(name).await.unwrap().groups;
    let metadata = place.listing(&groups[0]).await.unwrap();
    for group in &groups {
        let listing = place.listing(group).await.unwrap();
        if let (Some(log), Some(object)) = (listing.log.first(), listing.objects.first()) {
            let rows = [metadata.rows[0], listing.rows[0]];
            return [&rows[..], &[group.listing, *log, object.part]].concat();
        }
    }
    panic!("no group has log and archive");
}

#[tokio::test]
async fn what_cannot_be_restored_is_refused_and_leaves_nothing() {
    let (place, name) = small_backup().await;
    let from = url(place.path());
    let nowhere = url(&place.path().join("nowhere"));
    refused("ftp://somewhere", &[], "neither with file: nor with s3:", 2);
    refused(&nowhere, &[], "there are no backups", 8);
    assert!(!place.path().join("nowhere").exists());
    refused(&from, &["--backup", "yesterday"], "yesterday is missing", 8);

    let catalogue = place.path().join("backups/v1/catalogues").join(&name);
    let good = fs::read_to_string(&catalogue).unwrap();
    for (text, why) in [
        (good.replace("\"index\":", "\"index\":1"), "was altered"),
        (good.replace("\"format\":1", "\"format\":2"), "has format 2"),
        (good[..good.len() / 2].to_owned(), "has no end"),
    ] {
        fs::write(&catalogue, text).unwrap();
        refused(&from, &[], why, 8);
    }
    fs::remove_file(&catalogue).unwrap();
    refused(&from, &[], "there are no backups", 8);
    fs::write(&catalogue, &good).unwrap();

    for part in one_of_each_kind(place.path(), &name).await {
        let name = part.path();
        let file = place.path().join(&name);
        let bytes = fs::read(&file).unwrap();
        fs::write(&file, vec![0; bytes.len()]).unwrap();
        refused(&from, &[], &name, 8);
        fs::remove_file(&file).unwrap();
        refused(&from, &[], &name, 8);
        fs::write(&file, &bytes).unwrap();
    }

    let full = tempfile::tempdir().unwrap();
    fs::write(full.path().join("holiday.jpg"), "").unwrap();
    let path = full.path().to_str().unwrap();
    let output = ringtail(&["restore", "--from", &from, "--data-dir", path], &[]);
    assert_eq!(output.status.code(), Some(5), "{}", said(&output));
    assert!(said(&output).contains("is not empty"));
    assert!(full.path().join("holiday.jpg").exists());
    restore(&from, &[]);
}

/// The names of the backups in a place.
fn names(from: &str) -> Vec<String> {
    let listed = document(&ringtail(&["backup", "ls", "--from", from, "--json"], &[]));
    let backups = listed["backups"].as_array().unwrap().iter();
    let names = backups.map(|backup| backup["name"].as_str().unwrap().to_owned());
    names.collect()
}

#[tokio::test]
async fn the_next_backup_writes_what_changed_and_outlives_the_one_before() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], KEYS);
    let token = with_site(&node).await;
    for number in 0..20 {
        send(&node, &token, number).await;
    }
    let place = tempfile::tempdir().unwrap();
    let at = url(place.path());
    let first = back_up(&node, &token, &at).await;
    for number in 20..25 {
        send(&node, &token, number).await;
    }
    let second = back_up(&node, &token, &at).await;
    let count = |backup: &Value, name: &str| backup[name].as_u64().unwrap();
    let (new, all) = (count(&second, "new_parts"), count(&second, "parts"));
    assert!(new > 0 && new < all / 2, "{new} of {all}");
    let name = |backup: &Value| backup["name"].as_str().unwrap().to_owned();
    let (first, second) = (name(&first), name(&second));
    assert_eq!(names(&at), [first.clone(), second.clone()]);

    let on = |deed: &str, name: &str| ringtail(&["backup", deed, "--from", &at, name], &[]);
    assert!(on("verify", &first).status.success());
    assert!(on("delete", &first).status.success());
    assert_eq!(on("delete", &first).status.code(), Some(8));
    assert_eq!(names(&at), std::slice::from_ref(&second));
    let verified = on("verify", &second);
    assert!(verified.status.success(), "{}", said(&verified));
    let (data, _) = restore(&at, &[]);
    let other = TestNode::start_with(data, &[], KEYS);
    until_counted(&other, &token, 25).await;
}

#[tokio::test]
async fn the_past_of_a_restored_ring_can_be_reprocessed_and_grows() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], KEYS);
    let token = with_site(&node).await;
    for number in 0..20 {
        send(&node, &token, number).await;
    }
    until_sealed(&node, &token, 20).await;
    for number in 20..25 {
        send(&node, &token, number).await;
    }
    until_all_is_used(&node).await;
    let place = tempfile::tempdir().unwrap();
    let at = url(place.path());
    back_up(&node, &token, &at).await;
    let audit = node.admin(Method::GET, "/api/v1/audit", json!({})).await;
    assert!(audit.to_string().contains("back up the ring to"), "{audit}");
    refused(&at, &["--archive", "none"], "no archive is configured", 2);

    let (data, _) = restore(&at, &[]);
    let other = TestNode::start_with(data, &[], KEYS);
    until_counted(&other, &token, 25).await;
    let verified = other.cli(&["archive", "verify"]);
    assert!(verified.status.success(), "{}", said(&verified));
    for deed in [&[][..], &["switch"]] {
        let arguments = [&["reprocess"][..], deed, &["--site", SITE]].concat();
        let done = other.cli(&arguments);
        assert!(done.status.success(), "{}", said(&done));
    }
    until_counted(&other, &token, 25).await;
    send(&other, &token, 25).await;
    until_sealed(&other, &token, 26).await;
    until_counted(&other, &token, 26).await;
}

/// Seals until the archive holds so many events.
async fn until_sealed(node: &TestNode, token: &str, expect: u64) {
    let started = Instant::now();
    loop {
        let path = "/api/v1/archive/seal";
        node.send(Method::POST, path, Some(token), "{}").await;
        let (_, archive) = node
            .send(Method::GET, "/api/v1/archive", Some(token), "")
            .await;
        let groups = archive["groups"].as_array().unwrap().iter();
        let objects = groups.flat_map(|group| group["objects"].as_array().unwrap());
        let of_events = objects.filter(|object| object["table"] == json!("events"));
        let rows: u64 = of_events
            .map(|object| object["rows"].as_u64().unwrap())
            .sum();
        if rows == expect {
            return;
        }
        assert!(rows < expect && started.elapsed() < PATIENCE, "{archive:#}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn a_backup_outlives_a_leader_and_ends_with_the_node_that_makes_it() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..50 {
        send(&nodes[0], &token, number).await;
    }
    let place = tempfile::tempdir().unwrap();
    let at = url(place.path());
    begin(&nodes[0], &token, &at).await;
    let data = nodes.remove(0).kill();
    nodes.push(TestNode::start_with(data, &[], KEYS));
    for node in &nodes {
        until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3)).await;
    }

    begin(&nodes[0], &token, &at).await;
    let killed = nodes.remove(1).kill();
    let backup = until_over(&nodes[0], &token).await;
    assert_eq!(backup["state"], json!("finished"), "{backup:#}");
    assert_eq!(names(&at), [backup["name"].as_str().unwrap()]);
    drop(killed);
    drop(nodes);
    let (data, _) = restore(&at, &[]);
    until_counted(&TestNode::start_with(data, &[], KEYS), &token, 50).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_backed_up_says_why() {
    let bucket = Bucket::start().await;
    let wrong = [KEYS, &[("AWS_SECRET_ACCESS_KEY", "guess")]].concat();
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &wrong);
    let failed = |to: &str, why: &str| {
        let output = block_in_place(|| node.cli(&["backup", "--to", to]));
        assert!(!output.status.success(), "{to}");
        assert!(said(&output).contains(why), "{why}: {}", said(&output));
    };
    failed("ftp://somewhere", "neither with file: nor with s3:");
    failed(&bucket.url, "the object store refuses");
    let (other, _) = small_backup().await;
    failed(&url(other.path()), "belongs to cluster");

    let to = json!({"to": url(other.path())}).to_string();
    let (status, _) = node
        .send(Method::POST, "/api/v1/backups", None, to.clone())
        .await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    let key = node.cli(&["key", "add", "--scope", "read", "--json"]);
    let key = document(&key);
    let secret = key["secret"].as_str().unwrap();
    let path = "/api/v1/backups";
    let (status, answer) = node.send(Method::POST, path, Some(secret), to).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{answer}");
}

#[tokio::test]
async fn with_the_old_salts_a_visitor_of_today_stays_one() {
    let node = TestNode::start();
    with_site(&node).await;
    beacon(&node, BROWSER, 1).await;
    let place = tempfile::tempdir().unwrap();
    let at = url(place.path());
    back_up(&node, &node.token(), &at).await;
    let salts = node.path("salts");
    let with_salts = ["--salts", salts.to_str().unwrap()];
    for (more, visitors) in [(&with_salts[..], 1), (&[][..], 2)] {
        let other = TestNode::start_in(restore(&at, more).0, &[]);
        beacon(&other, BROWSER, 2).await;
        until_counted(&other, &other.token(), 2).await;
        let query = json!({"site_id": SITE, "metrics": ["visitors"], "date_range": "all"});
        assert_eq!(other.metrics(query).await, json!([visitors]));
    }
}
