//! Links that open the dashboard signed in. How long and how many: see the tests beside `SignInLinks`.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::TestNode;

async fn link(node: &TestNode, token: &str, body: &str) -> (StatusCode, Value) {
    let path = "/api/v1/sign-in-links";
    node.send(Method::POST, path, Some(token), body.to_owned())
        .await
}

async fn exchange(node: &TestNode, body: Value) -> (StatusCode, Value) {
    node.send(Method::POST, "/api/v1/sign-in", None, body.to_string())
        .await
}

fn code(link: &Value) -> String {
    let (_, code) = link["url"]
        .as_str()
        .unwrap()
        .split_once("#sign-in=")
        .unwrap();
    code.to_owned()
}

#[tokio::test]
async fn a_link_hands_its_makers_own_right_on_once() {
    let (node, log) = TestNode::start_logged_at("trace");
    for domain in ["one.test", "two.test"] {
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
    }
    let key = json!({"site": "one.test", "scope": "read"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let key = key["secret"].as_str().unwrap();

    let (status, made) = link(&node, key, r#"{"site": "one.test"}"#).await;
    assert_eq!(status, StatusCode::CREATED, "{made}");
    assert_eq!(made["expires_seconds"], 300);
    let code = code(&made);
    assert_eq!(
        made["url"],
        format!("{}/one.test#sign-in={code}", node.http)
    );

    let (status, signed_in) = exchange(&node, json!({"code": code})).await;
    assert_eq!(status, StatusCode::OK, "{signed_in}");
    assert_eq!(signed_in["token"], key);
    let (status, refusal) = exchange(&node, json!({"code": code})).await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    assert!(refusal["error"].as_str().unwrap().contains("used already"));

    let log = std::fs::read_to_string(log.path()).unwrap();
    assert!(!log.contains(&code) && !log.contains(key), "{log}");
    let in_cookie = hex::encode(key);
    assert!(!log.contains(&in_cookie), "{log}");
}

#[tokio::test]
async fn who_may_not_read_a_site_gets_no_link_to_it() {
    let node = TestNode::start();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": "one.test"}))
        .await;
    let admin = node.token();
    let (status, made) = link(&node, &admin, "").await;
    assert_eq!(status, StatusCode::CREATED, "{made}");
    for (token, body, expect) in [
        (
            "nobody's token, but long enough",
            "",
            StatusCode::UNAUTHORIZED,
        ),
        (&*admin, r#"{"site": "none.test"}"#, StatusCode::NOT_FOUND),
        (&*admin, r#"{"page": "one.test"}"#, StatusCode::BAD_REQUEST),
        (&*admin, "one.test", StatusCode::BAD_REQUEST),
    ] {
        let (status, answer) = link(&node, token, body).await;
        assert_eq!(status, expect, "{body}: {answer}");
    }
    for (body, expect) in [
        (
            json!({"code": "0123456789abcdef"}),
            StatusCode::UNAUTHORIZED,
        ),
        (json!({"code": ""}), StatusCode::UNAUTHORIZED),
        (json!({"code": 7}), StatusCode::BAD_REQUEST),
        (json!({}), StatusCode::BAD_REQUEST),
    ] {
        let (status, answer) = exchange(&node, body.clone()).await;
        assert_eq!(status, expect, "{body}: {answer}");
    }
}

#[tokio::test]
async fn the_command_prints_the_link() {
    let node = TestNode::start();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": "one.test"}))
        .await;
    let printed = node.cli(&["dashboard", "--site", "one.test"]);
    assert!(printed.status.success());
    let printed = String::from_utf8(printed.stdout).unwrap();
    assert!(printed.starts_with(&format!("{}/one.test#sign-in=", node.http)));
    assert_eq!(printed.lines().count(), 1, "{printed}");
    let made: Value = serde_json::from_slice(&node.cli(&["dashboard", "--json"]).stdout).unwrap();
    let (status, signed_in) = exchange(&node, json!({"code": code(&made)})).await;
    assert_eq!(status, StatusCode::OK);
    assert_eq!(signed_in["token"], node.token().trim());
}
