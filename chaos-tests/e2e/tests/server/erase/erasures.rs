//! Erasures as their command line and their reports show them.

use std::process::Output;

use reqwest::Method;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::PATIENCE;
use crate::support::{TestNode, ring::LOOK};

pub(crate) async fn erasure(node: &TestNode, token: &str, id: &str) -> Value {
    let path = format!("/api/v1/erasures/{id}");
    let (_, erasure) = node.send(Method::GET, &path, Some(token), "").await;
    erasure
}

/// Waits until an erasure is so far; its report.
pub(crate) async fn until_state(node: &TestNode, token: &str, id: &str, states: &[&str]) -> Value {
    let begin = Instant::now();
    loop {
        let erasure = erasure(node, token, id).await;
        let state = erasure["state"].as_str().unwrap_or_default();
        if states.contains(&state) {
            return erasure;
        }
        assert!(begin.elapsed() < PATIENCE, "not {states:?}: {erasure:#}");
        sleep(LOOK).await;
    }
}

/// Runs the command line; it has to succeed and to print JSON.
pub(crate) fn cli(node: &TestNode, arguments: &[&str]) -> Value {
    let output = node.cli(&[arguments, &["--json"]].concat());
    assert!(output.status.success(), "{arguments:?}: {}", said(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

pub(crate) fn refused(node: &TestNode, arguments: &[&str], why: &str) {
    let output = node.cli(arguments);
    let said = said(&output);
    assert!(!output.status.success(), "{arguments:?}: {said}");
    assert!(said.contains(why), "{arguments:?}: {said}");
}

fn said(output: &Output) -> String {
    let (out, error) = (&output.stdout, &output.stderr);
    String::from_utf8_lossy(&[out.as_slice(), error.as_slice()].concat()).into_owned()
}
