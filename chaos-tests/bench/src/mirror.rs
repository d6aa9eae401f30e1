//! The cost of the mirror compared with the same load without it, and its catch-up speed after an outage. Uses one
//! node, one real Cassandra on the same machine, and production checkpoint settings.
//!
//! Set `RINGTAIL_BENCH_MIRROR="SITES EVENTS_PER_SECOND SECONDS"` to change the size. A small load triggers no
//! checkpoint in that time unless `RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX` is low.

use std::{
    collections::BTreeMap,
    process::Stdio,
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use hdrhistogram::Histogram;
use reqwest::Method;
use ringtail_proto::wire::v1::CollectRequest;
use ringtail_testkit::cassandra::{LocalCassandra, LocalCassandraOptions};
use serde_json::{Value, json};
use tokio::{process::Command, task::spawn_blocking};

use super::{
    Figure, FigureGoal,
    fixture::NodeFixture,
    load::{BatchGenerator, Zipf, send_open},
    probe,
};

/// The number of events per batch, all of one site.
const BATCH: usize = 25;
/// The span of load that is prepared and sent at once. The mirror is polled between rounds.
const ROUND: Duration = Duration::from_secs(1);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(600);
/// The heap of a small server. The heap used in tests cannot hold the backlog.
const HEAP_MEGABYTES: u32 = 2_048;

#[derive(Clone, Copy, Debug)]
struct LoadSize {
    sites: usize,
    events_per_second: usize,
    seconds: u64,
}

/// Runs two minutes of load in each phase: without the mirror, with it, and with Cassandra frozen.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let size = LoadSize::from_environment()?;
    let fixture = NodeFixture::start().await?;
    let mut load = MirrorLoad::new(&fixture, size).await?;
    let baseline = load.run(&fixture, size.seconds).await?;
    fixture.shut_down().await?;

    let options = LocalCassandraOptions {
        heap_megabytes: Some(HEAP_MEGABYTES),
        ..LocalCassandraOptions::default()
    };
    let mut cassandra = spawn_blocking(move || LocalCassandra::start(&options)).await??;
    let nodes: Vec<String> = cassandra
        .addresses()
        .iter()
        .map(ToString::to_string)
        .collect();
    let fixture =
        NodeFixture::start_with(&[("RINGTAIL_MIRROR_NODES", &format!("{nodes:?}"))]).await?;
    make_keyspace(&fixture).await?;
    let mut load = MirrorLoad::new(&fixture, size).await?;
    let mirrored = load.run(&fixture, size.seconds).await?;
    ensure!(
        mirrored.rows > 0,
        "no checkpoint was written in {} s: send more events or lower RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX",
        size.seconds
    );
    // Clear the backlog of the cold server first, so that it is not attributed to the outage.
    load.catch_up(&fixture, &MirrorProgress::fetch(&fixture).await?)
        .await?;
    cassandra.node(0).freeze()?;
    // Use the same duration as before, so that the seconds needed to reconnect matter little.
    let outage = load.run(&fixture, size.seconds).await?;
    let backlog = MirrorProgress::fetch(&fixture).await?;
    cassandra.node(0).thaw()?;
    ensure!(
        backlog.lag() > 0,
        "nothing was checkpointed while the server was frozen, so there is no backlog to measure"
    );
    let caught_up = load.catch_up(&fixture, &backlog).await?;
    fixture.shut_down().await?;
    Ok(figures(size, &baseline, &mirrored, &outage, &caught_up))
}

fn figures(
    size: LoadSize,
    baseline: &PhaseResult,
    mirrored: &PhaseResult,
    outage: &PhaseResult,
    caught_up: &CatchUpResult,
) -> Vec<Figure> {
    let per_second = |count: u64| count as f64 / mirrored.took.as_secs_f64();
    // Checkpoints come in bursts, so count only the share of the outage whose entries were in the backlog.
    let share = (caught_up.entries as f64 / outage.entries as f64).min(1.0);
    let caught_up_s = caught_up.took.as_secs_f64();
    vec![
        Figure::new(
            "checkpoint_bytes",
            baseline.write_amplification,
            "bytes written to the store per byte logged",
        )
        .goal(FigureGoal::AtMost(2.0))
        .detail("with_the_mirror", mirrored.write_amplification),
        Figure::new(
            "mirror_writes",
            per_second(mirrored.rows),
            "rows a second written to Cassandra",
        )
        .detail("bytes_per_second", per_second(mirrored.bytes))
        .detail("sites_per_second", per_second(mirrored.sites_written))
        .detail(
            "bytes_per_event",
            mirrored.bytes as f64 / mirrored.events as f64,
        )
        .detail("sites", size.sites)
        .detail("lag_entries_max", mirrored.lag_max),
        Figure::new(
            "mirror_ingest",
            mirrored.events_per_second() / baseline.events_per_second(),
            "times the events/s without the mirror",
        )
        .detail("wanted_events_per_second", size.events_per_second)
        .detail("events_per_second", mirrored.events_per_second())
        .detail("events_per_second_without", baseline.events_per_second())
        .detail("ack_p99_ms", probe::milliseconds(&mirrored.latency, 0.99))
        .detail(
            "ack_p99_ms_without",
            probe::milliseconds(&baseline.latency, 0.99),
        ),
        Figure::new(
            "mirror_cpu",
            mirrored.cpu_per_event() - baseline.cpu_per_event(),
            "server CPU µs/event for the mirror",
        )
        .detail("with", mirrored.cpu_per_event())
        .detail("without", baseline.cpu_per_event()),
        Figure::new(
            "mirror_catch_up",
            share * outage.took.as_secs_f64() / caught_up_s,
            "times the rate of changes during the outage",
        )
        .goal(FigureGoal::AtLeast(5.0))
        .detail("paused_s", outage.took.as_secs_f64())
        .detail("up_after_s", caught_up.up_after.as_secs_f64())
        .detail("caught_up_s", caught_up_s)
        .detail("entries_logged_meanwhile", outage.entries)
        .detail("entries_behind", caught_up.entries)
        .detail("sites_written", caught_up.sites_written)
        .detail("bytes_written", caught_up.bytes)
        .detail(
            "events_per_second_catching_up",
            caught_up.events as f64 / caught_up_s,
        )
        .detail("events_per_second_meanwhile", outage.events_per_second()),
    ]
}

impl LoadSize {
    fn from_environment() -> anyhow::Result<Self> {
        let setting = std::env::var("RINGTAIL_BENCH_MIRROR");
        let setting = setting.unwrap_or_else(|_| "10000 50000 120".to_owned());
        let numbers: Result<Vec<u32>, _> = setting.split_whitespace().map(str::parse).collect();
        let Ok([sites, events_per_second, seconds]) = numbers.as_deref() else {
            anyhow::bail!("RINGTAIL_BENCH_MIRROR is {setting:?}, not three numbers");
        };
        Ok(Self {
            sites: (*sites).max(1) as usize,
            events_per_second: (*events_per_second).max(BATCH as u32) as usize,
            seconds: u64::from(*seconds).max(2),
        })
    }
}

/// Runs `ringtail store init` for the node's ring.
async fn make_keyspace(fixture: &NodeFixture) -> anyhow::Result<()> {
    let options = fixture.node.options();
    let output = Command::new(&options.binary)
        .args(["store", "init", "--replication", "1", "--data-dir"])
        .arg(&options.data_dir)
        .envs(options.environment.iter().cloned())
        .stdin(Stdio::null())
        .output()
        .await?;
    let printed = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "store init: {}", printed.trim());
    Ok(())
}

/// A constant-rate load over many sites.
struct MirrorLoad {
    size: LoadSize,
    /// `None` while a round is in progress.
    source: Option<BatchSource>,
    ready: Vec<CollectRequest>,
}

struct BatchSource {
    domains: Vec<String>,
    choice: Zipf,
    batches: BatchGenerator,
}

impl BatchSource {
    fn take(&mut self, batches: usize) -> Vec<CollectRequest> {
        let batches = (0..batches).filter_map(|_| {
            let domain = self.domains.get(self.choice.next())?;
            Some(self.batches.next(domain, BATCH))
        });
        batches.collect()
    }
}

/// The measurements of one load phase.
struct PhaseResult {
    entries: u64,
    events: u64,
    took: Duration,
    processor: Duration,
    latency: Histogram<u64>,
    rows: u64,
    bytes: u64,
    sites_written: u64,
    lag_max: u64,
    /// Measured since the node started.
    write_amplification: f64,
}

/// The measurements of writing a backlog while the load continues.
struct CatchUpResult {
    entries: u64,
    /// The time until the node reconnected to Cassandra. It is included in `took`.
    up_after: Duration,
    took: Duration,
    events: u64,
    bytes: u64,
    sites_written: u64,
}

impl PhaseResult {
    fn events_per_second(&self) -> f64 {
        self.events as f64 / self.took.as_secs_f64()
    }

    fn cpu_per_event(&self) -> f64 {
        self.processor.as_secs_f64() * 1e6 / self.events as f64
    }
}

impl MirrorLoad {
    async fn new(fixture: &NodeFixture, size: LoadSize) -> anyhow::Result<Self> {
        let sites = 0..size.sites;
        let domains: Vec<String> = sites.map(|site| format!("m{site}.example")).collect();
        fixture.add_sites(&domains).await?;
        let mut source = BatchSource {
            domains,
            choice: Zipf::new(size.sites, 5),
            batches: BatchGenerator::new(5),
        };
        let ready = source.take(size.batches_per_round());
        Ok(Self {
            size,
            source: Some(source),
            ready,
        })
    }

    async fn run(&mut self, fixture: &NodeFixture, seconds: u64) -> anyhow::Result<PhaseResult> {
        let pid = fixture.pid()?;
        let [rows, bytes, sites] = written_totals(fixture).await?;
        let applied = MirrorProgress::fetch(fixture).await?.applied;
        let (started_at, processor) = (Instant::now(), probe::processor_time(pid)?);
        let (mut latency, mut events, mut lag_max) = (probe::microseconds(), 0, 0);
        while started_at.elapsed() < Duration::from_secs(seconds) {
            events += self.round(fixture, &mut latency).await?;
            lag_max = lag_max.max(MirrorProgress::fetch(fixture).await?.lag());
        }
        let (took, processor) = (
            started_at.elapsed(),
            probe::processor_time(pid)? - processor,
        );
        let now = written_totals(fixture).await?;
        Ok(PhaseResult {
            entries: MirrorProgress::fetch(fixture).await?.applied - applied,
            events,
            took,
            processor,
            latency,
            rows: now[0] - rows,
            bytes: now[1] - bytes,
            sites_written: now[2] - sites,
            lag_max,
            write_amplification: write_amplification(fixture).await?,
        })
    }

    /// Continues the load until the mirror has everything that was checkpointed in `backlog`.
    async fn catch_up(
        &mut self,
        fixture: &NodeFixture,
        backlog: &MirrorProgress,
    ) -> anyhow::Result<CatchUpResult> {
        let started_at = Instant::now();
        let [_, bytes, sites] = written_totals(fixture).await?;
        let (mut latency, mut events, mut up_after) = (probe::microseconds(), 0, None);
        let took = loop {
            events += self.round(fixture, &mut latency).await?;
            let (progress, took) = (MirrorProgress::fetch(fixture).await?, started_at.elapsed());
            up_after = up_after.or(progress.is_up.then_some(took));
            if progress.has_written(backlog) {
                break took;
            }
            ensure!(
                took < CATCH_UP_TIMEOUT,
                "the mirror is still {} entries behind",
                progress.lag()
            );
        };
        let now = written_totals(fixture).await?;
        Ok(CatchUpResult {
            entries: backlog.lag(),
            up_after: up_after.unwrap_or(took),
            took,
            events,
            bytes: now[1] - bytes,
            sites_written: now[2] - sites,
        })
    }

    /// Sends the prepared batches while generating the next ones, and returns the number of events sent.
    async fn round(
        &mut self,
        fixture: &NodeFixture,
        latency: &mut Histogram<u64>,
    ) -> anyhow::Result<u64> {
        let batches = std::mem::take(&mut self.ready);
        let events = (batches.len() * BATCH) as u64;
        let pause = ROUND / self.size.batches_per_round() as u32;
        let sending = send_open(&fixture.node.grpc, &fixture.token, batches, pause);
        let mut source = self.source.take().context("an earlier round failed")?;
        let count = self.size.batches_per_round();
        let creation = spawn_blocking(move || {
            let ready = source.take(count);
            (source, ready)
        });
        let (created, sent) = tokio::join!(creation, sending);
        let (source, ready) = created?;
        (self.source, self.ready) = (Some(source), ready);
        latency.add(&sent?.latency)?;
        Ok(events)
    }
}

impl LoadSize {
    /// Returns the number of batches in one round.
    const fn batches_per_round(self) -> usize {
        self.events_per_second * ROUND.as_secs() as usize / BATCH
    }
}

/// Returns the rows, bytes and sites that the node has written to Cassandra.
async fn written_totals(fixture: &NodeFixture) -> anyhow::Result<[u64; 3]> {
    Ok([
        fixture.metric("ringtail_mirror_written_rows_total").await?,
        fixture
            .metric("ringtail_mirror_written_bytes_total")
            .await?,
        fixture.metric("ringtail_mirror_sites_total").await?,
    ])
}

async fn write_amplification(fixture: &NodeFixture) -> anyhow::Result<f64> {
    let status = fixture
        .admin_request(Method::GET, "/api/v1/status", Value::Null)
        .await?;
    let known = status.pointer("/node/write_amplification");
    let known = known.and_then(Value::as_f64);
    known.context("the node has logged nothing")
}

/// The progress of the node and its mirror.
struct MirrorProgress {
    is_up: bool,
    /// The number of applied entries over all groups.
    applied: u64,
    groups: BTreeMap<u64, MirrorGroupLag>,
}

struct MirrorGroupLag {
    through: u64,
    lag: u64,
    /// Whether the group's last mirror round failed.
    is_failing: bool,
}

impl MirrorProgress {
    async fn fetch(fixture: &NodeFixture) -> anyhow::Result<Self> {
        let status = fixture
            .admin_request(Method::GET, "/api/v1/status", Value::Null)
            .await?;
        let list = |path: &str| {
            let list = status.pointer(path).and_then(Value::as_array);
            list.into_iter().flatten()
        };
        let number = |group: &Value, name: &str| group.get(name).and_then(Value::as_u64);
        let groups = list("/mirror/groups").filter_map(|group| {
            let progress = MirrorGroupLag {
                through: number(group, "through")?,
                lag: number(group, "lag")?,
                is_failing: !group.get("failure")?.is_null(),
            };
            Some((number(group, "group")?, progress))
        });
        let applied = list("/groups").filter_map(|group| number(group, "applied"));
        Ok(Self {
            is_up: status.pointer("/mirror/state") == Some(&json!("up")),
            applied: applied.sum(),
            groups: groups.collect(),
        })
    }

    /// Returns the mirror's lag in entries over all groups.
    fn lag(&self) -> u64 {
        self.groups.values().map(|group| group.lag).sum()
    }

    /// Returns whether every group's last round succeeded and covers everything that was checkpointed in `backlog`.
    fn has_written(&self, backlog: &Self) -> bool {
        backlog.groups.iter().all(|(group, then)| {
            let now = self.groups.get(group);
            now.is_some_and(|now| !now.is_failing && now.through >= then.through + then.lag)
        })
    }
}
