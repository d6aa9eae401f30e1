//! The real binary as a process: start, wait for readiness, kill, end, ask through its command line.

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

pub use binary::{binary, profile_folder};
pub use server::{ReadyLine, ServerProcess, add_serve_arguments};

/// Longer than any start that is still a start.
const READY_AFTER_MAX: Duration = Duration::from_secs(60);
/// Longer than any drain that is still a drain.
const ENDED_AFTER_MAX: Duration = Duration::from_secs(60);
/// How much of a node's last words an error repeats.
const LAST_WORDS_BYTES_MAX: u64 = 4096;

/// How to start a node.
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// The binary.
    pub binary: PathBuf,
    /// Where it keeps its data.
    pub data_dir: PathBuf,
    /// More arguments of `serve`.
    pub arguments: Vec<String>,
    /// More environment.
    pub environment: Vec<(String, String)>,
    /// What starts the binary, with its own arguments; empty for the binary itself. It must replace itself by the binary.
    pub launcher: Vec<String>,
    /// Where the node's stderr of all its lives is kept, if not beside the data.
    pub stderr: Option<PathBuf>,
}

impl NodeOptions {
    /// A node with its data in this folder and otherwise as it comes.
    ///
    /// # Errors
    /// When the binary is not built.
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

    /// Where the node's stderr of all its lives is kept: beside the data, never in it.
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

    /// Starts the node and expects it to refuse; the answer is its exit status and what it said on stderr.
    ///
    /// # Errors
    /// When it starts all the same, or neither starts nor ends.
    pub async fn start_refused(&self) -> anyhow::Result<End> {
        let said_before = fs::metadata(self.stderr_path()).map_or(0, |metadata| metadata.len());
        let mut child = ServerProcess::spawn(&mut self.command()?)?;
        let ended = timeout(READY_AFTER_MAX, child.wait()).await;
        let message = read_from(&self.stderr_path(), said_before)?;
        match ended {
            Ok(status) => Ok(End {
                status: status?,
                message,
            }),
            Err(_) => {
                child.kill()?;
                bail!("the node neither refused nor ended; it said: {message}")
            }
        }
    }
}

/// What a node that ended by itself leaves behind.
#[derive(Debug)]
pub struct End {
    /// How it ended.
    pub status: ExitStatus,
    /// What it said on stderr at last.
    pub message: String,
}

impl fmt::Display for End {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.status, self.message)
    }
}

/// A running node.
#[derive(Debug)]
pub struct Node {
    child: ServerProcess,
    options: NodeOptions,
    /// Address of HTTP: `127.0.0.1:PORT`.
    pub http: String,
    /// Address of gRPC.
    pub grpc: String,
    /// Address of the Postgres protocol; none in a binary without SQL.
    pub postgres: Option<String>,
    /// Address for the other nodes of the ring.
    pub peer: String,
    /// From the start of the process to its line of readiness.
    pub ready_after: Duration,
}

impl Node {
    /// Starts the binary and waits for its line of readiness.
    ///
    /// # Errors
    /// When it ends instead, with its last words, or is not ready in time.
    pub async fn start(options: NodeOptions) -> anyhow::Result<Self> {
        let started = Instant::now();
        let mut child = ServerProcess::spawn(&mut options.command()?)?;
        let line = timeout(READY_AFTER_MAX, child.first_line())
            .await
            .with_context(|| format!("not ready after {READY_AFTER_MAX:?}"))?;
        let ready_after = started.elapsed();
        if line.is_empty() {
            let status = timeout(ENDED_AFTER_MAX, child.wait()).await??;
            bail!(
                "the node ended with {status}: {}",
                last_words(&options.stderr_path())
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

    /// The token that the node made at its first start.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn admin_token(&self) -> anyhow::Result<String> {
        let path = self.options.data_dir.join("admin.token");
        let token = fs::read_to_string(&path).with_context(|| path.display().to_string())?;
        Ok(token.trim().to_owned())
    }

    /// The process id.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn pid(&self) -> anyhow::Result<u32> {
        self.child.id()
    }

    /// How this node was started.
    #[must_use]
    pub fn options(&self) -> &NodeOptions {
        &self.options
    }

    /// Stops the process where it is; nobody is told.
    ///
    /// # Errors
    /// When it has ended.
    pub fn freeze(&self) -> anyhow::Result<()> {
        self.child.signal(Signal::STOP)
    }

    /// Undoes [`Self::freeze`].
    ///
    /// # Errors
    /// When it has ended.
    pub fn thaw(&self) -> anyhow::Result<()> {
        self.child.signal(Signal::CONT)
    }

    /// How the process ended, if it did.
    ///
    /// # Errors
    /// When the system does not say.
    pub fn ended(&mut self) -> anyhow::Result<Option<End>> {
        let status = self.child.try_wait()?;
        Ok(status.map(|status| End {
            status,
            message: last_words(&self.options.stderr_path()),
        }))
    }

    /// SIGKILL; returns when the process is gone.
    ///
    /// # Errors
    /// When it had ended by itself before.
    pub async fn kill(self) -> anyhow::Result<NodeOptions> {
        self.begin_kill()?.gone().await
    }

    /// SIGKILL; the process may need a while to be gone.
    ///
    /// # Errors
    /// When it had ended by itself before.
    pub fn begin_kill(mut self) -> anyhow::Result<Killed> {
        if let Some(status) = self.child.try_wait()? {
            let words = last_words(&self.options.stderr_path());
            bail!("the node ended by itself with {status}: {words}");
        }
        self.child.signal(Signal::KILL)?;
        Ok(Killed(self))
    }

    /// SIGTERM; returns when the node has drained and ended.
    ///
    /// # Errors
    /// When it takes too long or ends with another code than 0.
    pub async fn terminate(mut self) -> anyhow::Result<NodeOptions> {
        self.child.signal(Signal::TERM)?;
        let status = timeout(ENDED_AFTER_MAX, self.child.wait())
            .await
            .context("the node does not drain")??;
        let words = last_words(&self.options.stderr_path());
        ensure!(
            status.success(),
            "the node drained and ended with {status}: {words}"
        );
        Ok(self.options)
    }

    /// Runs a client command of the same binary against this node.
    ///
    /// # Errors
    /// When it cannot be started.
    pub async fn command(&self, arguments: &[&str]) -> anyhow::Result<Output> {
        let output = tokio::process::Command::new(&self.options.binary)
            .args(arguments)
            .args(["--server", &format!("http://{}", self.http)])
            .env("RINGTAIL_TOKEN", self.admin_token()?)
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .output()
            .await?;
        Ok(output)
    }

    /// Runs a client command with `--json` and reads its answer.
    ///
    /// # Errors
    /// When it fails, with what it said.
    pub async fn ask(&self, arguments: &[&str]) -> anyhow::Result<Value> {
        let mut with_json = arguments.to_vec();
        with_json.push("--json");
        let output = self.command(&with_json).await?;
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

    /// Adds a site and makes a key for it.
    ///
    /// # Errors
    /// When either fails.
    pub async fn add_site(&self, domain: &str, timezone: &str) -> anyhow::Result<String> {
        self.ask(&["site", "add", domain, "--timezone", timezone])
            .await?;
        self.add_key(domain, "write").await
    }

    /// Makes a key for a site.
    ///
    /// # Errors
    /// When it fails.
    pub async fn add_key(&self, domain: &str, scope: &str) -> anyhow::Result<String> {
        let key = self
            .ask(&["key", "add", "--site", domain, "--scope", scope])
            .await?;
        let secret = key.get("secret").and_then(Value::as_str).map(str::to_owned);
        secret.with_context(|| format!("no secret in {key}"))
    }
}

/// A node that was killed and may not be gone yet.
#[derive(Debug)]
pub struct Killed(Node);

impl Killed {
    /// Returns when the process is gone.
    ///
    /// # Errors
    /// When the system does not say.
    pub async fn gone(mut self) -> anyhow::Result<NodeOptions> {
        self.0.child.wait().await?;
        Ok(self.0.options)
    }
}

/// The end of what a node said; it explains a failed start.
fn last_words(stderr: &Path) -> String {
    let length = fs::metadata(stderr).map_or(0, |metadata| metadata.len());
    read_from(stderr, length.saturating_sub(LAST_WORDS_BYTES_MAX))
        .unwrap_or_else(|error| format!("{error:#}"))
}

fn read_from(path: &Path, position: u64) -> anyhow::Result<String> {
    let mut file = File::open(path).with_context(|| path.display().to_string())?;
    file.seek(SeekFrom::Start(position))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).trim().to_owned())
}
