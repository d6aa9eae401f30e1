//! `cargo xtask cluster`: a ring of nodes on loopback, for development.

mod ring_api;

use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};
use serde_json::Value;

use crate::{
    build, children,
    interrupts::{Interrupts, ignore_interrupt},
    node::{Addresses, Node, POLL_INTERVAL},
    run::{command, read},
    workspace::Workspace,
};

/// More nodes than this on one machine are not useful.
const NODES_MAX: usize = 9;
/// Long enough for a new ring to converge, even on a busy machine.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(180);

/// Builds the binary, starts or restarts a ring, and serves until interrupted.
pub(crate) fn cluster(
    workspace: &Workspace,
    nodes: usize,
    data_dir: &Path,
    once: bool,
) -> anyhow::Result<()> {
    ensure!(
        (1..=NODES_MAX).contains(&nodes),
        "a ring on one machine has 1 to {NODES_MAX} nodes, not {nodes}"
    );
    let binary = build::binary(workspace, false)?;
    fs::create_dir_all(data_dir).with_context(|| data_dir.display().to_string())?;
    children::adopt_orphans()?;
    let mut ring = LocalRing {
        binary,
        folder: data_dir.to_owned(),
        nodes: Vec::new(),
        // From here on ctrl-C is caught, so that the nodes can drain one at a time.
        interrupts: Interrupts::listen()?,
    };
    let outcome = ignore_interrupt(ring.form_and_serve(workspace, nodes, once));
    let stopped = ring.stop();
    outcome.and(stopped).and(children::check_no_leftovers())
}

struct LocalRing {
    binary: PathBuf,
    folder: PathBuf,
    nodes: Vec<Node>,
    interrupts: Interrupts,
}

impl LocalRing {
    fn form_and_serve(
        &mut self,
        workspace: &Workspace,
        nodes: usize,
        once: bool,
    ) -> anyhow::Result<()> {
        self.restart_existing(workspace, nodes)?;
        while self.nodes.len() < nodes {
            self.join_one(workspace)?;
        }
        let members = self.nodes.len();
        eprintln!("{members} nodes are up; waiting until every group has its replicas …");
        self.wait_until_converged(members)?;
        self.print();
        if once {
            return Ok(());
        }
        loop {
            self.interrupts.pause(POLL_INTERVAL)?;
            for node in &mut self.nodes {
                node.check_alive()?;
            }
        }
    }

    fn data_dir_of(&self, number: usize) -> PathBuf {
        self.folder.join(format!("node{number}"))
    }

    /// Restarts the nodes of an earlier ring on their previous addresses. They start together because none has a quorum
    /// alone.
    fn restart_existing(&mut self, workspace: &Workspace, nodes: usize) -> anyhow::Result<()> {
        for number in 1..=NODES_MAX {
            let data = self.data_dir_of(number);
            if !data.join("addresses.json").exists() {
                break;
            }
            let addresses = Addresses::load(&data)?;
            let mut start = command(&workspace.root, &self.binary, &[]);
            self.nodes
                .push(Node::spawn(&mut start, &data, &addresses, &[])?);
        }
        ensure!(
            self.nodes.is_empty() || self.nodes.len() <= nodes,
            "{} contains a ring of {} nodes; request at least that many or use another directory",
            self.folder.display(),
            self.nodes.len()
        );
        for node in &mut self.nodes {
            node.wait_until_ready(&self.interrupts)?;
        }
        Ok(())
    }

    fn join_one(&mut self, workspace: &Workspace) -> anyhow::Result<()> {
        let data = self.data_dir_of(self.nodes.len() + 1);
        let mut join_arguments = Vec::new();
        if let Some(first) = self.nodes.first() {
            let mut create = command(&workspace.root, &self.binary, &["token", "create"]);
            let token = read(create.arg("--data-dir").arg(first.data()))?;
            let peer = first.addresses()?.peer.clone();
            join_arguments = vec![
                "--join".to_owned(),
                peer,
                "--token".to_owned(),
                token.trim().to_owned(),
            ];
        }
        let mut start = command(&workspace.root, &self.binary, &[]);
        let mut node = Node::spawn(&mut start, &data, &Addresses::any(), &join_arguments)?;
        let ready = node.wait_until_ready(&self.interrupts);
        // Keep the node even if it failed, so that it is stopped with the others.
        self.nodes.push(node);
        ready
    }

    /// Waits until every group has a leader and its full number of voters, and no replica move is pending.
    fn wait_until_converged(&self, members: usize) -> anyhow::Result<()> {
        let first = self.nodes.first().context("the ring has no nodes")?;
        let token = fs::read_to_string(first.token_file())?;
        let address = &first.addresses()?.http;
        // The largest odd number of nodes, at most three.
        let voters = members.min(3).div_ceil(2) * 2 - 1;
        let started = Instant::now();
        loop {
            let ring = ring_api::ring(address, token.trim());
            match ring {
                Ok(ring) if ring_api::is_converged(&ring, members, voters) => return Ok(()),
                Ok(ring) if started.elapsed() > CONVERGENCE_TIMEOUT => {
                    let plan = ring.pointer("/plan/text").and_then(Value::as_str);
                    bail!("the ring has not converged: {}", plan.unwrap_or_default());
                }
                Err(error) if started.elapsed() > CONVERGENCE_TIMEOUT => return Err(error),
                _ => self.interrupts.pause(POLL_INTERVAL)?,
            }
        }
    }

    fn print(&self) {
        for (number, node) in self.nodes.iter().enumerate() {
            if let Ok(addresses) = node.addresses() {
                println!(
                    "node {}: http://{}  grpc {}  peer {}",
                    number + 1,
                    addresses.http,
                    addresses.grpc,
                    addresses.peer
                );
            }
        }
        if let Some(first) = self.nodes.first() {
            println!("admin token: {}", first.token_file().display());
        }
        println!("Press ctrl-C to stop. The data is kept.");
    }

    /// Stops the nodes one at a time, so that each can hand its groups over to the others.
    fn stop(self) -> anyhow::Result<()> {
        let mut outcome = Ok(());
        for (number, node) in self.nodes.into_iter().enumerate() {
            eprintln!("stopping node {}", number + 1);
            let stopped = node.stop().with_context(|| format!("node {}", number + 1));
            outcome = outcome.and(stopped);
        }
        outcome
    }
}
