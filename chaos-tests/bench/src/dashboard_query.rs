//! Latency of all queries of the dashboard's first page, for shops with 30 days of history under ingest load. It is
//! measured without a filter, with an uncached filter, and while another site runs large queries.

use std::{
    iter,
    time::{Duration, Instant},
};

use anyhow::bail;
use futures::future::try_join_all;
use hdrhistogram::Histogram;
use serde_json::{Value, json};

use super::{
    Figure, FigureGoal,
    fixture::NodeFixture,
    load::{BatchGenerator, Zipf, send_open},
    neighbour::{NeighbourProbe, StopSignal},
    probe,
    shop_history::{self, LOADING, ShopHistory, finish_loading},
};

/// The site that receives the largest share of the ingest load.
const DOMAIN: &str = "busy.example";
/// A site with 100,000 visits in the 30 days.
pub(super) const SHOP: &str = "shop.example";
/// A site with the same visits that runs queries over hundreds of thousands of rows.
const GREEDY: &str = "greedy.example";
const SITES: usize = 100;
const BATCH: usize = 100;
/// The interval between batches at 20,000 events per second.
const PAUSE: Duration = Duration::from_millis(5);
/// The number of batches that are prepared at a time.
const BATCHES: usize = 1_000;
const ROUNDS: u64 = 500;
const REPEATED_PAGES: u64 = 50;

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start_with(LOADING).await?;
    // The first sites get the most events. Even the shop gets more than its visits would produce.
    let others = (2..SITES).map(|site| format!("site-{site}.example"));
    let domains = iter::once(DOMAIN.to_owned()).chain(others);
    let domains: Vec<String> = domains.chain([SHOP, GREEDY].map(str::to_owned)).collect();
    fixture.add_sites(&domains).await?;
    let history = ShopHistory::small();
    for domain in [DOMAIN, SHOP, GREEDY] {
        history.import(&fixture, domain).await?;
    }
    let fixture = finish_loading(fixture).await?;
    let again = repeat_time_ratio(&fixture).await?;
    let (grpc, token) = (fixture.node.grpc.clone(), fixture.token.clone());
    let load = tokio::spawn(ingest(grpc, token, domains));
    let mut latency = probe::microseconds();
    for _ in 0..ROUNDS {
        probe::record(
            &mut latency,
            open_page(&fixture, &queries(DOMAIN, None)).await?,
        );
    }
    let (mut neighbour, mut queries_sent) = (NeighbourProbe::new(&fixture), 0);
    let pages = neighbour
        .measure_during(async |done| run_large_queries(&fixture, &mut queries_sent, &done).await);
    let pages = pages.await?;
    if load.is_finished() {
        load.await??;
        bail!("ingest ended before the pages were measured");
    }
    load.abort();
    fixture.shut_down().await?;
    let figure = |name, limit, latency: &Histogram<u64>| {
        Figure::new(
            name,
            probe::milliseconds(latency, 0.99),
            "ms, p99 of the page",
        )
        .goal(FigureGoal::AtMost(limit))
        .detail("p50_ms", probe::milliseconds(latency, 0.5))
        .detail("samples", latency.len())
    };
    Ok(vec![
        figure("dashboard_query", 10.0, &latency),
        figure("dashboard_filtered", 100.0, &pages.alone),
        pages.figure("dashboard_neighbour"),
        Figure::new("dashboard_again", again, "of the first time").goal(FigureGoal::AtMost(0.1)),
    ])
}

/// Sends page views to the sites until the task is aborted.
async fn ingest(grpc: String, token: String, domains: Vec<String>) -> anyhow::Result<()> {
    let (mut zipf, mut batches) = (Zipf::new(SITES, 1), BatchGenerator::new(1));
    loop {
        let prepare = || {
            (0..BATCHES)
                .filter_map(|_| {
                    domains
                        .get(zipf.next())
                        .map(|domain| batches.next(domain, BATCH))
                })
                .collect::<Vec<_>>()
        };
        // The measured requests share this runtime, and must not wait for the generator.
        let prepared = tokio::task::block_in_place(prepare);
        send_open(&grpc, &token, prepared, PAUSE).await?;
    }
}

/// Returns the time to reopen a filtered page as a fraction of the time to open it first.
async fn repeat_time_ratio(fixture: &NodeFixture) -> anyhow::Result<f64> {
    let (mut first, mut again) = (probe::microseconds(), probe::microseconds());
    for number in 0..REPEATED_PAGES {
        let page = queries(GREEDY, Some(&shop_history::filter(number)));
        probe::record(&mut first, open_page(fixture, &page).await?);
        probe::record(&mut again, open_page(fixture, &page).await?);
    }
    Ok(probe::milliseconds(&again, 0.5) / probe::milliseconds(&first, 0.5))
}

/// Runs large queries back to back, each different so that none is cached.
async fn run_large_queries(
    fixture: &NodeFixture,
    queries_sent: &mut u64,
    done: &StopSignal,
) -> anyhow::Result<()> {
    while !done.is_set() {
        *queries_sent += 1;
        let query = json!({ "site_id": GREEDY, "date_range": "30d", "metrics": ["visitors"],
            "dimensions": ["event:page", "visit:entry_page", "visit:exit_page"],
            "filters": [["is_not", "event:page", [format!("/{queries_sent}")]]],
            "pagination": { "limit": 9 } });
        open_page(fixture, &[query]).await?;
    }
    Ok(())
}

/// Sends all queries concurrently, like a browser, and returns the time until the last response.
pub(super) async fn open_page(
    fixture: &NodeFixture,
    queries: &[Value],
) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let requests = queries.iter().map(|query| {
        fixture
            .client
            .query(&fixture.node.http, &fixture.token, query)
    });
    try_join_all(requests).await?;
    Ok(started.elapsed())
}

/// Returns the queries that the page sends when it opens: totals with comparison, chart, four lists and realtime.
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
