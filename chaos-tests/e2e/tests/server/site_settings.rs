//! Tests of the site settings for exclusions, masking, referrers, goals and the time zone.

use std::io::Write as _;

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::{
    numbers::{FIREFOX, node_with_site, send},
    support::{Host, TestNode, WITHOUT_ARCHIVE, wait_for},
};

const SITE: &str = "/api/v1/sites/shop.test";

/// Returns the rows of a report over all time, each as its dimension values followed by its metric, sorted.
pub(crate) async fn rows(node: &TestNode, dimensions: &[&str], metric: &str) -> Value {
    let order: Vec<[&str; 2]> = dimensions.iter().map(|name| [*name, "asc"]).collect();
    let query = json!({
        "site_id": "shop.test", "date_range": "all", "metrics": [metric], "dimensions": dimensions, "order_by": order,
    });
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    let rows = report["results"].as_array().unwrap().iter().map(|row| {
        let parts = ["dimensions", "metrics"].map(|part| row[part].as_array().unwrap().clone());
        Value::Array(parts.concat())
    });
    rows.collect()
}

fn cli(node: &TestNode, arguments: &[&str]) -> String {
    let output = node.cli(arguments);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Imports one view of each page, at 20:30 UTC on 4 May 2026.
fn import(node: &TestNode, pages: &[&str]) -> Value {
    let mut log = tempfile::NamedTempFile::new().unwrap();
    for page in pages {
        let request = format!(r#""GET {page} HTTP/1.1" 200 9 "-" "{FIREFOX}""#);
        writeln!(log, "192.0.2.7 - - [04/May/2026:20:30:00 +0000] {request}").unwrap();
    }
    let path = log.path().to_str().unwrap();
    let printed = cli(
        node,
        &[
            "import",
            "access-log",
            "--site",
            "shop.test",
            "--json",
            path,
        ],
    );
    serde_json::from_str(&printed).unwrap()
}

#[tokio::test]
async fn order_within_a_batch_decides_between_equal_times() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    let second = jiff::Timestamp::now().as_second() - 5;
    let mut events = Vec::new();
    for visitor in 0..30 {
        let time = (visitor % 2 == 0).then_some(second);
        for (name, page) in [
            ("pageview", "/z?utm_source=radio"),
            ("pageview", "/m"),
            ("Order", "/m"),
            ("pageview", "/a"),
        ] {
            let url = format!("https://shop.test{page}");
            events.push(
                json!({"name": name, "url": url, "visitor": visitor.to_string(), "time": time}),
            );
        }
    }
    send(&node, &events).await;
    let by = ["visit:source", "visit:entry_page", "visit:exit_page"];
    let expected = json!([["radio", "/z", "/a", 30]]);
    assert_eq!(rows(&node, &by, "visits").await, expected);
}

#[tokio::test]
async fn excluded_paths_masking_and_referrers_follow_the_settings() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    let settings = "site set shop.test --excluded-paths /staff/**,/büro --mask-urls false \
                    --ignored-referrers https://Bank.example/ --counted-referrers stripe.com";
    cli(&node, &settings.split(' ').collect::<Vec<_>>());
    let site = node.admin(Method::GET, SITE, Value::Null).await;
    assert_eq!(site["ignored_referrers"], json!(["bank.example"]));

    assert_eq!(
        import(&node, &["/staff/a/b", "/b%C3%BCro/", "/staffing"])["accepted"],
        json!(1)
    );
    let event =
        json!({"name": "pageview", "url": "https://shop.test/staff/", "user_agent": FIREFOX});
    let batch = json!({"site": "shop.test", "events": [event]});
    let response = node.admin(Method::POST, "/api/v1/events", batch).await;
    assert_eq!(response["dropped_by_reason"], json!({"excluded_path": 1}));

    let page = "/d41d8cd98f00b204e9800998ecf8427e";
    let events = ["3ds.bank.example", "stripe.com", "www.mollie.com"].map(|host| {
        json!({"url": format!("https://shop.test{page}"), "referrer": format!("https://{host}/"), "visitor": host})
    });
    send(&node, &events).await;
    let expected = json!([
        [page, "Direct / None", 2],
        [page, "stripe.com", 1],
        ["/staffing", "Direct / None", 1]
    ]);
    assert_eq!(
        rows(&node, &["event:page", "visit:source"], "pageviews").await,
        expected
    );

    let mut errors = Vec::new();
    for change in [
        json!({"excluded_paths": ["staff"]}),
        json!({"excluded_paths": vec!["/a"; 51]}),
        json!({"excluded_paths": ["/a".repeat(101)]}),
        json!({"ignored_referrers": ["*.bank.example"]}),
        json!({"timezone": "Mars/Olympus"}),
    ] {
        let (status, error) = node
            .send(Method::PATCH, SITE, Some(&node.token()), change.to_string())
            .await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{error}");
        errors.push(format!("{change} => {}", error["error"].as_str().unwrap()));
    }
    assert_wording("invalid_site_settings", errors.join("\n"));
}

#[tokio::test]
async fn goals_ignore_trailing_slashes_and_spaces() {
    let node = TestNode::in_process();
    cli(
        &node,
        &[
            "site",
            "add",
            "https://shop.test/start?x=1",
            "--keep-source",
            "true",
        ],
    );
    for goal in [
        ["paid", "--page", "/paid/*"],
        ["help", "--page", "/help*"],
        ["joined", "--event", "Join"],
    ] {
        cli(
            &node,
            &[&["goal", "add", "--site", "shop.test"][..], &goal].concat(),
        );
    }
    let pages = ["/paid/77/", "/paid", "/help/returns"]
        .map(|page| json!({"url": format!("https://shop.test{page}")}));
    send(&node, &[&pages[..], &[json!({"name": " Join "})]].concat()).await;
    let expected = json!([["help", 1], ["joined", 1], ["paid", 1]]);
    assert_eq!(rows(&node, &["event:goal"], "events").await, expected);
    let export = cli(&node, &["export", "--site", "shop.test", "--bom"]);
    assert!(
        export.starts_with('\u{feff}') && export.lines().count() == 5,
        "{export}"
    );
}

/// Waits until the site has a time zone and no other generation, and asserts the hour of the imported view.
async fn assert_zone(node: &TestNode, zone: &str, hour: &str) {
    wait_for(async || {
        let site = node.admin(Method::GET, SITE, Value::Null).await;
        let status = cli(
            node,
            &["reprocess", "status", "--site", "shop.test", "--json"],
        );
        let status: Value = serde_json::from_str(&status).unwrap();
        ensure!(
            site["timezone"] == zone && status["next"].is_null() && status["former"].is_null(),
            "{site} {status}"
        );
        Ok(())
    })
    .await;
    assert_eq!(
        rows(node, &["time:hour"], "events").await,
        json!([[hour, 1]])
    );
}

#[tokio::test]
async fn time_zone_changes_at_once_without_events_and_by_reprocessing_with_them() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    let site = node
        .admin(Method::PATCH, SITE, json!({"timezone": "america/lima"}))
        .await;
    assert_eq!(site["timezone"], "America/Lima");
    import(&node, &["/"]);
    assert_zone(&node, "America/Lima", "2026-05-04 15:00:00").await;

    cli(
        &node,
        &["site", "set", "shop.test", "--timezone", "Asia/Kathmandu"],
    );
    assert_zone(&node, "Asia/Kathmandu", "2026-05-05 02:00:00").await;

    // A later request wins, whether or not the earlier one is complete.
    for zone in ["Pacific/Fiji", "Asia/Kathmandu"] {
        // The request conflicts for a moment after a switch, until the new generation is accepted.
        wait_for(async || {
            ensure!(
                node.cli(&["site", "set", "shop.test", "--timezone", zone])
                    .status
                    .success(),
                "cannot change to {zone}"
            );
            Ok(())
        })
        .await;
    }
    assert_zone(&node, "Asia/Kathmandu", "2026-05-05 02:00:00").await;

    // The zone outlasts other settings and other rules.
    cli(
        &node,
        &["site", "set", "shop.test", "--visit-timeout-minutes", "20"],
    );
    let rules = node.path("rules.toml");
    let reprocess = |text: &str, steps: &[&str]| {
        std::fs::write(&rules, text).unwrap();
        cli(
            &node,
            &[
                "reprocess",
                "--site",
                "shop.test",
                "--rules",
                rules.to_str().unwrap(),
            ],
        );
        for step in steps {
            cli(&node, &["reprocess", step, "--site", "shop.test"]);
        }
    };
    reprocess("[[pages]]\nlower_case = true\n", &["switch", "accept"]);
    assert_zone(&node, "Asia/Kathmandu", "2026-05-05 02:00:00").await;

    reprocess("[settings]\ntimezone = \"Europe/Oslo\"\n", &["switch"]);
    assert_eq!(
        node.admin(Method::GET, SITE, Value::Null).await["timezone"],
        "Europe/Oslo"
    );
    for step in ["undo", "accept"] {
        cli(&node, &["reprocess", step, "--site", "shop.test"]);
    }
    assert_zone(&node, "Asia/Kathmandu", "2026-05-05 02:00:00").await;
}

#[tokio::test]
async fn time_zone_of_a_site_with_events_requires_an_archive() {
    let node = node_with_site(Host::InProcess, "UTC", WITHOUT_ARCHIVE).await;
    import(&node, &["/"]);
    let output = node.cli(&["site", "set", "shop.test", "--timezone", "Asia/Tokyo"]);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && error.contains("archive"),
        "{error}"
    );
    assert_eq!(
        node.admin(Method::GET, SITE, Value::Null).await["timezone"],
        "UTC"
    );
}
