//! Tests that the mirror holds the same state as the nodes.

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::json;

use crate::{
    fixture::{
        MirrorFixture, assert_success, borrow_environment, start, start_joining, store_init,
    },
    load::Load,
    rows,
    support::{
        TestNode,
        ring::{is_converged, wait_for_ring},
    },
};

pub(crate) fn three_nodes(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "three_nodes";
    let mut environment = fixture.environment(KEYSPACE);
    // With an archive, the groups have group-level rows too.
    environment.push(("RINGTAIL_ARCHIVE", "own".to_owned()));
    let first = start(&environment);
    assert_success(&store_init(&first, &environment));
    // Some events arrive before the other nodes join.
    let mut load = Load::new(fixture, &first, 5);
    load.send(fixture, &first, 1_000);
    let (second, third) = (
        start_joining(&first, &environment),
        start_joining(&first, &environment),
    );
    let nodes = [first, second, third];
    let token = nodes[0].token();
    for node in &nodes {
        let converged = wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        });
        fixture.runtime.block_on(converged);
    }
    for round in 0..6 {
        load.send(fixture, &nodes[round % 3], 250);
    }
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
    for node in &nodes {
        let archive_request = node.send(Method::POST, "/api/v1/archive/seal", Some(&token), "{}");
        let (status, response) = fixture.runtime.block_on(archive_request);
        assert!(status.is_success(), "{status} {response}");
    }
    // After this, every node has applied the archive entries.
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
    // The rows themselves must be equal, not only the state derived from them.
    let mirror = fixture.mirror(&nodes[0], KEYSPACE);
    let [first, ..] = nodes;
    let data = fixture.runtime.block_on(first.terminate());
    let compared = rows::wait_until_rows_match(fixture, data.path(), &mirror, load.sites);
    assert!(compared > 200, "{compared}");
}

/// The site is written in full afterwards, as it also is when a replica leads its group for the first time.
pub(crate) fn after_a_pause(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "paused";
    let environment = fixture.environment(KEYSPACE);
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    let load = Load::new(fixture, &node, 1);
    let send_order = |node: &TestNode, hours_ago| {
        let order = json!({
            "name": "purchase",
            "order_id": "1001",
            "revenue": {"amount": 24, "currency": "USD"},
            "time": (Timestamp::now() - SignedDuration::from_hours(hours_ago)).to_string(),
        });
        let body = json!({"site": "site0.test", "events": [order]});
        fixture
            .runtime
            .block_on(node.admin(Method::POST, "/api/v1/events", body));
    };
    send_order(&node, 2);
    let nodes = [node];
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);

    // The earliest copy of an order counts, so the row with the sales of the later hour is removed.
    let [node] = nodes;
    let node = TestNode::start_with(fixture.runtime.block_on(node.terminate()), &[], &[]);
    send_order(&node, 5);
    let data = fixture.runtime.block_on(node.terminate());
    let node = TestNode::start_with(data, &[], &borrow_environment(&environment));
    load.wait_until_mirrored(fixture, &[node], KEYSPACE);
}
