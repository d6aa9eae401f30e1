//! The request types of a steady load: single browser beacons and server batches.

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use ringtail_proto::wire::v1::{CollectRequest, collector_client::CollectorClient};
use serde_json::{Value, json};
use tonic::{Request, transport::Channel};
use uuid::Uuid;

use super::fixed_rate::RequestSender;
use crate::load::BatchGenerator;
use ringtail_harness::client::USER_AGENT;

/// Far from the seeds of other loads, so that event ids do not collide.
const SEED: u64 = 1 << 32;

/// Sends single beacons with ids over HTTP, like the tracker.
#[derive(Clone)]
pub(super) struct HttpBeaconSender {
    pub(super) http: reqwest::Client,
    pub(super) nodes: Vec<String>,
    pub(super) domains: Vec<String>,
}

impl HttpBeaconSender {
    /// Returns the expected event count of each site once the first `requests` requests are accepted.
    pub(super) fn expected(&self, requests: u64) -> BTreeMap<String, u64> {
        expected_counts(&self.domains, requests, 1)
    }
}

impl RequestSender for HttpBeaconSender {
    type Request = Value;

    fn nodes(&self) -> usize {
        self.nodes.len()
    }

    fn make_request(&self, number: u64) -> Value {
        let domain = domain_of_request(&self.domains, number);
        let url = format!("https://{domain}/page/{}", number % 200);
        json!({ "n": "pageview", "u": url, "d": domain, "id": Uuid::new_v4().to_string() })
    }

    async fn try_send(&self, node: usize, beacon: &Value) -> anyhow::Result<()> {
        let http = self.nodes.get(node).context("no such node")?;
        let request = self.http.post(format!("http://{http}/api/event"));
        let request = request.header("user-agent", USER_AGENT).json(beacon);
        let status = request.send().await?.status();
        ensure!(status.as_u16() == 202, "{status}");
        Ok(())
    }
}

/// Sends batches over gRPC, one call each.
pub(super) struct GrpcBatchSender {
    nodes: Vec<CollectorClient<Channel>>,
    token: String,
    domains: Vec<String>,
    batch: usize,
}

impl GrpcBatchSender {
    pub(super) fn new(
        nodes: &[String],
        token: &str,
        domains: Vec<String>,
        batch: usize,
    ) -> anyhow::Result<Self> {
        let clients = nodes.iter().map(|grpc| {
            let endpoint = Channel::from_shared(format!("http://{grpc}"))?;
            anyhow::Ok(CollectorClient::new(endpoint.connect_lazy()))
        });
        Ok(Self {
            nodes: clients.collect::<anyhow::Result<_>>()?,
            token: token.to_owned(),
            domains,
            batch,
        })
    }

    /// Returns the expected event count of each site once the first `requests` requests are accepted.
    pub(super) fn expected(&self, requests: u64) -> BTreeMap<String, u64> {
        expected_counts(&self.domains, requests, self.batch as u64)
    }
}

impl RequestSender for GrpcBatchSender {
    type Request = CollectRequest;

    fn nodes(&self) -> usize {
        self.nodes.len()
    }

    fn make_request(&self, number: u64) -> CollectRequest {
        BatchGenerator::new(SEED + number)
            .next(domain_of_request(&self.domains, number), self.batch)
    }

    async fn try_send(&self, node: usize, batch: &CollectRequest) -> anyhow::Result<()> {
        let mut client = self.nodes.get(node).context("no such node")?.clone();
        let mut request = Request::new(batch.clone());
        let bearer = format!("Bearer {}", self.token).parse()?;
        request.metadata_mut().insert("authorization", bearer);
        let response = client.collect(request).await?.into_inner();
        ensure!(
            response.dropped.is_empty(),
            "dropped: {:?}",
            response.dropped.first()
        );
        Ok(())
    }
}

fn domain_of_request(domains: &[String], number: u64) -> &str {
    let site = number as usize % domains.len();
    domains.get(site).map_or("", String::as_str)
}

fn expected_counts(domains: &[String], requests: u64, events_each: u64) -> BTreeMap<String, u64> {
    let mut expected = BTreeMap::new();
    for number in 0..requests {
        let domain = domain_of_request(domains, number);
        *expected.entry(domain.to_owned()).or_default() += events_each;
    }
    expected
}
