//! Tests of the status and of a node's start around a time without a quorum.

use std::{fs, os::unix::fs::symlink, path::Path, thread};

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use serde_json::json;

use crate::{
    ring_replicas::{all_is_well, wait_for_finding},
    support::{
        TestNode,
        ring::{SITE, TIMEOUT, try_to_send_to, wait_for_count},
        serve, wait_within,
    },
};

async fn wait_for_log(log: &Path, expected: &str) {
    wait_within(2 * TIMEOUT, async || {
        let logged = fs::read_to_string(log).unwrap();
        ensure!(logged.contains(expected), "{logged}");
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn status_reports_events_in_the_spool_of_another_node() {
    let (spooling, log) = TestNode::start_logged();
    let token = spooling.token();
    spooling
        .admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let others = [spooling.start_joining(), spooling.start_joining()];
    wait_for_finding(&spooling, &token, all_is_well(3, 3)).await;
    others.iter().for_each(TestNode::freeze);
    let (status, response) = try_to_send_to(&spooling, &token, SITE, 0).await;
    assert_eq!(status, StatusCode::ACCEPTED, "{response}");
    // A link to itself in the file's place makes forwarding fail until the file is back.
    let files = fs::read_dir(spooling.path("spool")).unwrap();
    let file = files
        .map(|file| file.unwrap().path())
        .find(|file| file.is_file())
        .unwrap();
    let (saved, link) = (spooling.path("saved"), spooling.path("link"));
    fs::hard_link(&file, &saved).unwrap();
    symlink(&file, &link).unwrap();
    fs::rename(&link, &file).unwrap();
    wait_for_log(log.path(), "a spool file cannot be read now").await;
    others.iter().for_each(TestNode::thaw);

    let spooled = json!({"kind": "spooled", "nodes": [1], "files": 1});
    let summary = wait_for_finding(&others[0], &token, spooled).await;
    assert_eq!(summary["exit_code"], 10);
    fs::rename(&saved, &file).unwrap();
    wait_for_finding(&others[0], &token, all_is_well(3, 3)).await;
    wait_for_count(&others[0], &token, 1).await;
}

#[tokio::test]
#[ignore = "slow: the node waits 20 seconds for its leaders first"]
async fn start_with_a_new_admin_token_waits_for_the_metadata() {
    let new_token = TestNode::start().token();
    let first = TestNode::start();
    let data = first.start_joining().terminate().await;
    fs::write(data.path().join("admin.token"), &new_token).unwrap();
    first.freeze();
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), &[]);
    command.stderr(log.reopen().unwrap());
    let starting = thread::spawn(move || TestNode::run(command, data));
    wait_for_log(
        log.path(),
        "waiting for a majority of the nodes to register the new admin.token",
    )
    .await;
    first.thaw();
    let second = starting.join().unwrap();
    second.admin(Method::GET, "/api/v1/sites", json!({})).await;
}
