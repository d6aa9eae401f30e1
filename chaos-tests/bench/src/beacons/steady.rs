//! Half an hour of beacons for 100,000 sites, through checkpoints, archiving and compaction. The node holds four days of
//! events and has a memory limit.

use std::time::Duration;

use super::{
    CpuSample, LoadedNode, WARM_UP, dashboards,
    generator::{BeaconGenerator, LoadMode},
    nginx,
    past_days::PastDays,
    traffic::Traffic,
};
use crate::{Figure, FigureGoal, fixture::TRUST_LOOPBACK, probe};

const SITES: usize = 100_000;
/// The load has this many windows, of which the first and the last are compared.
const WINDOWS: usize = 6;
const WINDOW: Duration = Duration::from_secs(5 * 60);
const MEMORY_BYTES_MAX: u64 = 1 << 30;

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let nginx = nginx::measure().await?;
    let (node, past_days) = start().await?;
    // The load brings most sites into memory, so the dashboards come first.
    let dashboards = dashboards::measure(&node.fixture, SITES).await?;
    let (mut windows, mut resident_mib) = (Vec::new(), Vec::new());
    node.generator.run(LoadMode::Closed, WARM_UP).await?;
    for _ in 0..WINDOWS {
        windows.push(
            CpuSample::take(LoadMode::Closed, &node.generator, WINDOW, || {
                node.processor_time()
            })
            .await?,
        );
        resident_mib.push(probe::resident_bytes(node.fixture.pid()?)? >> 20);
    }
    let peak_bytes = probe::peak_resident_bytes(node.fixture.pid()?)?;
    let overload = node
        .measure_reports("report_at_overload", LoadMode::Overload, WINDOW / 5)
        .await?;
    let overload_peak_bytes = probe::peak_resident_bytes(node.fixture.pid()?)?;
    node.finish().await?;
    let [first, .., last] = windows.as_slice() else {
        anyhow::bail!("the load needs at least two windows");
    };
    let by_window = |value: fn(&CpuSample) -> f64| -> Vec<f64> {
        windows.iter().map(|window| value(window).round()).collect()
    };
    let ratio = last.load.per_second() / first.load.per_second();
    let mib = |bytes: u64| (bytes >> 20) as f64;
    Ok(vec![
        past_days,
        last.figure("beacons_100000_sites", &nginx)
            .goal(FigureGoal::AtMost(4.0)),
        Figure::new(
            "beacons_steady",
            ratio,
            "times the rate of the first five minutes",
        )
        .goal(FigureGoal::AtLeast(0.9))
        .detail("beacons_per_second", by_window(|it| it.load.per_second()))
        .detail("cpu_us_per_beacon", by_window(CpuSample::micros))
        .detail(
            "stolen_percent_of_core",
            by_window(CpuSample::stolen_percent),
        ),
        Figure::new(
            "beacons_steady_memory",
            mib(peak_bytes),
            "MiB resident at the peak",
        )
        .goal(FigureGoal::AtMost(mib(MEMORY_BYTES_MAX)))
        .detail("resident_mib", resident_mib),
        overload,
        Figure::new(
            "memory_at_overload",
            mib(overload_peak_bytes),
            "MiB resident at the peak",
        )
        .goal(FigureGoal::AtMost(mib(MEMORY_BYTES_MAX))),
        dashboards,
    ])
}

/// Returns a restarted node with the events of the past days, and the figure that describes them.
async fn start() -> anyhow::Result<(LoadedNode, Figure)> {
    let memory = MEMORY_BYTES_MAX.to_string();
    let settings = [TRUST_LOOPBACK, ("RINGTAIL_MEMORY_BYTES_MAX", &memory)];
    let mut traffic = Traffic::new(SITES);
    let (fixture, past_days) = PastDays::store(&settings, SITES, &mut traffic).await?;
    let figure = past_days.figure();
    let nodes = std::slice::from_ref(&fixture.node.http);
    let generator = BeaconGenerator::continuing(nodes, traffic, past_days.events_by_site);
    fixture
        .wait_for_counts(&generator.expected_counts())
        .await?;
    let node = LoadedNode {
        fixture,
        generator,
        sites: SITES,
    };
    Ok((node, figure))
}
