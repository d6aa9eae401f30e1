//! One account that tries to exhaust the resources that a node shares between tenants.

mod client;

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use anyhow::{Context, ensure};
use async_trait::async_trait;
use reqwest::{Client, Method};
use serde_json::json;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout},
};

use self::client::{Demand, SiteClient, add_account};
use super::{RingFault, TestRing, pick};

const SITES: usize = 1_000;
/// The number of concurrent requests of each kind, and the pause after each request.
const SENDERS: usize = 2;
const PAUSE: Duration = Duration::from_millis(500);
/// The number of further senders that ask for reports of the account's busy site without a pause.
const REPORT_SENDERS: usize = 16;
/// The events of one day on the neighbour's site and on the account's busy site.
const DAY_EVENTS: usize = 100_000;
/// The number of the neighbour's reports before and during the fault, and the interval between them. They span the jobs that run
/// once a minute, and the purges of two batches of erasures.
const SAMPLES: usize = 1_000;
/// The number of further reports in the minute before the account's erasures begin.
const EARLY_SAMPLES: usize = 400;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// The time within which the account's first erasure must be carried out. It starts a minute after its request.
const ERASURE_TIMEOUT: Duration = Duration::from_secs(300);

/// Fills its shares of streams, connections and sign-in links, and repeats every kind of request across its sites. Meanwhile
/// another team must succeed with each kind on the same node, its reports must stay fast, and the node must keep its memory limit.
#[derive(Default)]
pub(super) struct GreedyTenant {
    number: u8,
    slowdown_max: u32,
    busy_site: Option<SiteClient>,
    neighbour: Option<SiteClient>,
    usual_p99: Duration,
    /// The number of answered reports of the busy site.
    busy_reports: Arc<AtomicUsize>,
    held: Vec<Box<dyn Send + Sync>>,
    senders: JoinSet<()>,
}

impl GreedyTenant {
    pub(super) fn new(number: u8, slowdown_max: u32) -> Self {
        Self {
            number,
            slowdown_max,
            ..Self::default()
        }
    }

    /// Takes one unit of a resource for each site, until the node refuses.
    async fn fill_share(&mut self, sites: &[SiteClient], demand: Demand) -> anyhow::Result<()> {
        for site in sites {
            let unit = match demand {
                Demand::Sql => site
                    .connect()
                    .await
                    .map(|it| Box::new(it) as Box<dyn Send + Sync>),
                _ => site.send(demand).await,
            };
            match unit {
                Ok(unit) => self.held.push(unit),
                Err(error) if format!("{error:#}").contains("which is its quota") => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        anyhow::bail!("each of the account's sites got a share of its own for {demand:?}")
    }
}

#[async_trait]
impl RingFault for GreedyTenant {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let slot = pick(&ring.slots(), self.number)?;
        // The default rate of changes would make the setup take minutes.
        let node = ring.node(slot)?;
        ring.admin_request_to(
            node,
            Method::PATCH,
            "/api/v1/quota",
            json!({"sites": SITES, "changes_per_minute": 0}),
        )
        .await?;
        let neighbour = add_account(ring, slot, 1)
            .await?
            .pop()
            .context("the account has a site")?;
        neighbour.fill_day(DAY_EVENTS).await?;
        self.usual_p99 = report_p99(&neighbour, SAMPLES).await?;
        self.neighbour = Some(neighbour);
        let sites: Arc<[SiteClient]> = add_account(ring, slot, SITES).await?.into();
        // With a monthly limit, the node regularly counts the events of all the account's sites.
        ring.admin_request_to(
            node,
            Method::PATCH,
            "/api/v1/quota",
            json!({"sites": null, "changes_per_minute": null, "events_per_month": 1_u64 << 40}),
        )
        .await?;
        for site in sites.iter() {
            site.send(Demand::Events).await?;
        }
        let busy_site = sites.first().context("the account has a site")?;
        busy_site.fill_day(DAY_EVENTS).await?;
        busy_site.send(Demand::Erasure).await?;
        self.busy_site = Some(busy_site.clone());
        for demand in [
            Demand::Subscription,
            Demand::Realtime,
            Demand::SignInLink,
            Demand::Sql,
        ] {
            self.fill_share(&sites, demand).await?;
        }
        // The last connections are left to the senders of statements.
        self.held.truncate(self.held.len() - SENDERS);
        let demands = Demand::ALL.repeat(SENDERS);
        for (number, demand) in demands.iter().copied().enumerate() {
            let (sites, first) = (Arc::clone(&sites), number * SITES / demands.len());
            self.senders.spawn(async move {
                sleep(PAUSE.mul_f64(first as f64 / SITES as f64)).await;
                for site in sites.iter().cycle().skip(first) {
                    // Rejections are expected.
                    drop(site.send(demand).await);
                    sleep(PAUSE).await;
                }
            });
        }
        for site in vec![busy_site.clone(); REPORT_SENDERS] {
            let answered = Arc::clone(&self.busy_reports);
            self.senders.spawn(async move {
                loop {
                    match site.send(Demand::Report).await {
                        Ok(_) => _ = answered.fetch_add(1, Relaxed),
                        Err(_) => sleep(PAUSE).await,
                    }
                }
            });
        }
        Ok(())
    }

    #[allow(clippy::print_stderr)]
    async fn hold(&mut self, ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        let sites = self.neighbour.as_ref().zip(self.busy_site.as_ref());
        let (neighbour, busy_site) = sites.context("the fault is not injected")?;
        sleep(duration).await;
        let early_p99 = report_p99(neighbour, EARLY_SAMPLES).await?;
        wait_for_erasure(busy_site, &["clearing", "done"]).await?;
        self.busy_reports.store(0, Relaxed);
        let (usual, p99) = (self.usual_p99, report_p99(neighbour, SAMPLES).await?);
        let busy_reports = self.busy_reports.load(Relaxed);
        ensure!(
            busy_reports >= REPORT_SENDERS,
            "the greedy account got only {busy_reports} reports"
        );
        wait_for_erasure(busy_site, &["done"]).await?;
        for demand in Demand::ALL {
            neighbour
                .send(demand)
                .await
                .with_context(|| format!("the neighbour's {demand:?}"))?;
        }
        let (peak, limit) = memory_mib(ring, pick(&ring.slots(), self.number)?).await?;
        let figures = format!(
            "the neighbour's p99 went from {usual:.1?} to {early_p99:.1?}, and to {p99:.1?} during erasures, beside {busy_reports} reports of the busy site; \
             the node used {peak:.0} of {limit:.0} MiB"
        );
        ensure!(
            p99.max(early_p99) <= usual * self.slowdown_max && peak <= limit,
            "{figures}"
        );
        eprintln!("{figures}");
        Ok(())
    }

    async fn heal(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        self.senders.shutdown().await;
        self.held.clear();
        Ok(())
    }
}

async fn wait_for_erasure(site: &SiteClient, states: &[&str]) -> anyhow::Result<()> {
    let reached = timeout(ERASURE_TIMEOUT, site.wait_for_erasure(states)).await;
    reached.with_context(|| {
        format!("no erasure of the greedy account is in one of the states {states:?}")
    })?
}

async fn report_p99(site: &SiteClient, samples: usize) -> anyhow::Result<Duration> {
    let mut durations = Vec::new();
    for _ in 0..samples {
        let started = Instant::now();
        site.send(Demand::Report).await?;
        durations.push(started.elapsed());
        sleep_until(started + SAMPLE_INTERVAL).await;
    }
    Ok(*durations.select_nth_unstable(samples * 99 / 100).1)
}

/// Returns the peak resident memory of a node, and its limit.
async fn memory_mib(ring: &TestRing, slot: u8) -> anyhow::Result<(f64, f64)> {
    let node = ring.node(slot)?;
    let metrics = Client::builder()
        .no_proxy()
        .build()?
        .get(format!("http://{}/metrics", node.http));
    let metrics = metrics.send().await?.text().await?;
    let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid()?))?;
    let value = |text: &str, name: &'static str| {
        text.lines()
            .find_map(|line| {
                line.strip_prefix(name)?
                    .split_whitespace()
                    .next()?
                    .parse::<f64>()
                    .ok()
            })
            .context(name)
    };
    Ok((
        value(&status, "VmHWM:")? / 1024.0,
        value(&metrics, "ringtail_memory_limit_bytes")? / 1024.0 / 1024.0,
    ))
}
