//! The requests of a probe.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    time::{Duration, Instant},
};

use futures::{StreamExt as _, future::join_all, stream};
use ringtail_api_model::{EventBatchReceipt, StatsResponse};
use serde_json::{Value, json};
use tokio::time::{sleep, sleep_until, timeout};

use super::record::{Outcome, Record};
use crate::{client::Client, exit::ExitError};

/// The interval between two batches is the resolution of the gaps.
const BATCHES_PER_SECOND: u32 = 10;
/// After this time, a batch is sent to the next node, as a proxy would do.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// The number of times that a batch is offered to each node.
const ROUNDS: usize = 2;
const RETRY_DELAY: Duration = Duration::from_millis(100);
const READING_INTERVAL: Duration = Duration::from_millis(250);
const USER_AGENT: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

/// The site and the nodes of a probe.
pub(super) struct Load {
    pub(super) site: String,
    pub(super) nodes: Vec<Client>,
}

impl Load {
    pub(super) const fn new(site: String, nodes: Vec<Client>) -> Self {
        Self { site, nodes }
    }

    pub(super) fn address(&self, node: usize) -> &str {
        self.nodes.get(node).map_or("", Client::address)
    }

    /// Sends the events, and reads the total of each node meanwhile. Each second's events have their own page.
    pub(super) async fn run(&self, seconds: u32, rate: u32) -> Record {
        let start = Instant::now();
        let record = RefCell::new(Record::new(start));
        let batches = stream::iter(0..seconds * BATCHES_PER_SECOND).then(async |number| {
            sleep_until((start + Duration::from_secs(1) * number / BATCHES_PER_SECOND).into())
                .await;
            number
        });
        // Each batch ends after a limited time, so the batches in flight need no limit of their own.
        let sending = batches.for_each_concurrent(None, async |number| {
            let first_event =
                |number: u32| u64::from(number) * u64::from(rate) / u64::from(BATCHES_PER_SECOND);
            let events = first_event(number)..first_event(number + 1);
            let (page, count) = (
                format!("/{}", number / BATCHES_PER_SECOND),
                events.end - events.start,
            );
            let events: Vec<Value> = events.map(|event| self.event(event, &page)).collect();
            let outcome = self
                .send(
                    number as usize,
                    &json!({"site": self.site, "events": events}),
                )
                .await;
            record
                .borrow_mut()
                .add_batch(page, count, outcome, Instant::now());
        });
        let reading = join_all((0..self.nodes.len()).map(|node| self.read_totals(node, &record)));
        tokio::select! {
            () = sending => {}
            _ = reading => {}
        }
        let mut record = record.into_inner();
        record.finish(Instant::now());
        record
    }

    /// The ids only have to be unique within the site, which is new.
    fn event(&self, number: u64, page: &str) -> Value {
        json!({
            "id": format!("00000000-0000-4000-8000-{number:012x}"),
            "name": "pageview",
            "url": format!("https://{}{page}", self.site),
            "visitor": format!("visitor {}", number / 5),
            "user_agent": USER_AGENT,
        })
    }

    /// Offers a batch to the nodes in turn. Every attempt has the same ids, so at most one may count.
    async fn send(&self, number: usize, batch: &Value) -> Outcome {
        let mut failure = String::new();
        let nodes = self.nodes.iter().cycle().skip(number % self.nodes.len());
        for node in nodes.take(ROUNDS * self.nodes.len()) {
            let reply = within_limit(node.post::<EventBatchReceipt>("/api/v1/events", batch)).await;
            failure = match reply.map(|reply| reply.body) {
                Ok(receipt) if !receipt.dropped.is_empty() => {
                    format!("dropped: {:?}", receipt.dropped_by_reason)
                }
                Ok(receipt) if receipt.pending > 0 => return Outcome::Spooled,
                Ok(_) => return Outcome::Committed,
                Err(error) => error,
            };
            sleep(RETRY_DELAY).await;
        }
        Outcome::Failed(failure)
    }

    /// Reads a node's total until it is dropped.
    async fn read_totals(&self, node: usize, record: &RefCell<Record>) {
        loop {
            let asked = Instant::now();
            if let Ok(response) = self.query(node, &[]).await {
                let counted = response.results.first().map_or(0, |row| row.count(0));
                record.borrow_mut().add_reading(node, counted, asked);
            }
            sleep(READING_INTERVAL).await;
        }
    }

    /// Returns a node's count of each page.
    pub(super) async fn counts(&self, node: usize) -> Result<BTreeMap<String, u64>, String> {
        let rows = self.query(node, &["event:page"]).await?.results;
        Ok(rows
            .iter()
            .map(|row| (row.dimensions.concat(), row.count(0)))
            .collect())
    }

    async fn query(&self, node: usize, dimensions: &[&str]) -> Result<StatsResponse, String> {
        let node = self.nodes.get(node).ok_or("there is no such node")?;
        let query = json!({
            "site_id": self.site,
            "metrics": ["pageviews"],
            "date_range": "all",
            "dimensions": dimensions,
            "pagination": {"limit": 10_000},
        });
        Ok(within_limit(node.post("/api/v2/query", &query)).await?.body)
    }
}

/// Limits the time of a request, because a node that is frozen or cut off never responds.
pub(super) async fn within_limit<T>(
    request: impl Future<Output = Result<T, ExitError>>,
) -> Result<T, String> {
    match timeout(RESPONSE_TIMEOUT, request).await {
        Ok(result) => result.map_err(|error| error.message),
        Err(_) => Err(format!("no response within {RESPONSE_TIMEOUT:?}")),
    }
}
