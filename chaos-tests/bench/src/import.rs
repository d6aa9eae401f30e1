//! Import speed for an access log that repeats the sample log, each time some days later.

use std::{path::Path, time::Instant};

use anyhow::{Context, ensure};
use serde_json::Value;

use super::{Figure, FigureGoal, fixture::NodeFixture, probe};
use ringtail_harness::sample_log;

/// The number of repetitions of the sample log.
const REPEATS: u64 = 40;
const DOMAIN: &str = "semicomplete.com";

/// Runs one import of 400,000 lines.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    fixture.add_sites(&[DOMAIN.to_owned()]).await?;
    let log = fixture.folder.path().join("access.log");
    let lines = sample_log::write_repeats(&log, REPEATS)?;
    let before = probe::processor_time(fixture.pid()?)?;
    let started = Instant::now();
    let counted = import(&fixture, DOMAIN, &log).await?;
    let took = started.elapsed().as_secs_f64();
    let processor = probe::processor_time(fixture.pid()?)? - before;
    ensure!(
        counted.get("lines").and_then(Value::as_u64) == Some(lines),
        "{counted}"
    );
    fixture.shut_down().await?;
    Ok(vec![
        Figure::new(
            "import",
            processor.as_secs_f64() * 1e6 / lines as f64,
            "server CPU µs/line",
        )
        .goal(FigureGoal::AtMost(9.0))
        .detail("lines", lines)
        .detail("lines_per_second", lines as f64 / took)
        .detail(
            "accepted",
            counted.get("accepted").cloned().unwrap_or_default(),
        ),
    ])
}

/// Imports a file through the command line.
async fn import(fixture: &NodeFixture, domain: &str, log: &Path) -> anyhow::Result<Value> {
    let log = log.to_str().context("the path is UTF-8")?;
    fixture
        .node
        .command_json(&["import", "access-log", "--site", domain, log])
        .await
}
