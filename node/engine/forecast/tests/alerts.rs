//! Runs alerts over months of simulated time against generated reports.

#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::sync::Arc;

use async_trait::async_trait;
use jiff::{
    SignedDuration, Timestamp,
    civil::{DateTime, date},
    tz::Offset,
};
use ringtail_forecast::{
    ForecastError, Forecaster, Notification as _, ReportProvider, ReportSource,
};
use ringtail_metadata::{Alert, Notice, Outbox, Site, SiteOptions};
use ringtail_proto::UnixMillis;
use serde_json::{Value, json};

const START: DateTime = date(2025, 1, 6).at(0, 0, 0, 0);

/// A site with about 100 visitors a day, none of them at night.
struct Traffic {
    now: Timestamp,
    /// The factor on the visitors of each hour since `START`.
    factor: fn(i64) -> f64,
}

impl Traffic {
    fn visitors(&self, hour: i64) -> f64 {
        let usual = match hour % 24 {
            _ if hour < 0 => 0,
            ..6 => 0,
            _ => 4 + (hour * hour / 7 + hour / 24) % 4,
        };
        (usual as f64 * (self.factor)(hour)).round()
    }
}

#[async_trait]
impl ReportProvider for Traffic {
    async fn changes(&self, _: &Site, _: Vec<u8>) -> Result<Vec<u8>, ForecastError> {
        Err(ForecastError::new(
            ringtail_proto::ErrorKind::InvalidRequest,
            "this traffic has only totals".to_owned(),
        ))
    }

    async fn report(&self, _: &Site, query: Vec<u8>) -> Result<Vec<u8>, ForecastError> {
        let query: Value = serde_json::from_slice(&query).unwrap();
        let (width, format) = match query["dimensions"][0].as_str() {
            Some("time:hour") => (1, "%F %T"),
            Some("time:day") => (24, "%F"),
            _ => return Ok(self.response(&[])),
        };
        let [first, last] = [0, 1].map(|index| {
            let day: DateTime = query["date_range"][index]
                .as_str()
                .unwrap()
                .parse()
                .unwrap();
            day.duration_since(START).as_hours()
        });
        let rows = (first.max(0)..last + 24).step_by(width).map(|hour| {
            let visitors: f64 = (hour..).take(width).map(|hour| self.visitors(hour)).sum();
            let label = (START + SignedDuration::from_hours(hour)).strftime(format);
            json!({"dimensions": [label.to_string()], "metrics": [visitors]})
        });
        Ok(self.response(&rows.collect::<Vec<_>>()))
    }

    fn now(&self) -> UnixMillis {
        UnixMillis(self.now.as_millisecond())
    }
}

impl Traffic {
    fn response(&self, rows: &[Value]) -> Vec<u8> {
        let meta = json!({"is_fresh": true, "date_range": [self.now, self.now]});
        json!({"results": rows, "meta": meta})
            .to_string()
            .into_bytes()
    }
}

fn site() -> Arc<Site> {
    let site = json!({
        "id": 1, "domain": "tea.example", "aliases": [], "timezone": "UTC", "is_paused": false, "created": 0,
        "settings": SiteOptions::new(0), "delivered_revision": 1, "keeps_source": false, "goal_creators": {},
    });
    Arc::new(serde_json::from_value(site).unwrap())
}

/// Evaluates a drop alert at each of the given hours. Returns the hour at which the bucket of each notice began, and
/// whether the notice says that the alert is firing.
async fn notices(
    interval: &str,
    hours: impl Iterator<Item = i64>,
    factor: fn(i64) -> f64,
) -> Vec<(i64, bool)> {
    let alert = json!({"name": "Fewer", "on": "drop", "interval": interval});
    let alert: Alert = serde_json::from_value(alert).unwrap();
    let width = if interval == "day" { 24 } else { 1 };
    let (forecaster, mut outbox, mut found) =
        (Forecaster::default(), Outbox::default(), Vec::new());
    for hour in hours {
        let now = Offset::UTC
            .to_timestamp(START + SignedDuration::from_mins(60 * hour + 30))
            .unwrap();
        let reports: Arc<dyn ReportProvider> = Arc::new(Traffic { now, factor });
        let source = ReportSource::new(&reports, site()).unwrap();
        while let Some((reason, content)) = alert
            .evaluate(&source, &forecaster, &mut outbox)
            .await
            .unwrap()
        {
            let end = outbox
                .covered_until
                .unwrap()
                .duration_since(START)
                .as_hours();
            found.push((end - width, content["is_firing"] == true));
            let notice = Notice {
                id: String::new(),
                at: now,
                reason,
                content,
                deliveries: Vec::new(),
            };
            outbox.notices.insert(0, notice);
        }
    }
    found
}

#[tokio::test]
async fn daily_alert_outlasts_the_history_and_a_partial_recovery() {
    let factor = |hour| match hour / 24 {
        30..200 => 0.0,
        200..230 => 0.4,
        _ => 1.0,
    };
    let found = notices("day", (24 * 28..24 * 250).step_by(48), factor).await;
    assert_eq!(found, [(24 * 30, true), (24 * 230, false)]);
}

#[tokio::test]
async fn hourly_alert_ends_only_when_visitors_return() {
    const STOP: i64 = 24 * 16 + 9;
    const RESTART: i64 = 24 * 60 + 14;
    let factor = |hour| f64::from(!(STOP..RESTART).contains(&hour));
    let found = notices("hour", (STOP - 24..RESTART + 96).step_by(47), factor).await;
    let [(fired, true), (ended, false)] = found[..] else {
        panic!("{found:?}");
    };
    assert!(
        (STOP..STOP + 3).contains(&fired) && (RESTART..RESTART + 6).contains(&ended),
        "{found:?}"
    );
}

#[tokio::test]
async fn outage_after_a_permanent_drop_is_reported_and_the_first_baseline_is_kept() {
    let factor = |hour| match hour / 24 {
        70..74 => 0.0,
        30..100 => 0.5,
        _ => 1.0,
    };
    let found = notices("day", (24 * 28..24 * 120).step_by(48), factor).await;
    assert_eq!(found, [(24 * 30, true), (24 * 70, true), (24 * 100, false)]);
}
