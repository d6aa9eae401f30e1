//! The access log of a shop with 100,000 visits in the last 30 days, and filters for its pages.

use std::{
    fs::File,
    io::{BufWriter, Write},
    path::Path,
};

use jiff::{SignedDuration, Timestamp, tz::TimeZone};
use rand::{Rng, SeedableRng, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

const VISITS: i64 = 100_000;
const VISITORS: u32 = 60_000;
const PAGES: u64 = 200;
const DAYS: i64 = 30;
/// Page views per visit, half a minute apart.
const VIEWS: i64 = 3;

pub(super) const SOURCES: [&str; 5] = [
    "-",
    "https://www.google.com/",
    "https://www.bing.com/",
    "https://www.instagram.com/",
    "https://news.ycombinator.com/",
];

pub(super) const AGENTS: [&str; 4] = [
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.5 Mobile/15E148 Safari/604.1",
    "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
    "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Mobile Safari/537.36",
];

/// Writes the log, oldest line first.
pub(super) fn write(path: &Path) -> anyhow::Result<()> {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let end = Timestamp::now();
    let apart = SignedDuration::from_hours(DAYS * 24) / i32::try_from(VISITS)?;
    let mut views = Vec::new();
    for visit in 0..VISITS {
        let visitor = random.random_range(0..VISITORS);
        let source = SOURCES.choose(&mut random).copied().unwrap_or("-");
        let started_at = end - apart * i32::try_from(VISITS - visit)?;
        for view in 0..VIEWS {
            let at = started_at + SignedDuration::from_secs(30 * view);
            let page = random.random_range(0..PAGES);
            let source = if view == 0 { source } else { "-" };
            views.push((at, visitor, page, source));
        }
    }
    views.sort_by_key(|(at, ..)| *at);
    let mut log = BufWriter::new(File::create(path)?);
    for (at, visitor, page, source) in views {
        let [_, high, middle, low] = visitor.to_be_bytes();
        let time = at.to_zoned(TimeZone::UTC).strftime("%d/%b/%Y:%H:%M:%S %z");
        let agent = AGENTS.get(visitor as usize % AGENTS.len()).unwrap_or(&"");
        writeln!(
            log,
            "81.{high}.{middle}.{low} - - [{time}] \"GET /page/{page} HTTP/1.1\" 200 5000 \"{source}\" \"{agent}\""
        )?;
    }
    Ok(log.flush()?)
}

/// Returns a distinct filter for each number, combining a page condition and a visit condition.
pub(super) fn filter(number: u64) -> Value {
    let pages = [format!("/page/{}", number % PAGES), format!("/{number}")];
    let page_filter = json!(["is", "event:page", pages]);
    let visit_filter = match number % 3 {
        0 => json!(["is", "visit:device", ["Mobile"]]),
        1 => json!(["is", "visit:source", ["Google", "Bing"]]),
        _ => json!(["is_not", "visit:browser", ["Firefox"]]),
    };
    json!(["or", [page_filter, visit_filter]])
}
