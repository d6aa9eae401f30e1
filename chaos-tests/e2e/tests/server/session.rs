//! Tests of browser sessions: the permissions, origin checks and lifetime of the cookie.

use reqwest::{
    Method, StatusCode,
    header::{HeaderMap, SET_COOKIE},
};
use serde_json::{Value, json};

use crate::support::{TestNode, http_client, ring::wait_for_latest_features};

const SIGN_IN: &str = "/api/v1/sign-in";
const SESSION: &str = "/api/v1/session";
const SITES: &str = "/api/v1/sites";

/// Sends a request with only the given headers.
pub(crate) async fn send_with_headers(
    node: &TestNode,
    method: Method,
    path: &str,
    headers: &[(&str, &str)],
    body: Value,
) -> (StatusCode, HeaderMap, Value) {
    let client = http_client();
    let request = client.request(method, format!("{}{path}", node.http));
    let request = headers
        .iter()
        .fold(request.json(&body), |request, (name, value)| {
            request.header(*name, *value)
        });
    let response = request.send().await.unwrap();
    let (status, headers) = (response.status(), response.headers().clone());
    let text = response.text().await.unwrap();
    let document = serde_json::from_str(&text).unwrap_or(Value::String(text));
    (status, headers, document)
}

/// Signs in, and returns the cookie's `name=value` pair and the full `Set-Cookie` value.
pub(crate) async fn sign_in(node: &TestNode, credentials: Value) -> (String, String) {
    let (status, headers, response) =
        send_with_headers(node, Method::POST, SIGN_IN, &[], credentials).await;
    assert_eq!(status, StatusCode::OK, "{response}");
    let cookie = headers[SET_COOKIE].to_str().unwrap().to_owned();
    (cookie.split(';').next().unwrap().to_owned(), cookie)
}

async fn status(
    node: &TestNode,
    method: Method,
    path: &str,
    headers: &[(&str, &str)],
) -> StatusCode {
    let site = json!({"domain": "new.test"});
    let (status, _, _) = send_with_headers(node, method, path, headers, site).await;
    status
}

#[tokio::test]
async fn browser_stays_signed_in_until_its_key_is_revoked() {
    let node = TestNode::start();
    let key = json!({"scope": "admin", "name": "Ada"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let secret = key["secret"].as_str().unwrap();
    let (cookie, set_cookie) = sign_in(&node, json!({"key": secret})).await;
    for part in ["Path=/", "HttpOnly", "SameSite=Lax", "Max-Age=7776000"] {
        assert!(set_cookie.contains(part), "{set_cookie}");
    }
    assert!(
        !set_cookie.contains("Secure") && !set_cookie.contains(secret),
        "{set_cookie}"
    );
    let own_headers = [("cookie", &*cookie), ("sec-fetch-site", "same-origin")];
    let (status_now, headers, session) =
        send_with_headers(&node, Method::GET, SESSION, &own_headers, json!({})).await;
    assert_eq!(status_now, StatusCode::OK, "{session}");
    assert_eq!(
        (&session["scope"], &session["site"]),
        (&json!("admin"), &Value::Null)
    );
    assert!(session["name"].as_str().unwrap().contains("Ada"));
    assert_eq!(
        headers[SET_COOKIE], set_cookie,
        "the cookie's lifetime must be renewed"
    );

    // Sessions survive a restart because the node stores no session state.
    let node = TestNode::start_in(node.kill(), &[]);
    assert_eq!(
        status(&node, Method::GET, SITES, &own_headers).await,
        StatusCode::OK
    );
    let other = node.start_joining();
    assert_eq!(
        status(&other, Method::GET, SITES, &own_headers).await,
        StatusCode::OK
    );

    // An `Authorization` header takes precedence over the cookie.
    let wrong = [
        own_headers[0],
        own_headers[1],
        ("authorization", "Bearer rt_read_unknown_key"),
    ];
    assert_eq!(
        status(&node, Method::GET, SITES, &wrong).await,
        StatusCode::UNAUTHORIZED
    );
    let path = format!("/api/v1/keys/{}", key["id"].as_str().unwrap());
    node.admin(Method::DELETE, &path, json!({})).await;
    assert_eq!(
        status(&node, Method::GET, SITES, &own_headers).await,
        StatusCode::UNAUTHORIZED
    );
}

#[tokio::test]
async fn cookie_is_accepted_only_from_the_same_origin() {
    let node = TestNode::in_process();
    let (cookie, _) = sign_in(&node, json!({"key": node.token()})).await;
    let cookie = ("cookie", &*cookie);
    let origin = ("origin", &*node.http);
    for (header, expected) in [
        (("sec-fetch-site", "cross-site"), StatusCode::FORBIDDEN),
        (("sec-fetch-site", "same-site"), StatusCode::FORBIDDEN),
        (("origin", "http://shop.test"), StatusCode::FORBIDDEN),
        (("origin", "null"), StatusCode::FORBIDDEN),
        (("x-nothing", "at all"), StatusCode::FORBIDDEN),
        (origin, StatusCode::CREATED),
    ] {
        let found = status(&node, Method::POST, SITES, &[cookie, header]).await;
        assert_eq!(found, expected, "{header:?}");
    }
    let foreign = [cookie, ("sec-fetch-site", "cross-site")];
    for path in [SITES, SESSION, "/api/v1/stats/aggregate?site_id=new.test"] {
        let found = status(&node, Method::GET, path, &foreign).await;
        assert_eq!(found, StatusCode::FORBIDDEN, "{path}");
    }
    let found = status(&node, Method::DELETE, SESSION, &foreign).await;
    assert_eq!(found, StatusCode::FORBIDDEN);
    let broken = cookie.1.replace('=', "=zz");
    let found = status(&node, Method::GET, SITES, &[("cookie", &broken)]).await;
    assert_eq!(found, StatusCode::UNAUTHORIZED);
}

#[tokio::test]
async fn signing_out_clears_the_cookie_and_keeps_the_key() {
    let node = TestNode::in_process();
    let (cookie, _) = sign_in(&node, json!({"key": node.token()})).await;
    let own_headers = [("cookie", &*cookie), ("origin", &*node.http)];
    let (status, headers, _) =
        send_with_headers(&node, Method::DELETE, SESSION, &own_headers, json!({})).await;
    assert_eq!(status, StatusCode::NO_CONTENT);
    let gone = headers[SET_COOKIE].to_str().unwrap();
    let (name, _) = cookie.split_once('=').unwrap();
    assert!(
        gone.starts_with(&format!("{name}=;")) && gone.contains("Max-Age=0"),
        "{gone}"
    );
    node.admin(Method::GET, SITES, json!({})).await;
    for credentials in [
        json!({"key": "an unknown key, but long enough"}),
        json!({"key": ""}),
    ] {
        let (status, headers, _) =
            send_with_headers(&node, Method::POST, SIGN_IN, &[], credentials).await;
        assert_eq!(status, StatusCode::UNAUTHORIZED);
        assert!(!headers.contains_key(SET_COOKIE));
    }
}

#[tokio::test]
async fn cookie_is_secure_behind_tls() {
    let node = TestNode::in_process();
    wait_for_latest_features(&node).await;
    let credentials = json!({"key": node.token()});
    let host = node.http.strip_prefix("http://").unwrap();
    let origin = format!("https://{host}");
    for header in [("origin", &*origin), ("x-forwarded-proto", "https")] {
        let (_, headers, _) =
            send_with_headers(&node, Method::POST, SIGN_IN, &[header], credentials.clone()).await;
        let cookie = headers[SET_COOKIE].to_str().unwrap();
        assert!(cookie.ends_with("; Secure"), "{header:?}: {cookie}");
    }
}

/// Returns the `Set-Cookie` value with which the node renews a session.
async fn renewed(node: &TestNode, cookie: &str, host: &str) -> String {
    let pair = cookie.split(';').next().unwrap();
    let headers = [
        ("cookie", pair),
        ("sec-fetch-site", "same-origin"),
        ("host", host),
    ];
    let (status, headers, session) =
        send_with_headers(node, Method::GET, SESSION, &headers, json!({})).await;
    assert_eq!(status, StatusCode::OK, "{session}");
    headers[SET_COOKIE].to_str().unwrap().to_owned()
}

#[tokio::test]
async fn renewal_behind_a_proxy_keeps_the_cookie_secure_and_links_use_the_public_url() {
    let environment = [("RINGTAIL_PUBLIC_URL", "https://stats.test/")];
    let node = TestNode::in_process_with(&environment);
    wait_for_latest_features(&node).await;
    let credentials = json!({"key": node.token()});
    let browser = [
        ("origin", "https://other.test"),
        ("sec-fetch-site", "same-origin"),
    ];
    let (_, headers, _) =
        send_with_headers(&node, Method::POST, SIGN_IN, &browser, credentials.clone()).await;
    let secure = headers[SET_COOKIE].to_str().unwrap();
    assert!(secure.ends_with("; Secure"), "{secure}");
    assert_eq!(renewed(&node, secure, "10.0.0.1:8080").await, secure);
    // A browser that reaches the node directly over HTTP would reject a `Secure` cookie.
    let (_, plain) = sign_in(&node, credentials).await;
    assert!(
        !renewed(&node, &plain, "10.0.0.1:8080")
            .await
            .contains("Secure")
    );
    assert_eq!(renewed(&node, &plain, "stats.test").await, secure);

    node.admin(Method::POST, SITES, json!({"domain": "one.test"}))
        .await;
    for (path, body, expected) in [
        (
            "/api/v1/sign-in-links",
            json!({}),
            "https://stats.test/#sign-in=",
        ),
        (
            "/api/v1/sites/one.test/links",
            json!({"name": "a"}),
            "https://stats.test/one.test#token=",
        ),
    ] {
        let link = node.admin(Method::POST, path, body).await;
        assert!(
            link["url"].as_str().unwrap().starts_with(expected),
            "{link}"
        );
    }
}
