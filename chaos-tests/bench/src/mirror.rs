//! What the mirror costs beside the same load without it, and how fast it follows once its server is back: one node, one
//! real Cassandra on the same machine, checkpoints as in production.
//!
//! `RINGTAIL_BENCH_MIRROR="SITES EVENTS_PER_SECOND SECONDS"` in the environment makes it another size. Few events bring no
//! checkpoint in that time, unless `RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX` is low.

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
    Figure, Goal,
    load::{Batches, Zipf, send_open},
    probe,
    stand::Stand,
};

/// Events of one site that come together.
const BATCH: usize = 25;
/// Load that is prepared and sent at once; between two of these the mirror is looked at.
const ROUND: Duration = Duration::from_secs(1);
const CAUGHT_UP_AFTER_MAX: Duration = Duration::from_secs(600);
/// A small server's; the heap of tests does not hold the backlog.
const HEAP_MEGABYTES: u32 = 2_048;

#[derive(Clone, Copy, Debug)]
struct Size {
    sites: usize,
    events_per_second: usize,
    seconds: u64,
}

/// Two minutes of load each: without the mirror, with it, and while its server stands still.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let size = Size::wanted()?;
    let stand = Stand::start().await?;
    let mut load = Load::new(&stand, size).await?;
    let alone = load.run(&stand, size.seconds).await?;
    stand.end().await?;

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
    let stand = Stand::start_with(&[("RINGTAIL_MIRROR_NODES", &format!("{nodes:?}"))]).await?;
    make_keyspace(&stand).await?;
    let mut load = Load::new(&stand, size).await?;
    let mirrored = load.run(&stand, size.seconds).await?;
    ensure!(
        mirrored.rows > 0,
        "no checkpoint came in {} s: more events or a lower RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX bring some",
        size.seconds
    );
    // What a cold server has left undone is not the outage's.
    load.catch_up(&stand, &Progress::of(&stand).await?).await?;
    cassandra.node(0).freeze()?;
    // As long as before: beside minutes the seconds in which the node finds it again count little.
    let behind = load.run(&stand, size.seconds).await?;
    let backlog = Progress::of(&stand).await?;
    cassandra.node(0).thaw()?;
    ensure!(
        backlog.lag() > 0,
        "nothing was checkpointed while the server stood still: there is nothing to catch up"
    );
    let caught_up = load.catch_up(&stand, &backlog).await?;
    stand.end().await?;
    Ok(figures(size, &alone, &mirrored, &behind, &caught_up))
}

fn figures(
    size: Size,
    alone: &Driven,
    mirrored: &Driven,
    behind: &Driven,
    caught_up: &CaughtUp,
) -> Vec<Figure> {
    let a_second = |count: u64| count as f64 / mirrored.took.as_secs_f64();
    // Checkpoints come in waves: the outage counts only as far as its entries were in the backlog.
    let share = (caught_up.entries as f64 / behind.entries as f64).min(1.0);
    let caught_up_s = caught_up.took.as_secs_f64();
    vec![
        Figure::new(
            "checkpoint_bytes",
            alone.write_amplification,
            "bytes given to the store for each byte logged",
        )
        .goal(Goal::AtMost(2.0))
        .detail("with_the_mirror", mirrored.write_amplification),
        Figure::new(
            "mirror_writes",
            a_second(mirrored.rows),
            "rows a second written to Cassandra",
        )
        .detail("bytes_per_second", a_second(mirrored.bytes))
        .detail("sites_per_second", a_second(mirrored.sites_written))
        .detail(
            "bytes_per_event",
            mirrored.bytes as f64 / mirrored.events as f64,
        )
        .detail("sites", size.sites)
        .detail("lag_entries_max", mirrored.lag_max),
        Figure::new(
            "mirror_ingest",
            mirrored.events_per_second() / alone.events_per_second(),
            "times the events/s without the mirror",
        )
        .detail("wanted_events_per_second", size.events_per_second)
        .detail("events_per_second", mirrored.events_per_second())
        .detail("events_per_second_without", alone.events_per_second())
        .detail("ack_p99_ms", probe::milliseconds(&mirrored.latency, 0.99))
        .detail(
            "ack_p99_ms_without",
            probe::milliseconds(&alone.latency, 0.99),
        ),
        Figure::new(
            "mirror_cpu",
            mirrored.cpu_per_event() - alone.cpu_per_event(),
            "server CPU µs/event for the mirror",
        )
        .detail("with", mirrored.cpu_per_event())
        .detail("without", alone.cpu_per_event()),
        Figure::new(
            "mirror_catch_up",
            share * behind.took.as_secs_f64() / caught_up_s,
            "times as fast as changes came while the server stood still",
        )
        .goal(Goal::AtLeast(5.0))
        .detail("paused_s", behind.took.as_secs_f64())
        .detail("up_after_s", caught_up.up_after.as_secs_f64())
        .detail("caught_up_s", caught_up_s)
        .detail("entries_logged_meanwhile", behind.entries)
        .detail("entries_behind", caught_up.entries)
        .detail("sites_written", caught_up.sites_written)
        .detail("bytes_written", caught_up.bytes)
        .detail(
            "events_per_second_catching_up",
            caught_up.events as f64 / caught_up_s,
        )
        .detail("events_per_second_meanwhile", behind.events_per_second()),
    ]
}

impl Size {
    fn wanted() -> anyhow::Result<Self> {
        let wanted = std::env::var("RINGTAIL_BENCH_MIRROR");
        let wanted = wanted.unwrap_or_else(|_| "10000 50000 120".to_owned());
        let numbers: Result<Vec<u32>, _> = wanted.split_whitespace().map(str::parse).collect();
        let Ok([sites, events_per_second, seconds]) = numbers.as_deref() else {
            anyhow::bail!("RINGTAIL_BENCH_MIRROR is {wanted:?}, not three numbers");
        };
        Ok(Self {
            sites: (*sites).max(1) as usize,
            events_per_second: (*events_per_second).max(BATCH as u32) as usize,
            seconds: u64::from(*seconds).max(2),
        })
    }
}

/// `ringtail store init` for the node's ring.
async fn make_keyspace(stand: &Stand) -> anyhow::Result<()> {
    let options = stand.node.options();
    let made = Command::new(&options.binary)
        .args(["store", "init", "--replication", "1", "--data-dir"])
        .arg(&options.data_dir)
        .envs(options.environment.iter().cloned())
        .stdin(Stdio::null())
        .output()
        .await?;
    let said = String::from_utf8_lossy(&made.stderr);
    ensure!(made.status.success(), "store init: {}", said.trim());
    Ok(())
}

/// Batches of many sites, at one rate.
struct Load {
    size: Size,
    /// Away while a round is under way.
    source: Option<Source>,
    ready: Vec<CollectRequest>,
}

struct Source {
    domains: Vec<String>,
    choice: Zipf,
    batches: Batches,
}

impl Source {
    fn take(&mut self, batches: usize) -> Vec<CollectRequest> {
        let batches = (0..batches).filter_map(|_| {
            let domain = self.domains.get(self.choice.next())?;
            Some(self.batches.next(domain, BATCH))
        });
        batches.collect()
    }
}

/// What a load came to.
struct Driven {
    entries: u64,
    events: u64,
    took: Duration,
    processor: Duration,
    latency: Histogram<u64>,
    rows: u64,
    bytes: u64,
    sites_written: u64,
    lag_max: u64,
    /// Since the node was started.
    write_amplification: f64,
}

/// How a backlog was written while the load went on.
struct CaughtUp {
    entries: u64,
    /// Until the node had found the server; a part of `took`.
    up_after: Duration,
    took: Duration,
    events: u64,
    bytes: u64,
    sites_written: u64,
}

impl Driven {
    fn events_per_second(&self) -> f64 {
        self.events as f64 / self.took.as_secs_f64()
    }

    fn cpu_per_event(&self) -> f64 {
        self.processor.as_secs_f64() * 1e6 / self.events as f64
    }
}

impl Load {
    async fn new(stand: &Stand, size: Size) -> anyhow::Result<Self> {
        let sites = 0..size.sites;
        let domains: Vec<String> = sites.map(|site| format!("m{site}.example")).collect();
        stand.add_sites(&domains).await?;
        let mut source = Source {
            domains,
            choice: Zipf::new(size.sites, 5),
            batches: Batches::new(5),
        };
        let ready = source.take(size.round());
        Ok(Self {
            size,
            source: Some(source),
            ready,
        })
    }

    async fn run(&mut self, stand: &Stand, seconds: u64) -> anyhow::Result<Driven> {
        let pid = stand.pid()?;
        let [rows, bytes, sites] = written(stand).await?;
        let applied = Progress::of(stand).await?.applied;
        let (begun, processor) = (Instant::now(), probe::processor_time(pid)?);
        let (mut latency, mut events, mut lag_max) = (probe::microseconds(), 0, 0);
        while begun.elapsed() < Duration::from_secs(seconds) {
            events += self.round(stand, &mut latency).await?;
            lag_max = lag_max.max(Progress::of(stand).await?.lag());
        }
        let (took, processor) = (begun.elapsed(), probe::processor_time(pid)? - processor);
        let now = written(stand).await?;
        Ok(Driven {
            entries: Progress::of(stand).await?.applied - applied,
            events,
            took,
            processor,
            latency,
            rows: now[0] - rows,
            bytes: now[1] - bytes,
            sites_written: now[2] - sites,
            lag_max,
            write_amplification: write_amplification(stand).await?,
        })
    }

    /// Goes on until the mirror has all that was checkpointed at a moment.
    async fn catch_up(&mut self, stand: &Stand, backlog: &Progress) -> anyhow::Result<CaughtUp> {
        let begun = Instant::now();
        let [_, bytes, sites] = written(stand).await?;
        let (mut latency, mut events, mut up_after) = (probe::microseconds(), 0, None);
        let took = loop {
            events += self.round(stand, &mut latency).await?;
            let (progress, took) = (Progress::of(stand).await?, begun.elapsed());
            up_after = up_after.or(progress.is_up.then_some(took));
            if progress.has_written(backlog) {
                break took;
            }
            ensure!(
                took < CAUGHT_UP_AFTER_MAX,
                "the mirror is still {} entries behind",
                progress.lag()
            );
        };
        let now = written(stand).await?;
        Ok(CaughtUp {
            entries: backlog.lag(),
            up_after: up_after.unwrap_or(took),
            took,
            events,
            bytes: now[1] - bytes,
            sites_written: now[2] - sites,
        })
    }

    /// Sends what is ready while the next of it is made; how many events that was.
    async fn round(&mut self, stand: &Stand, latency: &mut Histogram<u64>) -> anyhow::Result<u64> {
        let batches = std::mem::take(&mut self.ready);
        let events = (batches.len() * BATCH) as u64;
        let pause = ROUND / self.size.round() as u32;
        let sending = send_open(&stand.node.grpc, &stand.token, batches, pause);
        let mut source = self.source.take().context("an earlier round failed")?;
        let count = self.size.round();
        let making = spawn_blocking(move || {
            let ready = source.take(count);
            (source, ready)
        });
        let (made, sent) = tokio::join!(making, sending);
        let (source, ready) = made?;
        (self.source, self.ready) = (Some(source), ready);
        latency.add(&sent?.latency)?;
        Ok(events)
    }
}

impl Size {
    /// Batches in one round.
    const fn round(self) -> usize {
        self.events_per_second * ROUND.as_secs() as usize / BATCH
    }
}

/// Rows, their bytes, and sites that the node has written to Cassandra.
async fn written(stand: &Stand) -> anyhow::Result<[u64; 3]> {
    let (_, text) = stand.client.get(&stand.node.http, "/metrics").await?;
    let value = |name: &str| {
        let line = text.lines().find(|line| line.starts_with(name));
        let value = line.and_then(|line| line.rsplit(' ').next()?.parse().ok());
        value.unwrap_or(0)
    };
    Ok([
        value("ringtail_mirror_written_rows_total"),
        value("ringtail_mirror_written_bytes_total"),
        value("ringtail_mirror_sites_total"),
    ])
}

async fn write_amplification(stand: &Stand) -> anyhow::Result<f64> {
    let status = stand
        .ask(Method::GET, "/api/v1/status", Value::Null)
        .await?;
    let known = status.pointer("/node/write_amplification");
    let known = known.and_then(Value::as_f64);
    known.context("the node has logged nothing")
}

/// How far the node and its mirror are.
struct Progress {
    is_up: bool,
    /// Entries, over all groups.
    applied: u64,
    groups: BTreeMap<u64, GroupProgress>,
}

struct GroupProgress {
    through: u64,
    lag: u64,
    /// Its last round has failed.
    is_failing: bool,
}

impl Progress {
    async fn of(stand: &Stand) -> anyhow::Result<Self> {
        let status = stand
            .ask(Method::GET, "/api/v1/status", Value::Null)
            .await?;
        let list = |path: &str| {
            let list = status.pointer(path).and_then(Value::as_array);
            list.into_iter().flatten()
        };
        let number = |group: &Value, name: &str| group.get(name).and_then(Value::as_u64);
        let groups = list("/mirror/groups").filter_map(|group| {
            let progress = GroupProgress {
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

    /// Entries that the mirror is behind, over all groups.
    fn lag(&self) -> u64 {
        self.groups.values().map(|group| group.lag).sum()
    }

    /// Every group has ended a round without a failure, and has passed what was checkpointed then.
    fn has_written(&self, backlog: &Self) -> bool {
        backlog.groups.iter().all(|(group, then)| {
            let now = self.groups.get(group);
            now.is_some_and(|now| !now.is_failing && now.through >= then.through + then.lag)
        })
    }
}
