//! Tests that with open sign-up, only members and confirmed addresses receive a team's emails.

use serde_json::json;

use super::{
    Browser, INSPECT_LINK, USE_LINK,
    links::{next_mail, start_with_mail},
    new_user, operator, token_in,
};

const REPORTS: &str = "/api/v1/sites/shop.test/reports";

#[tokio::test]
async fn a_stranger_is_asked_once_and_gets_reports_only_after_confirming() {
    let (node, mut smtp) = start_with_mail("open");
    let owner = new_user(&node, "jo@shop.test").await;
    owner.add_site("shop.test").await;
    let add = async |name: &str, mail: &[&str]| {
        owner
            .post(
                REPORTS,
                json!({"name": name, "every": "week", "mail": mail}),
            )
            .await
            .ok()["unconfirmed"]
            .take()
    };
    assert_eq!(
        add("See https://offer.test", &["sam@mail.test"]).await,
        json!(["sam@mail.test"])
    );
    let request = next_mail(&mut smtp, "sam@mail.test").await;
    assert!(
        !request.contains("offer") && !request.contains("shop.test"),
        "{request}"
    );
    add("Second", &["sam@mail.test", "jo@shop.test"]).await;
    assert_eq!(smtp.inbox.next().await["to"], json!(["jo@shop.test"]));

    let (stranger, link) = (Browser::new(&node), json!({"token": token_in(&request)}));
    assert_eq!(
        stranger.post(INSPECT_LINK, link.clone()).await.ok()["kind"],
        "recipient"
    );
    stranger.post(USE_LINK, link.clone()).await.ok();
    assert_eq!(stranger.status().await, 401);
    stranger
        .post(USE_LINK, link)
        .await
        .assert_error(404, "invalid_link");
    assert!(add("Third", &["sam@mail.test"]).await.is_null());
    let report = smtp.inbox.next().await;
    assert!(
        report["to"] == json!(["sam@mail.test"]) && report.to_string().contains("Third"),
        "{report}"
    );

    let other = new_user(&node, "kim@other.test").await;
    other.add_site("other.test").await;
    let report =
        json!({"name": "Weekly", "every": "week", "mail": ["sam@mail.test", "jo@shop.test"]});
    assert_eq!(
        other
            .post("/api/v1/sites/other.test/reports", report.clone())
            .await
            .ok()["unconfirmed"],
        report["mail"]
    );
}

#[tokio::test]
async fn a_disabled_account_is_not_asked_for_consent() {
    let (node, mut smtp) = start_with_mail("open");
    let owner = new_user(&node, "jo@shop.test").await;
    owner.add_site("shop.test").await;
    let disabled = new_user(&node, "kim@mail.test").await.user_id().await;
    operator(&node)
        .patch(
            &format!("/api/v1/users/{disabled}"),
            json!({"disabled": true}),
        )
        .await
        .ok();
    for (name, address) in [("First", "kim@mail.test"), ("Second", "sam@mail.test")] {
        owner
            .post(
                REPORTS,
                json!({"name": name, "every": "week", "mail": [address]}),
            )
            .await
            .ok();
    }
    next_mail(&mut smtp, "sam@mail.test").await;
}
