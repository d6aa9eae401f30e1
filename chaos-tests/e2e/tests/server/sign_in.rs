//! Tests of sign-in links for the dashboard. Their lifetime and maximum number are tested next to `SignInLinks`.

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
async fn link_grants_its_creators_permissions_once() {
    let (node, log) = TestNode::start_logged_at("trace");
    for domain in ["one.test", "two.test"] {
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
    }
    let key = json!({"site": "one.test", "scope": "read"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let key = key["secret"].as_str().unwrap();

    let (status, created) = link(&node, key, r#"{"site": "one.test"}"#).await;
    assert_eq!(status, StatusCode::CREATED, "{created}");
    assert_eq!(created["expires_seconds"], 300);
    let code = code(&created);
    assert_eq!(
        created["url"],
        format!("{}/one.test#sign-in={code}", node.http)
    );

    let (status, signed_in) = exchange(&node, json!({"code": code})).await;
    assert_eq!(status, StatusCode::OK, "{signed_in}");
    assert_eq!(signed_in["token"], key);
    let (status, rejection) = exchange(&node, json!({"code": code})).await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    assert!(
        rejection["error"]
            .as_str()
            .unwrap()
            .contains("already used")
    );

    let log = std::fs::read_to_string(log.path()).unwrap();
    assert!(!log.contains(&code) && !log.contains(key), "{log}");
    let in_cookie = hex::encode(key);
    assert!(!log.contains(&in_cookie), "{log}");
}

#[tokio::test]
async fn link_requires_read_access_to_the_site() {
    let node = TestNode::in_process();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": "one.test"}))
        .await;
    let admin = node.token();
    let (status, created) = link(&node, &admin, "").await;
    assert_eq!(status, StatusCode::CREATED, "{created}");
    for (token, body, expected) in [
        (
            "an unknown token, but long enough",
            "",
            StatusCode::UNAUTHORIZED,
        ),
        (&*admin, r#"{"site": "none.test"}"#, StatusCode::NOT_FOUND),
        (&*admin, r#"{"page": "one.test"}"#, StatusCode::BAD_REQUEST),
        (&*admin, "one.test", StatusCode::BAD_REQUEST),
    ] {
        let (status, response) = link(&node, token, body).await;
        assert_eq!(status, expected, "{body}: {response}");
    }
    for (body, expected) in [
        (
            json!({"code": "0123456789abcdef"}),
            StatusCode::UNAUTHORIZED,
        ),
        (json!({"code": ""}), StatusCode::UNAUTHORIZED),
        (json!({"code": 7}), StatusCode::BAD_REQUEST),
        (json!({}), StatusCode::BAD_REQUEST),
    ] {
        let (status, response) = exchange(&node, body.clone()).await;
        assert_eq!(status, expected, "{body}: {response}");
    }
}

#[tokio::test]
async fn the_command_prints_the_link() {
    let node = TestNode::in_process();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": "one.test"}))
        .await;
    let printed = node.cli(&["dashboard", "--site", "one.test"]);
    assert!(printed.status.success());
    let printed = String::from_utf8(printed.stdout).unwrap();
    assert!(printed.starts_with(&format!("{}/one.test#sign-in=", node.http)));
    assert_eq!(printed.lines().count(), 1, "{printed}");
    let created: Value =
        serde_json::from_slice(&node.cli(&["dashboard", "--json"]).stdout).unwrap();
    let (status, signed_in) = exchange(&node, json!({"code": code(&created)})).await;
    assert_eq!(status, StatusCode::OK);
    assert_eq!(signed_in["token"], node.token().trim());
}

#[tokio::test]
async fn link_works_once_at_any_node() {
    let first = TestNode::start();
    let second = first.start_joining();
    let token = first.token();
    for (creator, other) in [(&first, &second), (&second, &first)] {
        let code = code(&link(creator, &token, "").await.1);
        let random = &code[..32];
        for wrong in [
            random.to_owned(),
            format!("{random}-9"),
            format!("{random}-x"),
            code[1..].to_owned(),
        ] {
            let (status, _) = exchange(other, json!({"code": wrong})).await;
            assert_eq!(status, StatusCode::UNAUTHORIZED, "{wrong}");
        }
        let (status, signed_in) = exchange(other, json!({"code": code})).await;
        assert_eq!(status, StatusCode::OK, "{signed_in}");
        assert_eq!(signed_in["token"], token.trim());
        for node in [creator, other] {
            let (status, _) = exchange(node, json!({"code": code})).await;
            assert_eq!(status, StatusCode::UNAUTHORIZED);
        }
    }
    let code = code(&link(&second, &token, "").await.1);
    drop(second.kill());
    let (status, response) = exchange(&first, json!({"code": code})).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{response}");
}
