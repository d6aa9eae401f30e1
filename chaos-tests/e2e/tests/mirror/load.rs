//! Generates sites and events, and compares their state on the nodes and in the mirror.

use std::{collections::BTreeMap, time::SystemTime};

use anyhow::ensure;
use futures::TryStreamExt as _;
use reqwest::{Method, StatusCode};
use ringtail_aggregator::Aggregator;
use ringtail_cassandra::{Mirror, MirrorError, MirroredRow};
use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, GroupKey, MemoryStore, SiteReader};
use ringtail_e2e::block_for;
use ringtail_partition::SiteMachine as _;
use ringtail_proto::{GroupId, SiteGeneration, SiteId};
use serde_json::{Value, json};

use crate::{
    fixture::MirrorFixture,
    support::{TestNode, ring::BROWSER},
};

/// The number of events per request.
const REQUEST_EVENTS: u64 = 50;

/// State hashes, keyed by the site generation's name as nodes report it.
pub(crate) type Hashes = BTreeMap<String, String>;

/// A set of sites and the number of events sent to them.
pub(crate) struct Load {
    pub(crate) sites: u64,
    pub(crate) token: String,
    pub(crate) sent: u64,
    /// The number of requests that had to be retried.
    pub(crate) retries: u64,
    first_ms: i64,
}

impl Load {
    /// Adds `sites` sites to the node's ring.
    pub(crate) fn new(fixture: &MirrorFixture, node: &TestNode, sites: u64) -> Self {
        for site in 0..sites {
            let site = json!({"domain": domain(site)});
            let added = node.admin(Method::POST, "/api/v1/sites", site);
            fixture.runtime.block_on(added);
        }
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap();
        Self {
            sites,
            token: node.token(),
            sent: 0,
            retries: 0,
            first_ms: now.as_millis() as i64 - 40 * 3_600_000,
        }
    }

    /// Sends events spread over the last 40 hours, retrying each request until it is accepted.
    pub(crate) fn send(&mut self, fixture: &MirrorFixture, node: &TestNode, events: u64) {
        let end = self.sent + events;
        while self.sent < end {
            let numbers = self.sent..end.min(self.sent + REQUEST_EVENTS);
            let body = self.request(numbers.clone());
            block_for(|| {
                let sent = node.send(
                    Method::POST,
                    "/api/v1/events",
                    Some(&self.token),
                    body.clone(),
                );
                let (status, response) = fixture.runtime.block_on(sent);
                let is_accepted = status == StatusCode::OK || status == StatusCode::ACCEPTED;
                if !is_accepted {
                    self.retries += 1;
                }
                ensure!(is_accepted, "{status} {response}");
                Ok(())
            });
            self.sent = numbers.end;
        }
    }

    /// Builds the body of one request for one site.
    fn request(&self, numbers: std::ops::Range<u64>) -> String {
        let site = domain(numbers.start / REQUEST_EVENTS % self.sites);
        let events = numbers.map(|number| {
            // Most events are recent; some are late.
            let offset_ms = match number % 4 {
                0 => (number * 7_919_000 % (39 * 3_600_000)) as i64,
                _ => 39 * 3_600_000 + 1_800_000,
            };
            let time = jiff::Timestamp::from_millisecond(self.first_ms + offset_ms).unwrap();
            json!({
                "id": uuid::Uuid::from_u128(u128::from(number) + (1 << 90)),
                "name": "pageview",
                "time": time.to_string(),
                "url": format!("https://{site}/page/{}", number % 17),
                "user_agent": BROWSER,
                "visitor": format!("visitor {}", number % 2_003),
                "user_id": number.is_multiple_of(50).then(|| format!("user {}", number % 7)),
                "order_id": number.is_multiple_of(50).then_some(number % 3_000),
                "revenue": number.is_multiple_of(50).then(|| json!({"amount": 24, "currency": "USD"})),
            })
        });
        json!({"site": site, "events": events.collect::<Vec<_>>()}).to_string()
    }

    /// Waits until the nodes and the mirror hold the same state for all sites.
    pub(crate) fn wait_until_mirrored(
        &self,
        fixture: &MirrorFixture,
        nodes: &[TestNode],
        keyspace: &str,
    ) {
        let mirror = fixture.mirror(&nodes[0], keyspace);
        block_for(|| {
            let node_hashes: Vec<Hashes> = nodes
                .iter()
                .map(|node| self.node_hashes(fixture, node))
                .collect();
            let mirrored = fixture
                .runtime
                .block_on(mirrored_hashes(&mirror, self.sites));
            let mirrored = mirrored.unwrap();
            let is_equal = node_hashes.iter().all(|hashes| *hashes == mirrored);
            ensure!(
                is_equal && mirrored.len() as u64 == self.sites,
                "{node_hashes:#?}\n{mirrored:#?}\n{:#}",
                fixture.status(&nodes[0])["mirror"]
            );
            Ok(())
        });
    }

    /// Returns the state hashes of a node's sites.
    pub(crate) fn node_hashes(&self, fixture: &MirrorFixture, node: &TestNode) -> Hashes {
        let path = "/api/v1/ring/hashes";
        let request = node.send(Method::GET, path, Some(&self.token), "");
        let (status, response) = fixture.runtime.block_on(request);
        if !status.is_success() {
            return Hashes::new();
        }
        let groups = response["groups"].as_array().unwrap().iter();
        let sites = groups.flat_map(|group| group["sites"].as_object().unwrap());
        let text = |hash: &Value| hash.as_str().unwrap().to_owned();
        sites
            .map(|(site, hash)| (site.clone(), text(hash)))
            .collect()
    }
}

fn domain(site: u64) -> String {
    format!("site{site}.test")
}

/// Returns the state hashes of the sites, loaded from the mirror as a node would load them.
async fn mirrored_hashes(mirror: &Mirror, sites: u64) -> Result<Hashes, MirrorError> {
    let mut hashes = Hashes::new();
    for site in (1..=sites).map(SiteId) {
        for generation in mirror.reader().generations(site).await? {
            let site = SiteGeneration { site, generation };
            if let Some(hash) = hash_of(mirror, site).await? {
                hashes.insert(site.to_string(), hash);
            }
        }
    }
    Ok(hashes)
}

/// Returns a site's state hash, or `None` while the site is being written.
async fn hash_of(mirror: &Mirror, site: SiteGeneration) -> Result<Option<String>, MirrorError> {
    let rows: Vec<MirroredRow> = mirror.reader().site(site).try_collect().await?;
    let store = MemoryStore::default().group(GroupId(1)).unwrap();
    let mut batch = GroupBatch::new();
    for row in rows {
        if let Some(value) = row.value {
            batch.put(&GroupKey::Site(site, row.row), value);
        }
    }
    store.commit(batch).unwrap();
    let rows = SiteReader::new(store.snapshot(), site);
    let state = Aggregator::default().load(site, b"", &rows);
    let hash = state.and_then(|state| state.state_hash(&rows));
    Ok(hash.ok().map(hex::encode))
}
