//! Tests of the service around analyses: routes, permissions, CSV, commands and limits.

mod access;
mod bad_input;
mod output;
mod rules;
mod saved;

use jiff::{Timestamp, ToSpan as _};
use reqwest::{Method, RequestBuilder};
use ringtail_api_model::AnalysisKind;
use serde_json::{Value, json};

use crate::support::{
    Host, TestNode, http_client,
    ring::{BROWSER, wait_for_latest_features, wait_until},
    with_fields,
};

const SITE: &str = "shop.test";
const SITE_PATH: &str = "/api/v1/sites/shop.test";
/// A source that is a formula, markup and a change of text direction.
const HOSTILE: &str = "=1+1,\"<b>\u{202e}";

/// Returns the period from yesterday to today.
fn period() -> [String; 2] {
    [24, 0].map(|hours| {
        (Timestamp::now() - hours.hours())
            .strftime("%F")
            .to_string()
    })
}

fn page(path: &str) -> Value {
    json!(["is", "event:page", [path]])
}

fn checkout() -> Value {
    json!([page("/"), page("/cart"), ["is", "event:name", ["purchase"]]])
}

/// Returns a valid request for the analysis with this name.
pub(crate) fn example(name: &str, site: &str) -> Value {
    let options = match AnalysisKind::from_name(name).unwrap() {
        AnalysisKind::Funnel => json!({"steps": checkout()}),
        AnalysisKind::Segments => {
            json!({"segments": [[], ["is", "visit:source", ["Google"]]], "metrics": ["visitors"]})
        }
        AnalysisKind::Experiment => json!({"property": "variant"}),
        _ => json!({}),
    };
    with_fields(json!({"site_id": site, "date_range": period()}), options)
}

/// Builds the example request with further fields.
fn request(node: &TestNode, key: &str, name: &str, fields: Value) -> RequestBuilder {
    let client = http_client();
    let request = client.post(format!("{}/api/v2/{name}", node.http));
    request
        .bearer_auth(key.trim())
        .json(&with_fields(example(name, SITE), fields))
}

async fn analyze(node: &TestNode, name: &str, fields: Value) -> Value {
    let body = with_fields(example(name, SITE), fields);
    node.admin(Method::POST, &format!("/api/v2/{name}"), body)
        .await
}

async fn assert_rejected(node: &TestNode, path: &str, body: Value, status: u16, expected: &str) {
    let (actual, reply) = node
        .send(Method::POST, path, Some(&node.token()), body.to_string())
        .await;
    assert_eq!(actual, status, "{path}, expecting {expected:?}: {reply}");
    assert!(
        reply["error"].as_str().unwrap().contains(expected),
        "{path}, expecting {expected:?}: {reply}"
    );
}

/// Runs a command for the site, which must succeed, and returns its output.
#[track_caller]
fn cli(node: &TestNode, arguments: &[&str]) -> String {
    let output = node.cli(&[arguments, &["--site", SITE]].concat());
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn column(rows: &Value, field: &str) -> Vec<Value> {
    rows.as_array()
        .unwrap()
        .iter()
        .map(|row| row[field].clone())
        .collect()
}

fn event(visitor: &str, minutes_ago: i64, path: &str, fields: Value) -> Value {
    let time = Timestamp::now() - minutes_ago.minutes();
    let event = json!({"name": "pageview", "url": format!("https://{SITE}{path}"), "visitor": visitor,
        "time": time.to_string(), "user_agent": BROWSER});
    with_fields(event, fields)
}

async fn send(node: &TestNode, events: &[Value]) -> Value {
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": events}),
    )
    .await
}

async fn node_with(host: Host, events: &[Value]) -> TestNode {
    let node = TestNode::start_on(host, &[]);
    wait_for_latest_features(&node).await;
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    for batch in events.chunks(200) {
        let receipt = send(&node, batch).await;
        assert_eq!(receipt["dropped"], json!([]));
    }
    node
}

/// Starts a node with four visitors. Three open the cart, and two of them buy, in different currencies.
async fn shop(host: Host) -> TestNode {
    let arrival = |referrer: &str, variant: &str| json!({"referrer": referrer, "props": {"variant": variant}});
    let order = |id: &str, amount: u32, currency: &str| json!({"name": "purchase", "order_id": id, "revenue": {"amount": amount, "currency": currency}});
    node_with(
        host,
        &[
            event("a", 9, "/", arrival("https://www.google.com/", "control")),
            event("a", 8, "/cart", json!({"user_id": "customer-1"})),
            event("a", 7, "/thanks", order("1001", 20, "EUR")),
            event(
                "b",
                8,
                "/?utm_source=%3D1%2B1%2C%22%3Cb%3E%E2%80%AE",
                arrival("", "new"),
            ),
            event("b", 7, "/cart", json!({})),
            event("b", 6, "/thanks", order("1002", 30, "USD")),
            event("c", 7, "/", arrival("https://www.google.com/", "control")),
            event("c", 6, "/cart", json!({})),
            event("c", 5, "/help", json!({})),
            event("d", 4, "/", arrival("", "new")),
        ],
    )
    .await
}
