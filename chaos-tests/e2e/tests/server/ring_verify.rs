//! Tests of `ringtail verify`, and of the repairs that follow its findings.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::ensure;
use reqwest::Method;
use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, GroupKey};
use ringtail_harness::data_files::{files_below, newest_segment};
use ringtail_proto::{GroupId, SiteRow};
use serde_json::{Value, json};

use crate::{
    backup::url,
    erase::{
        erasures::{assert_command_fails, cli},
        retention::{connect, import},
    },
    ring_damage::{flip_bit, node_with_site, open_store, wait_for_finding},
    support::{
        PARTITIONS, TestNode,
        ring::{SITE, restart_all, ring_of_three_with, send, wait_for_count, wait_until},
        wait_for, wait_long_for,
    },
};

const AT_RISK: Option<i32> = Some(11);
/// Archives events within seconds. Only `ringtail verify` looks for damage.
pub(crate) const WITHOUT_SCRUB: &[(&str, &str)] = &[
    ("RINGTAIL_SCRUB_PERCENT_MAX", "0"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ("RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX", "1"),
];

/// Runs a command, and returns its exit code and its JSON output.
fn run(node: &TestNode, token: &str, arguments: &[&str]) -> (Option<i32>, Value) {
    let output = node.cli_as(token, &[arguments, &["--json"]].concat());
    let document = serde_json::from_slice(&output.stdout);
    let document = document.unwrap_or_else(|_| panic!("{output:?}"));
    (output.status.code(), document)
}

pub(crate) async fn wait_until_verified(node: &TestNode, token: &str) {
    wait_long_for(async || {
        let (code, verification) = run(node, token, &["verify"]);
        ensure!(code == Some(0), "{verification}");
        assert_eq!(verification["checks"], verification["checks_done"]);
        Ok(())
    })
    .await;
}

/// Deletes the stored events of a stopped node through the store, so that all checksums stay valid.
fn delete_stored_events(data: &Path) {
    let store = open_store(data);
    let mut deleted = 0;
    for group in (1..=PARTITIONS).map(GroupId) {
        let (group, mut batch) = (store.group(group).unwrap(), GroupBatch::new());
        for (key, _) in group.snapshot().rows_after(None, u64::MAX).unwrap() {
            if let Ok(key @ GroupKey::Site(_, SiteRow::Rows(_))) = GroupKey::decode(&key) {
                batch.remove(&key);
                deleted += 1;
            }
        }
        group.commit(batch).unwrap();
    }
    store.persist().unwrap();
    assert!(deleted > 0);
}

/// Starts a ring with ten page views in finished hours. Its first node is then restarted without them.
async fn ring_with_wrong_replica(environment: &[(&str, &str)]) -> (Vec<TestNode>, String) {
    let (mut nodes, token) = ring_of_three_with(environment).await;
    let events = (1..=10).map(|number| {
        let time = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(2 * number);
        let (url, visitor) = (format!("https://{SITE}/"), format!("visitor {number}"));
        json!({"name": "pageview", "url": url, "visitor": visitor, "time": time.to_string()})
    });
    let batch = json!({"site": SITE, "events": Vec::from_iter(events)});
    nodes[0].admin(Method::POST, "/api/v1/events", batch).await;
    wait_for_count(&nodes[0], &token, 10).await;
    wait_until_verified(&nodes[1], &token).await;
    let address = nodes[0].peer.clone();
    let data = nodes.remove(0).terminate().await;
    delete_stored_events(data.path());
    let wrong = TestNode::start_with(data, &["--peer", &address], environment);
    nodes.insert(0, wrong);
    (nodes, token)
}

pub(crate) async fn state_hashes(node: &TestNode, token: &str) -> Vec<Value> {
    let path = "/api/v1/ring/hashes";
    let (_, hashes) = node.send(Method::GET, path, Some(token), "").await;
    let groups = hashes["groups"].as_array().into_iter().flatten();
    groups.map(|group| group["sites"].clone()).collect()
}

/// Waits until the first node has the state of the second, and then reads it from the first alone.
pub(crate) async fn wait_for_replacement(mut nodes: Vec<TestNode>, token: &str) {
    wait_long_for(async || {
        let repaired = state_hashes(&nodes[0], token).await;
        ensure!(repaired.len() == PARTITIONS as usize);
        ensure!(repaired == state_hashes(&nodes[1], token).await);
        Ok(())
    })
    .await;
    wait_until_verified(&nodes[0], token).await;
    wait_for_finding(&nodes[0], token, "well").await;
    nodes.truncate(1);
    wait_for_count(&nodes[0], token, 10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn verification_names_the_replica_that_differs_and_the_ring_replaces_it() {
    let (nodes, token) = ring_with_wrong_replica(WITHOUT_SCRUB).await;
    let finding = wait_for(async || {
        let (code, verification) = run(&nodes[1], &token, &["verify"]);
        assert_eq!(code, AT_RISK, "{verification}");
        let mut findings = verification["findings"].as_array().unwrap().iter();
        let differs = |it: &&Value| it["text"].as_str().unwrap().contains("the majority");
        let finding = findings.find(differs).cloned();
        finding.ok_or_else(|| anyhow::anyhow!("{verification}"))
    })
    .await;
    assert_eq!(finding["node"], 1, "{finding}");
    wait_for_replacement(nodes, &token).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_that_differs_after_a_restart_is_replaced_without_an_operator() {
    let (nodes, token) = ring_with_wrong_replica(&WITHOUT_SCRUB[1..]).await;
    wait_for_replacement(nodes, &token).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_segment_of_a_running_node_is_purged_before_the_next_start_needs_it() {
    let (node, token) = node_with_site(&WITHOUT_SCRUB[..1]).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }
    let segment = newest_segment(node.data.path()).unwrap();
    flip_bit(&segment, 200);
    let (code, verification) = run(&node, &token, &["verify"]);
    assert_eq!(code, AT_RISK, "{verification}");
    assert_eq!(verification["findings"][0]["group"], Value::Null);
    wait_until_verified(&node, &token).await;
    wait_for_finding(&node, &token, "well").await;
    wait_for_count(&TestNode::start_in(node.kill(), &[]), &token, 10).await;
}

async fn count_by_sql(node: &TestNode) -> Option<i64> {
    // A count alone could be answered without reading the files.
    let statement = "SELECT count(DISTINCT id) FROM events";
    let client = connect(node, &node.token()).await;
    Some(client.query_one(statement, &[]).await.ok()?.get(0))
}

/// Returns the files of events that the archive lists. A node that loses its leadership can also leave a file that belongs to no
/// list, and which is therefore never checked or repaired.
pub(crate) fn archived_files(node: &TestNode, token: &str) -> Vec<PathBuf> {
    let (_, archive) = run(node, token, &["archive", "ls"]);
    let mut found = files_below(&node.path("archive"), "table=events");
    let name = |file: &Path| file.file_name().unwrap().to_str().unwrap().to_owned();
    found.retain(|file| archive.to_string().contains(&name(file)));
    found
}

/// Sends a page view, and returns the archive file that receives it.
async fn archive_view(node: &TestNode, number: u64) -> PathBuf {
    let listed = || archived_files(node, &node.token());
    let before = listed();
    send(node, &node.token(), number).await;
    wait_for(async || {
        let added = listed().into_iter().find(|file| !before.contains(file));
        added.ok_or_else(|| anyhow::anyhow!("the event is not archived"))
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_archive_files_are_fetched_from_a_backup_or_given_up() {
    let (node, token) = node_with_site(WITHOUT_SCRUB).await;
    let backups = tempfile::tempdir().unwrap();
    let (backups, backed_up) = (url(backups.path()), archive_view(&node, 1).await);
    assert_eq!(run(&node, &token, &["backup", "--to", &backups]).0, Some(0));
    let (intact, newer) = (fs::read(&backed_up).unwrap(), archive_view(&node, 2).await);
    // The node would recreate a recent file from its log, which a shutdown releases.
    archive_view(&node, 3).await;
    let node = TestNode::start_with(node.terminate().await, &[], WITHOUT_SCRUB);
    flip_bit(&backed_up, intact.len() / 2);
    fs::remove_file(&newer).unwrap();
    assert_eq!(run(&node, &token, &["verify"]).0, AT_RISK);
    wait_for_finding(&node, &token, "archive_lost").await;
    assert_eq!(count_by_sql(&node).await, None);

    let repair = |arguments: &[&str]| {
        let (code, repaired) = run(&node, &token, &[&["archive", "repair"], arguments].concat());
        let files = repaired["files"].as_array().unwrap().iter();
        let mut outcomes = Vec::from_iter(files.map(|it| it["outcome"].as_str().unwrap()));
        outcomes.sort_unstable();
        (code, outcomes.join(" "))
    };
    wait_until(async || repair(&[]) == (AT_RISK, "lost lost".to_owned())).await;
    let from_backup = repair(&["--from", &backups]);
    assert_eq!(from_backup, (AT_RISK, "lost restored".to_owned()));
    assert_eq!(fs::read(&backed_up).unwrap(), intact);
    // The restored file is listed as such until the archiver has noticed it.
    let (code, outcomes) = repair(&["--accept-loss"]);
    assert_eq!(
        (code, outcomes.trim_end_matches(" restored")),
        (Some(0), "given_up")
    );

    wait_until_verified(&node, &token).await;
    wait_for_finding(&node, &token, "well").await;
    wait_for_count(&node, &token, 3).await;
    assert_eq!(count_by_sql(&node).await, Some(2));
    // A reprocessing would remove the lost event from the reports too. Retention must not lift that protection, although
    // the archive has an event on every day.
    import(&node, &[100]);
    cli(&node, &["site", "set", SITE, "--archive-days", "30"]);
    wait_until(async || {
        let query = json!({"site_id": SITE, "metrics": ["pageviews"], "date_range": ["2020-01-01", "2020-01-02"]});
        node.admin(Method::POST, "/api/v2/query", query).await["meta"]["expired_before"].is_string()
    })
    .await;
    wait_until_verified(&node, &token).await;
    assert_command_fails(&node, &["reprocess", "--site", SITE], "a lost file");
}

#[tokio::test(flavor = "multi_thread")]
async fn file_is_not_given_up_while_the_scheduled_backups_have_it() {
    let folder = tempfile::tempdir().unwrap();
    let to = url(folder.path());
    let (node, token) = node_with_site(WITHOUT_SCRUB).await;
    let file = archive_view(&node, 1).await;
    cli(&node, &["backup", "--to", &to]);
    archive_view(&node, 2).await;
    let environment = [WITHOUT_SCRUB, &[("RINGTAIL_BACKUP_TO", &to)]].concat();
    let node = TestNode::start_with(node.terminate().await, &[], &environment);
    let intact = fs::read(&file).unwrap();
    fs::remove_file(&file).unwrap();
    assert_eq!(run(&node, &token, &["verify"]).0, AT_RISK);
    wait_for_finding(&node, &token, "archive_lost").await;
    let repaired = cli(&node, &["archive", "repair", "--accept-loss"]);
    assert_eq!(repaired["files"][0]["outcome"], "restored", "{repaired}");
    assert_eq!(fs::read(&file).unwrap(), intact);
}

#[tokio::test(flavor = "multi_thread")]
async fn events_are_readable_while_a_file_of_visits_is_missing() {
    let (mut nodes, token) = ring_of_three_with(WITHOUT_SCRUB).await;
    import(&nodes[0], &[3, 4]);
    let visits = |data: &Path| files_below(data, "table=visits");
    wait_until(async || {
        cli(&nodes[0], &["archive", "seal"]);
        nodes
            .iter()
            .all(|node| !visits(node.data.path()).is_empty())
    })
    .await;
    // The stopped node has the file, so the others wait for it.
    let _stopped = nodes.pop().unwrap().terminate().await;
    let delete = |_, data: &Path| visits(data).iter().try_for_each(fs::remove_file).unwrap();
    let nodes = restart_all(nodes, WITHOUT_SCRUB, delete).await;
    wait_until(async || count_by_sql(&nodes[0]).await == Some(2)).await;
    assert!(visits(nodes[0].data.path()).is_empty());
    wait_for_count(&nodes[1], &token, 2).await;
}
