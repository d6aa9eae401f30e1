//! Google's Data API on real nodes, over REST and gRPC.

mod protocol;
mod reports;

use jiff::{SignedDuration, Timestamp, Zoned};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::{
    numbers::{node_with_site, send},
    support::{Host, TestNode, ring::wait_until},
};

const PROPERTY: &str = "properties/123";
const IPHONE: &str = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) \
                      Version/17.5 Mobile/15E148 Safari/604.1";

/// A node with the site `shop.test`, which has the property number 123.
struct Shop {
    node: TestNode,
    /// A read key of the site.
    key: String,
    /// The start of the test in the site's time zone, where it is about noon.
    now: Zoned,
}

impl Shop {
    /// Starts a node with four visits: one yesterday, and three today, of which one has an order.
    async fn start() -> Self {
        let hour = Timestamp::now().in_tz("UTC").unwrap().hour();
        let zone = format!("Etc/GMT{:+}", hour - 12);
        let node = node_with_site(
            Host::InProcess,
            &zone,
            &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")],
        )
        .await;
        let key = add_property(&node, "shop.test", "123").await;
        let goal = json!({"name": "Purchase", "event": "purchase"});
        node.admin(Method::POST, "/api/v1/sites/shop.test/goals", goal)
            .await;
        let now = Timestamp::now().in_tz(&zone).unwrap();
        let ago = |seconds| (now.timestamp() - SignedDuration::from_secs(seconds)).as_millisecond();
        let url = |path: &str| format!("https://shop.test{path}");
        let events = [
            json!({"visitor": "a", "time": ago(86_400), "url": url("/blog")}),
            json!({"visitor": "a", "time": ago(650), "url": url("/?utm_source=google&utm_medium=cpc&utm_campaign=spring")}),
            json!({"visitor": "a", "time": ago(630), "url": url("/mug"), "title": "Mug", "props": {"plan": "Pro"}}),
            json!({
                "visitor": "a", "time": ago(600), "url": url("/mug"), "name": "purchase", "order_id": "1",
                "revenue": {"amount": "59.80", "currency": "EUR"},
                "items": [{"id": "mug", "name": "Mug", "price": 29.9, "quantity": 2}],
            }),
            json!({"visitor": "b", "time": ago(300), "url": url("/blog"), "referrer": "https://www.bing.com/", "user_agent": IPHONE}),
            json!({"visitor": "c", "time": ago(0), "url": url("/blog"), "referrer": "https://friend.test/links"}),
        ];
        send(&node, &events).await;
        let query = json!({"site_id": "shop.test", "date_range": "all", "metrics": ["events"]});
        wait_until(async || node.metrics(query.clone()).await == json!([6])).await;
        Self { node, key, now }
    }

    async fn call(&self, method: &str, request: &Value) -> (StatusCode, Value) {
        let path = format!("/v1beta/{PROPERTY}:{method}");
        self.node
            .send(Method::POST, &path, Some(&self.key), request.to_string())
            .await
    }

    async fn report(&self, request: &Value) -> Value {
        let (status, report) = self.call("runReport", request).await;
        assert_eq!(status, StatusCode::OK, "{request}: {report}");
        report
    }

    async fn rows(&self, dimensions: &[&str], metrics: &[&str]) -> Vec<String> {
        printed(&self.report(&request(dimensions, metrics)).await["rows"])
    }
}

/// Gives a site a property number, and returns a read key of the site.
async fn add_property(node: &TestNode, site: &str, number: &str) -> String {
    let source = json!({"vendor": "ga4_property", "public_id": number});
    node.admin(
        Method::POST,
        &format!("/api/v1/sites/{site}/sources"),
        source,
    )
    .await;
    let key = node
        .admin(
            Method::POST,
            "/api/v1/keys",
            json!({"scope": "read", "site": site}),
        )
        .await;
    key["secret"].as_str().unwrap().to_owned()
}

fn named(names: &[&str]) -> Value {
    names.iter().map(|name| json!({"name": name})).collect()
}

/// Returns a request for yesterday and today.
fn request(dimensions: &[&str], metrics: &[&str]) -> Value {
    json!({
        "dimensions": named(dimensions), "metrics": named(metrics),
        "dateRanges": [{"startDate": "yesterday", "endDate": "today"}],
    })
}

/// Prints each row as its values, separated by `|`.
fn printed(rows: &Value) -> Vec<String> {
    let rows = rows.as_array().into_iter().flatten();
    let lines = rows.map(|row| {
        let mut values = Vec::new();
        for part in ["dimensionValues", "metricValues"] {
            values.extend(
                row[part]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .map(|cell| cell["value"].as_str().unwrap()),
            );
        }
        values.join("|")
    });
    lines.collect()
}
