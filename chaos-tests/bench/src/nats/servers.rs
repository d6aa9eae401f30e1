//! A cluster of three NATS servers with one stream.

use std::{
    fmt::Write as _,
    fs::{self, File},
    path::{Path, PathBuf},
    process::Stdio,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use async_nats::{
    ConnectOptions,
    jetstream::{self, Context, stream},
};
use tempfile::TempDir;
use tokio::{
    process::{Child, Command},
    time::sleep,
};

use crate::{fixture::free_addresses, probe};

/// The name of the stream and of its only subject.
pub(super) const STREAM: &str = "events";
const SERVERS: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum time to wait for a condition.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// Longer than any response takes.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// When a server syncs its files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NatsSyncMode {
    /// Before it acknowledges.
    Always,
    /// The server's default: every two minutes.
    Default,
}

/// The running cluster.
pub(super) struct NatsCluster {
    pub(super) folder: TempDir,
    addresses: Vec<String>,
    children: Vec<Option<Child>>,
}

/// Returns the path and version of the server binary.
pub(super) async fn program() -> anyhow::Result<(PathBuf, String)> {
    let program = std::env::var_os("RINGTAIL_NATS_SERVER");
    let program = PathBuf::from(program.unwrap_or_else(|| "nats-server".into()));
    let printed = Command::new(&program).arg("--version").output().await;
    let printed = printed.with_context(|| {
        format!(
            "{} does not start; on Debian: apt-get install nats-server",
            program.display()
        )
    })?;
    let version = String::from_utf8_lossy(&printed.stdout).trim().to_owned();
    Ok((program, version))
}

/// Returns whether the server supports syncing every message.
pub(super) async fn can_always_sync() -> anyhow::Result<bool> {
    let folder = tempfile::tempdir()?;
    let configuration = folder.path().join("server.conf");
    fs::write(
        &configuration,
        "jetstream { store_dir: x, sync_interval: always }\n",
    )?;
    let mut check = Command::new(program().await?.0);
    let check = check.arg("-t").arg("-c").arg(&configuration);
    let checked = check.stdin(Stdio::null()).output().await?;
    Ok(checked.status.success())
}

impl NatsCluster {
    /// Starts three servers with fresh data on the current directory's file system, and creates the stream.
    pub(super) async fn start(sync: NatsSyncMode) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir_in(".")?;
        let stores = (0..SERVERS).map(|number| folder.path().join(format!("n{number}")));
        let stores = stores.collect();
        Self::start_all(folder, stores, sync).await
    }

    /// Like `start`, with the given data directory for each server.
    pub(super) async fn start_in(stores: Vec<PathBuf>, sync: NatsSyncMode) -> anyhow::Result<Self> {
        Self::start_all(tempfile::tempdir_in(".")?, stores, sync).await
    }

    async fn start_all(
        folder: TempDir,
        stores: Vec<PathBuf>,
        sync: NatsSyncMode,
    ) -> anyhow::Result<Self> {
        let (addresses, routes) = (free_addresses(SERVERS)?, free_addresses(SERVERS)?);
        let each = addresses.iter().zip(&routes).zip(stores);
        for (number, ((address, route), store)) in each.enumerate() {
            let path = folder.path().join(format!("n{number}.conf"));
            let store = std::path::absolute(store)?;
            let text = configuration(number, address, route, &routes, &store, sync)?;
            fs::write(path, text)?;
        }
        let mut servers = Self {
            folder,
            addresses,
            children: Vec::new(),
        };
        for number in 0..SERVERS {
            servers.children.push(None);
            servers.restart(number).await?;
        }
        servers.make_stream().await?;
        servers.wait_until_healthy().await?;
        Ok(servers)
    }

    /// Starts a server that is down.
    pub(super) async fn restart(&mut self, number: usize) -> anyhow::Result<()> {
        let folder = self.folder.path();
        let log_file = File::options()
            .create(true)
            .append(true)
            .open(folder.join(format!("n{number}.stderr")))?;
        let child = Command::new(program().await?.0)
            .arg("-c")
            .arg(folder.join(format!("n{number}.conf")))
            .stdin(Stdio::null())
            .stdout(log_file.try_clone()?)
            .stderr(log_file)
            .kill_on_drop(true)
            .spawn()?;
        if let Some(child_slot) = self.children.get_mut(number) {
            *child_slot = Some(child);
        }
        Ok(())
    }

    /// Kills a server with SIGKILL and returns the instant just before.
    pub(super) async fn kill(&mut self, number: usize) -> anyhow::Result<Instant> {
        let child = self.children.get_mut(number).and_then(Option::take);
        let mut child = child.with_context(|| format!("server {number} is down"))?;
        let moment = Instant::now();
        child.kill().await?;
        Ok(moment)
    }

    /// Returns the addresses of the running servers.
    pub(super) fn up(&self) -> Vec<String> {
        let all = self.addresses.iter().zip(&self.children);
        all.filter(|(_, child)| child.is_some())
            .map(|(address, _)| address.clone())
            .collect()
    }

    /// Returns the address of one server.
    pub(super) fn address(&self, number: usize) -> anyhow::Result<String> {
        let address = self.addresses.get(number).cloned();
        address.context("no such server")
    }

    async fn make_stream(&self) -> anyhow::Result<()> {
        let stream = stream::Config {
            name: STREAM.to_owned(),
            subjects: vec![STREAM.to_owned()],
            num_replicas: SERVERS,
            ..stream::Config::default()
        };
        let first = connect(self.addresses.first().context("there are servers")?).await?;
        let started = Instant::now();
        loop {
            match first.create_stream(stream.clone()).await {
                Ok(_) => return Ok(()),
                Err(error) if started.elapsed() > WAIT_TIMEOUT => return Err(error.into()),
                Err(_) => sleep(POLL_INTERVAL).await,
            }
        }
    }

    /// Returns the stream info from the first running server.
    async fn stream(&self) -> anyhow::Result<stream::Info> {
        let up = self.up();
        let first = connect(up.first().context("a server is up")?).await?;
        Ok(first.get_stream(STREAM).await?.cached_info().clone())
    }

    /// Waits until the stream has a leader and all its replicas are up to date.
    pub(super) async fn wait_until_healthy(&self) -> anyhow::Result<()> {
        let started = Instant::now();
        loop {
            let stream = self.stream().await;
            if stream.as_ref().is_ok_and(is_healthy) {
                return Ok(());
            }
            ensure!(
                started.elapsed() < WAIT_TIMEOUT,
                "the stream is not healthy: {stream:?}"
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the number of messages in the stream.
    pub(super) async fn messages(&self) -> anyhow::Result<u64> {
        Ok(self.stream().await?.state.messages)
    }

    /// Returns the number of the server that leads the stream.
    pub(super) async fn leader(&self) -> anyhow::Result<usize> {
        let cluster = self.stream().await?.cluster;
        let leader = cluster.and_then(|cluster| cluster.leader);
        let leader = leader.context("the stream has no leader")?;
        Ok(leader.trim_start_matches('n').parse()?)
    }

    /// Returns the total CPU time of the running servers.
    pub(super) fn processor_time(&self) -> anyhow::Result<Duration> {
        let up = self.children.iter().flatten();
        up.map(|child| probe::processor_time(child.id().context("a server has ended")?))
            .sum()
    }

    /// Waits until all servers are idle.
    pub(super) async fn wait_until_idle(&self) -> anyhow::Result<()> {
        probe::wait_until_idle(|| self.processor_time()).await
    }

    /// Stops the servers and removes their data.
    pub(super) async fn shut_down(mut self) -> anyhow::Result<()> {
        for child in self.children.iter_mut().flatten() {
            child.kill().await?;
        }
        Ok(self.folder.close()?)
    }
}

/// Connects to one server.
pub(super) async fn connect(address: &str) -> anyhow::Result<Context> {
    // Otherwise the client would fail over to another server when this one dies.
    let options = ConnectOptions::new().ignore_discovered_servers();
    // The server may still be starting.
    let client = options.retry_on_initial_connect().connect(address).await?;
    let mut context = jetstream::new(client);
    context.set_timeout(RESPONSE_TIMEOUT);
    Ok(context)
}

fn is_healthy(stream: &stream::Info) -> bool {
    let Some(cluster) = &stream.cluster else {
        return false;
    };
    let are_current = cluster
        .replicas
        .iter()
        .all(|replica| replica.current && !replica.offline);
    cluster.leader.is_some() && cluster.replicas.len() == SERVERS - 1 && are_current
}

fn configuration(
    number: usize,
    address: &str,
    route: &str,
    routes: &[String],
    store: &Path,
    sync: NatsSyncMode,
) -> anyhow::Result<String> {
    let mut text = String::new();
    writeln!(text, "server_name: n{number}\nlisten: {address:?}")?;
    let sync = match sync {
        NatsSyncMode::Always => "sync_interval: always",
        NatsSyncMode::Default => "",
    };
    writeln!(text, "jetstream {{\n  store_dir: {store:?}\n  {sync}\n}}")?;
    let routes: Vec<String> = routes
        .iter()
        .map(|route| format!("nats://{route}"))
        .collect();
    writeln!(
        text,
        "cluster {{\n  name: bench\n  listen: {route:?}\n  routes: {routes:?}\n}}"
    )?;
    Ok(text)
}
