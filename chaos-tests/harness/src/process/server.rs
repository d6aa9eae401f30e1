//! The operating system process of one node. Every test, chaos run and benchmark starts and stops its nodes through this module.

use std::{
    io::{self, BufRead as _, BufReader},
    path::Path,
    process::{Child, Command, ExitStatus, Stdio},
    sync::{Arc, OnceLock},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// A process that waits for a frozen disk survives SIGKILL until the disk thaws.
const REAP_AFTER_MAX: Duration = Duration::from_secs(10);
/// Variables that control the tests. A node would warn that they are not settings.
const TEST_VARIABLES: [&str; 3] = ["RINGTAIL_BIN", "RINGTAIL_SEED", "RINGTAIL_UPDATE"];

/// Adds `serve` and its arguments to a command. Client listeners that the arguments do not name get free ports.
pub fn add_serve_arguments(command: &mut Command, data_dir: &Path, arguments: &[impl AsRef<str>]) {
    let arguments = arguments.iter().map(AsRef::as_ref);
    command.arg("serve").arg("--data-dir").arg(data_dir);
    for flag in ["--http", "--grpc", "--postgres"] {
        if !arguments.clone().any(|argument| argument == flag) {
            command.args([flag, "127.0.0.1:0"]);
        }
    }
    command.args(arguments).stdin(Stdio::null());
    for name in TEST_VARIABLES {
        command.env_remove(name);
    }
}

/// The addresses that a node prints when it is ready, each as `HOST:PORT`.
#[derive(Debug)]
pub struct ReadyLine {
    /// The HTTP listener.
    pub http: String,
    /// The gRPC listener.
    pub grpc: String,
    /// The Postgres listener, if the node has one.
    pub postgres: Option<String>,
    /// The listener for other nodes.
    pub peer: String,
}

impl ReadyLine {
    /// Parses the first line of a node's output, or its `addresses.json`.
    ///
    /// # Errors
    /// Fails if the text is not JSON or lacks an address.
    pub fn parse(line: &str) -> anyhow::Result<Self> {
        let ready: Value = serde_json::from_str(line)
            .with_context(|| format!("the node printed {line:?} instead of its addresses"))?;
        let address = |name: &str| {
            let address = ready.get(name).and_then(Value::as_str).map(str::to_owned);
            address.with_context(|| format!("no {name} in the readiness line: {line}"))
        };
        Ok(Self {
            http: address("http")?,
            grpc: address("grpc")?,
            postgres: address("postgres").ok(),
            peer: address("peer")?,
        })
    }
}

/// A node's process. Dropping it kills the process.
#[derive(Debug)]
pub struct ServerProcess {
    child: Child,
    /// Empty if the process closed its output without printing a line.
    first_line: Arc<OnceLock<String>>,
    has_exited: bool,
}

impl From<Child> for ServerProcess {
    fn from(mut child: Child) -> Self {
        let first_line = Arc::new(OnceLock::new());
        if let Some(stdout) = child.stdout.take() {
            let first_line = first_line.clone();
            thread::spawn(move || {
                let (mut stdout, mut line) = (BufReader::new(stdout), String::new());
                let _ = stdout.read_line(&mut line);
                let _ = first_line.set(line);
                // Keep the pipe open, because the node may print more.
                let _ = io::copy(&mut stdout, &mut io::sink());
            });
        }
        Self {
            child,
            first_line,
            has_exited: false,
        }
    }
}

impl ServerProcess {
    /// Starts the command and captures its standard output.
    ///
    /// # Errors
    /// Fails if the program cannot be started.
    pub fn spawn(command: &mut Command) -> anyhow::Result<Self> {
        let child = command.stdout(Stdio::piped()).spawn();
        let program = command.get_program().display();
        Ok(child
            .with_context(|| format!("cannot start {program}"))?
            .into())
    }

    /// Waits for the first line of output. The line is empty if the process exits first.
    pub async fn first_line(&self) -> &str {
        loop {
            if let Some(line) = self.first_line.get() {
                return line;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Like [`Self::first_line`], but blocks the thread.
    ///
    /// # Errors
    /// Fails if the timeout passes first.
    pub fn first_line_blocking(&self, timeout: Duration) -> anyhow::Result<&str> {
        let started = Instant::now();
        loop {
            if let Some(line) = self.first_line.get() {
                return Ok(line);
            }
            ensure!(
                started.elapsed() < timeout,
                "the node is not ready after {timeout:?}"
            );
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns the process id.
    ///
    /// # Errors
    /// Fails once the exit has been observed, because another process may then have the id.
    pub fn id(&self) -> anyhow::Result<u32> {
        ensure!(!self.has_exited, "the node has exited");
        Ok(self.child.id())
    }

    /// Sends a signal.
    ///
    /// # Errors
    /// Fails once the exit has been observed.
    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        let pid = i32::try_from(self.id()?).ok().and_then(Pid::from_raw);
        Ok(kill_process(
            pid.context("a process id is positive")?,
            signal,
        )?)
    }

    /// Returns the exit status, or `None` while the process runs.
    ///
    /// # Errors
    /// Fails if the system call fails.
    pub fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        let status = self.child.try_wait()?;
        self.has_exited = status.is_some();
        Ok(status)
    }

    /// Waits until the process exits.
    ///
    /// # Errors
    /// Fails if the system call fails.
    pub async fn wait(&mut self) -> io::Result<ExitStatus> {
        loop {
            if let Some(status) = self.try_wait()? {
                return Ok(status);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Sends SIGKILL and blocks until the process is gone.
    ///
    /// # Errors
    /// Fails if a system call fails.
    pub fn kill(&mut self) -> io::Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        self.has_exited = true;
        Ok(())
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let started = Instant::now();
        while matches!(self.child.try_wait(), Ok(None)) && started.elapsed() < REAP_AFTER_MAX {
            thread::sleep(POLL_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(60);

    fn shell(script: &str) -> ServerProcess {
        ServerProcess::spawn(Command::new("sh").args(["-c", script])).unwrap()
    }

    #[test]
    fn the_addresses_are_read_and_a_dropped_process_is_gone() {
        let process = shell(r#"echo '{"http":"a:1","grpc":"a:2","peer":"a:3"}'; exec sleep 600"#);
        let ready = ReadyLine::parse(process.first_line_blocking(TIMEOUT).unwrap()).unwrap();
        assert_eq!((&*ready.peer, ready.postgres), ("a:3", None));
        let status_folder = format!("/proc/{}", process.id().unwrap());
        drop(process);
        assert!(!Path::new(&status_folder).exists());
    }

    #[tokio::test]
    async fn an_early_exit_gives_an_empty_line_and_its_status() {
        let mut process = shell("exit 3");
        assert_eq!(process.first_line().await, "");
        assert_eq!(process.wait().await.unwrap().code(), Some(3));
        process.signal(Signal::TERM).unwrap_err();
    }

    #[test]
    fn waiting_for_a_silent_process_times_out() {
        let process = shell("exec sleep 600");
        process
            .first_line_blocking(Duration::from_millis(20))
            .unwrap_err();
    }
}
