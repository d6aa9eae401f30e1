//! Splits of partitions on real nodes.

use std::collections::BTreeMap;

use anyhow::ensure;
use reqwest::Method;
use ringtail_proto::{
    SiteId,
    wire::v1::{SubscribeRequest, subscribe_request::From},
};
use ringtail_ring::SlotTable;
use ringtail_testkit::s3::{BUCKET, S3Server};
use serde_json::{Value, json};
use tempfile::tempdir;
use tokio::time::timeout;

use crate::{
    archive::{bucket_at, bucket_environment},
    backup::{restore, url},
    sealed::sealing_after,
    subscribe::{numbers, read_events, site_request, subscribe, wait_until_archived},
    support::{
        PARTITIONS, TestNode,
        data_search::DataSearch,
        ring::{
            SITE, TIMEOUT, count, reprocess, ring_of_three_with, send, send_to, try_to_send_to,
            wait_for_count, wait_for_preferred_leaders,
        },
        sealed_shop::{EVENTS, PRIVATE_PAGE, Shop, assert_reports, import_history, sealed_node},
        wait_for, wait_long_for,
    },
};

const PATH: &str = "/api/v1/ring/partitions";

/// Returns the partition that [`SITE`] has at first.
fn parent() -> u32 {
    SlotTable::even(PARTITIONS).unwrap().group_of(SiteId(1)).0
}

/// Adds sites until one is in the partition of [`SITE`], and returns its domain.
async fn add_neighbour(node: &TestNode) -> String {
    let (slots, mut id) = (SlotTable::even(PARTITIONS).unwrap(), 1);
    loop {
        id += 1;
        let domain = format!("site{id}.test");
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
        if slots.group_of(SiteId(id)).0 == parent() {
            return domain;
        }
    }
}

async fn isolate(node: &TestNode) {
    node.admin(Method::PATCH, PATH, json!({"site": SITE})).await;
}

/// Returns the stage of the only split, which is `done` at the end.
async fn stage(node: &TestNode) -> String {
    let state = node.admin(Method::GET, PATH, Value::Null).await;
    let without_split = if state["count"] == PARTITIONS {
        "none"
    } else {
        "done"
    };
    state["split"]["stage"]
        .as_str()
        .unwrap_or(without_split)
        .to_owned()
}

async fn wait_for_stage(node: &TestNode, expected: &[&str]) {
    wait_long_for(async || {
        let stage = stage(node).await;
        ensure!(
            expected.contains(&&*stage),
            "the split is at the stage {stage}"
        );
        Ok(())
    })
    .await;
}

/// Waits until the archives of the parent and the child have exactly these numbers of events, in their own folders.
async fn wait_for_archived(shop: Shop<'_>, expected: [u64; 2]) {
    wait_for(async || {
        let (archive, mut rows) = (
            shop.request(Method::GET, "/api/v1/archive", Value::Null)
                .await?,
            BTreeMap::new(),
        );
        for group in archive["groups"].as_array().unwrap() {
            for object in group["objects"].as_array().unwrap() {
                ensure!(
                    object["path"]
                        .as_str()
                        .unwrap()
                        .contains(&format!("/group={}/", group["group"])),
                    "{object}"
                );
                if object["table"] == "events" {
                    *rows.entry(group["group"].as_u64()).or_insert(0) +=
                        object["rows"].as_u64().unwrap();
                }
            }
        }
        ensure!(rows.values().eq(&expected), "{rows:?}");
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn events_reports_and_subscriptions_continue_through_a_split() {
    let (nodes, token) = ring_of_three_with(&sealing_after("0")).await;
    let (token, neighbour) = (&token, &add_neighbour(&nodes[0]).await);
    let of_all = |from| SubscribeRequest {
        site: String::new(),
        ..site_request(from)
    };
    send(&nodes[0], token, 0).await;
    send_to(&nodes[0], token, neighbour, 1).await;
    wait_until_archived(&nodes, token, 2).await;
    let (_, site_cursor) = read_events(&nodes[0], token, site_request(None), 1).await;
    let (_, full_cursor) = read_events(&nodes[0], token, of_all(None), 2).await;
    let mut open = subscribe(&nodes[1], token, of_all(None)).await.unwrap();

    isolate(&nodes[0]).await;
    let (mut sent, mut seen, mut query) = (
        1,
        0,
        json!({"site_id": SITE, "metrics": ["pageviews", "visits"], "date_range": "all"}),
    );
    let load = async {
        while stage(&nodes[0]).await != "done" || sent < 7 {
            let node = &nodes[sent as usize % nodes.len()];
            let (own, other) = tokio::join!(
                try_to_send_to(node, token, SITE, 2 * sent),
                try_to_send_to(node, token, neighbour, 2 * sent + 1)
            );
            assert!(
                own.0.is_success() && other.0.is_success(),
                "{own:?} {other:?}"
            );
            sent += 1;
            let report = wait_for(async || {
                Shop { node, token }
                    .request(Method::POST, "/api/v2/query", query.clone())
                    .await
            })
            .await;
            let views = report["results"][0]["metrics"][0].as_u64().unwrap();
            assert!(
                (seen..=sent).contains(&views),
                "{views} after {seen}, of {sent}"
            );
            (seen, query["session"]) = (views, report["meta"]["session"].clone());
        }
    };
    timeout(3 * TIMEOUT, load).await.unwrap();

    // The child must know the ids from before the split.
    send(&nodes[2], token, 0).await;
    for node in &nodes {
        wait_for_count(node, token, sent).await;
    }
    assert_eq!(nodes[0].metrics(query).await, json!([sent, 7]));
    let sorted = |events: Vec<_>| {
        let mut numbers = numbers(&events);
        numbers.sort_unstable();
        numbers
    };
    for (request, step) in [
        (site_request(Some(From::Cursor(site_cursor))), 2),
        (of_all(Some(From::Cursor(full_cursor))), 1),
    ] {
        let expected = Vec::from_iter((2..2 * sent).step_by(step));
        assert_eq!(
            sorted(
                read_events(&nodes[2], token, request, expected.len())
                    .await
                    .0
            ),
            expected
        );
    }
    let mut streamed = Vec::new();
    let reading = async {
        while streamed.len() < 2 * sent as usize {
            streamed.extend(open.message().await.unwrap().unwrap().events);
        }
    };
    timeout(TIMEOUT, reading).await.unwrap();
    assert_eq!(sorted(streamed), Vec::from_iter(0..2 * sent));
    Shop {
        node: &nodes[0],
        token,
    }
    .run(&["verify"]);
}

#[tokio::test]
async fn a_node_that_missed_a_split_keeps_nothing_of_a_person_who_is_erased_afterwards() {
    let environment = sealing_after("35");
    let (mut nodes, token) = ring_of_three_with(&environment).await;
    // A leader could stop with the only copy of its newest file, so a follower is stopped.
    let ring = wait_for_preferred_leaders(&nodes[0], &token).await;
    let follower = if ring["groups"][parent() as usize]["leader"] == 3 {
        1
    } else {
        2
    };
    let (token, absent) = (&token, nodes.remove(follower));
    let shop = Shop {
        node: &nodes[0],
        token,
    };
    send_to(shop.node, token, &add_neighbour(shop.node).await, 1).await;
    let reports = import_history(shop).await;
    Shop {
        node: &absent,
        token,
    }
    .wait_until_adopted()
    .await;
    let (address, data, search) = (
        absent.peer.clone(),
        absent.terminate().await,
        DataSearch::new(&[PRIVATE_PAGE], &[]),
    );
    assert!(!search.find(data.path()).is_empty());

    isolate(shop.node).await;
    wait_for_stage(shop.node, &["dividing"]).await;
    assert_reports(shop.node, token, &reports).await;
    // The parent's files can replace the child's new ones, even if all copies of those are lost.
    let folder = format!("archive/v1/table=events/group={}", PARTITIONS + 1);
    wait_for(async || {
        ensure!(nodes.iter().all(
            |node| node.path(&folder).exists() && !search.find(&node.path(&folder)).is_empty()
        ));
        Ok(())
    })
    .await;
    for node in &nodes {
        std::fs::remove_dir_all(node.path(&folder)).unwrap();
    }
    wait_for(async || {
        ensure!(
            nodes
                .iter()
                .all(|node| node.cli_as(token, &["archive", "verify"]).status.success())
        );
        Ok(())
    })
    .await;
    // The absent node has not released the sealed files, so the stage lasts.
    assert!(
        !shop
            .node
            .cli(&["archive", "ls", "--paths"])
            .status
            .success()
    );
    shop.request_erasure().await;
    let returned = TestNode::start_with(data, &["--peer", &address], &environment);
    shop.wait_for_erasure().await;
    let erased = shop.reports_with(EVENTS - 1).await;
    for node in [&nodes[0], &nodes[1], &returned] {
        assert_eq!(search.find(node.data.path()), []);
        assert_reports(node, token, &erased).await;
    }
    reprocess(shop.node, token, SITE).await;
    assert_reports(shop.node, token, &erased).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_split_of_a_bucket_survives_a_kill_in_each_stage_and_a_restore() {
    let (server, backups) = (S3Server::start().await, tempdir().unwrap());
    let bucket = bucket_at(server.port);
    let environment = [sealing_after("35"), bucket_environment(&bucket)].concat();
    let (mut node, token, reports) = sealed_node(&environment).await;
    let token = &token;
    send_to(&node, token, &add_neighbour(&node).await, 1).await;
    isolate(&node).await;
    let stages = ["copying", "switching", "dividing", "cleaning", "done"];
    for first in 0..stages.len() {
        wait_for_stage(&node, &stages[first..]).await;
        if stages[first] == "dividing" {
            Shop { node: &node, token }.run(&["backup", "--to", &url(backups.path())]);
        }
        node = TestNode::start_with(node.kill(), &[], &environment);
    }
    assert_reports(&node, token, &reports).await;
    wait_for_archived(Shop { node: &node, token }, [1, EVENTS + 1]).await;
    let (archive, search) = (
        server.directory.path().join(BUCKET).join("ring/v1"),
        DataSearch::new(&[PRIVATE_PAGE], &[]),
    );
    for folder in ["table=events", "sealed"] {
        let has_page = [parent(), PARTITIONS + 1].map(|group| {
            !search
                .find(&archive.join(format!("{folder}/group={group}")))
                .is_empty()
        });
        assert_eq!(has_page, [false, true], "{folder}");
    }

    let node = TestNode::start_with(
        restore(&url(backups.path()), &[]).0,
        &[],
        &sealing_after("35"),
    );
    let shop = Shop {
        node: &node,
        token: &node.token(),
    };
    wait_for_stage(&node, &["done"]).await;
    assert_reports(&node, shop.token, &reports).await;
    wait_for_archived(shop, [1, EVENTS + 1]).await;
    shop.run(&["archive", "verify"]);
}

#[tokio::test]
async fn the_command_splits_without_an_archive_and_rejects_wrong_requests() {
    let environment = [("RINGTAIL_ARCHIVE", "none")];
    let node = TestNode::start_with(tempdir().unwrap(), &[], &environment);
    let token = &node.token();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    send(&node, token, 0).await;
    for (body, expected) in [
        (json!({"count": PARTITIONS - 1}), 400),
        (json!({"count": 257}), 400),
        (json!({}), 400),
        (json!({"count": 8, "site": SITE}), 400),
        (json!({"site": "unknown.test"}), 404),
    ] {
        assert_eq!(
            node.send(Method::PATCH, PATH, Some(token), body.to_string())
                .await
                .0,
            expected,
            "{body}"
        );
    }
    let shop = Shop { node: &node, token };
    assert_eq!(shop.run(&["partitions", "8"]), "partitions: 8\n");
    for _ in 0..2 {
        assert_eq!(
            shop.run(&["partitions", "--isolate", SITE]),
            "partitions: 9\n"
        );
    }
    let node = TestNode::start_with(node.kill(), &[], &environment);
    send(&node, token, 0).await;
    send(&node, token, 1).await;
    assert_eq!(count(&node, token).await, Some(2));
}
