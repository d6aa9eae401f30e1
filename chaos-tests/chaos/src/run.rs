//! One single-node run: sends load, kills and restarts the node, and checks every guarantee.

mod check;
mod read;

use std::{
    collections::{BTreeSet, HashMap},
    fmt,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::Context;
use jiff::Timestamp;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tokio::{
    sync::{oneshot, watch},
    time::sleep,
};

use crate::monotonic_reads::watch_counts;
use ringtail_harness::{
    checkers::Violation,
    client::TestClient,
    process::{TestNodeOptions, WorkloadNode},
    workload::{
        EventLedger, EventOutcome, NodeEndpoint, WorkloadDriver, WorkloadDriverOptions,
        WorkloadOptions, WorkloadSite,
    },
};

pub use read::CountReader;

/// The maximum time for a node to become ready after a restart.
pub const RESTART_MAX: Duration = Duration::from_secs(5);
/// The number of batches that the node must acknowledge before each kill, so that every kill has data at stake.
const ACKNOWLEDGED_MIN: u64 = 10;

/// Options for a single-node run.
#[derive(Clone, Debug)]
pub struct KillRunOptions {
    /// Determines the workload and the timing of the kills.
    pub seed: u64,
    /// The minimum number of kills.
    pub kills: u32,
    /// The minimum time for which the kills continue.
    pub duration: Duration,
    /// The number of batches started per second.
    pub batches_per_second: u32,
    /// The options for starting the node.
    pub node: TestNodeOptions,
}

/// The results of a single-node run.
#[derive(Debug)]
pub struct KillRunReport {
    /// The seed of the run.
    pub seed: u64,
    /// The number of kills.
    pub kills: u32,
    /// The number of acknowledged events.
    pub acknowledged: usize,
    /// The number of events that got no response.
    pub unknown: usize,
    /// The number of unknown events that were counted.
    pub unknown_counted: usize,
    /// The number of duplicates that the node detected.
    pub duplicates: u64,
    /// The duration of the slowest restart.
    pub restart_max: Duration,
    /// The violated guarantees.
    pub violations: Vec<Violation>,
}

impl fmt::Display for KillRunReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            formatter,
            "seed {}: {} kills, {} events acknowledged, {} unknown ({} counted), {} duplicates found, slowest restart {:?}",
            self.seed,
            self.kills,
            self.acknowledged,
            self.unknown,
            self.unknown_counted,
            self.duplicates,
            self.restart_max
        )?;
        for violation in self.violations.iter().take(20) {
            writeln!(formatter, "  {violation}")?;
        }
        if !self.violations.is_empty() {
            writeln!(formatter, "  {} violations in total", self.violations.len())?;
        }
        Ok(())
    }
}

/// Sends load, kills and restarts the node, and checks the counts.
///
/// # Errors
/// Fails if the node misbehaves in a way that no checker covers: it exits by itself, fails to start or never responds.
pub async fn run(options: KillRunOptions) -> anyhow::Result<KillRunReport> {
    let sites = WorkloadSite::standard_sites();
    let node = WorkloadNode::start(options.node.clone()).await?;
    let mut keys = HashMap::new();
    for site in &sites {
        keys.insert(
            site.domain.clone(),
            node.add_site(&site.domain, site.timezone).await?,
        );
    }
    let reader = CountReader::new(TestClient::new()?, node.admin_token()?);
    let (endpoint, endpoint_seen) = watch::channel(vec![endpoint_of(&node, 0)]);
    let mut driver = WorkloadDriver::start(
        WorkloadDriverOptions {
            plan: WorkloadOptions::new(options.seed, Timestamp::now()),
            grpc_domain: sites
                .first()
                .context("there are three sites")?
                .domain
                .clone(),
            keys,
            batches_per_second: options.batches_per_second,
        },
        endpoint_seen.clone(),
    )?;
    let (stop_watching, stopped) = oneshot::channel();
    let watching = watch_counts(reader.clone(), sites.clone(), endpoint_seen, stopped);
    let watcher = tokio::spawn(watching);
    let (node, kills, mut restarts) =
        kill_and_restart(&options, node, &endpoint, &mut driver).await?;
    let ledger = driver.finish().await?;
    drop(stop_watching);
    let mut violations = watcher.await?.violations;
    // A graceful restart checkpoints everything, so the checks read persisted state and not memory.
    let node = WorkloadNode::start(node.terminate().await?).await?;
    restarts.push(node.ready_after);
    let checked = reader.check(&node.http, &sites, &ledger).await?;
    violations.extend(checked.violations);
    node.terminate().await?;
    let slow = restarts.iter().filter(|took| **took > RESTART_MAX);
    violations.extend(slow.map(|&took| Violation::SlowRestart { took }));
    let ledger = ledger.lock();
    Ok(KillRunReport {
        seed: options.seed,
        kills,
        acknowledged: ledger.count(&EventOutcome::Acknowledged),
        unknown: ledger.count(&EventOutcome::Unknown),
        unknown_counted: unknown_counted(&ledger, &checked.present),
        duplicates: ledger.duplicates(),
        restart_max: restarts.into_iter().max().unwrap_or_default(),
        violations,
    })
}

/// Performs a run in a new subfolder. An error includes the command that repeats the run.
///
/// # Errors
/// See [`run`].
pub async fn run_in(folder: &Path, mut options: KillRunOptions) -> anyhow::Result<KillRunReport> {
    options.node.data_dir = folder.join(format!("seed-{}", options.seed));
    let replay = options.replay_command();
    run(options)
        .await
        .with_context(|| format!("repeat with `{replay}`"))
}

impl KillRunOptions {
    /// Returns the command that repeats this run with the same plan, for at least as long.
    #[must_use]
    pub fn replay_command(&self) -> String {
        format!(
            "cargo xtask chaos --nodes 1 --seed {} --minutes {} --batches-per-second {}",
            self.seed,
            whole_minutes(self.duration),
            self.batches_per_second
        )
    }
}

/// Rounds a duration up to whole minutes, at least one.
pub(crate) fn whole_minutes(duration: Duration) -> u64 {
    duration.as_millis().div_ceil(60_000).max(1) as u64
}

fn endpoint_of(node: &WorkloadNode, incarnation: u32) -> NodeEndpoint {
    NodeEndpoint {
        http: node.http.clone(),
        grpc: node.grpc.clone(),
        incarnation,
    }
}

async fn kill_and_restart(
    options: &KillRunOptions,
    mut node: WorkloadNode,
    endpoint: &watch::Sender<Vec<NodeEndpoint>>,
    driver: &mut WorkloadDriver,
) -> anyhow::Result<(WorkloadNode, u32, Vec<Duration>)> {
    // Use a different random stream than the workload plan.
    let mut random = ChaCha8Rng::seed_from_u64(options.seed.wrapping_add(1));
    let started = Instant::now();
    let mut restarts = Vec::new();
    let mut kills = 0;
    while kills < options.kills || started.elapsed() < options.duration {
        driver.wait_for_acknowledgements(ACKNOWLEDGED_MIN).await?;
        // This sleep only randomizes the moment of the kill.
        sleep(Duration::from_millis(random.random_range(0..800))).await;
        let node_options = node.kill().await?;
        endpoint.send_replace(Vec::new());
        kills += 1;
        node = WorkloadNode::start(node_options).await?;
        restarts.push(node.ready_after);
        endpoint.send_replace(vec![endpoint_of(&node, kills)]);
    }
    driver.wait_for_acknowledgements(ACKNOWLEDGED_MIN).await?;
    Ok((node, kills, restarts))
}

/// Returns the number of events that got no response but whose batch was counted.
fn unknown_counted(ledger: &EventLedger, present: &BTreeSet<u64>) -> usize {
    let batches = ledger.entries().map(|entry| &entry.batch);
    let counted = batches.filter(|batch| present.contains(&batch.number));
    let events = counted.flat_map(|batch| &batch.events);
    events
        .filter(|event| *ledger.outcome(event.id) == EventOutcome::Unknown)
        .count()
}

/// Returns the seed in `RINGTAIL_SEED`, or a random one.
///
/// # Panics
/// Panics if the variable is not a number.
#[must_use]
pub fn random_seed() -> u64 {
    match std::env::var("RINGTAIL_SEED") {
        Ok(seed) => seed.parse().expect("RINGTAIL_SEED must be a number"),
        Err(_) => rand::rng().random_range(0..1_000_000),
    }
}
