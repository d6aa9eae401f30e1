//! Tries every route with every role, with a foreign site, and with ended sessions.

use std::time::Duration;

use reqwest::Method;
use ringtail_api_model::{AccessPolicy, ApiRoute};
use serde_json::{Value, json};

use super::{Browser, Reply, SESSION, SITES, TestNode, grant, new_user, operator};

const SITE: &str = "shop.test";
const SITE_PATH: &str = "/api/v1/sites/shop.test";

/// The rights of an account on the site, in increasing order.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
enum Level {
    Foreign,
    Viewer,
    Editor,
    Owner,
    Operator,
}

/// Returns the level that a route needs, or `None` if no account may use it.
///
/// Routes that reveal or destroy more than reports are also listed by name, so that a weaker policy fails the test.
fn needed_level(route: ApiRoute) -> Option<Level> {
    use ApiRoute::*;
    let level = match route.policy() {
        AccessPolicy::AnyCaller | AccessPolicy::Account | AccessPolicy::AccountOrOperator => {
            Level::Foreign
        }
        // These have no site, and list only the caller's own.
        _ if route == GetOverview => Level::Foreign,
        AccessPolicy::ViewSite | AccessPolicy::ViewTeam => Level::Viewer,
        AccessPolicy::ReadSite | AccessPolicy::WriteSite | AccessPolicy::AdminSite => Level::Editor,
        AccessPolicy::ControlSite | AccessPolicy::OwnSite | AccessPolicy::OwnTeam => Level::Owner,
        AccessPolicy::AdminGlobal => Level::Operator,
        _ => return None,
    };
    let at_least = match route {
        Subscribe | Visits | AddFunnel | ExportEvents | FindEvent | ChangeSite | AddLink
        | ChangeLinkScope | ListAlerts | StartReprocess | ImportLines | ImportEvents
        | UndoImport => Level::Editor,
        ListKeys | AddKey | RevokeKey | AddSource | ChangeSource | Erase | DeleteSite
        | TransferSite | AddSiteInvitation | AddTeamInvitation | ChangeSiteMember
        | ChangeTeamMember | RemoveSiteMember | RemoveTeamMember | RemoveTeam => Level::Owner,
        AddSiteMember | AddTeamMember | ChangeQuota | ChangeTeamQuota | GetAuditLog
        | StartBackup => Level::Operator,
        _ if route.path().starts_with("/api/v1/users")
            || route.path().starts_with("/api/v1/ring") =>
        {
            Level::Operator
        }
        _ => Level::Foreign,
    };
    assert!(level >= at_least, "{route:?}");
    Some(level)
}

/// Returns the path and the body of a request about the site. Other bodies are empty, so most requests change nothing.
fn request(route: ApiRoute, team: &str, key: &str) -> (String, Value) {
    use ApiRoute::*;
    let import = json!({"site": SITE, "source": "log"});
    let lines = format!(
        "?site={SITE}&source=log&after_line=0&after_hash={}",
        "0".repeat(64)
    );
    let (query, body) = match route {
        Query => (
            "",
            json!({"site_id": SITE, "metrics": ["visitors"], "date_range": "day"}),
        ),
        Forecast => (
            "",
            json!({"site_id": SITE, "metric": "visitors", "date_range": "7d"}),
        ),
        StatsV1 => ("?site_id=shop.test", Value::Null),
        Realtime | Subscribe | ListKeys | GetUsage => ("?site=shop.test", Value::Null),
        FindEvent => ("?site=shop.test&name=pageview", Value::Null),
        StartImport | FinishImport => ("", import),
        ImportEvents => ("?site=shop.test&last=true", Value::Null),
        ImportTotals => ("?site=shop.test&product=ga4&name=a", Value::Null),
        ImportLines => (lines.as_str(), Value::Null),
        AddKey => ("", json!({"site": SITE, "scope": "write"})),
        Funnel | SuggestFunnel | Journeys | Retention | Attribution | Changes | CompareSegments
        | Experiment | Visits => (
            "",
            crate::analyses::example(route.path().trim_start_matches("/api/v2/"), SITE),
        ),
        _ if route.method() == "GET" => ("", Value::Null),
        _ => ("", json!({})),
    };
    let id = if route == RevokeKey { key } else { "999999" };
    let path = route
        .path()
        .replace("/api/v1/teams/{team}", team)
        .replace("{domain}", SITE)
        .replace("{property}", SITE)
        .replace("{id}", id);
    (
        path.replace("{step}", "pause")
            .replace("{endpoint}", "aggregate")
            + query,
        body,
    )
}

/// Returns `true` if the node refused the caller, and not the content of the request.
fn is_denied(reply: &Reply, key: &str) -> bool {
    let error = &reply.body["error"];
    // Google's Data API has the message inside an object.
    let error = error
        .as_str()
        .or(error["message"].as_str())
        .unwrap_or_default();
    let hidden = [
        "there is no site ",
        "there is no property ",
        "there is no team ",
        &format!("there is no key {key}"),
    ];
    match reply.status {
        // A wrong password has a code.
        401 | 403 => reply.body["code"].is_null(),
        404 => hidden.iter().any(|start| error.starts_with(start)),
        _ => false,
    }
}

/// Gives the members their roles, adding the site first if a request has deleted it.
async fn restore(node: &TestNode, team: &str, members: &[(String, String, &str)]) -> String {
    let (operator, id) = (
        operator(node),
        team.rsplit('/').next().unwrap().parse::<u64>().unwrap(),
    );
    if operator.get(SITE_PATH).await.status == 404 {
        operator
            .post(SITES, json!({"domain": SITE, "team": id}))
            .await
            .ok();
    }
    for (path, email, role) in members {
        grant(node, path, email, role).await;
    }
    let key = operator
        .post("/api/v1/keys", json!({"site": SITE, "scope": "read"}))
        .await
        .ok();
    key["id"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn every_route_admits_exactly_the_roles_of_its_policy() {
    let node = TestNode::in_process();
    let team = new_user(&node, "founder@shop.test")
        .await
        .add_site(SITE)
        .await;
    // Each caller has a level on the site and a level in its team.
    let (mut callers, mut members) = (Vec::new(), Vec::new());
    for (role, level) in [
        ("viewer", Level::Viewer),
        ("editor", Level::Editor),
        ("owner", Level::Owner),
    ] {
        for (kind, path, in_team) in [
            ("team", team.as_str(), level),
            ("site", SITE_PATH, Level::Foreign),
        ] {
            let email = format!("{kind}-{role}@shop.test");
            callers.push((email.clone(), new_user(&node, &email).await, level, in_team));
            members.push((path.to_owned(), email, role));
        }
    }
    let foreign = new_user(&node, "owner@other.test").await;
    foreign.add_site("other.test").await;
    callers.push((
        "foreign".to_owned(),
        foreign,
        Level::Foreign,
        Level::Foreign,
    ));
    let admin = new_user(&node, "operator@stats.test").await;
    operator(&node)
        .patch(
            &format!("/api/v1/users/{}", admin.user_id().await),
            json!({"operator": true}),
        )
        .await
        .ok();
    callers.push((
        "operator".to_owned(),
        admin,
        Level::Operator,
        Level::Operator,
    ));
    let mut key = restore(&node, &team, &members).await;

    let mut checked = 0;
    for route in protected_routes() {
        for (name, browser, on_site, in_team) in &callers {
            let level = if route.path().contains("{team}") {
                in_team
            } else {
                on_site
            };
            let (path, body) = request(route, &team, &key);
            let reply = browser.send(method(route), &path, body).await;
            let is_allowed = needed_level(route).is_some_and(|needed| *level >= needed);
            assert_eq!(
                !is_denied(&reply, &key),
                is_allowed,
                "{route:?} as {name}: {reply:?}"
            );
            assert!(reply.status != 500, "{route:?} as {name}: {reply:?}");
            let is_hidden = *level == Level::Foreign
                && !is_allowed
                && needed_level(route).is_some_and(|it| it < Level::Operator);
            assert!(
                !is_hidden || reply.status == 404,
                "{route:?} reveals itself to {name}: {reply:?}"
            );
            let deletes = route.method() == "DELETE" || route == ApiRoute::DeleteSiteRestorably;
            if deletes && reply.status < 300 {
                key = restore(&node, &team, &members).await;
            }
            checked += 1;
        }
    }
    eprintln!("{checked} combinations");
}

#[tokio::test]
async fn every_route_rejects_an_expired_revoked_or_forged_session() {
    let node = TestNode::in_process();
    let expired = new_user(&node, "owner@shop.test").await;
    let team = expired.add_site(SITE).await;
    node.advance(Duration::from_hours(31 * 24)).await;
    let signed_out = super::signed_in(&node, "owner@shop.test").await;
    let revoked = signed_out.at(&node);
    signed_out.delete(SESSION).await.ok();
    let disabled = new_user(&node, "second@shop.test").await;
    grant(&node, &team, "second@shop.test", "owner").await;
    operator(&node)
        .patch(
            &format!("/api/v1/users/{}", disabled.user_id().await),
            json!({"disabled": true}),
        )
        .await
        .ok();
    let forged = super::signed_in(&node, "owner@shop.test").await;
    assert_eq!(forged.status().await, 200);
    *forged.cookie.lock().unwrap() += "30";

    let callers = [
        expired.at(&node),
        revoked,
        disabled,
        forged,
        Browser::new(&node),
    ];
    for route in protected_routes() {
        for (position, browser) in callers.iter().enumerate() {
            let (path, body) = request(route, &team, "1");
            assert_eq!(
                browser.send(method(route), &path, body).await.status,
                401,
                "{route:?} as caller {position}"
            );
        }
    }
}

fn protected_routes() -> impl Iterator<Item = ApiRoute> {
    let routes = ApiRoute::ALL.iter().copied();
    routes.filter(|route| {
        !matches!(
            route.policy(),
            AccessPolicy::Public | AccessPolicy::OptionalWriteKey
        )
    })
}

fn method(route: ApiRoute) -> Method {
    route.method().parse().unwrap()
}
