//! Tests of accounts in a ring of three nodes, in a ring that is being upgraded, and in a backup.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    Browser, PASSWORD, SESSION, SIGN_IN, SITES, TestNode, column, enable_totp, grant, new_user,
    operator, signed_in, sites::visit,
};
use crate::{
    backup::{restore, url},
    support::{
        Host,
        ring::{SITE, ring_of_three, wait_for_latest_features, wait_until},
    },
};

const EMAIL: &str = "jo@shop.test";

#[tokio::test]
async fn a_session_works_at_once_on_every_node_and_a_revocation_holds_on_all() {
    let (nodes, _) = ring_of_three().await;
    let first = new_user(&nodes[0], EMAIL).await;
    grant(&nodes[0], &format!("{SITES}/{SITE}"), EMAIL, "editor").await;
    let mut browsers = Vec::new();
    for signed_in_at in &nodes {
        let browser = signed_in(signed_in_at, EMAIL).await;
        for node in &nodes {
            assert_eq!(browser.at(node).status().await, 200);
        }
        visit(
            signed_in_at,
            SITE,
            &format!("https://{SITE}/"),
            "curl/8.5.0",
            "",
        )
        .await;
        browsers.push(browser);
    }
    let check = format!("{SITES}/{SITE}/check");
    wait_until(async || first.get(&check).await.ok()["ignored"][0]["events"] == 3).await;

    // The third node does not learn of the revocation, and is cut off from the others when it wakes up.
    nodes[2].freeze();
    wait_until(async || first.delete("/api/v1/account/sessions").await.status == 204).await;
    // This is the bound under test, and not a wait for a condition.
    sleep(Duration::from_secs(5)).await;
    for node in &nodes[..2] {
        assert_eq!(browsers[2].at(node).status().await, 401);
    }
    nodes[..2].iter().for_each(TestNode::freeze);
    nodes[2].thaw();
    let status = browsers[2].status().await;
    assert!([401, 503].contains(&status), "{status}");
    assert_eq!(first.at(&nodes[2]).status().await, 503);
    nodes[..2].iter().for_each(TestNode::thaw);
    wait_until(async || first.at(&nodes[2]).status().await == 200).await;
    assert_eq!(browsers[2].status().await, 401);
}

async fn committed_indexes(node: &TestNode) -> Value {
    column(
        &operator(node).get("/api/v1/ring").await.ok()["groups"],
        "committed",
    )
}

#[tokio::test]
async fn reading_pages_writes_nothing_to_any_log() {
    let node = TestNode::in_process();
    let browser = new_user(&node, EMAIL).await;
    browser.add_site("shop.test").await;
    let query = json!({"site_id": "shop.test", "metrics": ["visitors"], "date_range": "7d"});
    // Background jobs write now and then, so one undisturbed round is enough. A write by a read would disturb all.
    wait_until(async || {
        let before = committed_indexes(&node).await;
        assert!(before[0].is_u64(), "{before}");
        for path in [
            "/",
            SESSION,
            SITES,
            "/api/v1/overview",
            "/api/v1/teams",
            "/api/v1/account/sessions",
            "/api/v1/sites/shop.test/check",
        ] {
            browser.get(path).await.ok();
        }
        browser.post("/api/v2/query", query.clone()).await.ok();
        committed_indexes(&node).await == before
    })
    .await;
}

#[tokio::test]
async fn accounts_and_link_passwords_wait_until_all_nodes_are_upgraded() {
    let node = TestNode::start_on(Host::Process, &[("RINGTAIL_FEATURE_LEVEL_MAX", "6")]);
    operator(&node)
        .post(SITES, json!({"domain": "shop.test"}))
        .await
        .ok();
    let requests = [
        ("/api/v1/users", json!({"email": EMAIL})),
        (
            "/api/v1/sites/shop.test/links",
            json!({"name": "Bank", "password": PASSWORD}),
        ),
    ];
    for (path, body) in &requests {
        assert_eq!(
            operator(&node).post(path, body.clone()).await.status,
            409,
            "{path}"
        );
    }
    let browser = Browser::new(&node);
    browser
        .post(SIGN_IN, json!({"key": node.token()}))
        .await
        .ok();
    let node = TestNode::start_in(node.terminate().await, &[]);
    wait_for_latest_features(&node).await;
    for (path, body) in requests {
        browser.at(&node).post(path, body).await.ok();
    }
}

#[tokio::test]
async fn a_backup_has_users_teams_and_memberships() {
    let node = TestNode::start();
    let team = new_user(&node, "owner@shop.test")
        .await
        .add_site("shop.test")
        .await;
    let factor = enable_totp(&new_user(&node, EMAIL).await).await;
    grant(&node, &team, EMAIL, "editor").await;
    let store = tempfile::tempdir().unwrap();
    assert!(
        node.cli(&["backup", "--to", &url(store.path())])
            .status
            .success()
    );
    drop(node);

    let node = TestNode::start_in(restore(&url(store.path()), &[]).0, &[]);
    let browser = Browser::new(&node);
    browser
        .sign_in(EMAIL, PASSWORD)
        .await
        .assert_error(401, "totp_required");
    browser
        .post(
            SIGN_IN,
            json!({"email": EMAIL, "password": PASSWORD, "totp": factor.recovery_codes[0]}),
        )
        .await
        .ok();
    assert_eq!(
        browser.get("/api/v1/sites/shop.test").await.ok()["role"],
        "editor"
    );
    assert_eq!(
        column(
            &browser.get(&format!("{team}/members")).await.ok()["members"],
            "role"
        ),
        json!(["editor", "owner"])
    );
}
