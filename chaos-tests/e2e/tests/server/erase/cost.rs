//! Tests that an erasure reads and rewrites only the data around the person's visits.

use jiff::{SignedDuration, Timestamp};

use super::{
    LOCAL_ARCHIVE, add_site,
    erasures::{cli, wait_for_state},
    events::{JANE, PageView, send, view},
    files::{assert_clean, wait_until_stored},
    retention::{hashes, import, wait_for_rows},
    start,
};
use crate::backup::{restore, url};
use crate::support::{
    Host, TestNode,
    data_search::DataSearch,
    ring::{SITE, wait_for_count},
};

#[tokio::test]
async fn erasure_touches_only_the_days_of_the_person_and_equals_a_reprocessing() {
    let (node, token) = start(Host::Process).await;
    add_site(&node, SITE).await;
    import(&node, &Vec::from_iter(5..405));
    wait_for_rows(&node, &token, 400).await;
    let ago = |hours, view| PageView {
        time: Some((Timestamp::now() - SignedDuration::from_hours(hours)).to_string()),
        ..view
    };
    let archived = [
        ago(50, view(1, "/only-jane-read-this", "phone", JANE)),
        ago(50, view(2, "/only-jane-read-that", "tablet", JANE)),
        ago(50, view(3, "/shared", "tablet", "john")),
        ago(30, view(4, "/other", "laptop", "")),
    ];
    for view in &archived {
        send(&node, &token, view).await;
    }
    let jane = DataSearch::new(&["/only-jane-read-"], &[]);
    wait_until_stored(&jane, &[&node], &token).await;
    // This event is still in the log when the erasure searches for it.
    send(&node, &token, &view(5, "/only-jane-read-more", "phone", "")).await;
    wait_for_count(&node, &token, 405).await;

    let archived_visits = node
        .prometheus_value("ringtail_archive_visit_rows_total")
        .await;
    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    wait_for_state(&node, &token, started["id"].as_str().unwrap(), &["done"]).await;
    wait_for_count(&node, &token, 402).await;
    assert_clean(&jane, &node);
    assert_eq!(
        node.prometheus_value("ringtail_erasure_full_replays_total")
            .await,
        0
    );
    assert_eq!(
        node.prometheus_value("ringtail_reprocess_events_total")
            .await,
        4
    );
    // Only the hours of Jane's visits are archived again.
    wait_for_rows(&node, &token, 402).await;
    let archived_visits = node
        .prometheus_value("ringtail_archive_visit_rows_total")
        .await
        - archived_visits;
    assert!(archived_visits <= 4, "{archived_visits}");

    cli(&node, &["reprocess", "--site", SITE]);
    assert_eq!(
        node.prometheus_value("ringtail_reprocess_events_total")
            .await,
        4 + 402
    );
    let groups = hashes(&node, &token).await;
    let generations = groups
        .iter()
        .flat_map(|sites| sites.as_object().unwrap().values());
    let generations: Vec<_> = generations.collect();
    assert!(
        matches!(generations[..], [erased, replayed] if erased == replayed),
        "{groups:?}"
    );
}

/// Starts a node whose site has two imported visits and one by Jane.
async fn start_with_janes_visit() -> (TestNode, String) {
    let (node, token) = start(Host::Process).await;
    add_site(&node, SITE).await;
    import(&node, &[5, 6]);
    let janes = view(1, "/only-jane-read-this", "phone", JANE);
    send(&node, &token, &janes).await;
    (node, token)
}

#[tokio::test]
async fn site_that_is_being_reprocessed_is_rebuilt_without_the_person() {
    let (node, token) = start_with_janes_visit().await;
    let jane = DataSearch::new(&["/only-jane-read-this"], &[]);
    wait_until_stored(&jane, &[&node], &token).await;
    cli(&node, &["reprocess", "--site", SITE]);

    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    wait_for_state(&node, &token, started["id"].as_str().unwrap(), &["done"]).await;
    assert_eq!(
        node.prometheus_value("ringtail_erasure_full_replays_total")
            .await,
        1
    );
    assert_clean(&jane, &node);
    wait_for_rows(&node, &token, 2).await;
}

#[tokio::test]
#[ignore = "slow: waits for an erasure before and after a restore"]
async fn restored_ring_confirms_an_erasure_without_repeating_it() {
    let (node, token) = start_with_janes_visit().await;
    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    let id = started["id"].as_str().unwrap();
    wait_for_state(&node, &token, id, &["done"]).await;
    let folder = tempfile::tempdir().unwrap();
    let store = url(folder.path());
    cli(&node, &["backup", "--to", &store]);

    let restored = TestNode::start_with(restore(&store, &[]).0, &[], LOCAL_ARCHIVE);
    let token = restored.token();
    wait_for_state(&restored, &token, id, &["done"]).await;
    assert_eq!(
        restored
            .prometheus_value("ringtail_erasure_full_replays_total")
            .await,
        0
    );
    wait_for_rows(&restored, &token, 2).await;
}
