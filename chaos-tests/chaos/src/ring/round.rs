//! One round: starts a ring, sends load through all nodes, injects faults one after another, and checks every
//! guarantee.

use std::{
    collections::{BTreeMap, HashMap},
    time::{Duration, Instant},
};

use anyhow::Context;
use jiff::Timestamp;
use rand::{Rng, SeedableRng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    ChaosReport, FaultKind, TestRing, TestRingOptions,
    check::{FinalCheck, hashes, wait_until_spools_empty},
    cluster::POLL_INTERVAL,
    history::ImportedHistory,
    probe::LivenessProbes,
    sandbox::Sandbox,
};
use crate::{
    monotonic_reads::watch_counts,
    run::{CountReader, whole_minutes},
};
use ringtail_harness::{
    checkers::Violation,
    client::TestClient,
    ring_client::CONVERGENCE_TIMEOUT,
    workload::{
        EventOutcome, WorkloadDriver, WorkloadDriverOptions, WorkloadOptions, WorkloadSite,
    },
};

/// The probing time before the first fault and between two faults.
const BETWEEN_FAULTS: Duration = Duration::from_millis(700);
/// The maximum number of sites created while searching for one in each partition.
const PROBE_SITES_MAX: usize = 2_000;

/// Options for a round.
#[derive(Clone, Debug)]
pub struct ChaosRoundOptions {
    /// Determines the workload and the order, targets and durations of the faults.
    pub seed: u64,
    /// The options of the ring.
    pub ring: TestRingOptions,
    /// The faults to choose from. Each is injected once before any is repeated.
    pub faults: Vec<FaultKind>,
    /// The duration of the round. With `None`, each fault is injected once, in the given order.
    pub duration: Option<Duration>,
    /// The number of batches started per second.
    pub batches_per_second: u32,
    /// The maximum time from the end of a heal until every partition acknowledges by quorum.
    pub live_after_max: Duration,
    /// The maximum factor by which a greedy tenant may raise the 99th percentile of another team's report times.
    pub slowdown_max: u32,
    /// The number of access log lines imported before the first fault.
    pub history_lines: u64,
}

impl ChaosRoundOptions {
    /// Returns the command that repeats this round with the same plan, for at least as long.
    #[must_use]
    pub fn replay_command(&self) -> String {
        let (seed, ring) = (self.seed, &self.ring);
        let duration = match self.duration {
            Some(duration) => format!("--minutes {}", whole_minutes(duration)),
            None => "--once".to_owned(),
        };
        let mut command = format!(
            "cargo xtask chaos --seed {seed} {duration} --nodes {} --partitions {} --batches-per-second {} \
             --live-seconds-max {} --slowdown-max {} --history-lines {}",
            ring.nodes,
            ring.partitions,
            self.batches_per_second,
            self.live_after_max.as_secs(),
            self.slowdown_max,
            self.history_lines,
        );
        if ring.sandbox == Sandbox::Loopback {
            command.push_str(" --loopback");
        }
        if self.faults != FaultKind::ALL {
            for kind in &self.faults {
                command.push_str(" --fault ");
                command.push_str(kind.name());
            }
        }
        command
    }
}

/// Runs a round and adds its results to the report.
///
/// # Errors
/// Fails if nodes misbehave in a way that no checker covers: they exit by themselves, fail to start or never converge.
pub async fn run(options: &ChaosRoundOptions, report: &mut ChaosReport) -> anyhow::Result<()> {
    let has_bucket = options.faults.contains(&FaultKind::BucketRejects);
    let mut ring = TestRing::bootstrap(options.ring.clone(), has_bucket).await?;
    let outcome = run_on_ring(options, &mut ring, report).await;
    // A node's exit message explains most other errors.
    match (outcome, ring.unexpected_exits()?) {
        (Ok(()), ended) if ended.is_empty() => Ok(()),
        (Ok(()), ended) => Err(anyhow::anyhow!(ended.join("; "))),
        (Err(error), ended) if ended.is_empty() => Err(error),
        (Err(error), ended) => Err(error.context(ended.join("; "))),
    }
}

async fn run_on_ring(
    options: &ChaosRoundOptions,
    ring: &mut TestRing,
    report: &mut ChaosReport,
) -> anyhow::Result<()> {
    let sites = WorkloadSite::standard_sites();
    let keys = add_sites(ring, &sites).await?;
    let reader = CountReader::new(TestClient::new()?, ring.token().to_owned());
    let probe_sites = probe_sites(ring, options.ring.partitions).await?;
    let history = ImportedHistory::import(ring, options.history_lines).await?;
    let probes = LivenessProbes::start(probe_sites, ring.token(), &ring.endpoints())?;
    let (_, grpc) = sites.split_last().context("there are three sites")?;
    let mut driver = WorkloadDriver::start(
        WorkloadDriverOptions {
            plan: WorkloadOptions::new(options.seed, Timestamp::now()),
            grpc_domain: grpc
                .first()
                .context("there are three sites")?
                .domain
                .clone(),
            keys,
            batches_per_second: options.batches_per_second,
        },
        ring.endpoints(),
    )?;
    let (stop_watching, stopped) = tokio::sync::oneshot::channel::<()>();
    let watching = watch_counts(reader.clone(), sites.clone(), ring.endpoints(), stopped);
    let watcher = tokio::spawn(watching);
    driver.wait_for_acknowledgements(1).await?;
    wait_until_live(&probes, options.live_after_max).await;
    inject_faults(options, ring, &driver, &probes, report).await?;
    ring.start_all().await?;
    driver.wait_for_acknowledgements(1).await?;
    let ledger = driver.finish().await?;
    let probes = probes.finish().await?;
    wait_until_spools_empty(ring).await?;
    history.import_again(ring).await?;
    // A graceful restart checkpoints everything, so the checks read persisted state and not memory.
    ring.rolling_restart().await?;
    // Stop the watcher and wait for its last responses.
    drop(stop_watching);
    let reads = watcher.await?;
    report.violations.extend(reads.violations);
    report.reads += reads.responses;
    let partitions = ring.partition_count().await?;
    let check = FinalCheck {
        ring,
        reader: &reader,
        sites: &sites,
        ledger: &ledger,
        probes: &probes,
        history,
        partitions,
    };
    report.violations.extend(check.run().await?);
    for slot in ring.slots() {
        ring.terminate(slot).await?;
    }
    let ledger = ledger.lock();
    report.rounds += 1;
    report.acknowledged += ledger.count(&EventOutcome::Acknowledged);
    report.unknown += ledger.count(&EventOutcome::Unknown);
    report.duplicates += ledger.duplicates();
    Ok(())
}

async fn inject_faults(
    options: &ChaosRoundOptions,
    ring: &mut TestRing,
    driver: &WorkloadDriver,
    probes: &LivenessProbes,
    report: &mut ChaosReport,
) -> anyhow::Result<()> {
    // Use a different random stream than the workload plan.
    let mut random = ChaCha8Rng::seed_from_u64(options.seed.wrapping_add(1));
    let started = Instant::now();
    loop {
        let mut sequence = options.faults.clone();
        if options.duration.is_some() {
            sequence.shuffle(&mut random);
        }
        for kind in sequence {
            if options
                .duration
                .is_some_and(|duration| started.elapsed() >= duration)
            {
                return Ok(());
            }
            // That fault compares report times, so the other load must be steady. Late events cost more as their sites grow.
            driver.set_paused(kind == FaultKind::GreedyTenant);
            run_fault(kind, &mut random, options, ring, probes, report).await?;
            driver.set_paused(false);
        }
        if options.duration.is_none() {
            return Ok(());
        }
    }
}

async fn run_fault(
    kind: FaultKind,
    random: &mut ChaCha8Rng,
    options: &ChaosRoundOptions,
    ring: &mut TestRing,
    probes: &LivenessProbes,
    report: &mut ChaosReport,
) -> anyhow::Result<()> {
    let (duration_ms_min, duration_ms_max) = kind.duration_range_ms();
    let duration = Duration::from_millis(random.random_range(duration_ms_min..=duration_ms_max));
    let mut fault = kind.create(random, options.slowdown_max);
    sleep(BETWEEN_FAULTS).await;
    let fault_started = Instant::now();
    let context = || format!("fault {}", kind.name());
    fault.inject(ring).await.with_context(context)?;
    fault.hold(ring, duration).await.with_context(context)?;
    anyhow::ensure!(
        !kind.must_stay_live() || wait_until_live(probes, options.live_after_max).await,
        "some partition did not acknowledge by quorum during {}",
        context()
    );
    fault.heal(ring).await.with_context(context)?;
    let healed = Instant::now();
    let is_live = wait_until_live(probes, options.live_after_max).await;
    let recovery = healed.elapsed();
    ring.wait_until_converged().await.with_context(context)?;
    let summary = probes.summary(fault_started, Instant::now());
    print_progress(kind, fault_started.elapsed());
    let row = report.rows.entry(kind).or_default();
    row.gaps.push(summary.gap);
    row.recoveries.push(recovery);
    row.probes += summary.probes;
    row.spooled += summary.spooled;
    row.failed += summary.failed;
    if !is_live {
        row.violations += 1;
        report.violations.push(Violation::NotLive {
            fault: kind.name(),
            waited: recovery,
        });
    }
    Ok(())
}

#[allow(clippy::print_stderr, reason = "the report appears only after a round")]
fn print_progress(kind: FaultKind, duration: Duration) {
    eprintln!("{} took {} s", kind.name(), duration.as_secs());
}

/// Waits until every partition acknowledges a new probe by quorum. Returns false on timeout.
async fn wait_until_live(probes: &LivenessProbes, time_max: Duration) -> bool {
    let now = Instant::now();
    while !probes.all_acknowledged_since(now) {
        if now.elapsed() > time_max {
            return false;
        }
        sleep(POLL_INTERVAL / 4).await;
    }
    true
}

async fn add_sites(
    ring: &TestRing,
    sites: &[WorkloadSite],
) -> anyhow::Result<HashMap<String, String>> {
    let mut keys = HashMap::new();
    for site in sites {
        let body = json!({"domain": site.domain, "timezone": site.timezone});
        ring.admin(Method::POST, "/api/v1/sites", body).await?;
        let body = json!({"site": site.domain, "scope": "write"});
        let key = ring.admin(Method::POST, "/api/v1/keys", body).await?;
        let secret = key.get("secret").and_then(|secret| secret.as_str());
        let secret = secret.with_context(|| format!("no secret in {key}"))?;
        keys.insert(site.domain.clone(), secret.to_owned());
    }
    Ok(keys)
}

/// Creates sites until every partition has one.
async fn probe_sites(ring: &TestRing, partitions: u32) -> anyhow::Result<BTreeMap<u64, String>> {
    let mut found = BTreeMap::new();
    for number in 0..PROBE_SITES_MAX {
        let domain = format!("probe{number}.example");
        let body = json!({"domain": domain});
        let site = ring.admin(Method::POST, "/api/v1/sites", body).await?;
        let id = site.get("id").and_then(Value::as_str);
        let id = id.with_context(|| format!("no id in {site}"))?;
        let group = partition_of(ring, id).await?;
        found.entry(group).or_insert(domain);
        if found.len() == partitions as usize {
            return Ok(found);
        }
    }
    anyhow::bail!(
        "{PROBE_SITES_MAX} sites cover only {} partitions",
        found.len()
    )
}

/// Returns the partition at which a site's settings arrive. In a large ring, no node has a replica of every partition.
async fn partition_of(ring: &TestRing, site: &str) -> anyhow::Result<u64> {
    let started = Instant::now();
    loop {
        for slot in ring.slots() {
            let mut groups = hashes(ring, ring.node(slot)?).await?.into_iter();
            if let Some((group, _)) = groups.find(|(_, (_, sites))| sites.contains_key(site)) {
                return Ok(group);
            }
        }
        anyhow::ensure!(
            started.elapsed() < CONVERGENCE_TIMEOUT,
            "the settings of site {site} did not arrive"
        );
        sleep(POLL_INTERVAL / 4).await;
    }
}
