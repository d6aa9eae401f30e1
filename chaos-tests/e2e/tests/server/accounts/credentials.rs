//! Tests of passwords, second factors and sessions on one node.

use std::time::Duration;

use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use super::{
    Browser, OTHER_PASSWORD, PASSWORD, SESSION, SIGN_IN, SITES, TestNode, cli_with_input, column,
    enable_totp, new_user, operator, signed_in, totp,
};
use crate::support::{data_search::DataSearch, http_client};

const EMAIL: &str = "jo@shop.test";
const SESSIONS: &str = "/api/v1/account/sessions";

#[tokio::test]
async fn a_script_adds_a_user_and_a_member_and_signs_in() {
    let node = TestNode::in_process();
    assert!(node.cli(&["site", "add", "shop.test"]).status.success());
    let add = |email, input: &str| {
        cli_with_input(&node, &["user", "add", email, "--password-stdin"], input)
    };
    assert!(
        add("Jo@Shop.Test", &format!("\u{feff}{PASSWORD}\r\n"))
            .status
            .success()
    );
    let mut errors = Vec::new();
    for (email, input) in [
        (EMAIL, PASSWORD),
        ("new@shop.test", ""),
        ("new@shop.test", "password1"),
        ("shop.test", PASSWORD),
    ] {
        let output = add(email, input);
        assert!(!output.status.success(), "{output:?}");
        let error = String::from_utf8(output.stderr).unwrap();
        errors.push(format!("{email} {input:?} => {error}"));
    }
    assert_wording("invalid_new_users", errors.concat());
    assert!(
        node.cli(&[
            "member",
            "add",
            "--site",
            "shop.test",
            EMAIL,
            "--role",
            "viewer"
        ])
        .status
        .success()
    );
    for list in [
        &["user", "list"][..],
        &["member", "list", "--site", "shop.test"],
    ] {
        assert!(
            String::from_utf8(node.cli(list).stdout)
                .unwrap()
                .contains(EMAIL)
        );
    }

    let script = Browser::new(&node).with_headers(&[]);
    assert_eq!(script.sign_in(EMAIL, PASSWORD).await.ok(), json!({}));
    let query = json!({"site_id": "shop.test", "metrics": ["visitors"], "date_range": "day"});
    script.post("/api/v2/query", query.clone()).await.ok();
    assert!(
        node.cli(&["member", "remove", "--site", "shop.test", EMAIL])
            .status
            .success()
    );
    assert_eq!(script.post("/api/v2/query", query).await.status, 404);
    assert!(
        node.cli(&["user", "set", EMAIL, "--sign-out"])
            .status
            .success()
    );
    assert_eq!(script.status().await, 401);
    assert!(node.cli(&["user", "remove", EMAIL]).status.success());
    script
        .sign_in(EMAIL, PASSWORD)
        .await
        .assert_error(401, "wrong_password");
}

#[tokio::test]
async fn the_cookie_is_no_key_and_no_file_contains_it_or_the_password() {
    let node = TestNode::start();
    new_user(&node, EMAIL).await;
    let browser = Browser::new(&node);
    let reply = browser.sign_in(EMAIL, PASSWORD).await;
    assert!(
        reply.headers["set-cookie"]
            .to_str()
            .unwrap()
            .ends_with("Max-Age=2592000; HttpOnly; SameSite=Lax")
    );
    let cookie = browser.cookie();
    let encoded = cookie.split_once('=').unwrap().1;
    let value = String::from_utf8(hex::decode(encoded).unwrap()).unwrap();
    for text in [encoded, &value] {
        assert_eq!(Browser::with_key(&node, text).status().await, 401);
        assert_eq!(
            Browser::new(&node)
                .post(SIGN_IN, json!({"key": text}))
                .await
                .status,
            401
        );
    }
    assert_eq!(
        browser
            .post("/api/v1/sign-in-links", json!({}))
            .await
            .status,
        403
    );
    assert_eq!(
        browser.get(SITES).await.headers["cache-control"],
        "no-store"
    );

    let data = node.terminate().await;
    let find = |text: &str| DataSearch::new(&[text], &[]).find(data.path()).len();
    assert_eq!(
        [find(value.split('_').nth(2).unwrap()), find(PASSWORD)],
        [0, 0]
    );
    assert!(find("$argon2id$") > 0);
}

#[tokio::test]
async fn another_page_cannot_use_the_cookie_or_sign_in() {
    let node = TestNode::in_process();
    let browser = new_user(&node, EMAIL).await;
    for headers in [
        &[("sec-fetch-site", "cross-site")][..],
        &[("sec-fetch-site", "same-site")],
        &[("origin", "https://evil.test")],
        &[("origin", "null")],
    ] {
        let page = browser.at(&node).with_headers(headers);
        assert_eq!(
            page.post(SITES, json!({"domain": "evil.test"}))
                .await
                .status,
            403,
            "{headers:?}"
        );
        assert_eq!(
            [page.status().await, page.delete(SESSION).await.status],
            [403, 403],
            "{headers:?}"
        );
    }
    // An old browser sends a form without saying where it comes from.
    let client = http_client();
    for (path, status) in [("/api/v1/account/delete", 403), (SIGN_IN, 400)] {
        let form = client
            .post(format!("{}{path}", node.http))
            .header("content-type", "text/plain");
        let form = form
            .header("cookie", browser.cookie())
            .body(json!({"email": EMAIL, "password": PASSWORD}).to_string());
        assert_eq!(form.send().await.unwrap().status(), status, "{path}");
    }
    assert_eq!(browser.get(SITES).await.ok()["sites"], json!([]));
}

#[tokio::test]
async fn sessions_are_listed_and_revoked_only_by_their_user() {
    let node = TestNode::in_process();
    let (first, other) = (
        new_user(&node, EMAIL).await,
        new_user(&node, "other@shop.test").await,
    );
    let (second, third) = (signed_in(&node, EMAIL).await, signed_in(&node, EMAIL).await);
    let sessions = first.get(SESSIONS).await.ok()["sessions"].take();
    assert_eq!(column(&sessions, "current"), json!([false, false, true]));
    let path = format!("{SESSIONS}/{}", sessions[0]["id"]);
    assert_eq!(
        [other.delete(&path).await.status, third.status().await],
        [404, 200]
    );
    first.delete(&path).await.ok();
    assert_eq!([third.status().await, second.status().await], [401, 200]);
    first.delete(SESSIONS).await.ok();
    assert_eq!(
        [
            second.status().await,
            first.status().await,
            other.status().await
        ],
        [401, 200, 200]
    );

    let replaced = first.at(&node);
    first.sign_in(EMAIL, PASSWORD).await.ok();
    assert_eq!([replaced.status().await, first.status().await], [401, 200]);
    for _ in 0..50 {
        signed_in(&node, EMAIL).await;
    }
    assert_eq!(first.status().await, 401);
}

#[tokio::test]
async fn a_session_ends_after_a_week_without_use_and_after_thirty_days() {
    let node = TestNode::in_process();
    let mut today = 0;
    let (used, idle) = (new_user(&node, EMAIL).await, signed_in(&node, EMAIL).await);
    for (day, expected) in [
        (6, [200, 200]),
        (12, [200, 401]),
        (18, [200, 401]),
        (24, [200, 401]),
        (30, [401, 401]),
    ] {
        node.advance(Duration::from_hours(24 * (day - today))).await;
        today = day;
        assert_eq!(
            [
                used.get(SESSION).await.status,
                idle.at(&node).status().await
            ],
            expected,
            "day {day}"
        );
    }
}

#[tokio::test]
async fn changing_the_password_needs_the_old_one_and_ends_other_sessions() {
    let node = TestNode::in_process();
    let (browser, other) = (new_user(&node, EMAIL).await, signed_in(&node, EMAIL).await);
    let change = async |old: Value, new| {
        browser
            .post(
                "/api/v1/account/password",
                json!({"password": old, "new_password": new}),
            )
            .await
    };
    change(json!("wrong"), OTHER_PASSWORD)
        .await
        .assert_error(403, "wrong_password");
    change(Value::Null, OTHER_PASSWORD)
        .await
        .assert_error(403, "wrong_password");
    change(json!(PASSWORD), "qwertyuiop")
        .await
        .assert_error(400, "weak_password");
    let copy = browser.at(&node);
    change(json!(PASSWORD), OTHER_PASSWORD).await.ok();
    assert_eq!(
        [
            browser.status().await,
            other.status().await,
            copy.status().await
        ],
        [200, 401, 401]
    );
    other
        .sign_in(EMAIL, PASSWORD)
        .await
        .assert_error(401, "wrong_password");
    other.sign_in(EMAIL, OTHER_PASSWORD).await.ok();
}

#[tokio::test]
async fn a_second_factor_is_required_and_each_code_works_once() {
    let node = TestNode::in_process();
    let (browser, earlier) = (new_user(&node, EMAIL).await, signed_in(&node, EMAIL).await);
    browser
        .post("/api/v1/account/totp", json!({}))
        .await
        .assert_error(403, "wrong_password");
    let factor = enable_totp(&browser).await;
    assert_eq!([browser.status().await, earlier.status().await], [200, 401]);
    let sign_in = async |code: Value| {
        Browser::new(&node)
            .post(
                SIGN_IN,
                json!({"email": EMAIL, "password": PASSWORD, "totp": code}),
            )
            .await
    };
    sign_in(Value::Null)
        .await
        .assert_error(401, "totp_required");
    for step in [factor.step, factor.step + 100] {
        sign_in(json!(totp(&factor.secret, step)))
            .await
            .assert_error(401, "wrong_totp");
    }
    for code in [
        json!(totp(&factor.secret, factor.step + 1)),
        factor.recovery_codes[0].clone(),
    ] {
        let replies = futures::future::join_all([(); 3].map(|()| sign_in(code.clone()))).await;
        assert_eq!(
            replies.iter().filter(|reply| reply.status == 200).count(),
            1,
            "{replies:?}"
        );
    }
    assert_eq!(browser.get(SESSION).await.ok()["user"]["recovery_codes"], 9);

    let disable = "/api/v1/account/totp/disable";
    browser
        .post(disable, json!({"password": PASSWORD}))
        .await
        .assert_error(403, "totp_required");
    let proof = |code: &Value| json!({"password": PASSWORD, "totp": code});
    let renewed = browser
        .post(
            "/api/v1/account/recovery-codes",
            proof(&factor.recovery_codes[1]),
        )
        .await
        .ok();
    browser
        .post(disable, proof(&factor.recovery_codes[2]))
        .await
        .assert_error(403, "wrong_totp");
    browser
        .post(disable, proof(&renewed["recovery_codes"][0]))
        .await
        .ok();
    sign_in(Value::Null).await.ok();
}

#[tokio::test]
async fn the_operator_disables_users_and_removes_a_lost_second_factor() {
    let node = TestNode::in_process();
    let (browser, operator) = (new_user(&node, EMAIL).await, operator(&node));
    let user = format!("/api/v1/users/{}", browser.user_id().await);
    enable_totp(&browser).await;
    operator
        .patch(&user, json!({"remove_totp": true}))
        .await
        .ok();
    assert_eq!(browser.status().await, 401);
    browser.sign_in(EMAIL, PASSWORD).await.ok();
    operator.patch(&user, json!({"disabled": true})).await.ok();
    browser
        .sign_in(EMAIL, PASSWORD)
        .await
        .assert_error(401, "wrong_password");
    operator
        .patch(
            &user,
            json!({"disabled": false, "email": "new@shop.test", "operator": true}),
        )
        .await
        .ok();
    assert_eq!(browser.status().await, 401);
    browser.sign_in("new@shop.test", PASSWORD).await.ok();
    for (method, body) in [
        (Method::PATCH, json!({"operator": false})),
        (Method::PATCH, json!({"disabled": true})),
        (Method::DELETE, Value::Null),
    ] {
        browser
            .send(method, &user, body)
            .await
            .assert_error(409, "last_owner");
    }
    let audit = browser.get("/api/v1/audit").await.ok().to_string();
    assert!(
        audit.contains("removed the second factor") && audit.contains("disabled the account"),
        "{audit}"
    );
    assert!(!audit.contains("argon2"), "{audit}");
}
