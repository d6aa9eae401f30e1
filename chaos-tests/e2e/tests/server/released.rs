//! Tests that this binary opens data written by released versions and gives the same responses.
//!
//! `released/README.md` describes how the data and the expected responses were produced.

use std::{collections::BTreeMap, fs, path::PathBuf, process::Command};

use crate::support::{
    TestNode, WITHOUT_ARCHIVE,
    ring::{POLL_INTERVAL, TIMEOUT},
    ringtail, wait_for,
};
use anyhow::ensure;
use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

/// Frequent checkpoints, so that late events are merged quickly.
const FAST_CHECKPOINTS: &[(&str, &str)] = &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
/// The day before the oldest event of every fixture.
const FIRST_DAY: &str = "2026-12-14";
/// The release that stored only totals, which an upgrade backfills.
const WITHOUT_STORED_EVENTS: &str = "76d935e";
/// The releases that gave 0 instead of null as the mean of no visits.
const WITH_ZERO_MEANS: [&str; 2] = [WITHOUT_STORED_EVENTS, "1be716b"];
const SITES: [&str; 2] = ["shop.example", "log.example"];
/// The numbers of the events that are looked up by id.
const EVENTS: &[u32] = &[1, 23];
const DIMENSIONS: &str = "time:hour time:day time:month event:page event:hostname event:name event:goal event:props:plan \
    visit:entry_page visit:exit_page visit:referrer visit:source visit:channel visit:utm_source visit:utm_campaign \
    visit:country visit:browser visit:browser_version visit:os visit:os_version visit:device visit:screen visit:language";

/// The fixtures of one released version.
struct Release {
    folder: PathBuf,
}

impl Release {
    fn root() -> PathBuf {
        PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/released")
    }

    fn named(commit: &str) -> Self {
        let folder = Self::root().join(commit);
        Self { folder }
    }

    fn all() -> Vec<Self> {
        let entries = fs::read_dir(Self::root()).unwrap();
        let paths = entries.map(|entry| entry.unwrap().path());
        let folders = paths.filter(|path| path.is_dir());
        let releases: Vec<Self> = folders.map(|folder| Self { folder }).collect();
        assert!(!releases.is_empty());
        releases
    }

    /// Returns the date range that covers all the data.
    fn days(&self) -> Value {
        let last_day = fs::read_to_string(self.folder.join("last-day")).unwrap();
        json!([FIRST_DAY, last_day.trim()])
    }

    /// Unpacks the named fixture into a temporary directory.
    fn unpack(&self, name: &str) -> TempDir {
        let folder = tempfile::tempdir().unwrap();
        let archive = self.folder.join(format!("{name}.tar.gz"));
        let mut tar = Command::new("tar");
        tar.args(["-x", "-z", "--strip-components=1", "-f"]);
        tar.arg(archive).arg("-C").arg(folder.path());
        assert!(tar.status().unwrap().success());
        folder
    }
}

/// Collects the node's responses about all stored data.
async fn collect_responses(
    node: &TestNode,
    days: &Value,
    events: &[u32],
) -> BTreeMap<String, Value> {
    let mut responses = BTreeMap::new();
    for site in SITES {
        let total = wait_until_merged(node, site, days).await;
        responses.insert(format!("{site} total"), total);
        for dimension in DIMENSIONS.split_whitespace() {
            let report = report(node, site, days, &[dimension]).await;
            responses.insert(format!("{site} {dimension}"), report["results"].clone());
        }
        for resource in ["", "/goals", "/reprocess"] {
            let path = format!("/api/v1/sites/{site}{resource}");
            responses.insert(
                path.clone(),
                node.admin(Method::GET, &path, json!({})).await,
            );
        }
    }
    let sites = node.admin(Method::GET, "/api/v1/sites", json!({})).await;
    responses.insert("sites".to_owned(), sites);
    // Starting a node adds entries to these lists, so compare only those created by users.
    let keys = listed(node, "keys", |key| key["name"] != json!("admin.token")).await;
    responses.insert("keys".to_owned(), keys);
    let audit = |record: &Value| record["who"].as_str().unwrap().starts_with("key ");
    responses.insert("audit".to_owned(), listed(node, "audit", audit).await);
    let erased = node.admin(Method::GET, "/api/v1/erasures", json!({})).await;
    let erased = erased["erasures"].as_array().unwrap().iter();
    let erased = erased.map(|erasure| {
        json!([
            erasure["id"],
            erasure["site"],
            erasure["what"],
            erasure["asked"]
        ])
    });
    responses.insert("erasures".to_owned(), erased.collect());
    for number in events {
        let path = format!("/api/v1/events/00000000-0000-4000-8000-{number:012}?site=shop.example");
        let event = node.admin(Method::GET, &path, json!({})).await;
        responses.insert(
            format!("event {number}"),
            json!([event["verdict"], event["index"]]),
        );
    }
    let archive = node
        .admin(Method::POST, "/api/v1/archive/verify", json!({}))
        .await;
    responses.insert("damaged objects".to_owned(), archive["wrong"].clone());
    responses
}

async fn listed(node: &TestNode, resource: &str, is_kept: impl Fn(&Value) -> bool) -> Value {
    let path = format!("/api/v1/{resource}?limit=1000");
    let mut response = node.admin(Method::GET, &path, json!({})).await;
    let mut lists = response.as_object_mut().unwrap().values_mut();
    let list = lists.find_map(Value::as_array_mut).unwrap();
    list.retain(is_kept);
    json!(list)
}

async fn report(node: &TestNode, site: &str, days: &Value, dimensions: &[&str]) -> Value {
    let query =
        json!({"site_id": site, "date_range": days, "metrics": ["*"], "dimensions": dimensions});
    node.admin(Method::POST, "/api/v2/query", query).await
}

async fn wait_until_merged(node: &TestNode, site: &str, days: &Value) -> Value {
    wait_for(async || {
        let report = report(node, site, days, &[]).await;
        ensure!(
            report["meta"]
                .get("pending_late")
                .is_none_or(|late| *late == json!(0)),
            "{report:#}"
        );
        Ok(report["results"].clone())
    })
    .await
}

async fn check_every_release(name: &str) {
    for release in Release::all() {
        let node = TestNode::start_with(release.unpack(name), &[], FAST_CHECKPOINTS);
        check_responses(&release, name, &node, EVENTS).await;
    }
}

async fn check_responses(release: &Release, name: &str, node: &TestNode, events: &[u32]) {
    let found = collect_responses(node, &release.days(), events).await;
    let file = release.folder.join(format!("{name}.json"));
    // Only the released binary can give the expected responses, so they are never replaced.
    let is_update = std::env::var("RINGTAIL_UPDATE").is_ok_and(|value| value == "1");
    if is_update && events == EVENTS && !file.exists() {
        fs::write(&file, serde_json::to_string_pretty(&found).unwrap()).unwrap();
    }
    let expected: BTreeMap<String, Value> =
        serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    let has_only_totals = release.folder.ends_with(WITHOUT_STORED_EVENTS);
    let has_zero_means = WITH_ZERO_MEANS
        .iter()
        .any(|name| release.folder.ends_with(name));
    for (request_name, expected) in expected {
        // Goals added after their events, and events without a property, are counted only after a backfill.
        if has_only_totals && expected == json!([]) && request_name.contains(" event:") {
            continue;
        }
        if events.is_empty() && request_name.starts_with("event ") {
            continue;
        }
        let found = restrict_to_expected_fields(&expected, &found[&request_name]);
        let expected = if has_zero_means {
            with_undefined_visit_metrics(expected)
        } else {
            expected
        };
        assert_eq!(
            without_generation_details(found),
            without_generation_details(expected),
            "{request_name} in {}",
            file.display()
        );
    }
}

/// Keeps only the parts of a generation status that an automatic backfill does not change, such as the label.
fn without_generation_details(response: Value) -> Value {
    match response.get("serving") {
        Some(serving) => json!([response["former"], response["next"], serving["label"]]),
        None => response,
    }
}

/// Returns `found` without the fields that the released version did not have.
fn restrict_to_expected_fields(expected: &Value, found: &Value) -> Value {
    match (expected, found) {
        (Value::Object(expected), Value::Object(found)) => {
            let known = found
                .iter()
                .filter(|(name, _)| expected.contains_key(*name));
            known
                .map(|(name, value)| {
                    (
                        name.clone(),
                        restrict_to_expected_fields(&expected[name], value),
                    )
                })
                .collect()
        }
        (Value::Array(expected), Value::Array(found)) if expected.len() == found.len() => {
            let pairs = expected.iter().zip(found);
            pairs
                .map(|(expected, found)| restrict_to_expected_fields(expected, found))
                .collect()
        }
        _ => found.clone(),
    }
}

#[tokio::test]
async fn data_of_a_stopped_node_opens_completely() {
    check_every_release("stopped").await;
}

#[tokio::test]
async fn data_of_a_killed_node_opens_completely() {
    check_every_release("killed").await;
}

#[tokio::test]
async fn released_backup_restores_the_same_data() {
    for release in Release::all() {
        let (backup, data) = (release.unpack("backup"), tempfile::tempdir().unwrap());
        let from = format!("file://{}", backup.path().display());
        let to = data.path().to_str().unwrap();
        let restored = ringtail(&["restore", "--from", &from, "--data-dir", to], &[]);
        assert!(restored.status.success(), "{restored:?}");
        // A restore gives the sites today's leader timestamp, and event ids are kept for only 72 hours.
        let node = TestNode::start_with(data, &[], FAST_CHECKPOINTS);
        check_responses(&release, "stopped", &node, &[]).await;
    }
}

/// Returns one page of the site and its page views.
async fn first_page(node: &TestNode, site: &str) -> (Value, Value) {
    let query = json!({
        "site_id": site, "date_range": Release::named(WITHOUT_STORED_EVENTS).days(), "metrics": ["pageviews"], "dimensions": ["event:page"],
    });
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    let row = &report["results"][0];
    (row["dimensions"][0].clone(), row["metrics"][0].clone())
}

/// Sums the page's views by source, which requires stored events. Returns the error response on failure.
async fn by_source(node: &TestNode, site: &str, page: &Value) -> Result<Value, String> {
    let query = json!({
        "site_id": site, "date_range": Release::named(WITHOUT_STORED_EVENTS).days(), "metrics": ["pageviews"], "dimensions": ["visit:source"],
        "filters": [["is", "event:page", [page]]],
    });
    let (path, token, query) = ("/api/v2/query", node.token(), query.to_string());
    let (status, response) = node.send(Method::POST, path, Some(&token), query).await;
    if !status.is_success() {
        return Err(response.to_string());
    }
    let sources = response["results"].as_array().unwrap().iter();
    let views = sources.map(|source| source["metrics"][0].as_u64().unwrap());
    Ok(json!(views.sum::<u64>()))
}

/// Waits until the backfill status satisfies `predicate`.
async fn wait_for_backfill(node: &TestNode, predicate: impl Fn(&Value) -> bool) -> Value {
    wait_for(async || {
        let status = node.admin(Method::GET, "/api/v1/status", json!({})).await;
        let backfills = &status["renewals"];
        ensure!(predicate(backfills), "{backfills:#}");
        Ok(backfills.clone())
    })
    .await
}

#[tokio::test]
async fn upgrade_backfills_old_data_automatically_and_survives_a_kill() {
    let older = [FAST_CHECKPOINTS[0], ("RINGTAIL_FEATURE_LEVEL_MAX", "4")];
    let release = Release::named(WITHOUT_STORED_EVENTS);
    let node = TestNode::start_with(release.unpack("stopped"), &[], &older);
    let mut pages = Vec::new();
    for site in SITES {
        let (page, views) = first_page(&node, site).await;
        let rejected = by_source(&node, site, &page).await.unwrap_err();
        assert!(
            rejected.contains("were stored only as totals"),
            "{rejected}"
        );
        pages.push((site, page, views));
    }
    let node = TestNode::start_with(node.terminate().await, &[], FAST_CHECKPOINTS);
    let building = wait_for_backfill(&node, |backfills| backfills["building"] != json!(0)).await;
    assert!(building["sites"][0]["progress"].is_number(), "{building:#}");
    // The next generation is being built and does not serve yet.
    let node = TestNode::start_with(node.kill(), &[], FAST_CHECKPOINTS);
    for (site, page, views) in pages {
        let started_at = Instant::now();
        // The first successful response must be complete.
        let found = loop {
            match by_source(&node, site, &page).await {
                Ok(found) => break found,
                Err(rejected) => assert!(started_at.elapsed() < TIMEOUT, "{rejected}"),
            }
            sleep(POLL_INTERVAL).await;
        };
        assert_eq!(found, views, "{site} {page}");
    }
    wait_for_backfill(&node, |backfills| backfills["sites"] == json!([])).await;
    check_responses(&release, "stopped", &node, EVENTS).await;
}

#[tokio::test]
async fn history_without_an_archive_is_not_backfilled() {
    let without_archive = [FAST_CHECKPOINTS[0], WITHOUT_ARCHIVE[0]];
    let release = Release::named(WITHOUT_STORED_EVENTS);
    let node = TestNode::start_with(release.unpack("stopped"), &[], &without_archive);
    let rejected = wait_for_backfill(&node, |backfills| {
        backfills["refused"] == json!(SITES.len())
    })
    .await;
    let reason = rejected["sites"][0]["reason"].as_str().unwrap();
    assert_wording("backfill_without_archive", reason);
    let shown = String::from_utf8(node.cli(&["status"]).stdout).unwrap();
    assert!(shown.contains(reason), "{shown}");
    for site in SITES {
        let (page, _) = first_page(&node, site).await;
        by_source(&node, site, &page).await.unwrap_err();
    }
}

/// Corrects the rows of a released response in which no visit began. The released version showed 0 as their views per
/// visit, bounce rate and duration, which are null now.
fn with_undefined_visit_metrics(mut response: Value) -> Value {
    let rows = response.as_array_mut().into_iter().flatten();
    for row in rows.filter(|row| row["dimensions"] != json!([])) {
        let metrics = row.get_mut("metrics").and_then(Value::as_array_mut);
        if let Some(visit_metrics) = metrics.and_then(|metrics| metrics.get_mut(3..6))
            && *visit_metrics == [json!(0.0), json!(0), json!(0)]
        {
            visit_metrics.fill(Value::Null);
        }
    }
    response
}
