//! Tests that every node of a ring returns the same results, using the other nodes as workers.

use anyhow::ensure;
use futures::TryStreamExt as _;
use reqwest::Method;
use serde_json::json;
use tokio_postgres::{Client, SimpleQueryMessage};

use super::{
    FAST_CHECKPOINTS, command, connect, error_text,
    numbers::{ALL_TABLES, assert_matches_reports},
    report_rows, rows, sales, send_visits,
};
use crate::support::{
    TestNode,
    ring::{is_converged, ring_of_three_with, wait_for_ring},
    wait_for,
};

const SITES: u32 = 8;

/// Each site has the visits of `send_visits`: 24 entries, 8 carts and 8 sales.
const EXPECTED_RESULTS: [(&str, &[&str]); 8] = [
    (
        "SELECT (100 * (sum(pageviews) / sum(4 * pageviews)))::int, \
         percentile_cont(0.5) WITHIN GROUP (ORDER BY events * 0 + 1.5), \
         avg(time + INTERVAL '36 hours' - time)::text, max(to_char(time - time, 'HH24')) FROM visits",
        &["25 1.5 1 day 12:00:00 00"],
    ),
    (
        "SELECT count(*) FROM events WHERE time AT TIME ZONE 'Asia/Tokyo' = time::timestamp + INTERVAL '9 hours'",
        &["320"],
    ),
    (
        "SELECT count(*), count(DISTINCT site) FROM events",
        &["320 8"],
    ),
    (
        "SELECT page || '!', count(*) FROM events GROUP BY 1 ORDER BY 2 DESC, 1",
        &["/! 192", "/cart! 64", "/thanks! 64"],
    ),
    (
        "SELECT props ->> 'plan', sum(revenue) FROM events WHERE revenue > 0 GROUP BY 1",
        &["pro 800.000000"],
    ),
    (
        "SELECT v.source, count(*) FROM events e JOIN visits v ON e.site = v.site AND e.visitor = v.visitor \
         AND e.time BETWEEN v.time AND v.time + INTERVAL '5 minutes' WHERE e.name = 'Purchase' GROUP BY 1 ORDER BY 1",
        &["Google 32", "NULL 32"],
    ),
    (
        "SELECT timezone, count(*) FROM visits JOIN sites USING (site) GROUP BY 1",
        &["UTC 192"],
    ),
    (
        "SELECT count(*) FROM (SELECT site FROM events UNION ALL SELECT site FROM visits) t",
        &["512"],
    ),
];

fn site(number: u32) -> String {
    format!("site-{number}.test")
}

async fn ring_with_sites() -> (Vec<TestNode>, String) {
    let (nodes, key) = ring_of_three_with(FAST_CHECKPOINTS).await;
    for site in (0..SITES).map(site) {
        nodes[0]
            .admin(Method::POST, "/api/v1/sites", json!({"domain": site}))
            .await;
        send_visits(&nodes[0], &key, &site, "buyer").await;
    }
    wait_for_count(&nodes, &key).await;
    (nodes, key)
}

async fn wait_for_count(nodes: &[TestNode], key: &str) {
    for node in nodes {
        for site in (0..SITES).map(site) {
            wait_for(async || {
                let counts = report_rows(node, key, &site, "event:name", &["events"]).await;
                ensure!(
                    counts == ["Purchase 8", "pageview 32"],
                    "{site}: {counts:?}"
                );
                Ok(())
            })
            .await;
        }
    }
}

async fn assert_expected_results(client: &Client) {
    for (sql, expected) in EXPECTED_RESULTS {
        assert_eq!(rows(client, sql).await, expected, "{sql}");
    }
}

#[tokio::test]
async fn statement_runs_on_three_nodes_and_still_works_on_two() {
    let (mut nodes, key) = ring_with_sites().await;
    let first = connect(&nodes[0], &key).await;
    assert_expected_results(&first).await;
    for node in &nodes {
        assert!(
            node.prometheus_value("ringtail_sql_worker_tasks_total")
                .await
                > 0
        );
        assert!(
            node.prometheus_value("ringtail_sql_scanned_rows_total")
                .await
                > 0
        );
    }
    assert_eq!(
        nodes[0].prometheus_value("ringtail_sql_reruns_total").await,
        0
    );

    for node in &nodes {
        assert!(node.cli_as(&key, &["archive", "seal"]).status.success());
    }
    assert!(command(&nodes[0], &["archive", "ls"]).contains("table=events"));
    assert_expected_results(&connect(&nodes[1], &key).await).await;

    nodes.remove(2).kill();
    assert_expected_results(&first).await;
}

#[tokio::test]
async fn node_serves_sites_that_it_does_not_hold() {
    let (mut nodes, key) = ring_with_sites().await;
    nodes.push(nodes[0].start_joining_with(FAST_CHECKPOINTS));
    let is_spread = |ring: &serde_json::Value| {
        let groups = ring["groups"].as_array().unwrap();
        is_converged(ring, 3)
            && groups
                .iter()
                .any(|group| group["voters"].as_array().unwrap().contains(&json!(4)))
    };
    for node in &nodes {
        wait_for_ring(node, &key, "spread over four", is_spread).await;
    }
    wait_for_count(&nodes, &key).await;
    let client = connect(&nodes[3], &key).await;
    assert_expected_results(&client).await;
    for site in (0..SITES).map(site) {
        let counted = format!("SELECT count(*) FROM events WHERE site = '{site}'");
        let before = peer_scans(&nodes).await;
        assert_eq!(rows(&client, &counted).await, ["40"]);
        if peer_scans(&nodes).await > before {
            assert_matches_reports(
                "at another node",
                &nodes[3],
                &key,
                &client,
                &site,
                &ALL_TABLES,
            )
            .await;
            sales::fill_shop(&nodes[3], &key, &site).await;
            return sales::wait_for_sales(&client, &site).await;
        }
    }
    panic!("the fourth node holds every site");
}

#[tokio::test]
#[ignore = "slow: removes a node during a long statement"]
async fn statement_survives_the_removal_of_a_worker_that_is_running_it() {
    let (mut nodes, key) = ring_with_sites().await;
    let client = connect(&nodes[0], &key).await;
    // The rows are slow to compute, so the other nodes deliver theirs before the frozen one.
    let hashes = (884..900).map(|count| format!("md5(repeat(id, {count}))"));
    let sql = format!("SELECT {} FROM events", Vec::from_iter(hashes).join(", "));
    let statement = rows(&client, &sql);
    let removal = async {
        wait_for(async || {
            ensure!(
                nodes[2]
                    .prometheus_value("ringtail_sql_scanned_rows_total")
                    .await
                    != 0
            );
            Ok(())
        })
        .await;
        nodes[2].freeze();
        let path = "/api/v1/ring/nodes/3/remove?force=true";
        // The request fails if the frozen node leads the metadata and no other node has taken over yet.
        wait_for(async || {
            ensure!(
                nodes[0]
                    .send(Method::POST, path, Some(&key), "")
                    .await
                    .0
                    .is_success()
            );
            Ok(())
        })
        .await;
        drop(nodes.pop());
    };
    let (mut hashes, ()) = tokio::join!(statement, removal);
    assert_eq!(hashes.len(), 320);
    hashes.sort();
    hashes.dedup();
    assert_eq!(hashes.len(), 320);
}

#[tokio::test]
async fn statement_that_loses_a_worker_after_its_first_rows_fails_as_retryable() {
    let (mut nodes, key) = ring_with_sites().await;
    let client = connect(&nodes[0], &key).await;
    // Each site yields 40^4 wide rows, which is too much for a worker to finish.
    let sql = "SELECT repeat(a.id || b.id || c.id || d.id, 5) FROM events a, events b, events c, events d \
               WHERE a.site = b.site AND a.site = c.site AND a.site = d.site";
    let mut result = Box::pin(client.simple_query_raw(sql).await.unwrap());
    // The first row is sent only after the node has read ahead as far as it can.
    while !matches!(
        result.try_next().await.unwrap().unwrap(),
        SimpleQueryMessage::Row(_)
    ) {}
    assert!(
        nodes[2]
            .prometheus_value("ringtail_sql_worker_tasks_total")
            .await
            > 0
    );
    nodes.remove(2).kill();
    let rest = result.try_for_each(async |_| Ok(()));
    let rest = tokio::time::timeout(crate::support::ring::TIMEOUT, rest).await;
    let error = error_text(&rest.unwrap().unwrap_err());
    assert!(error.starts_with("57P03"), "{error}");
    // A rerun would have sent the first rows twice.
    assert_eq!(
        nodes[0].prometheus_value("ringtail_sql_reruns_total").await,
        0
    );
    assert_eq!(rows(&client, "SELECT count(*) FROM events").await, ["320"]);
}

async fn peer_scans(nodes: &[TestNode]) -> u64 {
    let mut scans = 0;
    for node in nodes {
        scans += node.prometheus_value("ringtail_sql_peer_scans_total").await;
    }
    scans
}
