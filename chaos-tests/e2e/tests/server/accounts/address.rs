//! Tests of changing and reserving an address, and of the emails about an account.

use serde_json::json;

use super::{
    Browser, OTHER_PASSWORD, PASSWORD, SESSION, TestNode, USE_LINK, enable_totp,
    links::{next_mail, start_with_mail},
    new_user, operator, signed_in, token_in,
};

#[tokio::test]
async fn a_new_address_is_confirmed_first_and_the_former_one_is_told() {
    let (node, mut smtp) = start_with_mail("invitation");
    let user = new_user(&node, "jo@shop.test").await;
    new_user(&node, "taken@shop.test").await;
    user.add_site("shop.test").await;
    let (reports, report) = (
        "/api/v1/sites/shop.test/reports",
        json!({"name": "Weekly", "every": "week", "mail": ["jo@shop.test"], "muted": true}),
    );
    user.post(reports, report).await.ok();
    let change = async |email: &str, password: &str| {
        user.post(
            "/api/v1/account/email",
            json!({"email": email, "password": password}),
        )
        .await
    };
    change("new@shop.test", OTHER_PASSWORD)
        .await
        .assert_error(403, "wrong_password");
    change("new", PASSWORD)
        .await
        .assert_error(400, "invalid_email");
    change("taken@shop.test", PASSWORD).await.ok();
    assert!(
        !next_mail(&mut smtp, "taken@shop.test")
            .await
            .contains("/-/link#")
    );

    // The server defers the first email to this address.
    change("later@shop.test", PASSWORD).await.ok();
    let link = json!({"token": token_in(&next_mail(&mut smtp, "later@shop.test").await)});
    assert_eq!(
        user.get(SESSION).await.ok()["user"]["email"],
        "jo@shop.test"
    );
    user.post(USE_LINK, link.clone()).await.ok();
    assert!(
        next_mail(&mut smtp, "jo@shop.test")
            .await
            .contains("address")
    );
    assert_eq!(user.status().await, 401);
    assert!(user.post(USE_LINK, link).await.status >= 400);
    let reports = signed_in(&node, "later@shop.test")
        .await
        .get(reports)
        .await
        .ok();
    assert_eq!(reports["reports"][0]["mail"], json!(["later@shop.test"]));
}

#[tokio::test]
async fn a_user_is_told_of_a_new_password_and_a_second_factor() {
    let (node, mut smtp) = start_with_mail("invitation");
    let user = new_user(&node, "jo@shop.test").await;
    user.post(
        "/api/v1/account/password",
        json!({"password": PASSWORD, "new_password": PASSWORD}),
    )
    .await
    .ok();
    let mail = smtp.inbox.next().await;
    assert_eq!(mail["headers"]["MIME-Version"], "1.0");
    assert!(
        mail["text"].as_str().unwrap().contains("password"),
        "{mail}"
    );
    enable_totp(&user).await;
    assert!(
        next_mail(&mut smtp, "jo@shop.test")
            .await
            .contains("second factor")
    );
}

#[tokio::test]
async fn an_unconfirmed_address_is_not_reserved() {
    let node = TestNode::in_process();
    let (user, impostor) = (new_user(&node, "jo@shop.test").await, Browser::new(&node));
    let token = user
        .invite(&user.add_site("shop.test").await, json!({"role": "viewer"}))
        .await;
    impostor
        .post(
            USE_LINK,
            json!({"token": token, "email": "director@firm.test", "password": OTHER_PASSWORD}),
        )
        .await
        .ok();
    let director = new_user(&node, "director@firm.test").await;
    let former = impostor.get(SESSION).await.ok()["user"].take();
    assert_ne!(former["id"], director.user_id().await);
    assert!(
        former["email"].as_str().unwrap().ends_with(".invalid"),
        "{former}"
    );
    operator(&node)
        .post("/api/v1/users", json!({"email": "director@firm.test"}))
        .await
        .assert_error(409, "email_taken");
}
