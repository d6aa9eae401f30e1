//! The long-running chaos test: runs rounds, each with its own seed, until the time is up.

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command-line tool prints to its terminal"
)]

use std::{
    path::PathBuf,
    process::ExitCode,
    time::{Duration, Instant},
};

use clap::Parser;
use ringtail_chaos::{
    ring::{
        self, ChaosReport, ChaosRoundOptions, FaultKind, TestRingOptions,
        sandbox::{self, Sandbox},
    },
    run::{KillRunOptions, random_seed, run_in},
};
use ringtail_harness::process::{TestNodeOptions, binary};
use tokio::signal::unix::{SignalKind, signal};

/// The duration of one single-node run. A longer command performs several runs.
const RUN_DURATION: Duration = Duration::from_secs(60);
/// The lifetime of one ring. Its sites must stay small enough to be checked page by page.
const ROUND_DURATION: Duration = Duration::from_secs(240);

#[derive(Clone, Debug, PartialEq, Parser)]
struct Arguments {
    /// Seed of the first round. Later rounds increment it.
    #[arg(long)]
    seed: Option<u64>,
    /// Total duration in minutes.
    #[arg(long, default_value_t = 10)]
    minutes: u64,
    /// Number of rounds, each with its own ring and seed, that share the total duration. The default is as many as fit.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    /// Number of nodes in the ring. With 1, a single node is killed and restarted.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    nodes: u8,
    /// Inject only this fault. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = fault)]
    fault: Vec<FaultKind>,
    /// Inject each fault once per round, in the given order, however long that takes.
    #[arg(long)]
    once: bool,
    /// Do not use network namespaces, even if they are permitted.
    #[arg(long)]
    loopback: bool,
    /// Print the report as JSON.
    #[arg(long)]
    json: bool,
    /// Number of partitions in the ring.
    #[arg(long, default_value_t = 16)]
    partitions: u32,
    /// Batches started per second. Each batch has its own page, and the checks read fewer than 10,000 pages per site.
    #[arg(long, default_value_t = 30)]
    batches_per_second: u32,
    /// Maximum time in seconds after a fault is healed until every partition acknowledges by quorum.
    #[arg(long, default_value_t = 15)]
    live_seconds_max: u64,
    /// Maximum factor by which a greedy tenant may raise the 99th percentile of another team's report times.
    #[arg(long, default_value_t = 2)]
    slowdown_max: u32,
    /// Number of access log lines imported before the first fault, so that snapshots have many chunks.
    #[arg(long, default_value_t = 200_000)]
    history_lines: u64,
}

impl Arguments {
    /// Returns the options of a round with these arguments, with its nodes in `folder`.
    fn round(&self, sandbox_kind: Sandbox, binary: PathBuf, folder: PathBuf) -> ChaosRoundOptions {
        ChaosRoundOptions {
            seed: self.seed.unwrap_or_default(),
            ring: TestRingOptions {
                sandbox: sandbox_kind,
                nodes: self.nodes,
                partitions: self.partitions,
                binary,
                // By default, each node would plan with the memory of the whole machine.
                environment: vec![(
                    "RINGTAIL_MEMORY_BYTES_MAX".to_owned(),
                    (1_u64 << 30).to_string(),
                )],
                folder,
            },
            faults: self.faults(),
            duration: None,
            batches_per_second: self.batches_per_second,
            live_after_max: Duration::from_secs(self.live_seconds_max),
            slowdown_max: self.slowdown_max,
            history_lines: self.history_lines,
        }
    }

    fn is_single_node(&self) -> bool {
        self.nodes == 1 && self.fault.first() != Some(&FaultKind::Growth)
    }

    fn faults(&self) -> Vec<FaultKind> {
        match &self.fault[..] {
            [] => FaultKind::ALL.to_vec(),
            some => some.to_vec(),
        }
    }
}

fn fault(name: &str) -> Result<FaultKind, String> {
    let names: Vec<&str> = FaultKind::ALL.iter().map(|kind| kind.name()).collect();
    let unknown = || format!("known faults: {}", names.join(", "));
    FaultKind::from_name(name).ok_or_else(unknown)
}

fn main() -> anyhow::Result<ExitCode> {
    let arguments = Arguments::parse();
    let sandbox_kind = if arguments.is_single_node() {
        Sandbox::Loopback
    } else {
        sandbox::enter(!arguments.loopback)?
    };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        let run = async {
            if arguments.is_single_node() {
                run_single_node(&arguments).await
            } else {
                run_rounds(&arguments, sandbox_kind).await
            }
        };
        // Dropping the future stops all processes that it started.
        tokio::select! {
            code = run => code,
            _ = interrupt.recv() => Ok(ExitCode::FAILURE),
            _ = terminate.recv() => Ok(ExitCode::FAILURE),
        }
    })
}

/// Runs rounds of rings under faults.
async fn run_rounds(arguments: &Arguments, sandbox_kind: Sandbox) -> anyhow::Result<ExitCode> {
    let folder = sandbox::folder()?;
    let started = Instant::now();
    let total = Duration::from_secs(60 * arguments.minutes);
    let seed = arguments.seed.unwrap_or_else(random_seed);
    let (faults, skipped): (Vec<_>, Vec<_>) = arguments
        .faults()
        .into_iter()
        .partition(|kind| kind.unavailable_reason(sandbox_kind).is_none());
    let skipped = skipped.into_iter();
    let mut report = ChaosReport {
        seed,
        sandbox: sandbox_kind.describe(),
        skipped: skipped
            .filter_map(|kind| Some((kind, kind.unavailable_reason(sandbox_kind)?)))
            .collect(),
        ..ChaosReport::default()
    };
    anyhow::ensure!(
        !faults.is_empty(),
        "no fault can be injected here: {report}"
    );
    eprintln!("seed {seed}, {}", report.sandbox);
    let mut round: u32 = 0;
    loop {
        let duration = match arguments.rounds {
            Some(rounds) => total / rounds,
            None => ROUND_DURATION.min(total.saturating_sub(started.elapsed())),
        };
        let options = ChaosRoundOptions {
            seed: seed + u64::from(round),
            faults: faults.clone(),
            duration: (!arguments.once).then_some(duration),
            ..arguments.round(
                sandbox_kind,
                binary()?,
                folder.path().join(format!("round{round}")),
            )
        };
        std::fs::create_dir(&options.ring.folder)?;
        let outcome = ring::run(&options, &mut report).await;
        if outcome.is_err() || !report.violations.is_empty() {
            let kept = sandbox::save_node_logs(&options.ring.folder, options.seed)?;
            eprintln!("the node logs are kept in {}", kept.display());
        }
        let is_over = match arguments.rounds {
            Some(rounds) => round + 1 >= rounds,
            None => arguments.once || started.elapsed() >= total,
        };
        if outcome.is_err() || !report.violations.is_empty() || is_over {
            let is_good = outcome.is_ok() && report.violations.is_empty();
            print(arguments, &report);
            if !is_good {
                eprintln!("repeat with `{}`", options.replay_command());
            }
            if let Err(error) = outcome {
                eprintln!("error: {error:#}");
            }
            return Ok(if is_good {
                ExitCode::SUCCESS
            } else {
                ExitCode::FAILURE
            });
        }
        eprintln!("{report}");
        std::fs::remove_dir_all(&options.ring.folder)?;
        round += 1;
    }
}

fn print(arguments: &Arguments, report: &ChaosReport) {
    if arguments.json {
        println!("{}", report.json());
    } else {
        print!("{report}");
    }
}

/// Repeatedly kills and restarts a single node.
async fn run_single_node(arguments: &Arguments) -> anyhow::Result<ExitCode> {
    let started = Instant::now();
    let mut seed = arguments.seed.unwrap_or_else(random_seed);
    let folder = tempfile::tempdir()?;
    loop {
        let left = Duration::from_secs(60 * arguments.minutes).saturating_sub(started.elapsed());
        let options = KillRunOptions {
            seed,
            kills: 1,
            duration: RUN_DURATION.min(left),
            batches_per_second: arguments.batches_per_second,
            node: TestNodeOptions::new(folder.path())?,
        };
        let replay = options.replay_command();
        let report = run_in(folder.path(), options).await?;
        print!("{report}");
        if !report.violations.is_empty() {
            println!(
                "repeat with `{replay}`; its data is kept in {}",
                folder.keep().display()
            );
            return Ok(ExitCode::FAILURE);
        }
        if started.elapsed() >= Duration::from_secs(60 * arguments.minutes) {
            return Ok(ExitCode::SUCCESS);
        }
        seed += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(line: &str, duration: Option<Duration>) {
        let parse = |line: &str| Arguments::try_parse_from(line.split_whitespace().skip(2));
        let original = parse(line).expect("the command line is valid");
        let options = ChaosRoundOptions {
            duration,
            ..original.round(Sandbox::Loopback, PathBuf::new(), PathBuf::new())
        };
        let again = options.replay_command();
        let parsed = parse(&again).expect("the command line is valid");
        assert_eq!(parsed, original, "{again}");
    }

    #[test]
    fn replay_command_reproduces_all_options_of_the_plan() {
        let most = "cargo xtask chaos --seed 7 --nodes 5 --partitions 4 --batches-per-second 20 \
                    --live-seconds-max 60 --slowdown-max 9 --history-lines 1000 --loopback";
        let round = Some(Duration::from_secs(170));
        check(&format!("{most} --minutes 3"), round);
        check(
            &format!("{most} --minutes 3 --fault cut-off --fault kill-all"),
            round,
        );
        check(
            &format!("{most} --once --fault kill-all --fault cut-off"),
            None,
        );
    }
}
