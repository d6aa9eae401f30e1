//! Tests that erasing people and deleting sites removes their data from the files of real nodes.

mod cost;
pub(crate) mod erasures;
mod events;
mod files;
mod many_people;
mod one_node;
mod reports;
pub(crate) mod retention;
mod several_nodes;
mod summaries;

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{Host, TestNode, ring::wait_for_latest_features};

const LOCAL_ARCHIVE: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];

/// Starts a node whose ring uses the newest features, and returns it with its admin token.
async fn start(host: Host) -> (TestNode, String) {
    let node = TestNode::start_on(host, LOCAL_ARCHIVE);
    let token = node.token();
    wait_for_latest_features(&node).await;
    (node, token)
}

async fn add_site(node: &TestNode, domain: &str) -> Value {
    let site = json!({"domain": domain});
    node.admin(Method::POST, "/api/v1/sites", site).await
}
