//! Tests that events count today again after a node has run with a future date.

use anyhow::ensure;
use jiff::Timestamp;
use reqwest::Method;
use ringtail_testkit::{require, tools::FAKETIME};
use serde_json::{Value, json};

use crate::{
    erase::{
        erasures::{cli, wait_for_state},
        retention::{connect, import, wait_for_rows},
    },
    ring_damage::{node_with_site, wait_for_finding},
    ring_verify::{WITHOUT_SCRUB, state_hashes, wait_until_verified},
    store_rebuild::days_around_now,
    support::{
        TestNode,
        ring::{SITE, restart_all, ring_of_three_with, send, wait_until},
        wait_for,
    },
};

async fn restart(nodes: Vec<TestNode>, environment: &[(&str, &str)]) -> Vec<TestNode> {
    restart_all(nodes, environment, |_, _| {}).await
}

/// Runs nodes a year ahead, where they count and archive one page view, and starts them again with the true time.
async fn visit_next_year(nodes: Vec<TestNode>, settings: &[(&str, &str)]) -> Vec<TestNode> {
    let library = require(FAKETIME).display().to_string();
    let clock = [
        ("LD_PRELOAD", &*library),
        ("FAKETIME", "+365d"),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
    ];
    let nodes = restart(nodes, &[settings, &clock].concat()).await;
    send(&nodes[0], &nodes[0].token(), 1).await;
    cli(&nodes[0], &["site", "add", "future.test"]);
    wait_until(async || nodes[0].cli(&["status"]).status.success()).await;
    let nodes = restart(nodes, &[settings, &clock].concat()).await;
    cli(&nodes[0], &["archive", "seal"]);
    restart(nodes, settings).await
}

/// Returns the number of events that SQL has up to now.
async fn past_events(node: &TestNode, token: &str) -> i64 {
    let sql = "SELECT count(DISTINCT id) FROM events WHERE time < now() + interval '1 minute'";
    connect(node, token)
        .await
        .query_one(sql, &[])
        .await
        .unwrap()
        .get(0)
}

/// Sends one page view with the present time and one without a time, and expects both beside an earlier one.
async fn assert_events_count_now(node: &TestNode, token: &str) {
    let event = json!({"name": "pageview", "visitor": "ann", "url": format!("https://{SITE}/"), "time": Timestamp::now().to_string()});
    let receipt = node
        .admin(
            Method::POST,
            "/api/v1/events",
            json!({"site": SITE, "events": [event]}),
        )
        .await;
    assert_eq!(receipt["dropped_by_reason"], json!({}), "{receipt}");
    send(node, token, 2).await;
    let days = days_around_now();
    wait_for(async || {
        let found = node
            .metrics(json!({"site_id": SITE, "metrics": ["pageviews"], "date_range": days}))
            .await;
        ensure!(found == json!([3]), "{found}");
        Ok(())
    })
    .await;
    assert_eq!(past_events(node, token).await, 3);
    let site: Value = cli(node, &["site", "add", "new.test"]);
    assert!(
        site["created"]
            .as_str()
            .unwrap()
            .parse::<Timestamp>()
            .unwrap()
            <= Timestamp::now()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn single_node_sets_its_time_back_and_a_replay_gives_the_same_state() {
    let (node, token) = node_with_site(WITHOUT_SCRUB).await;
    send(&node, &token, 0).await;
    let node = visit_next_year(vec![node], WITHOUT_SCRUB).await.remove(0);
    wait_for_finding(&node, &token, "time_ahead").await;
    wait_for_finding(&node, &token, "well").await;
    assert_events_count_now(&node, &token).await;
    let (hashes, data) = (state_hashes(&node, &token).await, node.kill());
    std::fs::remove_dir_all(data.path().join("store")).unwrap();
    let node = TestNode::start_in(data, &[]);
    assert_eq!(state_hashes(&node, &token).await, hashes);
    assert!(node.cli(&["status"]).status.success());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: waits until the peers have confirmed the clock"]
async fn ring_sets_its_time_back_once_its_clocks_agree() {
    let (nodes, token) = ring_of_three_with(WITHOUT_SCRUB).await;
    send(&nodes[0], &token, 0).await;
    let mut others = visit_next_year(nodes, WITHOUT_SCRUB).await;
    let node = others.remove(0);
    wait_for_finding(&node, &token, "time_ahead").await;
    wait_for_finding(&node, &token, "well").await;
    assert_events_count_now(&node, &token).await;
    // An erasure also covers the person's event in the future.
    cli(
        &node,
        &[
            "erase",
            "--site",
            SITE,
            "--visitor",
            "visitor 1",
            "--detach",
        ],
    );
    wait_for_state(&node, &token, "1", &["done"]).await;
    wait_for_rows(&node, &token, 3).await;
    wait_until_verified(&others[0], &token).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_year_deletes_no_events_under_either_kind_of_retention() {
    for level in ["6", "8"] {
        let settings = [WITHOUT_SCRUB, &[("RINGTAIL_FEATURE_LEVEL_MAX", level)]].concat();
        let (node, token) = node_with_site(&settings).await;
        import(&node, &[3, 4]);
        cli(&node, &["site", "set", SITE, "--archive-days", "90"]);
        let node = visit_next_year(vec![node], &settings).await.remove(0);
        cli(&node, &["archive", "seal"]);
        assert_eq!(past_events(&node, &token).await, 2, "level {level}");
    }
}
