//! Probes that send small events to each partition at a fixed rate, to measure how long a partition acknowledged
//! nothing.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::Context;
use parking_lot::Mutex;
use reqwest::StatusCode;
use serde_json::json;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{MissedTickBehavior, interval},
};
use uuid::Uuid;

use ringtail_harness::{client::USER_AGENT, workload::NodeEndpoint};

/// The interval between probes of a partition, which is the resolution of the gaps.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// After this time the probe is retried on the next node, as a proxy would do.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum number of probes in flight per partition. Further ones are skipped. Slow probes are spooled or
/// retried, which multiplies their cost, so a higher limit keeps an overloaded ring from ever catching up.
const IN_FLIGHT_MAX: usize = 8;

/// The outcome of a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProbeOutcome {
    /// Acknowledged by a quorum.
    Quorum,
    /// Acknowledged by a spool.
    Spooled,
    /// Accepted by no node.
    Failed,
}

/// A finished probe.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProbeRecord {
    pub(super) sent: Instant,
    pub(super) finished: Instant,
    pub(super) outcome: ProbeOutcome,
}

/// The finished probes of one partition.
#[derive(Debug, Default)]
pub(super) struct ProbeSeries {
    pub(super) probes: Vec<ProbeRecord>,
}

/// The running probes of all partitions.
#[derive(Debug)]
pub(super) struct LivenessProbes {
    /// The probed site of each group.
    pub(super) sites: BTreeMap<u64, String>,
    series: Arc<Mutex<BTreeMap<u64, ProbeSeries>>>,
    stop: watch::Sender<bool>,
    tasks: JoinSet<anyhow::Result<()>>,
}

/// A summary of the probes of all partitions over a time span.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ProbeSummary {
    /// The longest interval without a quorum acknowledgement from one of the partitions.
    pub(super) gap: Duration,
    pub(super) spooled: u64,
    pub(super) failed: u64,
    pub(super) probes: u64,
}

impl LivenessProbes {
    /// Starts a probe for each site.
    pub(super) fn start(
        sites: BTreeMap<u64, String>,
        token: &str,
        endpoints: &watch::Receiver<Vec<NodeEndpoint>>,
    ) -> anyhow::Result<Self> {
        let client = reqwest::Client::builder()
            .timeout(RESPONSE_TIMEOUT)
            .no_proxy()
            .build()?;
        let (stop, stopped) = watch::channel(false);
        let series = Arc::new(Mutex::new(BTreeMap::new()));
        let mut tasks = JoinSet::new();
        for (group, domain) in &sites {
            let prober = Prober {
                client: client.clone(),
                group: *group,
                domain: domain.clone(),
                token: token.to_owned(),
                endpoints: endpoints.clone(),
                series: series.clone(),
            };
            tasks.spawn(prober.run(stopped.clone()));
        }
        Ok(Self {
            sites,
            series,
            stop,
            tasks,
        })
    }

    /// Returns whether every partition has acknowledged by quorum a probe that was sent after `moment`.
    pub(super) fn all_acknowledged_since(&self, moment: Instant) -> bool {
        let series = self.series.lock();
        self.sites.keys().all(|group| {
            let probes = series.get(group).map(|series| &series.probes);
            probes.is_some_and(|probes| {
                let mut late = probes.iter().rev();
                late.any(|probe| probe.outcome == ProbeOutcome::Quorum && probe.sent >= moment)
            })
        })
    }

    /// Summarizes the probes between two instants.
    pub(super) fn summary(&self, from: Instant, to: Instant) -> ProbeSummary {
        let mut summary = ProbeSummary::default();
        for series in self.series.lock().values() {
            summary.gap = summary.gap.max(series.gap(from, to));
            for probe in &series.probes {
                if probe.finished >= from && probe.sent <= to {
                    summary.probes += 1;
                    summary.spooled += u64::from(probe.outcome == ProbeOutcome::Spooled);
                    summary.failed += u64::from(probe.outcome == ProbeOutcome::Failed);
                }
            }
        }
        summary
    }

    /// Stops probing and returns the numbers of acknowledged and failed probes of each site.
    pub(super) async fn finish(mut self) -> anyhow::Result<BTreeMap<String, (u64, u64)>> {
        self.stop.send_replace(true);
        while let Some(ended) = self.tasks.join_next().await {
            ended??;
        }
        let series = self.series.lock();
        let counts = self.sites.iter().map(|(group, domain)| {
            let probes = series.get(group).map(|series| &series.probes);
            let probes = probes.into_iter().flatten();
            let (failed, accepted): (Vec<&ProbeRecord>, Vec<&ProbeRecord>) =
                probes.partition(|probe| probe.outcome == ProbeOutcome::Failed);
            (domain.clone(), (accepted.len() as u64, failed.len() as u64))
        });
        Ok(counts.collect())
    }
}

impl ProbeSeries {
    /// Returns the longest interval between two quorum acknowledgements that overlaps the span.
    fn gap(&self, from: Instant, to: Instant) -> Duration {
        let quorum = self.probes.iter();
        let quorum = quorum.filter(|probe| probe.outcome == ProbeOutcome::Quorum);
        ringtail_probe::longest_gap(quorum.map(|probe| probe.finished).collect(), from, to)
    }
}

struct Prober {
    client: reqwest::Client,
    group: u64,
    domain: String,
    token: String,
    endpoints: watch::Receiver<Vec<NodeEndpoint>>,
    series: Arc<Mutex<BTreeMap<u64, ProbeSeries>>>,
}

impl Prober {
    async fn run(self, mut stopped: watch::Receiver<bool>) -> anyhow::Result<()> {
        let prober = Arc::new(self);
        let mut ticks = interval(PROBE_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut in_flight = JoinSet::new();
        let mut sequence = 0;
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                _ = stopped.wait_for(|stop| *stop) => break,
            }
            while let Some(ended) = in_flight.try_join_next() {
                ended?;
            }
            if in_flight.len() < IN_FLIGHT_MAX {
                let prober = prober.clone();
                sequence += 1;
                in_flight.spawn(async move { prober.probe(sequence).await });
            }
        }
        while let Some(ended) = in_flight.join_next().await {
            ended?;
        }
        Ok(())
    }

    /// Sends one event, trying the nodes in turn with the same id until one accepts it.
    async fn probe(&self, sequence: usize) {
        let sent = Instant::now();
        let id = Uuid::new_v4();
        let mut nodes = self.endpoints.borrow().clone();
        if !nodes.is_empty() {
            let first = sequence % nodes.len();
            nodes.rotate_left(first);
        }
        let mut outcome = ProbeOutcome::Failed;
        for node in nodes {
            if let Ok(accepted) = self.try_send(&node.http, id, sequence).await {
                outcome = accepted;
                break;
            }
        }
        let probe = ProbeRecord {
            sent,
            finished: Instant::now(),
            outcome,
        };
        let mut series = self.series.lock();
        series.entry(self.group).or_default().probes.push(probe);
    }

    async fn try_send(
        &self,
        http: &str,
        id: Uuid,
        sequence: usize,
    ) -> anyhow::Result<ProbeOutcome> {
        let body = json!({
            "site": self.domain,
            "events": [{
                "id": id.to_string(),
                "name": "pageview",
                "url": format!("https://{}/probe", self.domain),
                "visitor": format!("visitor-{}", sequence % 7),
                "user_agent": USER_AGENT,
            }],
        });
        let request = self.client.post(format!("http://{http}/api/v1/events"));
        let response = request.bearer_auth(&self.token).json(&body).send().await?;
        match response.status() {
            StatusCode::OK => Ok(ProbeOutcome::Quorum),
            StatusCode::ACCEPTED => Ok(ProbeOutcome::Spooled),
            status => Err(anyhow::anyhow!("{status}")).context(response.text().await?),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gap_is_the_longest_time_without_a_quorum_that_overlaps_the_span() {
        let begin = Instant::now();
        let at = |milliseconds: u64| begin + Duration::from_millis(milliseconds);
        let probe = |sent, finished, outcome| ProbeRecord {
            sent: at(sent),
            finished: at(finished),
            outcome,
        };
        let series = ProbeSeries {
            probes: vec![
                probe(0, 10, ProbeOutcome::Quorum),
                probe(500, 510, ProbeOutcome::Quorum),
                probe(600, 2100, ProbeOutcome::Spooled),
                probe(700, 1310, ProbeOutcome::Quorum),
                probe(1400, 1410, ProbeOutcome::Quorum),
            ],
        };
        let gap = |from, to| series.gap(at(from), at(to)).as_millis();
        assert_eq!(gap(550, 1500), 800);
        assert_eq!(gap(0, 400), 500);
        assert_eq!(gap(1350, 1500), 100);
    }
}
