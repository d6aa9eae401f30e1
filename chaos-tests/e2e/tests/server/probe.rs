//! Tests of `ringtail probe`.

use std::{
    process::Output,
    thread::{self, JoinHandle},
};

use anyhow::Context as _;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    TestNode, binary_command,
    ring::{SITE, ring_of_three, send_to},
    wait_for,
};

/// Runs a probe through all of `nodes` in the background.
pub(crate) fn start_probe(
    nodes: &[TestNode],
    token: &str,
    arguments: &[&str],
) -> JoinHandle<Output> {
    let mut command = binary_command();
    command.args([
        "probe",
        "--json",
        "--rate",
        "20",
        "--server",
        &nodes[0].http,
    ]);
    command.args(nodes.iter().flat_map(|node| ["--node", &node.http]));
    command.args(arguments).env("RINGTAIL_TOKEN", token.trim());
    thread::spawn(move || command.output().unwrap())
}

fn finish(probe: JoinHandle<Output>, exit_code: i32) -> Value {
    let output = probe.join().unwrap();
    assert_eq!(output.status.code(), Some(exit_code), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

pub(crate) fn assert_nothing_lost(probe: JoinHandle<Output>) -> Value {
    let report = finish(probe, 0);
    assert!(report["acknowledged"].as_u64().unwrap() > 0, "{report}");
    for node in report["nodes"].as_array().unwrap() {
        assert_eq!([&node["lost"], &node["doubled"]], [0, 0], "{report}");
    }
    report
}

async fn probe_site(node: &TestNode) -> Option<String> {
    let list = node.admin(Method::GET, "/api/v1/sites", Value::Null).await;
    let sites = list["sites"].as_array().unwrap().iter();
    let mut domains = sites.map(|site| site["domain"].as_str().unwrap().to_owned());
    domains.find(|domain| domain != SITE)
}

/// Waits until a node counts events of the probe, and returns their site and one of their pages.
async fn wait_for_load(node: &TestNode) -> (String, String) {
    wait_for(async || {
        let site = probe_site(node).await.context("the probe has no site")?;
        let query = json!({
            "site_id": site, "metrics": ["events"], "dimensions": ["event:page"], "date_range": "all",
        });
        let token = node.token();
        let (_, report) = node.send(Method::POST, "/api/v2/query", Some(&token), query.to_string()).await;
        let page = report["results"][0]["dimensions"][0].as_str();
        Ok((site, page.context("no event is counted")?.to_owned()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn probe_passes_while_a_node_is_frozen_and_deletes_its_site() {
    let (nodes, token) = ring_of_three().await;
    let probe = start_probe(&nodes, &token, &["--seconds", "4"]);
    wait_for_load(&nodes[0]).await;
    nodes[2].freeze();
    // This returns once the other two nodes have a leader.
    send_to(&nodes[0], &token, SITE, 1).await;
    nodes[2].thaw();
    let report = assert_nothing_lost(probe);
    assert_eq!(report["nodes"].as_array().unwrap().len(), 3);
    assert_eq!(probe_site(&nodes[0]).await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn probe_fails_if_an_event_is_counted_too_often() {
    let nodes = [TestNode::in_process()];
    let probe = start_probe(&nodes, &nodes[0].token(), &["--seconds", "5"]);
    let (site, page) = wait_for_load(&nodes[0]).await;
    let event =
        json!({"name": "pageview", "url": format!("https://{site}{page}"), "visitor": "copy"});
    let batch = json!({"site": site, "events": [event]});
    nodes[0].admin(Method::POST, "/api/v1/events", batch).await;
    let report = finish(probe, 1);
    assert_eq!(
        [&report["nodes"][0]["lost"], &report["nodes"][0]["doubled"]],
        [0, 1]
    );
}
