//! Tests that SQL over the archive of a node with default settings matches the node's reports.

use std::{collections::BTreeMap, fs, path::Path};

use anyhow::ensure;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{TestNode, duckdb::duckdb, wait_for};

const SITE: &str = "semicomplete.com";

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .unwrap()
}

/// Runs DuckDB queries over the node's current archive.
fn sql(node: &TestNode, queries: &Value) -> Value {
    let folder = tempfile::tempdir().unwrap();
    let paths = node.cli(&["archive", "ls", "--paths"]).stdout;
    fs::write(folder.path().join("archive.paths"), paths).unwrap();
    duckdb(
        folder.path(),
        &root().join("ops/engines/duckdb/archive.sql"),
        queries,
    )
}

/// Returns a report's non-empty rows, keyed by dimension value.
async fn report(node: &TestNode, dimension: &str, metrics: &[&str]) -> BTreeMap<String, Vec<f64>> {
    let query = json!({
        "site_id": SITE,
        "date_range": ["2015-05-01", "2015-05-31"],
        "metrics": metrics,
        "dimensions": [dimension],
        "pagination": {"limit": 1_000},
    });
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    let rows = report["results"].as_array().unwrap().iter().map(|row| {
        let name = row["dimensions"][0].as_str().unwrap().to_owned();
        let metrics = row["metrics"].as_array().unwrap().iter();
        (
            name,
            metrics
                .map(|metric| metric.as_f64().unwrap_or(0.0))
                .collect(),
        )
    });
    let rows: BTreeMap<String, Vec<f64>> = rows.collect();
    let non_empty = rows
        .into_iter()
        .filter(|(_, row)| row.iter().any(|number| *number > 0.0));
    non_empty.collect()
}

fn by_name(rows: &Value) -> BTreeMap<String, Vec<f64>> {
    let rows = rows.as_array().unwrap().iter().map(|row| {
        let (name, numbers) = row.as_array().unwrap().split_first().unwrap();
        let numbers = numbers.iter().map(|number| number.as_f64().unwrap_or(0.0));
        (
            name.as_str().unwrap_or_default().to_owned(),
            numbers.collect(),
        )
    });
    rows.collect()
}

/// Returns SQL that counts the page views matching `condition` by the browser of their visit.
fn browsers_where(condition: &str) -> String {
    format!(
        "SELECT if(visits.browser = '', '(not set)', visits.browser), count(*) FROM events JOIN visits \
         ON events.site = visits.site AND events.visitor = visits.visitor \
         AND time_ms BETWEEN first_ms AND last_ms \
         WHERE events.name = 'pageview' AND {condition} GROUP BY ALL"
    )
}

/// Returns SQL for the columns that the archive has but the placeholder table for an empty archive lacks.
fn columns_missing_from_placeholder(table: &str) -> String {
    let columns =
        |table: String| format!("SELECT column_name, column_type FROM (DESCRIBE {table})");
    let stored = columns(format!("stored_{table}"));
    format!("({stored} EXCEPT {})", columns(format!("no_{table}")))
}

/// Triggers archiving until everything is in the archive.
async fn wait_until_fully_archived(node: &TestNode, token: &str) {
    wait_for(async || {
        let (_, archived) = node
            .send(Method::POST, "/api/v1/archive/seal", Some(token), "{}")
            .await;
        let (_, archive) = node
            .send(Method::GET, "/api/v1/archive", Some(token), "")
            .await;
        let is_archived = archive["groups"]
            .as_array()
            .unwrap()
            .iter()
            .all(|group| group["unsealed"].is_null());
        ensure!(
            is_archived && archived["visits"] == json!(0),
            "{archived} {archive:#}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn sql_over_the_archive_matches_the_reports() {
    let fast_checkpoints = [("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
    let node = TestNode::in_process_with(&fast_checkpoints);
    let token = node.token();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let joined = "SELECT count(*) FROM events JOIN visits USING (site, visitor)";
    let empty = sql(&node, &json!({"joined": joined}));
    assert_eq!(
        empty["joined"],
        json!([[0]]),
        "an empty archive must have tables"
    );
    let log = root().join("ops/sample/access.log.gz");
    let imported = node.cli(&[
        "import",
        "access-log",
        "--site",
        SITE,
        log.to_str().unwrap(),
    ]);
    assert!(
        imported.status.success(),
        "{}",
        String::from_utf8_lossy(&imported.stderr)
    );
    wait_until_fully_archived(&node, &token).await;
    let found = sql(
        &node,
        &json!({
            "days": "SELECT strftime(epoch_ms(hour_ms), '%Y-%m-%d') AS day, count(visit_events), \
                            100 * avg(is_bounce::INT), sum(pageviews)::BIGINT FROM visits GROUP BY day",
            "entry_pages": "SELECT entry_page, count(visit_events) FROM visits \
                            WHERE visit_events > 0 GROUP BY entry_page",
            "joined": "SELECT strftime(epoch_ms(time_ms), '%Y-%m-%d') AS day, count(*) FROM events JOIN visits \
                       ON events.site = visits.site AND events.visitor = visits.visitor \
                       AND time_ms BETWEEN first_ms AND last_ms \
                       WHERE events.name = 'pageview' GROUP BY day",
            "unknown_to_young_archives": columns_missing_from_placeholder("events") + " UNION ALL " + &columns_missing_from_placeholder("visits"),
            "browsers_in_blog": browsers_where("page LIKE '/blog/%'"),
            "browsers_elsewhere": browsers_where("page NOT LIKE '/blog/%'"),
        }),
    );
    assert_eq!(found["unknown_to_young_archives"], json!([]));
    let days = report(&node, "time:day", &["visits", "bounce_rate", "pageviews"]).await;
    let sql_rows = by_name(&found["days"]);
    assert_eq!(sql_rows.len(), days.len(), "{sql_rows:?} {days:?}");
    for (day, expected) in &days {
        let found = &sql_rows[day];
        assert_eq!((found[0], found[2]), (expected[0], expected[2]), "{day}");
        // The report rounds.
        assert!(
            (found[1] - expected[1]).abs() <= 0.5,
            "{day}: {found:?} {expected:?}"
        );
    }
    let pageviews = report(&node, "time:day", &["pageviews"]).await;
    assert_eq!(
        by_name(&found["joined"]),
        pageviews,
        "each event has one visit"
    );
    let entries = report(&node, "visit:entry_page", &["visits"]).await;
    assert_eq!(by_name(&found["entry_pages"]), entries);
    // Compare the sum over both sets of pages with the report of browsers on all pages.
    let mut browsers = by_name(&found["browsers_in_blog"]);
    assert!(browsers["Firefox"][0] > 100.0, "{browsers:?}");
    for (browser, pageviews) in by_name(&found["browsers_elsewhere"]) {
        browsers.entry(browser).or_insert(vec![0.0])[0] += pageviews[0];
    }
    let expected = report(&node, "visit:browser", &["pageviews"]).await;
    assert_eq!(browsers, expected);
    let bytes = bytes_by_table(&node, &token).await;
    assert!(bytes["visits"] < bytes["events"], "{bytes:?}");
    assert_retention_keeps_reports(&node, &token).await;
}

/// Checks that retention deletes archived events but leaves reports unchanged, also after reprocessing. The whole log
/// is from 2015.
async fn assert_retention_keeps_reports(node: &TestNode, token: &str) {
    let before = report(node, "time:day", &["visits", "pageviews"]).await;
    let set = node.cli(&["site", "set", SITE, "--archive-days", "400"]);
    assert!(set.status.success());
    wait_for(async || {
        let bytes = bytes_by_table(node, token).await;
        ensure!(
            !bytes.contains_key("events") && !bytes.contains_key("visits"),
            "{bytes:?}"
        );
        assert!(bytes.contains_key("changes"), "settings stay: {bytes:?}");
        Ok(())
    })
    .await;
    let after = report(node, "time:day", &["visits", "pageviews"]).await;
    assert_eq!(after, before);
    for step in [&["reprocess"][..], &["reprocess", "switch"]] {
        let output = node.cli(&[step, &["--site", SITE]].concat());
        assert!(output.status.success(), "{output:?}");
    }
    let rebuilt = report(node, "time:day", &["visits", "pageviews"]).await;
    assert_eq!(rebuilt, before);
}

async fn bytes_by_table(node: &TestNode, token: &str) -> BTreeMap<String, u64> {
    let (_, archive) = node
        .send(Method::GET, "/api/v1/archive", Some(token), "")
        .await;
    let groups = archive["groups"].as_array().unwrap().iter();
    let objects = groups.flat_map(|group| group["objects"].as_array().unwrap());
    let mut bytes: BTreeMap<String, u64> = BTreeMap::new();
    for object in objects {
        let table = object["table"].as_str().unwrap().to_owned();
        *bytes.entry(table).or_default() += object["bytes"].as_u64().unwrap();
    }
    bytes
}
