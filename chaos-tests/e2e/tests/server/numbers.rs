//! Tests of the metrics that a new node reports from its first event on, through each read API.

use anyhow::bail;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{Host, TestNode, http_client, wait_for};

pub(crate) const FIREFOX: &str =
    "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

/// Starts a node and adds a site, without waiting in between.
pub(crate) async fn node_with_site(
    host: Host,
    timezone: &str,
    environment: &[(&str, &str)],
) -> TestNode {
    let node = TestNode::start_on(host, environment);
    let site = json!({"domain": "shop.test", "timezone": timezone});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    node
}

/// Sends events of one visitor. Each value lists the fields that override the defaults.
pub(crate) async fn send(node: &TestNode, events: &[Value]) {
    let events: Vec<Value> = events
        .iter()
        .map(|event| {
            let mut whole = json!({
                "name": "pageview", "url": "https://shop.test/", "visitor": "v", "user_agent": FIREFOX,
            });
            for (key, value) in event.as_object().unwrap() {
                whole[key] = value.clone();
            }
            whole
        })
        .collect();
    let body = json!({"site": "shop.test", "events": events});
    let response = node.admin(Method::POST, "/api/v1/events", body).await;
    // Late events are pending until a checkpoint.
    let taken = ["accepted", "pending"].map(|state| response[state].as_u64().unwrap());
    assert_eq!(taken.iter().sum::<u64>(), events.len() as u64, "{response}");
}

async fn results(node: &TestNode, dimension: &str, metrics: &[&str]) -> Value {
    let query = json!({
        "site_id": "shop.test", "date_range": "day", "metrics": metrics, "dimensions": [dimension],
    });
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    report["results"].clone()
}

#[tokio::test]
async fn time_zone_missing_from_the_system_database_still_works() {
    let empty = tempfile::tempdir().unwrap();
    let system = [("TZDIR", empty.path().to_str().unwrap())];
    let node = node_with_site(Host::InProcess, "Asia/Calcutta", &system).await;
    send(&node, &[json!({})]).await;
    let query = json!({"site_id": "shop.test", "date_range": "day", "metrics": ["visitors"]});
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    assert_eq!(report["results"][0]["metrics"], json!([1]));
    assert_eq!(report["meta"]["timezone"], "Asia/Calcutta");
    let first = report["meta"]["date_range"][0].as_str().unwrap();
    assert!(first.ends_with("T00:00:00+05:30"), "{first}");
}

#[tokio::test]
async fn first_sales_report_their_average_and_properties() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    let goal = json!({"name": "Purchase", "event": "Purchase"});
    node.admin(Method::POST, "/api/v1/sites/shop.test/goals", goal)
        .await;
    let sale = |amount: &str, currency: &str, product: &str| {
        json!({
            "name": "Purchase", "props": {"product": product},
            "revenue": {"amount": amount, "currency": currency},
        })
    };
    send(
        &node,
        &[
            sale("100", "EUR", "lamp"),
            sale("100", "USD", "chair"),
            json!({"name": "Purchase", "props": {"product": "lamp"}}),
        ],
    )
    .await;
    let by_goal = results(&node, "event:goal", &["average_revenue"]).await;
    let average = &by_goal[0]["metrics"][0];
    assert_eq!(
        (&average[0]["long"], &average[1]["long"]),
        (&json!("€100.00"), &json!("$100.00"))
    );
    let by_product = results(&node, "event:props:product", &["events"]).await;
    assert_eq!(
        by_product,
        json!([
            {"dimensions": ["lamp"], "metrics": [2]}, {"dimensions": ["chair"], "metrics": [1]},
        ])
    );
    // Declaring the property key later gives the same result.
    let keys = json!({"property_keys": ["size", "product"]});
    node.admin(Method::PATCH, "/api/v1/sites/shop.test", keys)
        .await;
    assert_eq!(
        results(&node, "event:props:product", &["events"]).await,
        by_product
    );
}

#[tokio::test]
async fn a_sale_that_is_confirmed_late_has_the_source_of_the_last_visit() {
    let node = node_with_site(
        Host::InProcess,
        "UTC",
        &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")],
    )
    .await;
    let set = node.cli(&["site", "set", "shop.test", "--keep-source", "true"]);
    assert!(set.status.success(), "{set:?}");
    let visited = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(40);
    let revenue = json!({"amount": "12.50", "currency": "EUR"});
    let newsletter_url = "https://shop.test/?utm_source=Letter&utm_medium=email&utm_campaign=may";
    // The sale is sent first, because a shop's server may be faster than a browser.
    send(&node, &[json!({"name": "Purchase", "revenue": revenue})]).await;
    send(
        &node,
        &[json!({"url": newsletter_url, "time": visited.to_string()})],
    )
    .await;
    for (dimension, value) in [
        ("visit:source", "Letter"),
        ("visit:channel", "Email"),
        ("visit:utm_campaign", "may"),
    ] {
        let query = json!({
            "site_id": "shop.test", "date_range": "all", "metrics": ["visits", "total_revenue"],
            "dimensions": [dimension],
        });
        wait_for(async || {
            let report = node
                .admin(Method::POST, "/api/v2/query", query.clone())
                .await;
            let rows = report["results"].as_array().unwrap();
            if let [row] = rows.as_slice()
                && row["metrics"][0] == json!(2)
            {
                assert_eq!(row["dimensions"], json!([value]));
                assert_eq!(row["metrics"][1]["long"], "€12.50");
                return Ok(());
            }
            bail!("{report:#}")
        })
        .await;
    }
}

#[tokio::test]
async fn stats_api_v1_works_from_any_origin() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    send(&node, &[json!({}), json!({"url": "https://shop.test/a"})]).await;
    let token = node.token();
    let get_stats = async |path: &str, key: Option<&str>| {
        let path = format!("/api/v1/stats/{path}");
        node.send(Method::GET, &path, key, "").await
    };
    let key = Some(token.trim());
    let (_, now) = get_stats("realtime/visitors?site_id=shop.test", key).await;
    assert_eq!(now, json!(1));
    let (_, totals) = get_stats(
        "aggregate?site_id=shop.test&period=day&metrics=visitors,pageviews",
        key,
    )
    .await;
    assert_eq!(
        totals,
        json!({"results": {"visitors": {"value": 1}, "pageviews": {"value": 2}}})
    );
    let (_, pages) = get_stats(
        "breakdown?site_id=shop.test&period=day&property=event:page&limit=1",
        key,
    )
    .await;
    assert_eq!(pages, json!({"results": [{"page": "/", "visitors": 1}]}));
    let (_, series) = get_stats("timeseries?site_id=shop.test&period=month", key).await;
    assert!(
        series["results"].as_array().unwrap().len() >= 28,
        "{series}"
    );
    for (path, key, expected) in [
        (
            "aggregate?site_id=shop.test",
            None,
            StatusCode::UNAUTHORIZED,
        ),
        ("aggregate?site_id=other.test", key, StatusCode::NOT_FOUND),
        (
            "aggregate?site_id=shop.test&period=x",
            key,
            StatusCode::BAD_REQUEST,
        ),
        ("funnels?site_id=shop.test", key, StatusCode::NOT_FOUND),
    ] {
        let (status, response) = get_stats(path, key).await;
        assert_eq!(status, expected, "{path} {response}");
        assert!(response["error"].is_string(), "{path} {response}");
    }
    // A browser sends a preflight request before it sends a key, and hides responses without CORS headers, including
    // errors.
    let browser = http_client();
    for path in ["/api/v2/query", "/api/v1/stats/aggregate"] {
        for method in [Method::OPTIONS, Method::GET, Method::POST] {
            let request = browser.request(method.clone(), format!("{}{path}", node.http));
            let request = request.header("origin", "https://widget.test");
            let response = request.send().await.unwrap();
            let headers = response.headers();
            assert_eq!(
                headers["access-control-allow-origin"], "*",
                "{method} {path}"
            );
            if method == Method::OPTIONS {
                assert_eq!(response.status(), StatusCode::NO_CONTENT);
                let allowed = headers["access-control-allow-headers"].to_str().unwrap();
                assert!(allowed.contains("authorization"), "{allowed}");
            }
        }
    }
}

#[tokio::test]
async fn cli_compares_periods_and_escapes_control_characters() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    send(&node, &[json!({"name": "\u{1b}[2J\u{9b}31mred"})]).await;
    let print = |arguments: &[&str]| {
        let query = ["query", "--site", "shop.test", "--range", "day"];
        let output = node.cli(&[&query[..], arguments].concat());
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let table = print(&["--by", "event:name", "--metrics", "events"]);
    assert_eq!(table.lines().nth(1), Some(r"\u{1b}[2J\u{9b}31mred  1"));
    let json = print(&["--by", "event:name", "--metrics", "events", "--json"]);
    assert!(
        json.trim().chars().all(|character| !character.is_control()),
        "{json:?}"
    );
    let compared = print(&["--metrics", "events", "--compare", "previous_period"]);
    assert_eq!(compared, "events  before  change\n1       0       -\n");
}
