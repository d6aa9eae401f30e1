//! The effect of password guessing on beacons, and the time of the overview for a user with many sites.

use std::{
    cell::Cell,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use hdrhistogram::Histogram;
use jiff::{SignedDuration, Timestamp};
use reqwest::{Client, Method, header::SET_COOKIE};
use ringtail_harness::client::USER_AGENT;
use serde_json::{Value, json};
use tokio::time::{MissedTickBehavior, interval};

use crate::{
    Figure, FigureGoal,
    fixture::{NodeFixture, TRUST_LOOPBACK},
    probe,
};

const SITES: usize = 200;
const EVENTS_PER_SITE: i64 = 1_000;
/// Rounds with and without guessing alternate, so that machine drift affects both equally.
const ROUNDS: u32 = 10;
const ATTEMPTS_PER_ROUND: u32 = 1_000;
/// More guesses than the node hashes at a time, and fewer than it queues.
const GUESSERS: u32 = 8;
const BEACON_INTERVAL: Duration = Duration::from_millis(4);
const QUIET_ROUND: Duration = Duration::from_secs(4);

pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let node = NodeFixture::start_with(&[
        TRUST_LOOPBACK,
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ])
    .await?;
    let client = Client::builder().no_proxy().build()?;
    let cookie = add_user_with_sites(&node, &client).await?;
    let node = node.restart_gracefully().await?;
    let overview = overview(&node, &client, &cookie).await?;
    let node = node.restart_with(&[TRUST_LOOPBACK]).await?;
    let flood = flood(&node, &client).await?;
    node.shut_down().await?;
    Ok(vec![overview, flood])
}

fn domain(site: usize) -> String {
    format!("shop-{site}.test")
}

/// Creates a user whose sites each have visits and sales of three days, and returns the cookie.
async fn add_user_with_sites(node: &NodeFixture, client: &Client) -> anyhow::Result<String> {
    let user = json!({"email": "agency@shop.test", "password": "plum orbit lantern"});
    node.admin_request(Method::POST, "/api/v1/users", user.clone())
        .await?;
    let url = |path| format!("http://{}/api/v1/{path}", node.node.http);
    let response = client
        .post(url("sign-in"))
        .json(&user)
        .send()
        .await?
        .error_for_status()?;
    let cookie = response
        .headers()
        .get(SET_COOKIE)
        .context("no cookie")?
        .to_str()?;
    let cookie = cookie.split(';').next().unwrap_or_default().to_owned();
    for domain in (0..SITES).map(domain) {
        let request = client
            .post(url("sites"))
            .header("cookie", &cookie)
            .json(&json!({"domain": domain}));
        request.send().await?.error_for_status()?;
        let events = (0..EVENTS_PER_SITE).map(|number| {
            let time = Timestamp::now() - SignedDuration::from_mins(4 * (EVENTS_PER_SITE - number));
            let revenue = (number % 50 == 0).then(|| json!({"amount": "19.90", "currency": "EUR"}));
            json!({"name": if revenue.is_some() { "Purchase" } else { "pageview" }, "revenue": revenue, "time": time,
                "url": format!("https://{domain}/{}", number % 20), "visitor": (number / 3).to_string(), "user_agent": USER_AGENT})
        });
        node.admin_request(
            Method::POST,
            "/api/v1/events",
            json!({"site": domain, "events": Vec::from_iter(events)}),
        )
        .await?;
    }
    for domain in (0..SITES).map(domain) {
        node.wait_for_events(&domain, EVENTS_PER_SITE as u64)
            .await?;
    }
    Ok(cookie)
}

/// Measures the first request after a restart, when no site is in memory, and a second one.
async fn overview(node: &NodeFixture, client: &Client, cookie: &str) -> anyhow::Result<Figure> {
    let load = async || {
        let started = Instant::now();
        let request = client
            .get(format!("http://{}/api/v1/overview", node.node.http))
            .header("cookie", cookie);
        let page: Value = request.send().await?.error_for_status()?.json().await?;
        let milliseconds = started.elapsed().as_secs_f64() * 1_000.0;
        let sites = page
            .get("sites")
            .and_then(Value::as_array)
            .into_iter()
            .flatten();
        let complete = sites
            .filter(|site| site.pointer("/current/sales/EUR").is_some())
            .count();
        ensure!(complete == SITES, "only {complete} sites have their sales");
        Ok(milliseconds)
    };
    let (cold, warm) = (load().await?, load().await?);
    Ok(Figure::new("overview_200_sites", cold, "ms")
        .goal(FigureGoal::AtMost(1_000.0))
        .detail("second_request_ms", warm.round()))
}

/// Compares the latency of beacons with and without guessing. Every guess has a new account and address, so that
/// almost none is throttled and the node hashes without a pause.
async fn flood(node: &NodeFixture, client: &Client) -> anyhow::Result<Figure> {
    let (mut alone, mut beside) = (probe::microseconds(), probe::microseconds());
    let (attempts, hashed) = (Cell::new(0), Cell::new(0_u32));
    for round in 1..=ROUNDS {
        let started = Instant::now();
        send_beacons(node, client, &mut alone, || {
            started.elapsed() >= QUIET_ROUND
        })
        .await?;
        let is_done = || attempts.get() >= round * ATTEMPTS_PER_ROUND;
        let guess = async |_| {
            while !is_done() {
                let number = attempts.replace(attempts.get() + 1);
                let request = client.post(format!("http://{}/api/v1/sign-in", node.node.http));
                let request = request.header("x-forwarded-for", format!("2001:db8:{number:x}::1"));
                let response = request
                    .json(&json!({"email": format!("{number}@shop.test"), "password": "guess"}))
                    .send()
                    .await?;
                hashed.set(hashed.get() + u32::from(response.status() == 401));
            }
            anyhow::Ok(())
        };
        tokio::try_join!(
            send_beacons(node, client, &mut beside, is_done),
            try_join_all((0..GUESSERS).map(guess))
        )?;
    }
    let both = |share| [&alone, &beside].map(|latency| probe::milliseconds(latency, share));
    let [quiet, flooded] = both(0.5);
    Ok(Figure::new(
        "password_flood",
        flooded / quiet,
        "times the median latency of a beacon",
    )
    .goal(FigureGoal::AtMost(1.2))
    .detail("p50_ms_alone_and_beside", both(0.5).to_vec())
    .detail("p99_ms_alone_and_beside", both(0.99).to_vec())
    .detail("attempts", attempts.get())
    .detail("hashed", hashed.get()))
}

async fn send_beacons(
    node: &NodeFixture,
    client: &Client,
    latency: &mut Histogram<u64>,
    is_done: impl Fn() -> bool,
) -> anyhow::Result<()> {
    let event =
        json!({"domain": domain(0), "name": "pageview", "url": format!("https://{}/", domain(0))});
    let mut ticks = interval(BEACON_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while !is_done() {
        ticks.tick().await;
        let started = Instant::now();
        let request = client
            .post(format!("http://{}/api/event", node.node.http))
            .header("user-agent", USER_AGENT);
        request
            .json(&event)
            .send()
            .await?
            .error_for_status()?
            .bytes()
            .await?;
        probe::record(latency, started.elapsed());
    }
    Ok(())
}
