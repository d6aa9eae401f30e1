//! Tests that guests see only what is published, and no single person.

use reqwest::Method;
use serde_json::{Value, json};

use super::{Browser, Reply, SITES, TestNode, column, operator, send_events};
use crate::{
    analyses::example,
    support::{ring::wait_for_latest_features, wait_for, wait_long_for, with_fields},
};

const SITE: &str = "/api/v1/sites/shop.test";

/// Adds twelve visitors of `/`. Seven come from `ad` and order, and one of the other five also views `/rare` and orders.
async fn fill(node: &TestNode) -> Browser {
    let admin = operator(node);
    admin.post(SITES, json!({"domain": "shop.test"})).await.ok();
    let view = |visitor: u32| {
        let source = if visitor < 7 { "ad" } else { "letter" };
        json!({"visitor": format!("v{visitor}"), "url": format!("https://shop.test/?utm_source={source}")})
    };
    let order = |visitor: u32| {
        json!({"name": "purchase", "visitor": format!("v{visitor}"), "order_id": format!("v{visitor}"),
            "revenue": {"amount": 10, "currency": "EUR"}, "props": {"customer": format!("K-{visitor}")}})
    };
    send_events(node, "shop.test", (0..12).map(view)).await;
    let rare = json!({"visitor": "v7", "url": "https://shop.test/rare"});
    assert_eq!(
        send_events(node, "shop.test", (0..8).map(order).chain([rare])).await,
        9
    );
    admin
}

async fn query(guest: &Browser, fields: Value) -> Reply {
    let plain = json!({"site_id": "shop.test", "date_range": "24h", "metrics": ["pageviews"]});
    guest
        .post("/api/v2/query", with_fields(plain, fields))
        .await
}

async fn numbers(guest: &Browser, fields: Value) -> Value {
    column(&query(guest, fields).await.ok()["results"], "metrics")
}

#[tokio::test]
async fn a_new_link_and_a_public_dashboard_show_no_small_group() {
    let node = TestNode::in_process();
    let admin = fill(&node).await;
    admin.patch(SITE, json!({"public": true})).await.ok();
    let rare = json!(["is", "event:page", ["/rare"]]);
    for guest in [
        admin.add_link(&node, json!({"name": "All"})).await,
        Browser::with_key(&node, "public:shop.test"),
    ] {
        for (fields, expected) in [
            (
                json!({"metrics": ["pageviews", "orders"]}),
                json!([[13, 8]]),
            ),
            (json!({"dimensions": ["event:page"]}), json!([[12]])),
            (
                json!({"dimensions": ["event:page"], "order_by": [["pageviews", "asc"]], "pagination": {"limit": 1}}),
                json!([[12]]),
            ),
            (
                json!({"dimensions": ["visit:utm_source"], "metrics": ["visitors", "orders"]}),
                json!([[7, 7], [5, null]]),
            ),
            (
                json!({"dimensions": ["visit:utm_source"], "metrics": ["orders"]}),
                json!([[7]]),
            ),
            (json!({"filters": [rare]}), json!([[null]])),
            (
                json!({"filters": [["is", "event:page", ["/never"]]]}),
                json!([[null]]),
            ),
            (
                json!({"filters": [rare], "dimensions": ["time:minute"]}),
                json!([]),
            ),
        ] {
            assert_eq!(numbers(&guest, fields.clone()).await, expected, "{fields}");
        }
        assert_eq!(
            numbers(&guest, json!({"date_range": "realtime"})).await,
            json!([[13]])
        );
        for fields in [
            json!({"dimensions": ["event:props:customer"]}),
            json!({"dimensions": ["event:revenue"]}),
            json!({"filters": [["is", "event:search_term", ["pills"]]]}),
            json!({"filters": [["has_done", rare]]}),
            json!({"filters": [["not", rare]]}),
            json!({"filters": [["is", "event:page", ["/", "/rare"]]]}),
            json!({"filters": [["contains", "event:page", ["r"]]]}),
            json!({"filters": [["is", "segment", [1]]]}),
            json!({"date_range": ["2026-01-01T10:00:00Z", "2026-01-01T10:01:00Z"]}),
        ] {
            query(&guest, fields).await.assert_error(403, "not_shared");
        }
        for name in [
            "funnel",
            "funnel/suggestion",
            "journeys",
            "attribution",
            "changes",
            "segments",
            "experiment",
        ] {
            guest
                .post(&format!("/api/v2/{name}"), example(name, "shop.test"))
                .await
                .assert_error(403, "not_shared");
        }
        let pages = guest
            .get("/api/v1/stats/breakdown?site_id=shop.test&period=24h&property=event:page")
            .await
            .ok();
        assert_eq!(column(&pages["results"], "page"), json!(["/"]));
        guest
            .get("/v1beta/properties/shop.test/metadata")
            .await
            .ok();
        let report = json!({"dateRanges": [{"startDate": "yesterday", "endDate": "today"}],
            "dimensions": [{"name": "pagePath"}], "metrics": [{"name": "screenPageViews"}]});
        assert_eq!(
            guest
                .post("/v1beta/properties/shop.test:runReport", report)
                .await
                .ok()["rowCount"],
            1
        );
    }
}

#[tokio::test]
async fn a_link_is_limited_to_its_segment_and_reports_and_hides_sales() {
    let node = TestNode::in_process();
    let (admin, segments) = (fill(&node).await, format!("{SITE}/segments"));
    let mut segment = Value::Null;
    for source in ["ad", "letter"] {
        let new = json!({"name": source, "filters": [["is", "visit:utm_source", [source]]]});
        segment = admin.post(&segments, new).await.ok()["id"].take();
    }
    let steps = json!([["is", "event:page", ["/"]], ["is", "event:page", ["/rare"]]]);
    admin
        .post(
            &format!("{SITE}/funnels"),
            json!({"name": "Cart", "steps": steps}),
        )
        .await
        .ok();
    let scope = json!({"segment": segment, "hide_sales": true,
        "reports": ["pages", "goals", "products", "funnels", "retention", "realtime", "forecast"]});
    let guest = admin
        .add_link(&node, json!({"name": "Agency", "scope": scope}))
        .await;
    assert_eq!(
        numbers(&guest, json!({"metrics": ["visitors"]})).await,
        json!([[5]])
    );
    assert_eq!(
        column(&guest.get(&segments).await.ok()["segments"], "name"),
        json!(["letter"])
    );
    let period = json!({"site_id": "shop.test", "date_range": "24h"});
    let funnel = guest
        .post(
            "/api/v2/funnel",
            with_fields(period.clone(), json!({"steps": steps})),
        )
        .await
        .ok();
    assert_eq!(
        json!([
            funnel["steps"][0]["visitors"],
            funnel["steps"][0]["dropped"],
            funnel["steps"][1]["visitors"]
        ]),
        json!([5, 0, 0])
    );
    let cohort = guest.post("/api/v2/retention", period.clone()).await.ok()["total"].take();
    assert_eq!(
        json!([cohort["people"], cohort["purchases"], cohort["revenue"]]),
        json!([5, 0, []])
    );
    for refused in [
        query(&guest, json!({"metrics": ["total_revenue"]})).await,
        query(&guest, json!({"metrics": ["orders"]})).await,
        query(&guest, json!({"metrics": ["*"]})).await,
        query(&guest, json!({"dimensions": ["item:name"]})).await,
        query(&guest, json!({"dimensions": ["visit:source"]})).await,
        query(&guest, json!({"date_range": "realtime"})).await,
        guest.get("/api/v1/overview").await,
        guest.get("/api/v1/realtime?site=shop.test").await,
        guest
            .post(
                "/api/v1/forecast",
                with_fields(period, json!({"metric": "visitors"})),
            )
            .await,
    ] {
        refused.assert_error(403, "not_shared");
    }

    admin.delete(&format!("{segments}/{segment}")).await.ok();
    assert_eq!(query(&guest, json!({})).await.status, 400);
    for scope in [scope, json!({"reports": ["visits"]})] {
        assert_eq!(
            admin
                .post(
                    &format!("{SITE}/links"),
                    json!({"name": "Invalid", "scope": scope})
                )
                .await
                .status,
            400
        );
    }
}

#[tokio::test]
async fn a_link_from_before_the_upgrade_keeps_working_with_a_warning_until_it_is_limited() {
    let node = TestNode::start_with(
        tempfile::tempdir().unwrap(),
        &[],
        &[("RINGTAIL_FEATURE_LEVEL_MAX", "15")],
    );
    let (admin, links) = (fill(&node).await, format!("{SITE}/links"));
    let guest = admin.add_link(&node, json!({"name": "Old"})).await;
    assert_eq!(
        admin
            .post(&links, json!({"name": "New", "scope": {}}))
            .await
            .status,
        409
    );
    let node = TestNode::start_in(node.terminate().await, &[]);
    let (admin, guest) = (
        operator(&node),
        Browser {
            base: node.http.clone(),
            ..guest
        },
    );
    wait_for(async || {
        let reply = admin
            .post(&links, json!({"name": "New", "scope": {}}))
            .await;
        anyhow::ensure!(reply.status == 201, "{reply:?}");
        Ok(())
    })
    .await;
    let pages = json!({"dimensions": ["event:page"]});
    assert_eq!(numbers(&guest, pages.clone()).await, json!([[12], [1]]));
    let link = admin.get(&links).await.ok()["links"][0].take();
    assert!(
        link["warning"].is_string() && admin.get(SITE).await.ok()["has_unlimited_guests"] == true
    );
    admin
        .send(
            Method::PUT,
            &format!("{links}/{}/scope", link["id"]),
            json!({}),
        )
        .await
        .ok();
    assert_eq!(numbers(&guest, pages).await, json!([[12]]));
    assert!(admin.get(SITE).await.ok()["has_unlimited_guests"].is_null());
}

#[tokio::test]
async fn a_guest_reads_expired_days_without_their_sales() {
    let node = TestNode::in_process();
    wait_for_latest_features(&node).await;
    let admin = operator(&node);
    admin.post(SITES, json!({"domain": "shop.test"})).await.ok();
    let time = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(20 * 24);
    let events = (0..6).flat_map(|visitor| {
        let view = json!({"visitor": format!("v{visitor}"), "time": time, "url": "https://shop.test/?utm_source=ad"});
        let order = json!({"name": "purchase", "order_id": format!("v{visitor}"), "revenue": {"amount": 10, "currency": "EUR"}});
        [view.clone(), with_fields(view, order)]
    });
    send_events(&node, "shop.test", events).await;
    let guest = admin.add_link(&node, json!({"name": "All"})).await;
    let by_source = json!({"date_range": "30d", "dimensions": ["visit:source"], "metrics": ["visitors", "total_revenue"]});
    // The number of buyers is unknown for expired days, so their revenue is hidden.
    for (days, shows_revenue) in [(0, true), (10, false)] {
        admin.patch(SITE, json!({"archive_days": days})).await.ok();
        wait_long_for(async || {
            let rows = numbers(&guest, by_source.clone()).await;
            anyhow::ensure!(
                rows[0][0] == 6 && rows[0][1].is_null() != shows_revenue,
                "{rows}"
            );
            Ok(())
        })
        .await;
    }
}
