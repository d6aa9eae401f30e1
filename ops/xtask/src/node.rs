//! A node as a child process.

use std::{
    fs,
    io::{BufRead, BufReader},
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Child, ChildStdout, Command, Stdio},
    thread,
    time::Duration,
};

use anyhow::{Context, bail};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::interrupts::Interrupts;

/// Sets a parent-death signal on the node, so that it stops even if this process is killed.
const SETPRIV: &str = "/usr/bin/setpriv";

/// The interval for polling while waiting.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The addresses that a node listens on.
#[derive(Clone, Debug)]
pub(crate) struct Addresses {
    pub(crate) http: String,
    pub(crate) grpc: String,
    pub(crate) peer: String,
}

impl Addresses {
    /// Returns addresses that select any free port.
    pub(crate) fn any() -> Self {
        let any = || "127.0.0.1:0".to_owned();
        Self {
            http: any(),
            grpc: any(),
            peer: any(),
        }
    }

    /// Returns the addresses that the node with this data directory last used.
    pub(crate) fn load(data: &Path) -> anyhow::Result<Self> {
        let file = data.join("addresses.json");
        let text = fs::read_to_string(&file).with_context(|| file.display().to_string())?;
        Self::parse(&text).with_context(|| file.display().to_string())
    }

    fn parse(text: &str) -> anyhow::Result<Self> {
        let document: Value = serde_json::from_str(text)?;
        let address = |name: &str| {
            let address = document.get(name).and_then(Value::as_str);
            address
                .map(str::to_owned)
                .with_context(|| format!("no {name} in {text}"))
        };
        Ok(Self {
            http: address("http")?,
            grpc: address("grpc")?,
            peer: address("peer")?,
        })
    }
}

/// A node process. It is killed if it is dropped without being stopped.
pub(crate) struct Node {
    child: Child,
    data: PathBuf,
    stdout: Option<ChildStdout>,
    addresses: Option<Addresses>,
}

impl Node {
    /// Starts the process. It serves requests once [`Self::wait_until_ready`] returns.
    pub(crate) fn spawn(
        binary: &mut Command,
        data: &Path,
        addresses: &Addresses,
        extra_arguments: &[String],
    ) -> anyhow::Result<Self> {
        let Addresses { http, grpc, peer } = addresses;
        let mut command = if Path::new(SETPRIV).exists() {
            let mut command = Command::new(SETPRIV);
            command
                .args(["--pdeathsig", "TERM"])
                .arg(binary.get_program());
            command
        } else {
            Command::new(binary.get_program())
        };
        if let Some(folder) = binary.get_current_dir() {
            command.current_dir(folder);
        }
        for (name, value) in binary.get_envs() {
            command.envs(value.map(|value| (name, value)));
        }
        let data = std::path::absolute(data)?;
        let mut child = command
            .args(["serve", "--http", http, "--grpc", grpc, "--peer", peer])
            .args(["--postgres", "127.0.0.1:0"])
            .arg("--data-dir")
            .arg(&data)
            .args(extra_arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            // Use a separate process group, so that ctrl-C reaches only this process, which stops the nodes in order.
            .process_group(0)
            .spawn()
            .context("cannot start a node")?;
        let stdout = child.stdout.take();
        Ok(Self {
            child,
            data,
            stdout,
            addresses: None,
        })
    }

    /// Waits until the node prints its readiness line.
    pub(crate) fn wait_until_ready(&mut self, interrupts: &Interrupts) -> anyhow::Result<()> {
        let stdout = self
            .stdout
            .take()
            .context("the node's readiness line was already read")?;
        // The thread keeps the pipe open until the line arrives. The node writes nothing to it afterwards.
        let reader = thread::spawn(move || {
            let mut line = String::new();
            BufReader::new(stdout).read_line(&mut line).map(|_| line)
        });
        while !reader.is_finished() {
            interrupts.pause(POLL_INTERVAL)?;
        }
        let line = reader
            .join()
            .ok()
            .context("the thread that reads the node's output panicked")??;
        if line.is_empty() {
            // The node has printed the reason to stderr.
            bail!(
                "the node exited before it was ready: {}",
                self.child.wait()?
            );
        }
        self.addresses = Some(Addresses::parse(&line)?);
        Ok(())
    }

    /// Returns the data directory.
    pub(crate) fn data(&self) -> &Path {
        &self.data
    }

    /// Returns the path of the admin token file, which the first node of a ring has.
    pub(crate) fn token_file(&self) -> PathBuf {
        self.data.join("admin.token")
    }

    /// Returns the addresses that the node listens on.
    pub(crate) fn addresses(&self) -> anyhow::Result<&Addresses> {
        self.addresses.as_ref().context("the node is not ready")
    }

    /// Fails if the node has exited.
    pub(crate) fn check_alive(&mut self) -> anyhow::Result<()> {
        if let Some(status) = self.child.try_wait()? {
            bail!("{} exited unexpectedly: {status}", self.data.display());
        }
        Ok(())
    }

    /// Signals the node to drain and waits for it to exit.
    pub(crate) fn stop(mut self) -> anyhow::Result<()> {
        if self.child.try_wait()?.is_none() {
            let pid = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw);
            kill_process(
                pid.context("the node has an invalid process id")?,
                Signal::TERM,
            )?;
        }
        let status = self.child.wait()?;
        if !status.success() {
            bail!("the node ended with {status}");
        }
        Ok(())
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // This does nothing after `stop`. An error means that the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readiness_line_has_three_addresses() {
        let line = r#"{"http":"127.0.0.1:1","grpc":"127.0.0.1:2","peer":"127.0.0.1:3","pid":4}"#;
        let read = Addresses::parse(line).expect("three addresses");
        assert_eq!(
            [&*read.http, &*read.grpc, &*read.peer],
            ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"]
        );
        assert!(Addresses::parse(r#"{"http":"127.0.0.1:1"}"#).is_err());
    }
}
