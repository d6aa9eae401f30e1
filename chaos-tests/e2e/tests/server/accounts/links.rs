//! Tests of the links that work once: for the first operator, for signing up, for passwords and for invitations.

use std::time::Duration;

use futures::future::join_all;
use ringtail_harness::process::ServerProcess;
use serde_json::{Value, json};

use super::{
    ACCEPT, Browser, INSPECT_LINK, OTHER_PASSWORD, PASSWORD, SESSION, SITES, TestNode, USE_LINK,
    column, enable_totp, grant, new_user, operator, token_in,
};
use crate::{
    forecasts::receivers::SmtpServer,
    support::{ring::TIMEOUT, serve},
};

const EMAIL: &str = "jo@shop.test";
const SIGN_UP: &str = "/api/v1/sign-up";
const RESETS: &str = "/api/v1/password-resets";

/// Starts a node, and returns it with the token of the link that it printed, if any.
fn start_and_read_link(data: tempfile::TempDir) -> (TestNode, Option<String>) {
    let child = ServerProcess::spawn(&mut serve(data.path(), &[])).unwrap();
    let line = child.first_line_blocking(TIMEOUT * 5).unwrap().to_owned();
    let token = serde_json::from_str::<Value>(&line).unwrap()["setup_url"]
        .as_str()
        .map(token_in);
    (TestNode::of(child, data, &line), token)
}

pub(super) fn start_with_mail(sign_up: &str) -> (TestNode, SmtpServer) {
    let smtp = SmtpServer::start("starttls");
    (
        TestNode::in_process_with(
            &[&smtp.environment()[..], &[("RINGTAIL_SIGN_UP", sign_up)]].concat(),
        ),
        smtp,
    )
}

pub(super) async fn next_mail(smtp: &mut SmtpServer, to: &str) -> String {
    let mail = smtp.inbox.next().await;
    assert_eq!((&mail["to"], &mail["html"]), (&json!([to]), &Value::Null));
    mail["text"].as_str().unwrap().to_owned()
}

async fn assert_invalid(node: &TestNode, token: &str) {
    let body = json!({"token": token, "email": "late@shop.test", "password": PASSWORD});
    Browser::new(node)
        .post(USE_LINK, body)
        .await
        .assert_error(404, "invalid_link");
    Browser::new(node)
        .post(INSPECT_LINK, json!({"token": token}))
        .await
        .assert_error(404, "invalid_link");
}

#[tokio::test]
async fn the_first_start_prints_a_link_that_creates_one_operator() {
    let (node, replaced) = start_and_read_link(tempfile::tempdir().unwrap());
    let (node, token) = start_and_read_link(node.terminate().await);
    assert_invalid(&node, &replaced.unwrap()).await;
    let (token, browser) = (token.unwrap(), Browser::new(&node));
    assert_eq!(
        browser.get("/api/v1/sign-in").await.ok(),
        json!({"sign_up": "invitation", "mail": false, "sso": null, "has_accounts": false})
    );
    let input =
        |email: &str, password| json!({"token": token, "email": email, "password": password});
    browser
        .post(USE_LINK, input(EMAIL, "ringtail1"))
        .await
        .assert_error(400, "weak_password");
    browser
        .post(USE_LINK, input("jo", PASSWORD))
        .await
        .assert_error(400, "invalid_email");
    let uses = join_all(
        ["a", "b", "c"]
            .map(|name| browser.post(USE_LINK, input(&format!("{name}@shop.test"), PASSWORD))),
    )
    .await;
    assert_eq!(
        uses.iter().filter(|reply| reply.status == 200).count(),
        1,
        "{uses:?}"
    );
    assert_eq!(
        column(
            &browser.get("/api/v1/users").await.ok()["users"],
            "operator"
        ),
        json!([true])
    );
    assert_invalid(&node, &token).await;
    assert_eq!(start_and_read_link(node.terminate().await).1, None);
}

#[tokio::test]
async fn a_ring_with_a_site_prints_no_link() {
    let node = TestNode::start();
    operator(&node)
        .post(SITES, json!({"domain": "shop.test"}))
        .await
        .ok();
    assert_eq!(start_and_read_link(node.terminate().await).1, None);
}

#[tokio::test]
async fn open_sign_up_confirms_the_address_and_does_not_reveal_accounts() {
    let (node, mut smtp) = start_with_mail("open");
    let browser = Browser::new(&node)
        .with_headers(&[("host", "evil.test"), ("sec-fetch-site", "same-origin")]);
    let first = browser.post(SIGN_UP, json!({"email": EMAIL})).await;
    let text = next_mail(&mut smtp, EMAIL).await;
    assert!(
        text.contains("https://stats.test/-/link#") && !text.contains("evil"),
        "{text}"
    );
    browser
        .sign_in(EMAIL, PASSWORD)
        .await
        .assert_error(401, "wrong_password");
    let token = token_in(&text);
    browser
        .post(
            USE_LINK,
            json!({"token": token, "email": "other@shop.test", "password": PASSWORD}),
        )
        .await
        .ok();
    let user = browser.get(SESSION).await.ok()["user"].take();
    assert_eq!(
        [&user["email"], &user["email_confirmed"], &user["operator"]],
        [&json!(EMAIL), &json!(true), &json!(false)]
    );
    assert_invalid(&node, &token).await;

    let second = browser
        .post(SIGN_UP, json!({"email": EMAIL, "language": "de"}))
        .await;
    assert_eq!((first.status, first.body), (second.status, second.body));
    let text = next_mail(&mut smtp, EMAIL).await;
    assert!(
        text.contains("bereits") && !text.contains("/-/link"),
        "{text}"
    );
    for hostile in [
        "a@shop.test\r\nBcc: b@shop.test",
        "a@shop.test, b@shop.test",
    ] {
        browser
            .post(SIGN_UP, json!({"email": hostile}))
            .await
            .assert_error(400, "invalid_email");
    }
    for expected in [202, 202, 202, 429] {
        assert_eq!(
            browser.post(SIGN_UP, json!({"email": EMAIL})).await.status,
            expected
        );
    }

    // A copied link cannot register an address that was not confirmed.
    let token = browser
        .invite(
            &browser.add_site("shop.test").await,
            json!({"role": "viewer"}),
        )
        .await;
    let body = json!({"token": token, "email": "ceo@other.test", "password": PASSWORD});
    Browser::new(&node)
        .post(USE_LINK, body)
        .await
        .assert_error(403, "sign_up_closed");
}

#[tokio::test]
async fn closed_sign_up_lets_only_existing_users_accept_invitations() {
    let node = TestNode::in_process_with(&[("RINGTAIL_SIGN_UP", "closed")]);
    let (owner, visitor) = (new_user(&node, EMAIL).await, Browser::new(&node));
    let team = owner.add_site("shop.test").await;
    visitor
        .post(SIGN_UP, json!({"email": "new@shop.test"}))
        .await
        .assert_error(403, "sign_up_closed");
    visitor
        .post(RESETS, json!({"email": EMAIL}))
        .await
        .assert_error(409, "no_mail");
    owner
        .post(
            &format!("{team}/invitations"),
            json!({"email": "new@shop.test", "role": "viewer"}),
        )
        .await
        .assert_error(409, "no_mail");
    let token = owner.invite(&team, json!({"role": "viewer"})).await;
    visitor
        .post(
            USE_LINK,
            json!({"token": token, "email": "new@shop.test", "password": PASSWORD}),
        )
        .await
        .assert_error(403, "sign_up_closed");
    new_user(&node, "new@shop.test")
        .await
        .post(ACCEPT, json!({"token": token}))
        .await
        .ok();
}

#[tokio::test]
async fn a_reset_link_works_once_needs_the_second_factor_and_ends_all_sessions() {
    let (node, mut smtp) = start_with_mail("invitation");
    let (old, browser) = (new_user(&node, EMAIL).await, Browser::new(&node));
    let factor = enable_totp(&old).await;
    next_mail(&mut smtp, EMAIL).await;
    let mut tokens = Vec::new();
    for _ in 0..2 {
        let unknown = browser
            .post(RESETS, json!({"email": "other@shop.test"}))
            .await;
        let known = browser.post(RESETS, json!({"email": EMAIL})).await;
        assert_eq!((unknown.status, unknown.body), (known.status, known.body));
        tokens.push(token_in(&next_mail(&mut smtp, EMAIL).await));
    }
    let link = operator(&node)
        .post(
            &format!("/api/v1/users/{}/password-link", old.user_id().await),
            json!({}),
        )
        .await
        .ok();
    assert_invalid(&node, &tokens[0]).await;
    assert_eq!(old.status().await, 200);
    browser
        .post(
            USE_LINK,
            json!({"token": tokens[1], "password": OTHER_PASSWORD}),
        )
        .await
        .assert_error(401, "totp_required");
    browser.post(USE_LINK, json!({"token": tokens[1], "password": OTHER_PASSWORD, "totp": factor.recovery_codes[0]})).await.ok();
    assert_eq!([browser.status().await, old.status().await], [200, 401]);
    for token in [
        &tokens[1],
        &token_in(link["url"].as_str().unwrap()),
        "",
        "1_x",
        &"9".repeat(10_000),
    ] {
        assert_invalid(&node, token).await;
    }
    old.sign_in(EMAIL, OTHER_PASSWORD)
        .await
        .assert_error(401, "totp_required");
}

#[tokio::test]
async fn a_mailed_invitation_is_for_its_recipient_and_its_text_stays_text() {
    let (node, mut smtp) = start_with_mail("invitation");
    let (owner, stranger) = (
        new_user(&node, EMAIL).await,
        new_user(&node, "other@shop.test").await,
    );
    let team = owner.add_site("shop.test").await;
    assert_eq!(
        owner
            .patch(&team, json!({"name": "a\r\nBcc: b@shop.test"}))
            .await
            .status,
        400
    );
    owner
        .patch(
            &team,
            json!({"name": "<a href=\"https://evil.test\">Pay</a> www.evil.test \u{202e}"}),
        )
        .await
        .ok();
    let invitations = format!("{team}/invitations");
    let invite = async |email| {
        owner
            .post(&invitations, json!({"email": email, "role": "editor"}))
            .await
    };
    assert_eq!(invite("unknown@shop.test").await.status, 503);
    assert_eq!(invite("new@shop.test").await.ok()["url"], Value::Null);
    assert_eq!(
        column(&owner.get(&invitations).await.ok()["invitations"], "email"),
        json!(["new@shop.test"])
    );
    let text = next_mail(&mut smtp, "new@shop.test").await;
    assert!(
        text.contains("\"a href https evil test Pay a www evil test\""),
        "{text}"
    );

    let (token, browser) = (token_in(&text), Browser::new(&node));
    stranger
        .post(ACCEPT, json!({"token": token}))
        .await
        .assert_error(403, "wrong_recipient");
    browser
        .post(
            USE_LINK,
            json!({"token": token, "email": "else@shop.test", "password": PASSWORD}),
        )
        .await
        .ok();
    assert_eq!(
        browser.get(SESSION).await.ok()["user"]["email"],
        "new@shop.test"
    );
    assert_eq!(
        browser.get("/api/v1/sites/shop.test").await.ok()["role"],
        "editor"
    );
    assert_invalid(&node, &token).await;
}

#[tokio::test]
async fn a_copied_invitation_works_once_and_only_while_its_sender_is_an_owner() {
    let node = TestNode::in_process();
    let (owner, second) = (
        new_user(&node, EMAIL).await,
        new_user(&node, "second@shop.test").await,
    );
    let (team, site) = (owner.add_site("shop.test").await, "/api/v1/sites/shop.test");
    let (token, browser) = (
        owner.invite(site, json!({"role": "viewer"})).await,
        Browser::new(&node),
    );
    let input = |email| json!({"token": token, "email": email, "password": OTHER_PASSWORD});
    browser
        .post(USE_LINK, input(EMAIL))
        .await
        .assert_error(409, "email_taken");
    assert_eq!(
        browser.post(USE_LINK, input("new@shop.test")).await.ok()["site"],
        "shop.test"
    );
    assert_eq!(
        browser.get(SESSION).await.ok()["user"]["email_confirmed"],
        false
    );
    let member = json!({"email": "new@shop.test", "role": "owner"});
    assert_eq!(
        operator(&node)
            .post(&format!("{team}/members"), member)
            .await
            .status,
        409
    );
    assert!(
        node.cli(&[
            "user",
            "set",
            "new@shop.test",
            "--new-email",
            "new@shop.test"
        ])
        .status
        .success()
    );
    grant(&node, site, "new@shop.test", "editor").await;
    second
        .post(ACCEPT, json!({"token": token}))
        .await
        .assert_error(404, "invalid_link");

    let revoked = owner.invite(&team, json!({"role": "owner"})).await;
    let id = owner.get(&format!("{team}/invitations")).await.ok()["invitations"][0]["id"].take();
    assert_eq!(
        owner
            .delete(&format!("{site}/invitations/{id}"))
            .await
            .status,
        404
    );
    owner.delete(&format!("{team}/invitations/{id}")).await.ok();
    assert_invalid(&node, &revoked).await;

    grant(&node, &team, "second@shop.test", "owner").await;
    let way_back = second.invite(&team, json!({"role": "owner"})).await;
    owner
        .delete(&format!("{team}/members/{}", second.user_id().await))
        .await
        .ok();
    second
        .post(ACCEPT, json!({"token": way_back}))
        .await
        .assert_error(404, "invalid_link");
}

#[tokio::test]
async fn every_link_expires() {
    let [minutes_31, hours_25, days_8] = [31, 25 * 60, 8 * 24 * 60].map(Duration::from_mins);
    let (node, mut smtp) = start_with_mail("open");
    let owner = new_user(&node, EMAIL).await;
    let link = operator(&node)
        .post(
            &format!("/api/v1/users/{}/password-link", owner.user_id().await),
            json!({}),
        )
        .await
        .ok();
    let mut links = vec![
        (
            days_8,
            owner
                .invite(
                    &owner.add_site("shop.test").await,
                    json!({"role": "viewer"}),
                )
                .await,
        ),
        (hours_25, token_in(link["url"].as_str().unwrap())),
    ];
    for (path, email) in [(RESETS, EMAIL), (SIGN_UP, "new@shop.test")] {
        owner.post(path, json!({"email": email})).await.ok();
        links.push((minutes_31, token_in(&next_mail(&mut smtp, email).await)));
    }
    let mut age = Duration::ZERO;
    for offset in [minutes_31, hours_25, days_8] {
        for (_, token) in &links {
            Browser::new(&node)
                .post(INSPECT_LINK, json!({"token": token}))
                .await
                .ok();
        }
        node.advance(offset - age).await;
        age = offset;
        while let Some((_, token)) = links.pop_if(|(expiry, _)| *expiry == offset) {
            assert_invalid(&node, &token).await;
        }
    }
    assert!(links.is_empty());
}
