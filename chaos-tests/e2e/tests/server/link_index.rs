//! Tests that an upgrade gives a site with many users a link index, and that all interfaces count the same people with it.

use std::{collections::HashSet, ops::ControlFlow, path::Path};

use anyhow::ensure;
use jiff::Timestamp;
use reqwest::Method;
use ringtail_checkpoint::{CheckpointStore as _, GroupKey};
use ringtail_proto::{GroupId, SiteGeneration, SiteRow};
use serde_json::{Value, json};

use crate::{
    erase::erasures::cli,
    numbers::{FIREFOX, node_with_site},
    ring_damage::open_store,
    sql,
    support::{Host, PARTITIONS, TestNode, ring::wait_for_ring, wait_for, wait_long_for},
};

const USERS: usize = 800;

/// Sends an anonymous page view and a later one with its user from each of some devices. A user has two devices.
async fn send_visits(node: &TestNode, devices: std::ops::Range<usize>) {
    let time = Timestamp::now().as_second() - 10 * 3_600;
    let events = Vec::from_iter(devices.flat_map(|device| {
        [(0, None), (9, Some(format!("user {}", device / 2)))].map(|(delay, user)| {
            json!({"name": "pageview", "url": "https://shop.test/", "time": time + delay, "visitor": format!("device {device}"),
                "user_id": user, "user_agent": FIREFOX})
        })
    }));
    for events in events.chunks(500) {
        node.admin(
            Method::POST,
            "/api/v1/events",
            json!({"site": "shop.test", "events": events}),
        )
        .await;
    }
}

async fn assert_people(node: &TestNode, expected: usize) {
    wait_for(async || {
        let users = node
            .metrics(json!({"site_id": "shop.test", "date_range": "all", "metrics": ["users"]}))
            .await;
        ensure!(users[0] == expected, "{users}");
        Ok(())
    })
    .await;
    let client = sql::connect(node, &node.token()).await;
    assert_eq!(
        sql::rows(&client, "SELECT count(DISTINCT person) FROM events").await,
        [expected.to_string()]
    );
    let export = String::from_utf8(
        node.cli(&["export", "--site", "shop.test", "--range", "all", "--json"])
            .stdout,
    )
    .unwrap();
    let people = export
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap()["counted_person"].take());
    assert_eq!(HashSet::<Value>::from_iter(people).len(), expected);
}

fn index_rows(data: &Path) -> usize {
    let (store, mut rows) = (open_store(data), 0);
    let first = GroupKey::Site(SiteGeneration::MIN, SiteRow::LinkIndex(0, 0));
    for group in (1..=PARTITIONS).map(GroupId) {
        let snapshot = store.group(group).unwrap().snapshot();
        snapshot
            .range(
                &first,
                &GroupKey::Site(SiteGeneration::MAX, SiteRow::LAST),
                &mut |_, _| {
                    rows += 1;
                    ControlFlow::Continue(())
                },
            )
            .unwrap();
    }
    rows
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_sql_and_exports_count_the_same_people_before_and_after_the_index_is_built() {
    let environment = [
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
        ("RINGTAIL_FEATURE_LEVEL_MAX", "14"),
    ];
    let node = node_with_site(Host::Process, "UTC", &environment).await;
    wait_for_ring(&node, &node.token(), "level 14 is enabled", |ring| {
        ring["feature_gate"] == 14
    })
    .await;
    send_visits(&node, 0..2 * USERS).await;
    assert_people(&node, USERS).await;
    let data = node.terminate().await;
    assert_eq!(index_rows(data.path()), 0);

    // Only a stopped node shows its rows. Each late visit makes it store an hour, which starts the background work.
    let (mut data, mut users) = (Some(data), USERS);
    wait_long_for(async || {
        let node = TestNode::start_with(data.take().unwrap(), &[], &environment[..1]);
        wait_for_ring(&node, &node.token(), "level 15 is enabled", |ring| {
            ring["feature_gate"].as_u64() >= Some(15)
        })
        .await;
        send_visits(&node, 2 * users..2 * users + 2).await;
        users += 1;
        assert_people(&node, users).await;
        let rows = index_rows(data.insert(node.terminate().await).path());
        ensure!(rows == 2 * users + 1, "{rows} rows");
        Ok(())
    })
    .await;

    let node = TestNode::start_with(data.unwrap(), &[], &environment[..1]);
    // The buyers of two orders are looked up, whereas the people of all events make a statement load all links.
    let orders = [0, 1].map(|device| json!({"name": "purchase", "url": "https://shop.test/", "visitor": format!("device {device}"),
        "order_id": format!("A{device}"), "user_agent": FIREFOX}));
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": "shop.test", "events": orders}),
    )
    .await;
    let client = sql::connect(&node, &node.token()).await;
    assert_eq!(
        sql::rows(
            &client,
            "SELECT count(*), count(DISTINCT person) FROM orders"
        )
        .await,
        ["2 1"]
    );
    assert_people(&node, users).await;
    cli(&node, &["verify"]);
}
