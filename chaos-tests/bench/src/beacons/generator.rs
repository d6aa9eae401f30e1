//! A load generator that writes requests directly to its sockets, so that it leaves most of the CPU to the server.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use anyhow::ensure;
use futures::future::try_join_all;
use hdrhistogram::Histogram;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

use super::{
    connection::{BeaconConnection, BeaconOutcome},
    traffic::{self, Traffic},
};
use crate::probe;

/// The number of connections, over all nodes.
pub(crate) const CONNECTIONS: u32 = 256;
/// The number of connections at overload. It exceeds the pending request limit of a 1 GiB node.
const OVERLOAD_CONNECTIONS: u32 = 6_000;
/// The maximum number of sites whose counts are checked.
const CHECKED_SITES_MAX: usize = 1_000;
/// The time after the end of an overload within which refused beacons must be accepted.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);

/// When requests are sent.
#[derive(Clone, Copy)]
pub(crate) enum LoadMode {
    /// Each connection sends its next request when the previous one is answered.
    Closed,
    /// Like `Closed`, but over so many connections that the node refuses beacons. A refused beacon is sent again at once,
    /// so that the load does not drop and each event counts exactly once even if the refusal left its outcome unknown.
    Overload,
    /// Like `Closed`, but the sites do not exist, so the node must drop each beacon.
    UnknownSites,
    /// Requests are due at this rate per second. A latency counts from the due time, so it includes stalls.
    Open(f64),
    /// One connection sends one request after another.
    Single,
}

/// The outcome of a load.
pub(crate) struct BeaconLoad {
    pub(crate) latency: Histogram<u64>,
    pub(crate) took: Duration,
    /// The number of requests that the node refused.
    pub(crate) refused: u64,
}

impl BeaconLoad {
    pub(crate) fn per_second(&self) -> f64 {
        self.latency.len() as f64 / self.took.as_secs_f64()
    }
}

/// Sends beacons to the nodes, and remembers how many of them each site must count.
#[derive(Clone)]
pub(crate) struct BeaconGenerator {
    nodes: Arc<[String]>,
    /// If this is set, each connection uses TLS and carries only a few beacons.
    pub(super) tls: Option<tokio_rustls::TlsConnector>,
    state: Arc<Mutex<GeneratorState>>,
}

struct GeneratorState {
    traffic: Traffic,
    /// The number of acknowledged events, by the rank of the site.
    acknowledged: Vec<u64>,
    refused: u64,
    latency: Histogram<u64>,
}

impl BeaconGenerator {
    pub(crate) fn new(nodes: &[String], sites: usize) -> Self {
        Self::continuing(nodes, Traffic::new(sites), vec![0; sites])
    }

    /// Creates a generator for sites that already have the `acknowledged` numbers of events.
    pub(super) fn continuing(nodes: &[String], traffic: Traffic, acknowledged: Vec<u64>) -> Self {
        Self {
            nodes: nodes.into(),
            tls: None,
            state: Arc::new(Mutex::new(GeneratorState {
                traffic,
                acknowledged,
                refused: 0,
                latency: probe::microseconds(),
            })),
        }
    }

    /// Returns a source of the page views that this generator sends next.
    pub(crate) fn upcoming_traffic(&self) -> Traffic {
        self.state.lock().traffic.clone()
    }

    /// Returns the number of acknowledged events by domain. Of many sites, it returns an even sample with the busiest.
    pub(crate) fn expected_counts(&self) -> BTreeMap<String, u64> {
        let state = self.state.lock();
        let step = state.acknowledged.len().div_ceil(CHECKED_SITES_MAX);
        let sample = state.acknowledged.iter().enumerate().step_by(step);
        sample
            .map(|(site, events)| (traffic::domain(site), *events))
            .collect()
    }

    /// Sends beacons for `duration`, from a single thread. Fails if one is not accepted in the end.
    pub(crate) async fn run(
        &self,
        mode: LoadMode,
        duration: Duration,
    ) -> anyhow::Result<BeaconLoad> {
        let generator = self.clone();
        let run = move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?;
            runtime.block_on(generator.run_connections(mode, duration))
        };
        ringtail_runtime::spawn_blocking(run).await?
    }

    async fn run_connections(
        &self,
        mode: LoadMode,
        duration: Duration,
    ) -> anyhow::Result<BeaconLoad> {
        let count = match mode {
            LoadMode::Single => 1,
            LoadMode::Overload => {
                probe::raise_file_limit()?;
                OVERLOAD_CONNECTIONS
            }
            _ => CONNECTIONS,
        };
        let nodes = self.nodes.iter().cycle().take(count as usize);
        let connections =
            try_join_all(nodes.map(|node| BeaconConnection::open(node, self.tls.clone()))).await?;
        let start = Instant::now();
        let connections = (0..).zip(connections).map(|(number, connection)| {
            let due_times =
                (number..)
                    .step_by(count as usize)
                    .map(move |request: u64| match mode {
                        LoadMode::Open(rate) => {
                            Some(start + Duration::from_secs_f64(request as f64 / rate))
                        }
                        _ => None,
                    });
            tokio::spawn(
                self.clone()
                    .send(connection, mode, due_times, start + duration),
            )
        });
        for sent in try_join_all(connections).await? {
            sent?;
        }
        let mut state = self.state.lock();
        Ok(BeaconLoad {
            latency: std::mem::replace(&mut state.latency, probe::microseconds()),
            refused: std::mem::take(&mut state.refused),
            took: start.elapsed(),
        })
    }

    async fn send(
        self,
        mut connection: BeaconConnection,
        mode: LoadMode,
        due_times: impl Iterator<Item = Option<Instant>>,
        end: Instant,
    ) -> anyhow::Result<()> {
        let expected = match mode {
            LoadMode::UnknownSites => BeaconOutcome::UnknownSite,
            _ => BeaconOutcome::Accepted,
        };
        let mut request = Vec::new();
        for due in due_times {
            let start = due.unwrap_or_else(Instant::now);
            if start >= end {
                break;
            }
            if let Some(due) = due {
                sleep_until(due).await;
            }
            let view = self.state.lock().traffic.next_view();
            view.write_request(&mut request)?;
            loop {
                let outcome = connection.send(&request).await?;
                if outcome == expected {
                    break;
                }
                ensure!(
                    matches!(
                        (mode, outcome),
                        (LoadMode::Overload, BeaconOutcome::Refused)
                    ) && Instant::now() < end + RECOVERY_TIMEOUT,
                    "a beacon got an unexpected response: {}",
                    connection.last_response()
                );
                self.state.lock().refused += 1;
            }
            let mut state = self.state.lock();
            if let Some(events) = state.acknowledged.get_mut(view.site) {
                *events += 1;
            }
            probe::record(&mut state.latency, start.elapsed());
        }
        Ok(())
    }
}
