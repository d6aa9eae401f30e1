//! Tests that an upgrade restores the values that busy hours lost before feature level 11.

use anyhow::ensure;
use jiff::Timestamp;
use reqwest::Method;
use serde_json::json;

use crate::{
    numbers::{FIREFOX, node_with_site},
    support::{Host, TestNode, ring::wait_for_ring, wait_long_for},
};

const PAGES: i64 = 10_001;

async fn wait_for_product_views(node: &TestNode, views: i64, is_exact: bool) {
    let query = json!({"site_id": "shop.test", "date_range": "all", "metrics": ["pageviews"],
        "filters": [["contains", "event:page", ["/products/"]]]});
    wait_long_for(async || {
        let (_, report) = node
            .send(
                Method::POST,
                "/api/v2/query",
                Some(&node.token()),
                query.to_string(),
            )
            .await;
        ensure!(
            report["results"][0]["metrics"][0] == views && report["meta"]["is_exact"] == is_exact,
            "{report}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn an_upgrade_rebuilds_an_hour_that_lost_half_of_its_pages() {
    let environment = [
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
        ("RINGTAIL_FEATURE_LEVEL_MAX", "10"),
    ];
    let node = node_with_site(Host::Process, "UTC", &environment).await;
    wait_for_ring(&node, &node.token(), "level 10 is enabled", |ring| {
        ring["feature_gate"] == 10
    })
    .await;
    let hour = (Timestamp::now().as_second() / 3_600 - 10) * 3_600;
    let events = Vec::from_iter((0..PAGES).map(|page| {
        json!({"name": "pageview", "url": format!("https://shop.test/products/{page}"), "time": hour + page / 4,
            "visitor": format!("visitor {}", page / 20), "user_agent": FIREFOX})
    }));
    for events in events.chunks(500) {
        node.admin(
            Method::POST,
            "/api/v1/events",
            json!({"site": "shop.test", "events": events}),
        )
        .await;
    }
    wait_for_product_views(&node, 5_000, false).await;
    let node = TestNode::start_with(node.terminate().await, &[], &environment[..1]);
    wait_for_product_views(&node, PAGES, true).await;
}
