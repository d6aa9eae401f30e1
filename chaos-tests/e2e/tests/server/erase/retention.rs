//! Tests of retention on real nodes, together with erasure and a node that is down.

use std::fs;

use anyhow::ensure;
use jiff::{SignedDuration, Timestamp};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio_postgres::{Client, NoTls};

use super::{
    LOCAL_ARCHIVE, add_site,
    erasures::{assert_command_fails, cli, erasure, wait_for_state},
    events::{JANE, send, unrelated_view, view},
    files::{assert_clean, wait_until_stored},
    reports::{query, wait_for_expected_metrics, wait_for_metrics},
    start,
};
use crate::support::{
    Host, TestNode,
    data_search::DataSearch,
    ring::{
        BROWSER, SITE, ring_of_three_with, wait_for_count, wait_for_latest_features, wait_for_ring,
    },
    wait_long_for,
};

/// Imports one visit to `/order/AGE` for each age in days.
pub(crate) fn import(node: &TestNode, ages: &[i64]) {
    let lines = ages.iter().map(|age| {
        let time = Timestamp::now() - SignedDuration::from_hours(24 * age);
        let day = time.strftime("%d/%b/%Y");
        format!("192.0.2.1 - - [{day}:10:00:00 +0000] \"GET /order/{age} HTTP/1.1\" 200 9 \"-\" \"{BROWSER}\"\n")
    });
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("access.log");
    fs::write(&log, lines.collect::<String>()).unwrap();
    let output = node.cli(&[
        "import",
        "access-log",
        "--site",
        SITE,
        log.to_str().unwrap(),
    ]);
    assert!(output.status.success(), "{output:?}");
}

pub(crate) async fn connect(node: &TestNode, token: &str) -> Client {
    let address = format!(
        "postgresql://any:{}@{}/ringtail",
        token.trim(),
        node.postgres
    );
    let (client, connection) = tokio_postgres::connect(&address, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// Waits until the SQL tables have `count` events and as many visits.
pub(crate) async fn wait_for_rows(node: &TestNode, token: &str, count: i64) {
    let client = connect(node, token).await;
    let sql = "SELECT (SELECT count(*) FROM events) AS e, (SELECT count(*) FROM visits) AS v";
    wait_long_for(async || {
        node.send(Method::POST, "/api/v1/archive/seal", Some(token), "{}")
            .await;
        let found = client.query_one(sql, &[]).await;
        let found = found.map(|row| [0, 1].map(|column| row.get::<usize, i64>(column)));
        ensure!(
            found.as_ref().is_ok_and(|found| *found == [count; 2]),
            "{found:?}"
        );
        Ok(())
    })
    .await;
}

/// Returns the state hashes of a node's site generations.
pub(super) async fn hashes(node: &TestNode, token: &str) -> Vec<Value> {
    let path = "/api/v1/ring/hashes";
    let (_, response) = node.send(Method::GET, path, Some(token), "").await;
    let groups = response["groups"].as_array().into_iter().flatten();
    groups.map(|group| group["sites"].clone()).collect()
}

#[tokio::test]
async fn retention_deletes_visits_and_their_totals_survive_reprocessing() {
    let (node, token) = start(Host::Process).await;
    add_site(&node, SITE).await;
    import(&node, &[500, 100, 33, 29, 2]);
    wait_for_count(&node, &token, 5).await;
    let expected = wait_for_metrics(&node, &token).await;
    wait_for_rows(&node, &token, 5).await;

    cli(&node, &["site", "set", SITE, "--archive-days", "30"]);
    wait_for_rows(&node, &token, 2).await;
    assert_eq!(wait_for_metrics(&node, &token).await, expected);
    let mut one_visit = json!({
        "site_id": SITE, "date_range": "all", "metrics": ["events"],
        "dimensions": ["visit:browser"], "filters": [["is", "event:page", ["/order/29"]]],
    });
    let (path, body) = ("/api/v2/query", one_visit.to_string());
    let (status, response) = node.send(Method::POST, path, Some(&token), body).await;
    assert_eq!(status, StatusCode::BAD_REQUEST, "{response}");
    assert!(response.to_string().contains("retention"), "{response}");

    // Expired days stay in the `metrics` table, without their orders.
    let days = "SELECT count(*), count(orders) FROM metrics";
    let days = connect(&node, &token)
        .await
        .query_one(days, &[])
        .await
        .unwrap();
    assert_eq!((days.get(0), days.get(1)), (5_i64, 2_i64));

    // A filtered forecast leaves out the expired part of its history.
    let forecast = json!({
        "site_id": SITE, "metric": "events", "date_range": "7d",
        "filters": [["contains", "event:page", ["/order"]]],
    });
    node.admin(Method::POST, "/api/v1/forecast", forecast).await;

    import(&node, &[200]);
    let change_zone = ["site", "set", SITE, "--timezone", "Asia/Tokyo"];
    assert_command_fails(&node, &change_zone, "expired days");
    cli(&node, &["reprocess", "--site", SITE]);
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    cli(&node, &["reprocess", "accept", "--site", SITE]);
    let node = TestNode::start_with(node.kill(), &[], LOCAL_ARCHIVE);
    wait_for_expected_metrics(&node, &token, &expected).await;
    one_visit["date_range"] = json!("30d");
    assert_eq!(node.metrics(one_visit).await, json!([1]));
    wait_for_rows(&node, &token, 2).await;
}

#[tokio::test]
async fn archive_truncated_below_level_7_is_rebuilt_only_once_the_missing_days_have_expired() {
    let environment = [LOCAL_ARCHIVE, &[("RINGTAIL_FEATURE_LEVEL_MAX", "6")]].concat();
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &environment);
    let token = node.token();
    let has_level_6 = |ring: &Value| ring["feature_gate"] == 6;
    wait_for_ring(&node, &token, "level 6 is enabled", has_level_6).await;
    add_site(&node, SITE).await;
    import(&node, &[500, 100, 2]);
    wait_for_count(&node, &token, 3).await;
    let expected = wait_for_metrics(&node, &token).await;
    cli(&node, &["site", "set", SITE, "--archive-days", "30"]);
    wait_for_rows(&node, &token, 1).await;
    cli(&node, &["site", "set", SITE, "--archive-days", "400"]);

    let node = TestNode::start_with(node.terminate().await, &[], LOCAL_ARCHIVE);
    wait_for_latest_features(&node).await;
    let path = format!("/api/v1/sites/{SITE}");
    let site = node.admin(Method::GET, &path, Value::Null).await;
    assert_eq!(site["keep_visits"], true);
    cli(&node, &["site", "set", SITE, "--keep-visits", "false"]);
    wait_long_for(async || {
        let body = query(SITE, None).to_string();
        let (_, report) = node
            .send(Method::POST, "/api/v2/query", Some(&token), body)
            .await;
        ensure!(report["meta"]["expired_before"].is_string(), "{report}");
        Ok(())
    })
    .await;
    let reprocess = ["reprocess", "--site", SITE];
    assert_command_fails(&node, &reprocess, "lacks the oldest events");
    cli(&node, &["site", "set", SITE, "--archive-days", "30"]);
    wait_long_for(async || {
        ensure!(
            node.cli(&reprocess).status.success(),
            "the archive stays truncated"
        );
        Ok(())
    })
    .await;
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    assert_eq!(wait_for_metrics(&node, &token).await, expected);
}

#[tokio::test]
#[ignore = "slow: waits for an erasure in a ring"]
async fn erasure_keeps_expired_totals_and_continues_while_a_node_is_down() {
    let (mut nodes, token) = ring_of_three_with(LOCAL_ARCHIVE).await;
    wait_for_latest_features(&nodes[0]).await;
    import(&nodes[0], &[500, 100, 5]);
    send(&nodes[0], &token, &unrelated_view(1)).await;
    wait_for_count(&nodes[0], &token, 4).await;
    let expected = wait_for_metrics(&nodes[0], &token).await;
    send(
        &nodes[0],
        &token,
        &view(2, "/only-jane-read-this", "phone", JANE),
    )
    .await;
    let jane = DataSearch::new(&["/only-jane-read-this"], &[]);
    cli(&nodes[0], &["site", "set", SITE, "--archive-days", "30"]);
    wait_until_stored(&jane, &Vec::from_iter(&nodes), &token).await;
    wait_for_rows(&nodes[0], &token, 3).await;

    let data = nodes.pop().unwrap().kill();
    // This waits until all groups have a leader again.
    send(&nodes[0], &token, &unrelated_view(1)).await;
    wait_for_count(&nodes[0], &token, 5).await;
    let started = cli(
        &nodes[0],
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    let id = started["id"].as_str().unwrap();
    wait_for_state(&nodes[0], &token, id, &["clearing"]).await;
    wait_for_expected_metrics(&nodes[1], &token, &expected).await;
    wait_long_for(async || {
        let found = Vec::from_iter(nodes.iter().flat_map(|node| jane.find(node.data.path())));
        ensure!(found.is_empty(), "{found:?}");
        Ok(())
    })
    .await;
    assert_eq!(erasure(&nodes[0], &token, id).await["state"], "clearing");

    nodes.push(TestNode::start_with(data, &[], LOCAL_ARCHIVE));
    wait_for_state(&nodes[0], &token, id, &["done"]).await;
    let first_hashes = hashes(&nodes[0], &token).await;
    assert!(!first_hashes.is_empty());
    for node in &nodes {
        assert_clean(&jane, node);
        wait_for_expected_metrics(node, &token, &expected).await;
        assert_eq!(hashes(node, &token).await, first_hashes);
    }
}

#[tokio::test]
async fn each_further_day_expires_when_its_time_has_come() {
    let (node, token) = start(Host::InProcess).await;
    add_site(&node, SITE).await;
    import(&node, &[20, 9, 2]);
    wait_for_rows(&node, &token, 3).await;
    cli(&node, &["site", "set", SITE, "--archive-days", "12"]);
    wait_for_rows(&node, &token, 2).await;
    let expired_before = async || {
        let query = json!({"site_id": SITE, "date_range": "all", "metrics": ["events"]});
        let report = node.admin(Method::POST, "/api/v2/query", query).await;
        report["meta"]["expired_before"]
            .as_str()
            .unwrap()
            .parse::<Timestamp>()
            .unwrap()
    };
    let before = expired_before().await;
    node.advance(std::time::Duration::from_hours(24)).await;
    node.run_job("retention").await;
    assert!(expired_before().await >= before + SignedDuration::from_hours(24));
}
