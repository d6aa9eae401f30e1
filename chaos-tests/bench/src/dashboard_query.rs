//! All queries of the dashboard's first page, for sites with 30 days of history, while events come in: without a filter,
//! with one that nobody has asked for before, and while another site asks large questions.

use std::{
    iter,
    time::{Duration, Instant},
};

use anyhow::bail;
use futures::future::try_join_all;
use hdrhistogram::Histogram;
use serde_json::{Value, json};

use super::{
    Figure, Goal,
    import::import,
    load::{Batches, Zipf, send_open},
    neighbour::{Done, Neighbour},
    probe, shop_log,
    stand::Stand,
};
use ringtail_harness::sample_log::{self, SAMPLE_DAYS};

const DOMAIN: &str = "semicomplete.com";
/// Has 100,000 visits in the 30 days.
pub(super) const SHOP: &str = "shop.example";
/// Has the same visits, and asks for hundreds of thousands of rows.
const GREEDY: &str = "greedy.example";
const SITES: usize = 100;
const BATCH: usize = 100;
/// 20,000 events a second.
const PAUSE: Duration = Duration::from_millis(5);
const BATCHES: usize = 48_000;
const ROUNDS: u64 = 500;
const PAGES_AGAIN: u64 = 50;

/// One run.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let stand = Stand::start().await?;
    // The first ones have most events; the shop has more than its visits would send.
    let others = (2..SITES).map(|site| format!("site-{site}.example"));
    let domains = iter::once(DOMAIN.to_owned()).chain(others);
    let domains: Vec<String> = domains.chain([SHOP, GREEDY].map(str::to_owned)).collect();
    stand.add_sites(&domains).await?;
    let log = stand.folder.path().join("access.log");
    // 32 days: one more repeat than 30 days need.
    sample_log::write_repeats(&log, 32 / SAMPLE_DAYS.unsigned_abs())?;
    import(&stand, DOMAIN, &log).await?;
    shop_log::write(&log)?;
    import(&stand, SHOP, &log).await?;
    import(&stand, GREEDY, &log).await?;
    let again = asked_again(&stand).await?;
    let (mut zipf, mut batches) = (Zipf::new(SITES, 1), Batches::new(1));
    let prepared = (0..BATCHES)
        .filter_map(|_| {
            domains
                .get(zipf.next())
                .map(|domain| batches.next(domain, BATCH))
        })
        .collect();
    let (grpc, token) = (stand.node.grpc.clone(), stand.token.clone());
    let load = tokio::spawn(async move { send_open(&grpc, &token, prepared, PAUSE).await });
    let mut latency = probe::microseconds();
    for _ in 0..ROUNDS {
        probe::record(
            &mut latency,
            open_page(&stand, &queries(DOMAIN, None)).await?,
        );
    }
    let (mut neighbour, mut asked) = (Neighbour::new(&stand), 0);
    let pages = neighbour.beside(async |done| ask_greedily(&stand, &mut asked, &done).await);
    let pages = pages.await?;
    if load.is_finished() {
        load.await??;
        bail!("ingest ended before the pages were measured");
    }
    load.abort();
    stand.end().await?;
    let figure = |name, most, latency: &Histogram<u64>| {
        Figure::new(
            name,
            probe::milliseconds(latency, 0.99),
            "ms, p99 of the page",
        )
        .goal(Goal::AtMost(most))
        .detail("p50_ms", probe::milliseconds(latency, 0.5))
        .detail("samples", latency.len())
    };
    Ok(vec![
        figure("dashboard_query", 10.0, &latency),
        figure("dashboard_filtered", 100.0, &pages.alone),
        pages.figure("dashboard_neighbour"),
        Figure::new("dashboard_again", again, "of the first time").goal(Goal::AtMost(0.1)),
    ])
}

/// The time of filtered pages that were just opened, as a share of their first time.
async fn asked_again(stand: &Stand) -> anyhow::Result<f64> {
    let (mut first, mut again) = (probe::microseconds(), probe::microseconds());
    for number in 0..PAGES_AGAIN {
        let page = queries(GREEDY, Some(&shop_log::filter(number)));
        probe::record(&mut first, open_page(stand, &page).await?);
        probe::record(&mut again, open_page(stand, &page).await?);
    }
    Ok(probe::milliseconds(&again, 0.5) / probe::milliseconds(&first, 0.5))
}

/// One large question after the other, each a new one.
async fn ask_greedily(stand: &Stand, asked: &mut u64, done: &Done) -> anyhow::Result<()> {
    while !done.is_done() {
        *asked += 1;
        let query = json!({ "site_id": GREEDY, "date_range": "30d", "metrics": ["visitors"],
            "dimensions": ["event:page", "visit:entry_page", "visit:exit_page"],
            "filters": [["is_not", "event:page", [format!("/{asked}")]]],
            "pagination": { "limit": 9 } });
        open_page(stand, &[query]).await?;
    }
    Ok(())
}

/// Asks everything at once, as a browser does; gives how long it took until the last answer.
pub(super) async fn open_page(stand: &Stand, queries: &[Value]) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let asking = queries
        .iter()
        .map(|query| stand.client.query(&stand.node.http, &stand.token, query));
    try_join_all(asking).await?;
    Ok(started.elapsed())
}

/// What the page asks for when it opens: headline with comparison, line, four lists, realtime.
pub(super) fn queries(domain: &str, filter: Option<&Value>) -> Vec<Value> {
    let metrics = json!([
        "visitors",
        "visits",
        "pageviews",
        "bounce_rate",
        "visit_duration"
    ]);
    let mut queries = vec![
        json!({ "site_id": domain, "date_range": "30d", "metrics": metrics,
                "include": { "compare": "previous_period" } }),
        json!({ "site_id": domain, "date_range": "30d", "metrics": ["visitors"],
                "dimensions": ["time:day"], "include": { "time_labels": true } }),
        json!({ "site_id": domain, "date_range": "realtime", "metrics": ["visitors"] }),
    ];
    for (dimension, metric) in [
        ("event:page", "pageviews"),
        ("visit:source", "bounce_rate"),
        ("visit:country", "visits"),
        ("visit:browser", "visits"),
    ] {
        queries.push(json!({ "site_id": domain, "date_range": "30d",
            "metrics": ["visitors", metric], "dimensions": [dimension],
            "pagination": { "limit": 9 } }));
    }
    for query in &mut queries {
        if let (Some(filter), Some(fields)) = (filter, query.as_object_mut()) {
            fields.insert("filters".to_owned(), json!([filter]));
        }
    }
    queries
}
