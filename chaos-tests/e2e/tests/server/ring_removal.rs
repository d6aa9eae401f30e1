//! Tests that a node stops accepting events, and hands over its archive, before it is removed.

use std::{fs, time::Duration};

use anyhow::ensure;
use futures::future::join_all;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::{
    ring_replicas::{assert_command_succeeds, failed_command},
    support::{
        TestNode, http_client,
        ring::{BROWSER, SITE, TIMEOUT, beacon, send, wait_for_count, wait_for_ring, wait_until},
        serve, wait_for, wait_long_for,
    },
};

/// Sends beacons until the node rejects one or exits, and returns the number of acknowledged ones.
async fn send_until_rejected(address: String, sender: u32) -> u64 {
    let client = http_client();
    let mut acknowledged = 0;
    loop {
        let url = format!("https://{SITE}/{sender}/{acknowledged}");
        let event = json!({"domain": SITE, "name": "pageview", "url": url});
        let request = client
            .post(format!("{address}/api/event"))
            .header("user-agent", BROWSER);
        match request
            .body(event.to_string())
            .send()
            .await
            .map(|response| response.status())
        {
            Ok(StatusCode::ACCEPTED) => acknowledged += 1,
            Ok(StatusCode::SERVICE_UNAVAILABLE) | Err(_) => return acknowledged,
            Ok(status) => panic!("{status}"),
        }
        sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test]
async fn everything_that_a_removed_node_acknowledged_is_counted() {
    let first = TestNode::start();
    let token = first.token();
    first
        .admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let leaving = first.start_joining();
    wait_for_ring(&first, &token, "using both nodes", |ring| {
        ring["plan"]["done"] == true && ring["nodes"][1]["replicas"] != 0
    })
    .await;
    // A rejected removal does not interrupt the node.
    let error = failed_command(&first, &token, &["remove", "2"]);
    assert!(
        error.contains("node 2") && error.contains("majority"),
        "{error}"
    );
    beacon(&leaving, BROWSER, 0).await;

    assert_command_succeeds(&first, &token, &["drain", "2"]);
    let senders =
        (0..3).map(|sender| tokio::spawn(send_until_rejected(leaving.http.clone(), sender)));
    let senders: Vec<_> = senders.collect();
    beacon(&leaving, BROWSER, 1).await;
    let removed = first
        .admin(Method::POST, "/api/v1/ring/nodes/2/remove", json!({}))
        .await;
    assert!(
        removed["warnings"].as_array().is_none_or(Vec::is_empty),
        "{removed}"
    );
    assert_eq!(send_until_rejected(leaving.http.clone(), 3).await, 0);
    let acknowledged: u64 = join_all(senders)
        .await
        .into_iter()
        .map(Result::unwrap)
        .sum();
    let (status, _data) = timeout(TIMEOUT, leaving.ended()).await.unwrap();
    assert_eq!(status.code(), Some(9));
    wait_for_count(&first, &token, 2 + acknowledged).await;
}

#[tokio::test]
async fn drained_node_keeps_its_replica_until_the_new_one_has_the_archive() {
    let environment = [
        ("RINGTAIL_PARTITIONS", "1"),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
        ("RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX", "1"),
    ];
    let (data, log) = (
        tempfile::tempdir().unwrap(),
        tempfile::NamedTempFile::new().unwrap(),
    );
    let mut command = serve(data.path(), &[]);
    command
        .envs(environment)
        .env("RINGTAIL_LOG", "warn,ringtail_metadata=info")
        .stderr(log.reopen().unwrap());
    let old = TestNode::run(command, data);
    let token = old.token();
    old.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    send(&old, &token, 1).await;
    let event_files = |node: &TestNode| {
        let output = node.cli_as(&token, &["archive", "verify", "--json"]);
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(report["wrong"], 0, "{report}");
        let objects = report["objects"].as_array().unwrap().iter();
        let events = objects.filter(|object| object["table"] == "events");
        let paths = events.map(|object| object["path"].as_str().unwrap().to_owned());
        paths.collect::<Vec<_>>()
    };
    wait_until(async || !event_files(&old).is_empty()).await;
    let files = event_files(&old);

    let new = old.start_joining_with(&environment);
    // A directory in its place keeps the new node from storing the file.
    let obstacle = new.path("archive").join(&files[0]);
    fs::create_dir_all(&obstacle).unwrap();
    wait_for_ring(&old, &token, "settled with two nodes", |ring| {
        ring["plan"]["done"] == true && ring["nodes"][1]["state"] == "active"
    })
    .await;
    assert_command_succeeds(&old, &token, &["drain", "1", "--no-wait"]);
    wait_for_ring(&old, &token, "replicating to the new node", |ring| {
        ring["groups"][1]["replicas"][1]["lag"] == 0
    })
    .await;
    // The leader repeats this step when its wait has timed out.
    wait_for(async || {
        let logged = fs::read_to_string(log.path()).unwrap();
        let waits = logged.matches("group=1 step=await archives on 2").count();
        ensure!(waits >= 2, "{logged}");
        Ok(())
    })
    .await;
    let ring = old.admin(Method::GET, "/api/v1/ring", Value::Null).await;
    assert_eq!(ring["groups"][1]["voters"], json!([1]), "{ring:#}");
    // The ring is converging, or at risk once the new node has reported its failing writes.
    let status = old.cli(&["status"]);
    assert!(matches!(status.status.code(), Some(10 | 11)), "{status:?}");

    fs::remove_dir(obstacle).unwrap();
    assert_command_succeeds(&old, &token, &["drain", "1"]);
    // Retention and erasure no longer reach the old copies, so the node deletes them.
    wait_long_for(async || {
        ensure!(!old.path("archive").join(&files[0]).exists());
        Ok(())
    })
    .await;
    drop(old.kill());
    assert_eq!(event_files(&new), files);
}
