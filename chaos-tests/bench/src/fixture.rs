//! A fresh node for benchmarks, with rate limits disabled.

use std::{
    collections::BTreeMap,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;

use crate::probe;
use ringtail_harness::{
    client::TestClient,
    process::{TestNodeOptions, WorkloadNode},
};

/// The maximum number of sites added concurrently.
const CONCURRENT_ADDS_MAX: usize = 128;
/// The interval between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The interval between two requests for the metrics.
const SCRAPE_INTERVAL: Duration = Duration::from_millis(250);
/// The maximum time to wait for a condition.
const WAIT_TIMEOUT: Duration = Duration::from_secs(300);

/// The setting with which a node takes visitors' addresses from the load generator.
pub(super) const TRUST_LOOPBACK: (&str, &str) = ("RINGTAIL_TRUSTED_PROXIES", r#"["127.0.0.1/32"]"#);

/// A node, its folder and an admin client.
pub(super) struct NodeFixture {
    pub(super) node: WorkloadNode,
    pub(super) folder: TempDir,
    pub(super) token: String,
    pub(super) client: TestClient,
    http: reqwest::Client,
}

impl NodeFixture {
    /// Starts a node with fresh data on the current directory's file system, like a real server.
    pub(super) async fn start() -> anyhow::Result<Self> {
        Self::start_with(&[]).await
    }

    /// Like `start`, with extra environment variables.
    pub(super) async fn start_with(environment: &[(&str, &str)]) -> anyhow::Result<Self> {
        Self::start_in(Path::new("data"), environment).await
    }

    /// Like `start_with`, with a data directory. A relative path is inside the fixture's folder and is removed with it.
    pub(super) async fn start_in(
        data: &Path,
        environment: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir_in(".")?;
        let mut options = TestNodeOptions::new(folder.path().join(data))?;
        options.environment = without_rate_limits(environment);
        let node = WorkloadNode::start(options).await?;
        Ok(Self {
            token: node.admin_token()?,
            node,
            folder,
            client: TestClient::new()?,
            http: reqwest::Client::new(),
        })
    }

    /// Adds sites through the admin API.
    pub(super) async fn add_sites(&self, domains: &[String]) -> anyhow::Result<()> {
        let adding = domains.iter().map(|domain| async move {
            let response = self
                .http
                .post(format!("http://{}/api/v1/sites", self.node.http))
                .bearer_auth(&self.token)
                .json(&json!({ "domain": domain, "timezone": "UTC" }))
                .send()
                .await?;
            let status = response.status();
            ensure!(
                status.is_success(),
                "{domain}: {status} {}",
                response.text().await?
            );
            anyhow::Ok(())
        });
        stream::iter(adding)
            .buffer_unordered(CONCURRENT_ADDS_MAX)
            .try_collect()
            .await
    }

    /// Sends an admin request that must succeed. A null `body` is omitted.
    pub(super) async fn admin_request(
        &self,
        method: Method,
        path: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        let mut request = self
            .http
            .request(method, format!("http://{}{path}", self.node.http))
            .bearer_auth(&self.token);
        if !body.is_null() {
            request = request.json(&body);
        }
        let response = request.send().await?;
        let status = response.status();
        let text = response.text().await?;
        ensure!(status.is_success(), "{path}: {status} {text}");
        Ok(serde_json::from_str(&text)?)
    }

    /// Returns one metric of a site over all time.
    pub(super) async fn count(&self, domain: &str, metric: &str) -> anyhow::Result<u64> {
        let query = json!({ "site_id": domain, "date_range": "all", "metrics": [metric] });
        let response = self
            .client
            .query(&self.node.http, &self.token, &query)
            .await?;
        let number = response
            .pointer("/results/0/metrics/0")
            .and_then(Value::as_u64);
        Ok(number.unwrap_or_default())
    }

    /// Waits until a site counts `events` events.
    pub(super) async fn wait_for_events(&self, domain: &str, events: u64) -> anyhow::Result<()> {
        let started = Instant::now();
        loop {
            let counted = self.count(domain, "events").await?;
            if counted >= events {
                ensure!(
                    counted == events,
                    "{domain} counts {counted} of {events} events"
                );
                return Ok(());
            }
            if started.elapsed() > WAIT_TIMEOUT {
                bail!("{domain} counts {counted} of {events} events");
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until each site counts its expected events.
    pub(super) async fn wait_for_counts(
        &self,
        expected: &BTreeMap<String, u64>,
    ) -> anyhow::Result<()> {
        for (domain, events) in expected {
            self.wait_for_events(domain, *events).await?;
        }
        Ok(())
    }

    /// Returns the sum of all series of a Prometheus metric, which is 0 if the node has not recorded it yet.
    pub(super) async fn metric(&self, name: &str) -> anyhow::Result<u64> {
        let (status, text) = self.client.get(&self.node.http, "/metrics").await?;
        ensure!(status == 200, "/metrics: {status} {text}");
        let mut sum = 0.0;
        for (series, value) in text.lines().filter_map(|line| line.rsplit_once(' ')) {
            if series.split('{').next() == Some(name) {
                sum += value.parse::<f64>()?;
            }
        }
        Ok(sum as u64)
    }

    /// Waits until a Prometheus metric has the expected value.
    pub(super) async fn wait_for_metric(&self, name: &str, expected: u64) -> anyhow::Result<()> {
        let started = Instant::now();
        loop {
            let value = self.metric(name).await?;
            if value == expected {
                return Ok(());
            }
            ensure!(
                started.elapsed() < WAIT_TIMEOUT,
                "{name} is {value} instead of {expected}"
            );
            sleep(SCRAPE_INTERVAL).await;
        }
    }

    /// Returns the CPU time that the node has used.
    pub(super) fn processor_time(&self) -> anyhow::Result<Duration> {
        probe::processor_time(self.pid()?)
    }

    /// Returns the node's process id.
    pub(super) fn pid(&self) -> anyhow::Result<u32> {
        self.node.pid()
    }

    /// Kills the node and restarts it on the same data.
    pub(super) async fn restart(mut self) -> anyhow::Result<Self> {
        self.node = WorkloadNode::start(self.node.kill().await?).await?;
        Ok(self)
    }

    /// Shuts the node down gracefully and restarts it on the same data.
    pub(super) async fn restart_gracefully(mut self) -> anyhow::Result<Self> {
        self.node = WorkloadNode::start(self.node.terminate().await?).await?;
        Ok(self)
    }

    /// Like `restart_gracefully`, and replaces the extra environment variables.
    pub(super) async fn restart_with(
        mut self,
        environment: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        let mut options = self.node.terminate().await?;
        options.environment = without_rate_limits(environment);
        self.node = WorkloadNode::start(options).await?;
        Ok(self)
    }

    /// Stops the node and removes its data.
    pub(super) async fn shut_down(self) -> anyhow::Result<()> {
        self.node.terminate().await?;
        self.folder
            .close()
            .context("cannot remove the benchmark's folder")
    }
}

/// Returns distinct loopback addresses on which no process listens.
pub(super) fn free_addresses(count: usize) -> anyhow::Result<Vec<String>> {
    (0..count)
        .map(|_| Ok(ringtail_harness::process::reserve_address()?))
        .collect()
}

/// Returns `environment` together with the variables that disable rate limits.
fn without_rate_limits(environment: &[(&str, &str)]) -> Vec<(String, String)> {
    let unlimited = u32::MAX.to_string();
    let limits = [
        ("RINGTAIL_SITE_EVENTS_PER_SECOND_MAX", unlimited.as_str()),
        ("RINGTAIL_ADDRESS_EVENTS_PER_SECOND_MAX", unlimited.as_str()),
    ];
    let variables = limits.iter().chain(environment);
    variables
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
        .collect()
}
