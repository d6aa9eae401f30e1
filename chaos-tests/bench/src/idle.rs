//! Resource use and startup time of an idle node.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::{Figure, FigureGoal, fixture::NodeFixture, probe};

/// The duration of the idle measurement.
const DURATION: Duration = Duration::from_secs(10);
/// The time that is skipped because it still belongs to startup.
const WARM_UP: Duration = Duration::from_secs(2);

/// Measures the first start, a restart and an idle period.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    let first_start = fixture.node.ready_after.as_secs_f64();
    let fixture = fixture.restart().await?;
    sleep(WARM_UP).await;
    let (before, started) = (probe::processor_time(fixture.pid()?)?, Instant::now());
    sleep(DURATION).await;
    let processor = probe::processor_time(fixture.pid()?)? - before;
    let percent = 100.0 * processor.as_secs_f64() / started.elapsed().as_secs_f64();
    let figures = vec![
        Figure::new(
            "idle_memory",
            probe::resident_bytes(fixture.pid()?)? as f64 / 1e6,
            "MB",
        )
        .goal(FigureGoal::AtMost(100.0)),
        Figure::new("idle_cpu", percent, "% of a core").goal(FigureGoal::AtMost(2.0)),
        Figure::new(
            "start",
            fixture.node.ready_after.as_secs_f64(),
            "s from start to ready",
        )
        .goal(FigureGoal::AtMost(1.0))
        .detail("first_start_s", first_start),
    ];
    fixture.shut_down().await?;
    Ok(figures)
}
