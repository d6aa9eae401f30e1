//! How many replicas groups have when nodes are drained, die, and come back, and that the ring says what to do.

use std::process::Output;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::support::{
    TestNode,
    ring::{LOOK, PATIENCE, is_settled, ring_of_three, send, until_counted, until_ring},
};

/// Exit codes of `ringtail status`.
const AT_RISK: i32 = 11;
const STOPPED: i32 = 12;

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn refused(node: &TestNode, token: &str, arguments: &[&str], expect: &str) {
    let output = node.cli_as(token, arguments);
    let said = text(&output.stderr);
    assert_eq!(output.status.code(), Some(4), "{arguments:?}: {said}");
    assert!(said.contains(expect), "{arguments:?}: {said}");
}

fn done(node: &TestNode, token: &str, arguments: &[&str]) {
    let output = node.cli_as(token, arguments);
    assert!(
        output.status.success(),
        "{arguments:?}: {}",
        text(&output.stderr)
    );
}

/// Asks until `ringtail status` ends with this code, and never waits long for an answer.
async fn until_status(node: &TestNode, token: &str, code: i32) -> Output {
    let begin = Instant::now();
    loop {
        let asked = Instant::now();
        let output = node.cli_as(token, &["status"]);
        let took = asked.elapsed();
        assert!(took.as_secs() < 5, "an answer took {took:?}");
        if output.status.code() == Some(code) {
            return output;
        }
        let said = text(&[output.stdout, output.stderr].concat());
        assert!(
            begin.elapsed() < PATIENCE,
            "{:?}, not {code}: {said}",
            output.status
        );
        sleep(LOOK).await;
    }
}

async fn until_settled(node: &TestNode, token: &str, voters: usize) {
    let what = format!("settled on {voters} replicas");
    until_ring(node, token, &what, |ring| is_settled(ring, voters)).await;
}

#[tokio::test]
async fn one_of_three_is_drained_only_by_force_and_leaves_two_replicas() {
    let (nodes, token) = ring_of_three().await;
    let status = until_status(&nodes[1], &token, 0).await;
    let said = text(&status.stdout);
    let well = "All is well: 3 nodes, 3 replicas of each group.\n";
    assert!(said.starts_with(well), "{said}");

    let cost = "with 2 active nodes left each group keeps 2 replicas instead of 3";
    refused(&nodes[1], &token, &["drain", "3"], cost);
    refused(
        &nodes[1],
        &token,
        &["drain", "3"],
        "join another node first",
    );
    refused(
        &nodes[1],
        &token,
        &["remove", "3"],
        "join another node first",
    );
    // Programs that know nothing of force hear the same.
    let path = "/api/v1/ring/nodes/3/drain";
    let (status, answer) = nodes[0].send(Method::POST, path, Some(&token), "").await;
    assert_eq!(status, StatusCode::CONFLICT, "{answer}");

    done(&nodes[1], &token, &["drain", "3", "--force"]);
    until_settled(&nodes[0], &token, 2).await;
    let status = until_status(&nodes[0], &token, AT_RISK).await;
    let said = text(&status.stdout);
    assert!(said.contains("5 of 5 groups have fewer replicas"), "{said}");
    done(&nodes[1], &token, &["activate", "3"]);
    until_settled(&nodes[0], &token, 3).await;
    until_status(&nodes[0], &token, 0).await;
}

#[tokio::test]
async fn a_dead_node_costs_no_replica_that_is_alive_and_comes_back_to_a_ring_that_went_on() {
    let (mut nodes, token) = ring_of_three().await;
    until_ring(&nodes[1], &token, "heard from all", |ring| {
        let mut nodes = ring["nodes"].as_array().unwrap().iter();
        nodes.all(|node| node["disk_free_bytes"].is_number())
    })
    .await;
    let data = nodes.pop().unwrap().kill();
    let status = until_status(&nodes[1], &token, AT_RISK).await;
    let advice =
        "1 of 3 nodes does not answer: the next loss stops counting. Start node 3 or join another.";
    let said = text(&status.stdout);
    assert_eq!(said.lines().next(), Some(advice), "{said}");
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
    refused(
        &nodes[0],
        &token,
        &["remove", "3"],
        "join another node first",
    );
    refused(
        &nodes[0],
        &token,
        &["drain", "3"],
        "join another node first",
    );

    done(&nodes[0], &token, &["drain", "3", "--force", "--no-wait"]);
    until_settled(&nodes[0], &token, 2).await;
    // Taken back, it leaves two of two: nothing waits for the dead one.
    done(&nodes[0], &token, &["activate", "3"]);
    until_settled(&nodes[0], &token, 2).await;
    until_metric(&nodes[0], "ringtail_replicate_underreplicated_groups 5").await;
    until_metric(
        &nodes[0],
        &format!("ringtail_replicate_ring_condition {AT_RISK}"),
    )
    .await;

    // It believes that it has its groups, and learns during its start that they have gone.
    done(&nodes[0], &token, &["drain", "3", "--force", "--no-wait"]);
    nodes.push(TestNode::start_in(data, &[]));
    done(&nodes[0], &token, &["activate", "3"]);
    for node in &nodes {
        until_settled(node, &token, 3).await;
    }
    until_metric(&nodes[0], "ringtail_replicate_underreplicated_groups 0").await;
}

async fn until_metric(node: &TestNode, line: &str) {
    let begin = Instant::now();
    loop {
        let (_, metrics) = node.send(Method::GET, "/metrics", None, "").await;
        let metrics = metrics.as_str().unwrap();
        if metrics.lines().any(|found| found == line) {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "no {line}: {metrics}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn without_a_majority_the_status_answers_at_once_and_numbers_are_said_to_be_old() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..10 {
        send(&nodes[0], &token, number).await;
    }
    until_counted(&nodes[0], &token, 10).await;
    drop(nodes.pop().unwrap().kill());
    drop(nodes.pop().unwrap().kill());
    let status = until_status(&nodes[0], &token, STOPPED).await;
    let said = text(&status.stdout);
    let expect = "2 of 3 nodes do not answer: nothing new is counted, events wait on disk. Start node 2 or 3.";
    assert_eq!(said.lines().next(), Some(expect), "{said}");
    let query = "query --site ring.test --metrics pageviews --range all";
    let query: Vec<&str> = query.split(' ').collect();
    for arguments in [&query[..], &[&query[..], &["--csv"]].concat()] {
        let begin = Instant::now();
        loop {
            let output = nodes[0].cli(arguments);
            assert!(text(&output.stdout).contains("10"), "{output:?}");
            if text(&output.stderr).starts_with("warning: old numbers, they stand at 20") {
                break;
            }
            assert!(begin.elapsed() < PATIENCE, "{output:?}");
            sleep(LOOK).await;
        }
    }
    // Numbers are old some seconds before a node takes itself for cut off.
    let begin = Instant::now();
    loop {
        let said = text(&nodes[0].cli(&["site", "add", "late.test"]).stderr);
        if said.contains("most nodes of the ring do not answer") {
            break;
        }
        assert!(begin.elapsed() < PATIENCE, "{said}");
    }
}

#[tokio::test]
async fn a_full_disk_is_the_first_thing_that_the_status_says() {
    let reserve = [("RINGTAIL_DISK_RESERVE_BYTES", "1000000000000000")];
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &reserve);
    let status = until_status(&node, &node.token(), STOPPED).await;
    let said = text(&status.stdout);
    assert!(said.starts_with("No disk has room for events"), "{said}");
}
