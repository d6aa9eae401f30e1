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

/// Ends its child when it starts: then not even our own violent end leaves a node behind.
const SETPRIV: &str = "/usr/bin/setpriv";

/// Between two looks at something that is waited for.
pub(crate) const LOOK: Duration = Duration::from_millis(250);

/// Where a node answers.
#[derive(Clone, Debug)]
pub(crate) struct Addresses {
    pub(crate) http: String,
    pub(crate) grpc: String,
    pub(crate) peer: String,
}

impl Addresses {
    /// Any free port for each.
    pub(crate) fn any() -> Self {
        let any = || "127.0.0.1:0".to_owned();
        Self {
            http: any(),
            grpc: any(),
            peer: any(),
        }
    }

    /// Where the node with this data directory answered last.
    pub(crate) fn of(data: &Path) -> anyhow::Result<Self> {
        let file = data.join("addresses.json");
        let text = fs::read_to_string(&file).with_context(|| file.display().to_string())?;
        Self::read(&text).with_context(|| file.display().to_string())
    }

    fn read(text: &str) -> anyhow::Result<Self> {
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

/// A child; killed when it is dropped without a stop.
pub(crate) struct Node {
    child: Child,
    data: PathBuf,
    stdout: Option<ChildStdout>,
    addresses: Option<Addresses>,
}

impl Node {
    /// Starts the process; it answers after [`Self::until_ready`].
    pub(crate) fn spawn(
        binary: &mut Command,
        data: &Path,
        addresses: &Addresses,
        more: &[String],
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
            .args(more)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            // A group of its own: the terminal's ctrl-C is for us, who stop the nodes in order.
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

    /// Waits for the line of readiness.
    pub(crate) fn until_ready(&mut self, interrupts: &Interrupts) -> anyhow::Result<()> {
        let stdout = self.stdout.take().context("a node gets ready once")?;
        // The pipe stays open in here until the line is there; afterwards the node writes nothing more to it.
        let reader = thread::spawn(move || {
            let mut line = String::new();
            BufReader::new(stdout).read_line(&mut line).map(|_| line)
        });
        while !reader.is_finished() {
            interrupts.pause(LOOK)?;
        }
        let line = reader.join().ok().context("the reader has ended")??;
        if line.is_empty() {
            // It has said why on stderr.
            bail!("the node ended before it was ready: {}", self.child.wait()?);
        }
        self.addresses = Some(Addresses::read(&line)?);
        Ok(())
    }

    /// Where its data is.
    pub(crate) fn data(&self) -> &Path {
        &self.data
    }

    /// The file with the admin token; the first node of a ring has one.
    pub(crate) fn token_file(&self) -> PathBuf {
        self.data.join("admin.token")
    }

    /// Where it answers.
    pub(crate) fn addresses(&self) -> anyhow::Result<&Addresses> {
        self.addresses.as_ref().context("the node is not ready")
    }

    /// An error when it has ended.
    pub(crate) fn check_alive(&mut self) -> anyhow::Result<()> {
        if let Some(status) = self.child.try_wait()? {
            bail!("{} ended by itself: {status}", self.data.display());
        }
        Ok(())
    }

    /// Asks the node to drain and waits for it.
    pub(crate) fn stop(mut self) -> anyhow::Result<()> {
        if self.child.try_wait()?.is_none() {
            let pid = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw);
            kill_process(pid.context("a child has an id")?, Signal::TERM)?;
        }
        let status = self.child.wait()?;
        if !status.success() {
            bail!("it ended with {status}");
        }
        Ok(())
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // Does nothing after a stop; an error means that it has ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_readiness_names_three_addresses() {
        let line = r#"{"http":"127.0.0.1:1","grpc":"127.0.0.1:2","peer":"127.0.0.1:3","pid":4}"#;
        let read = Addresses::read(line).expect("three addresses");
        assert_eq!(
            [&*read.http, &*read.grpc, &*read.peer],
            ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"]
        );
        assert!(Addresses::read(r#"{"http":"127.0.0.1:1"}"#).is_err());
    }
}
