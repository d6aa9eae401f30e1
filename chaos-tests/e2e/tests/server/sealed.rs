//! Sealed history on real nodes.

use std::{fs, time::Duration};

use anyhow::ensure;
use reqwest::Method;
use ringtail_testkit::{
    s3::{BUCKET, S3Server},
    wire::{FaultProxy, LinkBehavior},
};
use serde_json::json;
use tempfile::tempdir;

use crate::{
    archive::{bucket_at, bucket_environment},
    backup::{restore, url},
    ring_damage::node_with_site,
    support::{
        TestNode,
        data_search::DataSearch,
        ring::{
            SITE, is_converged, reprocess, restart_all, ring_of_three_with, send, wait_for_ring,
        },
        sealed_shop::{
            EVENTS, PRIVATE_PAGE, Shop, assert_reports, history, import_history, sealed_files,
            sealed_node, view,
        },
        wait_for,
    },
};

pub(crate) const fn sealing_after(days: &str) -> [(&str, &str); 4] {
    [
        ("RINGTAIL_ARCHIVE", "own"),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
        ("RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX", "1"),
        ("RINGTAIL_HISTORY_SEAL_DAYS", days),
    ]
}

#[tokio::test]
async fn a_ring_seals_its_existing_history_and_erases_from_it() {
    let (nodes, token) = ring_of_three_with(&sealing_after("0")).await;
    let token = &token;
    let unsealed = import_history(Shop {
        node: &nodes[0],
        token,
    })
    .await;
    assert!(sealed_files(&nodes[0].path("archive")).is_empty());
    let nodes = restart_all(nodes, &sealing_after("35"), |_, _| {}).await;
    let search = DataSearch::new(&[PRIVATE_PAGE], &[]);
    for node in &nodes {
        Shop { node, token }.wait_until_adopted().await;
        assert_reports(node, token, &unsealed).await;
        assert!(!search.find(&node.path("archive/v1/sealed")).is_empty());
    }

    let shop = Shop {
        node: &nodes[1],
        token,
    };
    let late = [&history()[..100], &[view("02-10T10:05", "late", "/late")]].concat();
    shop.import(&late);
    shop.reports_with(EVENTS + 1).await;
    shop.request_erasure().await;
    shop.wait_for_erasure().await;
    let erased = shop.reports_with(EVENTS).await;
    for node in &nodes {
        assert_eq!(search.find(node.data.path()), []);
        assert_reports(node, token, &erased).await;
    }
    shop.run(&["verify"]);

    // A replay of the archive is independent of the sealed files.
    reprocess(shop.node, token, SITE).await;
    assert_reports(&nodes[1], token, &erased).await;
}

#[tokio::test]
async fn a_backup_has_the_sealed_files_and_a_higher_age_unseals_them() {
    let ((node, token, reports), backups) =
        (sealed_node(&sealing_after("35")).await, tempdir().unwrap());
    let shop = Shop {
        node: &node,
        token: &token,
    };
    shop.run(&["archive", "verify"]);
    assert!(!shop.run(&["archive", "ls", "--paths"]).contains("sealed"));
    shop.run(&["backup", "--to", &url(backups.path())]);
    drop(node);

    let node = TestNode::start_with(
        restore(&url(backups.path()), &[]).0,
        &[],
        &sealing_after("0"),
    );
    let token = &node.token();
    assert_reports(&node, token, &reports).await;
    assert!(sealed_files(&node.path("archive")).len() >= 2);
    let node = TestNode::start_with(node.kill(), &[], &sealing_after("36500"));
    Shop { node: &node, token }
        .wait_until_no_file_is_listed()
        .await;
    let data = node.kill();
    fs::remove_dir_all(data.path().join("archive/v1/sealed")).unwrap();
    assert_reports(
        &TestNode::start_with(data, &[], &sealing_after("0")),
        token,
        &reports,
    )
    .await;
}

#[tokio::test]
async fn new_replicas_get_the_files_and_repair_a_damaged_one() {
    let environment = sealing_after("35");
    // Files that are sealed during the import become outdated, and a new leader would replace them.
    let (first, token) = node_with_site(&sealing_after("0")).await;
    let reports = import_history(Shop {
        node: &first,
        token: &token,
    })
    .await;
    let first = TestNode::start_with(first.terminate().await, &[], &environment);
    let shop = Shop {
        node: &first,
        token: &token,
    };
    shop.wait_until_sealed().await;
    let others = [0, 1].map(|_| first.start_joining_with(&environment));
    wait_for_ring(&first, &token, "converged", |ring| is_converged(ring, 3)).await;

    let has_copies = async || {
        let mut copies = Vec::new();
        for path in shop.listed_files().await?.keys() {
            let [file, copy] = [&first, &others[0]].map(|node| node.path("archive").join(path));
            ensure!(fs::read(file)? == fs::read(&copy)?, "{copy:?} differs");
            copies.push(copy);
        }
        ensure!(copies.len() >= 2, "{copies:?}");
        Ok(copies)
    };
    for copy in wait_for(&has_copies).await {
        fs::write(copy, "damaged").unwrap();
    }
    for node in &others {
        assert_reports(node, &token, &reports).await;
    }
    // The reports need not read every file.
    others[0].cli_as(&token, &["archive", "verify"]);
    wait_for(&has_copies).await;
}

#[tokio::test]
async fn rows_of_lost_files_are_rebuilt_from_the_events() {
    let (node, token, reports) = sealed_node(&sealing_after("35")).await;
    let data = node.terminate().await;
    fs::remove_dir_all(data.path().join("archive/v1/sealed")).unwrap();
    let node = TestNode::start_with(data, &[], &sealing_after("0"));
    let shop = Shop {
        node: &node,
        token: &token,
    };
    assert_sealed_data_is_unavailable(shop).await;
    wait_for(async || {
        node.cli(&["archive", "repair", "--accept-loss"]);
        ensure!(shop.listed_files().await?.is_empty());
        Ok(())
    })
    .await;
    assert_reports(&node, &token, &reports).await;
    shop.run(&["reprocess", "--site", SITE]);
}

async fn assert_sealed_data_is_unavailable(shop: Shop<'_>) {
    let error = shop.reports().await.unwrap_err().to_string();
    assert!(
        error.starts_with("503") && error.contains("older data is in a sealed file"),
        "{error}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_bucket_only_old_reports_fail() {
    let server = S3Server::start().await;
    let proxy = FaultProxy::start(server.port).await;
    let bucket = bucket_at(proxy.port);
    let environment = [sealing_after("35"), bucket_environment(&bucket)].concat();
    let (node, token, reports) = sealed_node(&environment).await;
    let data = node.terminate().await;
    proxy.always(LinkBehavior::Refused);
    let node = TestNode::start_with(data, &[], &environment);
    let shop = Shop {
        node: &node,
        token: &token,
    };
    assert_sealed_data_is_unavailable(shop).await;
    send(&node, &token, 1).await;
    let recent = json!({"site_id": SITE, "date_range": "24h", "metrics": ["events"], "filters": [["is_not", "event:page", ["/none"]]]});
    assert_eq!(node.metrics(recent.clone()).await, json!([2]));
    proxy.always(LinkBehavior::Healthy);
    assert_reports(&node, &token, &reports).await;

    // An event for a sealed hour waits in the log until the bucket is back.
    let data = node.terminate().await;
    proxy.always(LinkBehavior::Refused);
    let node = TestNode::start_with(data, &[], &environment);
    let shop = Shop {
        node: &node,
        token: &token,
    };
    let (late, path) = (
        view("02-10T10:05", "late", "/late"),
        format!("/api/v1/imports/events?site={SITE}&last=true&name=late.jsonl"),
    );
    // The receipt needs the site's state, so the upload may fail although its event is stored.
    drop(shop.request(Method::POST, &path, late).await);
    send(&node, &token, 2).await;
    let deferred = shop
        .request(Method::POST, "/api/v2/query", recent)
        .await
        .unwrap_err();
    assert!(deferred.to_string().starts_with("503"), "{deferred}");
    proxy.always(LinkBehavior::Healthy);
    shop.reports_with(EVENTS + 1).await;
    assert_eq!(
        node.metrics(json!({"site_id": SITE, "date_range": "24h", "metrics": ["events"]}))
            .await,
        json!([3])
    );

    let archive = server.directory.path().join(BUCKET).join("ring");
    let counts = || {
        [
            sealed_files(&archive).len(),
            fs::read_dir(node.path("sealed-cache")).unwrap().count(),
        ]
    };
    assert!(!counts().contains(&0));
    node.admin(Method::DELETE, &format!("/api/v1/sites/{SITE}"), json!({}))
        .await;
    shop.wait_for_erasure().await;
    assert_eq!(counts(), [0, 0]);
}

#[tokio::test]
async fn retention_replaces_the_sealed_files_and_keeps_the_totals() {
    let node = TestNode::in_process_with(&sealing_after("35"));
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let shop = Shop {
        node: &node,
        token: &node.token(),
    };
    import_history(shop).await;
    let first_sizes = wait_for(async || {
        let files = shop.listed_files().await?;
        ensure!(files.len() >= 2);
        Ok(Vec::from_iter(files.into_values()))
    })
    .await;
    node.admin(
        Method::PATCH,
        &format!("/api/v1/sites/{SITE}"),
        json!({"archive_days": 90}),
    )
    .await;
    wait_for(async || {
        node.advance(Duration::from_hours(24)).await;
        let files = shop.listed_files().await?;
        ensure!(
            !files.values().any(|it| first_sizes.contains(it)),
            "{files:?}"
        );
        Ok(())
    })
    .await;
    let total =
        json!({"site_id": SITE, "date_range": ["2024-02-01", "2024-03-31"], "metrics": ["events"]});
    assert_eq!(node.metrics(total).await, json!([EVENTS]));
}
