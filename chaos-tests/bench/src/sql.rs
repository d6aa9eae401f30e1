//! SQL over ten million events of a thousand sites, beside DuckDB on the same files; and what abuse of it does to
//! another site's dashboard.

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
    Figure, Goal,
    dashboard_query::SHOP,
    import::import,
    load::Zipf,
    neighbour::Neighbour,
    shop_log::{self, AGENTS, SOURCES},
    sql_abuse::Abuse,
    stand::Stand,
};

const SITES: u32 = 1_000;
const EVENTS: f64 = 10e6;
const SECONDS: i64 = 7 * 86_400;
/// The history ends so long ago that all of its visits are in the archive.
const AGE_SECONDS: i64 = 4 * 86_400;
const PAGES: usize = 2_000;
const IMPORTS_AT_ONCE: usize = 3;

/// One run.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let stand = Stand::start().await?;
    fill(&stand).await?;
    let asked = ask(&stand).await?;
    let number = |name: &str| {
        asked
            .get(name)
            .and_then(Value::as_f64)
            .context(name.to_owned())
    };
    let times = "times DuckDB's time";
    let mut figures = vec![
        Figure::new("sql", number("all_sites")?, times)
            .goal(Goal::AtMost(1.3))
            .detail("bench", asked.clone()),
        Figure::new("sql_of_a_site", number("one_site")?, times).goal(Goal::AtMost(1.0)),
        Figure::new("sql_series", number("series_ms")?, "ms, median").goal(Goal::AtMost(20.0)),
        Figure::new(
            "sql_frame",
            number("frame_seconds")?,
            "s for a million events",
        )
        .goal(Goal::AtMost(2.0)),
    ];
    let (mut neighbour, node) = (
        Neighbour::new(&stand),
        connection(&stand)?.parse::<Config>()?,
    );
    for (abuse, name) in Abuse::ALL {
        let pages = neighbour.beside(async |done| abuse.run(node.clone(), done).await);
        figures.push(pages.await?.figure(name));
    }
    stand.end().await?;
    Ok(figures)
}

/// Sites by Zipf, and the shop; all of it archived.
async fn fill(stand: &Stand) -> anyhow::Result<()> {
    let domains: Vec<String> = (1..=SITES)
        .map(|rank| format!("site-{rank}.example"))
        .collect();
    stand
        .add_sites(&[domains.as_slice(), &[SHOP.to_owned()]].concat())
        .await?;
    let weights: f64 = (1..=SITES).map(|rank| 1.0 / f64::from(rank)).sum();
    let importing = (1..=SITES).zip(&domains).map(async |(rank, domain)| {
        let log = stand.folder.path().join(domain);
        write(&log, rank, (EVENTS / weights / f64::from(rank)) as usize)?;
        import(stand, domain, &log).await?;
        anyhow::Ok(fs::remove_file(log)?)
    });
    stream::iter(importing)
        .buffer_unordered(IMPORTS_AT_ONCE)
        .try_collect::<()>()
        .await?;
    let log = stand.folder.path().join(SHOP);
    shop_log::write(&log)?;
    import(stand, SHOP, &log).await?;
    stand.node.command_json(&["archive", "seal"]).await.map(drop)
}

/// The access log of a site: visits of one to nine page views, pages by Zipf.
fn write(path: &Path, rank: u32, events: usize) -> anyhow::Result<()> {
    let mut random = ChaCha8Rng::seed_from_u64(rank.into());
    let mut pages = Zipf::new(PAGES, rank.into());
    let first = Timestamp::now().as_second() - AGE_SECONDS - SECONDS;
    let (mut log, mut written) = (BufWriter::new(File::create(path)?), 0);
    while written < events {
        let begun = first + SECONDS * written as i64 / events as i64;
        let minute = Timestamp::from_second(begun)?.to_zoned(TimeZone::UTC);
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

fn connection(stand: &Stand) -> anyhow::Result<String> {
    let address = stand
        .node
        .postgres
        .as_ref()
        .context("the binary has no SQL")?;
    Ok(format!(
        "postgresql://bench:{}@{address}/ringtail",
        stand.token.trim()
    ))
}

/// The times of the questions, from Python.
async fn ask(stand: &Stand) -> anyhow::Result<Value> {
    let binary = ringtail_harness::process::binary()?;
    let listed = Command::new(&binary)
        .args(["archive", "ls", "--paths", "--data-dir"])
        .arg(stand.folder.path().join("data"))
        .output()
        .await?;
    fs::write(stand.folder.path().join("archive.paths"), listed.stdout)?;
    let asked = Command::new("python3")
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/src/sql.py"))
        .arg(binary.with_file_name("sql-bench"))
        .args([connection(stand)?, stand.node.grpc.clone()])
        .current_dir(stand.folder.path())
        .output()
        .await?;
    ensure!(
        asked.status.success(),
        "{}",
        String::from_utf8_lossy(&asked.stderr)
    );
    Ok(serde_json::from_slice(&asked.stdout)?)
}
