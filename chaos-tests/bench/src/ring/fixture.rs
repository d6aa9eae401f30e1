//! A ring for benchmarks: fresh nodes on loopback that joined by token, with rate limits disabled.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use futures::{StreamExt, TryStreamExt, future::try_join_all, stream};
use reqwest::Method;
use ringtail_proto::SiteId;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;

use crate::{
    fixture::{TRUST_LOOPBACK, free_addresses},
    probe,
};
use ringtail_harness::{
    client::TestClient,
    process::{TestNodeOptions, WorkloadNode, binary},
    ring_client::RingAdminClient,
};

/// The maximum number of sites added concurrently.
const CONCURRENT_ADDS_MAX: usize = 128;
/// The interval between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum time to wait for a condition.
const WAIT_TIMEOUT: Duration = Duration::from_secs(180);

/// A ring member with fixed addresses and a data directory, whether running or not.
struct BenchMember {
    options: TestNodeOptions,
    /// `None` while the node is down.
    node: Option<WorkloadNode>,
}

/// A ring of nodes and an admin client.
pub(crate) struct RingFixture {
    pub(crate) folder: TempDir,
    pub(crate) partitions: u64,
    /// The binary and the additional settings of nodes that join.
    binary: PathBuf,
    settings: Vec<(String, String)>,
    client: RingAdminClient,
    queries: TestClient,
    members: Vec<BenchMember>,
}

impl RingFixture {
    /// Starts the nodes with fresh data on the current directory's file system, like a real server, and waits until
    /// each group has its replicas.
    pub(crate) async fn start(nodes: usize, partitions: u64) -> anyhow::Result<Self> {
        Self::start_in(vec![None; nodes], partitions).await
    }

    /// Like `start`, with an optional data directory for each node.
    pub(crate) async fn start_in(
        data: Vec<Option<PathBuf>>,
        partitions: u64,
    ) -> anyhow::Result<Self> {
        Self::empty(binary()?, partitions)?.form(data).await
    }

    /// Like `start`, with another binary and additional settings.
    pub(crate) async fn start_binary(
        binary: PathBuf,
        settings: &[(&str, &str)],
        nodes: usize,
        partitions: u64,
    ) -> anyhow::Result<Self> {
        let mut ring = Self::empty(binary, partitions)?;
        let owned = |(name, value): &(&str, &str)| (name.to_string(), value.to_string());
        ring.settings = settings.iter().map(owned).collect();
        ring.form(vec![None; nodes]).await
    }

    fn empty(binary: PathBuf, partitions: u64) -> anyhow::Result<Self> {
        Ok(Self {
            folder: tempfile::tempdir_in(".")?,
            partitions,
            binary,
            settings: Vec::new(),
            client: RingAdminClient::new()?,
            queries: TestClient::new()?,
            members: Vec::new(),
        })
    }

    async fn form(mut self, data: Vec<Option<PathBuf>>) -> anyhow::Result<Self> {
        for data in data {
            self.join(data).await?;
        }
        self.wait_until_converged().await?;
        Ok(self)
    }

    /// Sets the binary with which a member starts next.
    pub(crate) fn set_binary(&mut self, member: usize, binary: PathBuf) -> anyhow::Result<()> {
        let member = self.members.get_mut(member);
        member.context("no such ring member")?.options.binary = binary;
        Ok(())
    }

    /// Adds a node with the given data directory.
    pub(crate) async fn join(&mut self, data: Option<PathBuf>) -> anyhow::Result<()> {
        let member = self.members.len();
        let usual = || self.folder.path().join(format!("node{}", member + 1));
        let options = self.options(data.unwrap_or_else(usual))?;
        let mut client = self.client.clone();
        let node = client.join(options.clone(), &self.nodes()).await?;
        self.client = client;
        self.members.push(BenchMember {
            options,
            node: Some(node),
        });
        Ok(())
    }

    fn options(&self, data: PathBuf) -> anyhow::Result<TestNodeOptions> {
        let mut options = TestNodeOptions::new(data)?;
        options.binary.clone_from(&self.binary);
        options.environment.clone_from(&self.settings);
        // Addresses are fixed so that clients find a node again after a restart.
        let flags = ["--http", "--grpc", "--peer"];
        for (flag, address) in flags.into_iter().zip(free_addresses(flags.len())?) {
            options.arguments.extend([flag.to_owned(), address]);
        }
        let unlimited = u32::MAX.to_string();
        options.environment.extend([
            (TRUST_LOOPBACK.0.to_owned(), TRUST_LOOPBACK.1.to_owned()),
            (
                "RINGTAIL_SITE_EVENTS_PER_SECOND_MAX".to_owned(),
                unlimited.clone(),
            ),
            (
                "RINGTAIL_ADDRESS_EVENTS_PER_SECOND_MAX".to_owned(),
                unlimited,
            ),
            (
                "RINGTAIL_PARTITIONS".to_owned(),
                self.partitions.to_string(),
            ),
        ]);
        Ok(options)
    }

    fn member(&self, member: usize) -> anyhow::Result<&BenchMember> {
        self.members.get(member).context("no such ring member")
    }

    /// Returns the running node of a member.
    pub(crate) fn node(&self, member: usize) -> anyhow::Result<&WorkloadNode> {
        let node = self.member(member)?.node.as_ref();
        node.with_context(|| format!("node {} is down", member + 1))
    }

    /// Returns the running nodes.
    fn nodes(&self) -> Vec<&WorkloadNode> {
        let members = self.members.iter();
        members.filter_map(|member| member.node.as_ref()).collect()
    }

    /// Returns the admin token.
    pub(crate) fn token(&self) -> &str {
        self.client.token()
    }

    /// Returns the HTTP client for benchmarks to use.
    pub(crate) const fn http(&self) -> &reqwest::Client {
        self.client.http()
    }

    /// Returns the indexes of the running members.
    pub(crate) fn up(&self) -> Vec<usize> {
        let members = self.members.iter().enumerate();
        members
            .filter(|(_, member)| member.node.is_some())
            .map(|(number, _)| number)
            .collect()
    }

    /// Returns the HTTP addresses of all nodes, running or not.
    pub(crate) fn http_addresses(&self) -> Vec<String> {
        self.addresses("--http")
    }

    /// Returns the gRPC addresses of all nodes, running or not.
    pub(crate) fn grpc_addresses(&self) -> Vec<String> {
        self.addresses("--grpc")
    }

    fn addresses(&self, flag: &str) -> Vec<String> {
        let address_of = |member: &BenchMember| {
            let mut arguments = member.options.arguments.iter();
            arguments.find(|argument| *argument == flag)?;
            arguments.next().cloned()
        };
        self.members.iter().filter_map(address_of).collect()
    }

    /// Sends an admin request to one node.
    pub(crate) async fn admin_request(
        &self,
        member: usize,
        method: Method,
        path: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        let node = self.node(member)?;
        self.client.request(node, method, path, body).await
    }

    /// Returns the ring status as seen by one node.
    pub(crate) async fn ring_status(&self, member: usize) -> anyhow::Result<Value> {
        self.client.ring_status(self.node(member)?).await
    }

    /// Adds sites through the admin API and returns the group of each.
    pub(crate) async fn add_sites(
        &self,
        domains: &[String],
    ) -> anyhow::Result<BTreeMap<String, u64>> {
        self.add_sites_through(0, domains).await
    }

    /// Like `add_sites`, through the given member.
    pub(crate) async fn add_sites_through(
        &self,
        member: usize,
        domains: &[String],
    ) -> anyhow::Result<BTreeMap<String, u64>> {
        let before = self.known_sites(member).await?;
        let adding = domains.iter().map(|domain| async move {
            let body = json!({ "domain": domain, "timezone": "UTC" });
            let site = self
                .admin_request(member, Method::POST, "/api/v1/sites", body)
                .await?;
            let slot = SiteId(text(&site, "/id")?.parse()?).slot();
            anyhow::Ok((domain.clone(), u64::from(slot.0) % self.partitions + 1))
        });
        let added = stream::iter(adding).buffer_unordered(CONCURRENT_ADDS_MAX);
        let groups = added.try_collect().await?;
        self.wait_for_sites(before + domains.len()).await?;
        Ok(groups)
    }

    async fn known_sites(&self, member: usize) -> anyhow::Result<usize> {
        let list = self.admin_request(member, Method::GET, "/api/v1/sites", Value::Null);
        let list = list.await?;
        let sites = list.get("sites").and_then(Value::as_array).map(Vec::len);
        sites.with_context(|| format!("no sites in {list}"))
    }

    /// Waits until every running node has all sites. A node drops the events of a site that it has not learned of yet.
    async fn wait_for_sites(&self, sites: usize) -> anyhow::Result<()> {
        for member in self.up() {
            let started = Instant::now();
            loop {
                let known = self.known_sites(member).await?;
                if known >= sites {
                    break;
                }
                ensure!(
                    started.elapsed() < WAIT_TIMEOUT,
                    "node {} knows {known} of {sites} sites",
                    member + 1
                );
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Waits until every running node reports a converged ring, with voters and a leader for each group.
    pub(crate) async fn wait_until_converged(&self) -> anyhow::Result<()> {
        let member_count = self.members.len();
        self.client
            .wait_until_converged(&self.nodes(), member_count)
            .await
    }

    /// Returns the member that leads the most groups, according to the first running node, and the number of groups it
    /// leads.
    pub(crate) async fn busiest_leader(&self) -> anyhow::Result<(usize, u64)> {
        let queried = *self.up().first().context("a node is up")?;
        let ring = self.ring_status(queried).await?;
        let nodes = ring.get("nodes").and_then(Value::as_array);
        let addresses = self.http_addresses();
        let led = nodes.into_iter().flatten().filter_map(|node| {
            let http = node.get("http")?.as_str()?;
            let member = addresses.iter().position(|address| address == http)?;
            Some((node.get("leads")?.as_u64()?, member))
        });
        let (groups, member) = led.max().context("the ring has nodes")?;
        Ok((member, groups))
    }

    /// Returns the CPU time of each running node, in member order.
    pub(crate) fn processor_times(&self) -> anyhow::Result<Vec<Duration>> {
        let up = self.up().into_iter();
        up.map(|member| probe::processor_time(self.node(member)?.pid()?))
            .collect()
    }

    /// Returns the total CPU time of the running nodes.
    pub(crate) fn processor_time(&self) -> anyhow::Result<Duration> {
        Ok(self.processor_times()?.into_iter().sum())
    }

    /// Waits until all nodes are idle, which means that everything is applied everywhere.
    pub(crate) async fn wait_until_idle(&self) -> anyhow::Result<()> {
        probe::wait_until_idle(|| self.processor_time()).await
    }

    /// Waits until a node counts `events` events of a site.
    pub(crate) async fn wait_for_count(
        &self,
        member: usize,
        domain: &str,
        events: u64,
    ) -> anyhow::Result<()> {
        let query = json!({ "site_id": domain, "date_range": "all", "metrics": ["events"] });
        let started = Instant::now();
        loop {
            let http = &self.node(member)?.http;
            let response = self.queries.query(http, self.token(), &query).await;
            let counted = response.as_ref().ok().and_then(|response| {
                let number = response.pointer("/results/0/metrics/0");
                number.and_then(Value::as_u64)
            });
            if counted == Some(events) {
                return Ok(());
            }
            let is_possible = counted.is_none_or(|counted| counted < events);
            ensure!(
                is_possible && started.elapsed() < WAIT_TIMEOUT,
                "node {} counts {counted:?} of {events} events of {domain}: {:?}",
                member + 1,
                response.err()
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until each site counts its expected events. The nodes take turns to answer.
    pub(crate) async fn wait_for_counts(
        &self,
        expected: &BTreeMap<String, u64>,
    ) -> anyhow::Result<()> {
        for ((domain, events), member) in expected.iter().zip(self.up().into_iter().cycle()) {
            self.wait_for_count(member, domain, *events).await?;
        }
        Ok(())
    }

    fn take(&mut self, member: usize) -> anyhow::Result<WorkloadNode> {
        let taken = self
            .members
            .get_mut(member)
            .and_then(|member| member.node.take());
        taken.with_context(|| format!("node {} is down", member + 1))
    }

    /// Kills a node with SIGKILL and returns the instant just before.
    pub(crate) async fn kill(&mut self, member: usize) -> anyhow::Result<Instant> {
        let node = self.take(member)?;
        let moment = Instant::now();
        node.kill().await?;
        Ok(moment)
    }

    /// Sends SIGTERM to a node and waits for it to exit.
    pub(crate) async fn terminate(&mut self, member: usize) -> anyhow::Result<()> {
        self.take(member)?.terminate().await.map(drop)
    }

    /// Restarts a stopped node on its data.
    pub(crate) async fn restart(&mut self, member: usize) -> anyhow::Result<()> {
        self.restart_all(&[member]).await
    }

    /// Restarts stopped nodes concurrently, because one alone may not reach a quorum.
    pub(crate) async fn restart_all(&mut self, members: &[usize]) -> anyhow::Result<()> {
        let options = members
            .iter()
            .map(|member| Ok(self.member(*member)?.options.clone()));
        let options: Vec<TestNodeOptions> = options.collect::<anyhow::Result<_>>()?;
        let nodes = try_join_all(options.into_iter().map(WorkloadNode::start)).await?;
        for (member, node) in members.iter().zip(nodes) {
            if let Some(member) = self.members.get_mut(*member) {
                member.node = Some(node);
            }
        }
        Ok(())
    }

    /// Stops the nodes and removes their data.
    pub(crate) async fn shut_down(mut self) -> anyhow::Result<()> {
        for member in self.up() {
            // Graceful shutdown is measured elsewhere.
            self.kill(member).await?;
        }
        self.folder
            .close()
            .context("cannot remove the benchmark's folder")
    }
}

fn text(document: &Value, pointer: &str) -> anyhow::Result<String> {
    let text = document.pointer(pointer).and_then(Value::as_str);
    text.map(str::to_owned)
        .with_context(|| format!("no {pointer} in {document}"))
}
