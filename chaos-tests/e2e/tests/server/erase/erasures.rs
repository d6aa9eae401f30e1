//! Helpers to start erasures from the CLI and to read their reports.

use std::{process::Output, time::Duration};

use anyhow::ensure;
use reqwest::Method;
use serde_json::Value;

use crate::support::{TestNode, wait_long_for};

pub(crate) async fn erasure(node: &TestNode, token: &str, id: &str) -> Value {
    let path = format!("/api/v1/erasures/{id}");
    let (_, erasure) = node.send(Method::GET, &path, Some(token), "").await;
    erasure
}

/// Waits until an erasure is in one of `states`, and returns its report.
pub(crate) async fn wait_for_state(
    node: &TestNode,
    token: &str,
    id: &str,
    states: &[&str],
) -> Value {
    wait_long_for(async || {
        let erasure = erasure(node, token, id).await;
        let state = erasure["state"].as_str().unwrap_or_default();
        ensure!(
            states.contains(&state),
            "expected one of {states:?}: {erasure:#}"
        );
        Ok(erasure)
    })
    .await
}

/// Lets the minute pass in which a new erasure waits for events that are on their way.
pub(crate) async fn pass_grace_period(node: &TestNode) {
    node.run_job("erasure").await;
    node.advance(Duration::from_secs(70)).await;
}

/// Runs a CLI command that must succeed, and returns its JSON output.
pub(crate) fn cli(node: &TestNode, arguments: &[&str]) -> Value {
    let output = node.cli(&[arguments, &["--json"]].concat());
    assert!(
        output.status.success(),
        "{arguments:?}: {}",
        combined_output(&output)
    );
    serde_json::from_slice(&output.stdout).unwrap()
}

pub(crate) fn assert_command_fails(node: &TestNode, arguments: &[&str], reason: &str) {
    let output = node.cli(arguments);
    let printed = combined_output(&output);
    assert!(!output.status.success(), "{arguments:?}: {printed}");
    assert!(printed.contains(reason), "{arguments:?}: {printed}");
}

fn combined_output(output: &Output) -> String {
    let (out, error) = (&output.stdout, &output.stderr);
    String::from_utf8_lossy(&[out.as_slice(), error.as_slice()].concat()).into_owned()
}
