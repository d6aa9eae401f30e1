//! Helpers that query and compare a site's reports.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::TIMEOUT;
use crate::support::{
    TestNode,
    ring::{POLL_INTERVAL, SITE},
};

pub(crate) fn query(site: &str, dimension: Option<&str>) -> Value {
    json!({
        "site_id": site,
        "metrics": ["visitors", "visits", "pageviews"],
        "date_range": "all",
        "dimensions": dimension.into_iter().collect::<Vec<_>>(),
    })
}

/// Returns a site's metrics in total and by page, or `None` if the query fails.
pub(crate) async fn site_metrics(
    node: &TestNode,
    token: &str,
    site: &str,
) -> Option<(Value, Value)> {
    let mut reports = Vec::new();
    for dimension in [None, Some("event:page")] {
        let query = query(site, dimension).to_string();
        let path = "/api/v2/query";
        let (status, report) = node.send(Method::POST, path, Some(token), query).await;
        if status != StatusCode::OK {
            return None;
        }
        reports.push(report["results"].clone());
    }
    let by_page = reports.pop()?;
    Some((reports.pop()?, by_page))
}

pub(crate) async fn wait_for_metrics(node: &TestNode, token: &str) -> (Value, Value) {
    let started_at = Instant::now();
    loop {
        if let Some(numbers) = site_metrics(node, token, SITE).await {
            return numbers;
        }
        assert!(started_at.elapsed() < TIMEOUT);
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits until both sites have `views` page views and identical metrics.
pub(crate) async fn wait_until_sites_match(
    node: &TestNode,
    token: &str,
    sites: [&str; 2],
    views: u64,
) {
    let started_at = Instant::now();
    loop {
        let one = site_metrics(node, token, sites[0]).await;
        let other = site_metrics(node, token, sites[1]).await;
        let counted = one.as_ref().map(|(total, _)| &total[0]["metrics"][2]);
        if one == other && counted == Some(&json!(views)) {
            return;
        }
        assert!(
            started_at.elapsed() < TIMEOUT,
            "{views}: {one:#?} {other:#?}"
        );
        sleep(POLL_INTERVAL).await;
    }
}

pub(crate) async fn wait_for_expected_metrics(
    node: &TestNode,
    token: &str,
    expected: &(Value, Value),
) {
    let started_at = Instant::now();
    loop {
        let found = site_metrics(node, token, SITE).await;
        if found.as_ref() == Some(expected) {
            return;
        }
        assert!(started_at.elapsed() < TIMEOUT, "{expected:#?} {found:#?}");
        sleep(POLL_INTERVAL).await;
    }
}
