//! The recovery of partitions that are younger than the last backup.

use anyhow::ensure;
use reqwest::Method;
use serde_json::json;
use tempfile::tempdir;

use super::{metric, recovered, wait_until_archived};
use crate::{
    backup::url,
    sealed::sealing_after,
    support::{
        TestNode,
        ring::{send_to, wait_for_ring},
        sealed_shop::{EVENTS, Shop, assert_reports, sealed_node},
        wait_long_for,
    },
};

const NEIGHBOURS: u64 = 12;

#[tokio::test(flavor = "multi_thread")]
async fn lost_children_come_from_a_backup_of_their_ancestor_with_their_sealed_history() {
    let environment = [&sealing_after("35")[..], &[("RINGTAIL_PARTITIONS", "1")]].concat();
    let (first, token, reports) = sealed_node(&environment).await;
    let (token, backups) = (&token, tempdir().unwrap());
    let sites = Vec::from_iter((0..NEIGHBOURS).map(|number| format!("shop{number}.test")));
    for site in &sites {
        first
            .admin(Method::POST, "/api/v1/sites", json!({"domain": site}))
            .await;
        send_to(&first, token, site, 0).await;
    }
    let shop = Shop {
        node: &first,
        token,
    };
    shop.run(&["backup", "--to", &url(backups.path())]);
    // Partition 4 is a grandchild of partition 1.
    shop.run(&["partitions", "4"]);
    let second = first.start_joining_with(&environment);
    wait_for_ring(&second, token, "spread over both nodes", |ring| {
        let mut groups = ring["groups"].as_array().unwrap().iter();
        ring["plan"]["done"] == true && groups.any(|group| group["voters"] == json!([2]))
    })
    .await;
    // Each partition has one replica, but the first node may not have deleted those that have moved yet.
    for (survivor, always_lacks_children) in [(first.kill(), false), (second.kill(), true)] {
        let (mut directory, report) = recovered(&[&survivor], &["--backups", &url(backups.path())]);
        // Group 0 holds the metadata, and group 1 is the ancestor.
        let mut children = report["groups"].as_array().unwrap()[2..].iter();
        if always_lacks_children || children.any(|it| it["source"] != "node 1") {
            // Without its archive, the node cannot finish the division.
            let stalled = TestNode::start_with(directory, &[], &[("RINGTAIL_ARCHIVE", "none")]);
            let (status, refusal) = stalled
                .send(Method::POST, "/api/v1/ring/tokens", Some(token), "{}")
                .await;
            assert_eq!(status, 409, "{refusal} after {report}");
            directory = stalled.kill();
        }
        let node = &TestNode::start_with(directory, &[], &environment);
        for site in &sites {
            send_to(node, token, site, 1).await;
            assert_eq!(
                metric(node, token, site, "pageviews").await,
                Some(2),
                "{site}"
            );
        }
        wait_until_divided(Shop { node, token }).await;
        let events = EVENTS + 1 + 2 * NEIGHBOURS;
        wait_until_archived(node, token, events..=events).await;
        assert_reports(node, token, &reports).await;
        wait_long_for(async || {
            Shop { node, token }
                .request(Method::POST, "/api/v1/ring/tokens", json!({}))
                .await
        })
        .await;
    }
}

/// Waits until every partition lists only files in its own folders.
async fn wait_until_divided(shop: Shop<'_>) {
    wait_long_for(async || {
        let archive = shop
            .request(Method::GET, "/api/v1/archive", json!({}))
            .await?;
        for group in archive["groups"].as_array().unwrap() {
            let folder = format!("/group={}/", group["group"]);
            let mut objects = group["objects"].as_array().unwrap().iter();
            ensure!(
                objects.all(|it| it["path"].as_str().unwrap().contains(&folder)),
                "{group}"
            );
        }
        Ok(())
    })
    .await;
}
