//! Erasure tests on a ring of three nodes.

use reqwest::StatusCode;
use serde_json::json;
use tokio::time::{Duration, sleep};

use super::{
    LOCAL_ARCHIVE, add_site,
    erasures::{cli, erasure, wait_for_state},
    events::{JANE, PageView, send, unrelated_view, view},
    files::{assert_clean, matches_by_folder, wait_until_stored},
    reports::wait_until_sites_match,
    start,
};
use crate::support::{
    Host, TestNode,
    data_search::DataSearch,
    ring::{SITE, is_converged, visitor_of, wait_for_ring},
};

/// A control site that gets the same traffic except for Jane's events.
const CONTROL_SITE: &str = "never.test";
const JANES_PAGES: [&str; 3] = [
    "/only-jane-read-this",
    "/jane-without-a-name",
    "/jane-at-work",
];

async fn wait_until_converged(nodes: &[&TestNode], token: &str) {
    for node in nodes {
        wait_for_ring(node, token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
}

#[tokio::test]
async fn user_is_erased_from_every_disk_despite_traffic_and_a_node_crash() {
    let (first, token) = start(Host::Process).await;
    add_site(&first, SITE).await;
    add_site(&first, CONTROL_SITE).await;
    let (second, third) = (
        first.start_joining_with(LOCAL_ARCHIVE),
        first.start_joining_with(LOCAL_ARCHIVE),
    );
    wait_until_converged(&[&first, &second, &third], &token).await;
    let janes = [
        view(900, JANES_PAGES[0], "phone of jane", JANE),
        view(901, JANES_PAGES[1], "phone of jane", ""),
        view(902, JANES_PAGES[2], "laptop of jane", JANE),
    ];
    let mut count = 0;
    let mut send_traffic = async |nodes: &[&TestNode], events: u64| {
        for _ in 0..events {
            count += 1;
            let node = nodes[count as usize % nodes.len()];
            for site in [SITE, CONTROL_SITE] {
                let view = unrelated_view(count);
                send(node, &token, &PageView { site, ..view }).await;
            }
        }
    };
    send_traffic(&[&first, &second, &third], 10).await;
    for view in &janes[..2] {
        send(&second, &token, view).await;
    }
    let phone = visitor_of(&second, &token, SITE, janes[0].id()).await;
    let archived = DataSearch::new(&JANES_PAGES[..2], &[phone]);
    wait_until_stored(&archived, &[&first, &second, &third], &token).await;

    // The last event arrives while the other nodes are down. It is spooled first, and later exists only in the log.
    let others = [second.kill(), third.kill()];
    let status = send(&first, &token, &janes[2]).await;
    assert_eq!(
        status,
        StatusCode::ACCEPTED,
        "the event cannot be counted without a quorum"
    );
    let found = matches_by_folder(&DataSearch::new(&JANES_PAGES[2..], &[]), &first);
    assert!(found.contains_key("spool"), "{found:?}");
    let [second, mut third] = others.map(|data| TestNode::start_with(data, &[], LOCAL_ARCHIVE));
    let laptop = visitor_of(&first, &token, SITE, janes[2].id()).await;
    wait_until_converged(&[&first, &second, &third], &token).await;

    let erase = ["erase", "--site", SITE, "--user", JANE, "--detach"];
    let started = cli(&first, &erase);
    let id = started["id"].as_str().unwrap();
    assert_eq!(
        cli(&first, &erase)["id"],
        started["id"],
        "a repeated request must return the same erasure"
    );
    for state in ["looking", "clearing"] {
        wait_for_state(&first, &token, id, &[state]).await;
        let data = third.kill();
        send_traffic(&[&first, &second], 10).await;
        sleep(Duration::from_secs(3)).await;
        let report = erasure(&first, &token, id).await;
        assert_ne!(
            report["state"],
            json!("done"),
            "the erasure must wait for the stopped node: {report:#}"
        );
        third = TestNode::start_with(data, &[], LOCAL_ARCHIVE);
        send_traffic(&[&first, &second, &third], 10).await;
    }
    let report = wait_for_state(&second, &token, id, &["done"]).await;
    assert_eq!(report["linked_visitors"], json!(2), "{report:#}");
    assert_eq!(report["nodes"].as_array().unwrap().len(), 3, "{report:#}");
    let texts = [&JANES_PAGES[..], &[JANE]].concat();
    let jane = DataSearch::new(&texts, &[phone, laptop]);
    for node in [&first, &second, &third] {
        assert_clean(&jane, node);
    }
    for node in [&first, &second, &third] {
        wait_until_sites_match(node, &token, [SITE, CONTROL_SITE], count).await;
    }
}
