//! Repeatedly kills (SIGKILL) the node that leads the most groups under a stream of beacons. Measures the beacons that
//! no node accepted and the time until each partition acknowledges by quorum again.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::{
    task::JoinSet,
    time::{interval, timeout},
};
use uuid::Uuid;

use super::{
    beacons::HttpBeaconSender, fixed_rate::FixedRateLoad, fixture::RingFixture, stream::domains,
};
use crate::{Figure, FigureGoal};
use ringtail_harness::client::USER_AGENT;

const PARTITIONS: u64 = 16;
/// Enough sites for each partition to have one.
const SITES: usize = 200;
const KILLS: usize = 7;
/// The interval for a hundred beacons per second.
const BEACON_PAUSE: Duration = Duration::from_millis(10);
/// The interval between probes of a partition, which is the resolution of the measurement.
const PROBE_PAUSE: Duration = Duration::from_millis(50);
/// The benchmark fails if a partition is unavailable for longer.
const UNAVAILABLE_MAX: Duration = Duration::from_secs(60);

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let mut ring = RingFixture::start(3, PARTITIONS).await?;
    let domains = domains(SITES);
    let mut sites: BTreeMap<u64, String> = BTreeMap::new();
    for (domain, group) in ring.add_sites(&domains).await? {
        sites.insert(group, domain);
    }
    ensure!(
        sites.len() as u64 == PARTITIONS,
        "a partition has no site: {sites:?}"
    );
    let request_sender = HttpBeaconSender {
        http: ring.http().clone(),
        nodes: ring.http_addresses(),
        domains,
    };
    let beacons = FixedRateLoad::start(request_sender, BEACON_PAUSE);
    let (mut gaps, mut others, mut led) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..KILLS {
        let (member, groups) = ring.busiest_leader().await?;
        led.push(groups);
        let killed = ring.kill(member).await?;
        let mut outages = wait_for_acknowledgement(&ring, &sites, killed).await?;
        outages.sort_unstable();
        gaps.push(*outages.last().context("there are partitions")?);
        others.push(*outages.first().context("there are partitions")?);
        ring.restart(member).await?;
        ring.wait_until_converged().await?;
    }
    let outcome = beacons.finish().await?;
    ring.shut_down().await?;
    gaps.sort_unstable();
    let all: Vec<f64> = gaps.iter().map(Duration::as_secs_f64).collect();
    let median = all.get(all.len() / 2).copied().unwrap_or_default();
    let longest = all.last().copied().unwrap_or_default();
    let quickest = others.iter().map(Duration::as_secs_f64);
    Ok(vec![
        Figure::new(
            "ring_kill_gap_p50",
            median,
            "s until each partition acknowledges",
        )
        .goal(FigureGoal::AtMost(0.9))
        .detail("all", all)
        .detail("first_partition", quickest.collect::<Vec<_>>())
        .detail("groups_led_by_the_killed", led),
        Figure::new(
            "ring_kill_gap_max",
            longest,
            "s until each partition acknowledges",
        )
        .goal(FigureGoal::AtMost(2.0)),
        Figure::new("ring_kill_beacons", outcome.failed.len() as f64, "failed")
            .goal(FigureGoal::AtMost(0.0))
            .detail("taken", outcome.accepted)
            .detail("taken_by_a_second_node", outcome.failed_over)
            .detail("slowest_ms", outcome.latency.max() as f64 / 1000.0)
            .detail(
                "reasons",
                outcome.failed.into_iter().take(3).collect::<Vec<_>>(),
            ),
    ])
}

/// Returns, for each partition, the time from the kill to its first quorum acknowledgement.
async fn wait_for_acknowledgement(
    ring: &RingFixture,
    sites: &BTreeMap<u64, String>,
    killed: Instant,
) -> anyhow::Result<Vec<Duration>> {
    let addresses = ring.http_addresses();
    let up = ring.up().into_iter();
    let up: Arc<Vec<String>> = Arc::new(
        up.filter_map(|member| addresses.get(member).cloned())
            .collect(),
    );
    let probing = sites.values().map(|domain| {
        let prober = PartitionProber {
            http: ring.http().clone(),
            token: ring.token().to_owned(),
            domain: domain.clone(),
            up: up.clone(),
        };
        tokio::spawn(prober.time_to_first_ack(killed))
    });
    try_join_all(probing).await?.into_iter().collect()
}

/// Sends events to one partition until one is acknowledged by majority.
#[derive(Clone)]
struct PartitionProber {
    http: reqwest::Client,
    token: String,
    domain: String,
    up: Arc<Vec<String>>,
}

impl PartitionProber {
    async fn time_to_first_ack(self, killed: Instant) -> anyhow::Result<Duration> {
        let mut ticks = interval(PROBE_PAUSE);
        let mut probes = JoinSet::new();
        let last_error = Arc::new(Mutex::new(String::new()));
        let found = timeout(UNAVAILABLE_MAX, async {
            for number in 0.. {
                tokio::select! {
                    _ = ticks.tick() => {
                        let (prober, last_error) = (self.clone(), last_error.clone());
                        probes.spawn(async move {
                            let is_acknowledged = prober.probe(number).await;
                            let since = killed.elapsed();
                            match is_acknowledged {
                                Ok(true) => Some(since),
                                Ok(false) => None,
                                Err(error) => {
                                    *last_error.lock() = format!("{error:#}");
                                    None
                                }
                            }
                        });
                    }
                    Some(Ok(Some(since))) = probes.join_next() => return since,
                }
            }
            UNAVAILABLE_MAX
        });
        found.await.with_context(|| {
            format!(
                "{} did not acknowledge any event: {}",
                self.domain,
                last_error.lock()
            )
        })
    }

    /// Sends one event. Returns true if a quorum has it and false if it was spooled.
    async fn probe(&self, number: usize) -> anyhow::Result<bool> {
        let node = self
            .up
            .get(number % self.up.len())
            .context("a node is up")?;
        let event = json!({
            "id": Uuid::new_v4().to_string(),
            "name": "pageview",
            "url": format!("https://{}/probe", self.domain),
            "user_agent": USER_AGENT,
            "visitor": "probe",
        });
        let response = self
            .http
            .post(format!("http://{node}/api/v1/events"))
            .bearer_auth(&self.token)
            .json(&json!({ "site": self.domain, "events": [event] }))
            .send()
            .await?;
        let status = response.status();
        let reply: Value = response.json().await?;
        ensure!(status.is_success(), "{status}: {reply}");
        Ok(status.as_u16() == 200 && reply.get("accepted") == Some(&json!(1)))
    }
}
