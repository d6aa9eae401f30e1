//! Tests of the signatures, formats and retries of webhooks.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::Timestamp;
use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use sha2::Sha256;

use super::{
    ALERTS, FAST_ALERTS,
    alerts::silence,
    cli, delivery,
    receivers::WebhookServer,
    shop::{SITE, Shop},
    wait_for_record, with_fields,
};
use crate::support::{TestNode, ring::wait_for_latest_features};

/// Verifies a request as a receiver that follows Standard Webhooks would.
fn is_signed(post: &Value, alert: &Value) -> bool {
    let [id, timestamp, signature] = ["id", "timestamp", "signature"]
        .map(|name| post["headers"][format!("webhook-{name}")].as_str().unwrap());
    assert!((Timestamp::now().as_second() - timestamp.parse::<i64>().unwrap()).abs() < 300);
    let secret = alert["webhook_secret"]
        .as_str()
        .unwrap()
        .strip_prefix("whsec_")
        .unwrap();
    let mac = Hmac::<Sha256>::new_from_slice(&STANDARD.decode(secret).unwrap()).unwrap();
    let mac = mac.chain_update(format!(
        "{id}.{timestamp}.{}",
        post["raw"].as_str().unwrap()
    ));
    mac.verify_slice(
        &STANDARD
            .decode(signature.strip_prefix("v1,").unwrap())
            .unwrap(),
    )
    .is_ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn notifications_and_tests_are_signed_and_retry_after_is_obeyed() {
    let (node, mut hook) = (
        TestNode::in_process_with(&FAST_ALERTS),
        WebhookServer::start(429).await,
    );
    Shop::recent(1, 60.0).import_into(&node).await;
    wait_for_latest_features(&node).await;
    let url = hook.url().replace("/hook", "/signed");
    let muted = with_fields(silence("Muted", &url), json!({"muted": true}));
    let muted = node.admin(Method::POST, ALERTS, muted).await;
    let quiet = node
        .admin(Method::POST, ALERTS, silence("Quiet", &url))
        .await;
    let post = hook.inbox.next().await;
    assert!(
        is_signed(&post, &quiet) && !is_signed(&post, &muted),
        "{post}"
    );
    assert_eq!(post["headers"]["webhook-id"], post["id"]);
    let has_failed = |alert: &Value| delivery(alert)["error"].is_string();
    let waiting = wait_for_record(&node, &node.token(), ALERTS, "Quiet", has_failed).await;
    let due: Timestamp = delivery(&waiting)["due"].as_str().unwrap().parse().unwrap();
    assert!(
        due.as_second() - Timestamp::now().as_second() > 3_000,
        "{waiting}"
    );

    let id = muted["id"].to_string();
    let failed = node.cli(&["alert", "test", &id, "--site", SITE]);
    assert!(
        !failed.status.success() && String::from_utf8_lossy(&failed.stderr).contains("429"),
        "{failed:?}"
    );
    let test = hook.inbox.next().await;
    assert!(
        is_signed(&test, &muted) && test["is_test"] == true,
        "{test}"
    );
    assert!(
        post.as_object()
            .unwrap()
            .keys()
            .all(|field| test.get(field).is_some()),
        "{test}"
    );
    hook.respond_with(204);
    assert_wording("webhook_test_accepted", cli(&node, &["alert", "test", &id]));
}

#[tokio::test(flavor = "multi_thread")]
async fn each_chat_service_gets_its_format_and_tests_are_limited() {
    let (node, mut hook) = (
        TestNode::in_process_with(&FAST_ALERTS),
        WebhookServer::start(200).await,
    );
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    wait_for_latest_features(&node).await;
    let (url, mut path) = (hook.url(), String::new());
    for (format, pointer, has_own_fields) in [
        ("slack", "/text", true),
        ("discord", "/content", false),
        ("google_chat", "/text", false),
        (
            "teams",
            "/attachments/0/content/body/0/inlines/0/text",
            true,
        ),
    ] {
        let added = cli(
            &node,
            &[
                "alert",
                "add",
                format,
                "--on",
                "drop",
                "--webhook",
                &url,
                "--webhook-format",
                format,
            ],
        );
        path = format!("{ALERTS}/{}/test", added.trim().rsplit(' ').next().unwrap());
        assert_eq!(
            node.admin(Method::POST, &path, json!({})).await,
            json!({"is_sent": true, "error": null})
        );
        let post = hook.inbox.next().await;
        let text = post.pointer(pointer).unwrap().as_str().unwrap();
        let message = text.strip_prefix(&format!("{SITE}, {format}: "));
        assert_wording("webhook_test", message.expect(text));
        assert_eq!(post.get("reason").is_some(), has_own_fields, "{post}");
    }
    let token = node.token();
    let (status, _) = node
        .send(Method::POST, &format!("{ALERTS}/99/test"), Some(&token), "")
        .await;
    assert_eq!(status, 404);
    // The quota can start again once, at the full hour.
    for _ in 0..=600 {
        let (status, response) = node.send(Method::POST, &path, Some(&token), "").await;
        if status != 200 {
            assert_eq!(status, 429, "{response}");
            return;
        }
    }
    panic!("tests are not limited");
}
