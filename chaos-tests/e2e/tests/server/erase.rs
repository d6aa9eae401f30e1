//! Tests that erasing people and deleting sites removes their data from the files of real nodes.

mod cost;
mod erasures;
mod events;
mod files;
mod one_node;
mod reports;
mod retention;
mod several_nodes;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::Duration;

use crate::support::{TestNode, ring::wait_for_latest_features};

const LOCAL_ARCHIVE: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];
/// An erasure takes many rounds of other background jobs.
const TIMEOUT: Duration = Duration::from_secs(240);

/// Starts a node whose ring uses the newest features, and returns it with its admin token.
async fn start() -> (TestNode, String) {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], LOCAL_ARCHIVE);
    let token = node.token();
    wait_for_latest_features(&node).await;
    (node, token)
}

async fn add_site(node: &TestNode, domain: &str) -> Value {
    let site = json!({"domain": domain});
    node.admin(Method::POST, "/api/v1/sites", site).await
}
