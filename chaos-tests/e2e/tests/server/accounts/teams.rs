//! Tests of teams, roles, transfers and the deletion of accounts.

use serde_json::{Value, json};
use tokio::time::timeout;

use super::{ACCEPT, Browser, PASSWORD, SITES, TestNode, column, grant, new_user, operator};
use crate::support::ring::TIMEOUT;

const SITE: &str = "/api/v1/sites/shop.test";
const DELETE_ACCOUNT: &str = "/api/v1/account/delete";

async fn domains(browser: &Browser) -> Value {
    column(&browser.get(SITES).await.ok()["sites"], "domain")
}

#[tokio::test]
async fn the_higher_of_the_team_role_and_the_site_role_applies() {
    let node = TestNode::in_process();
    let (owner, member) = (
        new_user(&node, "owner@shop.test").await,
        new_user(&node, "member@shop.test").await,
    );
    let team = owner.add_site("shop.test").await;
    assert_eq!(
        owner.add_site("https://www.second.test/cart?a=1").await,
        team
    );
    grant(&node, SITE, "member@shop.test", "editor").await;
    assert_eq!(domains(&member).await, json!(["shop.test"]));
    grant(&node, &team, "member@shop.test", "viewer").await;
    assert_eq!(
        column(&member.get(SITES).await.ok()["sites"], "role"),
        json!(["editor", "viewer"])
    );
    assert_eq!(
        column(&member.get("/api/v1/usage").await.ok()["sites"], "site"),
        json!(["shop.test"])
    );

    let id = owner.get(&team).await.ok()["id"].take();
    assert_eq!(
        member
            .post(SITES, json!({"domain": "third.test", "team": id}))
            .await
            .status,
        403
    );
    member
        .post(SITES, json!({"domain": "second.test"}))
        .await
        .assert_error(409, "domain_taken");
    member
        .patch(SITE, json!({"excluded_addresses": ["192.0.2.1"]}))
        .await
        .ok();
    for change in [
        json!({"domain": "a.test"}),
        json!({"aliases": []}),
        json!({"archive_days": 1}),
        json!({"public": true}),
        json!({"embed_origins": []}),
    ] {
        assert_eq!(
            member.patch(SITE, change.clone()).await.status,
            403,
            "{change}"
        );
    }
    member.delete(&format!("{SITE}/membership")).await.ok();
    let site = member.get(SITE).await.ok();
    assert_eq!(
        (&site["role"], &site["excluded_addresses"]),
        (&json!("viewer"), &json!([]))
    );
    member.delete(&format!("{team}/membership")).await.ok();
    assert_eq!(domains(&member).await, json!([]));

    operator(&node)
        .patch(&format!("{SITE}/quota"), json!({"suspended": true}))
        .await
        .ok();
    assert_eq!(
        [
            owner.get(SITE).await.status,
            owner.delete(SITE).await.status,
            owner.status().await
        ],
        [403, 403, 200]
    );
}

#[tokio::test]
async fn a_removed_owner_keeps_no_key_and_no_stream() {
    let node = TestNode::in_process();
    let (owner, leaver) = (
        new_user(&node, "owner@shop.test").await,
        new_user(&node, "leaver@shop.test").await,
    );
    let team = owner.add_site("shop.test").await;
    grant(&node, &team, "leaver@shop.test", "owner").await;
    let mut keys = Vec::new();
    for (creator, scope) in [
        (&leaver, "admin"),
        (&leaver, "read"),
        (&leaver, "write"),
        (&owner, "admin"),
    ] {
        let key = creator
            .post("/api/v1/keys", json!({"site": "shop.test", "scope": scope}))
            .await
            .ok();
        keys.push(Browser::with_key(&node, key["secret"].as_str().unwrap()));
    }
    assert_eq!(
        leaver
            .post("/api/v1/keys", json!({"scope": "read"}))
            .await
            .status,
        403
    );
    let mut streams = Vec::new();
    for route in ["realtime", "subscribe"] {
        let request = leaver
            .client
            .get(format!("{}/api/v1/{route}?site=shop.test", node.http));
        streams.push(
            request
                .header("cookie", leaver.cookie())
                .send()
                .await
                .unwrap()
                .error_for_status()
                .unwrap(),
        );
    }
    owner
        .delete(&format!("{team}/members/{}", leaver.user_id().await))
        .await
        .ok();
    for (key, expected) in keys.iter().zip([401, 401, 200, 200]) {
        assert_eq!(key.status().await, expected);
    }
    for stream in streams {
        timeout(TIMEOUT, stream.text()).await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_site_is_transferred_only_by_an_owner_of_its_team() {
    let node = TestNode::in_process();
    let (agency, client) = (
        new_user(&node, "agency@shop.test").await,
        new_user(&node, "client@shop.test").await,
    );
    agency.add_site("shop.test").await;
    let key = agency
        .post(
            "/api/v1/keys",
            json!({"site": "shop.test", "scope": "admin"}),
        )
        .await
        .ok();
    let key = Browser::with_key(&node, key["secret"].as_str().unwrap());
    let clients_team = client
        .post("/api/v1/teams", json!({"name": "Client"}))
        .await
        .ok()["id"]
        .take();
    let (transfer, offer) = (
        format!("{SITE}/transfer"),
        json!({"role": "owner", "transfer": true}),
    );
    assert_eq!(
        agency
            .post(&transfer, json!({"team": clients_team}))
            .await
            .status,
        404
    );
    grant(&node, SITE, "client@shop.test", "owner").await;
    for caller in [&client, &key] {
        assert_eq!(
            caller
                .post(&transfer, json!({"team": clients_team}))
                .await
                .status,
            403
        );
        assert_eq!(
            caller
                .post(&format!("{SITE}/invitations"), offer.clone())
                .await
                .status,
            403
        );
    }
    let archive = agency
        .post("/api/v1/teams", json!({"name": "Archive"}))
        .await
        .ok()["id"]
        .take();
    assert_eq!(
        agency.post(&transfer, json!({"team": archive})).await.ok()["team"]["name"],
        "Archive"
    );
    assert_eq!(key.status().await, 200);

    let (token, way_back) = (
        agency.invite(SITE, offer.clone()).await,
        agency.invite(SITE, offer).await,
    );
    grant(&node, SITE, "agency@shop.test", "owner").await;
    client.post(ACCEPT, json!({"token": token})).await.ok();
    assert_eq!(client.get(SITE).await.ok()["team"]["name"], "Client");
    assert_eq!(
        (agency.get(SITE).await.status, key.status().await),
        (404, 401)
    );
    agency
        .post(ACCEPT, json!({"token": way_back}))
        .await
        .assert_error(404, "invalid_link");
}

#[tokio::test]
async fn a_team_keeps_an_owner_and_an_account_is_deleted_with_its_empty_teams() {
    let node = TestNode::in_process();
    let (owner, member) = (
        new_user(&node, "owner@shop.test").await,
        new_user(&node, "member@shop.test").await,
    );
    let (team, proof) = (
        owner.add_site("shop.test").await,
        json!({"password": PASSWORD}),
    );
    owner
        .post("/api/v1/teams", json!({"name": "Empty"}))
        .await
        .ok();
    grant(&node, &team, "member@shop.test", "editor").await;
    let own_membership = format!("{team}/members/{}", owner.user_id().await);
    owner
        .patch(&own_membership, json!({"role": "viewer"}))
        .await
        .assert_error(409, "last_owner");
    owner
        .delete(&format!("{team}/membership"))
        .await
        .assert_error(409, "last_owner");
    owner
        .post(DELETE_ACCOUNT, proof.clone())
        .await
        .assert_error(409, "last_owner");
    owner
        .delete(&team)
        .await
        .assert_error(409, "team_has_sites");

    owner
        .patch(
            &format!("{team}/members/{}", member.user_id().await),
            json!({"role": "owner"}),
        )
        .await
        .ok();
    owner
        .post(DELETE_ACCOUNT, json!({}))
        .await
        .assert_error(403, "wrong_password");
    let copy = owner.at(&node);
    owner.post(DELETE_ACCOUNT, proof.clone()).await.ok();
    assert_eq!(copy.status().await, 401);
    assert_eq!(
        column(
            &member.get(&format!("{team}/members")).await.ok()["members"],
            "email"
        ),
        json!(["member@shop.test"])
    );
    assert_eq!(
        operator(&node).get("/api/v1/teams").await.ok()["teams"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    // A new account with the same address inherits nothing.
    assert_eq!(
        domains(&new_user(&node, "owner@shop.test").await).await,
        json!([])
    );

    member.delete(SITE).await.ok();
    member.post(DELETE_ACCOUNT, proof).await.ok();
    assert_eq!(
        operator(&node).get("/api/v1/teams").await.ok()["teams"],
        json!([])
    );
}

#[tokio::test]
async fn one_user_cannot_exhaust_sites_teams_or_the_audit_log() {
    let node = TestNode::in_process_with(&[("RINGTAIL_SITES_PER_TEAM_MAX", "1")]);
    let (user, operator) = (new_user(&node, "owner@shop.test").await, operator(&node));
    operator
        .patch("/api/v1/quota", json!({"audit_records": 5, "keys": 1}))
        .await
        .ok();
    user.add_site("shop.test").await;
    user.post(SITES, json!({"domain": "second.test"}))
        .await
        .assert_error(409, "limit_reached");
    let key = json!({"site": "shop.test", "scope": "write"});
    user.post("/api/v1/keys", key.clone()).await.ok();
    assert!(user.post("/api/v1/keys", key).await.body["error"].is_string());
    assert!(
        operator
            .get("/api/v1/audit")
            .await
            .ok()
            .to_string()
            .contains(r#""site 1":"shop.test""#)
    );
    for name in ["", " ", &"x".repeat(121)] {
        assert_eq!(
            user.post("/api/v1/teams", json!({"name": name}))
                .await
                .status,
            400
        );
    }
    for _ in 1..20 {
        user.post("/api/v1/teams", json!({"name": "Team"}))
            .await
            .ok();
    }
    user.post("/api/v1/teams", json!({"name": "Team"}))
        .await
        .assert_error(409, "limit_reached");
    let actors = column(&operator.get("/api/v1/audit").await.ok()["records"], "who").to_string();
    assert_eq!(actors.matches("(owner@shop.test)").count(), 5, "{actors}");

    operator
        .patch("/api/v1/quota", json!({"changes_per_minute": 1}))
        .await
        .ok();
    let changes =
        futures::future::join_all([(); 5].map(|()| user.patch(SITE, json!({"paused": true}))))
            .await;
    assert!(
        changes.iter().any(|reply| reply.status == 429),
        "{changes:?}"
    );
    user.delete("/api/v1/account/sessions").await.ok();
}

/// Follows the `next` cursors of a list with pages of two, and returns one field of all entries.
async fn all_pages(
    browser: &Browser,
    path: &str,
    search: &str,
    (list, field): (&str, &str),
) -> Value {
    let (mut all, mut after) = (Vec::new(), Some(String::new()));
    while let Some(cursor) = after {
        let query = reqwest::Url::parse_with_params(
            "http://node.test",
            [("limit", "2"), ("search", search), ("after", &cursor)],
        )
        .unwrap();
        let page = browser
            .get(&format!("{path}?{}", query.query().unwrap()))
            .await
            .ok();
        let entries = column(&page[list], field);
        assert!(entries.as_array().unwrap().len() <= 2, "{page}");
        all.extend(entries.as_array().unwrap().clone());
        after = page["next"].as_str().map(str::to_owned);
    }
    all.into()
}

#[tokio::test]
async fn lists_are_paged_and_searched() {
    let node = TestNode::in_process();
    let (owner, operator, mut team) = (
        new_user(&node, "owner@shop.test").await,
        operator(&node),
        String::new(),
    );
    for name in ["d", "b", "e", "a", "c"] {
        team = owner.add_site(&format!("{name}.shop.test")).await;
        let email = format!("m{name}@shop.test");
        operator
            .post("/api/v1/users", json!({"email": email}))
            .await
            .ok();
        grant(&node, &team, &email, "viewer").await;
        owner
            .post("/api/v1/teams", json!({"name": format!("Team {name}")}))
            .await
            .ok();
    }
    operator
        .post(SITES, json!({"domain": "bücher.test"}))
        .await
        .ok();
    let sorted = |before: &str, after: &str| {
        json!(["a", "b", "c", "d", "e"].map(|name| format!("{before}{name}{after}")))
    };
    let sites = ("sites", "domain");
    for (browser, path, search) in [
        (&owner, SITES, ""),
        (&operator, SITES, " SHOP"),
        (&owner, &format!("{team}/sites"), ""),
        (&owner, "/api/v1/overview", ""),
    ] {
        assert_eq!(
            all_pages(browser, path, search, sites).await,
            sorted("", ".shop.test"),
            "{path}"
        );
    }
    assert_eq!(
        all_pages(&operator, SITES, "bücher.test", sites).await,
        json!(["xn--bcher-kva.test"])
    );
    assert_eq!(
        all_pages(&operator, "/api/v1/users", "M", ("users", "email")).await,
        sorted("m", "@shop.test")
    );
    assert_eq!(
        all_pages(
            &owner,
            &format!("{team}/members"),
            "m",
            ("members", "email")
        )
        .await,
        sorted("m", "@shop.test")
    );
    for browser in [&owner, &operator] {
        assert_eq!(
            all_pages(browser, "/api/v1/teams", "team", ("teams", "name")).await,
            sorted("Team ", "")
        );
    }
    let unpaged = operator.get(SITES).await.ok();
    assert_eq!(
        (unpaged["sites"][0]["domain"].as_str(), unpaged.get("next")),
        (Some("d.shop.test"), None)
    );
    for query in [
        "limit=0",
        "limit=1001",
        "limit=x",
        &format!("search={}", "a".repeat(321)),
    ] {
        assert_eq!(
            owner.get(&format!("{SITES}?{query}")).await.status,
            400,
            "{query}"
        );
    }
}
