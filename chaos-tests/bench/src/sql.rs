//! SQL over ten million events of a thousand sites compared with DuckDB on the same files, and the effect of abusive
//! SQL clients on another site's dashboard.

use std::{
    fs::{self, File},
    io::{BufWriter, Write as _},
    path::Path,
};

use anyhow::{Context, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::{Timestamp, tz::TimeZone};
use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;
use tokio::process::Command;
use tokio_postgres::Config;

use super::{
    Figure, FigureGoal,
    dashboard_query::SHOP,
    fixture::NodeFixture,
    import::import,
    load::Zipf,
    neighbour::NeighbourProbe,
    shop_log::{self, AGENTS, SOURCES},
    sql_abuse::SqlAbuse,
};

const SITES: u32 = 1_000;
const EVENTS: f64 = 10e6;
const SECONDS: i64 = 7 * 86_400;
/// The history ends this long ago, so that all its visits are in the archive.
const AGE_SECONDS: i64 = 4 * 86_400;
const PAGES: usize = 2_000;
const IMPORTS_AT_ONCE: usize = 3;

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    fill(&fixture).await?;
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

/// Imports Zipf-distributed sites and the shop, and archives everything.
async fn fill(fixture: &NodeFixture) -> anyhow::Result<()> {
    let domains: Vec<String> = (1..=SITES)
        .map(|rank| format!("site-{rank}.example"))
        .collect();
    fixture
        .add_sites(&[domains.as_slice(), &[SHOP.to_owned()]].concat())
        .await?;
    let weights: f64 = (1..=SITES).map(|rank| 1.0 / f64::from(rank)).sum();
    let importing = (1..=SITES).zip(&domains).map(async |(rank, domain)| {
        let log = fixture.folder.path().join(domain);
        write(&log, rank, (EVENTS / weights / f64::from(rank)) as usize)?;
        import(fixture, domain, &log).await?;
        anyhow::Ok(fs::remove_file(log)?)
    });
    stream::iter(importing)
        .buffer_unordered(IMPORTS_AT_ONCE)
        .try_collect::<()>()
        .await?;
    let log = fixture.folder.path().join(SHOP);
    shop_log::write(&log)?;
    import(fixture, SHOP, &log).await?;
    fixture
        .node
        .command_json(&["archive", "seal"])
        .await
        .map(drop)
}

/// Writes the access log of a site: visits of one to nine page views, with Zipf-distributed pages.
fn write(path: &Path, rank: u32, events: usize) -> anyhow::Result<()> {
    let mut random = ChaCha8Rng::seed_from_u64(rank.into());
    let mut pages = Zipf::new(PAGES, rank.into());
    let first = Timestamp::now().as_second() - AGE_SECONDS - SECONDS;
    let (mut log, mut written) = (BufWriter::new(File::create(path)?), 0);
    while written < events {
        let started_at = first + SECONDS * written as i64 / events as i64;
        let minute = Timestamp::from_second(started_at)?.to_zoned(TimeZone::UTC);
        let minute = minute.strftime("%d/%b/%Y:%H:%M").to_string();
        let [network, high, middle, low] = random.random::<[u8; 4]>();
        let address = format!("{}.{high}.{middle}.{low}", 77 + network % 16);
        let agent = AGENTS.choose(&mut random).unwrap_or(&"");
        let mut source = *SOURCES.choose(&mut random).unwrap_or(&"-");
        for second in (0..random.random_range(1..10)).map(|view| 6 * view) {
            let page = pages.next();
            writeln!(
                log,
                "{address} - - [{minute}:{second:02} +0000] \"GET /products/item-{page} HTTP/1.1\" 200 5000 \"{source}\" \"{agent}\""
            )?;
            (source, written) = ("-", written + 1);
        }
    }
    Ok(log.flush()?)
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
