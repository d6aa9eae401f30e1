//! Browsers that are signed in: what the cookie opens, for whom, and until when.

use reqwest::{
    Method, StatusCode,
    header::{HeaderMap, SET_COOKIE},
};
use serde_json::{Value, json};

use crate::support::{TestNode, ring::until_all_is_used};

const SIGN_IN: &str = "/api/v1/sign-in";
const SESSION: &str = "/api/v1/session";
const SITES: &str = "/api/v1/sites";

/// A request with these headers alone.
pub(crate) async fn ask(
    node: &TestNode,
    method: Method,
    path: &str,
    headers: &[(&str, &str)],
    body: Value,
) -> (StatusCode, HeaderMap, Value) {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let request = client.request(method, format!("{}{path}", node.http));
    let request = headers
        .iter()
        .fold(request.json(&body), |request, (name, value)| {
            request.header(*name, *value)
        });
    let answer = request.send().await.unwrap();
    let (status, headers) = (answer.status(), answer.headers().clone());
    let text = answer.text().await.unwrap();
    let document = serde_json::from_str(&text).unwrap_or(Value::String(text));
    (status, headers, document)
}

/// Signs a browser in and returns what it sends from then on, and the whole cookie.
pub(crate) async fn sign_in(node: &TestNode, how: Value) -> (String, String) {
    let (status, headers, answer) = ask(node, Method::POST, SIGN_IN, &[], how).await;
    assert_eq!(status, StatusCode::OK, "{answer}");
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
    let (status, _, _) = ask(node, method, path, headers, site).await;
    status
}

#[tokio::test]
async fn a_browser_stays_signed_in_until_its_key_ends() {
    let node = TestNode::start();
    let key = json!({"scope": "admin", "name": "Ada"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let secret = key["secret"].as_str().unwrap();
    let (cookie, whole) = sign_in(&node, json!({"key": secret})).await;
    for part in ["Path=/", "HttpOnly", "SameSite=Lax", "Max-Age=7776000"] {
        assert!(whole.contains(part), "{whole}");
    }
    assert!(
        !whole.contains("Secure") && !whole.contains(secret),
        "{whole}"
    );
    let own = [("cookie", &*cookie), ("sec-fetch-site", "same-origin")];
    let (status_now, headers, session) = ask(&node, Method::GET, SESSION, &own, json!({})).await;
    assert_eq!(status_now, StatusCode::OK, "{session}");
    assert_eq!(
        (&session["scope"], &session["site"]),
        (&json!("admin"), &Value::Null)
    );
    assert!(session["name"].as_str().unwrap().contains("Ada"));
    assert_eq!(headers[SET_COOKIE], whole, "it lasts from now on");

    // The node forgets nothing, for it knows nothing.
    let node = TestNode::start_in(node.kill(), &[]);
    assert_eq!(
        status(&node, Method::GET, SITES, &own).await,
        StatusCode::OK
    );
    let other = node.start_joining();
    assert_eq!(
        status(&other, Method::GET, SITES, &own).await,
        StatusCode::OK
    );

    // A header goes first, whatever the cookie says.
    let wrong = [
        own[0],
        own[1],
        ("authorization", "Bearer rt_read_unknown_key"),
    ];
    assert_eq!(
        status(&node, Method::GET, SITES, &wrong).await,
        StatusCode::UNAUTHORIZED
    );
    let path = format!("/api/v1/keys/{}", key["id"].as_str().unwrap());
    node.admin(Method::DELETE, &path, json!({})).await;
    assert_eq!(
        status(&node, Method::GET, SITES, &own).await,
        StatusCode::UNAUTHORIZED
    );
}

#[tokio::test]
async fn only_the_node_s_own_pages_act_for_who_is_signed_in() {
    let node = TestNode::start();
    let (cookie, _) = sign_in(&node, json!({"key": node.token()})).await;
    let cookie = ("cookie", &*cookie);
    let origin = ("origin", &*node.http);
    for (header, expect) in [
        (("sec-fetch-site", "cross-site"), StatusCode::FORBIDDEN),
        (("sec-fetch-site", "same-site"), StatusCode::FORBIDDEN),
        (("origin", "http://shop.test"), StatusCode::FORBIDDEN),
        (("origin", "null"), StatusCode::FORBIDDEN),
        (("x-nothing", "at all"), StatusCode::FORBIDDEN),
        (origin, StatusCode::CREATED),
    ] {
        let found = status(&node, Method::POST, SITES, &[cookie, header]).await;
        assert_eq!(found, expect, "{header:?}");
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
async fn signing_out_takes_the_cookie_away_and_leaves_the_key() {
    let node = TestNode::start();
    let (cookie, _) = sign_in(&node, json!({"key": node.token()})).await;
    let own = [("cookie", &*cookie), ("origin", &*node.http)];
    let (status, headers, _) = ask(&node, Method::DELETE, SESSION, &own, json!({})).await;
    assert_eq!(status, StatusCode::NO_CONTENT);
    let gone = headers[SET_COOKIE].to_str().unwrap();
    let (name, _) = cookie.split_once('=').unwrap();
    assert!(
        gone.starts_with(&format!("{name}=;")) && gone.contains("Max-Age=0"),
        "{gone}"
    );
    node.admin(Method::GET, SITES, json!({})).await;
    for how in [
        json!({"key": "nobody's key, but long enough"}),
        json!({"key": ""}),
    ] {
        let (status, headers, _) = ask(&node, Method::POST, SIGN_IN, &[], how).await;
        assert_eq!(status, StatusCode::UNAUTHORIZED);
        assert!(!headers.contains_key(SET_COOKIE));
    }
}

#[tokio::test]
async fn behind_tls_the_cookie_stays_there() {
    let node = TestNode::start();
    until_all_is_used(&node).await;
    let how = json!({"key": node.token()});
    let host = node.http.strip_prefix("http://").unwrap();
    let origin = format!("https://{host}");
    for header in [("origin", &*origin), ("x-forwarded-proto", "https")] {
        let (_, headers, _) = ask(&node, Method::POST, SIGN_IN, &[header], how.clone()).await;
        let cookie = headers[SET_COOKIE].to_str().unwrap();
        assert!(cookie.ends_with("; Secure"), "{header:?}: {cookie}");
    }
}
