//! The CPU cost of the same beacon load in rings of 3, 6 and 9 nodes, and how evenly the nodes share it.

use std::time::Duration;

use anyhow::ensure;

use super::{fixture::RingFixture, idle};
use crate::{
    Figure, FigureGoal,
    beacons::{
        generator::{BeaconGenerator, BeaconLoad, LoadMode},
        traffic::domains,
    },
    probe,
};

const SITES: usize = 1_000;
const PARTITIONS: u64 = 16;
/// The beacons per second over all nodes. It leaves two cores far from saturation.
const RATE: f64 = 300.0;
/// The maximum fraction of the CPU that three nodes may use. Above it, saturation would hide the cost of larger rings.
const MACHINE_PART_MAX: f64 = 0.5;
/// A ring sustains the load if it acknowledges at least this part of the rate.
const SUSTAINED_PART_MIN: f64 = 0.95;
const WARM_UP: Duration = Duration::from_secs(10);
const DURATION: Duration = Duration::from_secs(30);
const RATIO_MAX: f64 = 1.3;

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let three = RingCost::measure(3).await?;
    let cores = std::thread::available_parallelism()?.get() as f64;
    let used = three.total_micros() * three.load.per_second() / 1e6;
    ensure!(
        used <= cores * MACHINE_PART_MAX,
        "three nodes already use {used:.2} of {cores} cores"
    );
    let six = RingCost::measure(6).await?;
    let nine = RingCost::measure(9).await?;
    Ok(vec![
        three.with_details(Figure::new(
            "ring_scale_3_cpu",
            three.total_micros(),
            "server CPU µs/event, three nodes",
        )),
        six.relative_figure("ring_scale_6_cpu", &three),
        nine.relative_figure("ring_scale_9_cpu", &three),
        three.balance_figure("ring_scale_3_busiest"),
        six.balance_figure("ring_scale_6_busiest"),
        nine.balance_figure("ring_scale_9_busiest"),
    ])
}

/// The measurements of one ring.
struct RingCost {
    load: BeaconLoad,
    /// Each node's CPU time per event in microseconds, including its idle usage.
    micros: Vec<f64>,
    /// The CPU use of all nodes without traffic, in percent of a core.
    idle_percent: f64,
}

impl RingCost {
    async fn measure(nodes: usize) -> anyhow::Result<Self> {
        let ring = RingFixture::start(nodes, PARTITIONS).await?;
        ring.add_sites(&domains(SITES)).await?;
        let idle_percent = idle::percent_of_core(&ring).await?.iter().sum();
        let generator = BeaconGenerator::new(&ring.http_addresses(), SITES);
        generator.run(LoadMode::Open(RATE), WARM_UP).await?;
        let before = ring.processor_times()?;
        let load = generator.run(LoadMode::Open(RATE), DURATION).await?;
        let after = ring.processor_times()?;
        ring.wait_for_counts(&generator.expected_counts()).await?;
        ring.shut_down().await?;
        ensure!(
            load.per_second() >= RATE * SUSTAINED_PART_MIN,
            "{nodes} nodes acknowledged only {:.0} of {RATE} beacons per second",
            load.per_second()
        );
        let used = after.iter().zip(&before);
        let micros = used.map(|(after, before)| {
            (*after - *before).as_secs_f64() * 1e6 / load.latency.len() as f64
        });
        Ok(Self {
            micros: micros.collect(),
            load,
            idle_percent,
        })
    }

    fn total_micros(&self) -> f64 {
        self.micros.iter().sum()
    }

    fn relative_figure(&self, name: &'static str, three: &Self) -> Figure {
        let ratio = self.total_micros() / three.total_micros();
        let figure = Figure::new(name, ratio, "times the CPU per event of three nodes");
        self.with_details(figure.goal(FigureGoal::AtMost(RATIO_MAX)))
    }

    fn with_details(&self, figure: Figure) -> Figure {
        let idle_micros = self.idle_percent / 100.0 * 1e6 / self.load.per_second();
        figure
            .detail("cpu_us_per_event", self.total_micros().round())
            .detail(
                "cpu_us_per_event_above_idle",
                (self.total_micros() - idle_micros).round(),
            )
            .detail("idle_percent_of_core_all_nodes", self.idle_percent)
            .detail("beacons_per_second", self.load.per_second().round())
            .detail("ack_p99_ms", probe::milliseconds(&self.load.latency, 0.99))
    }

    fn balance_figure(&self, name: &'static str) -> Figure {
        let busiest = self.micros.iter().copied().fold(0.0, f64::max);
        let mean = self.total_micros() / self.micros.len() as f64;
        let by_node: Vec<f64> = self.micros.iter().map(|micros| micros.round()).collect();
        Figure::new(name, busiest / mean, "times the mean CPU of a node")
            .goal(FigureGoal::AtMost(RATIO_MAX))
            .detail("cpu_us_per_event_by_node", by_node)
    }
}
