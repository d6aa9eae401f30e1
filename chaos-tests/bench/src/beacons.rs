//! The CPU time and latency of single beacons, with the traffic of a hosted service and compared with nginx.

pub(super) mod generator;
pub(super) mod steady;
pub(super) mod traffic;

mod connection;
mod dashboards;
mod nginx;
mod past_days;
mod reports;
mod tls;

use std::time::Duration;

use hdrhistogram::Histogram;

use self::generator::{BeaconGenerator, BeaconLoad, CONNECTIONS, LoadMode};
use self::{reports::ReportLoad, traffic::domains};
use crate::{Figure, FigureGoal, fixture::NodeFixture, probe, ring::fixture::RingFixture};

const WARM_UP: Duration = Duration::from_secs(3);
const DURATION: Duration = Duration::from_secs(10);
const SITES: usize = 1_000;
/// The default number of partitions.
pub(super) const PARTITIONS: u64 = 4;
/// A load far below the peak, as most rings have.
const ORDINARY_LOAD: LoadMode = LoadMode::Open(1_000.0);

/// Measures one node with one site and with many, and a ring of three.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let nginx = nginx::measure().await?;
    let floor = measure_floor().await?;
    let node = LoadedNode::start(1).await?;
    let one_site =
        CpuSample::after_warm_up(LoadMode::Closed, &node.generator, || node.processor_time())
            .await?;
    node.finish().await?;

    let node = LoadedNode::start(SITES).await?;
    let idle = node.generator.run(LoadMode::Single, WARM_UP).await?;
    let many_sites =
        CpuSample::after_warm_up(LoadMode::Closed, &node.generator, || node.processor_time())
            .await?;
    let half = LoadMode::Open(many_sites.load.per_second() / 2.0);
    let half = node.generator.run(half, DURATION).await?;
    let busy = LoadMode::Open(many_sites.load.per_second() * 0.8);
    let busy = node
        .measure_reports("report_at_80_percent_load", busy, DURATION)
        .await?;
    node.finish().await?;

    Ok(vec![
        floor.figure("beacons_unknown_site", &nginx),
        one_site
            .figure("beacons_one_site", &nginx)
            .goal(FigureGoal::AtMost(2.0)),
        many_sites
            .figure("beacons_1000_sites", &nginx)
            .goal(FigureGoal::AtMost(2.5)),
        measure_ring(LoadMode::Closed)
            .await?
            .figure("beacons_ring_of_three", &nginx)
            .goal(FigureGoal::AtMost(5.0)),
        latency_figure("beacons_at_half_load", &half.latency).goal(FigureGoal::AtMost(250.0)),
        latency_figure("beacons_one_at_a_time", &idle.latency),
        busy.goal(FigureGoal::AtMost(50.0)),
    ])
}

/// Measures one node, a ring of three and a node with TLS, all at an ordinary load.
pub(super) async fn measure_ordinary_load() -> anyhow::Result<Vec<Figure>> {
    let nginx = nginx::measure_with(ORDINARY_LOAD, None).await?;
    let node = LoadedNode::start(SITES).await?;
    let single =
        CpuSample::after_warm_up(ORDINARY_LOAD, &node.generator, || node.processor_time()).await?;
    node.finish().await?;
    let ring = measure_ring(ORDINARY_LOAD).await?;
    Ok(vec![
        single
            .figure("beacons_ordinary_one_node", &nginx)
            .goal(FigureGoal::AtMost(3.0)),
        ring.figure("beacons_ordinary_ring_of_three", &nginx)
            .goal(FigureGoal::AtMost(5.0)),
        latency_figure("beacons_ordinary_latency", &ring.load.latency)
            .goal(FigureGoal::AtMost(250.0)),
        tls::measure(ORDINARY_LOAD).await?,
    ])
}

/// Measures beacons that are parsed and answered, but neither enriched nor stored. No stored beacon can cost less.
async fn measure_floor() -> anyhow::Result<CpuSample> {
    let fixture = NodeFixture::start_with(&[crate::fixture::TRUST_LOOPBACK]).await?;
    // A node without any site refuses beacons.
    fixture.add_sites(&["other.example".to_owned()]).await?;
    let generator = BeaconGenerator::new(std::slice::from_ref(&fixture.node.http), 1);
    let processor_time = || fixture.processor_time();
    let sample =
        CpuSample::after_warm_up(LoadMode::UnknownSites, &generator, processor_time).await?;
    fixture.shut_down().await?;
    Ok(sample)
}

async fn measure_ring(mode: LoadMode) -> anyhow::Result<CpuSample> {
    let ring = RingFixture::start(3, PARTITIONS).await?;
    ring.add_sites(&domains(SITES)).await?;
    let generator = BeaconGenerator::new(&ring.http_addresses(), SITES);
    let sample = CpuSample::after_warm_up(mode, &generator, || ring.processor_time()).await?;
    ring.wait_for_counts(&generator.expected_counts()).await?;
    ring.shut_down().await?;
    Ok(sample)
}

fn latency_figure(name: &'static str, latency: &Histogram<u64>) -> Figure {
    Figure::new(name, probe::milliseconds(latency, 0.99), "ms at p99")
        .detail("p50_ms", probe::milliseconds(latency, 0.5))
        .detail("requests", latency.len())
}

/// A single node with sites, and the generator of its load.
struct LoadedNode {
    fixture: NodeFixture,
    generator: BeaconGenerator,
    sites: usize,
}

impl LoadedNode {
    async fn start(sites: usize) -> anyhow::Result<Self> {
        Self::start_with(sites, &[]).await
    }

    async fn start_with(sites: usize, environment: &[(&str, &str)]) -> anyhow::Result<Self> {
        let fixture =
            NodeFixture::start_with(&[&[crate::fixture::TRUST_LOOPBACK], environment].concat())
                .await?;
        fixture.add_sites(&domains(sites)).await?;
        let generator = BeaconGenerator::new(std::slice::from_ref(&fixture.node.http), sites);
        Ok(Self {
            fixture,
            generator,
            sites,
        })
    }

    fn processor_time(&self) -> anyhow::Result<Duration> {
        self.fixture.processor_time()
    }

    /// Sends beacons and requests reports at the same time, and returns the figure for the reports.
    async fn measure_reports(
        &self,
        name: &'static str,
        mode: LoadMode,
        duration: Duration,
    ) -> anyhow::Result<Figure> {
        let reports = ReportLoad::run(&self.fixture, self.sites, duration);
        let (beacons, reports) = tokio::try_join!(self.generator.run(mode, duration), reports)?;
        anyhow::ensure!(
            beacons.refused > 0 || !matches!(mode, LoadMode::Overload),
            "the node refused no beacon, so it was not overloaded"
        );
        Ok(reports
            .figure(name)
            .detail("beacons_per_second", beacons.per_second().round())
            .detail("beacons_refused", beacons.refused))
    }

    /// Checks that the sites count exactly their acknowledged events, and stops the node.
    async fn finish(self) -> anyhow::Result<()> {
        let expected = self.generator.expected_counts();
        self.fixture.wait_for_counts(&expected).await?;
        self.fixture.shut_down().await
    }
}

/// A load and the CPU time that the servers spent on it.
pub(super) struct CpuSample {
    pub(super) load: BeaconLoad,
    processor: Duration,
    /// The CPU time that the hypervisor gave to other machines meanwhile.
    stolen: Duration,
}

impl CpuSample {
    pub(super) async fn take(
        mode: LoadMode,
        generator: &BeaconGenerator,
        duration: Duration,
        processor_time: impl Fn() -> anyhow::Result<Duration>,
    ) -> anyhow::Result<Self> {
        let (before, stolen_before) = (processor_time()?, probe::stolen_time()?);
        let load = generator.run(mode, duration).await?;
        let processor = processor_time()? - before;
        let stolen = probe::stolen_time()? - stolen_before;
        Ok(Self {
            load,
            processor,
            stolen,
        })
    }

    async fn after_warm_up(
        mode: LoadMode,
        generator: &BeaconGenerator,
        processor_time: impl Fn() -> anyhow::Result<Duration>,
    ) -> anyhow::Result<Self> {
        generator.run(mode, WARM_UP).await?;
        Self::take(mode, generator, DURATION, processor_time).await
    }

    pub(super) fn micros(&self) -> f64 {
        self.processor.as_secs_f64() * 1e6 / self.load.latency.len() as f64
    }

    /// Returns the stolen time in percent of one core.
    fn stolen_percent(&self) -> f64 {
        (100.0 * self.stolen.as_secs_f64() / self.load.took.as_secs_f64()).round()
    }

    fn figure(&self, name: &'static str, nginx: &Self) -> Figure {
        Figure::new(
            name,
            self.micros() / nginx.micros(),
            "times the CPU of nginx",
        )
        .detail("cpu_us_per_beacon", self.micros())
        .detail("nginx_cpu_us_per_request", nginx.micros())
        .detail("beacons_per_second", self.load.per_second().round())
        .detail("connections", CONNECTIONS)
        .detail("stolen_percent_of_core", self.stolen_percent())
    }
}
