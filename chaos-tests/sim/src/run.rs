//! One simulation run: creates the ring, executes the fault plan, heals everything and runs the checks.

mod scenario;
mod world;

use std::{fmt, thread, time::Duration};

use anyhow::anyhow;

use super::{FaultPlan, SimBug, trace::hash_of};
use scenario::SimOutcome;

/// A run that takes more virtual time than this is considered hung.
const DURATION_MAX: Duration = Duration::from_secs(300);
const STACK_BYTES: usize = 16 << 20;

/// Options for a simulation run.
#[derive(Clone, Debug)]
pub struct SimOptions {
    /// The seed that determines the whole run.
    pub seed: u64,
    /// The bug to inject into the nodes.
    pub bug: SimBug,
    /// The virtual time during which faults are injected.
    pub duration: Duration,
    /// The virtual time between two batches.
    pub pause: Duration,
}

impl SimOptions {
    /// Creates options for twenty seconds of faults without an injected bug.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            bug: SimBug::None,
            duration: Duration::from_secs(20),
            pause: Duration::from_millis(120),
        }
    }
}

/// The results of a simulation run.
#[derive(Debug)]
pub struct SimReport {
    /// The options of the run.
    pub options: SimOptions,
    /// The fault plan of the run.
    pub plan: FaultPlan,
    /// The violated guarantees.
    pub violations: Vec<String>,
    /// The number of acknowledgements by a quorum.
    pub by_quorum: u64,
    /// The number of acknowledgements by a spool.
    pub by_spool: u64,
    /// The virtual time from the end of the last fault until every group acknowledged through every node.
    pub live_after: Duration,
    /// The virtual duration of the run.
    pub elapsed: Duration,
    /// The trace of the run, one event per line.
    pub trace: Vec<String>,
}

impl SimReport {
    /// Returns a short hash of the trace. Equal hashes mean equal runs.
    #[must_use]
    pub fn trace_hash(&self) -> String {
        hash_of(&self.trace)
    }
}

impl fmt::Display for SimReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "seed {}: {} faults, {} acknowledgements by quorum, {} by spool, live {:.1} s after the last \
             fault, {:.0} s in total, trace {}",
            self.options.seed,
            self.plan.faults.len(),
            self.by_quorum,
            self.by_spool,
            self.live_after.as_secs_f64(),
            self.elapsed.as_secs_f64(),
            self.trace_hash(),
        )?;
        for violation in self.violations.iter().take(12) {
            write!(formatter, "\n  VIOLATION {violation}")?;
        }
        if self.violations.len() > 12 {
            write!(formatter, "\n  and {} more", self.violations.len() - 12)?;
        }
        Ok(())
    }
}

/// Returns the command that repeats a run.
#[must_use]
pub fn sim_replay_command(options: &SimOptions) -> String {
    let seed = options.seed;
    let mut command = format!("cargo run -p ringtail-sim -- --seeds {seed}..{}", seed + 1);
    if options.duration != SimOptions::new(seed).duration {
        command += &format!(" --seconds {}", options.duration.as_secs());
    }
    if options.bug != SimBug::None {
        command += &format!(" --bug {}", options.bug);
    }
    command
}

/// Runs a seed on its own thread.
///
/// # Errors
/// Fails if the simulation cannot continue because a node panicked or the run does not end.
pub fn simulate(options: SimOptions) -> anyhow::Result<SimReport> {
    let running = thread::Builder::new()
        .name(format!("seed {}", options.seed))
        .stack_size(STACK_BYTES)
        .spawn(move || {
            ringtail_runtime::block_inline_on_this_thread();
            ringtail_raft::seed_timeouts_on_this_thread(options.seed);
            let plan = FaultPlan::new(options.seed, options.duration);
            let outcome = world::run(&options, &plan)?;
            Ok(report(options, plan, outcome))
        })?;
    running
        .join()
        .map_err(|_| anyhow!("the simulation panicked"))?
}

fn report(options: SimOptions, plan: FaultPlan, outcome: SimOutcome) -> SimReport {
    let [by_quorum, by_spool] = outcome.acknowledged;
    SimReport {
        options,
        plan,
        violations: outcome.violations,
        by_quorum,
        by_spool,
        live_after: outcome.live_after,
        elapsed: outcome.elapsed,
        trace: outcome.trace,
    }
}
