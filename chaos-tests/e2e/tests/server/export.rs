//! Tests of exporting the events of a time range as CSV and JSON lines.

use std::{collections::BTreeMap, process::Output};

use jiff::{SignedDuration, Timestamp, tz::TimeZone};
use reqwest::{Method, StatusCode};
use ringtail_proto::wire::v1::SubscribeRequest;
use serde_json::{Value, json};

use crate::{
    subscribe::{read_events, wait_until_archived},
    support::{TestNode, http_client, ring::BROWSER},
};

const SITE: &str = "shop.test";
const EVENTS: &str = "/api/v1/sites/shop.test/events";
/// A zone with a half-hour offset from UTC, where date errors are most likely to show.
const ZONE: &str = "Asia/Kolkata";

async fn node_with_site() -> TestNode {
    let archived_soon = [
        ("RINGTAIL_ARCHIVE", "own"),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ];
    let node = TestNode::in_process_with(&archived_soon);
    let site = json!({"domain": SITE, "timezone": ZONE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    node
}

async fn send(node: &TestNode, name: &str, hours_ago: i64, more: Value) {
    let time = Timestamp::now() - SignedDuration::from_hours(hours_ago);
    let mut event = json!({
        "name": name, "url": "https://shop.test/a", "visitor": "v", "user_agent": BROWSER,
        "time": time.to_string(),
    });
    for (field, value) in more.as_object().unwrap() {
        event[field] = value.clone();
    }
    let events = json!({"site": SITE, "events": [event]});
    node.admin(Method::POST, "/api/v1/events", events).await;
}

/// Returns the stdout of a command that must have succeeded.
fn text(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Parses CSV into rows keyed by column name.
fn rows(table: &str) -> Vec<BTreeMap<String, String>> {
    let mut reader = csv::Reader::from_reader(table.as_bytes());
    reader.deserialize().map(Result::unwrap).collect()
}

#[tokio::test]
async fn events_of_a_day_are_exported_as_csv_from_log_and_archive() {
    let node = node_with_site().await;
    let refund = json!({
        "url": "https://shop.test/a,b", "props": {"why": "=1+1"},
        "revenue": {"amount": "-5.50", "currency": "EUR"},
    });
    send(&node, "pageview", 30, json!({})).await;
    send(&node, "=cmd|' /C calc'!A0", 30, refund).await;
    send(&node, "pageview", 0, json!({})).await;
    let day = Timestamp::now() - SignedDuration::from_hours(30);
    let day = day.to_zoned(TimeZone::get(ZONE).unwrap()).date();
    let range = format!("{day},{day}");
    let export = |more: &[&str]| {
        let export = ["export", "--site", SITE];
        text(node.cli(&[&export[..], more].concat()))
    };
    let check = || {
        let table = export(&["--range", &range]);
        assert!(table.starts_with("time,name,page,"), "{table}");
        let rows = rows(&table);
        assert_eq!(rows.len(), 2, "{table}");
        assert!(rows[0]["time"].starts_with(&format!("{day} ")), "{table}");
        assert_eq!(rows[1]["name"], "'=cmd|' /C calc'!A0");
        assert_eq!(rows[1]["page"], "/a,b");
        assert_eq!(rows[1]["props"], r#"{"why":"=1+1"}"#);
        assert_eq!(
            (&*rows[1]["revenue"], &*rows[1]["currency"]),
            ("-5.5", "EUR")
        );
    };
    check();
    assert_eq!(rows(&export(&[])).len(), 3, "all events");
    assert_eq!(rows(&export(&["--range", "day"])).len(), 1, "today");
    let lines = export(&["--range", &range, "--json"]);
    let lines: Vec<Value> = lines
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(lines.len(), 2, "no cursors: {lines:?}");
    assert_eq!(lines[1]["revenue"]["amount"], "-5.5");
    let token = node.token();
    wait_until_archived(std::slice::from_ref(&node), &token, 3).await;
    check();
    // An export of a range that is not in the archive starts after the archived entries.
    send(
        &node,
        "pageview",
        0,
        json!({"url": "https://shop.test/last"}),
    )
    .await;
    assert_eq!(rows(&export(&["--range", "day"])).len(), 2);
    assert_eq!(
        rows(&export(&["--range", "2020-01-01,2020-12-31"])).len(),
        0
    );
}

#[tokio::test]
async fn orders_and_page_details_are_exported_and_streamed_from_log_and_archive() {
    let node = node_with_site().await;
    text(node.cli(&["site", "set", SITE, "--currency", "EUR"]));
    let mut events = [
        json!({
            "name": "purchase", "order_id": "-A1", "revenue": {"amount": "25", "currency": "USD", "rate": "0.91"},
            "items": [{"id": "m", "name": "Mug, \"big\"", "category": "Kitchen", "variant": "blue", "price": "12.5", "quantity": 2}],
        }),
        json!({"name": "pageview", "user_id": "ann", "title": "=Größen", "search_term": "mug"}),
        json!({"name": "engagement", "user_id": "ann", "engaged_ms": 5, "vitals": {"lcp": 1200, "inp": 80, "cls": 0.05}}),
    ];
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": events}),
    )
    .await;
    events[0]["revenue"]["rate_currency"] = json!("EUR");
    for (event, flag) in [
        (0, "trusted"),
        (0, "anonymous"),
        (1, "lasting_visitor"),
        (1, "follows_user"),
    ] {
        events[event][flag] = json!(true);
    }
    assert_details_are_exported(&node, &events);
    wait_until_archived(std::slice::from_ref(&node), &node.token(), 3).await;
    assert_details_are_exported(&node, &events);

    let request = SubscribeRequest {
        site: SITE.to_owned(),
        ..SubscribeRequest::default()
    };
    let (streamed, _) = read_events(&node, &node.token(), request, 3).await;
    assert_eq!(
        (&*streamed[0].order_id, &*streamed[0].items[0].price),
        ("-A1", "12.5")
    );
    assert_eq!(
        (streamed[0].vitals, streamed[2].vitals.unwrap().cls),
        (None, Some(0.05))
    );
}

fn assert_details_are_exported(node: &TestNode, expected: &[Value]) {
    let lines = text(node.cli(&["export", "--site", SITE, "--json"]));
    let rows = rows(&text(node.cli(&["export", "--site", SITE])));
    assert_eq!((lines.lines().count(), rows.len()), (3, 3));
    for ((line, row), expected) in lines.lines().zip(&rows).zip(expected) {
        let line: Value = serde_json::from_str(line).unwrap();
        for (field, value) in expected.as_object().unwrap() {
            assert_eq!(line[field], *value, "{field} in {line}");
        }
        let time: Timestamp = line["time"].as_str().unwrap().parse().unwrap();
        assert_eq!(row["time_ms"], time.as_millisecond().to_string());
    }
    assert_eq!(rows[0]["items"], expected[0]["items"].to_string());
    for (row, columns, cells) in [
        (
            0,
            "order_id,rate,rate_currency,trusted,anonymous",
            "'-A1,0.91,EUR,true,true",
        ),
        (
            1,
            "title,search_term,lasting_visitor,follows_user,anonymous",
            "'=Größen,mug,true,true,",
        ),
        (2, "lcp,inp,cls,items", "1200,80,0.05,"),
    ] {
        let found = Vec::from_iter(columns.split(',').map(|column| &*rows[row][column]));
        assert_eq!(found.join(","), cells);
    }
}

#[tokio::test]
async fn export_requires_a_read_key_and_a_valid_range() {
    let node = node_with_site().await;
    let token = node.token();
    let key = json!({"site": SITE, "scope": "write"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let write = key["secret"].as_str().unwrap();
    let bad = StatusCode::BAD_REQUEST;
    for (key, path, expected) in [
        (None, EVENTS, StatusCode::UNAUTHORIZED),
        (Some(write), EVENTS, StatusCode::FORBIDDEN),
        (
            Some(&*token),
            "/api/v1/sites/none.test/events",
            StatusCode::NOT_FOUND,
        ),
        (Some(&*token), &format!("{EVENTS}?range=yesterday"), bad),
        (
            Some(&*token),
            &format!("{EVENTS}?range=2026-02-02,2026-02-01"),
            bad,
        ),
        (Some(&*token), &format!("{EVENTS}?from=first"), bad),
    ] {
        let (status, response) = node.send(Method::GET, path, key, "").await;
        assert_eq!(status, expected, "{path}: {response}");
        assert!(response["error"].is_string(), "{response}");
    }
    let rejected = node.cli(&["export", "--site", SITE, "--range", "yesterday"]);
    assert_eq!(rejected.status.code(), Some(4), "{rejected:?}");
    assert!(rejected.stdout.is_empty(), "{rejected:?}");
}

/// The export is larger than the buffers between the node and a client that does not read.
#[tokio::test]
async fn interrupted_export_fails_instead_of_ending_normally() {
    let node = node_with_site().await;
    let props: serde_json::Map<String, Value> = (0..30)
        .map(|number| (format!("property{number}"), json!("x".repeat(2_000))))
        .collect();
    let event = json!({
        "name": "pageview", "url": "https://shop.test/", "visitor": "v", "user_agent": BROWSER,
        "props": props,
    });
    let events = json!({"site": SITE, "events": vec![event; 4]});
    for _ in 0..75 {
        node.admin(Method::POST, "/api/v1/events", events.clone())
            .await;
    }
    let key = json!({"site": SITE, "scope": "read"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let client = http_client();
    let export = async || {
        let request = client.get(format!("{}{EVENTS}", node.http));
        let request = request.bearer_auth(key["secret"].as_str().unwrap());
        let response = request.header("accept", "text/csv").send().await.unwrap();
        assert_eq!(response.status(), StatusCode::OK);
        response
    };
    let complete = export().await.text().await.unwrap();
    assert_eq!(rows(&complete).len(), 300);
    let response = export().await;
    let revoke = format!("/api/v1/keys/{}", key["id"].as_str().unwrap());
    node.admin(Method::DELETE, &revoke, json!({})).await;
    let truncated = response.text().await;
    assert!(truncated.is_err(), "{} bytes", truncated.unwrap().len());
}
