//! Erasure tests that need only one node.

use std::collections::BTreeSet;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::Duration;

use super::{
    add_site,
    erasures::{assert_command_fails, cli, pass_grace_period, wait_for_state},
    events::{JANE, PageView, send, unrelated_view, view},
    files::{assert_clean, matches_by_folder, wait_until_stored},
    reports::{query, site_metrics, wait_for_expected_metrics, wait_for_metrics},
    start,
};
use crate::support::{
    Host, TestNode,
    data_search::DataSearch,
    http_client,
    ring::{BROWSER, SITE, visitor_of},
};

const OTHER: &str = "other.test";

#[tokio::test]
async fn erased_people_and_a_deleted_site_leave_no_data_in_files() {
    let (node, token) = start(Host::InProcess).await;
    add_site(&node, SITE).await;
    let before = add_site(&node, OTHER).await;
    for count in 0..10 {
        send(&node, &token, &unrelated_view(count)).await;
    }
    let expected = wait_for_metrics(&node, &token).await;
    let people = [
        view(900, "/only-bob-was-here", "phone of bob", ""),
        view(901, "/only-carol-was-here", "phone of carol", ""),
        view(902, "/only-jane-was-here", "phone of jane", JANE),
        PageView {
            site: OTHER,
            ..view(903, "/nobody-may-know-of-this", "phone of bob", "")
        },
    ];
    let mut visitors = Vec::new();
    for view in &people {
        send(&node, &token, view).await;
        visitors.push(visitor_of(&node, &token, view.site, view.id()).await);
    }
    let [bob, carol, jane, of_other] =
        [0, 1, 2, 3].map(|person| DataSearch::new(&[&people[person].page], &[visitors[person]]));
    // Jane's laptop is linked to her only by a login after its order.
    let events = json!([
        {"name": "purchase", "visitor": "laptop", "order_id": "order-of-jane", "items": [{"name": "gift-for-jane"}]},
        {"name": "identify", "visitor": "laptop", "user_id": JANE},
    ]);
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": events}),
    )
    .await;
    let order = DataSearch::new(&["order-of-jane", "gift-for-jane"], &[]);
    for search in [&bob, &carol, &jane, &of_other, &order] {
        wait_until_stored(search, &[&node], &token).await;
    }

    // Erase all three at once: Bob by his client-supplied id, Carol by the visitor id shown in responses, and Jane by
    // her user id.
    let visited = jiff::Timestamp::now().to_string();
    let erase = |by: &str, identity: &str| {
        let started = cli(&node, &["erase", "--site", SITE, by, identity, "--detach"]);
        started["id"].as_str().unwrap().to_owned()
    };
    let started = [
        erase("--visitor", "phone of bob"),
        erase("--visitor", &format!("{:016x}", visitors[1])),
        erase("--user", JANE),
    ];
    pass_grace_period(&node).await;
    for id in &started {
        wait_for_state(&node, &token, id, &["done"]).await;
    }
    let names = DataSearch::new(&[JANE, "phone of"], &[]);
    for search in [&bob, &carol, &jane, &names, &order] {
        assert_clean(search, &node);
    }
    wait_for_expected_metrics(&node, &token, &expected).await;

    // A late copy of an erased event stays in the log for a while, but is stored nowhere else.
    let late = PageView {
        time: Some(visited),
        ..people[0].clone()
    };
    send(&node, &token, &late).await;
    assert_eq!(site_metrics(&node, &token, SITE).await.unwrap(), expected);
    node.advance(Duration::from_secs(4)).await;
    node.admin(Method::POST, "/api/v1/archive/seal", json!({}))
        .await;
    assert_eq!(site_metrics(&node, &token, SITE).await.unwrap(), expected);
    let found: BTreeSet<String> = matches_by_folder(&bob, &node).into_keys().collect();
    assert!(
        found.is_subset(&BTreeSet::from(["log".to_owned()])),
        "{found:?}"
    );

    // No remaining event links the phone to Jane, but the link is still recognized when the phone returns.
    let back = view(904, "/jane-is-back", "phone of jane", "");
    send(&node, &token, &back).await;
    let back = DataSearch::new(&["/jane-is-back"], &[visitors[2]]);
    wait_until_stored(&back, &[&node], &token).await;
    assert_ne!(
        site_metrics(&node, &token, SITE).await,
        Some(expected.clone())
    );
    let again = erase("--user", JANE);
    pass_grace_period(&node).await;
    assert_site_deletion(&node, &token, &before["id"], &of_other).await;
    let report = wait_for_state(&node, &token, &again, &["done"]).await;
    assert_eq!(report["linked_visitors"], json!(2), "{report:#}");
    for search in [&back, &bob] {
        assert_clean(search, &node);
    }
    wait_for_expected_metrics(&node, &token, &expected).await;
}

async fn assert_site_deletion(node: &TestNode, token: &str, id: &Value, search: &DataSearch) {
    let key = json!({"site": OTHER, "scope": "read", "name": "reader"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let reader = key["secret"].as_str().unwrap();
    assert!(site_metrics(node, reader, OTHER).await.is_some());
    let report = cli(node, &["site", "delete", "--site", OTHER, "--yes"]);
    assert_eq!(report["state"], json!("done"), "{report:#}");
    assert_clean(search, node);
    let request = query(OTHER, None).to_string();
    for (token, expected) in [
        (token, StatusCode::NOT_FOUND),
        (reader, StatusCode::UNAUTHORIZED),
    ] {
        let path = "/api/v2/query";
        let (status, response) = node
            .send(Method::POST, path, Some(token), request.clone())
            .await;
        assert_eq!(status, expected, "{response}");
    }
    assert_eq!(beacon(node, OTHER).await, beacon(node, "never.test").await);
    let again = add_site(node, OTHER).await;
    assert_ne!(again["id"], *id);
    let (total, _) = site_metrics(node, token, OTHER).await.unwrap();
    assert!(
        total == json!([]) || total[0]["metrics"][2] == json!(0),
        "{total}"
    );
}

/// Returns the response to a browser event for a site, with the domain removed from the body.
async fn beacon(node: &TestNode, domain: &str) -> (StatusCode, String) {
    let event = json!({"domain": domain, "name": "pageview", "url": "https://other.test/"});
    let sent = http_client()
        .post(format!("{}/api/event", node.http))
        .header("user-agent", BROWSER)
        .body(event.to_string());
    let response = sent.send().await.unwrap();
    let (status, text) = (response.status(), response.text().await.unwrap());
    (status, text.replace(domain, ""))
}

#[tokio::test]
async fn invalid_erasure_is_rejected_with_a_reason() {
    let none = [("RINGTAIL_ARCHIVE", "none")];
    let node = TestNode::in_process_with(&none);
    add_site(&node, SITE).await;
    let user = ["--user", JANE];
    let of = |site| [&["erase", "--site", site][..], &user].concat();
    assert_command_fails(&node, &of(SITE), "has no archive");
    assert_command_fails(&node, &of("no.test"), "no site");
    assert_command_fails(
        &node,
        &["erase", "--site", SITE],
        "exactly one of `visitor` and `user`",
    );
    assert_command_fails(&node, &["erase", "status", "7"], "no erasure");
    assert_command_fails(&node, &["site", "delete", "--site", SITE], "--yes");
}

#[tokio::test]
async fn an_erasure_takes_all_copies_of_an_order_and_spares_the_other_user_of_a_device() {
    let (node, token) = start(Host::InProcess).await;
    add_site(&node, SITE).await;
    let ago = |minutes: i64| jiff::Timestamp::now().as_second() - minutes * 60;
    let events = json!([
        {"name": "identify", "visitor": "tablet", "user_id": JANE, "time": ago(50)},
        {"name": "purchase", "visitor": "tablet", "order_id": "order-of-jane", "time": ago(49)},
        {"name": "purchase", "order_id": "order-of-jane", "props": {"customer": "K-20417"}, "time": ago(48)},
        {"name": "purchase", "visitor": "jane@mail.test", "order_id": "#order-of-jane", "time": ago(47)},
        {"name": "Order Shipped", "order_id": "#order-of-jane", "time": ago(9)},
        {"name": "identify", "visitor": "tablet", "user_id": "bob", "time": ago(3)},
        {"name": "purchase", "id": "7", "visitor": "tablet", "order_id": "order-of-bob", "time": ago(2)},
    ]);
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": events}),
    )
    .await;
    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    wait_for_state(&node, &token, started["id"].as_str().unwrap(), &["done"]).await;
    let query = json!({"site_id": SITE, "date_range": "all", "metrics": ["events", "orders"]});
    assert_eq!(node.metrics(query).await, json!([1, 1]));
    let export = String::from_utf8(
        node.cli(&["export", "--site", SITE, "--range", "all"])
            .stdout,
    )
    .unwrap();
    assert!(
        export.contains("order-of-bob") && !export.contains("order-of-jane"),
        "{export}"
    );
    // The erasure has purged the log, so the fields come from the archive.
    let lookup = format!("/api/v1/events/7?site={SITE}&name=purchase");
    let found = node.admin(Method::GET, &lookup, json!({})).await;
    assert_eq!(found["event"]["name"], "purchase", "{found}");
}

#[tokio::test]
async fn an_erasure_follows_aliases_but_not_to_a_stranger() {
    const SECRET: &str = "only-servers-know-this";
    let (node, token) = start(Host::InProcess).await;
    add_site(&node, SITE).await;
    let source = json!({"vendor": "segment", "public_id": "public", "secret": SECRET});
    node.admin(
        Method::POST,
        &format!("/api/v1/sites/{SITE}/sources"),
        source,
    )
    .await;
    let track = |user| json!({"type": "track", "event": "Seen", "anonymousId": format!("phone of {user}"), "userId": user});
    let alias = |former, user| json!({"type": "alias", "previousId": former, "userId": user});
    let anonymous = json!({"type": "track", "event": "Seen", "anonymousId": "phone of jane-3"});
    let by_server = ["jane-1", "jane-2", "jane-3", "bob"].map(track).into_iter();
    let by_server = by_server.chain([
        alias("jane-1", "jane-2"),
        alias("jane-2", "jane-3"),
        anonymous,
    ]);
    let by_browser = vec![
        track("mallory"),
        track("pat"),
        alias("pat", "mallory"),
        alias("mallory", "bob"),
        alias("bob", "jane-1"),
    ];
    for (key, batch) in [(SECRET, by_server.collect()), ("public", by_browser)] {
        let body = json!({"writeKey": key, "batch": batch}).to_string();
        let (status, response) = node.send(Method::POST, "/v1/batch", None, body).await;
        assert_eq!(status, StatusCode::OK, "{response}");
    }
    let query = json!({"site_id": SITE, "date_range": "all", "metrics": ["events", "users"]});
    assert_eq!(node.metrics(query.clone()).await, json!([7, 2]));

    let erasures = ["jane-2", "mallory"].map(|user| {
        cli(
            &node,
            &["erase", "--site", SITE, "--user", user, "--detach"],
        )
    });
    for started in erasures {
        wait_for_state(&node, &token, started["id"].as_str().unwrap(), &["done"]).await;
    }
    assert_eq!(node.metrics(query).await, json!([2, 2]));
    let export = node
        .cli(&["export", "--site", SITE, "--range", "all"])
        .stdout;
    let export = String::from_utf8(export).unwrap();
    assert!(export.contains("bob"), "{export}");
    assert!(
        !export.contains("jane") && !export.contains("mallory"),
        "{export}"
    );
}
