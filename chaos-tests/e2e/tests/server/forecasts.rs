//! Tests of forecasts, alerts and email reports with real nodes and real receivers.

mod alerts;
mod backtest;
mod bands;
mod mail;
pub(crate) mod receivers;
mod shifts;
mod shop;
mod unsubscribe;
mod webhooks;

use anyhow::bail;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{TestNode, wait_for, with_fields};

const ALERTS: &str = "/api/v1/sites/shop.test/alerts";
const REPORTS: &str = "/api/v1/sites/shop.test/reports";
/// Makes a node check alerts every second and allows webhooks to localhost.
pub(crate) const FAST_ALERTS: [(&str, &str); 2] = [
    ("RINGTAIL_ALERT_CHECK_SECONDS", "1"),
    ("RINGTAIL_WEBHOOK_NETWORKS", "[127.0.0.1/32]"),
];

async fn forecast(node: &TestNode, request: Value) -> Value {
    let request = with_fields(
        json!({"site_id": shop::SITE, "metric": "visitors"}),
        request,
    );
    node.admin(Method::POST, "/api/v1/forecast", request).await
}

/// Waits until the alert or report with this name satisfies `predicate`.
async fn wait_for_record(
    node: &TestNode,
    token: &str,
    path: &str,
    name: &str,
    predicate: impl Fn(&Value) -> bool,
) -> Value {
    wait_for(async || {
        let (_, all) = node.send(Method::GET, path, Some(token), "").await;
        let records = all[path.rsplit('/').next().unwrap()].as_array();
        let mut records = records.into_iter().flatten();
        if let Some(found) = records.find(|record| record["name"] == name && predicate(record)) {
            return Ok(found.clone());
        }
        bail!("{name}: {all:#}")
    })
    .await
}

/// Returns the first delivery of the newest notification.
fn delivery(record: &Value) -> &Value {
    &record["notices"][0]["deliveries"][0]
}

fn has_sent(record: &Value) -> bool {
    delivery(record)["state"] == "sent"
}

/// Runs a CLI command that must succeed, and returns its stdout.
fn cli(node: &TestNode, arguments: &[&str]) -> String {
    let output = node.cli(&[arguments, &["--site", shop::SITE]].concat());
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}
