//! A ring of one node, which is enough for all that does not depend on others.

use std::collections::BTreeSet;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::{Duration, sleep};

use super::{
    add_site,
    erasures::{cli, refused, until_state},
    events::{JANE, View, other, send, view},
    files::{assert_clean, places, until_found},
    reports::{numbers, query, until_equal, until_numbers},
    start,
};
use crate::support::{
    TestNode,
    ring::{BROWSER, SITE, visitor_of},
    traces::Traces,
};

const OTHER: &str = "other.test";

#[tokio::test]
async fn people_are_gone_from_a_node_and_its_files_and_so_is_a_deleted_site() {
    let (node, token) = start().await;
    add_site(&node, SITE).await;
    let before = add_site(&node, OTHER).await;
    for count in 0..10 {
        send(&node, &token, &other(count)).await;
    }
    let expect = until_numbers(&node, &token).await;
    let people = [
        view(900, "/only-bob-was-here", "phone of bob", ""),
        view(901, "/only-carol-was-here", "phone of carol", ""),
        view(902, "/only-jane-was-here", "phone of jane", JANE),
        View {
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
        [0, 1, 2, 3].map(|person| Traces::of(&[&people[person].page], &[visitors[person]]));
    for traces in [&bob, &carol, &jane, &of_other] {
        until_found(traces, &[&node], &token).await;
    }

    // Bob is named as his client named him, Carol as answers show her, Jane by her login; all at once.
    let visited = jiff::Timestamp::now().to_string();
    let erase = |by: &str, whom: &str| {
        let begun = cli(&node, &["erase", "--site", SITE, by, whom, "--detach"]);
        begun["id"].as_str().unwrap().to_owned()
    };
    let begun = [
        erase("--visitor", "phone of bob"),
        erase("--visitor", &format!("{:016x}", visitors[1])),
        erase("--user", JANE),
    ];
    for id in &begun {
        until_state(&node, &token, id, &["done"]).await;
    }
    let names = Traces::of(&[JANE, "phone of"], &[]);
    for traces in [&bob, &carol, &jane, &names] {
        assert_clean(traces, &node);
    }
    until_equal(&node, &token, &expect).await;

    // A copy that comes late is in the log for a while, and nowhere else.
    let late = View {
        time: Some(visited),
        ..people[0].clone()
    };
    send(&node, &token, &late).await;
    assert_eq!(numbers(&node, &token, SITE).await.unwrap(), expect);
    sleep(Duration::from_secs(4)).await;
    node.admin(Method::POST, "/api/v1/archive/seal", json!({}))
        .await;
    assert_eq!(numbers(&node, &token, SITE).await.unwrap(), expect);
    let found: BTreeSet<String> = places(&bob, &node).into_keys().collect();
    assert!(
        found.is_subset(&BTreeSet::from(["log".to_owned()])),
        "{found:?}"
    );

    // No event tells any more whose phone it was, and yet it is known when it comes back.
    let back = view(904, "/jane-is-back", "phone of jane", "");
    send(&node, &token, &back).await;
    let back = Traces::of(&["/jane-is-back"], &[visitors[2]]);
    until_found(&back, &[&node], &token).await;
    assert_ne!(numbers(&node, &token, SITE).await, Some(expect.clone()));
    let again = erase("--user", JANE);
    // That takes a minute.
    a_site_is_deleted(&node, &token, &before["id"], &of_other).await;
    let report = until_state(&node, &token, &again, &["done"]).await;
    assert_eq!(report["linked_visitors"], json!(1), "{report:#}");
    for traces in [&back, &bob] {
        assert_clean(traces, &node);
    }
    until_equal(&node, &token, &expect).await;
}

async fn a_site_is_deleted(node: &TestNode, token: &str, id: &Value, traces: &Traces) {
    let key = json!({"site": OTHER, "scope": "read", "name": "reader"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let reader = key["secret"].as_str().unwrap();
    assert!(numbers(node, reader, OTHER).await.is_some());
    let report = cli(node, &["site", "delete", "--site", OTHER, "--yes"]);
    assert_eq!(report["state"], json!("done"), "{report:#}");
    assert_clean(traces, node);
    let asked = query(OTHER, None).to_string();
    for (token, expect) in [
        (token, StatusCode::NOT_FOUND),
        (reader, StatusCode::UNAUTHORIZED),
    ] {
        let path = "/api/v2/query";
        let (status, answer) = node
            .send(Method::POST, path, Some(token), asked.clone())
            .await;
        assert_eq!(status, expect, "{answer}");
    }
    assert_eq!(beacon(node, OTHER).await, beacon(node, "never.test").await);
    let again = add_site(node, OTHER).await;
    assert_ne!(again["id"], *id);
    let (total, _) = numbers(node, token, OTHER).await.unwrap();
    assert!(
        total == json!([]) || total[0]["metrics"][2] == json!(0),
        "{total}"
    );
}

/// How a browser's event for a site is answered, whatever the site is called.
async fn beacon(node: &TestNode, domain: &str) -> (StatusCode, String) {
    let event = json!({"domain": domain, "name": "pageview", "url": "https://other.test/"});
    let sent = reqwest::Client::new()
        .post(format!("{}/api/event", node.http))
        .header("user-agent", BROWSER)
        .body(event.to_string());
    let answer = sent.send().await.unwrap();
    let (status, said) = (answer.status(), answer.text().await.unwrap());
    (status, said.replace(domain, ""))
}

#[tokio::test]
async fn what_cannot_be_erased_is_refused_with_its_reason() {
    let none = [("RINGTAIL_ARCHIVE", "none")];
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &none);
    add_site(&node, SITE).await;
    let user = ["--user", JANE];
    let of = |site| [&["erase", "--site", site][..], &user].concat();
    refused(&node, &of(SITE), "archives nothing");
    refused(&node, &of("no.test"), "no site");
    refused(
        &node,
        &["erase", "--site", SITE],
        "either `visitor` or `user`",
    );
    refused(&node, &["erase", "status", "7"], "no erasure");
    refused(&node, &["site", "delete", "--site", SITE], "--yes");
}
