//! What a site's reports say.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::PATIENCE;
use crate::support::{
    TestNode,
    ring::{LOOK, SITE},
};

pub(crate) fn query(site: &str, dimension: Option<&str>) -> Value {
    json!({
        "site_id": site,
        "metrics": ["visitors", "visits", "pageviews"],
        "date_range": "all",
        "dimensions": dimension.into_iter().collect::<Vec<_>>(),
    })
}

/// All numbers of a site, in total and by page; none while the node has none to give.
pub(crate) async fn numbers(node: &TestNode, token: &str, site: &str) -> Option<(Value, Value)> {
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

pub(crate) async fn until_numbers(node: &TestNode, token: &str) -> (Value, Value) {
    let begin = Instant::now();
    loop {
        if let Some(numbers) = numbers(node, token, SITE).await {
            return numbers;
        }
        assert!(begin.elapsed() < PATIENCE);
        sleep(LOOK).await;
    }
}

/// Waits until two sites count so many page views, and have all numbers alike.
pub(crate) async fn until_alike(node: &TestNode, token: &str, sites: [&str; 2], views: u64) {
    let begin = Instant::now();
    loop {
        let one = numbers(node, token, sites[0]).await;
        let other = numbers(node, token, sites[1]).await;
        let counted = one.as_ref().map(|(total, _)| &total[0]["metrics"][2]);
        if one == other && counted == Some(&json!(views)) {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "{views}: {one:#?} {other:#?}");
        sleep(LOOK).await;
    }
}

pub(crate) async fn until_equal(node: &TestNode, token: &str, expect: &(Value, Value)) {
    let begin = Instant::now();
    loop {
        let found = numbers(node, token, SITE).await;
        if found.as_ref() == Some(expect) {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "{expect:#?} {found:#?}");
        sleep(LOOK).await;
    }
}
