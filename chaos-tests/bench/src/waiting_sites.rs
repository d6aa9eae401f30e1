//! The CPU use of idle sites that each have an alert and a retention period.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use reqwest::Method;
use serde_json::json;
use tokio::time::sleep;

use super::{
    Figure, FigureGoal, beacons::traffic::domains, fixture::NodeFixture,
    many_sites::send_one_event_each, probe,
};

const SITES: usize = 100_000;
const CONCURRENT_REQUESTS: usize = 64;
/// It spans two rounds of the jobs that run once a minute.
const IDLE_TIME: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start_with(&[
        ("RINGTAIL_WEBHOOK_NETWORKS", "[127.0.0.1/32]"),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "5"),
        ("RINGTAIL_SITE_IDLE_SECONDS_MAX", "20"),
        ("RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX", "5"),
    ])
    .await?;
    let domains = domains(SITES);
    fixture.add_sites(&domains).await?;
    send_one_event_each(&fixture, &domains).await?;
    // The alert cannot fire for two days, so its webhook is never called.
    let alert = json!({"name": "Quiet", "on": "silence", "silence_minutes": 2_880, "webhook": format!("http://{}/", fixture.node.http)});
    let configure = async |domain: &String| {
        let site = format!("/api/v1/sites/{domain}");
        fixture
            .admin_request(Method::PATCH, &site, json!({"archive_days": 400}))
            .await?;
        fixture
            .admin_request(Method::POST, &format!("{site}/alerts"), alert.clone())
            .await
            .map(drop)
    };
    stream::iter(&domains)
        .map(configure)
        .buffer_unordered(CONCURRENT_REQUESTS)
        .try_collect::<()>()
        .await?;
    // Every alert is checked once, and its site stays in memory until it counts as idle.
    while fixture.metric("ringtail_notice_checks_total").await? < SITES as u64
        || fixture.metric("ringtail_aggregate_sites_active").await? > 0
    {
        sleep(POLL_INTERVAL).await;
    }
    let before = fixture.processor_time()?;
    sleep(IDLE_TIME).await;
    let percent = 100.0 * (fixture.processor_time()? - before).div_duration_f64(IDLE_TIME);
    let resident = probe::resident_bytes(fixture.pid()?)?;
    fixture.shut_down().await?;
    Ok(vec![
        Figure::new("waiting_sites", percent, "% of a core")
            .goal(FigureGoal::AtMost(3.0))
            .detail("sites", SITES)
            .detail("resident_mib", resident >> 20),
    ])
}
