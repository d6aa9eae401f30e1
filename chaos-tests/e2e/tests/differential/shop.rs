//! A node with the seeded events of a shop.

use std::fs;

use anyhow::ensure;
use jiff::{SignedDuration, Timestamp};
use rand::{Rng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use ringtail_e2e::wait_for;
use ringtail_e2e::{TestNode, ring::BROWSER, serve};
use ringtail_testkit::{require, tools::FAKETIME};
use serde_json::{Value, json};
use tokio_postgres::{Client, NoTls};

const SITE: &str = "shop.test";
/// The node's clock starts at this time in UTC, so that a seed gives the same rows on any day.
const NOW: &str = "2025-10-26 12:00:00";
/// The hour in which the clocks of Europe go back, shortly before [`NOW`].
const RECENT_CLOCK_CHANGE: &str = "2025-10-26T01:00:00Z";
/// Clock changes in the tested time zones, the days before two of them, and the ends of months and years.
const IMPORTED_TIMES: [&str; 10] = [
    "2025-03-09T07:00:00Z",
    "2025-03-29T01:00:00Z",
    "2025-03-30T01:00:00Z",
    "2025-04-05T16:30:00Z",
    "2025-10-04T16:30:00Z",
    "2024-11-02T06:00:00Z",
    "2024-11-03T06:00:00Z",
    "2024-12-31T23:00:00Z",
    "2025-01-31T12:00:00Z",
    "2025-02-28T23:00:00Z",
];
const PAGES: [&str; 6] = ["/", "/cart", "/Docs/a_b", "/straße", "/日本語", "/blog/10"];
const REFERRERS: [&str; 3] = ["https://www.google.com/", "https://example.net/a", ""];
const NOTES: [&str; 7] = [
    "it's",
    " Größe ",
    "ÉCOLE été",
    "50%_off",
    "a,b,,c",
    "x\\y",
    "🦀 ok",
];

/// Starts a node, waits until all events are counted, and connects to it.
pub(crate) async fn start(random: &mut ChaCha8Rng) -> (TestNode, Client) {
    let data = tempfile::tempdir().unwrap();
    let mut command = serve(data.path(), &[]);
    command.envs([
        ("RINGTAIL_PARTITIONS", "1"),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
        ("LD_PRELOAD", require(FAKETIME).to_str().unwrap()),
        ("FAKETIME", &format!("@{NOW}")),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ("TZ", "UTC"),
    ]);
    let node = TestNode::run(command, data);
    let site = json!({"domain": SITE, "timezone": "Europe/Berlin"});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    import_page_views(&node, random);
    let batch = json!({"site": SITE, "events": recent_events(random)});
    let receipt = node.admin(Method::POST, "/api/v1/events", batch).await;
    assert_eq!(receipt["dropped"], json!([]));
    wait_for_late_events(&node).await;

    let (key, address) = (node.token(), &node.postgres);
    let url = format!("postgresql://anyone:{}@{address}/ringtail", key.trim());
    let (client, connection) = tokio_postgres::connect(&url, NoTls).await.unwrap();
    tokio::spawn(connection);
    (node, client)
}

/// Returns a time within `hours` of `center`, with milliseconds.
fn near(center: &str, hours: i64, random: &mut ChaCha8Rng) -> Timestamp {
    let millis = random.random_range(-hours * 3_600_000..hours * 3_600_000);
    center.parse::<Timestamp>().unwrap() + SignedDuration::from_millis(millis)
}

fn import_page_views(node: &TestNode, random: &mut ChaCha8Rng) {
    let mut lines = Vec::new();
    for center in IMPORTED_TIMES.repeat(2) {
        let (mut time, visitor) = (near(center, 1, random), random.random_range(1..8));
        let referrer = REFERRERS.choose(random).unwrap();
        for _ in 0..random.random_range(1..3) {
            let (date, page) = (time.strftime("%d/%b/%Y:%T"), PAGES.choose(random).unwrap());
            let request = format!(r#""GET {page} HTTP/1.1" 200 5 "{referrer}" "{BROWSER}""#);
            let line = format!("198.51.100.{visitor} - - [{date} +0000] {request}\n");
            lines.push((time, line));
            time += SignedDuration::from_secs(random.random_range(1..600));
        }
    }
    lines.sort();
    let log = tempfile::NamedTempFile::new().unwrap();
    let text: String = lines.into_iter().map(|(_, line)| line).collect();
    fs::write(&log, text).unwrap();
    let path = log.path().to_str().unwrap();
    let output = node.cli(&["import", "access-log", "--site", SITE, path]);
    assert!(output.status.success(), "{output:?}");
}

fn recent_events(random: &mut ChaCha8Rng) -> Vec<Value> {
    let mut events = Vec::new();
    for hours in [1, 2, 9].repeat(6) {
        let mut time = near(RECENT_CLOCK_CHANGE, hours, random);
        let visitor = format!("customer {}", random.random_range(0..8));
        for name in ["pageview", "Anmeldung ü", "Purchase", "Purchase"] {
            let mut event = json!({
                "id": events.len().to_string(),
                "name": name,
                "url": format!("https://{SITE}{}", PAGES.choose(random).unwrap()),
                "referrer": REFERRERS.choose(random),
                "time": time.as_millisecond(),
                "visitor": visitor,
                "user_agent": BROWSER,
            });
            if random.random_bool(0.7) {
                let seats = random.random_range(-3..40);
                event["props"] = json!({"note": NOTES.choose(random), "seats": seats});
                event["user_id"] = json!(visitor);
            }
            if name == "Purchase" {
                let cents = [0, 35, 250, 1_050, random.random_range(-2_000..200_000)];
                let amount = f64::from(*cents.choose(random).unwrap()) / 100.0;
                let currency = ["EUR", "USD"].choose(random);
                event["revenue"] = json!({"amount": amount.to_string(), "currency": currency});
            }
            events.push(event);
            time += SignedDuration::from_millis(random.random_range(1..400_000));
            if random.random_bool(0.15) {
                break;
            }
        }
    }
    events
}

async fn wait_for_late_events(node: &TestNode) {
    let query = json!({"site_id": SITE, "date_range": "all", "metrics": ["events"]});
    wait_for(async || {
        let report = node.admin(Method::POST, "/api/v2/query", query.clone());
        let report = report.await;
        ensure!(report["meta"]["pending_late"] == json!(0), "{report}");
        Ok(())
    })
    .await;
}
