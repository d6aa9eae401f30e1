//! Runs the benchmarks and prints the results as one JSON document. Progress goes to stderr.

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command-line tool prints to its terminal"
)]

use std::{fs, process::ExitCode};

use anyhow::bail;
use clap::Parser;
use ringtail_bench::{BENCHMARKS, Benchmark, Figure};
use serde_json::{Value, json};

#[derive(Parser)]
struct Arguments {
    /// Benchmarks to run. The default is all except the slow ones.
    figures: Vec<String>,
}

fn main() -> anyhow::Result<ExitCode> {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    runtime.block_on(measure(chosen(&arguments.figures)?))
}

fn chosen(names: &[String]) -> anyhow::Result<Vec<&'static Benchmark>> {
    if names.is_empty() {
        return Ok(BENCHMARKS
            .iter()
            .filter(|measurement| measurement.is_default)
            .collect());
    }
    let mut chosen = Vec::new();
    for name in names {
        let Some(found) = BENCHMARKS
            .iter()
            .find(|measurement| measurement.name == name)
        else {
            let known: Vec<&str> = BENCHMARKS.iter().map(|known| known.name).collect();
            bail!("unknown benchmark {name}; available: {}", known.join(", "));
        };
        chosen.push(found);
    }
    Ok(chosen)
}

async fn measure(chosen: Vec<&Benchmark>) -> anyhow::Result<ExitCode> {
    let mut figures: Vec<Value> = Vec::new();
    let mut failures: Vec<Value> = Vec::new();
    for measurement in chosen {
        eprintln!("measuring {} …", measurement.name);
        match (measurement.measure)().await {
            Ok(measured) => {
                let documents: Vec<Value> = measured.iter().map(Figure::to_json).collect();
                for document in &documents {
                    eprintln!("  {document}");
                }
                figures.extend(documents);
            }
            Err(error) => {
                eprintln!("  failed: {error:#}");
                failures.push(
                    json!({ "measurement": measurement.name, "error": format!("{error:#}") }),
                );
            }
        }
    }
    let is_success = failures.is_empty();
    let document = json!({ "machine": machine(), "figures": figures, "failures": failures });
    println!("{}", serde_json::to_string_pretty(&document)?);
    Ok(if is_success {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn machine() -> Value {
    let information = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = information
        .lines()
        .find_map(|line| line.strip_prefix("model name"));
    json!({
        "processor": model.map(|model| model.trim_start_matches([' ', '\t', ':'])),
        "cores": std::thread::available_parallelism().map_or(1, usize::from),
    })
}
