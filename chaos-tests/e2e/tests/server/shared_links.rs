//! Tests that a shared link grants access to one site's dashboard, only while it is valid, and to nothing else.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::{
    session::{send_with_headers, sign_in},
    support::{TestNode, ring::wait_for_latest_features},
};

const LINKS: &str = "/api/v1/sites/one.test/links";

/// Starts a node with two sites and a link to the first. Returns the node, the link and its secret.
async fn node_with_link(link: Value) -> (TestNode, Value, String) {
    let node = TestNode::in_process();
    for domain in ["one.test", "two.test"] {
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
    }
    wait_for_latest_features(&node).await;
    let goal = json!({"name": "Purchase", "event": "Purchase"});
    node.admin(Method::POST, "/api/v1/sites/one.test/goals", goal)
        .await;
    let segment = json!({"name": "Buyers", "filters": [["is", "event:goal", ["Purchase"]]]});
    node.admin(Method::POST, "/api/v1/sites/one.test/segments", segment)
        .await;
    let created = node.admin(Method::POST, LINKS, link).await;
    let url = created["url"].as_str().unwrap();
    let page = format!("{}/one.test#token=", node.http);
    let secret = url.strip_prefix(&page).expect(url).to_owned();
    (node, created, secret)
}

#[tokio::test]
async fn link_grants_one_dashboard_and_nothing_else() {
    let (node, created, secret) = node_with_link(json!({"name": "Investors"})).await;
    let (ok, unknown, forbidden) = (StatusCode::OK, StatusCode::NOT_FOUND, StatusCode::FORBIDDEN);
    let report =
        |site: &str| json!({"site_id": site, "metrics": ["visitors"], "date_range": "day"});
    let with_generation = json!({"site_id": "one.test", "metrics": ["visitors"], "date_range": "day", "generation": 0});
    let none = json!({});
    let one = format!("{LINKS}/{}", created["id"]);
    let event = "/api/v1/events/0197f9a0-7b5e-7cc1-8a5e-2f1d3c4b5a69?site=one.test";
    for (method, path, body, expected) in [
        (Method::GET, "/api/v1/sites", &none, ok),
        (Method::GET, "/api/v1/sites/one.test", &none, ok),
        (Method::GET, "/api/v1/sites/one.test/goals", &none, ok),
        (Method::GET, "/api/v1/sites/one.test/segments", &none, ok),
        (Method::GET, "/api/v1/sites/one.test/annotations", &none, ok),
        (Method::GET, "/api/v1/session", &none, ok),
        (Method::POST, "/api/v2/query", &report("one.test"), ok),
        (Method::POST, "/api/v2/query", &report("two.test"), unknown),
        (Method::POST, "/api/v2/query", &with_generation, forbidden),
        (Method::GET, "/api/v1/sites/two.test", &none, unknown),
        (
            Method::GET,
            "/api/v1/sites/two.test/segments",
            &none,
            unknown,
        ),
        (
            Method::GET,
            "/api/v1/realtime?site=two.test",
            &none,
            unknown,
        ),
        (
            Method::GET,
            "/api/v1/subscribe?site=one.test",
            &none,
            forbidden,
        ),
        (Method::GET, "/api/v1/subscribe", &none, forbidden),
        (Method::GET, event, &none, forbidden),
        (Method::GET, "/api/v1/keys", &none, forbidden),
        (Method::GET, "/api/v1/keys?site=one.test", &none, forbidden),
        (
            Method::POST,
            "/api/v1/keys",
            &json!({"site": "one.test", "scope": "read"}),
            forbidden,
        ),
        (Method::GET, LINKS, &none, forbidden),
        (Method::POST, LINKS, &json!({"name": "mine"}), forbidden),
        (Method::DELETE, &one, &none, forbidden),
        (
            Method::POST,
            "/api/v1/sign-in-links",
            &json!({"site": "one.test"}),
            forbidden,
        ),
        (
            Method::PATCH,
            "/api/v1/sites/one.test",
            &json!({"paused": true}),
            forbidden,
        ),
        (Method::DELETE, "/api/v1/sites/one.test", &none, forbidden),
        (
            Method::GET,
            "/api/v1/sites/one.test/reprocess",
            &none,
            forbidden,
        ),
        (Method::GET, "/api/v1/audit", &none, forbidden),
        (Method::GET, "/api/v1/status", &none, forbidden),
        (Method::GET, "/api/v1/ring", &none, forbidden),
        (Method::GET, "/api/v1/erasures", &none, ok),
        (Method::GET, "/api/v1/backups", &none, forbidden),
        (Method::GET, "/api/v1/archive", &none, forbidden),
    ] {
        let response = node.send(method.clone(), path, Some(&secret), body.to_string());
        let (status, response) = response.await;
        assert_eq!(status, expected, "{method} {path} {body}: {response}");
        let response = response.to_string();
        assert!(
            !response.contains("key ") || status != ok,
            "{path}: {response}"
        );
        assert!(
            !response.contains("two.test") || status == unknown,
            "{path}: {response}"
        );
    }
    let listed = node.admin(Method::GET, LINKS, json!({})).await;
    assert_eq!(listed["links"][0]["name"], "Investors");
    assert!(!listed.to_string().contains(&secret));
    node.admin(Method::DELETE, &one, json!({})).await;
    let (status, response) = node
        .send(Method::GET, "/api/v1/sites", Some(&secret), "")
        .await;
    assert_eq!(status, StatusCode::UNAUTHORIZED, "{response}");
    assert!(response["error"].as_str().unwrap().contains("withdrawn"));
}

#[tokio::test]
async fn opening_a_link_does_not_replace_a_key_session() {
    let (node, created, secret) = node_with_link(json!({"name": "Ada", "expires_days": 7})).await;
    assert!(created["expires"].is_string(), "{created}");
    let origin = ("origin", &*node.http);
    let (cookie, _) = sign_in(&node, json!({"key": secret})).await;
    let browser = [("cookie", &*cookie), origin];
    let (status, _, session) =
        send_with_headers(&node, Method::GET, "/api/v1/session", &browser, json!({})).await;
    assert_eq!(status, StatusCode::OK);
    assert_eq!(
        (&session["scope"], &session["site"]),
        (&json!("link"), &json!("one.test"))
    );
    // Another link or a key replaces a link's session, but a link never replaces a key's session.
    let sign_in_again = async |cookie: &str, key: &str| {
        let headers = [("cookie", cookie), origin];
        let credentials = json!({"key": key});
        let (status, ..) = send_with_headers(
            &node,
            Method::POST,
            "/api/v1/sign-in",
            &headers,
            credentials,
        )
        .await;
        status
    };
    assert_eq!(sign_in_again(&cookie, &secret).await, StatusCode::OK);
    assert_eq!(sign_in_again(&cookie, &node.token()).await, StatusCode::OK);
    let (own, _) = sign_in(&node, json!({"key": node.token()})).await;
    assert_eq!(sign_in_again(&own, &secret).await, StatusCode::CONFLICT);
    for days in [0, 3_654] {
        let body = json!({"name": "x", "expires_days": days}).to_string();
        let token = node.token();
        let (status, _) = node.send(Method::POST, LINKS, Some(&token), body).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{days}");
    }
}
