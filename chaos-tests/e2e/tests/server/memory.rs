//! Tests of the memory limit and of sites whose hot state is not in memory.

use std::ops::Range;

use anyhow::ensure;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    TestNode,
    ring::{SITE, wait_for_latest_features},
    wait_for,
};

const LIMIT: u64 = 512 << 20;
const VISITORS: u64 = 7;

fn start(data: tempfile::TempDir) -> TestNode {
    let limit = LIMIT.to_string();
    let environment = [
        ("RINGTAIL_MEMORY_BYTES_MAX", limit.as_str()),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ];
    TestNode::start_with(data, &[], &environment)
}

/// Sends page views with these ids and returns the response.
async fn send(node: &TestNode, ids: Range<u64>) -> Value {
    let events = ids.map(|id| {
        json!({
            "id": id.to_string(),
            "name": "pageview",
            "url": format!("https://{SITE}/{id}"),
            "visitor": format!("visitor-{}", id % VISITORS),
        })
    });
    let batch = json!({"site": SITE, "events": events.collect::<Vec<_>>()});
    node.admin(Method::POST, "/api/v1/events", batch).await
}

async fn wait_until_above(node: &TestNode, name: &str, value: u64) {
    wait_for(async || {
        ensure!(
            node.prometheus_value(name).await > value,
            "{name} stays at {value}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn cold_site_detects_duplicates_and_loads_its_visits_for_a_report() {
    const LOADS: &str = "ringtail_aggregate_hot_state_loads_total";
    const ROWS: &str = "ringtail_checkpoint_rows_total";
    let node = start(tempfile::tempdir().unwrap());
    wait_for_latest_features(&node).await;
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for ids in [0..20, 20..40, 40..60] {
        let rows = node.prometheus_value(ROWS).await;
        assert_eq!(send(&node, ids).await["accepted"], 20);
        wait_until_above(&node, ROWS, rows).await;
    }
    send(&node, 60..70).await;

    let node = start(node.kill());
    let response = send(&node, 0..80).await;
    assert_eq!(response["accepted"], 10, "{response}");
    assert_eq!(node.prometheus_value(LOADS).await, 0);
    let metrics = ["pageviews", "visits"];
    let query = json!({"site_id": SITE, "date_range": "all", "metrics": metrics});
    assert_eq!(node.metrics(query).await, json!([80, VISITORS]));
    assert_eq!(node.prometheus_value(LOADS).await, 1);

    wait_until_above(&node, "ringtail_aggregate_memory_bytes", 0).await;
    let budget = "ringtail_aggregate_memory_budget_bytes";
    assert!((1..LIMIT / 2).contains(&node.prometheus_value(budget).await));
}
