//! Tests that a site can erase more people than its rules can name.

use anyhow::ensure;
use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};

use super::{
    add_site,
    erasures::{cli, pass_grace_period, wait_for_state},
    start,
};
use crate::{
    backup::{restore, url},
    support::{
        Host, TestNode,
        ring::{BROWSER, SITE},
        wait_for,
    },
};

/// Two customers with this many visitor ids fit into the rules, and three do not.
const DEVICES: usize = 9_500;

/// Sends page views of a customer's devices, without the user id if `is_anonymous`. Returns the number of accepted ones.
async fn send(
    node: &TestNode,
    customer: u32,
    devices: usize,
    is_anonymous: bool,
    time: Timestamp,
) -> u64 {
    let view = |device| {
        json!({"name": "pageview", "url": format!("https://{SITE}/"), "user_agent": BROWSER, "time": time,
        "visitor": format!("device {customer}.{device}"), "user_id": (!is_anonymous).then(|| format!("customer-{customer}"))})
    };
    let mut accepted = 0;
    for events in Vec::from_iter((0..devices).map(view)).chunks(1_000) {
        let receipt = node
            .admin(
                Method::POST,
                "/api/v1/events",
                json!({"site": SITE, "events": events}),
            )
            .await;
        accepted += receipt["accepted"].as_u64().unwrap();
    }
    accepted
}

async fn wait_for_pageviews(node: &TestNode, expected: u64) {
    wait_for(async || {
        let found = node
            .metrics(json!({"site_id": SITE, "date_range": "all", "metrics": ["pageviews"]}))
            .await;
        ensure!(found == json!([expected]), "{found}");
        Ok(())
    })
    .await;
}

fn erase(node: &TestNode, customer: u32) -> String {
    let started: Value = cli(
        node,
        &[
            "erase",
            "--site",
            SITE,
            "--user",
            &format!("customer-{customer}"),
            "--detach",
        ],
    );
    started["id"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn erasures_wait_for_room_in_the_rules_and_their_people_stay_erased() {
    let (node, token) = start(Host::InProcess).await;
    add_site(&node, SITE).await;
    let time = Timestamp::now() - SignedDuration::from_mins(10);
    for customer in 0..3 {
        assert_eq!(
            send(&node, customer, DEVICES, false, time).await,
            DEVICES as u64
        );
    }
    // The customer who must wait for room shares a device with each of the others.
    let shared = ["device 0.0", "device 1.0"].map(|visitor| {
        json!({"name": "pageview", "url": format!("https://{SITE}/"), "user_agent": BROWSER,
        "time": time + SignedDuration::from_mins(1), "visitor": visitor, "user_id": "customer-2"})
    });
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": shared}),
    )
    .await;
    send(&node, 9, 2, false, time).await;
    let erasures = [0, 1, 2].map(|customer| erase(&node, customer));
    pass_grace_period(&node).await;
    // Purges begin at most once a minute while another erasure waits.
    let minutes = async {
        loop {
            node.advance(std::time::Duration::from_secs(20)).await;
            tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        }
    };
    let done = futures::future::join_all(
        erasures
            .iter()
            .map(|id| wait_for_state(&node, &token, id, &["done", "refused"])),
    );
    let reports = tokio::select! { reports = done => reports, never = minutes => never };
    assert!(
        reports
            .iter()
            .all(|it| it["state"] == "done"
                && it["linked_visitors"].as_u64() >= Some(DEVICES as u64)),
        "{reports:#?}"
    );
    node.run_job("exclusion retirement").await;
    wait_for_pageviews(&node, 2).await;

    let send_late_copies = async |node: &TestNode| {
        for customer in 0..3 {
            for is_anonymous in [false, true] {
                assert_eq!(send(node, customer, 5, is_anonymous, time).await, 0);
            }
        }
        wait_for_pageviews(node, 2).await;
    };
    send_late_copies(&node).await;
    for step in [&[][..], &["switch"], &["accept"]] {
        cli(&node, &[&["reprocess"], step, &["--site", SITE]].concat());
    }
    send_late_copies(&node).await;

    let folder = tempfile::tempdir().unwrap();
    cli(&node, &["backup", "--to", &url(folder.path())]);
    let restored = TestNode::start_with(
        restore(&url(folder.path()), &[]).0,
        &[],
        super::LOCAL_ARCHIVE,
    );
    for id in &erasures {
        wait_for_state(&restored, &restored.token(), id, &["done"]).await;
    }
    send_late_copies(&restored).await;
}
