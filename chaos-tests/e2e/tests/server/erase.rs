//! People who are erased and sites that are deleted, on real nodes, down to the bytes of their files.

mod erasures;
mod events;
mod files;
mod one_node;
mod reports;
mod several_nodes;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::Duration;

use crate::support::{TestNode, ring::until_all_is_used};

const OWN: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];
/// An erasure waits for many rounds of other duties.
const PATIENCE: Duration = Duration::from_secs(240);

/// A node whose ring uses the newest features, and its admin token.
async fn start() -> (TestNode, String) {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], OWN);
    let token = node.token();
    until_all_is_used(&node).await;
    (node, token)
}

async fn add_site(node: &TestNode, domain: &str) -> Value {
    let site = json!({"domain": domain});
    node.admin(Method::POST, "/api/v1/sites", site).await
}
