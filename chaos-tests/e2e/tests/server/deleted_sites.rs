//! Tests of deleting a site so that it can be restored.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::{
    erase::erasures::{assert_command_fails, cli},
    support::{
        TestNode,
        ring::{
            SITE, count, send, try_to_send_to, wait_for_count, wait_for_latest_features, wait_until,
        },
    },
};

const DAY: Duration = Duration::from_secs(86_400);

async fn node_with_two_views(environment: &[(&str, &str)]) -> (TestNode, String) {
    let node = TestNode::in_process_with(environment);
    let token = node.token();
    cli(&node, &["site", "add", SITE]);
    for number in 0..2 {
        send(&node, &token, number).await;
    }
    wait_for_count(&node, &token, 2).await;
    (node, token)
}

async fn list(node: &TestNode, path: &str, field: &str) -> Vec<Value> {
    let listed = node.admin(Method::GET, path, Value::Null).await;
    listed[field].as_array().unwrap().clone()
}

async fn deleted_sites(node: &TestNode) -> Vec<Value> {
    list(node, "/api/v1/deleted-sites", "sites").await
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_site_is_hidden_and_returns_with_its_events_and_keys() {
    let (node, token) = node_with_two_views(&[]).await;
    wait_for_latest_features(&node).await;
    let key = cli(&node, &["key", "add", "--site", SITE, "--scope", "admin"]);
    let key = key["secret"].as_str().unwrap();
    let deleted = cli(&node, &["site", "delete", SITE, "--restorable"]);
    assert_eq!(deleted_sites(&node).await, std::slice::from_ref(&deleted));
    assert!(list(&node, "/api/v1/sites", "sites").await.is_empty());
    assert_eq!(count(&node, &token).await, None);
    assert!(
        try_to_send_to(&node, key, SITE, 2)
            .await
            .0
            .is_client_error()
    );
    let restore = format!(
        "/api/v1/deleted-sites/{}/restore",
        deleted["id"].as_str().unwrap()
    );
    let (status, _) = node.send(Method::POST, &restore, Some(key), "").await;
    assert!(status.is_client_error(), "{status}");

    // Another site can have the domain in the meantime.
    cli(&node, &["site", "add", SITE]);
    wait_for_count(&node, &token, 0).await;
    assert_eq!(count(&node, key).await, None);
    let (status, _) = node.send(Method::POST, &restore, Some(&token), "").await;
    assert_eq!(status, StatusCode::CONFLICT);
    let rename = json!({"domain": "other.test", "aliases": []});
    node.admin(Method::PATCH, &format!("/api/v1/sites/{SITE}"), rename)
        .await;

    node.advance(6 * DAY).await;
    node.run_job("deleted sites").await;
    assert_eq!(cli(&node, &["site", "restore", SITE])["domain"], SITE);
    assert!(deleted_sites(&node).await.is_empty());
    node.advance(2 * DAY).await;
    send(&node, key, 3).await;
    wait_for_count(&node, key, 3).await;
    assert_command_fails(&node, &["site", "restore", SITE], "no deleted site");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_site_is_purged_after_seven_days_or_on_request() {
    let (node, _) = node_with_two_views(&[]).await;
    wait_for_latest_features(&node).await;
    cli(&node, &["site", "add", "other.test"]);
    let expiring = cli(&node, &["site", "delete", SITE, "--restorable"]);
    let purged = cli(&node, &["site", "delete", "other.test", "--restorable"]);
    let path = format!("/api/v1/deleted-sites/{}", purged["id"].as_str().unwrap());
    node.admin(Method::DELETE, &path, Value::Null).await;
    assert_eq!(deleted_sites(&node).await, [expiring]);

    node.advance(7 * DAY + Duration::from_secs(1)).await;
    wait_until(async || {
        node.run_job("deleted sites").await;
        deleted_sites(&node).await.is_empty()
    })
    .await;
    assert_eq!(list(&node, "/api/v1/erasures", "erasures").await.len(), 2);
    assert_command_fails(&node, &["site", "restore", SITE], "no deleted site");
}

#[tokio::test(flavor = "multi_thread")]
async fn restorable_deletion_below_its_level_deletes_nothing() {
    let (node, token) = node_with_two_views(&[("RINGTAIL_FEATURE_LEVEL_MAX", "7")]).await;
    assert_command_fails(&node, &["site", "delete", SITE, "--restorable"], "level");
    wait_for_count(&node, &token, 2).await;
}
