//! Tests of recovering a new ring from the surviving nodes of a ring.

mod after_splits;

use std::{
    collections::BTreeSet,
    fs,
    ops::RangeInclusive,
    path::Path,
    process::{Command, Output, Stdio},
    time::Duration,
};

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use ringtail_testkit::{
    assert_wording,
    s3::{BUCKET, S3Server, SECRET},
};
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};
use tokio::{task::block_in_place, time::sleep};

use crate::support::{
    TestNode, binary_command, failed_start_in,
    ring::{
        BROWSER, SITE, beacon, reprocess, ring_of_three_with, send, send_to, wait_for_count,
        wait_for_preferred_leaders, wait_for_ring, wait_until,
    },
    serve, wait_for,
};

/// Settings with which events reach the archive within seconds, and the credentials of the test bucket.
const ARCHIVING: &[(&str, &str)] = &[
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ("RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX", "1"),
    ("AWS_ACCESS_KEY_ID", "key"),
    ("AWS_SECRET_ACCESS_KEY", SECRET),
];

fn recover_command(survivors: &[&TempDir], target: &TempDir, arguments: &[&str]) -> Command {
    let mut command = binary_command();
    command.arg("recover").arg("--data-dir").arg(target.path());
    for survivor in survivors {
        command.arg("--from").arg(survivor.path());
    }
    command.args(arguments).envs(ARCHIVING.iter().copied());
    command
}

fn recover(survivors: &[&TempDir], target: &TempDir, arguments: &[&str]) -> Output {
    let mut command = recover_command(survivors, target, arguments);
    block_in_place(|| command.output().unwrap())
}

/// Recovers into a new directory, and returns it with the command's report.
fn recovered(survivors: &[&TempDir], arguments: &[&str]) -> (TempDir, Value) {
    let target = tempdir().unwrap();
    let output = recover(
        survivors,
        &target,
        &[arguments, &["--yes", "--json"]].concat(),
    );
    assert_exit(&output, 0, "cluster");
    (target, serde_json::from_slice(&output.stdout).unwrap())
}

#[track_caller]
fn assert_exit(output: &Output, code: i32, expected: &str) {
    let printed = [output.stdout.as_slice(), &output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    assert_eq!(output.status.code(), Some(code), "{printed}");
    assert!(printed.contains(expected), "{printed}");
}

async fn metric(node: &TestNode, token: &str, site: &str, name: &str) -> Option<u64> {
    let query = json!({"site_id": site, "metrics": [name], "date_range": "all"});
    let sent = node.send(
        Method::POST,
        "/api/v2/query",
        Some(token),
        query.to_string(),
    );
    sent.await.1["results"][0]["metrics"][0].as_u64()
}

/// Waits until the node's archive holds intact files with a number of events in this range. A node of a ring sends an event
/// again if it does not know whether it was committed, and the archive keeps the duplicate.
async fn wait_until_archived(node: &TestNode, token: &str, events: RangeInclusive<u64>) {
    wait_for(async || {
        let output = block_in_place(|| node.cli_as(token, &["archive", "verify", "--json"]));
        let checked: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let objects = checked["objects"].as_array().into_iter().flatten();
        let objects = objects.filter(|object| object["table"] == "events");
        let rows: u64 = objects.map(|object| object["rows"].as_u64().unwrap()).sum();
        ensure!(
            checked["wrong"] == 0 && events.contains(&rows),
            "expected {events:?} events, found {rows}: {checked}"
        );
        Ok(())
    })
    .await;
}

/// Waits until every replica has its leader's whole log.
async fn wait_until_replicated(node: &TestNode, token: &str) -> Value {
    wait_for_ring(node, token, "replicated", |ring| {
        let mut groups = ring["groups"].as_array().unwrap().iter();
        ring["plan"]["done"] == true
            && groups.all(|group| {
                let mut replicas = group["replicas"].as_array().unwrap().iter();
                group["settled"] == true
                    && group["voters"].as_array().unwrap().len() >= 3
                    && group["last"].is_number()
                    && replicas.all(|replica| replica["matched"] == group["last"])
            })
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn one_survivor_of_three_keeps_everything_and_the_old_members_are_fenced() {
    let (mut nodes, token) = ring_of_three_with(ARCHIVING).await;
    // The survivor must lead the site, so that the test covers an event that is in both its spool and its log.
    wait_for_preferred_leaders(&nodes[0], &token).await;
    let key = json!({"site": SITE, "scope": "read"});
    let key = nodes[0].admin(Method::POST, "/api/v1/keys", key).await;
    beacon(&nodes[0], BROWSER, 1).await;
    for number in 1..20 {
        send(&nodes[0], &token, number).await;
    }
    wait_until_archived(&nodes[2], &token, 20..=23).await;
    let revocation = format!("/api/v1/keys/{}", key["id"].as_str().unwrap());
    nodes[0].admin(Method::DELETE, &revocation, json!({})).await;
    for number in 20..30 {
        send(&nodes[0], &token, number).await;
    }
    wait_until_replicated(&nodes[0], &token).await;
    let survivor = nodes.pop().unwrap();
    let second_address = nodes[1].peer.clone();
    let lost: Vec<TempDir> = nodes.into_iter().map(TestNode::kill).collect();
    // These events reach only the survivor's spool.
    for page in 2..5 {
        beacon(&survivor, BROWSER, page).await;
    }
    let target = tempdir().unwrap();
    let early = recover(&[&survivor.data], &target, &["--yes"]);
    assert_exit(&early, 5, survivor.data.path().to_str().unwrap());
    let address = survivor.peer.clone();
    let survivor = survivor.kill();

    let unconfirmed = recover(&[&survivor], &target, &[]);
    for expected in ["Lost nodes: 1, 2", "(ring.test)", "keys revoked", "--yes"] {
        assert_exit(&unconfirmed, 2, expected);
    }
    assert_eq!(fs::read_dir(target.path()).unwrap().count(), 0);
    let mut command = recover_command(&[&survivor], &target, &["--yes"]);
    let mut interrupted = command.stdout(Stdio::null()).spawn().unwrap();
    while !target.path().join("store").exists() {
        assert_eq!(interrupted.try_wait().unwrap(), None);
        sleep(Duration::from_millis(1)).await;
    }
    interrupted.kill().unwrap();
    interrupted.wait().unwrap();
    for _ in 0..2 {
        let repeated = recover(&[&survivor], &target, &["--yes"]);
        assert_exit(&repeated, 0, "`ringtail serve --data-dir ");
    }
    let refusal = failed_start_in(&survivor, &[]);

    // Released binaries accept only format 1.
    let format = fs::read_to_string(survivor.path().join("format")).unwrap();
    assert_eq!(format, "ringtail 2\n");

    let node = TestNode::start_with(target, &["--peer", &address], ARCHIVING);
    assert!(refusal.contains(&node.cluster_id()), "{refusal}");
    wait_for_count(&node, &token, 33).await;
    // The salts are unchanged, so this is the browser that has already been counted.
    beacon(&node, BROWSER, 5).await;
    for number in 25..35 {
        send(&node, &token, number).await;
    }
    wait_for_count(&node, &token, 39).await;
    assert_eq!(metric(&node, &token, SITE, "visitors").await, Some(8));
    wait_until_archived(&node, &token, 44..=50).await;
    // The row count allows duplicates, so a replay checks that no event is missing.
    reprocess(&node, &token, SITE).await;
    wait_for_count(&node, &token, 39).await;
    let revoked = key["secret"].as_str();
    let (status, _) = node.send(Method::GET, "/api/v1/sites", revoked, "").await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    let site = json!({"domain": "later.test"});
    let site = node.admin(Method::POST, "/api/v1/sites", site).await;
    let id: u64 = site["id"].as_str().unwrap().parse().unwrap();
    assert!(id > 1_000_000, "lost entries may have assigned {id}");

    let returned = serve(lost[1].path(), &[]).output().unwrap();
    assert_exit(&returned, 9, "node 2");
    let joined = node.start_replacement(&second_address, &[]);
    wait_for_count(&joined, &token, 39).await;
    let ring = node.admin(Method::GET, "/api/v1/ring", Value::Null).await;
    let ids = ring["nodes"].as_array().unwrap().iter();
    let ids: Vec<&Value> = ids.map(|node| &node["id"]).collect();
    assert_eq!(ids, [1, 4], "old node ids are not reused");
    // A node that has joined the new ring also rejects the old members.
    drop(node.kill());
    let returned = serve(lost[0].path(), &[]).output().unwrap();
    assert_exit(&returned, 9, "node 1");
}

/// Backs up a node that has no majority, and starts the restored ring.
fn restore_survivor(survivor: &TestNode, token: &str) -> TestNode {
    let (backups, target) = (tempdir().unwrap(), tempdir().unwrap());
    let url = format!("file://{}", backups.path().display());
    let backup = block_in_place(|| survivor.cli_as(token, &["backup", "--to", &url]));
    assert_exit(&backup, 0, "`ringtail recover`");
    let mut restore = binary_command();
    restore.args(["restore", "--from", &url, "--data-dir"]);
    let restored = block_in_place(|| restore.arg(target.path()).output().unwrap());
    assert_exit(&restored, 0, "-survivor was made without a majority");
    TestNode::start_with(target, &[], ARCHIVING)
}

/// Checks that the backup of a survivor restores its events, which were checkpointed and archived if `is_archived`.
async fn check_backup_of_survivor(is_archived: bool) {
    let (mut nodes, token) = ring_of_three_with(if is_archived { ARCHIVING } else { &[] }).await;
    for number in 0..20 {
        if is_archived && number == 10 {
            wait_until_archived(&nodes[2], &token, 10..=13).await;
        }
        send(&nodes[0], &token, number).await;
    }
    wait_until_replicated(&nodes[0], &token).await;
    let survivor = nodes.pop().unwrap();
    let _lost: Vec<TempDir> = nodes.into_iter().map(TestNode::kill).collect();
    let node = restore_survivor(&survivor, &token);
    wait_for_count(&node, &token, 20).await;
    // The first five of these events are duplicates.
    for number in 15..25 {
        send(&node, &token, number).await;
    }
    wait_for_count(&node, &token, 25).await;
    let site = json!({"domain": "later.test"});
    let site = node.admin(Method::POST, "/api/v1/sites", site).await;
    let id: u64 = site["id"].as_str().unwrap().parse().unwrap();
    assert!(id > 1_000_000, "lost entries may have assigned {id}");
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_a_survivor_restores_its_rows_and_its_log() {
    check_backup_of_survivor(true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_a_survivor_restores_before_its_first_checkpoint() {
    check_backup_of_survivor(false).await;
}

/// Returns two nodes that each host a partition which the other lacks, and that together lack one.
fn partial_survivors(ring: &Value) -> [u64; 2] {
    let groups = &ring["groups"].as_array().unwrap()[1..];
    let pairs = (1..=5).flat_map(|one| (1..one).map(move |other| [one, other]));
    let mut suitable = pairs.filter(|pair| {
        let hosted = |group: &Value| {
            pair.map(|node| group["voters"].as_array().unwrap().contains(&json!(node)))
        };
        let hosted: BTreeSet<[bool; 2]> = groups.iter().map(hosted).collect();
        hosted.is_superset(&[[true, false], [false, true], [false, false]].into())
    });
    suitable.next().unwrap_or_else(|| panic!("{ring:#}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn two_survivors_of_five_are_combined_and_a_backup_supplies_the_lost_groups() {
    let first = TestNode::start_with(tempdir().unwrap(), &[], &[("RINGTAIL_PARTITIONS", "6")]);
    let token = first.token();
    let sites: Vec<String> = (0..24).map(|number| format!("shop{number}.test")).collect();
    for site in &sites {
        first
            .admin(Method::POST, "/api/v1/sites", json!({"domain": site}))
            .await;
        send_to(&first, &token, site, 0).await;
    }
    let backups = tempdir().unwrap();
    let backups = format!("file://{}", backups.path().display());
    assert_exit(&first.cli(&["backup", "--to", &backups]), 0, "");
    let mut nodes = vec![first];
    for _ in 0..4 {
        nodes.push(nodes[0].start_joining());
    }
    wait_for_ring(&nodes[0], &token, "spread over five nodes", |ring| {
        let groups = ring["groups"].as_array().unwrap()[1..].iter();
        let voters = groups.flat_map(|group| group["voters"].as_array().unwrap());
        let voters: BTreeSet<_> = voters.map(Value::as_u64).collect();
        voters.len() == 5 && ring["plan"]["done"] == true
    })
    .await;
    for site in &sites {
        send_to(&nodes[0], &token, site, 1).await;
    }
    for site in &sites {
        let is_counted = async || metric(&nodes[0], &token, site, "pageviews").await == Some(2);
        wait_until(is_counted).await;
    }
    let pair = partial_survivors(&wait_until_replicated(&nodes[0], &token).await);
    let last = nodes.remove(pair[0] as usize - 1);
    let mut directories: Vec<TempDir> = nodes.into_iter().map(TestNode::kill).collect();
    // This node lacks some partitions, so it cannot make a backup by itself.
    let backup = last.cli_as(&token, &["backup", "--to", &backups]);
    assert_exit(&backup, 1, "ringtail recover");
    directories.insert(pair[0] as usize - 1, last.kill());
    let survivors = pair.map(|node| &directories[node as usize - 1]);

    let (without_backup, report) = recovered(&survivors, &[]);
    let groups = report["groups"].as_array().unwrap();
    for node in pair {
        let source = format!("node {node}");
        assert!(
            groups.iter().any(|group| group["source"] == source),
            "{report:#}"
        );
    }
    let lost = groups.iter().filter(|group| group["state"] == "lost");
    let lost: Vec<&Value> = lost
        .flat_map(|group| group["sites"].as_array().unwrap())
        .collect();
    assert!(!lost.is_empty(), "{report:#}");
    let (with_backup, report) = recovered(&survivors, &["--backups", &backups]);
    assert!(
        report["warnings"].to_string().contains("already recovered"),
        "{report:#}"
    );
    for (directory, in_lost_groups) in [(without_backup, 0), (with_backup, 1)] {
        let node = TestNode::start_in(directory, &[]);
        for site in &sites {
            send_to(&node, &token, site, 2).await;
            let kept = if lost.contains(&&json!(site)) {
                in_lost_groups
            } else {
                2
            };
            let counted = metric(&node, &token, site, "pageviews").await;
            assert_eq!(counted, Some(kept + 1), "{site}");
        }
    }
}

/// Starts a single node and sends it five events.
async fn node_with_events(environment: &[(&str, &str)]) -> (TestNode, String) {
    let node = TestNode::start_with(tempdir().unwrap(), &[], environment);
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let token = node.token();
    for number in 0..5 {
        send(&node, &token, number).await;
    }
    (node, token)
}

fn copy_directory(from: &Path, to: &Path) {
    assert!(
        Command::new("cp")
            .arg("-a")
            .args([from, to])
            .status()
            .unwrap()
            .success()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn new_events_count_although_the_rows_were_ahead_of_the_log() {
    let (node, token) = node_with_events(&[]).await;
    let (data, earlier) = (node.kill(), tempdir().unwrap());
    let (log, earlier_log) = (data.path().join("log"), earlier.path().join("log"));
    copy_directory(&log, &earlier_log);
    let node = TestNode::start_in(data, &[]);
    for number in 5..25 {
        send(&node, &token, number).await;
    }
    // The shutdown checkpoints the site. The earlier log is that of a follower that had not synced these entries.
    let data = node.terminate().await;
    fs::remove_dir_all(&log).unwrap();
    copy_directory(&earlier_log, &log);
    let node = TestNode::start_in(recovered(&[&data], &[]).0, &[]);
    assert_eq!(node.token(), token);
    for number in 25..30 {
        send(&node, &token, number).await;
    }
    wait_for_count(&node, &token, 30).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn revoked_admin_token_is_replaced() {
    let (node, revoked) = node_with_events(&[]).await;
    let data = node.terminate().await;
    let file = data.path().join("admin.token");
    fs::write(&file, "0123456789abcdef".repeat(4)).unwrap();
    let node = TestNode::start_in(data, &[]);
    assert!(node.cli(&["key", "revoke", "1"]).status.success());
    let data = node.terminate().await;
    // The survivor is a node on which the token was not rotated.
    fs::write(&file, &revoked).unwrap();
    let node = TestNode::start_in(recovered(&[&data], &[]).0, &[]);
    assert_ne!(node.token(), revoked);
    wait_for_count(&node, &node.token(), 5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn archive_in_a_bucket_is_copied_to_an_unused_location() {
    let server = S3Server::start().await;
    let port = server.port;
    let at = format!("endpoint=http://127.0.0.1:{port}&region=us-east-1&allow_http=true");
    let [old, new] = ["old", "new"].map(|prefix| format!("s3://{BUCKET}/{prefix}?{at}"));
    let (node, token) =
        node_with_events(&[ARCHIVING, &[("RINGTAIL_ARCHIVE", &old)]].concat()).await;
    wait_until_archived(&node, &token, 5..=5).await;
    let owner = node.cluster_id();
    let (data, target) = (node.kill(), tempdir().unwrap());
    assert_exit(&recover(&[&data], &target, &["--yes"]), 2, "--old-archive");
    for (archive, expected) in [(old.as_str(), owner.as_str()), ("none", "--archive")] {
        let arguments = ["--yes", "--old-archive", &old, "--archive", archive];
        assert_exit(&recover(&[&data], &target, &arguments), 2, expected);
    }
    let arguments = ["--old-archive", &old, "--archive", &new];
    let (_, report) = recovered(&[&data], &arguments);
    assert_eq!(report["warnings"], json!([]));
    assert_eq!(report["groups"][0]["state"], "complete");

    // A recovery that was killed after claiming the new archive continues under the same id.
    let fence = json!({"cluster": report["cluster"], "is_finished": false});
    fs::write(data.path().join("recovered.json"), fence.to_string()).unwrap();
    let refusal = failed_start_in(&data, &[]);
    assert!(refusal.contains("`ringtail recover`"), "{refusal}");
    let (target, repeated) = recovered(&[&data], &arguments);
    assert_eq!(repeated["cluster"], report["cluster"]);
    let node = TestNode::start_with(
        target,
        &[],
        &[ARCHIVING, &[("RINGTAIL_ARCHIVE", &new)]].concat(),
    );
    wait_until_archived(&node, &token, 5..=5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unsuitable_directories_are_rejected_without_fencing_any_node() {
    let [one, other] = [(); 2].map(|()| TestNode::start().kill());
    let (empty, target) = (tempdir().unwrap(), tempdir().unwrap());
    let mut errors = Vec::new();
    for (survivors, target, code) in [
        (&[&one, &other][..], &target, 2),
        (&[&one, &one], &target, 2),
        (&[&one, &empty], &target, 5),
        (&[&one], &other, 5),
        (&[&one], &one, 5),
    ] {
        let output = recover(survivors, target, &["--yes"]);
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        errors.push(String::from_utf8(output.stderr).unwrap());
    }
    assert_wording("unsuitable_recovery_directories", errors.concat());
    drop(TestNode::start_in(one, &[]));
}
