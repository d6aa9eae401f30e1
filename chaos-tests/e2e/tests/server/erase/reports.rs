//! Helpers that query and compare a site's reports.

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{TestNode, ring::SITE, wait_long_for};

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
    wait_long_for(async || {
        let metrics = site_metrics(node, token, SITE).await;
        metrics.ok_or_else(|| anyhow::anyhow!("the query fails"))
    })
    .await
}

/// Waits until both sites have `views` page views and identical metrics.
pub(crate) async fn wait_until_sites_match(
    node: &TestNode,
    token: &str,
    sites: [&str; 2],
    views: u64,
) {
    wait_long_for(async || {
        let one = site_metrics(node, token, sites[0]).await;
        let other = site_metrics(node, token, sites[1]).await;
        let counted = one.as_ref().map(|(total, _)| &total[0]["metrics"][2]);
        ensure!(
            one == other && counted == Some(&json!(views)),
            "{views}: {one:#?} {other:#?}"
        );
        Ok(())
    })
    .await;
}

pub(crate) async fn wait_for_expected_metrics(
    node: &TestNode,
    token: &str,
    expected: &(Value, Value),
) {
    wait_long_for(async || {
        let found = site_metrics(node, token, SITE).await;
        ensure!(found.as_ref() == Some(expected), "{expected:#?} {found:#?}");
        Ok(())
    })
    .await;
}
