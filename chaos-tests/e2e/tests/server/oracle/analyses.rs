//! Compares generated funnels, journeys, cohorts, attributions and A/B tests with SQL over the raw events.

mod cases;
mod expected;
mod history;

use std::{
    collections::{BTreeSet, HashMap},
    fs,
};

use jiff::Timestamp;
use reqwest::Method;
use serde_json::{Value, json};

use super::{HOUR_MS, LOCAL_ARCHIVE, add_site, reprocess, seeded_random, start_ring};
use crate::support::{TestNode, ring::wait_until};
use expected::ExpectedAnalysis;
use history::{SITE, ZONE};

#[tokio::test]
async fn analyses_match_sql_over_the_raw_events() {
    compare(40, 10).await;
}

#[tokio::test]
#[ignore = "slow: compares hundreds of analyses"]
async fn many_analyses_match_sql_over_the_raw_events() {
    let expected = compare(400, 400).await;
    for route in cases::ROUTES {
        assert_mostly_substantial(
            expected
                .iter()
                .filter(|analysis| analysis.case.route == route),
        );
    }
}

/// Generates `count` analyses and returns them. Each of four stages checks the next `stage_count` of them.
async fn compare(count: usize, stage_count: usize) -> Vec<ExpectedAnalysis> {
    let mut random = seeded_random();
    let (mut nodes, token) = start_ring().await;
    let now_ms = Timestamp::now().as_millisecond();
    let events = history::events(now_ms, &mut random);
    load(&nodes[0], &events, now_ms).await;
    wait_for_events(&nodes[0], &token, &events).await;
    let visitors = visitor_numbers(&nodes[0], &events).await;
    let cases = cases::generate(count, now_ms, &mut random);
    let expected = ExpectedAnalysis::recompute(cases, &events, &visitors);
    assert_mostly_substantial(expected.iter());

    let mut stages = expected.chunks(stage_count).cycle();
    let mut check = async |stage: &str, node: &TestNode| {
        wait_for_events(node, &token, &events).await;
        let mut wrong = Vec::new();
        for analysis in stages.next().unwrap() {
            wrong.extend(analysis.check(node, &token).await.err());
        }
        assert!(
            wrong.is_empty(),
            "{stage}: {} analyses differ:\n{}",
            wrong.len(),
            wrong.join("\n")
        );
    };
    check("a node", &nodes[0]).await;
    check("another replica", &nodes[1]).await;
    let data = nodes.remove(2).kill();
    let restarted = TestNode::start_with(data, &[], LOCAL_ARCHIVE);
    check("a node that was killed", &restarted).await;
    reprocess(&nodes[0], &token, SITE).await;
    check("a reprocessed site", &nodes[0]).await;
    expected
}

fn assert_mostly_substantial<'a>(expected: impl Iterator<Item = &'a ExpectedAnalysis>) {
    let (substantial, trivial): (Vec<_>, Vec<_>) =
        expected.partition(|analysis| analysis.is_substantial());
    eprintln!(
        "{} results are substantial, {} are trivial",
        substantial.len(),
        trivial.len()
    );
    assert!(substantial.len() > trivial.len());
}

/// Creates the site, imports the old events and sends the recent ones.
async fn load(node: &TestNode, events: &[Value], now_ms: i64) {
    add_site(node, SITE, ZONE).await;
    node.admin(
        Method::PATCH,
        &format!("/api/v1/sites/{SITE}"),
        json!({"currency": "EUR"}),
    )
    .await;
    let (old, recent) = events
        .iter()
        .partition(|event| event["time"].as_i64() < Some(now_ms - 70 * HOUR_MS));
    for batch in batches(old) {
        let file = tempfile::NamedTempFile::new().unwrap();
        let lines: String = batch.iter().map(|event| format!("{event}\n")).collect();
        fs::write(&file, lines).unwrap();
        let output = node.cli(&[
            "import",
            "events",
            "--site",
            SITE,
            file.path().to_str().unwrap(),
        ]);
        assert!(output.status.success(), "{output:?}");
    }
    for batch in batches(recent) {
        for events in batch.chunks(500) {
            let response = node
                .admin(
                    Method::POST,
                    "/api/v1/events",
                    json!({"site": SITE, "events": events}),
                )
                .await;
            assert_eq!(response["dropped"], json!([]));
        }
    }
}

/// Puts a visitor's simultaneous events into different batches, because one batch would give them distinct times.
fn batches(events: Vec<&Value>) -> Vec<Vec<&Value>> {
    let (mut batches, mut counts) = (Vec::new(), HashMap::new());
    for event in events {
        let index = counts
            .entry(["visitor", "ip", "time"].map(|name| &event[name]))
            .or_insert(0);
        batches.resize(batches.len().max(*index + 1), Vec::new());
        batches[*index].push(event);
        *index += 1;
    }
    batches
}

/// Waits until a node has merged all events.
async fn wait_for_events(node: &TestNode, token: &str, events: &[Value]) {
    let count = events
        .iter()
        .filter(|event| event["name"] != "engagement" && event["name"] != "identify")
        .count();
    let query = json!({"site_id": SITE, "date_range": "all", "metrics": ["events"]});
    wait_until(async || {
        let (_, report) = node
            .send(
                Method::POST,
                "/api/v2/query",
                Some(token),
                query.to_string(),
            )
            .await;
        let meta = &report["meta"];
        meta["pending_late"] == 0
            && meta["is_fresh"] == true
            && report["results"][0]["metrics"][0] == count
    })
    .await;
}

/// Returns the numbers of users' devices. They order visits with equal starts, and are hashes with a key that only the nodes have.
async fn visitor_numbers(node: &TestNode, events: &[Value]) -> Vec<Value> {
    let mut known = BTreeSet::new();
    let mut numbers = Vec::new();
    // An order can link a device to a user too.
    let may_link = |event: &&Value| {
        event["visitor"].is_string()
            && (event["user_id"].is_string() || event["order_id"].is_string())
    };
    for event in events.iter().filter(may_link) {
        let visitor = event["visitor"].as_str().unwrap();
        if known.insert(visitor) {
            // A lookup lists all devices of the user, which differ in their language.
            let filter = json!(["is", "visit:language", [event["language"]]]);
            let days = [HOUR_MS, 0].map(|ago_ms| {
                cases::local_date(event["time"].as_i64().unwrap() - ago_ms).to_string()
            });
            let body = json!({"site_id": SITE, "date_range": days, "filters": [filter], "visitor": visitor, "limit": 1});
            let found = node.admin(Method::POST, "/api/v2/visits", body).await;
            numbers.push(json!({"visitor": visitor, "visitor_number": found["visits"][0]["visitor"].as_str().unwrap()}));
        }
    }
    numbers
}
