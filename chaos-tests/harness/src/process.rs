//! Runs the real binary as a process: starts it, waits for readiness, kills or stops it, and runs CLI commands against
//! it.

mod address;
mod binary;
mod server;

use std::{
    fmt,
    fs::{self, File, OpenOptions},
    io::{Read, Seek, SeekFrom},
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Output, Stdio},
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};
use rustix::process::Signal;
use serde_json::Value;
use tokio::time::timeout;

pub use address::reserve_address;
pub use binary::{binary, profile_folder};
pub use server::{ReadyLine, ServerProcess, add_serve_arguments};

/// The maximum time for a node to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum time for a node to exit after a graceful shutdown starts.
const EXIT_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum length of the stderr excerpt in an error.
const STDERR_TAIL_BYTES_MAX: u64 = 4096;

/// Options for starting a node.
#[derive(Clone, Debug)]
pub struct TestNodeOptions {
    /// The path of the `ringtail` binary.
    pub binary: PathBuf,
    /// The node's data directory.
    pub data_dir: PathBuf,
    /// Extra arguments for `serve`.
    pub arguments: Vec<String>,
    /// Extra environment variables.
    pub environment: Vec<(String, String)>,
    /// A wrapper command with its arguments, or empty to run the binary directly. The wrapper must `exec` the binary.
    pub launcher: Vec<String>,
    /// The file that collects the node's stderr across restarts. The default is next to the data directory.
    pub stderr: Option<PathBuf>,
}

impl TestNodeOptions {
    /// Creates default options for a node with this data directory.
    ///
    /// # Errors
    /// Fails if the binary is not built.
    pub fn new(data_dir: impl Into<PathBuf>) -> anyhow::Result<Self> {
        Ok(Self {
            binary: binary()?,
            data_dir: data_dir.into(),
            arguments: Vec::new(),
            environment: Vec::new(),
            launcher: Vec::new(),
            stderr: None,
        })
    }

    /// Returns the file that collects the node's stderr across restarts. It is never inside the data directory.
    #[must_use]
    pub fn stderr_path(&self) -> PathBuf {
        let beside = || self.data_dir.with_extension("stderr");
        self.stderr.clone().unwrap_or_else(beside)
    }

    fn command(&self) -> anyhow::Result<Command> {
        let stderr = self.stderr_path();
        let stderr = OpenOptions::new()
            .create(true)
            .append(true)
            .open(&stderr)
            .with_context(|| stderr.display().to_string())?;
        let mut command = match self.launcher.split_first() {
            Some((program, arguments)) => {
                let mut command = Command::new(program);
                command.args(arguments).arg(&self.binary);
                command
            }
            None => Command::new(&self.binary),
        };
        add_serve_arguments(&mut command, &self.data_dir, &self.arguments);
        command
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stderr(stderr);
        Ok(command)
    }

    /// Starts a node that is expected to fail, and returns its exit status and stderr.
    ///
    /// # Errors
    /// Fails if the node does not exit in time.
    pub async fn start_expecting_failure(&self) -> anyhow::Result<NodeExit> {
        let stderr_offset = fs::metadata(self.stderr_path()).map_or(0, |metadata| metadata.len());
        let mut child = ServerProcess::spawn(&mut self.command()?)?;
        let ended = timeout(READY_TIMEOUT, child.wait()).await;
        let message = read_from(&self.stderr_path(), stderr_offset)?;
        match ended {
            Ok(status) => Ok(NodeExit {
                status: status?,
                message,
            }),
            Err(_) => {
                child.kill()?;
                bail!("the node did not exit; its stderr: {message}")
            }
        }
    }

    /// Starts the node, and kills it once `moment` has come, even if it is not ready yet.
    ///
    /// # Errors
    /// Fails if the node exits before that.
    pub async fn start_and_kill(&self, moment: impl Future<Output = ()>) -> anyhow::Result<()> {
        let mut child = ServerProcess::spawn(&mut self.command()?)?;
        moment.await;
        if let Some(status) = child.try_wait()? {
            bail!(
                "the node exited with {status}: {}",
                stderr_tail(&self.stderr_path())
            );
        }
        child.signal(Signal::KILL)?;
        timeout(EXIT_TIMEOUT, child.wait()).await??;
        Ok(())
    }
}

/// The exit status and output of a node that exited by itself.
#[derive(Debug)]
pub struct NodeExit {
    /// The exit status.
    pub status: ExitStatus,
    /// The end of the node's stderr.
    pub message: String,
}

impl fmt::Display for NodeExit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.status, self.message)
    }
}

/// A running node process.
#[derive(Debug)]
pub struct WorkloadNode {
    child: ServerProcess,
    options: TestNodeOptions,
    /// The HTTP address, such as `127.0.0.1:PORT`.
    pub http: String,
    /// The gRPC address.
    pub grpc: String,
    /// The Postgres protocol address, or `None` if the binary has no SQL support.
    pub postgres: Option<String>,
    /// The address for the other nodes of the ring.
    pub peer: String,
    /// The time from the start of the process to its readiness line.
    pub ready_after: Duration,
}

impl WorkloadNode {
    /// Starts the binary and waits for its readiness line.
    ///
    /// # Errors
    /// Fails if the node is not ready in time or exits. In the latter case the error includes its stderr.
    pub async fn start(options: TestNodeOptions) -> anyhow::Result<Self> {
        let started = Instant::now();
        let mut child = ServerProcess::spawn(&mut options.command()?)?;
        let line = timeout(READY_TIMEOUT, child.first_line())
            .await
            .with_context(|| format!("not ready after {READY_TIMEOUT:?}"))?;
        let ready_after = started.elapsed();
        if line.is_empty() {
            let status = timeout(EXIT_TIMEOUT, child.wait()).await??;
            bail!(
                "the node exited with {status}: {}",
                stderr_tail(&options.stderr_path())
            );
        }
        let ready = ReadyLine::parse(line)?;
        Ok(Self {
            http: ready.http,
            grpc: ready.grpc,
            postgres: ready.postgres,
            peer: ready.peer,
            child,
            options,
            ready_after,
        })
    }

    /// Returns the admin token that the node created at its first start.
    ///
    /// # Errors
    /// Fails if the token file cannot be read.
    pub fn admin_token(&self) -> anyhow::Result<String> {
        let path = self.options.data_dir.join("admin.token");
        let token = fs::read_to_string(&path).with_context(|| path.display().to_string())?;
        Ok(token.trim().to_owned())
    }

    /// Returns the process id.
    ///
    /// # Errors
    /// Fails if the process has exited.
    pub fn pid(&self) -> anyhow::Result<u32> {
        self.child.id()
    }

    /// Returns the options with which the node was started.
    #[must_use]
    pub fn options(&self) -> &TestNodeOptions {
        &self.options
    }

    /// Suspends the process with SIGSTOP.
    ///
    /// # Errors
    /// Fails if the process has exited.
    pub fn freeze(&self) -> anyhow::Result<()> {
        self.child.signal(Signal::STOP)
    }

    /// Undoes [`Self::freeze`].
    ///
    /// # Errors
    /// Fails if the process has exited.
    pub fn thaw(&self) -> anyhow::Result<()> {
        self.child.signal(Signal::CONT)
    }

    /// Returns the exit status and stderr if the process has exited.
    ///
    /// # Errors
    /// Fails if the process state cannot be queried.
    pub fn try_exit(&mut self) -> anyhow::Result<Option<NodeExit>> {
        let status = self.child.try_wait()?;
        Ok(status.map(|status| NodeExit {
            status,
            message: stderr_tail(&self.options.stderr_path()),
        }))
    }

    /// Sends SIGKILL and waits for the process to exit.
    ///
    /// # Errors
    /// Fails if the process had already exited by itself.
    pub async fn kill(self) -> anyhow::Result<TestNodeOptions> {
        self.begin_kill()?.wait().await
    }

    /// Sends SIGKILL without waiting for the process to exit.
    ///
    /// # Errors
    /// Fails if the process had already exited by itself.
    pub fn begin_kill(mut self) -> anyhow::Result<KilledNode> {
        if let Some(status) = self.child.try_wait()? {
            let stderr_text = stderr_tail(&self.options.stderr_path());
            bail!("the node exited unexpectedly with {status}: {stderr_text}");
        }
        self.child.signal(Signal::KILL)?;
        Ok(KilledNode(self))
    }

    /// Sends SIGTERM and waits for the node to shut down gracefully.
    ///
    /// # Errors
    /// Fails if the shutdown times out or the exit code is not 0.
    pub async fn terminate(mut self) -> anyhow::Result<TestNodeOptions> {
        self.child.signal(Signal::TERM)?;
        let status = timeout(EXIT_TIMEOUT, self.child.wait())
            .await
            .context("the node did not shut down in time")??;
        let stderr_text = stderr_tail(&self.options.stderr_path());
        ensure!(
            status.success(),
            "the node shut down with {status}: {stderr_text}"
        );
        Ok(self.options)
    }

    /// Runs a CLI command of the same binary against this node.
    ///
    /// # Errors
    /// Fails if the command cannot be started.
    pub async fn command(&self, arguments: &[&str]) -> anyhow::Result<Output> {
        self.command_as(&self.admin_token()?, arguments).await
    }

    /// Like [`Self::command`], with the given token.
    ///
    /// # Errors
    /// Fails if the command cannot be started.
    pub async fn command_as(&self, token: &str, arguments: &[&str]) -> anyhow::Result<Output> {
        let output = tokio::process::Command::new(&self.options.binary)
            .args(arguments)
            .args(["--server", &format!("http://{}", self.http)])
            .env("RINGTAIL_TOKEN", token)
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .output()
            .await?;
        Ok(output)
    }

    /// Runs a CLI command with `--json` and parses its output.
    ///
    /// # Errors
    /// Fails with the command's stderr if the command fails.
    pub async fn command_json(&self, arguments: &[&str]) -> anyhow::Result<Value> {
        self.command_json_as(&self.admin_token()?, arguments).await
    }

    /// Like [`Self::command_json`], with the given token. A node that has joined a ring has no token file.
    ///
    /// # Errors
    /// Fails with the command's stderr if the command fails.
    pub async fn command_json_as(&self, token: &str, arguments: &[&str]) -> anyhow::Result<Value> {
        let mut with_json = arguments.to_vec();
        with_json.push("--json");
        let output = self.command_as(token, &with_json).await?;
        ensure!(
            output.status.success(),
            "`ringtail {}` ended with {}: {}",
            arguments.join(" "),
            output.status,
            String::from_utf8_lossy(&output.stderr).trim()
        );
        let text = String::from_utf8_lossy(&output.stdout);
        serde_json::from_str(&text).with_context(|| format!("not JSON: {text}"))
    }

    /// Adds a site and returns a new write key for it.
    ///
    /// # Errors
    /// Fails if either command fails.
    pub async fn add_site(&self, domain: &str, timezone: &str) -> anyhow::Result<String> {
        self.command_json(&["site", "add", domain, "--timezone", timezone])
            .await?;
        self.add_key(domain, "write").await
    }

    /// Creates a key for a site and returns its secret.
    ///
    /// # Errors
    /// Fails if the command fails.
    pub async fn add_key(&self, domain: &str, scope: &str) -> anyhow::Result<String> {
        let key = self
            .command_json(&["key", "add", "--site", domain, "--scope", scope])
            .await?;
        let secret = key.get("secret").and_then(Value::as_str).map(str::to_owned);
        secret.with_context(|| format!("no secret in {key}"))
    }
}

/// A node that was sent SIGKILL and may not have exited yet.
#[derive(Debug)]
pub struct KilledNode(WorkloadNode);

impl KilledNode {
    /// Waits for the process to exit.
    ///
    /// # Errors
    /// Fails if waiting for the process fails.
    pub async fn wait(mut self) -> anyhow::Result<TestNodeOptions> {
        self.0.child.wait().await?;
        Ok(self.0.options)
    }
}

/// Returns the end of a node's stderr, which explains a failed start.
fn stderr_tail(stderr: &Path) -> String {
    let length = fs::metadata(stderr).map_or(0, |metadata| metadata.len());
    read_from(stderr, length.saturating_sub(STDERR_TAIL_BYTES_MAX))
        .unwrap_or_else(|error| format!("{error:#}"))
}

fn read_from(path: &Path, position: u64) -> anyhow::Result<String> {
    let mut file = File::open(path).with_context(|| path.display().to_string())?;
    file.seek(SeekFrom::Start(position))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).trim().to_owned())
}
