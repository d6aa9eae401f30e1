//! The API matches `node/interface/api-model`: routes enforce their access policies, and responses have the documented types.

use std::time::Duration;

use reqwest::{Method, StatusCode, header::CONTENT_TYPE};
use ringtail_api_model::{self as model, AccessPolicy, ApiRoute};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
    time::timeout,
};

use crate::{
    session::sign_in,
    support::{TestNode, http_client},
};

const SITES: &str = "/api/v1/sites";
const FORM: &str = "application/x-www-form-urlencoded";

async fn node_with_site() -> TestNode {
    let node = TestNode::in_process();
    node.admin(Method::POST, SITES, json!({"domain": "shop.test"}))
        .await;
    node
}

/// Sends the head of a request that announces a body, never sends the body, and returns the status.
async fn status_without_body(node: &TestNode, route: ApiRoute, secret: Option<&str>) -> u16 {
    let parameters = [
        ("{domain}", "shop.test"),
        ("{property}", "shop.test"),
        ("{id}", "1"),
        ("{team}", "1"),
        ("{step}", "pause"),
        ("{endpoint}", "aggregate"),
    ];
    let path = parameters
        .iter()
        .fold(route.path().to_owned(), |path, (name, value)| {
            path.replace(name, value)
        });
    let authorization = secret.map(|secret| format!("authorization: Bearer {secret}\r\n"));
    let head = format!(
        "{} {path} HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\ncontent-length: 100\r\n{}\r\n",
        route.method(),
        authorization.unwrap_or_default()
    );
    let mut stream = TcpStream::connect(node.http.trim_start_matches("http://"))
        .await
        .unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    let (mut stream, mut line) = (BufReader::new(stream), String::new());
    let read = timeout(Duration::from_secs(30), stream.read_line(&mut line)).await;
    assert!(read.is_ok(), "{route:?} waits for the body");
    line.split(' ').nth(1).unwrap().parse().unwrap()
}

#[tokio::test]
async fn every_route_enforces_its_policy_before_it_reads_the_body() {
    use AccessPolicy::*;

    let node = node_with_site().await;
    let mut callers = Vec::new();
    for (scope, allowed) in [
        ("read", &[AnyCaller, AnyKey, ViewSite, ReadSite][..]),
        ("write", &[AnyCaller, AnyKey, WriteSite]),
        (
            "admin",
            &[
                AnyCaller,
                AnyKey,
                ViewSite,
                ReadSite,
                WriteSite,
                AdminSite,
                ControlSite,
            ],
        ),
    ] {
        let key = json!({"scope": scope, "site": "shop.test"});
        let key = node.admin(Method::POST, "/api/v1/keys", key).await;
        callers.push((key["secret"].as_str().unwrap().to_owned(), allowed));
    }
    let link = node
        .admin(
            Method::POST,
            "/api/v1/sites/shop.test/links",
            json!({"name": "public"}),
        )
        .await;
    let (_, secret) = link["url"].as_str().unwrap().split_once("#token=").unwrap();
    node.admin(
        Method::PATCH,
        "/api/v1/sites/shop.test",
        json!({"public": true}),
    )
    .await;
    for guest in [secret, "public:shop.test"] {
        callers.push((guest.to_owned(), &[AnyCaller, ViewSite]));
    }

    for &route in ApiRoute::ALL {
        if matches!(route.policy(), Public | OptionalWriteKey) {
            continue;
        }
        assert_eq!(
            status_without_body(&node, route, None).await,
            401,
            "{route:?}"
        );
        for (secret, allowed) in &callers {
            if !allowed.contains(&route.policy()) {
                assert_eq!(
                    status_without_body(&node, route, Some(secret)).await,
                    403,
                    "{route:?}"
                );
            }
        }
    }
}

#[tokio::test]
async fn json_needs_a_content_type_only_with_a_cookie() {
    let node = TestNode::in_process();
    let token = node.token();
    let (cookie, _) = sign_in(&node, json!({"key": token.trim()})).await;
    let bearer = format!("Bearer {}", token.trim());
    let key = [("authorization", bearer.as_str())];
    let own_page = [
        ("cookie", cookie.as_str()),
        ("sec-fetch-site", "same-origin"),
    ];
    let other_page = [
        ("cookie", cookie.as_str()),
        ("sec-fetch-site", "cross-site"),
    ];
    let client = http_client();
    let cases = [
        (&key[..], None, StatusCode::CREATED),
        (&key, Some(FORM), StatusCode::CREATED),
        (&own_page, None, StatusCode::BAD_REQUEST),
        (&own_page, Some(FORM), StatusCode::BAD_REQUEST),
        (&own_page, Some("application/json"), StatusCode::CREATED),
        (&other_page, Some("application/json"), StatusCode::FORBIDDEN),
    ];
    for (number, (headers, content_type, expected)) in cases.into_iter().enumerate() {
        let body = json!({"domain": format!("site-{number}.test")});
        let mut request = client
            .post(format!("{}{SITES}", node.http))
            .body(body.to_string());
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some(content_type) = content_type {
            request = request.header(CONTENT_TYPE, content_type);
        }
        assert_eq!(
            request.send().await.unwrap().status(),
            expected,
            "case {number}"
        );
    }
}

#[tokio::test]
async fn catalog_needs_no_key_and_reports_accept_its_dimensions() {
    let node = node_with_site().await;
    let (status, catalog) = node.send(Method::GET, "/api/v2/catalog", None, "").await;
    assert_eq!(status, StatusCode::OK);
    let catalog: model::CatalogDocument = serde_json::from_value(catalog).unwrap();
    let lcp = catalog
        .metrics
        .iter()
        .find(|metric| metric.name == "lcp_p75");
    assert_eq!(
        lcp.map(|lcp| lcp.unit),
        Some(model::MetricUnit::Milliseconds)
    );
    assert_eq!(catalog.dimensions.len(), model::StatsDimension::ALL.len());
    for dimension in catalog.dimensions {
        let query = json!({"site_id": "shop.test", "date_range": "day", "metrics": ["events"], "dimensions": [dimension.name]});
        let report = node.admin(Method::POST, "/api/v2/query", query).await;
        assert_eq!(report["query"]["dimensions"], json!([dimension.name]));
    }
}

/// Posts a request of the type `Request`, and checks that `Response` holds exactly the fields of the response.
async fn assert_types<Request, Response>(node: &TestNode, path: &str, request: Value)
where
    Request: Serialize + DeserializeOwned,
    Response: Serialize + DeserializeOwned,
{
    let request: Request = serde_json::from_value(request).unwrap();
    let response = node.admin(Method::POST, path, json!(request)).await;
    let typed = Response::deserialize(&response)
        .unwrap_or_else(|error| panic!("{path}: {error}: {response}"));
    assert_eq!(json!(typed), response, "{path}");
}

/// These routes use types of other crates, so the compiler cannot compare them with the model.
#[tokio::test]
async fn described_types_match_the_responses() {
    let environment = [("RINGTAIL_WEBHOOK_NETWORKS", "[127.0.0.0/8]")];
    let node = TestNode::in_process_with(&environment);
    node.admin(Method::POST, SITES, json!({"domain": "shop.test"}))
        .await;
    let purchase = json!({"name": "Purchase", "url": "https://shop.test/", "user_agent": "Shop/1.0 (iPhone; iOS 17.5)",
        "revenue": {"amount": "12.50", "currency": "EUR"}});
    let events = json!({"site": "shop.test", "events": [purchase, {"name": "pageview", "url": "https://shop.test/", "ip": "x"}]});
    assert_types::<model::EventBatchBody, model::EventBatchReceipt>(
        &node,
        "/api/v1/events",
        events,
    )
    .await;
    let goal = json!({"name": "Purchase", "event": "Purchase"});
    node.admin(Method::POST, "/api/v1/sites/shop.test/goals", goal)
        .await;
    for (dimension, metrics) in [
        ("time", ["visitors", "bounce_rate"]),
        ("event:goal", ["visitors", "total_revenue"]),
    ] {
        let query = json!({"site_id": "shop.test", "date_range": "day", "metrics": metrics, "dimensions": [dimension],
            "include": {"total_rows": true, "time_labels": dimension == "time"}});
        assert_types::<model::StatsRequest, model::StatsResponse>(&node, "/api/v2/query", query)
            .await;
    }
    let forecast =
        json!({"site_id": "shop.test", "metric": "visitors", "date_range": "7d", "explain": true});
    assert_types::<model::ForecastRequestBody, model::ForecastDocument>(
        &node,
        "/api/v1/forecast",
        forecast,
    )
    .await;
    let segment = json!({"name": "Buyers", "filters": [["is", "event:goal", ["Purchase"]]]});
    assert_types::<model::NewSegment, model::SegmentDocument>(
        &node,
        "/api/v1/sites/shop.test/segments",
        segment,
    )
    .await;
    let step = json!(["is", "event:goal", ["Purchase"]]);
    let funnel = json!({"name": "Second purchase", "steps": [step, step]});
    assert_types::<model::NewFunnel, model::FunnelDocument>(
        &node,
        "/api/v1/sites/shop.test/funnels",
        funnel,
    )
    .await;
    let annotation = json!({"at": "2026-12-21", "text": "Sale"});
    assert_types::<model::NewAnnotation, model::AnnotationDocument>(
        &node,
        "/api/v1/sites/shop.test/annotations",
        annotation,
    )
    .await;
    let alert = json!({"name": "Quiet", "on": "silence", "webhook": node.http, "muted": true});
    assert_types::<model::NewAlert, model::AlertDocument>(
        &node,
        "/api/v1/sites/shop.test/alerts",
        alert,
    )
    .await;
}

#[tokio::test]
async fn the_openapi_document_is_served_without_a_key() {
    let node = TestNode::in_process();
    let (status, document) = node.send(Method::GET, "/api/openapi.json", None, "").await;
    assert_eq!(status, StatusCode::OK);
    assert_eq!(document["paths"][SITES]["post"]["operationId"], "AddSite");
}
