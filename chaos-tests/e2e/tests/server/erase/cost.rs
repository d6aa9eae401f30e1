//! Tests that an erasure counts only the person's visits again.

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;

use super::{
    add_site,
    erasures::{cli, wait_for_state},
    events::{JANE, PageView, send, view},
    files::{assert_clean, wait_until_stored},
    retention::{hashes, import},
    start,
};
use crate::support::{
    TestNode,
    data_search::DataSearch,
    ring::{SITE, wait_for_count},
};

/// Returns the value of a counter, which is absent until it is first incremented.
async fn counter(node: &TestNode, name: &str) -> u64 {
    let (_, metrics) = node.send(Method::GET, "/metrics", None, "").await;
    let mut lines = metrics.as_str().unwrap().lines();
    let value = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.map_or(0, |value| value.parse().unwrap())
}

#[tokio::test]
async fn erasure_counts_only_the_visits_of_the_person_and_equals_a_reprocessing() {
    let (node, token) = start().await;
    add_site(&node, SITE).await;
    import(&node, &Vec::from_iter(5..405));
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

    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    wait_for_state(&node, &token, started["id"].as_str().unwrap(), &["done"]).await;
    wait_for_count(&node, &token, 402).await;
    assert_clean(&jane, &node);
    assert_eq!(
        counter(&node, "ringtail_erasure_full_replays_total").await,
        0
    );
    assert_eq!(counter(&node, "ringtail_reprocess_events_total").await, 4);

    cli(&node, &["reprocess", "--site", SITE]);
    assert_eq!(
        counter(&node, "ringtail_reprocess_events_total").await,
        4 + 402
    );
    let groups = hashes(&node, &token).await;
    let generations = groups
        .iter()
        .flat_map(|sites| sites.as_object().unwrap().values());
    let generations: Vec<_> = generations.collect();
    assert!(
        matches!(generations[..], [derived, replayed] if derived == replayed),
        "{groups:?}"
    );
}
