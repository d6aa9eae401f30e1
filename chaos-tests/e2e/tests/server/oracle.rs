//! Answers to questions of every kind, beside those that SQL finds in the events themselves.
//!
//! `RINGTAIL_SEED` repeats a run.

mod fields;
mod filters;
mod questions;
mod shop;

use std::{
    collections::{BTreeMap, HashSet},
    env, fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
};

use flate2::read::GzDecoder;
use futures::{StreamExt as _, stream};
use jiff::{Timestamp, civil::date, tz::TimeZone};
use rand::{Rng as _, SeedableRng as _, seq::SliceRandom as _};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::support::{
    TestNode,
    duckdb::duckdb,
    ring::{LOOK, PATIENCE, ring_of_three_with, until_ring},
};
use fields::Site;
use questions::Question;
use shop::GOALS;

const OWN: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];
const SHOP: &str = "shop.test";
const SAMPLE: &str = "semicomplete.com";
const HOUR_MS: i64 = 3_600_000;
/// Questions of one run whose filters are made up.
const MADE_UP: usize = 240;
/// So many of the goals are set before the events, the others after them.
const EARLY_GOALS: usize = 3;
/// The hour of the day at which the shop's days end, so that each run has the same hours.
const LAST_HOUR: i64 = 20;
/// Whole numbers are rounded, others have two decimals, and so has money but yen.
const HALF_A_WHOLE: f64 = 0.5 + 1e-6;
const HALF_A_CENT: f64 = 0.005 + 1e-6;

#[tokio::test]
async fn answers_are_those_that_sql_finds_in_the_events() {
    let seed = env::var("RINGTAIL_SEED").map(|text| text.parse::<u64>().unwrap());
    let seed = seed.unwrap_or_else(|_| rand::random_range(0..1_000_000));
    println!("RINGTAIL_SEED={seed}");
    let mut random = ChaCha8Rng::seed_from_u64(seed);

    let (mut nodes, token) = ring_of_three_with(OWN).await;
    for node in &nodes {
        until_ring(node, &token, "the newest features are used", |ring| {
            ring["feature_gate"] == ring["feature_level"]
        })
        .await;
    }
    let shop = open_shop(&nodes, &mut random).await;
    let sample = import_sample(&nodes[0]).await;
    for site in [SHOP, SAMPLE] {
        add_goals(&nodes[0], site, &GOALS[EARLY_GOALS..]).await;
    }
    for node in &nodes {
        until_merged(node, &token).await;
    }
    let mut questions = Question::any(&shop, MADE_UP * 3 / 4, &mut random);
    questions.extend(Question::any(&sample, MADE_UP / 4, &mut random));
    for (number, question) in questions.iter_mut().enumerate().step_by(4) {
        question.save_filters(&nodes[0], number.to_string()).await;
    }
    until_segments_are_known(&nodes, &token).await;
    questions.extend(Question::with_every_metric(&shop));
    questions.shuffle(&mut random);
    let expected = expected(&[&shop, &sample], &questions);
    let all: Vec<(&Question<'_>, &Rows)> = questions.iter().zip(&expected).collect();
    // Each stage is asked a quarter, in each run another one.
    let quarters: Vec<_> = all.chunks(all.len().div_ceil(4)).collect();
    check("a node", &nodes[0], &token, quarters[0]).await;
    check("another node", &nodes[1], &token, quarters[1]).await;

    let back = nodes.remove(2).kill();
    nodes.push(TestNode::start_with(back, &[], OWN));
    until_merged(&nodes[2], &token).await;
    check("a node that was killed", &nodes[2], &token, quarters[2]).await;

    for site in [SHOP, SAMPLE] {
        for step in [&["reprocess"][..], &["reprocess", "switch"]] {
            let output = nodes[0].cli(&[step, &["--site", site]].concat());
            assert!(output.status.success(), "{output:?}");
        }
    }
    check("a reprocessed site", &nodes[0], &token, quarters[3]).await;
}

/// A site with goals, in a zone in which it is [`LAST_HOUR`], with the events of some days.
async fn open_shop(nodes: &[TestNode], random: &mut ChaCha8Rng) -> Site {
    let now = Timestamp::now().as_millisecond();
    let end_ms = now - now % HOUR_MS;
    let east = LAST_HOUR - end_ms / HOUR_MS % 24;
    let east = if east > 12 { east - 24 } else { east };
    // In these names the west is positive.
    add_site(&nodes[0], SHOP, &format!("Etc/GMT{:+}", -east)).await;
    let events = shop::events(SHOP, end_ms, random);
    let mut sent: Vec<&Value> = events.iter().map(|event| &event.sent).collect();
    // Some come twice, and some long after others.
    for _ in 0..sent.len() / 30 {
        sent.push(sent[random.random_range(0..sent.len())]);
    }
    let late = sent.len() / 2;
    sent[late..].shuffle(random);
    let mut counted = 0;
    for (number, events) in sent.chunks(500).enumerate() {
        let body = json!({"site": SHOP, "events": events});
        let token = nodes[0].token();
        let (status, answer) = nodes[number % 3]
            .send(
                Method::POST,
                "/api/v1/events",
                Some(&token),
                body.to_string(),
            )
            .await;
        assert!(
            status.is_success() && answer["left_out"].is_null(),
            "{answer}"
        );
        assert_eq!(answer["dropped"], json!([]));
        counted += answer["accepted"].as_u64().unwrap() + answer["pending"].as_u64().unwrap();
    }
    assert_eq!(counted, events.len() as u64, "each counts once");
    let offset_ms = east * HOUR_MS;
    let last = Timestamp::from_millisecond(end_ms + offset_ms).unwrap();
    let said = events.into_iter().map(|event| event.said).collect();
    let goals = GOALS.map(|(name, ..)| name);
    Site::new(
        SHOP,
        offset_ms,
        last.to_zoned(TimeZone::UTC).date(),
        said,
        &goals,
    )
}

/// The sample log, in a zone whose hours are not those of others. Its times are seconds: of a visitor's requests within one
/// nobody knows which was first, so one is left.
async fn import_sample(node: &TestNode) -> Site {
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
    Site::new(SAMPLE, 11 * HOUR_MS / 2, date(2015, 5, 20), events, &goals)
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

/// So many events of a site, as whoever follows them gets them.
async fn counted_events(node: &TestNode, site: &str, count: usize) -> Vec<Value> {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let request = client.get(format!("{}/api/v1/subscribe?site={site}", node.http));
    let mut answer = request.bearer_auth(node.token()).send().await.unwrap();
    let (mut events, mut rest) = (Vec::new(), Vec::<u8>::new());
    while events.len() < count {
        rest.extend(answer.chunk().await.unwrap().unwrap());
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = rest.drain(..=end).collect();
            let event: Value = serde_json::from_slice(&line).unwrap();
            events.extend(event["name"].is_string().then_some(event));
        }
    }
    events
}

/// Waits until late events and goals count, too.
async fn until_merged(node: &TestNode, token: &str) {
    for site in [SHOP, SAMPLE] {
        let begin = Instant::now();
        let query =
            json!({"site_id": site, "date_range": "all", "metrics": ["events"], "dimensions": ["event:goal"]}).to_string();
        loop {
            let path = "/api/v2/query";
            let (_, report) = node
                .send(Method::POST, path, Some(token), query.clone())
                .await;
            let goals = report["meta"]["goals"].as_array().map_or(0, Vec::len);
            if report["meta"]["pending_late"] == json!(0) && goals == GOALS.len() {
                break;
            }
            assert!(begin.elapsed() < PATIENCE, "{report}");
            sleep(LOOK).await;
        }
    }
}

/// Waits until all nodes have the segments of the first.
async fn until_segments_are_known(nodes: &[TestNode], token: &str) {
    let begin = Instant::now();
    for site in [SHOP, SAMPLE] {
        let path = format!("/api/v1/sites/{site}/segments");
        let known = async |node: &TestNode| node.send(Method::GET, &path, Some(token), "").await;
        for node in nodes {
            while known(node).await != known(&nodes[0]).await {
                assert!(begin.elapsed() < PATIENCE, "segments stay unknown");
                sleep(LOOK).await;
            }
        }
    }
}

/// What SQL says: for each question rows of values and metrics.
fn expected(sites: &[&Site], questions: &[Question<'_>]) -> Vec<Rows> {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, lines: &mut dyn Iterator<Item = Value>| {
        let lines: String = lines.map(|line| format!("{line}\n")).collect();
        fs::write(folder.path().join(name), lines).unwrap();
    };
    let offsets = |site: &&Site| json!({"site": site.domain, "offset_ms": site.offset_ms});
    write("sites.json", &mut sites.iter().map(offsets));
    write(
        "events.json",
        &mut sites.iter().flat_map(|site| site.events.clone()),
    );
    let mut goals = GOALS
        .iter()
        .map(|(name, event, _, page)| json!({"goal": name, "event": event, "page": page}));
    write("goals.json", &mut goals);
    let queries = questions.iter().enumerate();
    let queries = queries.map(|(number, question)| (number.to_string(), json!(question.sql())));
    let found = duckdb(
        folder.path(),
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/server/oracle/visits.sql"),
        &queries.collect(),
    );
    let rows = questions.iter().enumerate().map(|(number, question)| {
        let rows = found[number.to_string()].as_array().unwrap().iter();
        let rows = rows.map(|row| {
            let row = row.as_array().unwrap();
            let (values, metrics) = row.split_at(row.len() - question.metrics.len());
            (values.to_vec(), metrics.to_vec())
        });
        by_values(rows)
    });
    rows.collect()
}

/// Metrics by the values of the dimensions.
type Rows = BTreeMap<String, Vec<Value>>;

fn by_values(rows: impl Iterator<Item = (Vec<Value>, Vec<Value>)>) -> Rows {
    let mut found = Rows::new();
    for (values, metrics) in rows {
        let key = json!(values).to_string();
        assert!(
            found.insert(key.clone(), metrics).is_none(),
            "{key} comes twice"
        );
    }
    found
}

/// Asks a node.
async fn check(what: &str, node: &TestNode, token: &str, questions: &[(&Question<'_>, &Rows)]) {
    let asked = questions.iter().map(|(question, expected)| async move {
        let body = question.body();
        let (status, answer) = node
            .send(Method::POST, "/api/v2/query", Some(token), body.to_string())
            .await;
        if !status.is_success() {
            return Some(format!("{body}\n    {answer}"));
        }
        let rows = answer["results"].as_array().unwrap().iter().map(|row| {
            let of = |name: &str| row[name].as_array().unwrap().clone();
            (of("dimensions"), of("metrics"))
        });
        let differences = differences(&question.metrics, &by_values(rows), expected);
        (!differences.is_empty()).then(|| format!("{body}\n    {}", differences.join("\n    ")))
    });
    let wrong: Vec<String> = stream::iter(asked)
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
        "{what}: {} answers differ:\n{shown}",
        wrong.len()
    );
}

/// What differs between two answers: the first rows.
fn differences(metrics: &[&str], found: &Rows, expected: &Rows) -> Vec<String> {
    let nothing = vec![Value::Null; metrics.len()];
    let mut differences = Vec::new();
    let keys = expected
        .keys()
        .chain(found.keys().filter(|key| !expected.contains_key(*key)));
    for key in keys {
        // Rows in which nothing happened may be there or not.
        let [found, expected] = [found, expected].map(|rows| rows.get(key).unwrap_or(&nothing));
        for (metric, (found, expected)) in metrics.iter().zip(found.iter().zip(expected)) {
            if !is_equal(metric, found, expected) {
                differences.push(format!("{key} {metric}: {found}, not {expected}"));
            }
        }
    }
    let more = differences.len().saturating_sub(4);
    differences.truncate(4);
    differences.extend((more > 0).then(|| format!("and {more} more")));
    differences
}

/// True when a number is the rounded other one.
fn is_equal(metric: &str, found: &Value, expected: &Value) -> bool {
    let near = |found: Option<f64>, expected: &Value, distance: f64| {
        (found.unwrap_or(0.0) - expected.as_f64().unwrap_or(0.0)).abs() <= distance
    };
    match metric {
        "total_revenue" | "average_revenue" => {
            let amounts = match found {
                Value::Array(amounts) => amounts.as_slice(),
                Value::Null => &[],
                one => std::slice::from_ref(one),
            };
            ["EUR", "JPY"].iter().all(|currency| {
                let mut amounts = amounts.iter();
                let found = amounts.find(|amount| amount["currency"] == *currency);
                let half = if *currency == "EUR" {
                    HALF_A_CENT
                } else {
                    HALF_A_WHOLE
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
            near(found.as_f64(), expected, HALF_A_WHOLE)
        }
        "views_per_visit" | "percentage" | "conversion_rate" | "group_conversion_rate" => {
            near(found.as_f64(), expected, HALF_A_CENT)
        }
        _ => near(found.as_f64(), expected, 0.0),
    }
}
