//! Tests of backing up real rings and restoring them.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    process::Output,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
};

use anyhow::{bail, ensure};
use reqwest::{Method, StatusCode};
use ringtail_archive::{BackupPart, BackupStore, StoreLocation};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{task::block_in_place, time::sleep};

use crate::support::{
    PARTITIONS, TestNode,
    ring::{
        BROWSER, POLL_INTERVAL, SITE, beacon, count, is_converged, send, wait_for_count,
        wait_for_latest_features, wait_for_ring, wait_until,
    },
    ringtail,
    sealed_shop::{Shop, assert_reports, view},
    wait_for,
};
use ringtail_testkit::s3::{BUCKET, S3Server, SECRET};

fn combined_output(output: &Output) -> String {
    let (out, error) = (&output.stdout, &output.stderr);
    String::from_utf8_lossy(&[out.as_slice(), error.as_slice()].concat()).into_owned()
}

fn json_output(output: &Output) -> Value {
    assert!(output.status.success(), "{}", combined_output(output));
    serde_json::from_slice(&output.stdout).unwrap()
}

pub(crate) fn url(directory: &Path) -> String {
    format!("file://{}", directory.display())
}

/// Restores into a new directory and panics on failure.
pub(crate) fn restore(from: &str, extra_arguments: &[&str]) -> (TempDir, Value) {
    let data = tempfile::tempdir().unwrap();
    let path = data.path().to_str().unwrap();
    let arguments = ["restore", "--from", from, "--data-dir", path, "--json"];
    let restored = json_output(&ringtail(&[&arguments[..], extra_arguments].concat(), &[]));
    (data, restored)
}

/// Returns the state hashes of all sites on a node, by group.
async fn hashes(node: &TestNode, token: &str) -> BTreeMap<u64, Value> {
    let (status, found) = node
        .send(Method::GET, "/api/v1/ring/hashes", Some(token), "")
        .await;
    assert_eq!(status, StatusCode::OK, "{found}");
    let groups = found["groups"].as_array().unwrap().iter();
    let hashes = groups.map(|group| (group["group"].as_u64().unwrap(), group["sites"].clone()));
    hashes.collect()
}

async fn add_site_and_get_token(node: &TestNode) -> String {
    let site = json!({"domain": SITE, "timezone": "Europe/Berlin"});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    node.token()
}

#[tokio::test]
async fn single_node_is_restored_unchanged() {
    let node = TestNode::start();
    let token = add_site_and_get_token(&node).await;
    let goal = json!({"name": "Sign up", "event": "signup"});
    let path = format!("/api/v1/sites/{SITE}/goals");
    node.admin(Method::POST, &path, goal).await;
    wait_for_latest_features(&node).await;
    let segment = json!({"name": "Buyers", "filters": [["is", "event:goal", ["Sign up"]]]});
    let segments = format!("/api/v1/sites/{SITE}/segments");
    let segment = node.admin(Method::POST, &segments, segment).await;
    for number in 0..40 {
        send(&node, &token, number).await;
    }
    let store = tempfile::tempdir().unwrap();
    let store = url(store.path());
    let backup_report = json_output(&node.cli(&["backup", "--to", &store, "--json"]));
    let backup_report = &backup_report["backup"];
    let groups = backup_report["groups"].as_array().unwrap();
    assert_eq!(groups.len(), 1 + PARTITIONS as usize, "{backup_report:#}");
    let before = hashes(&node, &token).await;

    let (data, restored) = restore(&store, &[]);
    assert_eq!(restored["groups"], backup_report["groups"]);
    let warning = restored["warnings"][0].as_str().unwrap();
    assert!(warning.contains("`ringtail key list`"), "{warning}");
    let other = TestNode::start_in(data, &[]);
    let new_token = other.token();
    assert_ne!(new_token, token);
    wait_for_count(&other, &new_token, 40).await;
    assert_eq!(hashes(&other, &new_token).await, before);
    assert_eq!(
        count(&other, &token).await,
        Some(40),
        "keys of the old ring must still work"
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
        send(&other, &new_token, number).await;
    }
    wait_for_count(&other, &new_token, 45).await;
    let other = TestNode::start_in(other.kill(), &[]);
    wait_for_count(&other, &new_token, 45).await;
    wait_for_count(&node, &token, 40).await;
}

/// A backup location on a real S3 server.
struct Bucket {
    url: String,
    _server: S3Server,
}

/// The environment with the S3 server's credentials.
const S3_ENVIRONMENT: &[(&str, &str)] = &[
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

    /// Runs a CLI command with the server's credentials.
    fn run(&self, arguments: &[&str]) -> Output {
        block_in_place(|| ringtail(arguments, S3_ENVIRONMENT))
    }
}

/// Starts three nodes that have the bucket's credentials, each with its own archive.
async fn ring_of_three() -> (Vec<TestNode>, String) {
    let first = TestNode::start_with(tempfile::tempdir().unwrap(), &[], S3_ENVIRONMENT);
    let token = add_site_and_get_token(&first).await;
    let (second, third) = (
        first.start_joining_with(S3_ENVIRONMENT),
        first.start_joining_with(S3_ENVIRONMENT),
    );
    let nodes = vec![first, second, third];
    wait_until_converged(&nodes, &token).await;
    (nodes, token)
}

async fn wait_until_converged(nodes: &[TestNode], token: &str) {
    for node in nodes {
        wait_for_ring(node, token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
}

async fn start_backup(node: &TestNode, token: &str, to: &str) -> Value {
    let body = json!({"to": to}).to_string();
    let (status, response) = node
        .send(Method::POST, "/api/v1/backups", Some(token), body)
        .await;
    assert_eq!(status, StatusCode::ACCEPTED, "{response}");
    response["backup"].clone()
}

/// Waits until the node's current backup ends, and returns its report.
async fn wait_for_backup(node: &TestNode, token: &str) -> Value {
    wait_for(async || {
        let (_, found) = node
            .send(Method::GET, "/api/v1/backups", Some(token), "")
            .await;
        ensure!(found["backup"]["state"] != json!("running"), "{found:#}");
        Ok(found["backup"].clone())
    })
    .await
}

async fn back_up(node: &TestNode, token: &str, to: &str) -> Value {
    start_backup(node, token, to).await;
    let backup = wait_for_backup(node, token).await;
    assert_eq!(backup["state"], json!("finished"), "{backup:#}");
    backup
}

/// Returns the index of the log entry that accepted the event, or `None` if it was not accepted.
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
async fn backup_under_traffic_restores_to_its_recorded_indexes_in_a_ring_of_another_size() {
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
            sleep(POLL_INTERVAL).await;
        }
        // An acknowledged event may still be in a spool, which a backup does not include.
        let before = sent.load(Ordering::Relaxed);
        wait_until(async || count(&nodes[1], &token).await >= Some(before)).await;
        let backup = back_up(&nodes[1], &token, &bucket.url).await;
        is_over.store(true, Ordering::Relaxed);
        (before, backup)
    };
    let ((), (before, backup)) = tokio::join!(sending, backing_up);
    let sent = sent.into_inner();
    wait_for_count(&nodes[0], &token, sent).await;

    let of_site = hashes(&nodes[0], &token).await;
    let has_site = |sites: &Value| !sites.as_object().unwrap().is_empty();
    let (group, _) = of_site.iter().find(|(_, sites)| has_site(sites)).unwrap();
    let groups = backup["groups"].as_array().unwrap();
    let backup_index = groups.iter().find(|found| found["group"] == json!(group));
    let backup_index = backup_index.unwrap()["index"].as_u64().unwrap();
    let mut is_included = Vec::new();
    for number in 0..sent {
        let entry = entry_of(&nodes[0], &token, number).await.unwrap();
        is_included.push(entry <= backup_index);
    }
    let expected = is_included
        .iter()
        .filter(|is_included| **is_included)
        .count() as u64;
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
    assert_eq!(json_output(&restored)["groups"], backup["groups"]);
    let other = TestNode::start_with(data, &[], S3_ENVIRONMENT);
    wait_for_count(&other, &token, expected).await;
    for (number, is_included) in (0..).zip(&is_included) {
        assert_eq!(
            entry_of(&other, &token, number).await.is_some(),
            *is_included,
            "{number}"
        );
    }
    for number in 0..sent + 5 {
        send(&other, &token, number).await;
    }
    wait_for_count(&other, &token, sent + 5).await;

    let (second, third) = (
        other.start_joining_with(S3_ENVIRONMENT),
        other.start_joining_with(S3_ENVIRONMENT),
    );
    let others = [other, second, third];
    wait_until_converged(&others, &token).await;
    for node in &others {
        wait_for_count(node, &token, sent + 5).await;
    }
    wait_for_count(&nodes[2], &token, sent).await;
}

/// Backs up a node with a few events, and returns the backup's directory and name.
async fn small_backup() -> (TempDir, String) {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], S3_ENVIRONMENT);
    let token = add_site_and_get_token(&node).await;
    for number in 0..5 {
        send(&node, &token, number).await;
    }
    wait_until_archived(&node, &token, 5).await;
    send(&node, &token, 5).await;
    let store = tempfile::tempdir().unwrap();
    let at = url(store.path());
    let backup = back_up(&node, &token, &at).await;
    (store, backup["name"].as_str().unwrap().to_owned())
}

/// Asserts that the restore fails with this exit code and leaves no usable data directory. Returns its output.
fn failed_restore(from: &str, extra_arguments: &[&str], exit: i32) -> String {
    let data = tempfile::tempdir().unwrap();
    let path = data.path().to_str().unwrap();
    let arguments = ["restore", "--from", from, "--data-dir", path];
    let output = ringtail(&[&arguments[..], extra_arguments].concat(), &[]);
    let text = combined_output(&output);
    assert_eq!(output.status.code(), Some(exit), "{text}");
    let left: Vec<_> = fs::read_dir(data.path()).unwrap().collect();
    assert!(left.len() <= 1, "only the lock file may remain: {left:?}");
    text
}

/// Like [`failed_restore`], and asserts that the output contains `reason`.
fn assert_restore_fails(from: &str, extra_arguments: &[&str], reason: &str, exit: i32) {
    let text = failed_restore(from, extra_arguments, exit);
    assert!(text.contains(reason), "{reason}: {text}");
}

/// Returns one backup part of each kind: metadata rows, partition rows, a listing, log entries and an archive object.
async fn one_of_each_kind(store: &Path, name: &str) -> Vec<BackupPart> {
    let store = BackupStore::open(StoreLocation::Local(store.to_owned())).await;
    let store = store.unwrap();
    let groups = store.manifest(name).await.unwrap().groups;
    let metadata = store.listing(&groups[0]).await.unwrap();
    for group in &groups {
        let listing = store.listing(group).await.unwrap();
        if let (Some(log), Some(object)) = (listing.log.first(), listing.objects.first()) {
            let rows = [metadata.rows[0], listing.rows[0]];
            return [&rows[..], &[group.listing, *log, object.part]].concat();
        }
    }
    panic!("no group has log and archive");
}

#[tokio::test]
async fn invalid_restore_is_rejected_and_leaves_no_data() {
    let (store, name) = small_backup().await;
    let from = url(store.path());
    let nowhere = url(&store.path().join("nowhere"));
    assert_wording(
        "restore_with_unknown_scheme",
        failed_restore("ftp://somewhere", &[], 2),
    );
    assert_wording(
        "restore_from_missing_folder",
        failed_restore(&nowhere, &[], 8),
    );
    assert!(!store.path().join("nowhere").exists());
    assert_restore_fails(&from, &["--backup", "yesterday"], "yesterday", 8);

    let manifest = store.path().join("backups/v1/catalogues").join(&name);
    let good = fs::read_to_string(&manifest).unwrap();
    for (text, reason) in [
        (good.replace("\"index\":", "\"index\":1"), "was altered"),
        (good.replace("\"format\":1", "\"format\":2"), "format 2"),
        (good[..good.len() / 2].to_owned(), "checksum line"),
    ] {
        fs::write(&manifest, text).unwrap();
        assert_restore_fails(&from, &[], reason, 8);
    }
    fs::remove_file(&manifest).unwrap();
    assert_wording("restore_without_backups", failed_restore(&from, &[], 8));
    fs::write(&manifest, &good).unwrap();

    for part in one_of_each_kind(store.path(), &name).await {
        let name = part.path();
        let file = store.path().join(&name);
        let bytes = fs::read(&file).unwrap();
        fs::write(&file, vec![0; bytes.len()]).unwrap();
        assert_restore_fails(&from, &[], &name, 8);
        fs::remove_file(&file).unwrap();
        assert_restore_fails(&from, &[], &name, 8);
        fs::write(&file, &bytes).unwrap();
    }

    let full = tempfile::tempdir().unwrap();
    fs::write(full.path().join("holiday.jpg"), "").unwrap();
    let path = full.path().to_str().unwrap();
    let output = ringtail(&["restore", "--from", &from, "--data-dir", path], &[]);
    assert_eq!(
        output.status.code(),
        Some(5),
        "{}",
        combined_output(&output)
    );
    assert_wording("restore_into_used_directory", combined_output(&output));
    assert!(full.path().join("holiday.jpg").exists());
    restore(&from, &[]);
}

/// Returns the names of the backups at a location.
fn backup_names(from: &str) -> Vec<String> {
    let listed = json_output(&ringtail(&["backup", "ls", "--from", from, "--json"], &[]));
    let backups = listed["backups"].as_array().unwrap().iter();
    let names = backups.map(|backup| backup["name"].as_str().unwrap().to_owned());
    names.collect()
}

#[tokio::test]
async fn second_backup_is_incremental_and_survives_deletion_of_the_first() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], S3_ENVIRONMENT);
    let token = add_site_and_get_token(&node).await;
    for number in 0..20 {
        send(&node, &token, number).await;
    }
    let store = tempfile::tempdir().unwrap();
    let at = url(store.path());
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
    assert_eq!(backup_names(&at), [first.clone(), second.clone()]);

    let on =
        |subcommand: &str, name: &str| ringtail(&["backup", subcommand, "--from", &at, name], &[]);
    assert!(on("verify", &first).status.success());
    assert!(on("delete", &first).status.success());
    assert_eq!(on("delete", &first).status.code(), Some(8));
    assert_eq!(backup_names(&at), std::slice::from_ref(&second));
    let verified = on("verify", &second);
    assert!(verified.status.success(), "{}", combined_output(&verified));
    let (data, _) = restore(&at, &[]);
    let other = TestNode::start_with(data, &[], S3_ENVIRONMENT);
    wait_for_count(&other, &token, 25).await;
}

#[tokio::test]
async fn unchanged_rows_are_skipped_only_where_their_parts_are_stored() {
    let environment = [("RINGTAIL_HISTORY_SEAL_DAYS", "0")];
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &environment);
    let token = &add_site_and_get_token(&node).await;
    // Random paths make rows of over 8 MiB, so that at least one part is full.
    let views = (0..16_000_u32).map(|number| {
        let bytes =
            (0..6).flat_map(|part| *blake3::hash(&(6 * number + part).to_be_bytes()).as_bytes());
        let page = String::from_iter(bytes.map(|byte| format!("/p{byte}")));
        view(
            &format!("02-{}T10:00", 10 + number / 1_000),
            &format!("v{}", number / 10),
            &page,
        )
    });
    Shop { node: &node, token }.import(&Vec::from_iter(views));
    let node = TestNode::start_with(node.terminate().await, &[], &environment);
    let (shop, stores) = (
        Shop { node: &node, token },
        [(); 2].map(|()| tempfile::tempdir().unwrap()),
    );
    wait_for(async || {
        back_up(&node, token, &url(stores[0].path())).await;
        ensure!(
            node.prometheus_value("ringtail_backup_skipped_bytes_total")
                .await
                > 0
        );
        Ok(())
    })
    .await;
    shop.import(&[view("02-10T10:30", "late", "/late")]);
    let reports = shop.reports_with(16_001).await;
    for at in stores.iter().map(|store| url(store.path())) {
        back_up(&node, token, &at).await;
        let restored = TestNode::start_with(restore(&at, &[]).0, &[], &environment);
        assert_reports(&restored, &restored.token(), &reports).await;
    }
}

#[tokio::test]
async fn restored_archive_can_be_reprocessed_and_extended() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], S3_ENVIRONMENT);
    let token = add_site_and_get_token(&node).await;
    for number in 0..20 {
        send(&node, &token, number).await;
    }
    wait_until_archived(&node, &token, 20).await;
    for number in 20..25 {
        send(&node, &token, number).await;
    }
    wait_for_latest_features(&node).await;
    let store = tempfile::tempdir().unwrap();
    let at = url(store.path());
    let backup = back_up(&node, &token, &at).await;
    let audit = node.admin(Method::GET, "/api/v1/audit", json!({})).await;
    let name = backup["name"].as_str().unwrap();
    assert!(audit.to_string().contains(name), "{audit}");
    assert_restore_fails(&at, &["--archive", "none"], "no archive is configured", 2);

    let (data, _) = restore(&at, &[]);
    let other = TestNode::start_with(data, &[], S3_ENVIRONMENT);
    wait_for_count(&other, &token, 25).await;
    let verified = other.cli(&["archive", "verify"]);
    assert!(verified.status.success(), "{}", combined_output(&verified));
    for subcommand in [&[][..], &["switch"]] {
        let arguments = [&["reprocess"][..], subcommand, &["--site", SITE]].concat();
        let done = other.cli(&arguments);
        assert!(done.status.success(), "{}", combined_output(&done));
    }
    wait_for_count(&other, &token, 25).await;
    send(&other, &token, 25).await;
    wait_until_archived(&other, &token, 26).await;
    wait_for_count(&other, &token, 26).await;
}

/// Triggers archiving until the archive holds `expected` events.
async fn wait_until_archived(node: &TestNode, token: &str, expected: u64) {
    wait_for(async || {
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
        if rows == expected {
            return Ok(());
        }
        assert!(rows < expected, "{archive:#}");
        bail!("{archive:#}")
    })
    .await;
}

#[tokio::test]
async fn backup_survives_a_leader_crash_but_not_a_crash_of_its_own_node() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..50 {
        send(&nodes[0], &token, number).await;
    }
    let store = tempfile::tempdir().unwrap();
    let at = url(store.path());
    start_backup(&nodes[0], &token, &at).await;
    let data = nodes.remove(0).kill();
    nodes.push(TestNode::start_with(data, &[], S3_ENVIRONMENT));
    for node in &nodes {
        wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }

    start_backup(&nodes[0], &token, &at).await;
    let killed = nodes.remove(1).kill();
    let backup = wait_for_backup(&nodes[0], &token).await;
    assert_eq!(backup["state"], json!("finished"), "{backup:#}");
    assert_eq!(backup_names(&at), [backup["name"].as_str().unwrap()]);
    drop(killed);
    drop(nodes);
    let (data, _) = restore(&at, &[]);
    wait_for_count(&TestNode::start_with(data, &[], S3_ENVIRONMENT), &token, 50).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_backup_reports_the_reason() {
    let bucket = Bucket::start().await;
    let wrong = [S3_ENVIRONMENT, &[("AWS_SECRET_ACCESS_KEY", "guess")]].concat();
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &wrong);
    let failed = |to: &str, reason: &str| {
        let output = block_in_place(|| node.cli(&["backup", "--to", to]));
        assert!(!output.status.success(), "{to}");
        assert!(
            combined_output(&output).contains(reason),
            "{reason}: {}",
            combined_output(&output)
        );
    };
    failed("ftp://somewhere", "s3:");
    failed(&bucket.url, "the object store rejected the request");
    let (other, _) = small_backup().await;
    failed(&url(other.path()), &block_in_place(|| node.cluster_id()));

    let to = json!({"to": url(other.path())}).to_string();
    let (status, _) = node
        .send(Method::POST, "/api/v1/backups", None, to.clone())
        .await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    let key = node.cli(&["key", "add", "--scope", "read", "--json"]);
    let key = json_output(&key);
    let secret = key["secret"].as_str().unwrap();
    let path = "/api/v1/backups";
    let (status, response) = node.send(Method::POST, path, Some(secret), to).await;
    assert_eq!(status, StatusCode::FORBIDDEN, "{response}");
}

#[tokio::test]
async fn restoring_the_salts_keeps_todays_visitor_ids() {
    let node = TestNode::start();
    add_site_and_get_token(&node).await;
    beacon(&node, BROWSER, 1).await;
    let store = tempfile::tempdir().unwrap();
    let at = url(store.path());
    back_up(&node, &node.token(), &at).await;
    let salts = node.path("salts");
    let with_salts = ["--salts", salts.to_str().unwrap()];
    for (extra_arguments, visitors) in [(&with_salts[..], 1), (&[][..], 2)] {
        let other = TestNode::start_in(restore(&at, extra_arguments).0, &[]);
        beacon(&other, BROWSER, 2).await;
        wait_for_count(&other, &other.token(), 2).await;
        let query = json!({"site_id": SITE, "metrics": ["visitors"], "date_range": "all"});
        assert_eq!(other.metrics(query).await, json!([visitors]));
    }
}
