//! A ring of three.

use reqwest::StatusCode;
use serde_json::json;
use tokio::time::{Duration, sleep};

use super::{
    OWN, add_site,
    erasures::{cli, erasure, until_state},
    events::{JANE, View, other, send, view},
    files::{assert_clean, places, until_found},
    reports::until_alike,
    start,
};
use crate::support::{
    TestNode,
    ring::{SITE, is_settled, until_ring, visitor_of},
    traces::Traces,
};

/// Where Jane never was, and everybody else as on the other site.
const NEVER: &str = "never.test";
const JANES_PAGES: [&str; 3] = [
    "/only-jane-read-this",
    "/jane-without-a-name",
    "/jane-at-work",
];

async fn until_settled(nodes: &[&TestNode], token: &str) {
    for node in nodes {
        until_ring(node, token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
}

#[tokio::test]
async fn a_user_is_gone_from_every_disk_of_a_ring_while_traffic_goes_on_and_a_node_dies() {
    let (first, token) = start().await;
    add_site(&first, SITE).await;
    add_site(&first, NEVER).await;
    let (second, third) = (first.start_joining_with(OWN), first.start_joining_with(OWN));
    until_settled(&[&first, &second, &third], &token).await;
    let janes = [
        view(900, JANES_PAGES[0], "phone of jane", JANE),
        view(901, JANES_PAGES[1], "phone of jane", ""),
        view(902, JANES_PAGES[2], "laptop of jane", JANE),
    ];
    let mut count = 0;
    let mut go_on = async |nodes: &[&TestNode], events: u64| {
        for _ in 0..events {
            count += 1;
            let node = nodes[count as usize % nodes.len()];
            for site in [SITE, NEVER] {
                let view = other(count);
                send(node, &token, &View { site, ..view }).await;
            }
        }
    };
    go_on(&[&first, &second, &third], 10).await;
    for view in &janes[..2] {
        send(&second, &token, view).await;
    }
    let phone = visitor_of(&second, &token, SITE, janes[0].id()).await;
    let archived = Traces::of(&JANES_PAGES[..2], &[phone]);
    until_found(&archived, &[&first, &second, &third], &token).await;

    // The rest comes while nobody else is there: it waits in a spool, and then is in the log alone.
    let others = [second.kill(), third.kill()];
    let taken = send(&first, &token, &janes[2]).await;
    assert_eq!(taken, StatusCode::ACCEPTED, "nobody can have counted it");
    let found = places(&Traces::of(&JANES_PAGES[2..], &[]), &first);
    assert!(found.contains_key("spool"), "{found:?}");
    let [second, mut third] = others.map(|data| TestNode::start_with(data, &[], OWN));
    let laptop = visitor_of(&first, &token, SITE, janes[2].id()).await;
    until_settled(&[&first, &second, &third], &token).await;

    let erase = ["erase", "--site", SITE, "--user", JANE, "--detach"];
    let begun = cli(&first, &erase);
    let id = begun["id"].as_str().unwrap();
    assert_eq!(cli(&first, &erase)["id"], begun["id"], "asked twice");
    for state in ["looking", "clearing"] {
        until_state(&first, &token, id, &[state]).await;
        let data = third.kill();
        go_on(&[&first, &second], 10).await;
        sleep(Duration::from_secs(3)).await;
        let report = erasure(&first, &token, id).await;
        assert_ne!(report["state"], json!("done"), "a node is away: {report:#}");
        third = TestNode::start_with(data, &[], OWN);
        go_on(&[&first, &second, &third], 10).await;
    }
    let report = until_state(&second, &token, id, &["done"]).await;
    assert_eq!(report["linked_visitors"], json!(2), "{report:#}");
    assert_eq!(report["nodes"].as_array().unwrap().len(), 3, "{report:#}");
    let texts = [&JANES_PAGES[..], &[JANE]].concat();
    let jane = Traces::of(&texts, &[phone, laptop]);
    for node in [&first, &second, &third] {
        assert_clean(&jane, node);
    }
    for node in [&first, &second, &third] {
        until_alike(node, &token, [SITE, NEVER], count).await;
    }
}
