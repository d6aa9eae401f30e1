//! Tests of the limits on a site's events, of suspension and of usage.

use std::io::Write as _;

use reqwest::Method;
use serde_json::{Value, json};

use super::{GREEDY, QUIET, Tenants};
use crate::support::{
    Host,
    ring::{BROWSER, wait_until},
};

const QUOTA: &str = "/api/v1/sites/greedy.test/quota";

/// Sends a batch of page views, and returns the status and the receipt.
async fn send(tenants: &Tenants, site: &str, count: usize) -> (u16, Value) {
    let event = json!({"name": "pageview", "url": format!("https://{site}/"), "visitor": "a", "user_agent": BROWSER});
    let batch = json!({"site": site, "events": vec![event; count]});
    tenants
        .call(&tenants.node.token(), "POST /api/v1/events", batch)
        .await
}

async fn is_dropped(tenants: &Tenants, site: &str, reason: &str) -> bool {
    let (status, receipt) = send(tenants, site, 1).await;
    assert_eq!(status, 200, "{receipt}");
    receipt.to_string().contains(reason)
}

fn cli(tenants: &Tenants, line: &str) -> Value {
    let arguments: Vec<&str> = line.split(' ').chain(["--json"]).collect();
    let output = tenants.node.cli(&arguments);
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[tokio::test]
async fn overrides_take_precedence_over_defaults_and_only_the_operator_sets_them() {
    let tenants = Tenants::start(Host::Process).await;
    cli(&tenants, "quota set retention_days=400 subscriptions=3");
    let quota = cli(
        &tenants,
        "quota set --site greedy.test subscriptions=5 keys=7",
    );
    assert_eq!(quota["overrides"], json!({"subscriptions": 5, "keys": 7}));
    assert_eq!(quota["limits"]["subscriptions"], 5);
    let quota = cli(
        &tenants,
        "quota set --site greedy.test subscriptions=default",
    );
    let limits =
        ["subscriptions", "retention_days", "erasures"].map(|name| quota["limits"][name].clone());
    assert_eq!(limits, [3, 400, 250]);

    let tenants = tenants.restart().await;
    let key = &tenants.greedy;
    assert_eq!(
        tenants
            .call(key, &format!("GET {QUOTA}"), Value::Null)
            .await,
        (200, quota)
    );
    assert_eq!(
        tenants
            .status(&tenants.quiet, &format!("GET {QUOTA}"), Value::Null)
            .await,
        404
    );
    for request in [
        &format!("PATCH {QUOTA}"),
        "PATCH /api/v1/quota",
        "GET /api/v1/quota",
    ] {
        assert_eq!(
            tenants.status(key, request, json!({"keys": 0})).await,
            403,
            "{request}"
        );
    }
    for (own, effective) in [(0, 400), (500, 400), (90, 90)] {
        let (_, site) = tenants
            .call(
                key,
                "PATCH /api/v1/sites/greedy.test",
                json!({"archive_days": own}),
            )
            .await;
        assert_eq!(site["archive_days"], effective);
    }
    for invalid in [
        json!({"keys": -1}),
        json!({"keys": "9"}),
        json!({"key": 1}),
        json!({"suspended": 1}),
        json!({"retention_days": 40_000}),
        json!([]),
    ] {
        let (status, body) = tenants
            .call(&tenants.node.token(), &format!("PATCH {QUOTA}"), invalid)
            .await;
        assert_eq!(status, 400, "{body}");
    }
}

#[tokio::test]
async fn alerts_of_a_suspended_site_are_paused() {
    let tenants = Tenants::start(Host::InProcess).await;
    let path = format!("/api/v1/sites/{GREEDY}/alerts");
    let alert = json!({"name": "spike", "on": "spike", "webhook": tenants.node.http});
    tenants
        .node
        .admin(reqwest::Method::POST, &path, alert)
        .await;
    for (is_suspended, state) in [(true, "paused"), (false, "ok")] {
        tenants.limit(json!({"suspended": is_suspended})).await;
        let listed = tenants
            .node
            .admin(reqwest::Method::GET, &path, json!({}))
            .await;
        assert_eq!(listed["alerts"][0]["state"], state, "{listed}");
    }
}

#[tokio::test]
async fn a_suspended_site_loses_its_events_and_access_until_it_is_reinstated() {
    let tenants = Tenants::start(Host::InProcess).await;
    for (is_suspended, status) in [(false, 200), (true, 403), (false, 200)] {
        tenants.limit(json!({"suspended": is_suspended})).await;
        assert_eq!(
            is_dropped(&tenants, GREEDY, "suspended").await,
            is_suspended
        );
        assert!(!is_dropped(&tenants, QUIET, "suspended").await);
        let resume = tenants.status(
            &tenants.greedy,
            "PATCH /api/v1/sites/greedy.test",
            json!({"paused": false}),
        );
        assert_eq!(resume.await, status);
        assert_eq!(
            tenants.connect_sql(&tenants.greedy).await.is_err(),
            is_suspended
        );
    }
    assert_eq!(
        cli(&tenants, "usage --site greedy.test")["sites"][0]["events"],
        2
    );
}

#[tokio::test]
async fn events_are_limited_per_second_and_per_month() {
    let tenants = Tenants::start(Host::InProcess).await;
    tenants.limit(json!({"events_per_second": 1})).await;
    for (site, expected) in [(GREEDY, 200), (GREEDY, 429), (QUIET, 200), (QUIET, 200)] {
        assert_eq!(send(&tenants, site, 100).await.0, expected, "{site}");
        // A change of the settings must not refill the site's rate.
        let change = json!({"paused": false});
        assert_eq!(
            tenants
                .status(&tenants.greedy, "PATCH /api/v1/sites/greedy.test", change)
                .await,
            200
        );
    }

    tenants
        .limit(json!({"events_per_second": null, "events_per_month": 105}))
        .await;
    let mut accepted = 100;
    wait_until(async || {
        let is_over_quota = is_dropped(&tenants, GREEDY, "over_quota").await;
        if !is_over_quota {
            accepted += 1;
        }
        is_over_quota
    })
    .await;
    assert!(accepted >= 105, "{accepted}");
    tenants
        .status(
            &tenants.greedy,
            "PATCH /api/v1/sites/greedy.test",
            json!({"mask_urls": false}),
        )
        .await;
    assert!(
        is_dropped(&tenants, GREEDY, "over_quota").await,
        "a change of settings keeps the limit"
    );

    let mut log = tempfile::NamedTempFile::new().unwrap();
    writeln!(
        log,
        r#"192.0.2.7 - - [04/May/2025:20:30:00 +0000] "GET / HTTP/1.1" 200 9 "-" "{BROWSER}""#
    )
    .unwrap();
    let import = [
        "import",
        "access-log",
        "--site",
        GREEDY,
        log.path().to_str().unwrap(),
    ];
    let rejected = tenants.node.cli(&import);
    assert!(
        String::from_utf8_lossy(&rejected.stderr).contains("over_quota"),
        "{rejected:?}"
    );
    tenants.limit(json!({"events_per_month": 1_000})).await;
    assert!(tenants.node.cli(&import).status.success());
    assert!(!is_dropped(&tenants, GREEDY, "over_quota").await);

    let events = |page: &Value| {
        Vec::from_iter(
            page["sites"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| it["events"].clone()),
        )
    };
    assert_eq!(events(&cli(&tenants, "usage")), [accepted + 1, 200]);
    assert_eq!(events(&cli(&tenants, "usage --month 2025-05")), [1, 0]);
    let first = tenants
        .node
        .admin(Method::GET, "/api/v1/usage?limit=1", Value::Null)
        .await;
    let rest = format!("/api/v1/usage?limit=1&after={}", first["next"]);
    let rest = tenants.node.admin(Method::GET, &rest, Value::Null).await;
    assert!(events(&rest) == [200] && rest["next"].is_null(), "{rest}");
    let (_, own) = tenants
        .call(&tenants.quiet, "GET /api/v1/usage", Value::Null)
        .await;
    assert_eq!(events(&own), [200]);
    for (query, expected) in [
        ("site=greedy.test", 404),
        ("month=2026-13", 400),
        ("month=May", 400),
        ("month=9999-12", 400),
        ("limit=0", 400),
    ] {
        let request = format!("GET /api/v1/usage?{query}");
        assert_eq!(
            tenants.status(&tenants.quiet, &request, Value::Null).await,
            expected,
            "{query}"
        );
    }
}

#[tokio::test]
async fn the_operator_can_raise_the_limit_of_sites() {
    let node = crate::support::TestNode::in_process_with(&[("RINGTAIL_SITES_MAX", "4000000")]);
    crate::support::wait_for(async || {
        let audit = node
            .admin(Method::GET, "/api/v1/audit", Value::Null)
            .await
            .to_string();
        anyhow::ensure!(
            audit.contains("sites_max: 4000000") && audit.contains("keys_max: 10000000"),
            "{audit}"
        );
        Ok(())
    })
    .await;
}
