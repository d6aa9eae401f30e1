//! Tests with Cassandra servers and Raft leaders that are frozen or killed under load.

use std::time::{Duration, Instant};

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::{
    evicted::metric,
    fixture::{
        MirrorFixture, assert_success, borrow_environment, start, start_joining, store_init,
    },
    load::Load,
    support::{
        TestNode, block_for,
        ring::{is_converged, wait_for_ring},
    },
};

/// The metric that counts requests with an unknown outcome.
const TIMEOUTS_METRIC: &str = "ringtail_mirror_errors_total{error=\"no_answer\"}";
/// The timeout of a request to Cassandra. A report that queried Cassandra would take longer than this.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) fn under_load(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "outage";
    let environment = fixture.environment(KEYSPACE);
    let first = start(&environment);
    assert_success(&store_init(&first, &environment));
    let mut load = Load::new(fixture, &first, 3);
    let (second, third) = (
        start_joining(&first, &environment),
        start_joining(&first, &environment),
    );
    let mut nodes = vec![first, second, third];
    wait_until_converged(fixture, &nodes);
    load.send(fixture, &nodes[0], 1_000);
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
    let before = reports(fixture, &nodes);

    fixture.cassandra.node(0).freeze().unwrap();
    assert_eq!(reports(fixture, &nodes), before);
    send_without_an_error(fixture, &mut load, &nodes, 600);
    wait_until_lagging(fixture, &nodes);
    reports(fixture, &nodes);
    // The current leader cannot write, so the next leader finds the same change records.
    let killed = nodes.remove(1).kill();
    load.send(fixture, &nodes[0], 500);
    nodes.push(TestNode::start_with(
        killed,
        &[],
        &borrow_environment(&environment),
    ));
    wait_until_converged(fixture, &nodes);
    fixture.cassandra.node(0).thaw().unwrap();
    load.send(fixture, &nodes[2], 500);
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);

    fixture.cassandra.node(0).kill();
    fixture.wait_for_mirror(&nodes[0], "paused while idle", |mirror| {
        mirror["state"] == "paused"
    });
    send_without_an_error(fixture, &mut load, &nodes, 900);
    wait_until_lagging(fixture, &nodes);
    reports(fixture, &nodes);
    provoke_write_timeouts(fixture, &mut load, &nodes);
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);

    // A leader that is frozen mid-write resumes after other nodes have taken over.
    load.send(fixture, &nodes[1], 500);
    nodes[0].freeze();
    let rest = &nodes[1..];
    load.send(fixture, &rest[0], 500);
    std::thread::sleep(Duration::from_secs(3));
    nodes[0].thaw();
    load.send(fixture, &nodes[0], 500);
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
}

/// Waits until all groups are on three nodes.
pub(crate) fn wait_until_converged(fixture: &MirrorFixture, nodes: &[TestNode]) {
    let token = token(nodes);
    for node in nodes {
        let converged = wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        });
        fixture.runtime.block_on(converged);
    }
}

/// Returns the admin token, which is stored on the bootstrap node.
fn token(nodes: &[TestNode]) -> String {
    nodes[0].token()
}

/// Sends events to all nodes and checks that no request needs a retry.
fn send_without_an_error(
    fixture: &MirrorFixture,
    load: &mut Load,
    nodes: &[TestNode],
    events: u64,
) {
    let rejected = load.retries;
    for part in 0..events / 100 {
        load.send(fixture, &nodes[part as usize % nodes.len()], 100);
    }
    assert_eq!(load.retries, rejected, "no request should be rejected");
}

/// Waits until some leader reports that its mirror is lagging.
fn wait_until_lagging(fixture: &MirrorFixture, nodes: &[TestNode]) {
    let token = token(nodes);
    let is_lagging = |node: &TestNode| {
        let request = node.send(Method::GET, "/api/v1/status", Some(&token), "");
        let (_, status) = fixture.runtime.block_on(request);
        let mirror = &status["mirror"];
        let groups = mirror["groups"].as_array().unwrap();
        mirror["state"] != json!("up") && groups.iter().any(|group| group["lag"] != json!(0))
    };
    block_for(|| {
        ensure!(nodes.iter().any(is_lagging), "no node reports mirror lag");
        Ok(())
    });
}

/// Returns the distinct reports for today across the nodes. Each query must succeed at the first attempt without
/// waiting for Cassandra.
fn reports(fixture: &MirrorFixture, nodes: &[TestNode]) -> Vec<Value> {
    let token = token(nodes);
    let query = json!({"site_id": "site0.test", "metrics": ["pageviews"], "date_range": "day"});
    let (mut reports, mut times) = (Vec::new(), Vec::new());
    for node in nodes.iter().cycle().take(9) {
        let started_at = Instant::now();
        let request = node.send(
            Method::POST,
            "/api/v2/query",
            Some(&token),
            query.to_string(),
        );
        let (status, response) = fixture.runtime.block_on(request);
        times.push(started_at.elapsed());
        assert_eq!(status, StatusCode::OK, "{response}");
        if !reports.contains(&response["results"]) {
            reports.push(response["results"].clone());
        }
    }
    times.sort_unstable();
    assert!(times[times.len() / 2] < REQUEST_TIMEOUT, "{times:?}");
    reports
}

/// Provokes writes that Cassandra applies but reports as failed, by setting its write timeout to 10 ms and repeatedly
/// freezing it for longer.
fn provoke_write_timeouts(fixture: &mut MirrorFixture, load: &mut Load, nodes: &[TestNode]) {
    let server = fixture.cassandra.node(0);
    server.set("write_request_timeout", Some("10ms"));
    server.start().unwrap();
    let failures = |fixture: &MirrorFixture| {
        let failures = nodes
            .iter()
            .map(|node| metric(fixture, node, TIMEOUTS_METRIC));
        failures.sum::<u64>()
    };
    let before = failures(fixture);
    block_for(|| {
        fixture.cassandra.node(0).freeze().unwrap();
        send_without_an_error(fixture, load, nodes, 200);
        fixture.cassandra.node(0).thaw().unwrap();
        send_without_an_error(fixture, load, nodes, 200);
        let timeouts = failures(fixture).saturating_sub(before);
        ensure!(timeouts >= 10, "only {timeouts} timeouts were provoked");
        Ok(())
    });
    let server = fixture.cassandra.node(0);
    server.kill();
    server.set("write_request_timeout", None);
    server.start().unwrap();
}
