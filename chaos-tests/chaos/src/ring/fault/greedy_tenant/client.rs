//! An account with its sites, and a request for each resource that tenants share.

use std::time::Duration;

use anyhow::{Context, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use reqwest::{
    Client, Method, RequestBuilder, Response,
    header::{COOKIE, SET_COOKIE},
};
use ringtail_harness::client::USER_AGENT;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use tokio_postgres::{Config, NoTls};
use uuid::Uuid;

use crate::ring::TestRing;

const PASSWORD: &str = "plum orbit lantern";
const SITES_PER_TEAM: usize = 250;
const BATCH_EVENTS: usize = 20;
const FILL_BATCH_EVENTS: usize = 1_000;
/// The pause after each of these batches. Without it, a fast machine exceeds the site's rate limit.
const FILL_PAUSE: Duration = Duration::from_millis(100);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The time limit for a response's head, and for each further part of its body.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// A site and one of its admin keys on one node.
#[derive(Clone)]
pub(super) struct SiteClient {
    client: Client,
    url: String,
    postgres: String,
    domain: String,
    key: String,
}

/// A kind of request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Demand {
    Events,
    Report,
    Analysis,
    Forecast,
    Export,
    Subscription,
    Realtime,
    Sql,
    Import,
    SignInLink,
    Segment,
    Alert,
    LinkPassword,
    Erasure,
}

impl Demand {
    pub(super) const ALL: [Self; 14] = [
        Self::Events,
        Self::Report,
        Self::Analysis,
        Self::Forecast,
        Self::Export,
        Self::Subscription,
        Self::Realtime,
        Self::Sql,
        Self::Import,
        Self::SignInLink,
        Self::Segment,
        Self::Alert,
        Self::LinkPassword,
        Self::Erasure,
    ];
}

/// Creates an account, which then adds its own teams, sites and keys.
pub(super) async fn add_account(
    ring: &TestRing,
    slot: u8,
    sites: usize,
) -> anyhow::Result<Vec<SiteClient>> {
    let (node, name) = (ring.node(slot)?, format!("{}.example", Uuid::new_v4()));
    let account = json!({"email": format!("owner@{name}"), "password": PASSWORD});
    ring.admin_request_to(node, Method::POST, "/api/v1/users", account.clone())
        .await?;
    let client = Client::builder()
        .no_proxy()
        .read_timeout(RESPONSE_TIMEOUT)
        .build()?;
    let url = format!("http://{}/api", node.http);
    let signed_in = checked(client.post(format!("{url}/v1/sign-in")).json(&account)).await?;
    let cookie = signed_in
        .headers()
        .get(SET_COOKIE)
        .context("the response has no cookie")?;
    let (client, url, name) = (&client, &url, &name);
    let create = |path: &str, body: Value, field: &'static str| {
        let request = client
            .post(format!("{url}/v1/{path}"))
            .header(COOKIE, cookie)
            .json(&body);
        async move {
            checked(request)
                .await?
                .json::<Value>()
                .await?
                .get(field)
                .cloned()
                .context(field)
        }
    };
    let (mut teams, create) = (Vec::new(), &create);
    for _ in 0..sites.div_ceil(SITES_PER_TEAM) {
        teams.push(create("teams", json!({"name": name}), "id").await?);
    }
    let teams = &teams;
    let added = stream::iter(0..sites).map(|number| async move {
        let (domain, team) = (format!("s{number}.{name}"), teams.get(number % teams.len()));
        create("sites", json!({"domain": domain, "team": team}), "id").await?;
        let key = create("keys", json!({"site": domain, "scope": "admin"}), "secret").await?;
        anyhow::Ok(SiteClient {
            client: client.clone(),
            url: url.clone(),
            postgres: node.postgres.clone().context("the node serves no SQL")?,
            domain,
            key: serde_json::from_value(key)?,
        })
    });
    added.buffered(8).try_collect().await
}

async fn checked(request: RequestBuilder) -> anyhow::Result<Response> {
    let response = request.send().await?;
    let (status, path) = (response.status(), response.url().path().to_owned());
    ensure!(
        status.is_success(),
        "{path} failed with {status}: {}",
        response.text().await?
    );
    Ok(response)
}

impl SiteClient {
    /// Spreads page views over the last 23 hours, in visits of four pages.
    pub(super) async fn fill_day(&self, events: usize) -> anyhow::Result<()> {
        const SECONDS: usize = 23 * 3_600;
        let (site, start) = (
            &self.domain,
            jiff::Timestamp::now().as_second() - SECONDS as i64,
        );
        let view = |number: usize| {
            let visitor = number / 4;
            json!({"name": "pageview", "url": format!("https://{site}/{}", number % 499), "visitor": visitor.to_string(),
                "referrer": format!("https://source{}.example/", visitor % 41), "user_agent": USER_AGENT,
                "time": start + (number * SECONDS / events) as i64})
        };
        for first in (0..events).step_by(FILL_BATCH_EVENTS) {
            let batch = Vec::from_iter((first..events).take(FILL_BATCH_EVENTS).map(view));
            let request = self
                .client
                .post(format!("{}/v1/events", self.url))
                .bearer_auth(&self.key);
            checked(request.json(&json!({"site": site, "events": batch}))).await?;
            sleep(FILL_PAUSE).await;
        }
        // Most of the events are late, and reports include them only after a checkpoint.
        let query = json!({"site_id": site, "date_range": "all", "metrics": ["events"]});
        let started = Instant::now();
        loop {
            let request = self
                .client
                .post(format!("{}/v2/query", self.url))
                .bearer_auth(&self.key);
            let report = checked(request.json(&query)).await?.json::<Value>().await?;
            let counted = report
                .pointer("/results/0/metrics/0")
                .and_then(Value::as_u64);
            if counted >= Some(events as u64) {
                return Ok(());
            }
            ensure!(
                started.elapsed() < RESPONSE_TIMEOUT,
                "{site} counts {counted:?} of {events} events"
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until one of the site's erasures is in one of these states.
    pub(super) async fn wait_for_erasure(&self, expected: &[&str]) -> anyhow::Result<()> {
        loop {
            let request = self
                .client
                .get(format!("{}/v1/erasures", self.url))
                .bearer_auth(&self.key);
            let list = checked(request).await?.json::<Value>().await?;
            let erasures = list.get("erasures").and_then(Value::as_array);
            let mut states = erasures
                .into_iter()
                .flatten()
                .filter_map(|it| it.get("state")?.as_str());
            if states.any(|state| expected.contains(&state)) {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Makes one request. A stream or connection stays open until the result is dropped.
    pub(super) async fn send(&self, demand: Demand) -> anyhow::Result<Box<dyn Send + Sync>> {
        let (site, name) = (&self.domain, Uuid::new_v4().to_string());
        let get = |path: String| self.client.get(format!("{}/v1/{path}", self.url));
        let post =
            |path: &str, body: Value| self.client.post(format!("{}/{path}", self.url)).json(&body);
        let add = |kind: &str, body| post(&format!("v1/sites/{site}/{kind}"), body);
        let event = json!({"name": "pageview", "url": format!("https://{site}/"), "visitor": name, "user_agent": USER_AGENT,
            "time": jiff::Timestamp::now().as_second()});
        // The new value keeps the result out of the cache.
        let filters = json!([["is_not", "event:page", [name]]]);
        let request = match demand {
            Demand::Events => post(
                "v1/events",
                json!({"site": site, "events": vec![event; BATCH_EVENTS]}),
            ),
            Demand::Report => post(
                "v2/query",
                json!({"site_id": site, "date_range": "24h", "metrics": ["visitors"], "dimensions": ["visit:source"], "filters": filters}),
            ),
            Demand::Analysis => post(
                "v2/journeys",
                json!({"site_id": site, "date_range": "24h", "filters": filters}),
            ),
            Demand::Forecast => post(
                "v1/forecast",
                json!({"site_id": site, "date_range": "7d", "metric": "visitors"}),
            ),
            Demand::Export => get(format!("sites/{site}/events?range=day")),
            Demand::Subscription => get(format!("subscribe?site={site}")),
            Demand::Realtime => get(format!("realtime?site={site}")),
            Demand::Sql => {
                let connection = self.connect().await?;
                connection
                    .simple_query("SELECT count(*) FROM visits")
                    .await?;
                return Ok(Box::new(connection));
            }
            Demand::Import => post(
                &format!("v1/imports/events?site={site}&last=true&name=events.jsonl"),
                event,
            ),
            Demand::SignInLink => post("v1/sign-in-links", json!({})),
            Demand::Segment => add("segments", json!({"name": name, "filters": filters})),
            Demand::Alert => {
                // A test notification counts towards the deliveries that webhooks and emails share.
                let alert = add(
                    "alerts",
                    json!({"name": name, "on": "silence", "webhook": self.url}),
                );
                let alert = checked(alert.bearer_auth(&self.key))
                    .await?
                    .json::<Value>()
                    .await?;
                let id = alert.get("id").context("the alert has no id")?;
                add(&format!("alerts/{id}/test"), json!({}))
            }
            Demand::LinkPassword => add("links", json!({"name": name, "password": PASSWORD})),
            Demand::Erasure => add("erasures", json!({"user": name})),
        };
        let response = checked(request.bearer_auth(&self.key)).await?;
        Ok(match demand {
            Demand::Subscription | Demand::Realtime => Box::new(response),
            _ => Box::new(response.bytes().await?),
        })
    }

    pub(super) async fn connect(&self) -> anyhow::Result<tokio_postgres::Client> {
        let mut config: Config =
            format!("postgresql://chaos@{}/ringtail", self.postgres).parse()?;
        let (client, connection) = config.password(&self.key).connect(NoTls).await?;
        tokio::spawn(connection);
        Ok(client)
    }
}
