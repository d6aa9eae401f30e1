//! Placement by the measured load on real nodes.

use anyhow::ensure;
use reqwest::Method;
use ringtail_proto::SiteId;
use ringtail_ring::SlotTable;
use serde_json::{Value, json};
use tempfile::tempdir;

use crate::support::{
    PARTITIONS, TestNode,
    ring::{BROWSER, wait_for_ring},
    wait_long_for,
};

/// Returns the partitions whose only replica is on a node.
fn partitions_on(ring: &Value, node: u64) -> Vec<u32> {
    (1..=PARTITIONS)
        .filter(|group| ring["groups"][*group as usize]["voters"] == json!([node]))
        .collect()
}

#[tokio::test]
async fn two_busy_partitions_do_not_stay_on_one_node() {
    let environment = [("RINGTAIL_REBALANCE_INTERVAL_SECONDS", "2")];
    let first = TestNode::start_with(tempdir().unwrap(), &[], &environment);
    let (_second, token) = (first.start_joining_with(&environment), first.token());
    let is_even = |ring: &Value| ring["plan"]["done"] == true && partitions_on(ring, 2).len() == 2;
    let busy = partitions_on(
        &wait_for_ring(&first, &token, "spread evenly", is_even).await,
        1,
    );
    let (slots, mut sites, mut id) = (SlotTable::even(PARTITIONS).unwrap(), Vec::new(), 0);
    while let Some(group) = busy.get(sites.len()) {
        id += 1;
        let domain = format!("site{id}.test");
        first
            .admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
        sites.extend((slots.group_of(SiteId(id)).0 == *group).then_some(domain));
    }
    wait_long_for(async || {
        for site in &sites {
            let event = json!({"name": "pageview", "url": format!("https://{site}/"), "user_agent": BROWSER});
            let body = json!({"site": site, "events": vec![event; 100]}).to_string();
            let (status, reply) = first.send(Method::POST, "/api/v1/events", Some(&token), body).await;
            ensure!(status.is_success(), "{reply}");
        }
        let ring = first.admin(Method::GET, "/api/v1/ring", Value::Null).await;
        let moved = partitions_on(&ring, 2).iter().filter(|it| busy.contains(it)).count();
        ensure!(moved == 1 && is_even(&ring), "{ring:#}");
        Ok(())
    })
    .await;
}
