//! Starts a local Cassandra, prints its addresses, runs until ctrl-C. `cargo xtask cassandra` calls it.

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command line tool prints to its terminal"
)]

use std::{net::SocketAddr, path::PathBuf, process::ExitCode, time::Duration};

use anyhow::bail;
use clap::Parser;
use ringtail_testkit::cassandra::{LocalCassandra, LocalCassandraOptions, VERSION};

/// Runs a real Apache Cassandra on loopback until ctrl-C.
#[derive(Parser)]
struct Arguments {
    /// The number of nodes: 1 or 3.
    #[arg(long, default_value_t = 1)]
    nodes: usize,
    /// The directory for the nodes' data, which is kept. By default a temporary directory is used and removed on exit.
    #[arg(long)]
    dir: Option<PathBuf>,
    /// The CQL address of the first node. The other nodes use the following IP addresses, and all nodes also use the
    /// next port.
    #[arg(long, default_value = "127.0.0.1:9042")]
    address: SocketAddr,
}

fn main() -> ExitCode {
    match run(Arguments::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: Arguments) -> anyhow::Result<()> {
    let options = LocalCassandraOptions {
        nodes: arguments.nodes,
        folder: arguments.dir,
        first_address: Some(arguments.address),
        ..LocalCassandraOptions::default()
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    eprintln!("Starting Cassandra {VERSION} …");
    let mut cassandra = LocalCassandra::start(&options)?;
    for address in cassandra.addresses() {
        println!("{address}");
    }
    eprintln!("Stop with ctrl-C.");
    let served = runtime.block_on(serve(&mut cassandra, options.nodes));
    let stopped = cassandra.stop();
    served.and(stopped)
}

async fn serve(cassandra: &mut LocalCassandra, nodes: usize) -> anyhow::Result<()> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    loop {
        tokio::select! {
            _ = interrupt.recv() => return Ok(()),
            _ = terminate.recv() => return Ok(()),
            () = tokio::time::sleep(Duration::from_millis(250)) => {}
        }
        for number in 0..nodes {
            let node = cassandra.node(number);
            if let Some(status) = node.exit_status()? {
                bail!(
                    "{} exited unexpectedly: {status}; see {}",
                    node.address(),
                    node.log_file().display()
                );
            }
        }
    }
}
