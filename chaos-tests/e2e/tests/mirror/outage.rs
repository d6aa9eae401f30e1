//! Servers that are frozen or killed under load, and leaders that are.

use std::time::{Duration, Instant};

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::{
    evicted::metric,
    load::Load,
    shared::{PATIENCE, Shared, assert_success, plain, start, start_joining, store_init},
    support::{
        TestNode,
        ring::{is_settled, until_ring},
    },
};

/// Requests without an answer that says what became of them.
const TIMEOUTS: &str = "ringtail_mirror_errors_total{error=\"no_answer\"}";
/// After so long a request to the servers is given up: a report that asked them would take longer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) fn under_load(shared: &mut Shared) {
    const KEYSPACE: &str = "outage";
    let environment = shared.environment(KEYSPACE);
    let first = start(&environment);
    assert_success(&store_init(&first, &environment));
    let mut load = Load::new(shared, &first, 3);
    let (second, third) = (
        start_joining(&first, &environment),
        start_joining(&first, &environment),
    );
    let mut nodes = vec![first, second, third];
    settle(shared, &nodes);
    load.send(shared, &nodes[0], 1_000);
    load.until_equal(shared, &nodes, KEYSPACE);
    let before = reports(shared, &nodes);

    shared.cassandra.node(0).freeze().unwrap();
    assert_eq!(reports(shared, &nodes), before);
    send_without_an_error(shared, &mut load, &nodes, 600);
    until_lagging(shared, &nodes);
    reports(shared, &nodes);
    // Whoever leads writes nothing, whoever comes next finds the same notes.
    let killed = nodes.remove(1).kill();
    load.send(shared, &nodes[0], 500);
    nodes.push(TestNode::start_with(killed, &[], &plain(&environment)));
    settle(shared, &nodes);
    shared.cassandra.node(0).thaw().unwrap();
    load.send(shared, &nodes[2], 500);
    load.until_equal(shared, &nodes, KEYSPACE);

    shared.cassandra.node(0).kill();
    shared.until_mirror(&nodes[0], "missed while idle", |mirror| {
        mirror["state"] == "paused"
    });
    send_without_an_error(shared, &mut load, &nodes, 900);
    until_lagging(shared, &nodes);
    reports(shared, &nodes);
    timeouts(shared, &mut load, &nodes);
    load.until_equal(shared, &nodes, KEYSPACE);

    // A leader that stands still in the middle of its work goes on when others lead.
    load.send(shared, &nodes[1], 500);
    nodes[0].freeze();
    let rest = &nodes[1..];
    load.send(shared, &rest[0], 500);
    std::thread::sleep(Duration::from_secs(3));
    nodes[0].go_on();
    load.send(shared, &nodes[0], 500);
    load.until_equal(shared, &nodes, KEYSPACE);
}

/// Waits until all groups are on three nodes.
pub(crate) fn settle(shared: &Shared, nodes: &[TestNode]) {
    let token = token(nodes);
    for node in nodes {
        let settled = until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3));
        shared.runtime.block_on(settled);
    }
}

/// The ring's administrator is known where the ring began.
fn token(nodes: &[TestNode]) -> String {
    nodes[0].token()
}

/// All nodes take events, each at the first attempt.
fn send_without_an_error(shared: &Shared, load: &mut Load, nodes: &[TestNode], events: u64) {
    let refused = load.refused;
    for part in 0..events / 100 {
        load.send(shared, &nodes[part as usize % nodes.len()], 100);
    }
    assert_eq!(load.refused, refused, "no request is refused");
}

/// Some leader's mirror falls behind and says so.
fn until_lagging(shared: &Shared, nodes: &[TestNode]) {
    let begin = Instant::now();
    let token = token(nodes);
    let is_lagging = |node: &TestNode| {
        let asked = node.send(Method::GET, "/api/v1/status", Some(&token), "");
        let (_, status) = shared.runtime.block_on(asked);
        let mirror = &status["mirror"];
        let groups = mirror["groups"].as_array().unwrap();
        mirror["state"] != json!("up") && groups.iter().any(|group| group["lag"] != json!(0))
    };
    while !nodes.iter().any(is_lagging) {
        assert!(begin.elapsed() < PATIENCE, "nobody lags");
        std::thread::sleep(crate::shared::LOOK);
    }
}

/// The distinct reports of today that the nodes give, each at the first attempt and without waiting for the servers.
fn reports(shared: &Shared, nodes: &[TestNode]) -> Vec<Value> {
    let token = token(nodes);
    let query = json!({"site_id": "site0.test", "metrics": ["pageviews"], "date_range": "day"});
    let (mut reports, mut times) = (Vec::new(), Vec::new());
    for node in nodes.iter().cycle().take(9) {
        let begin = Instant::now();
        let asked = node.send(
            Method::POST,
            "/api/v2/query",
            Some(&token),
            query.to_string(),
        );
        let (status, answer) = shared.runtime.block_on(asked);
        times.push(begin.elapsed());
        assert_eq!(status, StatusCode::OK, "{answer}");
        if !reports.contains(&answer["results"]) {
            reports.push(answer["results"].clone());
        }
    }
    times.sort_unstable();
    assert!(times[times.len() / 2] < REQUEST_TIMEOUT, "{times:?}");
    reports
}

/// The servers apply what they are given, and say that they did not: they give up after 10 ms, and stand still for longer
/// now and then.
fn timeouts(shared: &mut Shared, load: &mut Load, nodes: &[TestNode]) {
    let server = shared.cassandra.node(0);
    server.set("write_request_timeout", Some("10ms"));
    server.start().unwrap();
    let failures = |shared: &Shared| {
        let failures = nodes.iter().map(|node| metric(shared, node, TIMEOUTS));
        failures.sum::<u64>()
    };
    let (before, begin) = (failures(shared), Instant::now());
    while failures(shared) < before + 10 {
        assert!(begin.elapsed() < PATIENCE, "no timeout was provoked");
        shared.cassandra.node(0).freeze().unwrap();
        send_without_an_error(shared, load, nodes, 200);
        shared.cassandra.node(0).thaw().unwrap();
        send_without_an_error(shared, load, nodes, 200);
    }
    let server = shared.cassandra.node(0);
    server.kill();
    server.set("write_request_timeout", None);
    server.start().unwrap();
}
