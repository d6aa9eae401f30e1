//! Tests of replica counts and status advice when nodes are drained, fail and return.

use std::process::Output;

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::support::{
    TestNode,
    ring::{is_converged, ring_of_three, send, wait_for_count, wait_for_ring},
    wait_for,
};

/// Exit codes of `ringtail status`.
const AT_RISK: i32 = 11;
const STOPPED: i32 = 12;

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Runs a command that the node must reject, and returns its stderr.
pub(crate) fn failed_command(node: &TestNode, token: &str, arguments: &[&str]) -> String {
    let output = node.cli_as(token, arguments);
    let printed = text(&output.stderr);
    assert_eq!(output.status.code(), Some(4), "{arguments:?}: {printed}");
    printed
}

fn first_line(output: &Output) -> String {
    text(&output.stdout).lines().next().unwrap().to_owned()
}

pub(crate) fn assert_command_succeeds(node: &TestNode, token: &str, arguments: &[&str]) {
    let output = node.cli_as(token, arguments);
    assert!(
        output.status.success(),
        "{arguments:?}: {}",
        text(&output.stderr)
    );
}

/// Polls `ringtail status` until it exits with this code, and asserts that each call returns quickly.
async fn wait_for_status_code(node: &TestNode, token: &str, code: i32) -> Output {
    wait_for(async || {
        let requested_at = Instant::now();
        let output = node.cli_as(token, &["status"]);
        let took = requested_at.elapsed();
        assert!(took.as_secs() < 5, "the status command took {took:?}");
        let printed = text(&[&output.stdout[..], &output.stderr].concat());
        ensure!(
            output.status.code() == Some(code),
            "{:?}, not {code}: {printed}",
            output.status
        );
        Ok(output)
    })
    .await
}

pub(crate) async fn wait_until_converged(node: &TestNode, token: &str, voters: usize) {
    let description = format!("converged on {voters} replicas");
    wait_for_ring(node, token, &description, |ring| is_converged(ring, voters)).await;
}

#[tokio::test]
async fn draining_one_of_three_requires_force_and_leaves_two_replicas() {
    let (nodes, token) = ring_of_three().await;
    let status = wait_for_status_code(&nodes[1], &token, 0).await;
    assert_wording("status_of_healthy_ring", first_line(&status));

    assert_wording(
        "drain_of_needed_node",
        failed_command(&nodes[1], &token, &["drain", "3"]),
    );
    assert_wording(
        "removal_of_needed_node",
        failed_command(&nodes[1], &token, &["remove", "3"]),
    );
    // API clients that do not send `force` are rejected too.
    let path = "/api/v1/ring/nodes/3/drain";
    let (status, response) = nodes[0].send(Method::POST, path, Some(&token), "").await;
    assert_eq!(status, StatusCode::CONFLICT, "{response}");

    assert_command_succeeds(&nodes[1], &token, &["drain", "3", "--force"]);
    wait_until_converged(&nodes[0], &token, 2).await;
    wait_for_status_code(&nodes[0], &token, AT_RISK).await;
    let few_replicas = json!({"kind": "few_replicas", "groups": 5, "groups_all": 5});
    wait_for_finding(&nodes[0], &token, few_replicas).await;
    assert_command_succeeds(&nodes[1], &token, &["activate", "3"]);
    wait_until_converged(&nodes[0], &token, 3).await;
    wait_for_status_code(&nodes[0], &token, 0).await;
}

#[tokio::test]
async fn dead_node_causes_no_loss_of_live_replicas_and_can_rejoin() {
    let (mut nodes, token) = ring_of_three().await;
    wait_for_ring(&nodes[1], &token, "reporting all nodes", |ring| {
        let mut nodes = ring["nodes"].as_array().unwrap().iter();
        nodes.all(|node| node["disk_free_bytes"].is_number())
    })
    .await;
    let data = nodes.pop().unwrap().kill();
    // The groups that the node led are a second finding until they have elected new leaders.
    wait_for(async || {
        let status: Value =
            serde_json::from_slice(&nodes[1].cli_as(&token, &["status", "--json"]).stdout)?;
        let findings = &status["summary"]["findings"];
        ensure!(
            findings[0]["kind"] == "silent" && findings[1].is_null(),
            "{findings}"
        );
        Ok(())
    })
    .await;
    let status = wait_for_status_code(&nodes[1], &token, AT_RISK).await;
    let advice = first_line(&status);
    assert_wording("status_with_dead_node", &advice);
    assert_eq!(text(&status.stderr), "");
    let json = nodes[1].cli_as(&token, &["status", "--json"]);
    let json: Value = serde_json::from_slice(&json.stdout).unwrap();
    assert_eq!(json["summary"]["text"], json!(advice));
    assert_eq!(json["summary"]["condition"], json!("at_risk"));
    let finding = json!({
        "kind": "silent", "nodes": [3], "nodes_all": 3, "groups_stopped": 0, "groups_all": 5, "can_spare_one": false,
    });
    assert_eq!(json["summary"]["findings"], json!([finding]));
    let ring = &json["ring"];
    for (node, is_heard) in [(0, true), (1, true), (2, false)] {
        let node = &ring["nodes"][node];
        assert_eq!(node["heard"], json!(is_heard), "{node}");
        assert_eq!(node["disk_full"], json!(false), "{node}");
        assert!(node["answered"].is_string(), "{node}");
    }
    for group in ring["groups"].as_array().unwrap() {
        assert_eq!(group["lacks_replicas"], json!(true), "{group}");
    }
    assert_wording(
        "removal_of_dead_node",
        failed_command(&nodes[0], &token, &["remove", "3"]),
    );
    assert_wording(
        "drain_of_dead_node",
        failed_command(&nodes[0], &token, &["drain", "3"]),
    );

    assert_command_succeeds(&nodes[0], &token, &["drain", "3", "--force", "--no-wait"]);
    wait_until_converged(&nodes[0], &token, 2).await;
    // After reactivation the groups keep two voters, so nothing waits for the dead node.
    assert_command_succeeds(&nodes[0], &token, &["activate", "3"]);
    wait_until_converged(&nodes[0], &token, 2).await;
    wait_for_metric(&nodes[0], "ringtail_replicate_underreplicated_groups 5").await;
    wait_for_metric(
        &nodes[0],
        &format!("ringtail_replicate_ring_condition {AT_RISK}"),
    )
    .await;

    // The node starts with its old replicas and learns during startup that they were removed.
    assert_command_succeeds(&nodes[0], &token, &["drain", "3", "--force", "--no-wait"]);
    nodes.push(TestNode::start_in(data, &[]));
    assert_command_succeeds(&nodes[0], &token, &["activate", "3"]);
    for node in &nodes {
        wait_until_converged(node, &token, 3).await;
    }
    wait_for_metric(&nodes[0], "ringtail_replicate_underreplicated_groups 0").await;
}

async fn wait_for_metric(node: &TestNode, line: &str) {
    wait_for(async || {
        let (_, metrics) = node.send(Method::GET, "/metrics", None, "").await;
        let metrics = metrics.as_str().unwrap();
        ensure!(
            metrics.lines().any(|found| found == line),
            "no {line}: {metrics}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn without_a_quorum_status_responds_quickly_and_results_are_marked_stale() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..10 {
        send(&nodes[0], &token, number).await;
    }
    wait_for_count(&nodes[0], &token, 10).await;
    drop(nodes.pop().unwrap().kill());
    drop(nodes.pop().unwrap().kill());
    let status = wait_for_status_code(&nodes[0], &token, STOPPED).await;
    assert_wording("status_without_quorum", first_line(&status));
    let query = "query --site ring.test --metrics pageviews --range all";
    let query: Vec<&str> = query.split(' ').collect();
    for arguments in [&query[..], &[&query[..], &["--csv"]].concat()] {
        wait_for(async || {
            let output = nodes[0].cli(arguments);
            assert!(text(&output.stdout).contains("10"), "{output:?}");
            let warning = text(&output.stderr);
            ensure!(
                warning.starts_with("warning: ") && warning.contains("stale"),
                "{output:?}"
            );
            Ok(())
        })
        .await;
    }
    // Results become stale a few seconds before the node considers itself isolated.
    wait_for(async || {
        let printed = text(&nodes[0].cli(&["site", "add", "late.test"]).stderr);
        ensure!(
            printed.contains("a majority of the ring's nodes is unreachable"),
            "{printed}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn status_reports_a_full_disk_first() {
    let reserve = [("RINGTAIL_DISK_RESERVE_BYTES", "1000000000000000")];
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &reserve);
    let status = wait_for_status_code(&node, &node.token(), STOPPED).await;
    assert_wording("status_with_full_disk", first_line(&status));
}

/// Returns the finding of a healthy ring.
pub(crate) fn all_is_well(nodes: usize, replicas: usize) -> Value {
    json!({"kind": "well", "nodes": nodes, "replicas": replicas})
}

/// Polls a node until `expected` is the first finding of its status, and returns the summary.
pub(crate) async fn wait_for_finding(node: &TestNode, token: &str, expected: Value) -> Value {
    wait_for(async || {
        let (_, status) = node
            .send(Method::GET, "/api/v1/status", Some(token), "")
            .await;
        let summary = &status["summary"];
        ensure!(summary["findings"][0] == expected, "{summary}");
        Ok(summary.clone())
    })
    .await
}
