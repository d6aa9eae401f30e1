//! Tests that a vendor's id which several sites have never delivers an event to another team.

use reqwest::Method;
use serde_json::{Value, json};

use super::{Browser, SITES, TestNode, new_user, operator};
use crate::{numbers::FIREFOX, support::ring::wait_until};

/// Adds a site with Matomo's id 1, and returns the path of that source.
async fn add_matomo_site(owner: &Browser, domain: &str) -> String {
    owner.add_site(domain).await;
    let path = format!("{SITES}/{domain}/sources");
    let source = json!({"vendor": "matomo", "public_id": "1"});
    format!("{path}/{}", owner.post(&path, source).await.ok()["id"])
}

/// Sends an event with Matomo's id 1 and returns whether a site took it. An empty host means no page.
async fn is_accepted(node: &TestNode, host: &str) -> bool {
    let page = match host {
        "" => String::new(),
        host => format!("&url=https://{host}/"),
    };
    let client = Browser::new(node).with_headers(&[("user-agent", FIREFOX)]);
    let path = format!("/matomo.php?idsite=1&_id=a&e_a=order&send_image=0{page}");
    let status = client.get(&path).await.status;
    assert!(matches!(status, 204 | 401), "{status}");
    status == 204
}

async fn wait_for_hosts(node: &TestNode, site: &str, expected: &[&str]) {
    let query = json!({"site_id": site, "date_range": "all", "metrics": ["events"],
        "dimensions": ["event:hostname"], "order_by": [["event:hostname", "asc"]]});
    wait_until(async || {
        let report = operator(node)
            .post("/api/v2/query", query.clone())
            .await
            .ok();
        let rows = report["results"].as_array().unwrap().iter();
        rows.map(|row| row["dimensions"][0].clone())
            .collect::<Value>()
            == json!(expected)
    })
    .await;
}

#[tokio::test]
async fn teams_with_the_same_id_get_only_events_of_their_own_domains() {
    let node = TestNode::in_process();
    let baker = new_user(&node, "owner@bakery.test").await;
    let florist = new_user(&node, "owner@flowers.test").await;
    add_matomo_site(&baker, "bakery.test").await;
    add_matomo_site(&florist, "flowers.test").await;
    for (host, expected) in [
        ("pay.eu.flowers.test", true),
        ("order.bakery.test", true),
        ("payments.test", false),
        ("", false),
    ] {
        assert_eq!(is_accepted(&node, host).await, expected, "{host:?}");
    }
    let beacon = json!({"d": "matomo:1", "n": "order", "u": "https://cart.flowers.test/"});
    let script = Browser::new(&node).with_headers(&[("user-agent", FIREFOX)]);
    script.post("/api/event", beacon).await.ok();
    wait_for_hosts(
        &node,
        "flowers.test",
        &["cart.flowers.test", "pay.eu.flowers.test"],
    )
    .await;

    florist.delete(&format!("{SITES}/flowers.test")).await.ok();
    for (host, expected) in [("flowers.test", false), ("", false), ("bakery.test", true)] {
        assert_eq!(is_accepted(&node, host).await, expected, "{host:?}");
    }
    wait_for_hosts(&node, "bakery.test", &["bakery.test", "order.bakery.test"]).await;

    // The next site with the id does not inherit the pages of the deleted ones.
    baker.delete(&format!("{SITES}/bakery.test")).await.ok();
    add_matomo_site(&florist, "roses.test").await;
    assert!(!is_accepted(&node, "bakery.test").await && !is_accepted(&node, "").await);
}

#[tokio::test]
async fn the_only_team_gets_no_events_of_the_operators_sites() {
    let node = TestNode::in_process();
    let baker = new_user(&node, "owner@bakery.test").await;
    add_matomo_site(&baker, "bakery.test").await;
    assert!(is_accepted(&node, "").await);
    node.admin(Method::POST, SITES, json!({"domain": "ops.test"}))
        .await;
    assert!(!is_accepted(&node, "checkout.ops.test").await && !is_accepted(&node, "").await);
    assert!(is_accepted(&node, "order.bakery.test").await);
}

#[tokio::test]
async fn first_site_gets_unidentified_events_until_another_team_has_the_id() {
    let node = TestNode::in_process();
    let agency = new_user(&node, "agency@shop.test").await;
    let first = add_matomo_site(&agency, "first.test").await;
    let second = add_matomo_site(&agency, "second.test").await;
    let is_first_shared = async || {
        let (sources, _) = first.rsplit_once('/').unwrap();
        agency.get(sources).await.ok()["sources"][0]["is_shared"] == true
    };
    assert!(is_accepted(&node, "").await && is_accepted(&node, "staging.test").await);
    assert!(!is_first_shared().await);

    let team = agency
        .post("/api/v1/teams", json!({"name": "Client"}))
        .await
        .ok();
    let transfer = format!("{SITES}/second.test/transfer");
    agency
        .post(&transfer, json!({"team": team["id"]}))
        .await
        .ok();
    assert!(!is_accepted(&node, "").await && !is_accepted(&node, "staging.test").await);
    assert!(is_first_shared().await);

    agency.delete(&second).await.ok();
    assert!(!is_accepted(&node, "").await && !is_accepted(&node, "second.test").await);
    assert!(is_accepted(&node, "first.test").await);
}
