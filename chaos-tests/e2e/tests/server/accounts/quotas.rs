//! Tests that the sites and teams of one user share their limits, and that usage outlasts a site.

use std::time::Duration;

use anyhow::ensure;
use serde_json::{Value, json};

use super::{ACCEPT, Browser, SITES, TestNode, grant, new_user, operator, send_events, team_id};
use crate::support::{http_client, wait_for};

const DEFAULTS: &str = "/api/v1/quota";

async fn views(node: &TestNode, site: &str, count: usize) -> u64 {
    send_events(node, site, vec![json!({}); count]).await
}

/// Adds `a.test` and `b.test` in two teams of one user.
async fn user_with_two_teams(node: &TestNode) -> (Browser, [String; 2]) {
    let user = new_user(node, "jo@shop.test").await;
    let teams = [user.add_site("a.test").await, user.add_team().await];
    user.post(
        SITES,
        json!({"domain": "b.test", "team": team_id(&teams[1])}),
    )
    .await
    .ok();
    (user, teams)
}

/// Returns the site, team, events and `former` of each entry of the month's usage.
async fn usage(caller: &Browser) -> Value {
    let page = caller.get("/api/v1/usage").await.ok();
    let entries = page["sites"].as_array().unwrap().iter();
    entries
        .map(|it| json!([it["site"], it["team"], it["events"], it["former"] == true]))
        .collect()
}

#[tokio::test]
async fn new_sites_and_teams_do_not_reset_the_monthly_limit() {
    let node = TestNode::in_process();
    let ((user, teams), admin) = (user_with_two_teams(&node).await, operator(&node));
    let (mut sent, limit) = (
        views(&node, "a.test", 6).await,
        json!({"events_per_month": 10}),
    );
    sent += views(&node, "b.test", 4).await;
    let deletion = user.delete("/api/v1/sites/b.test").await.ok();
    let progress = format!("/api/v1/erasures/{}", deletion["id"].as_str().unwrap());
    user.get(&progress).await.ok();
    user.delete(&teams[1]).await.ok();
    user.add_site("b.test").await;
    admin.patch(DEFAULTS, limit).await.ok();
    assert_eq!(
        (
            user.get(&format!("{}/usage", teams[0])).await.ok()["events"].as_u64(),
            sent
        ),
        (Some(10), 10)
    );
    wait_for(async || {
        ensure!(views(&node, "b.test", 1).await == 0);
        Ok(())
    })
    .await;
    assert_eq!(views(&node, "a.test", 1).await, 0);

    let other = new_user(&node, "sam@other.test").await;
    other.add_site("other.test").await;
    assert_eq!(other.get(&progress).await.status, 404);
    assert_eq!(views(&node, "other.test", 1).await, 1);
    admin
        .patch(
            "/api/v1/sites/a.test/quota",
            json!({"events_per_month": 20}),
        )
        .await
        .ok();
    assert_eq!(views(&node, "a.test", 1).await, 1);
}

#[tokio::test]
async fn each_event_is_billed_once_to_the_team_that_had_the_site() {
    let node = TestNode::in_process();
    let (seller, buyer) = (
        new_user(&node, "jo@shop.test").await,
        new_user(&node, "sam@other.test").await,
    );
    let (first, second) = (
        team_id(&seller.add_site("a.test").await),
        team_id(&buyer.add_team().await),
    );
    views(&node, "a.test", 5).await;
    let token = seller
        .invite(
            "/api/v1/sites/a.test",
            json!({"role": "owner", "transfer": true}),
        )
        .await;
    buyer.post(ACCEPT, json!({"token": token})).await.ok();
    buyer
        .patch("/api/v1/sites/a.test", json!({"domain": "b.test"}))
        .await
        .ok();
    views(&node, "b.test", 3).await;
    assert_eq!(usage(&seller).await, json!([["a.test", first, 5, true]]));
    assert_eq!(usage(&buyer).await, json!([["b.test", second, 3, false]]));

    let deleted = buyer
        .post("/api/v1/sites/b.test/delete-restorably", json!({}))
        .await
        .ok();
    assert_eq!(usage(&buyer).await, json!([["b.test", second, 3, true]]));
    let restore = format!(
        "/api/v1/deleted-sites/{}/restore",
        deleted["id"].as_str().unwrap()
    );
    buyer.post(&restore, json!({})).await.ok();
    views(&node, "b.test", 1).await;
    let admin = operator(&node);
    admin
        .post("/api/v1/sites/b.test/transfer", json!({"team": first}))
        .await
        .ok();
    views(&node, "b.test", 2).await;
    admin.delete("/api/v1/sites/b.test").await.ok();
    assert_eq!(
        usage(&admin).await,
        json!([["b.test", first, 7, true], ["b.test", second, 4, true]])
    );

    let page = admin.get("/api/v1/usage").await.ok();
    node.advance(Duration::from_hours(70 * 24)).await;
    let month = format!(
        "/api/v1/usage?month={}",
        page["sites"][0]["month"].as_str().unwrap()
    );
    assert_eq!(
        (admin.get(&month).await.ok(), usage(&admin).await),
        (page, json!([]))
    );
}

#[tokio::test]
async fn a_share_covers_all_teams_of_their_sponsor_unless_a_team_has_its_own() {
    let node = TestNode::in_process();
    let ((user, teams), admin) = (user_with_two_teams(&node).await, operator(&node));
    admin
        .patch(DEFAULTS, json!({"subscriptions": 1}))
        .await
        .ok();
    let stream = http_client().get(format!("{}/api/v1/subscribe?site=a.test", node.http));
    let _stream = stream
        .bearer_auth(user.add_key("a.test", "read").await)
        .send()
        .await
        .unwrap()
        .error_for_status()
        .unwrap();
    let member = new_user(&node, "sam@shop.test").await;
    grant(&node, &teams[1], "sam@shop.test", "owner").await;
    let export = async || {
        member
            .get("/api/v1/sites/b.test/events?range=day")
            .await
            .status
    };
    assert_eq!(export().await, 503);
    let quota = format!("{}/quota", teams[1]);
    admin.patch(&quota, json!({"subscriptions": 1})).await.ok();
    assert_eq!(export().await, 200);
    admin
        .patch(&quota, json!({"subscriptions": null}))
        .await
        .ok();
    assert_eq!(export().await, 503);
    user.delete(&format!("{}/membership", teams[1])).await.ok();
    assert_eq!(export().await, 503);
    member.add_site("c.test").await;
    assert_eq!(export().await, 200);
}

#[tokio::test]
async fn sites_keys_records_and_changes_are_counted_across_teams() {
    let node = TestNode::in_process();
    let ((user, teams), admin) = (user_with_two_teams(&node).await, operator(&node));
    admin
        .patch(DEFAULTS, json!({"sites": 2, "keys": 2, "record_bytes": 50}))
        .await
        .ok();
    let keys = [
        user.add_key("a.test", "admin").await,
        user.add_key("b.test", "admin").await,
    ];
    let note = json!({"at": "2026-01-01", "text": "Sale"});
    user.post("/api/v1/sites/a.test/annotations", note.clone())
        .await
        .ok();
    for (path, body) in [
        (SITES, json!({"domain": "c.test"})),
        ("/api/v1/keys", json!({"site": "b.test", "scope": "read"})),
        ("/api/v1/sites/b.test/annotations", note),
    ] {
        user.post(path, body)
            .await
            .assert_error(409, "limit_reached");
    }
    user.post(
        "/api/v1/sites/b.test/transfer",
        json!({"team": team_id(&teams[0])}),
    )
    .await
    .ok();

    admin
        .patch(DEFAULTS, json!({"changes_per_minute": 1}))
        .await
        .ok();
    node.advance(Duration::from_mins(10)).await;
    let mut statuses = Vec::new();
    for (key, site) in [(&keys[0], "a"), (&keys[0], "a"), (&keys[1], "b")] {
        statuses.push(
            Browser::with_key(&node, key)
                .patch(&format!("{SITES}/{site}.test"), json!({}))
                .await
                .status,
        );
    }
    assert_eq!(statuses, [200, 200, 429]);
}

#[tokio::test]
async fn a_suspended_team_cannot_use_move_or_add_sites() {
    let node = TestNode::in_process();
    let ((user, teams), admin) = (user_with_two_teams(&node).await, operator(&node));
    let token = user
        .invite(
            "/api/v1/sites/a.test",
            json!({"role": "owner", "transfer": true}),
        )
        .await;
    admin
        .patch("/api/v1/sites/a.test/quota", json!({"suspended": false}))
        .await
        .ok();
    let quota = format!("{}/quota", teams[0]);
    admin.patch(&quota, json!({"suspended": true})).await.ok();
    assert_eq!(
        [
            views(&node, "a.test", 1).await,
            views(&node, "b.test", 1).await
        ],
        [0, 1]
    );
    for (path, body) in [
        (SITES, json!({"domain": "c.test"})),
        ("/api/v1/teams", json!({"name": "Third"})),
        (
            "/api/v1/sites/a.test/transfer",
            json!({"team": team_id(&teams[1])}),
        ),
        (ACCEPT, json!({"token": token})),
    ] {
        assert_eq!(user.post(path, body).await.status, 403, "{path}");
    }
    admin.patch(&quota, json!({"suspended": null})).await.ok();
    assert_eq!(views(&node, "a.test", 1).await, 1);
}

#[tokio::test]
async fn team_quotas_and_former_usage_survive_a_restart() {
    let node = TestNode::start();
    let (user, teams) = user_with_two_teams(&node).await;
    views(&node, "b.test", 4).await;
    user.delete("/api/v1/sites/b.test").await.ok();
    let team = team_id(&teams[0]).to_string();
    assert!(
        node.cli(&["quota", "set", "--team", &team, "keys=7"])
            .status
            .success()
    );
    let node = TestNode::start_in(node.terminate().await, &[]);
    let admin = operator(&node);
    assert_eq!(
        admin.get("/api/v1/sites/a.test/quota").await.ok()["limits"]["keys"],
        7
    );
    let usage = admin.get(&format!("{}/usage", teams[0])).await.ok();
    assert_eq!([&usage["events"], &usage["teams"]], [4, 2]);
}
