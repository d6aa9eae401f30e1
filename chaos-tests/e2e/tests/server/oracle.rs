//! Compares the results of many kinds of report queries with the results that SQL computes from the raw events.
//!
//! Set `RINGTAIL_SEED` to repeat a run.

mod analyses;
mod conversions;
mod fields;
mod filters;
mod orders;
mod queries;
mod shop;

use std::{
    collections::{BTreeMap, HashSet},
    env, fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
};

use anyhow::ensure;
use flate2::read::GzDecoder;
use futures::{StreamExt as _, stream};
use jiff::{Timestamp, civil::date, tz::TimeZone};
use rand::{Rng as _, SeedableRng as _, seq::SliceRandom as _};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    TestNode,
    duckdb::duckdb,
    http_client,
    ring::{reprocess, ring_of_three_with, wait_for_preferred_leaders, wait_for_ring},
    wait_for,
};
use fields::OracleSite;
use orders::OrdersOracle;
use queries::OracleQuery;
use shop::GOALS;

const LOCAL_ARCHIVE: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];
const SHOP: &str = "shop.test";
const SAMPLE: &str = "semicomplete.com";
const HOUR_MS: i64 = 3_600_000;
/// The number of queries with random filters in a long run.
const RANDOM_QUERIES: usize = 240;
/// A short run divides the number of queries by this value, because DuckDB is slow.
const SHORT_RUN_DIVISOR: usize = 6;
/// The number of goals that are added before the events. The others are added afterwards.
const EARLY_GOALS: usize = 3;
/// The local hour at which the shop's events end, so that every run covers the same hours.
const LAST_HOUR: i64 = 20;
/// The metrics that are null in a row in which no visit began.
const VISIT_MEANS: [&str; 3] = ["bounce_rate", "visit_duration", "views_per_visit"];
/// Integer metrics and yen are rounded to whole numbers, other values to two decimals.
const INTEGER_TOLERANCE: f64 = 0.5 + 1e-6;
const DECIMAL_TOLERANCE: f64 = 0.005 + 1e-6;

#[tokio::test]
async fn query_results_match_sql_over_the_raw_events() {
    compare(SHORT_RUN_DIVISOR).await;
}

#[tokio::test]
#[ignore = "slow: compares hundreds of queries"]
async fn many_query_results_match_sql_over_the_raw_events() {
    compare(1).await;
}

/// Compares a random `1 / divisor` of the generated queries.
async fn compare(divisor: usize) {
    let mut random = seeded_random();
    let (mut nodes, token) = start_ring().await;
    let shop = create_shop(&nodes, &mut random).await;
    let sample = import_sample(&nodes[0]).await;
    let orders = OrdersOracle::create(&nodes, &mut random).await;
    for site in [SHOP, SAMPLE] {
        add_goals(&nodes[0], site, &GOALS[EARLY_GOALS..]).await;
    }
    for node in &nodes {
        wait_until_merged(node, &token).await;
    }
    let mut oracle_queries = OracleQuery::generate(&shop, RANDOM_QUERIES * 3 / 4, &mut random);
    oracle_queries.extend(OracleQuery::generate(
        &sample,
        RANDOM_QUERIES / 4,
        &mut random,
    ));
    for (number, oracle_query) in oracle_queries.iter_mut().enumerate().step_by(4) {
        oracle_query
            .save_filters(&nodes[0], number.to_string())
            .await;
    }
    wait_for_segments(&nodes, &token).await;
    oracle_queries.extend(OracleQuery::with_every_metric(&shop));
    oracle_queries.shuffle(&mut random);
    oracle_queries.truncate(oracle_queries.len() / divisor);
    let expected = expected_rows(&[&shop, &sample], &oracle_queries);
    let all: Vec<(&OracleQuery<'_>, &Rows)> = oracle_queries.iter().zip(&expected).collect();
    // Each stage runs a quarter of the queries, a different one in each run.
    let quarters: Vec<_> = all.chunks(all.len().div_ceil(4)).collect();
    check("a node", &nodes[0], &token, quarters[0]).await;
    orders.check(&nodes[0], &token).await;
    check("another node", &nodes[1], &token, quarters[1]).await;

    let data = nodes.remove(2).kill();
    nodes.push(TestNode::start_with(data, &[], LOCAL_ARCHIVE));
    wait_until_merged(&nodes[2], &token).await;
    check("a node that was killed", &nodes[2], &token, quarters[2]).await;
    orders.check(&nodes[2], &token).await;

    for site in [SHOP, SAMPLE, orders::SITE] {
        reprocess(&nodes[0], &token, site).await;
    }
    check("a reprocessed site", &nodes[0], &token, quarters[3]).await;
    orders.check(&nodes[0], &token).await;
}

/// Returns a generator and prints its seed.
fn seeded_random() -> ChaCha8Rng {
    let seed = env::var("RINGTAIL_SEED").map(|text| text.parse::<u64>().unwrap());
    let seed = seed.unwrap_or_else(|_| rand::random_range(0..1_000_000));
    eprintln!("RINGTAIL_SEED={seed}");
    ChaCha8Rng::seed_from_u64(seed)
}

/// Starts three nodes with all features enabled. Returns them and the admin token.
async fn start_ring() -> (Vec<TestNode>, String) {
    let (nodes, token) = ring_of_three_with(LOCAL_ARCHIVE).await;
    for node in &nodes {
        wait_for_ring(node, &token, "the newest features are enabled", |ring| {
            ring["feature_gate"] == ring["feature_level"]
        })
        .await;
    }
    wait_for_preferred_leaders(&nodes[0], &token).await;
    (nodes, token)
}

/// Creates a site with goals and several days of events, in a time zone where the current hour is [`LAST_HOUR`].
async fn create_shop(nodes: &[TestNode], random: &mut ChaCha8Rng) -> OracleSite {
    let now = Timestamp::now().as_millisecond();
    let end_ms = now - now % HOUR_MS;
    let offset_hours = LAST_HOUR - end_ms / HOUR_MS % 24;
    let offset_hours = if offset_hours > 12 {
        offset_hours - 24
    } else {
        offset_hours
    };
    // In `Etc/GMT` names, positive offsets are west of UTC.
    add_site(&nodes[0], SHOP, &format!("Etc/GMT{:+}", -offset_hours)).await;
    let events = shop::events(SHOP, end_ms, random);
    let mut sent: Vec<&Value> = events.iter().map(|event| &event.sent).collect();
    // Some events are sent twice, and some out of order.
    for _ in 0..sent.len() / 30 {
        sent.push(sent[random.random_range(0..sent.len())]);
    }
    let late = sent.len() / 2;
    sent[late..].shuffle(random);
    let mut counted = 0;
    for (number, events) in sent.chunks(500).enumerate() {
        let body = json!({"site": SHOP, "events": events});
        let token = nodes[0].token();
        let (status, response) = nodes[number % 3]
            .send(
                Method::POST,
                "/api/v1/events",
                Some(&token),
                body.to_string(),
            )
            .await;
        assert!(
            status.is_success() && response["left_out"].is_null(),
            "{response}"
        );
        assert_eq!(response["dropped"], json!([]));
        counted += response["accepted"].as_u64().unwrap() + response["pending"].as_u64().unwrap();
    }
    assert_eq!(counted, events.len() as u64, "each event must count once");
    let offset_ms = offset_hours * HOUR_MS;
    let last = Timestamp::from_millisecond(end_ms + offset_ms).unwrap();
    let event_fields = events.into_iter().map(|event| event.counted).collect();
    let goals = GOALS.map(|(name, ..)| name);
    OracleSite::new(
        SHOP,
        offset_ms,
        last.to_zoned(TimeZone::UTC).date(),
        event_fields,
        &goals,
    )
}

/// Imports the sample log in a time zone with a half-hour offset. Its timestamps have a resolution of one second, so
/// the order of a visitor's requests within a second is unknown and only one of them is kept.
async fn import_sample(node: &TestNode) -> OracleSite {
    add_site(node, SAMPLE, "Asia/Kolkata").await;
    let root = Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .unwrap();
    let log = fs::File::open(root.join("ops/sample/access.log.gz")).unwrap();
    let mut known = HashSet::new();
    let mut lines = tempfile::NamedTempFile::new().unwrap();
    for line in BufReader::new(GzDecoder::new(log)).lines() {
        let line = line.unwrap();
        let (address, rest) = line.split_once(' ').unwrap();
        let (time, _) = rest.split_once(']').unwrap();
        if known.insert((address.to_owned(), time.to_owned())) {
            writeln!(lines, "{line}").unwrap();
        }
    }
    let path = lines.path().to_str().unwrap();
    let imported = node.cli(&["import", "access-log", "--site", SAMPLE, "--json", path]);
    assert!(imported.status.success(), "{imported:?}");
    let imported: Value = serde_json::from_slice(&imported.stdout).unwrap();
    let accepted = imported["accepted"].as_u64().unwrap() as usize;
    let events = counted_events(node, SAMPLE, accepted).await;
    let goals = GOALS.map(|(name, ..)| name);
    OracleSite::new(SAMPLE, 11 * HOUR_MS / 2, date(2015, 5, 20), events, &goals)
}

async fn add_site(node: &TestNode, domain: &str, timezone: &str) {
    let site = json!({"domain": domain, "timezone": timezone});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    add_goals(node, domain, &GOALS[..EARLY_GOALS]).await;
}

async fn add_goals(node: &TestNode, domain: &str, goals: &[(&str, &str, &str, &str)]) {
    for &(name, event, page, _) in goals {
        let goal = match event {
            "" => json!({"name": name, "page": page}),
            event => json!({"name": name, "event": event}),
        };
        let path = format!("/api/v1/sites/{domain}/goals");
        node.admin(Method::POST, &path, goal).await;
    }
}

/// Reads `count` events of a site from a subscription.
async fn counted_events(node: &TestNode, site: &str, count: usize) -> Vec<Value> {
    let client = http_client();
    let request = client.get(format!("{}/api/v1/subscribe?site={site}", node.http));
    let mut response = request.bearer_auth(node.token()).send().await.unwrap();
    let (mut events, mut rest) = (Vec::new(), Vec::<u8>::new());
    while events.len() < count {
        rest.extend(response.chunk().await.unwrap().unwrap());
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = rest.drain(..=end).collect();
            let event: Value = serde_json::from_slice(&line).unwrap();
            events.extend(event["name"].is_string().then_some(event));
        }
    }
    events
}

/// Waits until late events and late goals are counted too.
async fn wait_until_merged(node: &TestNode, token: &str) {
    for site in [SHOP, SAMPLE] {
        let query =
            json!({"site_id": site, "date_range": "all", "metrics": ["events"], "dimensions": ["event:goal"]}).to_string();
        wait_for(async || {
            let path = "/api/v2/query";
            let (_, report) = node
                .send(Method::POST, path, Some(token), query.clone())
                .await;
            let goals = report["meta"]["goals"].as_array().map_or(0, Vec::len);
            ensure!(
                report["meta"]["pending_late"] == json!(0) && goals == GOALS.len(),
                "{report}"
            );
            Ok(())
        })
        .await;
    }
}

/// Waits until all nodes have the segments that were created on the first node.
async fn wait_for_segments(nodes: &[TestNode], token: &str) {
    for site in [SHOP, SAMPLE] {
        let path = format!("/api/v1/sites/{site}/segments");
        let known = async |node: &TestNode| node.send(Method::GET, &path, Some(token), "").await;
        for node in nodes {
            wait_for(async || {
                let (found, expected) = (known(node).await, known(&nodes[0]).await);
                ensure!(found == expected, "{found:?} instead of {expected:?}");
                Ok(())
            })
            .await;
        }
    }
}

/// Computes the expected rows of each query with SQL.
fn expected_rows(sites: &[&OracleSite], oracle_queries: &[OracleQuery<'_>]) -> Vec<Rows> {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, lines: &mut dyn Iterator<Item = Value>| {
        let lines: String = lines.map(|line| format!("{line}\n")).collect();
        fs::write(folder.path().join(name), lines).unwrap();
    };
    let offsets = |site: &&OracleSite| json!({"site": site.domain, "offset_ms": site.offset_ms});
    write("sites.json", &mut sites.iter().map(offsets));
    write(
        "events.json",
        &mut sites.iter().flat_map(|site| site.events.clone()),
    );
    let mut goals = GOALS
        .iter()
        .map(|(name, event, _, page)| json!({"goal": name, "event": event, "page": page}));
    write("goals.json", &mut goals);
    let queries = oracle_queries.iter().enumerate();
    let queries =
        queries.map(|(number, oracle_query)| (number.to_string(), json!(oracle_query.sql())));
    let found = duckdb(
        folder.path(),
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/server/oracle/visits.sql"),
        &queries.collect(),
    );
    let rows = oracle_queries
        .iter()
        .enumerate()
        .map(|(number, oracle_query)| {
            let rows = found[number.to_string()].as_array().unwrap().iter();
            let rows = rows.map(|row| {
                let row = row.as_array().unwrap();
                let (values, metrics) = row.split_at(row.len() - oracle_query.metrics.len());
                (values.to_vec(), metrics.to_vec())
            });
            by_values(rows)
        });
    rows.collect()
}

/// Metrics, keyed by dimension values.
type Rows = BTreeMap<String, Vec<Value>>;

fn by_values(rows: impl Iterator<Item = (Vec<Value>, Vec<Value>)>) -> Rows {
    let mut found = Rows::new();
    for (values, metrics) in rows {
        let key = json!(values).to_string();
        assert!(
            found.insert(key.clone(), metrics).is_none(),
            "duplicate row {key}"
        );
    }
    found
}

/// Runs the queries on a node and compares the responses with the expected rows.
async fn check(
    stage: &str,
    node: &TestNode,
    token: &str,
    oracle_queries: &[(&OracleQuery<'_>, &Rows)],
) {
    let checks = oracle_queries
        .iter()
        .map(|(oracle_query, expected)| async move {
            let body = oracle_query.body();
            let (status, response) = node
                .send(Method::POST, "/api/v2/query", Some(token), body.to_string())
                .await;
            if !status.is_success() {
                return Some(format!("{body}\n    {response}"));
            }
            let rows = response["results"].as_array().unwrap().iter().map(|row| {
                let of = |name: &str| row[name].as_array().unwrap().clone();
                (of("dimensions"), of("metrics"))
            });
            let differences = differences(&oracle_query.metrics, &by_values(rows), expected);
            (!differences.is_empty()).then(|| format!("{body}\n    {}", differences.join("\n    ")))
        });
    let wrong: Vec<String> = stream::iter(checks)
        .buffered(4)
        .filter_map(|wrong| async move { wrong })
        .collect()
        .await;
    let shown = wrong
        .iter()
        .take(20)
        .cloned()
        .collect::<Vec<_>>()
        .join("\n");
    assert!(
        wrong.is_empty(),
        "{stage}: {} responses differ:\n{shown}",
        wrong.len()
    );
}

/// Describes the first few differences between two results.
fn differences(metrics: &[&str], found: &Rows, expected: &Rows) -> Vec<String> {
    let nothing = vec![Value::Null; metrics.len()];
    let mut differences = Vec::new();
    let keys = expected
        .keys()
        .chain(found.keys().filter(|key| !expected.contains_key(*key)));
    for key in keys {
        // Empty rows may be present or absent.
        let [found, expected] = [found, expected].map(|rows| rows.get(key).unwrap_or(&nothing));
        for (metric, (found, expected)) in metrics.iter().zip(found.iter().zip(expected)) {
            // A total without any activity shows zeros instead of nulls.
            let is_wrong_null = VISIT_MEANS.contains(metric)
                && key != "[]"
                && found.is_null() != expected.is_null();
            if is_wrong_null || !is_equal(metric, found, expected, 0.0) {
                differences.push(format!("{key} {metric}: {found}, not {expected}"));
            }
        }
    }
    let more = differences.len().saturating_sub(4);
    differences.truncate(4);
    differences.extend((more > 0).then(|| format!("and {more} more")));
    differences
}

/// Returns whether `found` equals `expected` after rounding.
fn is_equal(metric: &str, found: &Value, expected: &Value, error_max: f64) -> bool {
    let near = |found: Option<f64>, expected: &Value, distance: f64| {
        (found.unwrap_or(0.0) - expected.as_f64().unwrap_or(0.0)).abs() <= distance + error_max
    };
    match metric {
        "total_revenue"
        | "average_revenue"
        | "gross_revenue"
        | "net_revenue"
        | "refunds"
        | "average_order_value"
        | "item_revenue" => {
            let amounts = match found {
                Value::Array(amounts) => amounts.as_slice(),
                Value::Null => &[],
                one => std::slice::from_ref(one),
            };
            ["EUR", "JPY"].iter().all(|currency| {
                let mut amounts = amounts.iter();
                let found = amounts.find(|amount| amount["currency"] == *currency);
                let half = if *currency == "EUR" {
                    DECIMAL_TOLERANCE
                } else {
                    INTEGER_TOLERANCE
                };
                found.is_some() == expected[currency].is_number()
                    && near(
                        found.and_then(|found| found["value"].as_f64()),
                        &expected[currency],
                        half,
                    )
            })
        }
        "bounce_rate" | "visit_duration" | "scroll_depth" | "time_on_page" => {
            near(found.as_f64(), expected, INTEGER_TOLERANCE)
        }
        "views_per_visit" | "percentage" | "conversion_rate" | "group_conversion_rate" => {
            near(found.as_f64(), expected, DECIMAL_TOLERANCE)
        }
        _ => near(found.as_f64(), expected, 0.0),
    }
}
