//! One Cassandra node: its process, its folder and operations on it.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{Read, Write},
    net::{SocketAddr, TcpStream},
    path::PathBuf,
    process::{Child, Command, ExitStatus, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, bail};
use rustix::process::{Pid, Signal, kill_process};

use super::configuration::{self, LOGBACK, NodeTopology};

/// Startup takes 6 s on an idle machine, or 18 s with a long commit log to replay.
const START_TIMEOUT: Duration = Duration::from_secs(240);
/// A graceful stop takes 4 to 8 s.
const STOP_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// CQL version 4, request OPTIONS without a body.
const OPTIONS: [u8; 9] = [4, 0, 0, 0, 5, 0, 0, 0, 0];
/// The opcode of the response to `OPTIONS`.
const SUPPORTED: u8 = 6;

/// One node of a local Cassandra. It is killed when this is dropped, or when this process ends in any way.
pub struct CassandraNode {
    folder: PathBuf,
    jars: PathBuf,
    topology: NodeTopology,
    settings: BTreeMap<String, String>,
    heap_megabytes: Option<u32>,
    running: Option<RunningProcess>,
}

/// The process and the thread that started it.
struct RunningProcess {
    child: Child,
    /// The kernel kills the process when the thread that started it exits, so that thread waits until this sender is
    /// dropped.
    _starter: mpsc::Sender<()>,
}

impl CassandraNode {
    pub(crate) fn new(
        folder: PathBuf,
        jars: PathBuf,
        topology: NodeTopology,
        settings: BTreeMap<String, String>,
        heap_megabytes: Option<u32>,
    ) -> Self {
        Self {
            folder,
            jars,
            topology,
            settings,
            heap_megabytes,
            running: None,
        }
    }

    /// Returns the node's CQL address.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.topology.native
    }

    /// Returns the path of the node's log since its last start.
    #[must_use]
    pub fn log_file(&self) -> PathBuf {
        self.folder.join("output.log")
    }

    /// Returns the folder of the node's table files, which has a subfolder for each keyspace.
    #[must_use]
    pub fn data_folder(&self) -> PathBuf {
        self.folder.join("data")
    }

    /// Sets an entry of `cassandra.yaml` for the next start. `None` restores the default.
    pub fn set(&mut self, name: &str, value: Option<&str>) {
        match value {
            Some(value) => self.settings.insert(name.to_owned(), value.to_owned()),
            None => self.settings.remove(name),
        };
    }

    /// Starts the node on its existing data and waits until it responds to CQL.
    ///
    /// # Errors
    /// Fails if the node is already running, cannot be started or does not respond. The error includes the end of its
    /// log.
    pub fn start(&mut self) -> anyhow::Result<()> {
        self.spawn()?;
        self.wait_until_ready()
    }

    /// Starts the node without waiting.
    ///
    /// # Errors
    /// Fails if the node is already running or Java is missing.
    pub(crate) fn spawn(&mut self) -> anyhow::Result<()> {
        if self.running.is_some() {
            bail!("Cassandra at {} is already running", self.address());
        }
        fs::create_dir_all(&self.folder).with_context(|| self.folder.display().to_string())?;
        let yaml = configuration::yaml(&self.folder, &self.topology, &self.settings);
        fs::write(self.folder.join("cassandra.yaml"), yaml)?;
        fs::write(self.folder.join("logback.xml"), LOGBACK)?;
        let output = File::create(self.log_file())?;
        let mut command = java();
        command
            .args(configuration::arguments(
                &self.folder,
                &self.jars,
                self.heap_megabytes,
            ))
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output);
        self.running = Some(RunningProcess::start(command)?);
        Ok(())
    }

    /// Waits until the node responds to CQL.
    ///
    /// # Errors
    /// Fails if the node exits or does not respond within minutes. The error includes the end of its log.
    pub fn wait_until_ready(&mut self) -> anyhow::Result<()> {
        let started = Instant::now();
        while !self.is_responding() {
            let ended = self.exit_status()?;
            if ended.is_some() || started.elapsed() > START_TIMEOUT {
                bail!(
                    "Cassandra at {} does not respond ({}): {}",
                    self.address(),
                    ended.map_or_else(|| "running".to_owned(), |status| status.to_string()),
                    self.log_tail()
                );
            }
            thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Returns true if the node responds to a request that needs no authentication.
    fn is_responding(&self) -> bool {
        self.request_options().is_ok_and(|code| code == SUPPORTED)
    }

    /// Returns the exit status if the node has exited unexpectedly.
    ///
    /// # Errors
    /// Fails if the node was not started or its status cannot be read.
    pub fn exit_status(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        match &mut self.running {
            Some(running) => Ok(running.child.try_wait()?),
            None => bail!("Cassandra at {} was not started", self.address()),
        }
    }

    /// Stops the node gracefully, and kills it after a timeout.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent or the status cannot be read.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        let Some(mut running) = self.running.take() else {
            return Ok(());
        };
        let stop_started = Instant::now();
        running.send(Signal::TERM)?;
        while running.child.try_wait()?.is_none() {
            if stop_started.elapsed() > STOP_TIMEOUT {
                break;
            }
            thread::sleep(POLL_INTERVAL);
        }
        // Dropping `running` kills the process if it is still alive.
        Ok(())
    }

    /// Kills the node immediately, like `kill -9`.
    pub fn kill(&mut self) {
        self.running = None;
    }

    /// Suspends the node. Its connections stay open, but it does not respond.
    ///
    /// # Errors
    /// Fails if the node is not running.
    pub fn freeze(&mut self) -> anyhow::Result<()> {
        self.send(Signal::STOP)
    }

    /// Resumes a frozen node.
    ///
    /// # Errors
    /// Fails if the node is not running.
    pub fn thaw(&mut self) -> anyhow::Result<()> {
        self.send(Signal::CONT)
    }

    fn send(&mut self, signal: Signal) -> anyhow::Result<()> {
        let running = self.running.as_mut().context("the node is not running")?;
        running.send(signal)
    }

    fn request_options(&self) -> std::io::Result<u8> {
        let mut stream = TcpStream::connect_timeout(&self.address(), RESPONSE_TIMEOUT)?;
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        stream.write_all(&OPTIONS)?;
        let mut header = [0; 9];
        stream.read_exact(&mut header)?;
        let [_, _, _, _, code, ..] = header;
        Ok(code)
    }

    fn log_tail(&self) -> String {
        let text = fs::read_to_string(self.log_file()).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        let first = lines.len().saturating_sub(30);
        lines.get(first..).unwrap_or_default().join("\n")
    }
}

impl RunningProcess {
    fn start(mut command: Command) -> anyhow::Result<Self> {
        let (report, reported) = mpsc::channel();
        let (starter, until_dropped) = mpsc::channel::<()>();
        thread::Builder::new()
            .name("cassandra".to_owned())
            .spawn(move || {
                if report.send(command.spawn()).is_ok() {
                    let _ = until_dropped.recv();
                }
            })?;
        let child = reported.recv()?.context("cannot start java")?;
        Ok(Self {
            child,
            _starter: starter,
        })
    }

    fn send(&mut self, signal: Signal) -> anyhow::Result<()> {
        let pid = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw);
        kill_process(pid.context("the child's process id is invalid")?, signal)
            .context("the process is gone")
    }
}

impl Drop for RunningProcess {
    fn drop(&mut self) {
        // Both calls fail only if the process has already exited and been reaped.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns a `java` command. It runs through util-linux's `setpriv` if available, so that the kernel kills it when this
/// process exits.
fn java() -> Command {
    let has_setpriv = Command::new("setpriv")
        .args(["--pdeathsig", "KILL", "true"])
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success());
    if !has_setpriv {
        return Command::new("java");
    }
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "java"]);
    command
}
