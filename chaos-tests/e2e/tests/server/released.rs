//! What users of a released main stored opens with this binary, whole: it answers as the released one did.
//!
//! `released/README.md` tells how the data and the answers were made.

use std::{collections::BTreeMap, fs, path::PathBuf, process::Command};

use crate::support::{
    TestNode, WITHOUT_ARCHIVE,
    ring::{LOOK, PATIENCE},
    ringtail,
};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

/// Late events are merged at the next checkpoint of their site.
const SOON: &[(&str, &str)] = &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
/// All days of the data.
const DAYS: [&str; 2] = ["2026-12-14", "2026-12-21"];
const SITES: [&str; 2] = ["shop.example", "log.example"];
/// Numbers of events whose ids are looked up.
const EVENTS: &[u32] = &[1, 23];
const DIMENSIONS: &str = "time:hour time:day time:month event:page event:hostname event:name event:goal event:props:plan \
    visit:entry_page visit:exit_page visit:referrer visit:source visit:channel visit:utm_source visit:utm_campaign \
    visit:country visit:browser visit:browser_version visit:os visit:os_version visit:device visit:screen visit:language";

fn stored(file: &str) -> PathBuf {
    let tests = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests");
    tests.join("released/76d935e").join(file)
}

/// The folder of this name out of its archive.
fn unpacked(name: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let archive = stored(&format!("{name}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["-x", "-z", "--strip-components=1", "-f"]);
    tar.arg(archive).arg("-C").arg(folder.path());
    assert!(tar.status().unwrap().success());
    folder
}

/// Everything that the node says about what is stored.
async fn answers(node: &TestNode, events: &[u32]) -> BTreeMap<String, Value> {
    let mut answers = BTreeMap::new();
    for site in SITES {
        let total = until_merged(node, site).await;
        answers.insert(format!("{site} total"), total);
        for dimension in DIMENSIONS.split_whitespace() {
            let report = report(node, site, &[dimension]).await;
            answers.insert(format!("{site} {dimension}"), report["results"].clone());
        }
        for what in ["", "/goals", "/reprocess"] {
            let path = format!("/api/v1/sites/{site}{what}");
            answers.insert(
                path.clone(),
                node.admin(Method::GET, &path, json!({})).await,
            );
        }
    }
    let sites = node.admin(Method::GET, "/api/v1/sites", json!({})).await;
    answers.insert("sites".to_owned(), sites);
    // A start adds to these lists: what people did stays.
    let keys = listed(node, "keys", |key| key["name"] != json!("admin.token")).await;
    answers.insert("keys".to_owned(), keys);
    let audit = |record: &Value| record["who"].as_str().unwrap().starts_with("key ");
    answers.insert("audit".to_owned(), listed(node, "audit", audit).await);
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
    answers.insert("erasures".to_owned(), erased.collect());
    for number in events {
        let path = format!("/api/v1/events/00000000-0000-4000-8000-{number:012}?site=shop.example");
        let event = node.admin(Method::GET, &path, json!({})).await;
        answers.insert(
            format!("event {number}"),
            json!([event["verdict"], event["index"]]),
        );
    }
    let archive = node
        .admin(Method::POST, "/api/v1/archive/verify", json!({}))
        .await;
    answers.insert("damaged objects".to_owned(), archive["wrong"].clone());
    answers
}

async fn listed(node: &TestNode, what: &str, is_kept: impl Fn(&Value) -> bool) -> Value {
    let path = format!("/api/v1/{what}?limit=1000");
    let mut answer = node.admin(Method::GET, &path, json!({})).await;
    let mut lists = answer.as_object_mut().unwrap().values_mut();
    let list = lists.find_map(Value::as_array_mut).unwrap();
    list.retain(is_kept);
    json!(list)
}

async fn report(node: &TestNode, site: &str, dimensions: &[&str]) -> Value {
    let query =
        json!({"site_id": site, "date_range": DAYS, "metrics": ["*"], "dimensions": dimensions});
    node.admin(Method::POST, "/api/v2/query", query).await
}

async fn until_merged(node: &TestNode, site: &str) -> Value {
    let begin = Instant::now();
    loop {
        let report = report(node, site, &[]).await;
        if report["meta"]
            .get("pending_late")
            .is_none_or(|late| *late == json!(0))
        {
            return report["results"].clone();
        }
        assert!(begin.elapsed() < PATIENCE, "{report:#}");
        sleep(LOOK).await;
    }
}

async fn check(name: &str, data: TempDir) {
    let node = TestNode::start_with(data, &[], SOON);
    check_answers(name, &node, EVENTS).await;
}

async fn check_answers(name: &str, node: &TestNode, events: &[u32]) {
    let found = answers(node, events).await;
    let file = stored(&format!("{name}.json"));
    if std::env::var("RINGTAIL_UPDATE").is_ok_and(|value| value == "1") && events == EVENTS {
        fs::write(&file, serde_json::to_string_pretty(&found).unwrap()).unwrap();
    }
    let expected: BTreeMap<String, Value> =
        serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
    for (question, expected) in expected {
        // Goals from before they were set, and events without a property, count once a site is derived anew.
        if expected == json!([]) && question.contains(" event:") {
            continue;
        }
        if events.is_empty() && question.starts_with("event ") {
            continue;
        }
        let found = as_far_as(&expected, &found[&question]);
        assert_eq!(lasting(found), lasting(expected), "{question}");
    }
}

/// What stays when a site is derived anew by itself: of its generation the label.
fn lasting(answer: Value) -> Value {
    match answer.get("serving") {
        Some(serving) => json!([answer["former"], answer["next"], serving["label"]]),
        None => answer,
    }
}

/// An answer without the fields that the released main did not have.
fn as_far_as(expected: &Value, found: &Value) -> Value {
    match (expected, found) {
        (Value::Object(expected), Value::Object(found)) => {
            let known = found
                .iter()
                .filter(|(name, _)| expected.contains_key(*name));
            known
                .map(|(name, value)| (name.clone(), as_far_as(&expected[name], value)))
                .collect()
        }
        (Value::Array(expected), Value::Array(found)) if expected.len() == found.len() => {
            let pairs = expected.iter().zip(found);
            pairs
                .map(|(expected, found)| as_far_as(expected, found))
                .collect()
        }
        _ => found.clone(),
    }
}

#[tokio::test]
async fn a_node_that_was_stopped_opens_whole() {
    check("stopped", unpacked("stopped")).await;
}

#[tokio::test]
async fn a_node_that_was_killed_opens_whole() {
    check("killed", unpacked("killed")).await;
}

#[tokio::test]
async fn a_backup_becomes_the_ring_that_it_was_made_of() {
    let (backup, data) = (unpacked("backup"), tempfile::tempdir().unwrap());
    let from = format!("file://{}", backup.path().display());
    let to = data.path().to_str().unwrap();
    let restored = ringtail(&["restore", "--from", &from, "--data-dir", to], &[]);
    assert!(restored.status.success(), "{restored:?}");
    // A restored ring stamps its sites with today, and ids are known for 72 hours.
    check_answers("stopped", &TestNode::start_with(data, &[], SOON), &[]).await;
}

/// A page of the site, and its views.
async fn first_page(node: &TestNode, site: &str) -> (Value, Value) {
    let query = json!({
        "site_id": site, "date_range": DAYS, "metrics": ["pageviews"], "dimensions": ["event:page"],
    });
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    let row = &report["results"][0];
    (row["dimensions"][0].clone(), row["metrics"][0].clone())
}

/// The same views, source by source, which only events tell; else the reason.
async fn by_source(node: &TestNode, site: &str, page: &Value) -> Result<Value, String> {
    let query = json!({
        "site_id": site, "date_range": DAYS, "metrics": ["pageviews"], "dimensions": ["visit:source"],
        "filters": [["is", "event:page", [page]]],
    });
    let (path, token, query) = ("/api/v2/query", node.token(), query.to_string());
    let (status, answer) = node.send(Method::POST, path, Some(&token), query).await;
    if !status.is_success() {
        return Err(answer.to_string());
    }
    let sources = answer["results"].as_array().unwrap().iter();
    let views = sources.map(|source| source["metrics"][0].as_u64().unwrap());
    Ok(json!(views.sum::<u64>()))
}

/// Looks at the sites that are derived anew until they are as described.
async fn until_renewals(node: &TestNode, is_so: impl Fn(&Value) -> bool) -> Value {
    let begin = Instant::now();
    loop {
        let status = node.admin(Method::GET, "/api/v1/status", json!({})).await;
        let renewals = &status["renewals"];
        if is_so(renewals) {
            return renewals.clone();
        }
        assert!(begin.elapsed() < PATIENCE, "{renewals:#}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn filters_see_the_past_of_before_an_upgrade_without_a_command_and_despite_a_kill() {
    let older = [SOON[0], ("RINGTAIL_FEATURE_LEVEL_MAX", "4")];
    let node = TestNode::start_with(unpacked("stopped"), &[], &older);
    let mut pages = Vec::new();
    for site in SITES {
        let (page, views) = first_page(&node, site).await;
        let refused = by_source(&node, site, &page).await.unwrap_err();
        assert!(
            refused.contains("without being kept one by one"),
            "{refused}"
        );
        pages.push((site, page, views));
    }
    let node = TestNode::start_with(node.terminate().await, &[], SOON);
    let building = until_renewals(&node, |renewals| renewals["building"] != json!(0)).await;
    assert!(building["sites"][0]["progress"].is_number(), "{building:#}");
    // A successor is begun and does not serve yet.
    let node = TestNode::start_with(node.kill(), &[], SOON);
    for (site, page, views) in pages {
        let begin = Instant::now();
        // The first answer is a whole one.
        let found = loop {
            match by_source(&node, site, &page).await {
                Ok(found) => break found,
                Err(refused) => assert!(begin.elapsed() < PATIENCE, "{refused}"),
            }
            sleep(LOOK).await;
        };
        assert_eq!(found, views, "{site} {page}");
    }
    until_renewals(&node, |renewals| renewals["sites"] == json!([])).await;
    check_answers("stopped", &node, EVENTS).await;
}

#[tokio::test]
async fn a_past_that_is_not_archived_stays_as_it_is() {
    let alone = [SOON[0], WITHOUT_ARCHIVE[0]];
    let node = TestNode::start_with(unpacked("stopped"), &[], &alone);
    let refused = until_renewals(&node, |renewals| renewals["refused"] == json!(SITES.len())).await;
    let reason = refused["sites"][0]["reason"].as_str().unwrap();
    assert!(reason.contains("archives nothing"), "{reason}");
    let shown = String::from_utf8(node.cli(&["status"]).stdout).unwrap();
    assert!(shown.contains(reason), "{shown}");
    for site in SITES {
        let (page, _) = first_page(&node, site).await;
        by_source(&node, site, &page).await.unwrap_err();
    }
}
