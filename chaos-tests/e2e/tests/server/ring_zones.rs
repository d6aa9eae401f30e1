//! Tests that five nodes survive the loss of a zone or of any two nodes.

use std::collections::BTreeSet;

use reqwest::Method;
use serde_json::json;

use crate::{
    ring_replicas::{all_is_well, assert_command_succeeds, wait_for_finding, wait_until_converged},
    support::{
        TestNode,
        ring::{SITE, is_converged, send, wait_for_count, wait_for_ring},
    },
};

const ZONES: [&str; 5] = ["a", "a", "b", "b", "c"];

#[tokio::test]
async fn replicas_spread_over_uneven_zones_and_five_of_them_survive_two_losses() {
    let zone = |index: usize| [("RINGTAIL_ZONE", ZONES[index])];
    let mut nodes = vec![TestNode::start_with(
        tempfile::tempdir().unwrap(),
        &[],
        &zone(0),
    )];
    let token = nodes[0].token();
    nodes[0]
        .admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    for index in 1..3 {
        nodes.push(nodes[0].start_joining_with(&zone(index)));
    }
    let risk = json!({"kind": "zone_risk", "zone": "a", "groups": [0, 1, 2, 3, 4]});
    let summary = wait_for_finding(&nodes[0], &token, risk).await;
    assert_eq!(summary["exit_code"], 0);

    for index in 3..5 {
        nodes.push(nodes[0].start_joining_with(&zone(index)));
    }
    wait_for_finding(&nodes[0], &token, all_is_well(5, 3)).await;
    let ring = wait_for_ring(&nodes[0], &token, "converged", |ring| is_converged(ring, 3)).await;
    for group in ring["groups"].as_array().unwrap() {
        let voters = group["voters"].as_array().unwrap().iter();
        let zones = voters.map(|id| ZONES[id.as_u64().unwrap() as usize - 1]);
        assert_eq!(zones.collect::<BTreeSet<_>>().len(), 3, "{group}");
    }

    assert_command_succeeds(&nodes[0], &token, &["replicas", "5"]);
    wait_for_finding(&nodes[0], &token, all_is_well(5, 5)).await;
    send(&nodes[1], &token, 0).await;
    wait_for_count(&nodes[1], &token, 1).await;
    // Both nodes were among the metadata's three voters.
    drop((nodes.remove(2), nodes.remove(0)));
    wait_for_ring(&nodes[0], &token, "led by the remaining nodes", |ring| {
        let mut groups = ring["groups"].as_array().unwrap().iter();
        groups.all(|group| group["leader"].is_number())
    })
    .await;
    assert_command_succeeds(&nodes[0], &token, &["site", "add", "late.test"]);
    send(&nodes[1], &token, 1).await;
    for lost in ["1", "3"] {
        assert_command_succeeds(&nodes[0], &token, &["remove", lost, "--force"]);
    }
    wait_until_converged(&nodes[0], &token, 3).await;
    wait_for_count(&nodes[2], &token, 2).await;
}
