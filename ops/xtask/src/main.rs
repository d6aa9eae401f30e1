//! `cargo xtask`: the project's development commands. `verify` only reads, `fix` may write, and `test` is the gate.
//!
//! It deliberately does not depend on the product's crates. It runs `cargo`, `npm` and the built binary as a developer
//! would.

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command-line tool prints to the terminal"
)]

mod bench;
mod build;
mod cassandra;
mod chaos;
mod check;
mod children;
mod cluster;
mod compile;
mod demo;
mod http;
mod install;
mod interrupts;
mod lists;
mod manual;
mod node;
mod package;
mod prerequisites;
mod run;
mod setup;
mod steps;
mod test;
#[path = "../../../storage/testkit/src/tools.rs"]
#[allow(unreachable_pub, reason = "the testkit exports these items")]
mod tools;
mod verify;
mod workspace;

use std::{ffi::OsString, path::PathBuf, process::ExitCode};

use clap::Parser;

use workspace::Workspace;

/// Development commands for Ringtail.
#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
enum Command {
    /// Lints and tests the changed crates and their dependents. Needs only Rust.
    Check(check::Options),
    /// Runs the tests, and names those that it skips for lack of a tool. Only `--full` runs every test.
    Test(test::Selection),
    /// Checks formatting, lints, dependency direction, generated files, lock files, layout and links without changing
    /// files.
    Verify(verify::Options),
    /// Formats the code and applies the compiler's automatic fixes.
    Fix,
    /// Lists the tools that `verify` and `test` use, and installs the missing ones.
    Setup(setup::Options),
    /// Runs one test that is not written in Rust. `test` starts a process with this command for each of them.
    #[command(hide = true)]
    RunCheck {
        /// The full name of the test.
        name: String,
    },
    /// Builds the binary.
    Build {
        /// Builds with optimizations.
        #[arg(long)]
        release: bool,
        /// Builds only the web files, which are committed and embedded in the binary. Requires Node.
        #[arg(long, conflicts_with = "release")]
        web: bool,
    },
    /// Builds a Debian package with the binary and its service, and prints its path.
    Package {
        /// Tests the package and the container setup with the binary from `cargo xtask build`.
        #[arg(long)]
        check: bool,
    },
    /// Starts a node, imports a generated shop and the sample access log, and serves until ctrl-C.
    Demo {
        /// Stops after the import.
        #[arg(long)]
        once: bool,
        /// The node's data directory.
        #[arg(long, default_value = "ringtail-data")]
        data_dir: PathBuf,
    },
    /// Runs the examples of the manual and compares their output with the pages.
    Manual(manual::Options),
    /// Updates the lists of browsers, robots, spammers and countries from their packages. Requires network
    /// access.
    Lists,
    /// Starts a ring of nodes on loopback, or restarts it from its data, and serves until ctrl-C.
    Cluster {
        /// The number of nodes.
        #[arg(long, default_value_t = 3)]
        nodes: usize,
        /// The directory that contains one data directory per node.
        #[arg(long, default_value = "ringtail-cluster")]
        data_dir: PathBuf,
        /// Stops once the ring has converged.
        #[arg(long)]
        once: bool,
    },
    /// Starts Apache Cassandra on loopback, prints its addresses and serves until ctrl-C.
    Cassandra {
        /// The number of nodes: 1 or 3.
        #[arg(long, default_value_t = 1)]
        nodes: usize,
        /// The data directory. By default a temporary directory is used and removed on exit.
        #[arg(long)]
        dir: Option<PathBuf>,
    },
    /// Runs the benchmarks and prints the results as one JSON document.
    Bench {
        /// The benchmarks to run. By default, all that take at most a few minutes.
        figures: Vec<String>,
    },
    /// Tests HAProxy, Keepalived, Prometheus rules and the dashboard with Debian's programs and a ring of real nodes.
    Ops {
        /// Injects faults into their configuration and checks that each is detected.
        #[arg(long)]
        planted: bool,
    },
    /// Installs DuckDB, ClickHouse, Spark and Trino, and tests their recipes for reading the archive.
    Engines {
        /// Injects faults into the recipes and checks that each is detected.
        #[arg(long)]
        planted: bool,
    },
    /// Runs the workload against a ring of real nodes under faults, or against a single node that is killed repeatedly.
    #[command(disable_help_flag = true)]
    Chaos {
        /// Options for the chaos driver, such as the scenario and duration. `--help` lists them after a build.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        options: Vec<OsString>,
    },
}

fn main() -> ExitCode {
    match run(Command::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            if error.is::<steps::Skipped>() {
                eprintln!("`cargo xtask setup --full` installs missing tools");
            }
            ExitCode::FAILURE
        }
    }
}

fn run(command: Command) -> anyhow::Result<()> {
    let workspace = Workspace::find()?;
    match command {
        Command::Check(options) => check::check(&workspace, &options),
        Command::Verify(options) => verify::verify(&workspace, &options),
        Command::Setup(options) => setup::setup(&workspace, &options),
        Command::RunCheck { name } => test::run_check(&workspace, &name),
        Command::Fix => verify::fix(&workspace),
        Command::Test(selection) => test::test(&workspace, &selection),
        Command::Build { web: true, .. } => build::web_files(&workspace),
        Command::Build { release, .. } => {
            let binary = build::binary(&workspace, release)?;
            println!("{}", binary.display());
            Ok(())
        }
        Command::Package { check: true } => package::check(&workspace),
        Command::Package { check: false } => {
            println!("{}", package::package(&workspace)?.display());
            Ok(())
        }
        Command::Demo { once, data_dir } => demo::demo(&workspace, &data_dir, once),
        Command::Manual(options) => manual::manual(&workspace, &options),
        Command::Lists => lists::update(&workspace),
        Command::Ops { planted } => test::slow_checks(&workspace, test::Suite::Ops, planted),
        Command::Engines { planted } => {
            test::slow_checks(&workspace, test::Suite::Engines, planted)
        }
        Command::Cluster {
            nodes,
            data_dir,
            once,
        } => cluster::cluster(&workspace, nodes, &data_dir, once),
        Command::Cassandra { nodes, dir } => {
            cassandra::cassandra(&workspace, nodes, dir.as_deref())
        }
        Command::Bench { figures } => bench::bench(&workspace, &figures),
        Command::Chaos { options } => chaos::chaos(&workspace, &options),
    }
}
