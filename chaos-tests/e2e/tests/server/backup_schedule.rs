//! Tests of scheduled backups.

use std::{fs, time::Duration};

use anyhow::ensure;
use reqwest::Method;
use ringtail_archive::{BackupStore, StoreLocation};
use ringtail_harness::data_files::files_below;
use serde_json::{Value, json};

use crate::{
    backup::{restore, url},
    ring_damage::flip_bit,
    support::{
        TestNode,
        ring::{SITE, send, wait_for_count, wait_for_latest_features},
        wait_for,
    },
};

const DAY: Duration = Duration::from_secs(86_400);

async fn status(node: &TestNode) -> Value {
    node.admin(Method::GET, "/api/v1/status", Value::Null).await
}

/// Lets a day pass, and returns the name of the backup that follows.
async fn next_backup(node: &TestNode) -> String {
    let previous = status(node).await["last_backup"]["name"].clone();
    node.advance(DAY).await;
    wait_for(async || {
        node.run_job("scheduled backup").await;
        let last = status(node).await["last_backup"].clone();
        ensure!(last["name"] != previous, "{last}");
        assert!(last["age_seconds"].as_u64().unwrap() < 3_600, "{last}");
        Ok(last["name"].as_str().unwrap().to_owned())
    })
    .await
}

async fn node_with_schedule(to: &str) -> TestNode {
    let schedule = [("RINGTAIL_BACKUP_TO", to), ("RINGTAIL_BACKUPS_KEPT", "2")];
    let node = TestNode::in_process_with(&schedule);
    wait_for_latest_features(&node).await;
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    node
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_backups_are_pruned_and_do_not_reuse_damaged_parts() {
    let folder = tempfile::tempdir().unwrap();
    let to = url(folder.path());
    let node = node_with_schedule(&to).await;
    let token = node.token();
    send(&node, &token, 1).await;
    next_backup(&node).await;
    let manual = wait_for(async || {
        let output = node.cli(&["backup", "--to", &to, "--json"]);
        ensure!(output.status.success(), "{output:?}");
        let report: Value = serde_json::from_slice(&output.stdout)?;
        Ok(report["backup"]["name"].as_str().unwrap().to_owned())
    })
    .await;
    let damaged = next_backup(&node).await;
    flip_bit(&files_below(folder.path(), &damaged)[0], 0);
    next_backup(&node).await;
    let kept = [manual, next_backup(&node).await, next_backup(&node).await];
    let store = BackupStore::open(StoreLocation::parse(&to).unwrap())
        .await
        .unwrap();
    wait_for(async || {
        let names = store.names().await?;
        ensure!(names == kept, "{names:?}");
        Ok(())
    })
    .await;

    let parts = files_below(folder.path(), "/parts/");
    assert!(!parts.is_empty());
    for part in parts {
        flip_bit(&part, 0);
    }
    next_backup(&node).await;
    let (data, _) = restore(&to, &[]);
    wait_for_count(&TestNode::start_in(data, &[]), &token, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn status_reports_failing_backups_until_one_succeeds() {
    let folder = tempfile::tempdir().unwrap();
    let obstacle = folder.path().join("backups");
    fs::write(&obstacle, "A file cannot hold backups.").unwrap();
    let node = node_with_schedule(&url(&obstacle)).await;
    let is_late = async || {
        status(&node).await["summary"]
            .to_string()
            .contains("backup_late")
    };
    assert!(!is_late().await);
    node.advance(3 * DAY).await;
    assert!(is_late().await);
    assert_eq!(status(&node).await["last_backup"], Value::Null);

    fs::remove_file(&obstacle).unwrap();
    next_backup(&node).await;
    assert!(!is_late().await);
}
