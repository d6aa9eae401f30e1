//! SQL over ten million events of a thousand shops compared with DuckDB on the same files, and the effect of abusive
//! SQL clients on another site's dashboard.
//!
//! `RINGTAIL_BENCH_EVENTS` sets the approximate number of events.

use std::{fs, ops::RangeInclusive};

use anyhow::{Context, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::Value;
use tokio::process::Command;
use tokio_postgres::Config;

use super::{
    Figure, FigureGoal,
    dashboard_query::SHOP,
    fixture::NodeFixture,
    neighbour::NeighbourProbe,
    shop_history::{LOADING, ShopHistory, configured_events, finish_loading},
    sql_abuse::SqlAbuse,
};

const SITES: u32 = 1_000;
/// The history ends four days ago, so that all its visits are in the archive.
const DAYS_AGO: RangeInclusive<i64> = 5..=11;
const IMPORTS_AT_ONCE: usize = 3;

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start_with(LOADING).await?;
    fill(&fixture, configured_events()?).await?;
    let fixture = finish_loading(fixture).await?;
    let timings = run_python_bench(&fixture).await?;
    let number = |name: &str| {
        timings
            .get(name)
            .and_then(Value::as_f64)
            .context(name.to_owned())
    };
    let times = "times DuckDB's time";
    let mut figures = vec![
        Figure::new("sql", number("all_sites")?, times)
            .goal(FigureGoal::AtMost(1.3))
            .detail("bench", timings.clone()),
        Figure::new("sql_of_a_site", number("one_site")?, times).goal(FigureGoal::AtMost(1.0)),
        Figure::new("sql_series", number("series_ms")?, "ms, median")
            .goal(FigureGoal::AtMost(20.0)),
        Figure::new(
            "sql_frame",
            number("frame_seconds")?,
            "s for a million events",
        )
        .goal(FigureGoal::AtMost(2.0)),
    ];
    let (mut neighbour, node) = (
        NeighbourProbe::new(&fixture),
        connection(&fixture)?.parse::<Config>()?,
    );
    for (abuse, name) in SqlAbuse::ALL {
        let pages = neighbour.measure_during(async |done| abuse.run(node.clone(), done).await);
        figures.push(pages.await?.figure(name));
    }
    fixture.shut_down().await?;
    Ok(figures)
}

/// Imports shops with Zipf-distributed sizes, and the shop whose dashboard is measured.
async fn fill(fixture: &NodeFixture, events: usize) -> anyhow::Result<()> {
    let domains: Vec<String> = (1..=SITES)
        .map(|rank| format!("site-{rank}.example"))
        .collect();
    fixture
        .add_sites(&[domains.as_slice(), &[SHOP.to_owned()]].concat())
        .await?;
    let weights: f64 = (1..=SITES).map(|rank| 1.0 / f64::from(rank)).sum();
    let importing = (1..=SITES).zip(&domains).map(async |(rank, domain)| {
        let share = events as f64 / weights / f64::from(rank);
        let history = ShopHistory::new(share as usize, DAYS_AGO);
        history.import(fixture, domain).await
    });
    stream::iter(importing)
        .buffer_unordered(IMPORTS_AT_ONCE)
        .try_collect::<()>()
        .await?;
    ShopHistory::small().import(fixture, SHOP).await
}

fn connection(fixture: &NodeFixture) -> anyhow::Result<String> {
    let address = fixture
        .node
        .postgres
        .as_ref()
        .context("the binary has no SQL")?;
    Ok(format!(
        "postgresql://bench:{}@{address}/ringtail",
        fixture.token.trim()
    ))
}

/// Runs the queries from Python and returns their times.
async fn run_python_bench(fixture: &NodeFixture) -> anyhow::Result<Value> {
    let binary = ringtail_harness::process::binary()?;
    let listed = Command::new(&binary)
        .args(["archive", "ls", "--paths", "--data-dir"])
        .arg(fixture.folder.path().join("data"))
        .output()
        .await?;
    fs::write(fixture.folder.path().join("archive.paths"), listed.stdout)?;
    let output = Command::new("python3")
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/src/sql.py"))
        .arg(binary.with_file_name("sql-bench"))
        .args([connection(fixture)?, fixture.node.grpc.clone()])
        .current_dir(fixture.folder.path())
        .output()
        .await?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(serde_json::from_slice(&output.stdout)?)
}
