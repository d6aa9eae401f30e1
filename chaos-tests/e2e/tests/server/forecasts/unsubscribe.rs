//! Tests of the unsubscribe links in emails.

use futures::future::join_all;
use reqwest::Method;
use serde_json::json;

use super::{REPORTS, receivers::SmtpServer, shop::SITE, wait_for_record};
use crate::support::{
    Host, TestNode, http_client,
    ring::{is_converged, wait_for_latest_features, wait_for_ring},
};

#[tokio::test(flavor = "multi_thread")]
async fn one_click_removes_only_its_recipient_at_any_node() {
    let mut smtp = SmtpServer::start("starttls");
    let first = TestNode::start_on(Host::Process, &smtp.environment());
    let token = first.token();
    let other = first.start_joining_with(&smtp.environment());
    first
        .admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    wait_for_ring(&first, &token, "settled", |ring| {
        (1..=2).any(|voters| is_converged(ring, voters))
    })
    .await;
    wait_for_latest_features(&first).await;
    let recipients = ["a@shop.test", "b@shop.test", "c@bücher.test"];
    first
        .admin(
            Method::POST,
            REPORTS,
            json!({"name": "Weekly", "every": "week", "mail": recipients}),
        )
        .await;
    let mut paths = Vec::new();
    for to in ["a@shop.test", "b@shop.test", "c@xn--bcher-kva.test"] {
        let mail = smtp.inbox.next().await;
        assert_eq!(
            (&mail["hello"], &mail["to"]),
            (&json!("stats.test"), &json!([to]))
        );
        assert_eq!(
            mail["headers"]["List-Unsubscribe-Post"],
            "List-Unsubscribe=One-Click"
        );
        let link = mail["headers"]["List-Unsubscribe"]
            .as_str()
            .unwrap()
            .trim_matches([' ', '<', '>']);
        for body in ["text", "html"].map(|kind| mail[kind].as_str().unwrap()) {
            assert!(
                body.contains(link) && body.contains("IP Geolocation by DB-IP"),
                "{body}"
            );
        }
        paths.push(link.strip_prefix("https://stats.test").unwrap().to_owned());
    }
    let click = async |path: &String| {
        let request = http_client().post(format!("{}{path}", other.http));
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        request
            .body("List-Unsubscribe=One-Click")
            .send()
            .await
            .unwrap()
            .status()
    };
    // The node that handled a write has applied it.
    let remaining =
        async || wait_for_record(&other, &token, REPORTS, "Weekly", |_| true).await["mail"].clone();

    let (status, page) = other.send(Method::GET, &paths[0], None, "").await;
    assert!(
        status == 200 && page.as_str().unwrap().contains("<form method=\"post\">"),
        "{page}"
    );
    assert_eq!(click(&format!("{}A", paths[0])).await, 404);
    assert_eq!(remaining().await, json!(recipients));
    for _ in 0..2 {
        assert_eq!(click(&paths[0]).await, 200);
        assert_eq!(remaining().await, json!(recipients[1..]));
    }
    // Concurrent clicks are all kept, and the report remains without recipients.
    assert_eq!(join_all(paths.iter().map(click)).await, [200; 3]);
    assert_eq!(remaining().await, json!([]));
}
