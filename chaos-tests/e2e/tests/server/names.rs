//! Tests of how the names of sites, pages and sources are normalized between a beacon and a report.

use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::support::{
    TestNode,
    ring::{BROWSER, wait_for_latest_features},
};

/// Sends page views, each from a different visitor, and returns the response.
async fn send_views(node: &TestNode, site: &str, views: &[(&str, &str)]) -> Value {
    let event = |(number, (url, referrer)): (usize, &(&str, &str))| {
        json!({
            "name": "pageview", "url": url, "referrer": referrer, "visitor": number.to_string(), "user_agent": BROWSER,
        })
    };
    let events: Vec<Value> = views.iter().enumerate().map(event).collect();
    let body = json!({"site": site, "events": events});
    node.admin(Method::POST, "/api/v1/events", body).await
}

async fn table(node: &TestNode, site: &str, dimension: &str, metric: &str) -> Value {
    let query = json!({
        "site_id": site, "date_range": "all", "metrics": [metric], "dimensions": [dimension],
        "order_by": [[dimension, "asc"]],
    });
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    let rows = report["results"].as_array().unwrap().iter();
    rows.map(|row| json!([row["dimensions"][0], row["metrics"][0]]))
        .collect()
}

async fn add_site(node: &TestNode, domain: &str) {
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
        .await;
}

#[tokio::test]
async fn site_is_found_by_its_aliases_and_spellings() {
    let node = TestNode::in_process();
    for domain in ["shop.test", "www.bare.test", "other.test", "münchen.test"] {
        add_site(&node, domain).await;
    }
    let set = node.cli(&[
        "site",
        "set",
        "shop.test",
        "--aliases",
        "Laden.test, лавка.test",
    ]);
    assert!(set.status.success(), "{set:?}");
    let page = [("https://www.shop.test/", "")];
    for (name, site) in [
        ("shop.test", "shop.test"),
        ("www.shop.test", "shop.test"),
        ("WWW.Shop.test", "shop.test"),
        ("laden.test", "shop.test"),
        ("лавка.test", "shop.test"),
        ("bare.test", "www.bare.test"),
        ("xn--mnchen-3ya.test", "münchen.test"),
        ("www.münchen.test", "xn--mnchen-3ya.test"),
    ] {
        let before =
            node.metrics(json!({"site_id": site, "metrics": ["pageviews"], "date_range": "all"}));
        let before = before.await[0].as_u64().unwrap();
        let response = send_views(&node, name, &page).await;
        assert_eq!(response["accepted"], 1, "{name}: {response}");
        let after =
            node.metrics(json!({"site_id": name, "metrics": ["pageviews"], "date_range": "all"}));
        assert_eq!(after.await[0].as_u64(), Some(before + 1), "{name}");
    }
    let one_host = json!([["shop.test", 5]]);
    assert_eq!(
        table(&node, "shop.test", "event:hostname", "pageviews").await,
        one_host
    );

    let listed = String::from_utf8(node.cli(&["site", "list"]).stdout).unwrap();
    assert!(listed.contains("laden.test,xn--80aaf6ac.test"), "{listed}");
    let token = node.token();
    let body = json!({"aliases": ["shop.test"]}).to_string();
    let taken = node.send(
        Method::PATCH,
        "/api/v1/sites/other.test",
        Some(&token),
        body,
    );
    let (status, response) = taken.await;
    assert_eq!(
        (status, &response["kind"]),
        (StatusCode::CONFLICT, &json!("conflict")),
        "{response}"
    );
    // The `www.` variant of a name already reaches its site, so it is taken too.
    wait_for_latest_features(&node).await;
    let added = node.cli(&["site", "add", "www.shop.test"]);
    let error = String::from_utf8_lossy(&added.stderr);
    assert_wording("taken_site_name", &error);
}

#[tokio::test]
async fn deleting_the_www_variant_does_not_delete_the_site() {
    let node = TestNode::in_process();
    add_site(&node, "shop.test").await;
    let token = node.token();
    let path = "/api/v1/sites/www.shop.test";
    let (status, response) = node.send(Method::DELETE, path, Some(&token), "").await;
    assert_eq!(status, StatusCode::NOT_FOUND, "{response}");
    let site = node.admin(Method::GET, path, json!({})).await;
    assert_eq!(site["domain"], "shop.test");
}

#[tokio::test]
async fn all_spellings_of_a_page_share_one_row_and_match_its_goal() {
    let node = TestNode::in_process();
    add_site(&node, "shop.test").await;
    for (name, page) in [("read", "/über-uns"), ("escaped", "/%C3%9Cbersicht/*")] {
        let goal = json!({"name": name, "page": page});
        node.admin(Method::POST, "/api/v1/sites/shop.test/goals", goal)
            .await;
    }
    let pages = [
        "/über-uns",
        "/%C3%BCber-uns",
        "/%c3%bcber-uns?utm_source=x",
        "/Übersicht/%E8%A8%98",
        "/%7Ejoe",
        "/~joe",
        "/a%2Fb",
        "/caf%E9",
    ];
    let urls = pages.map(|page| format!("https://shop.test{page}"));
    let sent = urls.each_ref().map(|url| (url.as_str(), ""));
    let response = send_views(&node, "shop.test", &sent).await;
    assert_eq!(response["accepted"], 8, "{response}");
    let expected = json!([
        ["/a%2Fb", 1],
        ["/caf%E9", 1],
        ["/~joe", 2],
        ["/Übersicht/記", 1],
        ["/über-uns", 3]
    ]);
    assert_eq!(
        table(&node, "shop.test", "event:page", "pageviews").await,
        expected
    );
    let met = json!([["escaped", 1], ["read", 3]]);
    assert_eq!(table(&node, "shop.test", "event:goal", "events").await, met);
}

#[tokio::test]
async fn visit_source_comes_from_parameters_or_referrer() {
    let node = TestNode::in_process();
    add_site(&node, "shop.test").await;
    let response = send_views(
        &node,
        "shop.test",
        &[
            ("https://shop.test/?ref=producthunt", ""),
            ("https://shop.test/?source=newsletter", ""),
            ("https://shop.test/?mtm_source=Spring&mtm_medium=email", ""),
            ("https://shop.test/", "https://ya.ru/"),
            ("https://shop.test/", "https://copilot.cloud.microsoft/"),
            ("https://shop.test/", "https://blog.shop.test/"),
            ("https://shop.test/", "https://www.shop.test/"),
            ("https://shop.test/", "https://semalt.com/crawler"),
        ],
    )
    .await;
    assert_eq!(
        response["dropped_by_reason"],
        json!({"spam_referrer": 1}),
        "{response}"
    );
    let expected = json!([
        ["Copilot", 1],
        ["Direct / None", 1],
        ["Spring", 1],
        ["Yandex", 1],
        ["blog.shop.test", 1],
        ["newsletter", 1],
        ["producthunt", 1]
    ]);
    assert_eq!(
        table(&node, "shop.test", "visit:source", "visitors").await,
        expected
    );
}

#[tokio::test]
async fn status_shows_the_publication_dates_of_the_lists() {
    let node = TestNode::in_process();
    let status = node.admin(Method::GET, "/api/v1/status", json!({})).await;
    let lists = status["lists"].as_array().unwrap();
    assert_eq!(lists.len(), 5, "{lists:?}");
    let shown = String::from_utf8(node.cli(&["status"]).stdout).unwrap();
    for list in lists {
        let (name, published) = (
            list["list"].as_str().unwrap(),
            list["published"].as_str().unwrap(),
        );
        let is_shown = |line: &str| line.starts_with(name) && line.contains(published);
        assert!(shown.lines().any(is_shown), "{list} is missing in {shown}");
    }
}
