//! Tests of shared links with a password, public dashboards and embedding.

use serde_json::json;

use super::{Browser, PASSWORD, SIGN_IN, SITES, TestNode, column, new_user};

const SITE: &str = "/api/v1/sites/shop.test";

#[tokio::test]
async fn a_link_with_a_password_opens_only_with_it() {
    let node = TestNode::in_process();
    let (owner, guest, links) = (
        new_user(&node, "owner@shop.test").await,
        Browser::new(&node),
        format!("{SITE}/links"),
    );
    owner.add_site("shop.test").await;
    owner
        .post(&links, json!({"name": "Bank", "password": "12345678"}))
        .await
        .assert_error(400, "weak_password");
    let link = owner
        .post(&links, json!({"name": "Bank", "password": PASSWORD}))
        .await
        .ok();
    let secret = link["url"]
        .as_str()
        .unwrap()
        .split_once("#token=")
        .unwrap()
        .1;
    for key in [
        secret,
        &format!("{secret}."),
        &format!("{secret}.{}", "0".repeat(64)),
    ] {
        Browser::with_key(&node, key)
            .get(SITE)
            .await
            .assert_error(401, "link_password_required");
        guest
            .post(SIGN_IN, json!({"key": key}))
            .await
            .assert_error(401, "link_password_required");
    }
    assert_eq!(
        owner
            .post(SIGN_IN, json!({"key": secret, "password": PASSWORD}))
            .await
            .status,
        409
    );
    let token = guest
        .post(SIGN_IN, json!({"key": secret, "password": PASSWORD}))
        .await
        .ok()["token"]
        .take();
    let embedded = Browser::with_key(&node, token.as_str().unwrap());
    assert_eq!(
        [
            guest.get(SITE).await.status,
            embedded.get(SITE).await.status,
            guest.get(&links).await.status
        ],
        [200, 200, 403]
    );
    for attempt in 0..11 {
        let reply = Browser::new(&node)
            .post(SIGN_IN, json!({"key": secret, "password": "wrong"}))
            .await;
        assert_eq!(reply.status, if attempt < 10 { 401 } else { 429 });
    }
    let listed = owner.get(&links).await.ok();
    assert!(
        listed["links"][0]["has_password"] == true && !listed.to_string().contains("argon2"),
        "{listed}"
    );
    owner.delete(&format!("{links}/{}", link["id"])).await.ok();
    assert_eq!([guest.status().await, embedded.status().await], [401, 401]);
}

#[tokio::test]
async fn a_public_dashboard_shows_reports_and_nothing_about_people() {
    let node = TestNode::in_process();
    let (owner, visitor) = (
        new_user(&node, "owner@shop.test").await,
        Browser::with_key(&node, "public:shop.test"),
    );
    owner.add_site("shop.test").await;
    owner.add_site("private.test").await;
    let (private, unknown) = (
        visitor.get(SITE).await,
        Browser::with_key(&node, "public:unknown.test")
            .get(SITE)
            .await,
    );
    assert_eq!((private.status, private.body), (401, unknown.body));
    owner
        .patch(
            SITE,
            json!({"public": true, "excluded_addresses": ["192.0.2.7"]}),
        )
        .await
        .ok();
    owner
        .post(
            &format!("{SITE}/goals"),
            json!({"name": "Sale", "event": "Sale"}),
        )
        .await
        .ok();
    owner
        .post(
            &format!("{SITE}/annotations"),
            json!({"at": "2026-01-01", "text": "Launch"}),
        )
        .await
        .ok();
    for path in [
        SITES,
        SITE,
        &format!("{SITE}/goals"),
        &format!("{SITE}/annotations"),
        "/api/v1/session",
        "/api/v1/overview",
    ] {
        let text = visitor.get(path).await.ok().to_string();
        assert!(
            !["owner@", "192.0.2.7", "private.test"]
                .iter()
                .any(|secret| text.contains(secret)),
            "{text}"
        );
    }
    assert_eq!(
        column(&visitor.get(SITES).await.ok()["sites"], "domain"),
        json!(["shop.test"])
    );
    assert_eq!(
        visitor.get("/api/v1/subscribe?site=shop.test").await.status,
        403
    );
    assert_eq!(
        visitor.patch(SITE, json!({"paused": true})).await.status,
        403
    );
    owner.patch(SITE, json!({"public": false})).await.ok();
    assert_eq!(visitor.status().await, 401);
}

#[tokio::test]
async fn only_the_embedded_view_may_be_framed_and_only_by_the_named_origins() {
    let node = TestNode::in_process();
    let owner = new_user(&node, "owner@shop.test").await;
    owner.add_site("shop.test").await;
    for origin in [
        "*",
        "https://*.a.test",
        "https://a.test; script-src *",
        "https://a.test b.test",
        "javascript://a",
        "'self'",
        "https://a.test:x",
    ] {
        assert_eq!(
            owner
                .patch(SITE, json!({"embed_origins": [origin]}))
                .await
                .status,
            400,
            "{origin}"
        );
    }
    owner
        .patch(
            SITE,
            json!({"embed_origins": ["Intranet.test/wiki", "http://localhost:3000/"]}),
        )
        .await
        .ok();
    for (path, expected) in [
        (
            "/shop.test?period=7d&embed",
            "https://intranet.test http://localhost:3000",
        ),
        ("/shop.test", "'none'"),
        ("/shop.test?embedded", "'none'"),
        ("/shop.test/-/settings/members?embed", "'none'"),
        ("/-/account?embed", "'none'"),
        ("/other.test?embed", "'none'"),
    ] {
        let page = owner.get(path).await;
        let policy = page.headers["content-security-policy"].to_str().unwrap();
        assert_eq!(
            policy.split_once("frame-ancestors ").unwrap().1,
            expected,
            "{path}"
        );
    }
}
