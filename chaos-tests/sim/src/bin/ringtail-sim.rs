//! Runs seeds of the simulator: `ringtail-sim --seeds 0..100`.

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command-line tool prints to its terminal"
)]

use std::{ops::Range, path::PathBuf, process::ExitCode, time::Duration, time::Instant};

use clap::Parser;
use ringtail_sim::{SimBug, SimOptions, sim_replay_command, simulate};
use tracing::Level;
use tracing_subscriber::{
    filter::Targets, fmt, layer::SubscriberExt as _, util::SubscriberInitExt as _,
};

#[derive(Parser)]
struct Arguments {
    /// Seeds to run, as `FROM..TO`. `TO` is excluded.
    #[arg(long, value_parser = seeds)]
    seeds: Range<u64>,
    /// Name of a bug to inject into the nodes, to check that it is detected.
    #[arg(long, default_value_t = SimBug::None)]
    bug: SimBug,
    /// Virtual seconds during which faults are injected.
    #[arg(long, default_value_t = 20)]
    seconds: u64,
    /// Write the trace of each run to this folder.
    #[arg(long)]
    traces: Option<PathBuf>,
    /// Print the plan of each run before it starts.
    #[arg(long)]
    plan: bool,
    /// Continue after a failure.
    #[arg(long)]
    keep_going: bool,
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let (from, to) = text.split_once("..").ok_or("expected FROM..TO")?;
    let number = |text: &str| text.parse::<u64>().map_err(|error| error.to_string());
    Ok(number(from)?..number(to)?)
}

fn main() -> anyhow::Result<ExitCode> {
    let arguments = Arguments::parse();
    let targets = match std::env::var("RUST_LOG") {
        Ok(filter) => filter.parse()?,
        Err(_) => Targets::new().with_default(Level::ERROR),
    };
    let lines = fmt::layer().with_writer(std::io::stderr).without_time();
    tracing_subscriber::registry()
        .with(targets)
        .with(lines)
        .init();
    let mut failed = Vec::new();
    for seed in arguments.seeds {
        let options = SimOptions {
            bug: arguments.bug,
            duration: Duration::from_secs(arguments.seconds),
            ..SimOptions::new(seed)
        };
        if arguments.plan {
            print!("{}", ringtail_sim::FaultPlan::new(seed, options.duration));
        }
        let started = Instant::now();
        let report = match simulate(options.clone()) {
            Ok(report) => report,
            Err(error) => {
                println!(
                    "seed {seed}: {error:#}\nrepeat with `{}`",
                    sim_replay_command(&options)
                );
                failed.push(seed);
                if arguments.keep_going {
                    continue;
                }
                return Ok(ExitCode::FAILURE);
            }
        };
        println!("{report} (took {:.1} s)", started.elapsed().as_secs_f64());
        if let Some(folder) = &arguments.traces {
            std::fs::create_dir_all(folder)?;
            std::fs::write(folder.join(format!("{seed}.txt")), report.trace.join("\n"))?;
        }
        if !report.violations.is_empty() {
            println!("repeat with `{}`", sim_replay_command(&options));
            failed.push(seed);
            if !arguments.keep_going {
                return Ok(ExitCode::FAILURE);
            }
        }
    }
    if failed.is_empty() {
        Ok(ExitCode::SUCCESS)
    } else {
        println!("failed: {failed:?}");
        Ok(ExitCode::FAILURE)
    }
}
