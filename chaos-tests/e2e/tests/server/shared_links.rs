//! Links that show a site's page to others: that page, as long as they last, and nothing else.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::{
    session::{ask, sign_in},
    support::{TestNode, ring::until_all_is_used},
};

const LINKS: &str = "/api/v1/sites/one.test/links";

/// A node with two sites and a link to the first, whose secret comes last.
async fn with_link(link: Value) -> (TestNode, Value, String) {
    let node = TestNode::start();
    for domain in ["one.test", "two.test"] {
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
    }
    until_all_is_used(&node).await;
    let goal = json!({"name": "Purchase", "event": "Purchase"});
    node.admin(Method::POST, "/api/v1/sites/one.test/goals", goal)
        .await;
    let segment = json!({"name": "Buyers", "filters": [["is", "event:goal", ["Purchase"]]]});
    node.admin(Method::POST, "/api/v1/sites/one.test/segments", segment)
        .await;
    let made = node.admin(Method::POST, LINKS, link).await;
    let url = made["url"].as_str().unwrap();
    let page = format!("{}/one.test#token=", node.http);
    let secret = url.strip_prefix(&page).expect(url).to_owned();
    (node, made, secret)
}

#[tokio::test]
async fn a_link_shows_one_page_and_opens_nothing_else() {
    let (node, made, secret) = with_link(json!({"name": "Investors"})).await;
    let (ok, unknown, forbidden) = (StatusCode::OK, StatusCode::NOT_FOUND, StatusCode::FORBIDDEN);
    let report =
        |site: &str| json!({"site_id": site, "metrics": ["visitors"], "date_range": "day"});
    let with_generation = json!({"site_id": "one.test", "metrics": ["visitors"], "date_range": "day", "generation": 0});
    let none = json!({});
    let one = format!("{LINKS}/{}", made["id"]);
    let event = "/api/v1/events/0197f9a0-7b5e-7cc1-8a5e-2f1d3c4b5a69?site=one.test";
    for (method, path, body, expect) in [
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
        let answer = node.send(method.clone(), path, Some(&secret), body.to_string());
        let (status, answer) = answer.await;
        assert_eq!(status, expect, "{method} {path} {body}: {answer}");
        let answer = answer.to_string();
        assert!(!answer.contains("key ") || status != ok, "{path}: {answer}");
        assert!(
            !answer.contains("two.test") || status == unknown,
            "{path}: {answer}"
        );
    }
    let listed = node.admin(Method::GET, LINKS, json!({})).await;
    assert_eq!(listed["links"][0]["name"], "Investors");
    assert!(!listed.to_string().contains(&secret));
    node.admin(Method::DELETE, &one, json!({})).await;
    let (status, answer) = node
        .send(Method::GET, "/api/v1/sites", Some(&secret), "")
        .await;
    assert_eq!(status, StatusCode::UNAUTHORIZED, "{answer}");
    assert!(answer["error"].as_str().unwrap().contains("withdrawn"));
}

#[tokio::test]
async fn who_opens_a_link_stays_signed_in_to_their_own() {
    let (node, made, secret) = with_link(json!({"name": "Ada", "expires_days": 7})).await;
    assert!(made["expires"].is_string(), "{made}");
    let origin = ("origin", &*node.http);
    let (cookie, _) = sign_in(&node, json!({"key": secret})).await;
    let browser = [("cookie", &*cookie), origin];
    let (status, _, session) =
        ask(&node, Method::GET, "/api/v1/session", &browser, json!({})).await;
    assert_eq!(status, StatusCode::OK);
    assert_eq!(
        (&session["scope"], &session["site"]),
        (&json!("link"), &json!("one.test"))
    );
    // The next link takes its place, a key does too, and no link that of a key.
    let sign_in_again = async |cookie: &str, key: &str| {
        let headers = [("cookie", cookie), origin];
        let how = json!({"key": key});
        let (status, ..) = ask(&node, Method::POST, "/api/v1/sign-in", &headers, how).await;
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
