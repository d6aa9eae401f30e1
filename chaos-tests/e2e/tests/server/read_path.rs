//! Tests of reports, event lookups and imports through nodes that do not hold the site, and of monotonic reads.

use std::{collections::BTreeSet, io::Write as _};

use anyhow::{bail, ensure};
use reqwest::{Method, StatusCode};
use ringtail_api_model::AnalysisKind;
use ringtail_proto::SiteId;
use ringtail_ring::SlotTable;
use serde_json::{Value, json};

use crate::support::{PARTITIONS, TestNode, http_client, ring::*, wait_for};

/// Queries the site's page views and visitors over all time, optionally with a consistency token.
async fn report(
    node: &TestNode,
    token: &str,
    consistency_token: Option<&Value>,
) -> (StatusCode, Value) {
    let mut query =
        json!({"site_id": SITE, "metrics": ["pageviews", "visitors"], "date_range": "all"});
    if let Some(consistency_token) = consistency_token {
        query["session"] = consistency_token.clone();
    }
    let query = query.to_string();
    node.send(Method::POST, "/api/v2/query", Some(token), query)
        .await
}

/// Waits for a report that satisfies `predicate`. A lagging node may first respond with 503.
async fn wait_for_report(
    node: &TestNode,
    token: &str,
    consistency_token: Option<&Value>,
    predicate: impl Fn(&Value) -> bool,
) -> Value {
    wait_for(async || {
        let (status, response) = report(node, token, consistency_token).await;
        if status == StatusCode::OK && predicate(&response) {
            return Ok(response);
        }
        let is_possible = status == StatusCode::OK || status == StatusCode::SERVICE_UNAVAILABLE;
        assert!(is_possible, "{status} {response}");
        bail!("{status} {response}")
    })
    .await
}

/// Starts four nodes, so that each group is absent from one of them.
async fn ring_of_four() -> (Vec<TestNode>, String) {
    let (mut nodes, token) = ring_of_three().await;
    nodes.push(nodes[0].start_joining());
    for node in &nodes {
        wait_for_ring(node, &token, "converged on four nodes", |ring| {
            let groups = ring["groups"].as_array().unwrap();
            let is_converged = groups.iter().all(|group| group["settled"] == json!(true));
            is_converged && ring["plan"]["done"] == json!(true) && voters(ring).len() == 4
        })
        .await;
    }
    (nodes, token)
}

/// Returns the nodes that vote in at least one partition.
fn voters(ring: &Value) -> BTreeSet<u64> {
    let groups = ring["groups"].as_array().unwrap().iter();
    let partitions = groups.filter(|group| group["group"] != json!(0));
    partitions
        .flat_map(|group| group["voters"].as_array().unwrap())
        .map(|node| node.as_u64().unwrap())
        .collect()
}

#[tokio::test]
async fn every_node_serves_every_site() {
    let (nodes, token) = ring_of_four().await;
    for number in 0..40 {
        send(&nodes[number as usize % 4], &token, number).await;
    }
    for node in &nodes {
        wait_for_count(node, &token, 40).await;
        let response = wait_for_report(node, &token, None, |response| {
            response["meta"]["is_fresh"] == json!(true)
        })
        .await;
        assert_eq!(response["query"]["site_id"], json!(SITE));
        let id = uuid::Uuid::from_u128(7 + (1 << 90));
        let path = format!("/api/v1/events/{id}?site={SITE}");
        let (status, event) = node.send(Method::GET, &path, Some(&token), "").await;
        assert_eq!(status, StatusCode::OK, "{event}");
        assert_eq!(event["verdict"], json!("accepted"), "{event}");
        let path = format!("/api/v1/events/{}?site={SITE}", uuid::Uuid::nil());
        let (status, event) = node.send(Method::GET, &path, Some(&token), "").await;
        assert_eq!(status, StatusCode::NOT_FOUND, "{event}");
        wait_for(async || {
            ensure!(
                current_visitors(node, &token).await == 7,
                "7 visitors expected"
            );
            Ok(())
        })
        .await;
    }
    assert_equal_analyses(&nodes, &token).await;
}

/// Checks that all nodes give the same results and errors, including the node that has to forward analyses.
async fn assert_equal_analyses(nodes: &[TestNode], token: &str) {
    for name in AnalysisKind::ALL.iter().map(|kind| kind.name()) {
        let (path, valid) = (
            format!("/api/v2/{name}"),
            crate::analyses::example(name, SITE),
        );
        let mut invalid = valid.clone();
        invalid["filters"] = json!([["is", "event:goal", ["Missing"]]]);
        for (body, expected) in [(valid, StatusCode::OK), (invalid, StatusCode::BAD_REQUEST)] {
            let mut results = BTreeSet::new();
            for node in nodes {
                let (status, mut result) = node
                    .send(Method::POST, &path, Some(token), body.to_string())
                    .await;
                assert_eq!(status, expected, "{name}: {result}");
                result["meta"] = Value::Null;
                results.insert(result.to_string());
            }
            assert_eq!(results.len(), 1, "{name}: {results:#?}");
        }
    }
}

async fn current_visitors(node: &TestNode, token: &str) -> u64 {
    let count = current_count(node, token).await;
    count["visitors"].as_u64().unwrap()
}

/// Returns the first message of a node's realtime visitor stream.
async fn current_count(node: &TestNode, token: &str) -> Value {
    let client = http_client();
    let url = format!("{}/api/v1/realtime?site={SITE}", node.http);
    let mut response = client.get(url).bearer_auth(token).send().await.unwrap();
    let mut text = String::new();
    loop {
        let chunk = response.chunk().await.unwrap().unwrap();
        text.push_str(std::str::from_utf8(&chunk).unwrap());
        let data = text.lines().find_map(|line| line.strip_prefix("data: "));
        if let Some(Ok(count)) = data.map(serde_json::from_str::<Value>) {
            return count;
        }
    }
}

#[tokio::test]
async fn import_can_continue_through_any_node() {
    let (nodes, token) = ring_of_four().await;
    let mut log = tempfile::NamedTempFile::new().unwrap();
    let lines = 500;
    for (round, node) in nodes.iter().enumerate() {
        for line in 0..lines {
            writeln!(
                log,
                "192.0.2.{} - - [01/Feb/2026:{round:02}:{:02}:{:02} +0000] \"GET /page{line} HTTP/1.1\" 200 1 \"-\" \"{BROWSER}\"",
                line % 200,
                line / 60 % 60,
                line % 60,
            )
            .unwrap();
        }
        let path = log.path().to_str().unwrap();
        let arguments = ["import", "access-log", path, "--site", SITE, "--json"];
        let imported = node.cli_as(&token, &arguments);
        assert!(
            imported.status.success(),
            "{}",
            String::from_utf8_lossy(&imported.stderr)
        );
        let expected = json!([(round + 1) * lines, 200]);
        for reader in &nodes {
            // Visitor ids are derived from the same import key, whichever node received the lines.
            wait_for_report(reader, &token, None, |response| {
                response["results"][0]["metrics"] == expected
            })
            .await;
        }
    }
}

#[tokio::test]
async fn repeated_lines_count_once_after_the_node_that_imported_them_is_lost() {
    let (mut nodes, token) = ring_of_three().await;
    let mut log = tempfile::NamedTempFile::new().unwrap();
    for second in 0..20 {
        let time = format!("01/Feb/2026:10:00:{second:02} +0000");
        let line = format!(r#"192.0.2.1 - - [{time}] "GET / HTTP/1.1" 200 1 "-" "{BROWSER}""#);
        writeln!(log, "{line}").unwrap();
    }
    let path = log.path().to_str().unwrap();
    let import = |node: &TestNode, source: &str| {
        let arguments = ["import", "access-log", path, "--site", SITE, "--json"];
        let output = node.cli_as(&token, &[&arguments[..], &["--source", source]].concat());
        assert!(output.status.success(), "{output:?}");
        serde_json::from_slice::<Value>(&output.stdout).unwrap()["accepted"].take()
    };
    let ring = wait_for_ring(
        &nodes[0],
        &token,
        "the newest features are enabled",
        |ring| ring["feature_gate"] == ring["feature_level"],
    )
    .await;
    // The leader of the metadata group creates the import key. Node ids follow the order of joining.
    let leader_id = ring["groups"][0]["leader"].as_u64().unwrap();
    let leader = nodes.remove(leader_id as usize - 1);
    assert_eq!(import(&leader, "first"), json!(20));
    leader.kill();
    wait_for_ring(&nodes[0], &token, "every group has a new leader", |ring| {
        let mut groups = ring["groups"].as_array().unwrap().iter();
        groups.all(|group| group["leader"].as_u64().is_some_and(|id| id != leader_id))
    })
    .await;
    assert_eq!(import(&nodes[0], "second"), json!(0));
}

#[tokio::test]
async fn counts_never_decrease_with_a_consistency_token() {
    let (nodes, token) = ring_of_three().await;
    let mut consistency_token: Option<Value> = None;
    let mut counted = 0;
    for number in 0..60_u64 {
        let writer = &nodes[number as usize % 3];
        send(writer, &token, number).await;
        let response = wait_for_report(writer, &token, consistency_token.as_ref(), |_| true).await;
        // The client has now seen this count. Query the next node with its token.
        let reader = &nodes[(number as usize + 1) % 3];
        let latest_token = &response["meta"]["session"];
        let next = wait_for_report(reader, &token, Some(latest_token), |_| true).await;
        for response in [response, next] {
            let now = response["results"][0]["metrics"][0].as_u64();
            let now = now.unwrap_or_else(|| panic!("{response}"));
            assert!(now >= counted, "{now} after {counted}: {response}");
            counted = now;
            consistency_token = Some(response["meta"]["session"].clone());
        }
    }
    wait_for_count(&nodes[0], &token, 60).await;
}

/// Sends a page view dated five hours before `before`, and waits until it is pending on all nodes.
async fn send_late(nodes: &[TestNode], token: &str, before: &str, number: u128) {
    let before: jiff::Timestamp = before.parse().unwrap();
    let event = json!({
        "site": SITE,
        "events": [{
            "id": uuid::Uuid::from_u128((1 << 92) + number),
            "name": "pageview",
            "url": format!("https://{SITE}/late"),
            "user_agent": BROWSER,
            "visitor": "late",
            "time": (before - jiff::SignedDuration::from_hours(5)).to_string(),
        }],
    });
    let event = event.to_string();
    wait_for(async || {
        let path = "/api/v1/events";
        let sent = nodes[0].send(Method::POST, path, Some(token), event.clone());
        let (status, response) = sent.await;
        ensure!(status.is_success(), "{status} {response}");
        Ok(())
    })
    .await;
    for node in nodes {
        wait_for_report(node, token, None, |response| {
            response["meta"]["pending_late"].as_u64() > Some(0)
        })
        .await;
    }
}

/// Returns the consistency token of a client that has seen no pending events.
fn with_nothing_pending(consistency_token: &Value) -> Value {
    let consistency_token = consistency_token.as_str().unwrap();
    let mut fields: Vec<String> = consistency_token.split('.').map(str::to_owned).collect();
    fields[3] = fields[2].clone();
    json!(fields.join("."))
}

/// Queries each node with a token that requires all late events to be merged, and returns how many nodes merged them.
async fn count_merging_nodes(nodes: &[TestNode], token: &str, page_views: u64) -> usize {
    let pending = wait_for_report(&nodes[0], token, None, |_| true).await;
    let mut consistency_token = with_nothing_pending(&pending["meta"]["session"]);
    for node in nodes {
        let response = wait_for_report(node, token, Some(&consistency_token), |_| true).await;
        assert_eq!(response["meta"]["pending_late"], json!(0), "{response}");
        assert_eq!(response["results"][0]["metrics"][0], json!(page_views));
        consistency_token = response["meta"]["session"].clone();
    }
    let mut merged = 0;
    for node in nodes {
        let own = wait_for_report(node, token, None, |_| true).await;
        merged += usize::from(own["meta"]["pending_late"] == json!(0));
    }
    merged
}

#[tokio::test]
async fn query_is_forwarded_to_a_merged_replica_instead_of_merging_again() {
    let (nodes, token) = ring_of_three().await;
    send(&nodes[0], &token, 1).await;
    let response = wait_for_report(&nodes[0], &token, None, |response| {
        response["results"][0]["metrics"][0] == json!(1)
    })
    .await;
    let as_of = response["meta"]["as_of"].as_str().unwrap();
    // A replica that briefly loses contact with its leader cannot be used, and another one then has to merge. Such rounds are
    // rare, so the rounds with exactly one merge must clearly outnumber them.
    let mut margin = 0;
    for round in 1..=30 {
        send_late(&nodes, &token, as_of, round).await;
        let merged = count_merging_nodes(&nodes, &token, 1 + round as u64).await;
        margin += if merged == 1 { 1 } else { -1 };
        if margin == 3 {
            return;
        }
    }
    panic!("several nodes merged in too many rounds");
}

/// Returns the position of the node that has no replica of the site's partition.
async fn node_without_replica(nodes: &[TestNode], token: &str) -> usize {
    let (_, sites) = nodes[0]
        .send(Method::GET, "/api/v1/sites", Some(token), "")
        .await;
    let site = sites["sites"][0]["id"].as_str().unwrap().parse().unwrap();
    let partition = SlotTable::even(PARTITIONS).unwrap().group_of(SiteId(site));
    let (_, ring) = nodes[0]
        .send(Method::GET, "/api/v1/ring", Some(token), "")
        .await;
    let mut groups = ring["groups"].as_array().unwrap().iter();
    let group = groups.find(|group| group["group"] == json!(partition.0));
    let voters = group.unwrap()["voters"].as_array().unwrap();
    let lacks_replica = |node: &usize| !voters.contains(&json!(node + 1));
    (0..nodes.len()).find(lacks_replica).unwrap()
}

#[tokio::test]
async fn number_of_forwarded_reports_is_bounded() {
    let (nodes, token) = ring_of_four().await;
    let queried_node = node_without_replica(&nodes, &token).await;
    wait_for_report(&nodes[queried_node], &token, None, |_| true).await;
    let others = || (0..nodes.len()).filter(|node| *node != queried_node);
    others().for_each(|node| nodes[node].freeze());
    let responses = (0..400).map(|_| report(&nodes[queried_node], &token, None));
    let responses = futures::future::join_all(responses).await;
    others().for_each(|node| nodes[node].thaw());
    let mut shed = 0;
    for (status, response) in responses {
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{response}");
        shed += u64::from(response["kind"] == json!("overloaded"));
    }
    assert!(shed > 0, "none of the 400 reports was shed");
    let (_, metrics) = nodes[queried_node]
        .send(Method::GET, "/metrics", None, "")
        .await;
    let counted = format!("\nringtail_query_forwards_refused_total {shed}\n");
    assert!(metrics.as_str().unwrap().contains(&counted), "{counted}");
    // The node has capacity again.
    wait_for_report(&nodes[queried_node], &token, None, |_| true).await;
}

#[tokio::test]
async fn isolated_replica_marks_its_results_as_stale() {
    let (nodes, token) = ring_of_three().await;
    for number in 0..10 {
        send(&nodes[0], &token, number).await;
    }
    wait_for_count(&nodes[0], &token, 10).await;
    let (_, seen) = report(&nodes[0], &token, None).await;
    nodes[1].freeze();
    nodes[2].freeze();
    let stale = wait_for(async || {
        let (status, response) = report(&nodes[0], &token, Some(&seen["meta"]["session"])).await;
        assert_eq!(status, StatusCode::OK, "{response}");
        assert_eq!(
            response["results"][0]["metrics"][0],
            json!(10),
            "{response}"
        );
        ensure!(response["meta"]["is_fresh"] == json!(false), "{response}");
        Ok(response)
    })
    .await;
    let notes = stale["meta"]["notes"].as_array().unwrap();
    assert!(
        notes
            .iter()
            .any(|note| note.as_str().unwrap().contains("as_of"))
    );
    wait_for(async || {
        let count = current_count(&nodes[0], &token).await;
        ensure!(count["is_fresh"] == json!(false), "{count}");
        Ok(())
    })
    .await;
    // A token that no replica can satisfy is rejected, not ignored.
    let future = future_token(&seen["meta"]["session"]);
    let (status, response) = report(&nodes[0], &token, Some(&future)).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{response}");
    nodes[1].thaw();
    nodes[2].thaw();
    wait_for(async || {
        ensure!(
            report(&nodes[0], &token, None).await.1["meta"]["is_fresh"] == json!(true),
            "the results did not become fresh again"
        );
        Ok(())
    })
    .await;
}

/// Returns the consistency token of a client that has seen a much later entry.
fn future_token(consistency_token: &Value) -> Value {
    let consistency_token = consistency_token.as_str().unwrap();
    let mut fields: Vec<String> = consistency_token.split('.').map(str::to_owned).collect();
    let index = u64::from_str_radix(&fields[2], 16).unwrap();
    fields[2] = format!("{:x}", index + 1_000_000);
    json!(fields.join("."))
}

#[tokio::test]
async fn invalid_consistency_tokens_are_rejected() {
    let node = TestNode::start();
    let token = node.token();
    for domain in [SITE, "other.test"] {
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
    }
    let (_, response) = report(&node, &token, None).await;
    let good = response["meta"]["session"].clone();
    assert_eq!(report(&node, &token, Some(&good)).await.0, StatusCode::OK);
    let other = json!({
        "site_id": "other.test", "metrics": ["visits"], "date_range": "day", "session": good,
    });
    let (status, response) = node
        .send(
            Method::POST,
            "/api/v2/query",
            Some(&token),
            other.to_string(),
        )
        .await;
    assert_eq!(status, StatusCode::BAD_REQUEST, "{response}");
    for wrong in [
        json!("junk"),
        json!(7),
        json!("1.1.1.1"),
        json!("9".repeat(10_000)),
    ] {
        let (status, response) = report(&node, &token, Some(&wrong)).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{response}");
    }
}
