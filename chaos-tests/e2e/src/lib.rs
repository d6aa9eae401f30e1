//! Runs a node in a temporary folder, in the test's process or in its own, with helpers for its API and CLI.

#![allow(
    missing_docs,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a fixture that cannot be set up fails its test by panicking"
)]

pub mod data_search;
pub mod duckdb;
mod in_process;
pub mod ring;
pub mod sealed_shop;
mod wait;

use std::{
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Output, Stdio},
    sync::Arc,
    time::Duration,
};

use reqwest::{Method, StatusCode};
use ringtail_harness::process::{self, ReadyLine, ServerProcess, add_serve_arguments};
use ringtail_runtime::AdjustableClock;
use ringtail_server::InProcessNode;
use rustix::process::Signal;
use serde_json::Value;

pub use in_process::Host;
pub use wait::{block_for, wait_for, wait_long_for, wait_within};

/// The environment of a node that keeps its log instead of archiving it.
pub const WITHOUT_ARCHIVE: &[(&str, &str)] = &[("RINGTAIL_ARCHIVE", "none")];

/// The number of partitions of test rings. It is below the default because elections and heartbeats are expensive with
/// several nodes on one machine.
pub const PARTITIONS: u32 = 4;

/// The longest start, including a join or a restore on a busy machine.
const READY_AFTER_MAX: Duration = Duration::from_secs(300);

/// Creates a command for the binary under test. Like [`http_client_builder`], it skips the system's root certificates.
pub fn binary_command() -> Command {
    let mut command = Command::new(process::binary().unwrap());
    command
        .env("SSL_CERT_FILE", "/dev/null")
        .env_remove("SSL_CERT_DIR");
    command
}

/// Returns the document with the given fields set.
#[must_use]
pub fn with_fields(mut document: Value, fields: Value) -> Value {
    let Value::Object(fields) = fields else {
        panic!("{fields} is not an object");
    };
    document.as_object_mut().unwrap().extend(fields);
    document
}

fn log_filter() -> String {
    std::env::var("RINGTAIL_LOG").unwrap_or("warn".to_owned())
}

/// Builds a `ringtail serve` command. Addresses that are not in `arguments` get a free port.
pub fn serve(data: &Path, arguments: &[&str]) -> Command {
    ringtail_testkit::require_processes();
    let mut command = binary_command();
    add_serve_arguments(&mut command, data, arguments);
    if !arguments.contains(&"--peer") {
        // Tests restart nodes at their former addresses.
        command.args(["--peer", &process::reserve_address().unwrap()]);
    }
    command
        .env("RINGTAIL_PARTITIONS", PARTITIONS.to_string())
        .env("RINGTAIL_LOG", log_filter());
    command
}

/// Runs a CLI command without pointing it at a node.
pub fn ringtail(arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    let mut command = binary_command();
    command.args(arguments).envs(environment.iter().copied());
    command.output().unwrap()
}

/// Starts a node that must fail to start, and returns its stderr.
pub fn failed_start(arguments: &[&str]) -> String {
    failed_start_in(&tempfile::tempdir().unwrap(), arguments)
}

/// Like [`failed_start`], with the given data directory.
pub fn failed_start_in(data: &tempfile::TempDir, arguments: &[&str]) -> String {
    let output = serve(data.path(), arguments).output().unwrap();
    assert!(!output.status.success(), "{arguments:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Starts a node and kills it as soon as `file` exists in its data directory.
pub fn kill_when_file_exists(
    data: tempfile::TempDir,
    arguments: &[&str],
    file: &str,
) -> tempfile::TempDir {
    let mut child = serve(data.path(), arguments)
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    while !data.path().join(file).exists() {
        assert!(
            child.try_wait().unwrap().is_none(),
            "the node exited unexpectedly"
        );
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    child.kill().unwrap();
    child.wait().unwrap();
    data
}

/// The owner of a node's process or thread.
enum NodeHandle {
    Process(ServerProcess),
    InProcess {
        _node: InProcessNode,
        clock: Arc<AdjustableClock>,
    },
}

const NEEDS_PROCESS: &str = "this needs a node with its own process";

/// A running node. It ends on drop.
pub struct TestNode {
    handle: NodeHandle,
    pub data: tempfile::TempDir,
    pub http: String,
    pub grpc: String,
    /// The Postgres address, or empty if the node reported none.
    pub postgres: String,
    pub peer: String,
    client: reqwest::Client,
}

impl TestNode {
    /// Starts a node in its own process and waits until it is ready.
    pub fn start() -> Self {
        Self::start_in(tempfile::tempdir().unwrap(), &[])
    }

    /// Starts a node that joins this one's ring.
    pub fn start_joining(&self) -> Self {
        self.start_joining_with(&[])
    }

    /// Like [`Self::start_joining`], with extra environment variables.
    pub fn start_joining_with(&self, environment: &[(&str, &str)]) -> Self {
        self.start_joining_in(tempfile::tempdir().unwrap(), environment)
    }

    /// Like [`Self::start_joining_with`], with the given data directory.
    pub fn start_joining_in(&self, data: tempfile::TempDir, environment: &[(&str, &str)]) -> Self {
        self.join(data, &[], environment)
    }

    /// Starts a node without data that joins this node's ring at the peer address of a lost node.
    pub fn start_replacement(&self, address: &str, environment: &[(&str, &str)]) -> Self {
        self.join(
            tempfile::tempdir().unwrap(),
            &["--peer", address],
            environment,
        )
    }

    fn join(
        &self,
        data: tempfile::TempDir,
        arguments: &[&str],
        environment: &[(&str, &str)],
    ) -> Self {
        let created = self.cli(&["token", "create"]);
        let token = String::from_utf8(created.stdout).unwrap();
        assert!(
            created.status.success(),
            "{}",
            String::from_utf8_lossy(&created.stderr)
        );
        let join = ["--join", &self.peer, "--token", token.trim()];
        Self::start_with(data, &[arguments, &join].concat(), environment)
    }

    /// Starts a node with the given data directory and extra arguments.
    pub fn start_in(data: tempfile::TempDir, arguments: &[&str]) -> Self {
        Self::start_with(data, arguments, &[])
    }

    /// Starts a node with the given data directory, extra arguments and environment variables.
    pub fn start_with(
        data: tempfile::TempDir,
        arguments: &[&str],
        environment: &[(&str, &str)],
    ) -> Self {
        let mut command = serve(data.path(), arguments);
        command.envs(environment.iter().copied());
        Self::run(command, data)
    }

    /// Starts a node whose stderr goes to a file.
    pub fn start_logged() -> (Self, tempfile::NamedTempFile) {
        Self::start_logged_at("warn")
    }

    /// Like [`Self::start_logged`], with the given log level.
    pub fn start_logged_at(level: &str) -> (Self, tempfile::NamedTempFile) {
        let data = tempfile::tempdir().unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut command = serve(data.path(), &[]);
        command.env("RINGTAIL_LOG", level);
        command.stderr(file.reopen().unwrap());
        (Self::run(command, data), file)
    }

    /// Starts a node whose stdout and stderr are created by `output`.
    pub async fn start_mute(output: impl Fn() -> Stdio) -> Self {
        let data = tempfile::tempdir().unwrap();
        let mut command = serve(data.path(), &[]);
        command.env("RINGTAIL_LOG", "debug");
        let mut child = command.stdout(output()).stderr(output()).spawn().unwrap();
        let addresses = data.path().join("addresses.json");
        while !addresses.exists() {
            assert_eq!(
                child.try_wait().unwrap(),
                None,
                "the node exited unexpectedly"
            );
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
        let addresses = std::fs::read_to_string(addresses).unwrap();
        Self::of(child, data, &addresses)
    }

    /// Runs a command built by [`serve`] and waits until the node is ready.
    pub fn run(mut command: Command, data: tempfile::TempDir) -> Self {
        let child = ServerProcess::spawn(&mut command).unwrap();
        let line = child
            .first_line_blocking(READY_AFTER_MAX)
            .unwrap()
            .to_owned();
        Self::of(child, data, &line)
    }

    /// Wraps a running process, given the JSON document with its addresses.
    pub fn of(child: impl Into<ServerProcess>, data: tempfile::TempDir, addresses: &str) -> Self {
        Self::new(NodeHandle::Process(child.into()), data, addresses)
    }

    fn new(handle: NodeHandle, data: tempfile::TempDir, addresses: &str) -> Self {
        let ready = ReadyLine::parse(addresses).unwrap();
        Self {
            handle,
            http: format!("http://{}", ready.http),
            grpc: format!("http://{}", ready.grpc),
            postgres: ready.postgres.unwrap_or_default(),
            peer: ready.peer,
            data,
            client: http_client(),
        }
    }

    fn process(&self) -> &ServerProcess {
        match &self.handle {
            NodeHandle::Process(process) => process,
            NodeHandle::InProcess { .. } => panic!("{NEEDS_PROCESS}"),
        }
    }

    fn process_mut(&mut self) -> &mut ServerProcess {
        match &mut self.handle {
            NodeHandle::Process(process) => process,
            NodeHandle::InProcess { .. } => panic!("{NEEDS_PROCESS}"),
        }
    }

    /// Stops the process with SIGSTOP until [`Self::thaw`] is called.
    pub fn freeze(&self) {
        self.signal(Signal::STOP);
    }

    /// Resumes a frozen process.
    pub fn thaw(&self) {
        self.signal(Signal::CONT);
    }

    /// Sends SIGTERM without waiting. [`Self::terminate`] also waits for the exit.
    pub fn request_shutdown(&self) {
        self.signal(Signal::TERM);
    }

    /// Returns whether the process is still running.
    pub fn is_running(&mut self) -> bool {
        self.process_mut().try_wait().unwrap().is_none()
    }

    /// Sends SIGHUP, which reloads the configuration and the certificate.
    pub fn hang_up(&self) {
        self.signal(Signal::HUP);
    }

    fn signal(&self, signal: Signal) {
        self.process().signal(signal).unwrap();
    }

    /// Kills the process with SIGKILL and returns its data directory.
    pub fn kill(mut self) -> tempfile::TempDir {
        self.process_mut().kill().unwrap();
        std::mem::replace(&mut self.data, tempfile::tempdir().unwrap())
    }

    /// Shuts the process down gracefully and returns its data directory.
    pub async fn terminate(self) -> tempfile::TempDir {
        self.request_shutdown();
        let (status, data) = self.ended().await;
        assert!(status.success(), "{status}");
        data
    }

    /// Waits for the process to exit, and returns its status and data directory.
    pub async fn ended(mut self) -> (ExitStatus, tempfile::TempDir) {
        let status = self.process_mut().wait().await.unwrap();
        let data = std::mem::replace(&mut self.data, tempfile::tempdir().unwrap());
        (status, data)
    }

    /// Returns the admin token.
    pub fn token(&self) -> String {
        std::fs::read_to_string(self.data.path().join("admin.token")).unwrap()
    }

    /// Sends a request and returns the status and the body, parsed as JSON if possible.
    pub async fn send(
        &self,
        method: Method,
        path: &str,
        token: Option<&str>,
        body: impl Into<reqwest::Body>,
    ) -> (StatusCode, Value) {
        let mut request = self
            .client
            .request(method, format!("{}{path}", self.http))
            .header("content-type", "application/json")
            .body(body);
        if let Some(token) = token {
            request = request.bearer_auth(token);
        }
        let response = request.send().await.unwrap();
        let status = response.status();
        let text = response.text().await.unwrap();
        (
            status,
            serde_json::from_str(&text).unwrap_or(Value::String(text)),
        )
    }

    /// Sends a request with the admin token and panics unless it succeeds.
    pub async fn admin(&self, method: Method, path: &str, body: Value) -> Value {
        let token = self.token();
        let (status, response) = self
            .send(method, path, Some(&token), body.to_string())
            .await;
        assert!(status.is_success(), "{path}: {status} {response}");
        response
    }

    /// Runs a query and returns the metrics of its first row.
    pub async fn metrics(&self, query: Value) -> Value {
        let report = self.admin(Method::POST, "/api/v2/query", query).await;
        report["results"][0]["metrics"].clone()
    }

    /// Returns the value of a Prometheus metric without labels, or 0 if it has not been recorded yet.
    pub async fn prometheus_value(&self, name: &str) -> u64 {
        // The nodes in a test's process share their metrics.
        assert!(
            matches!(self.handle, NodeHandle::Process(_)),
            "{NEEDS_PROCESS}"
        );
        let (_, text) = self.send(Method::GET, "/metrics", None, "").await;
        let mut lines = text.as_str().unwrap().lines();
        let value = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.map_or(0, |value| value.parse().unwrap())
    }

    /// Runs a CLI command against this node.
    pub fn cli(&self, arguments: &[&str]) -> Output {
        binary_command()
            .args(arguments)
            .arg("--data-dir")
            .arg(self.data.path())
            .output()
            .unwrap()
    }

    /// Runs a CLI command against this node with the given token.
    pub fn cli_as(&self, token: &str, arguments: &[&str]) -> Output {
        binary_command()
            .args(arguments)
            .args(["--server", &self.http])
            .env("RINGTAIL_TOKEN", token.trim())
            .output()
            .unwrap()
    }

    /// Returns the id of the node's ring.
    pub fn cluster_id(&self) -> String {
        let output = self.cli(&["status", "--json"]);
        let status: Value = serde_json::from_slice(&output.stdout).unwrap();
        status["node"]["cluster"].as_str().unwrap().to_owned()
    }

    /// Returns the first value of a field in `/proc/PID/status`.
    pub fn status_of_process(&self, name: &str) -> String {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", self.process().id().unwrap()))
                .unwrap();
        let line = status.lines().find(|line| line.starts_with(name)).unwrap();
        line.split_whitespace().nth(1).unwrap().to_owned()
    }

    /// Returns a path in the node's data directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.data.path().join(name)
    }
}

/// Returns a builder for clients of local nodes. They skip the system's root certificates, whose parsing takes a tenth of a
/// second in an unoptimized build.
pub fn http_client_builder() -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        .no_proxy()
        .tls_built_in_root_certs(false)
}

/// Builds a client that drops idle connections before the node does. A test that is blocked on a command would not
/// notice that the node closed them.
pub fn http_client() -> reqwest::Client {
    let builder = http_client_builder().pool_idle_timeout(Duration::from_secs(2));
    builder.build().unwrap()
}
