//! A client of the public HTTP API that sends batches and runs queries.

use std::time::Duration;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::workload::{PlannedEventName, WorkloadBatch};

/// A browser user agent that no rule classifies as a bot.
pub const USER_AGENT: &str =
    "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

/// After this time the client gives up and the batch's outcome is unknown. An unoptimized node on a busy machine needs
/// a third of it for its first response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// An HTTP client for nodes. It is cheap to clone and reuses its connections.
#[derive(Clone, Debug)]
pub struct TestClient {
    http: reqwest::Client,
}

/// A node's response to a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchResponse {
    /// The number of newly accepted events, including late ones that wait to be merged.
    pub accepted: u64,
    /// The number of events that were already counted.
    pub duplicate: u64,
    /// The position and drop reason of each event that was not counted.
    pub dropped: Vec<(usize, String)>,
}

impl TestClient {
    /// Creates a client with a request timeout.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be initialized.
    pub fn new() -> anyhow::Result<Self> {
        let http = reqwest::Client::builder()
            .timeout(RESPONSE_TIMEOUT)
            .build()?;
        Ok(Self { http })
    }

    /// Sends a batch and waits until it is applied.
    ///
    /// # Errors
    /// After any error the batch's outcome is unknown.
    pub async fn send(
        &self,
        http: &str,
        key: &str,
        batch: &WorkloadBatch,
    ) -> anyhow::Result<BatchResponse> {
        let response = self
            .http
            .post(format!("http://{http}/api/v1/events"))
            .bearer_auth(key)
            .json(&body(batch))
            .send()
            .await?;
        let status = response.status();
        let text = response.text().await?;
        ensure!(status.is_success(), "{status}: {text}");
        let parsed =
            parse_batch_response(&serde_json::from_str(&text)?).with_context(|| text.clone())?;
        let reported = parsed.accepted + parsed.duplicate + parsed.dropped.len() as u64;
        ensure!(
            reported == batch.events.len() as u64,
            "the response covers {reported} events: {text}"
        );
        Ok(parsed)
    }

    /// Sends `POST /api/v2/query`.
    ///
    /// # Errors
    /// Fails unless the node responds with 200.
    pub async fn query(&self, http: &str, token: &str, query: &Value) -> anyhow::Result<Value> {
        let response = self
            .http
            .post(format!("http://{http}/api/v2/query"))
            .bearer_auth(token)
            .json(query)
            .send()
            .await?;
        let status = response.status();
        let text = response.text().await?;
        ensure!(status.is_success(), "{query} failed with {status}: {text}");
        serde_json::from_str(&text).with_context(|| text.clone())
    }

    /// Sends a GET request and returns the status and the body.
    ///
    /// # Errors
    /// Fails if the node does not respond.
    pub async fn get(&self, http: &str, path: &str) -> anyhow::Result<(u16, String)> {
        let response = self.http.get(format!("http://{http}{path}")).send().await?;
        Ok((response.status().as_u16(), response.text().await?))
    }
}

fn body(batch: &WorkloadBatch) -> Value {
    let events = batch.events.iter().map(|event| {
        let order = event.order();
        json!({
            "order_id": order.as_ref().map(|order| &order.id),
            "user_id": order.as_ref().map(|order| &order.user),
            "revenue": order.as_ref().map(|order| json!({"amount": order.amount, "currency": "USD"})),
            "id": event.id.to_string(),
            "name": match event.name {
                PlannedEventName::Pageview => "pageview",
                PlannedEventName::Custom => "purchase",
            },
            "url": batch.url(),
            "time": event.time.to_string(),
            "visitor": event.visitor_name(),
            "user_agent": USER_AGENT,
        })
    });
    json!({ "site": batch.domain, "events": events.collect::<Vec<_>>() })
}

fn parse_batch_response(document: &Value) -> Option<BatchResponse> {
    let dropped = match document.get("dropped") {
        Some(Value::Array(items)) => items
            .iter()
            .map(|item| {
                let position = item.get("position")?.as_u64()?;
                let reason = item.get("reason")?.as_str()?.to_owned();
                Some((usize::try_from(position).ok()?, reason))
            })
            .collect::<Option<Vec<_>>>()?,
        _ => Vec::new(),
    };
    Some(BatchResponse {
        accepted: document.get("accepted")?.as_u64()? + document.get("pending")?.as_u64()?,
        duplicate: document.get("duplicate")?.as_u64()?,
        dropped,
    })
}
