//! A load generator that writes requests directly to its sockets, so that it leaves most of the CPU to the server.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use hdrhistogram::Histogram;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{Instant, sleep_until},
};

use super::traffic::Traffic;
use crate::probe;

/// The number of connections, over all nodes.
pub(super) const CONNECTIONS: u32 = 256;

/// When requests are sent.
#[derive(Clone, Copy)]
pub(super) enum LoadMode {
    /// Each connection sends its next request when the previous one is answered.
    Closed,
    /// Requests are due at this rate per second. A latency counts from the due time, so it includes stalls.
    Open(f64),
    /// One connection sends one request after another.
    Single,
}

/// The outcome of a load.
pub(super) struct BeaconLoad {
    pub(super) latency: Histogram<u64>,
    pub(super) took: Duration,
}

impl BeaconLoad {
    pub(super) fn per_second(&self) -> f64 {
        self.latency.len() as f64 / self.took.as_secs_f64()
    }
}

/// Sends beacons to the nodes, and remembers how many of them the first site must count.
#[derive(Clone)]
pub(super) struct BeaconGenerator {
    nodes: Arc<[String]>,
    state: Arc<Mutex<GeneratorState>>,
}

struct GeneratorState {
    traffic: Traffic,
    first_site_events: u64,
    latency: Histogram<u64>,
}

impl BeaconGenerator {
    pub(super) fn new(nodes: &[String], sites: usize) -> Self {
        Self {
            nodes: nodes.into(),
            state: Arc::new(Mutex::new(GeneratorState {
                traffic: Traffic::new(sites),
                first_site_events: 0,
                latency: probe::microseconds(),
            })),
        }
    }

    /// Returns the number of acknowledged events of the first site.
    pub(super) fn first_site_events(&self) -> u64 {
        self.state.lock().first_site_events
    }

    /// Sends beacons for `duration`, from a single thread. Fails if one is not accepted.
    pub(super) async fn run(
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
        let count = if matches!(mode, LoadMode::Single) {
            1
        } else {
            CONNECTIONS
        };
        let nodes = self.nodes.iter().cycle().take(count as usize);
        let streams = try_join_all(nodes.map(TcpStream::connect)).await?;
        let start = Instant::now();
        let connections = (0..).zip(streams).map(|(number, stream)| {
            let due_times =
                (number..)
                    .step_by(count as usize)
                    .map(move |request: u64| match mode {
                        LoadMode::Open(rate) => {
                            Some(start + Duration::from_secs_f64(request as f64 / rate))
                        }
                        LoadMode::Closed | LoadMode::Single => None,
                    });
            tokio::spawn(self.clone().send(stream, due_times, start + duration))
        });
        for sent in try_join_all(connections).await? {
            sent?;
        }
        Ok(BeaconLoad {
            latency: std::mem::replace(&mut self.state.lock().latency, probe::microseconds()),
            took: start.elapsed(),
        })
    }

    async fn send(
        self,
        mut stream: TcpStream,
        due_times: impl Iterator<Item = Option<Instant>>,
        end: Instant,
    ) -> anyhow::Result<()> {
        stream.set_nodelay(true)?;
        let mut buffer = Vec::new();
        for due in due_times {
            let start = due.unwrap_or_else(Instant::now);
            if start >= end {
                break;
            }
            if let Some(due) = due {
                sleep_until(due).await;
            }
            let site = self.state.lock().traffic.next(&mut buffer)?;
            stream.write_all(&buffer).await?;
            buffer.clear();
            while !is_accepted(&buffer)? {
                ensure!(
                    stream.read_buf(&mut buffer).await? > 0,
                    "the server closed a connection"
                );
            }
            let mut state = self.state.lock();
            state.first_site_events += u64::from(site == 0);
            probe::record(&mut state.latency, start.elapsed());
        }
        Ok(())
    }
}

/// Returns true if `response` is complete. Fails unless it reports that the event was accepted and not dropped.
fn is_accepted(response: &[u8]) -> anyhow::Result<bool> {
    let response = str::from_utf8(response)?.to_ascii_lowercase();
    let Some((head, body)) = response.split_once("\r\n\r\n") else {
        return Ok(false);
    };
    ensure!(
        head.starts_with("http/1.1 202") && !head.contains("dropped"),
        "a beacon was not accepted: {response}"
    );
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    Ok(body.len() >= length.context("the response has no length")?.parse()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_202_without_drops_is_accepted() {
        for (response, expected) in [
            (
                "HTTP/1.1 202 Accepted\r\nContent-Length: 2\r\n\r\nok",
                Some(true),
            ),
            (
                "HTTP/1.1 202 Accepted\r\nContent-Length: 2\r\n\r\no",
                Some(false),
            ),
            ("HTTP/1.1 202 Accepted\r\n", Some(false)),
            (
                "HTTP/1.1 202 Accepted\r\nx-ringtail-dropped: bot\r\ncontent-length: 0\r\n\r\n",
                None,
            ),
            (
                "HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\n\r\n",
                None,
            ),
        ] {
            assert_eq!(
                is_accepted(response.as_bytes()).ok(),
                expected,
                "{response}"
            );
        }
    }
}
