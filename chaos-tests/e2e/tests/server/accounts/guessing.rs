//! Tests of the defenses against guessing passwords, codes and the addresses of accounts.

use futures::{StreamExt as _, stream};
use reqwest::Method;
use serde_json::json;
use tokio::{io::AsyncWriteExt as _, net::TcpStream};

use super::{
    BEHIND_PROXY, Browser, PASSWORD, SIGN_IN, SITES, TestNode, enable_totp, new_user, operator,
};
use crate::support::{
    Host, http_client,
    ring::{BROWSER, SITE, beacon, wait_for_count, wait_until},
};

const EMAIL: &str = "jo@shop.test";

fn from_address(node: &TestNode, address: &str) -> Browser {
    Browser::new(node).with_headers(&[
        ("x-forwarded-for", address),
        ("sec-fetch-site", "same-origin"),
    ])
}

async fn password_checks(node: &TestNode, outcome: &str) -> u64 {
    node.prometheus_value(&format!(
        "ringtail_password_checks_total{{outcome=\"{outcome}\"}}"
    ))
    .await
}

/// The `password_flood` benchmark measures the latency of beacons during such a flood.
#[tokio::test]
async fn thousands_of_attempts_cost_few_hashes_and_lose_no_beacon() {
    let node = TestNode::start_on(Host::Process, &[BEHIND_PROXY]);
    node.admin(Method::POST, SITES, json!({"domain": SITE}))
        .await;
    let signed_in = new_user(&node, EMAIL).await;
    let (client, started) = (http_client(), std::time::Instant::now());
    let attempt_count = u64::from(ringtail_testkit::scaled(10_000));
    let attempts = stream::iter(0..attempt_count).map(|number| {
        let request = client
            .post(format!("{}{SIGN_IN}", node.http))
            .header("x-forwarded-for", format!("192.0.2.{}", number % 200));
        let request = request.json(&json!({"email": EMAIL, "password": format!("guess {number}")}));
        async { request.send().await.unwrap().status().as_u16() }
    });
    let beacons = async {
        for page in 0..50 {
            beacon(&node, BROWSER, page).await;
        }
    };
    let (statuses, ()) = tokio::join!(attempts.buffer_unordered(16).collect::<Vec<_>>(), beacons);

    // The account allows 50 failures at once and one more every 36 seconds.
    let hashed = password_checks(&node, "wrong").await;
    assert!(
        (50..=51 + started.elapsed().as_secs() / 36).contains(&hashed),
        "{hashed}"
    );
    let count = |status| statuses.iter().filter(|found| **found == status).count() as u64;
    assert_eq!((count(401), count(429)), (hashed, attempt_count - hashed));
    wait_for_count(&node, &node.token(), 50).await;
    assert_eq!(signed_in.status().await, 200);

    // A new password ends the lockout.
    let link = operator(&node)
        .post(
            &format!("/api/v1/users/{}/password-link", signed_in.user_id().await),
            json!({}),
        )
        .await
        .ok();
    let token = super::token_in(link["url"].as_str().unwrap());
    signed_in
        .post(
            super::USE_LINK,
            json!({"token": token, "password": PASSWORD}),
        )
        .await
        .ok();
    from_address(&node, "198.51.100.1")
        .sign_in(EMAIL, PASSWORD)
        .await
        .ok();
}

#[tokio::test]
async fn known_and_unknown_addresses_get_the_same_responses_and_work() {
    let node = TestNode::start_on(Host::Process, &[BEHIND_PROXY]);
    new_user(&node, EMAIL).await;
    operator(&node)
        .post("/api/v1/users", json!({"email": "no-password@shop.test"}))
        .await
        .ok();
    let mut histories = Vec::new();
    for email in [EMAIL, "unknown@shop.test", "no-password@shop.test"] {
        let (browser, before, mut history) = (
            from_address(&node, "192.0.2.1"),
            password_checks(&node, "wrong").await,
            Vec::new(),
        );
        for _ in 0..11 {
            let reply = browser.sign_in(email, "wrong password").await;
            history.push((
                reply.status,
                reply.body["code"].clone(),
                (reply.status == 401).then_some(reply.body),
            ));
        }
        assert_eq!(password_checks(&node, "wrong").await - before, 10);
        histories.push(history);
    }
    assert!(
        histories.iter().all(|history| *history == histories[0]),
        "{histories:?}"
    );
    from_address(&node, "192.0.2.1")
        .sign_in(EMAIL, PASSWORD)
        .await
        .assert_error(429, "too_many_attempts");
    from_address(&node, "192.0.2.2")
        .sign_in(EMAIL, PASSWORD)
        .await
        .ok();
}

#[tokio::test]
async fn an_attempt_counts_even_if_the_client_resets_its_connection() {
    let node = TestNode::start();
    let body = json!({"email": EMAIL, "password": "guess"}).to_string();
    let request = format!(
        "POST {SIGN_IN} HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    wait_until(async || {
        let mut stream = TcpStream::connect(node.http.trim_start_matches("http://"))
            .await
            .unwrap();
        stream.set_zero_linger().unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        // This request gives the node time to begin the check, but not to finish it.
        node.send(Method::GET, "/health/live", None, "").await;
        drop(stream);
        password_checks(&node, "throttled").await > 0 && password_checks(&node, "wrong").await >= 10
    })
    .await;
}

#[tokio::test]
async fn codes_cannot_be_guessed_from_many_addresses() {
    let node = TestNode::in_process_with(&[BEHIND_PROXY]);
    enable_totp(&new_user(&node, EMAIL).await).await;
    for number in 0..12 {
        let guess = json!({"email": EMAIL, "password": PASSWORD, "totp": "1234567"});
        let reply = from_address(&node, &format!("192.0.2.{number}"))
            .post(SIGN_IN, guess)
            .await;
        assert_eq!(
            reply.status,
            if number < 10 { 401 } else { 429 },
            "{number}"
        );
    }
}
