//! Tests the import of daily totals on a real node.

use std::fs;

use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::support::{
    TestNode,
    ring::{SITE, wait_for_latest_features, wait_until},
};

const LOCAL_ARCHIVE: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];
#[rustfmt::skip]
const FILES: [(&str, &str); 4] = [
    ("imported_visitors.csv", "date,visitors,pageviews,bounces,visits,visit_duration\n2024-01-31,10,25,4,12,300\n"),
    ("imported_devices.csv", "date,device,visitors\n2024-01-31,Mobile,7\n"),
    ("pages.csv", "name,visitors\n/,9\n"),
    ("ga4.txt", "# Start date: 20240130\n# End date: 20240131\nNth day,Active users\n0000,5\n0001,8\n"),
];
const BOTH_IMPORTS: &str = "2024-01-30,5 2024-01-31,10";

/// Runs a command for the site, and returns its standard output and standard error.
fn cli(node: &TestNode, arguments: &[&str]) -> [String; 2] {
    let output = node.cli(&[arguments, &["--site", SITE]].concat());
    let printed = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "{arguments:?}: {printed:?}");
    printed
}

fn cli_json(node: &TestNode, arguments: &[&str]) -> Value {
    serde_json::from_str(&cli(node, &[arguments, &["--json"]].concat())[0]).unwrap()
}

fn daily_visitors(node: &TestNode) -> String {
    let [csv, _] = cli(
        node,
        &[
            "query",
            "--range=2024-01-01,2024-12-31",
            "--by=time:day",
            "--metrics=visitors",
            "--csv",
        ],
    );
    Vec::from_iter(csv.lines().skip(1)).join(" ")
}

async fn check_reports(node: &TestNode) {
    let [_, notes] = cli(node, &["query", "--range=all"]);
    assert!(
        ["2024-01-30", "2024-01-31", "visits, pageviews"]
            .iter()
            .all(|value| notes.contains(value)),
        "{notes}"
    );
    assert_eq!(cli(node, &["query", "--range=all", "--no-imports"])[1], "");
    for (parameters, visitors, has_warning) in [
        ("", 15, false),
        ("&with_imported=false", 0, false),
        ("&filters=visit:device==Mobile", 7, true),
    ] {
        let path = format!("/api/v1/stats/aggregate?site_id={SITE}&period=all{parameters}");
        let (_, report) = node.send(Method::GET, &path, Some(&node.token()), "").await;
        assert_eq!(report["results"]["visitors"]["value"], visitors, "{report}");
        assert_eq!(report["warning"].is_string(), has_warning, "{report}");
    }
}

/// Sends an event and waits until it is archived, together with all earlier commands.
async fn archive_an_event(node: &TestNode) {
    let event = json!({"name": "pageview", "url": format!("https://{SITE}/"), "visitor": "jane"});
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": [event]}),
    )
    .await;
    wait_until(async || {
        node.admin(Method::POST, "/api/v1/archive/seal", json!({}))
            .await;
        let (_, archive) = node
            .send(Method::GET, "/api/v1/archive", Some(&node.token()), "")
            .await;
        archive.to_string().contains("table=events")
    })
    .await;
}

#[tokio::test]
async fn imported_totals_survive_rebuilds_until_they_are_undone() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], LOCAL_ARCHIVE);
    wait_for_latest_features(&node).await;
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in FILES {
        fs::write(directory.path().join(name), text).unwrap();
    }
    let folder = directory.path().to_str().unwrap();

    let rejected = node.cli(&[
        "import",
        "plausible",
        "--site",
        SITE,
        &format!("{folder}/pages.csv"),
    ]);
    assert!(!rejected.status.success());
    assert_wording(
        "totals_without_days",
        String::from_utf8_lossy(&rejected.stderr),
    );
    cli(&node, &["import", "plausible", folder, "--dry-run"]);
    assert_eq!(daily_visitors(&node), "");
    let receipt = cli_json(&node, &["import", "plausible", folder]);
    assert_eq!(receipt["dimensions"], json!(["visit:device"]));
    assert_eq!(cli_json(&node, &["import", "plausible", folder]), receipt);
    cli(&node, &["import", "ga4", &format!("{folder}/ga4.txt")]);
    let list = cli_json(&node, &["import", "list"]);
    let counts = list["imports"]
        .as_array()
        .unwrap()
        .iter()
        .map(|import| &import["count"]);
    assert_eq!(Vec::from_iter(counts), [2, 2]);
    assert_eq!(daily_visitors(&node), BOTH_IMPORTS);
    check_reports(&node).await;

    // A new time zone rebuilds the site from the archive.
    archive_an_event(&node).await;
    let zone = json!({"timezone": "America/Los_Angeles"});
    node.admin(Method::PATCH, &format!("/api/v1/sites/{SITE}"), zone)
        .await;
    wait_until(async || cli_json(&node, &["query"])["meta"]["generation"] == 1).await;
    wait_until(async || cli_json(&node, &["reprocess", "status"])["former"].is_null()).await;
    assert_eq!(daily_visitors(&node), BOTH_IMPORTS);
    let node = TestNode::start_with(node.kill(), &[], LOCAL_ARCHIVE);
    assert_eq!(daily_visitors(&node), BOTH_IMPORTS);

    cli(
        &node,
        &["import", "undo", receipt["import"].as_str().unwrap()],
    );
    assert_eq!(daily_visitors(&node), "2024-01-30,5 2024-01-31,8");
    cli(&node, &["reprocess"]);
    cli(&node, &["reprocess", "switch"]);
    assert_eq!(daily_visitors(&node), "2024-01-30,5 2024-01-31,8");
    cli(&node, &["import", "plausible", folder]);
    assert_eq!(daily_visitors(&node), BOTH_IMPORTS);
}
