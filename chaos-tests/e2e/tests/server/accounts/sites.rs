//! Tests of the overview of all sites, of exclusions, and of the check of a site's setup.

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::{BEHIND_PROXY, Browser, TestNode, column, new_user, operator};
use crate::support::ring::{BROWSER, wait_until};

const SITE: &str = "/api/v1/sites/shop.test";

/// Sends a page view as a browser does.
pub(super) async fn visit(
    node: &TestNode,
    domain: &str,
    url: &str,
    user_agent: &str,
    address: &str,
) {
    let browser = Browser::new(node)
        .with_headers(&[("user-agent", user_agent), ("x-forwarded-for", address)]);
    browser
        .post(
            "/api/event",
            json!({"domain": domain, "name": "pageview", "url": url}),
        )
        .await
        .ok();
}

#[tokio::test]
async fn the_overview_has_the_figures_and_the_tracking_state_of_each_site() {
    let node = TestNode::in_process_with(&[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")]);
    let (owner, operator) = (new_user(&node, "owner@shop.test").await, operator(&node));
    // It is about noon in this zone, so no event below is near midnight.
    let zone = format!(
        "Etc/GMT{:+}",
        Timestamp::now().as_second() / 3_600 % 24 - 12
    );
    for domain in ["active.test", "paused.test", "stopped.test", "waiting.test"] {
        owner
            .post(super::SITES, json!({"domain": domain, "timezone": zone}))
            .await
            .ok();
    }
    operator
        .post(super::SITES, json!({"domain": "foreign.test"}))
        .await
        .ok();
    owner
        .patch("/api/v1/sites/paused.test", json!({"paused": true}))
        .await
        .ok();
    let sale = |visitor: u32, hours_ago: i64, currency: &str| {
        json!({"name": "Purchase", "url": "https://active.test/", "user_agent": BROWSER, "visitor": visitor.to_string(),
            "time": Timestamp::now() - SignedDuration::from_hours(hours_ago), "revenue": {"amount": "10.50", "currency": currency}})
    };
    let active = [
        sale(1, 0, "EUR"),
        sale(2, 0, "USD"),
        sale(3, 25, "EUR"),
        sale(4, 49, "EUR"),
    ];
    let stopped = Vec::from_iter((0..6).map(|visitor| sale(visitor, 49, "EUR")));
    for (site, events) in [("active.test", &active[..]), ("stopped.test", &stopped)] {
        operator
            .post("/api/v1/events", json!({"site": site, "events": events}))
            .await
            .ok();
    }
    let overview = async || owner.get("/api/v1/overview?days=2").await.ok()["sites"].take();
    // Late events appear after the next checkpoint.
    wait_until(async || {
        let sites = overview().await;
        sites[0]["previous"]["visitors"] == 1 && sites[2]["previous"]["visitors"] == 6
    })
    .await;
    let sites = overview().await;
    assert_eq!(
        column(&sites, "tracking"),
        json!(["active", "paused", "stopped", "waiting"])
    );
    let expected = json!({"domain": "active.test", "tracking": "active", "series": [1, 2],
        "current": {"visitors": 3, "sales": {"EUR": 21.0, "USD": 10.5}}, "previous": {"visitors": 1, "sales": {"EUR": 10.5}}});
    assert_eq!(sites[0], expected);
    // A site with orders shows its net sales.
    let events = [("purchase", 30), ("refund", 10)].map(|(name, amount)| json!({"name": name, "order_id": 1, "revenue": {"amount": amount, "currency": "EUR"}}));
    operator
        .post(
            "/api/v1/events",
            json!({"site": "waiting.test", "events": events}),
        )
        .await
        .ok();
    assert_eq!(
        overview().await[3]["current"]["sales"],
        json!({"EUR": 20.0})
    );
    for query in ["days=0", "days=91", "limit=251"] {
        assert_eq!(
            owner.get(&format!("/api/v1/overview?{query}")).await.status,
            400,
            "{query}"
        );
    }
}

#[tokio::test]
async fn excluded_and_misdirected_events_are_explained_by_the_check() {
    let node = TestNode::in_process_with(&[BEHIND_PROXY]);
    let owner = new_user(&node, "owner@shop.test").await;
    owner.add_site("shop.test").await;
    for (name, entry) in [
        ("addresses", "192.0.2.0/33"),
        ("addresses", "office"),
        ("countries", "Germany"),
        ("hosts", "a b"),
    ] {
        assert_eq!(
            owner
                .patch(SITE, json!({format!("excluded_{name}"): [entry]}))
                .await
                .status,
            400,
            "{entry}"
        );
    }
    let settings = json!({"excluded_addresses": [" 192.0.2.0/24", "2001:db8::1"], "excluded_countries": ["us"],
        "excluded_hosts": ["https://Staging.shop.test/"], "check_origin": true});
    owner.patch(SITE, settings).await.ok();
    let check = async || owner.get(&format!("{SITE}/check")).await.ok();
    assert_eq!(check().await, json!({"counted": 0, "ignored": []}));
    let (page, address) = ("https://www.shop.test/", "198.51.100.1");
    for (domain, url, user_agent, address) in [
        ("shop.test", page, BROWSER, "192.0.2.9"),
        ("shop.test", page, BROWSER, "2001:db8::1"),
        ("shop.test", page, BROWSER, "8.8.8.8"),
        (
            "shop.test",
            "https://a.staging.shop.test/",
            BROWSER,
            address,
        ),
        ("shop.test", "https://copy.test/", BROWSER, address),
        (
            "shop.test",
            page,
            "Mozilla/5.0 HeadlessChrome/140.0",
            address,
        ),
        ("shpo.test", page, BROWSER, address),
        ("shop.test", page, BROWSER, address),
    ] {
        visit(&node, domain, url, user_agent, address).await;
    }
    wait_until(async || check().await["counted"] == 1).await;
    let mut ignored = check().await["ignored"].as_array().unwrap().clone();
    ignored.sort_by_key(|entry| entry["reason"].to_string());
    let ignored: Value = ignored
        .iter()
        .map(|entry| json!([entry["reason"], entry["events"], entry["detail"]]))
        .collect();
    let expected = json!([
        ["bot", 1, null],
        ["excluded_address", 2, null],
        ["excluded_country", 1, null],
        ["excluded_host", 1, null],
        ["origin", 1, "copy.test"],
        ["unknown_site", 1, "shpo.test"]
    ]);
    assert_eq!(ignored, expected);
}

#[tokio::test]
async fn an_analysis_of_a_generation_that_does_not_exist_is_not_found() {
    let node = TestNode::in_process();
    let owner = new_user(&node, "jo@shop.test").await;
    owner.add_site("shop.test").await;
    let analysis = json!({"site_id": "shop.test", "date_range": "day", "generation": 1});
    assert_eq!(owner.post("/api/v2/journeys", analysis).await.status, 404);
}
