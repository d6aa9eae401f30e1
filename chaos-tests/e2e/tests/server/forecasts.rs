//! Forecasts, alerts and mailed reports of real nodes, with real receivers.

mod alerts;
mod backtest;
mod bands;
mod mail;
mod receivers;
mod shop;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::support::{
    TestNode,
    ring::{LOOK, PATIENCE},
};

const ALERTS: &str = "/api/v1/sites/shop.test/alerts";
const REPORTS: &str = "/api/v1/sites/shop.test/reports";
/// A node that looks each second, and may post to this machine.
const EAGER: [(&str, &str); 2] = [
    ("RINGTAIL_ALERT_CHECK_SECONDS", "1"),
    ("RINGTAIL_WEBHOOK_NETWORKS", "[127.0.0.1/32]"),
];

fn start(environment: &[(&str, &str)]) -> TestNode {
    TestNode::start_with(tempfile::tempdir().unwrap(), &[], environment)
}

/// A document with some fields set.
fn with(mut document: Value, fields: Value) -> Value {
    let fields = fields.as_object().unwrap().clone();
    document.as_object_mut().unwrap().extend(fields);
    document
}

async fn forecast(node: &TestNode, request: Value) -> Value {
    let request = with(
        json!({"site_id": shop::SITE, "metric": "visitors"}),
        request,
    );
    node.admin(Method::POST, "/api/v1/forecast", request).await
}

/// Waits until the alert or report of this name is as described.
async fn until(
    node: &TestNode,
    token: &str,
    path: &str,
    name: &str,
    is_so: impl Fn(&Value) -> bool,
) -> Value {
    let begin = Instant::now();
    loop {
        let (_, all) = node.send(Method::GET, path, Some(token), "").await;
        let records = all[path.rsplit('/').next().unwrap()].as_array();
        let mut records = records.into_iter().flatten();
        if let Some(found) = records.find(|record| record["name"] == name && is_so(record)) {
            return found.clone();
        }
        assert!(begin.elapsed() < PATIENCE, "{name}: {all:#}");
        sleep(LOOK).await;
    }
}

/// The first delivery of the newest notice.
fn delivery(record: &Value) -> &Value {
    &record["notices"][0]["deliveries"][0]
}

fn has_sent(record: &Value) -> bool {
    delivery(record)["state"] == "sent"
}

/// What a command prints that succeeds.
fn cli(node: &TestNode, words: &[&str]) -> String {
    let output = node.cli(&[words, &["--site", shop::SITE]].concat());
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}
