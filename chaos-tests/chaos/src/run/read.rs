//! Reads a site's counts through the public query API.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use jiff::{SignedDuration, Timestamp, tz::TimeZone};
use serde_json::Value;
use tokio::time::sleep;

use ringtail_harness::{
    checkers::{PageCounts, SiteCounts},
    client::TestClient,
    report_queries,
    workload::WorkloadSite,
};

/// The interval between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Reads reports of all sites with one token.
#[derive(Clone, Debug)]
pub struct CountReader {
    client: TestClient,
    token: String,
}

impl CountReader {
    /// Creates a reader that uses the admin token.
    #[must_use]
    pub fn new(client: TestClient, token: String) -> Self {
        Self { client, token }
    }

    /// Returns a range of four local days, which covers the plan's last 48 hours in every time zone.
    fn days(site: &WorkloadSite) -> [String; 2] {
        let local = Timestamp::now() + SignedDuration::from_mins(site.offset_minutes);
        let day = |back: i64| {
            let time = local - SignedDuration::from_hours(24 * back);
            time.to_zoned(TimeZone::UTC)
                .strftime("%Y-%m-%d")
                .to_string()
        };
        [day(3), day(0)]
    }

    async fn query(
        &self,
        http: &str,
        site: &WorkloadSite,
        metrics: &[&str],
        dimensions: &[&str],
    ) -> anyhow::Result<Value> {
        let query = report_queries::report_query(site, &Self::days(site), metrics, dimensions);
        self.client.query(http, &self.token, &query).await
    }

    /// Returns a site's event count, at least as recent as the consistency token, and the token for the next query.
    ///
    /// # Errors
    /// Fails if the node does not respond or reports that it is behind.
    pub async fn events_since(
        &self,
        http: &str,
        site: &WorkloadSite,
        consistency_token: Option<&str>,
    ) -> anyhow::Result<(u64, String)> {
        let mut query = report_queries::report_query(site, &Self::days(site), &["events"], &[]);
        if let Some(fields) = query.as_object_mut() {
            fields.insert("session".to_owned(), consistency_token.into());
        }
        let response = self.client.query(http, &self.token, &query).await?;
        let count = report_queries::parse_total(&response)?;
        let consistency_token = response.pointer("/meta/session").and_then(Value::as_str);
        let consistency_token =
            consistency_token.with_context(|| format!("no consistency token in {response}"))?;
        Ok((count, consistency_token.to_owned()))
    }

    /// Returns a site's event count.
    ///
    /// # Errors
    /// Fails if the node does not respond.
    pub async fn events(&self, http: &str, site: &WorkloadSite) -> anyhow::Result<u64> {
        let response = self.query(http, site, &["events"], &[]).await?;
        report_queries::parse_total(&response)
    }

    /// Returns the counts of each page of a site.
    ///
    /// # Errors
    /// Fails if the node does not respond or does not return all pages.
    pub async fn pages(
        &self,
        http: &str,
        site: &WorkloadSite,
    ) -> anyhow::Result<BTreeMap<(String, String), PageCounts>> {
        let metrics = &report_queries::PAGE_METRICS;
        let mut query =
            report_queries::report_query(site, &Self::days(site), metrics, &["event:page"]);
        let mut response = self.client.query(http, &self.token, &query).await?;
        // Rollups keep only 1,000 pages per hour. A filter forces a scan of the visits, which keep 10,000.
        if response
            .pointer("/meta/remainder")
            .is_some_and(Value::is_object)
            && let Some(fields) = query.as_object_mut()
        {
            let all = serde_json::json!([["is_not", "event:page", ["/nowhere"]]]);
            fields.insert("filters".to_owned(), all);
            response = self.client.query(http, &self.token, &query).await?;
        }
        report_queries::parse_pages(site, &response)
    }

    /// Returns a site's counts in total and by hour.
    ///
    /// # Errors
    /// Fails if the node does not respond.
    pub async fn site_counts(&self, http: &str, site: &WorkloadSite) -> anyhow::Result<SiteCounts> {
        let metrics = &report_queries::SITE_METRICS;
        let total = self.query(http, site, metrics, &[]).await?;
        let hours = self.query(http, site, metrics, &["time:hour"]).await?;
        report_queries::parse_site_counts(&total, &hours)
    }

    /// Waits until no site has unmerged late events.
    ///
    /// # Errors
    /// Fails on timeout.
    pub async fn wait_until_merged(
        &self,
        http: &str,
        sites: &[WorkloadSite],
        time_max: Duration,
    ) -> anyhow::Result<()> {
        let started = Instant::now();
        for site in sites {
            loop {
                let response = self.query(http, site, &["events"], &[]).await?;
                let pending = response
                    .pointer("/meta/pending_late")
                    .and_then(Value::as_u64);
                match pending {
                    Some(0) => break,
                    pending => ensure!(
                        started.elapsed() < time_max,
                        "{} still has {pending:?} late events that are not merged",
                        site.domain
                    ),
                }
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }
}
