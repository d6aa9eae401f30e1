//! Import speed for a generated shop's events, from the start of the command until reports show them.

use std::{
    fs::File,
    io::{BufRead as _, BufReader, BufWriter, Write as _},
    path::Path,
    time::Instant,
};

use anyhow::{Context, ensure};
use serde_json::{Value, json, value::RawValue};

use super::{Figure, FigureGoal, fixture::NodeFixture};

const DOMAIN: &str = "shop.example";
const EVENTS: u64 = 1_000_000;
const EVENTS_PER_VISIT: u64 = 5;
/// The events start on 2025-01-01 and cover 58 days.
const START_SECONDS: u64 = 1_735_689_600;
const REFERRERS: [&str; 3] = [
    "",
    "https://www.google.com/",
    "https://news.ycombinator.com/",
];

/// Imports a million JSON lines.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    fixture.add_sites(&[DOMAIN.to_owned()]).await?;
    let path = fixture.folder.path().join("events.jsonl");
    let mut file = BufWriter::new(File::create(&path)?);
    (0..EVENTS).try_for_each(|number| writeln!(file, "{}", event(number)))?;
    file.into_inner()?.sync_all()?;
    let probe_seconds = validate_and_copy(&path)?;

    let command = [
        "import",
        "events",
        "--site",
        DOMAIN,
        path.to_str().context("the path is UTF-8")?,
    ];
    let (before, started) = (fixture.processor_time()?, Instant::now());
    let receipt = fixture.node.command_json(&command).await?;
    let seconds = started.elapsed().as_secs_f64();
    let processor = fixture.processor_time()? - before;
    let counted = fixture.count(DOMAIN, "events").await?;
    ensure!(
        counted == EVENTS,
        "{counted} events are visible after {receipt}"
    );
    fixture.shut_down().await?;
    Ok(vec![
        Figure::new("import_events", EVENTS as f64 / seconds, "events/s")
            .goal(FigureGoal::AtLeast(100_000.0))
            .detail("events", EVENTS)
            .detail(
                "server_cpu_us_per_event",
                processor.as_secs_f64() * 1e6 / EVENTS as f64,
            )
            .detail("probe_lines_per_second", EVENTS as f64 / probe_seconds),
    ])
}

/// Returns an event of one of 80,000 visitors. Every 25th visit ends with an order.
fn event(number: u64) -> Value {
    let visit = number / EVENTS_PER_VISIT;
    let (visitor, product) = (visit * 7_919 % 80_000, number * 31 % 500);
    let is_order = (number + 1).is_multiple_of(25 * EVENTS_PER_VISIT);
    let mut event = json!({
        "name": if is_order { "purchase" } else { "pageview" },
        "time": START_SECONDS + number * 5,
        "url": format!("https://{DOMAIN}/products/{product}"),
        "referrer": REFERRERS.get(visit as usize % REFERRERS.len()),
        "visitor": format!("visitor-{visitor}"),
        "ip": format!("{}.{}.0.1", 60 + visitor % 30, visitor % 251),
        "user_agent": format!(
            "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{}.0.0.0 Safari/537.36",
            120 + visitor % 20
        ),
    });
    if let Some(fields) = event.as_object_mut().filter(|_| is_order) {
        fields.insert("order_id".to_owned(), json!(visit));
        fields.insert(
            "revenue".to_owned(),
            json!({"amount": 59.9, "currency": "EUR"}),
        );
        fields.insert(
            "items".to_owned(),
            json!([{"id": product, "price": 29.95, "quantity": 2}]),
        );
    }
    event
}

/// The raw probe: returns the seconds that one thread needs to check each line's syntax and store a durable copy.
fn validate_and_copy(path: &Path) -> anyhow::Result<f64> {
    let started = Instant::now();
    let mut copy = BufWriter::new(File::create(path.with_extension("copy"))?);
    for line in BufReader::new(File::open(path)?).lines() {
        writeln!(copy, "{}", serde_json::from_str::<&RawValue>(&line?)?)?;
    }
    copy.into_inner()?.sync_all()?;
    Ok(started.elapsed().as_secs_f64())
}
