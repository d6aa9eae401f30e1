//! A tenant that tries to exhaust the resources that a node shares between sites.

use std::time::Duration;

use anyhow::{Context, ensure};
use async_trait::async_trait;
use reqwest::{Client, Method, RequestBuilder, Response};
use serde_json::{Value, json};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};
use uuid::Uuid;

use super::{RingFault, TestRing, pick};
use ringtail_harness::client::USER_AGENT;

/// More subscriptions than a node serves in total.
const SUBSCRIPTIONS: usize = 40;
/// Each key may hold eight subscriptions.
const KEYS: usize = 5;
const REALTIME_STREAMS: usize = 200;
const BATCH_EVENTS: usize = 100;
/// The tenant's quota. The default rate is more than a development build can count.
const EVENTS_PER_SECOND: usize = 200;
/// The number of concurrent requests of each kind, and the pause after each request.
const SENDERS: usize = 4;
const PAUSE: Duration = Duration::from_millis(50);
/// The time limit for a response's head, and for each further part of its body.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// A site and one of its admin keys on one node.
#[derive(Clone)]
struct Tenant {
    client: Client,
    address: String,
    domain: String,
    key: String,
}

impl Tenant {
    /// Adds a site with a new domain.
    async fn add(ring: &TestRing, slot: u8) -> anyhow::Result<Self> {
        let (node, domain) = (ring.node(slot)?, format!("{}.example", Uuid::new_v4()));
        let site = json!({"domain": domain});
        ring.admin_request_to(node, Method::POST, "/api/v1/sites", site)
            .await?;
        let operator = Self {
            client: Client::builder()
                .no_proxy()
                .read_timeout(RESPONSE_TIMEOUT)
                .build()?,
            address: node.http.clone(),
            domain,
            key: ring.token().to_owned(),
        };
        operator.with_new_key().await
    }

    async fn with_new_key(&self) -> anyhow::Result<Self> {
        let request = self.request(Method::POST, "keys");
        let request = request.json(&json!({"site": self.domain, "scope": "admin"}));
        let created: Value = request.send().await?.error_for_status()?.json().await?;
        let key = created.get("secret").and_then(Value::as_str);
        Ok(Self {
            key: key.context("the key has no secret")?.to_owned(),
            ..self.clone()
        })
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let url = format!("http://{}/api/v1/{path}", self.address);
        self.client.request(method, url).bearer_auth(&self.key)
    }

    fn subscribe(&self) -> RequestBuilder {
        self.request(Method::GET, &format!("subscribe?site={}", self.domain))
    }

    fn realtime(&self) -> RequestBuilder {
        self.request(Method::GET, &format!("realtime?site={}", self.domain))
    }

    fn export(&self) -> RequestBuilder {
        self.request(
            Method::GET,
            &format!("sites/{}/events?range=day", self.domain),
        )
    }

    fn change(&self) -> RequestBuilder {
        let request = self.request(Method::PATCH, &format!("sites/{}", self.domain));
        request.json(&json!({"paused": false}))
    }

    fn send_events(&self) -> RequestBuilder {
        let url = format!("https://{}/", self.domain);
        let event =
            json!({"name": "pageview", "url": url, "visitor": "a", "user_agent": USER_AGENT});
        let batch = json!({"site": self.domain, "events": vec![event; BATCH_EVENTS]});
        self.request(Method::POST, "events").json(&batch)
    }
}

/// Holds streams open without reading them, and repeats exports, changes and batches of events. Meanwhile a neighbour
/// must succeed with each of these requests on the same node.
pub(super) struct GreedyTenant {
    number: u8,
    neighbour: Option<Tenant>,
    streams: Vec<Response>,
    senders: JoinSet<()>,
}

impl GreedyTenant {
    pub(super) fn new(number: u8) -> Self {
        Self {
            number,
            neighbour: None,
            streams: Vec::new(),
            senders: JoinSet::new(),
        }
    }
}

#[async_trait]
impl RingFault for GreedyTenant {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let slot = pick(&ring.slots(), self.number)?;
        self.neighbour = Some(Tenant::add(ring, slot).await?);
        let greedy = Tenant::add(ring, slot).await?;
        let path = format!("/api/v1/sites/{}/quota", greedy.domain);
        let quota = json!({"events_per_second": EVENTS_PER_SECOND});
        ring.admin(Method::PATCH, &path, quota).await?;
        for _ in 0..KEYS {
            let tenant = greedy.with_new_key().await?;
            for _ in 0..SUBSCRIPTIONS / KEYS {
                self.streams.push(tenant.subscribe().send().await?);
            }
        }
        let served = self
            .streams
            .iter()
            .filter(|stream| stream.status().is_success());
        let served = served.count();
        ensure!(
            (1..SUBSCRIPTIONS).contains(&served),
            "{served} of {SUBSCRIPTIONS} subscriptions were served"
        );
        for _ in 0..REALTIME_STREAMS {
            self.streams
                .push(greedy.realtime().send().await?.error_for_status()?);
        }
        for request in [Tenant::export, Tenant::change, Tenant::send_events].repeat(SENDERS) {
            let greedy = greedy.clone();
            self.senders.spawn(async move {
                loop {
                    // Rejections are expected.
                    drop(request(&greedy).send().await);
                    sleep(PAUSE).await;
                }
            });
        }
        Ok(())
    }

    async fn hold(&mut self, _ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        let neighbour = self
            .neighbour
            .as_ref()
            .context("the fault is not injected")?;
        let started = Instant::now();
        while started.elapsed() < duration {
            sleep(duration / 4).await;
            for request in [
                Tenant::send_events,
                Tenant::change,
                Tenant::export,
                Tenant::subscribe,
                Tenant::realtime,
            ] {
                let response = request(neighbour).send().await?;
                let (status, path) = (response.status(), response.url().path().to_owned());
                ensure!(
                    status.is_success(),
                    "the neighbour's request for {path} failed with {status}: {}",
                    response.text().await?
                );
            }
        }
        Ok(())
    }

    async fn heal(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        self.senders.shutdown().await;
        self.streams.clear();
        Ok(())
    }
}
