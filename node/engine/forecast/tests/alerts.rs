//! Runs alerts and forecasts over months of simulated time against generated reports.

#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::sync::Arc;

use async_trait::async_trait;
use jiff::{
    SignedDuration, Timestamp,
    civil::{DateTime, date},
    tz::Offset,
};
use ringtail_api_model::{
    AnalysisRequest, ChangesResult, DateRangeSpec, Metric, StatsDimension, StatsMetadata,
    StatsQueryEcho, StatsRequest, StatsResponse,
};
use ringtail_forecast::{
    ForecastError, Forecaster, NextCheck, Notification as _, ReportProvider, ReportSource,
};
use ringtail_metadata::{Alert, Notice, Outbox, Site, SiteOptions};
use ringtail_proto::{Tenant, UnixMillis};
use serde_json::{Value, json};

const START: DateTime = date(2025, 1, 6).at(0, 0, 0, 0);

/// A site with about 100 visitors a day, none of them at night.
struct Traffic {
    now: Timestamp,
    /// The factor on the visitors of each hour since `START`.
    factor: fn(i64) -> f64,
    /// The number of late events that reports do not include yet.
    pending_late: u64,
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
    fn tenant(&self, site: &Site) -> Tenant {
        Tenant::Site(site.id)
    }

    async fn changes(&self, _: &Site, _: AnalysisRequest) -> Result<ChangesResult, ForecastError> {
        Err(ForecastError::new(
            ringtail_proto::ErrorKind::InvalidRequest,
            "this traffic has only totals".to_owned(),
        ))
    }

    async fn report(&self, _: &Site, query: StatsRequest) -> Result<StatsResponse, ForecastError> {
        let dimension = query
            .dimensions
            .first()
            .and_then(|name| StatsDimension::from_name(name));
        let (width, format, days) = match (dimension, &query.date_range) {
            (Some(StatsDimension::Hour), DateRangeSpec::Between(days)) => (1, "%F %T", days),
            (Some(StatsDimension::Day), DateRangeSpec::Between(days)) => (24, "%F", days),
            _ => return Ok(self.response(&[])),
        };
        let [first, last] = days.each_ref().map(|day| {
            day.parse::<DateTime>()
                .unwrap()
                .duration_since(START)
                .as_hours()
        });
        let rows = (first.max(0)..last + 24).step_by(width).map(|hour| {
            let visitors: f64 = (hour..).take(width).map(|hour| self.visitors(hour)).sum();
            let label = (START + SignedDuration::from_hours(hour)).strftime(format);
            let metrics = query
                .metrics
                .iter()
                .map(|name| match name.parse().unwrap() {
                    Metric::Events => json!(visitors as u64),
                    Metric::TotalRevenue => json!([
                        {"value": 2.0 * visitors, "currency": "EUR", "short": "", "long": ""},
                        {"value": visitors, "currency": "USD", "short": "", "long": ""},
                    ]),
                    metric => json!(value(metric, visitors)),
                });
            json!({"dimensions": [label.to_string()], "metrics": Vec::from_iter(metrics)})
        });
        // Like a real report, this one has no rows for empty buckets.
        let rows = rows.filter(|row| row["metrics"][0] != 0.0);
        Ok(self.response(&rows.collect::<Vec<_>>()))
    }

    fn now(&self) -> UnixMillis {
        UnixMillis(self.now.as_millisecond())
    }
}

impl Traffic {
    /// Returns a response whose date range is the last week.
    fn response(&self, rows: &[Value]) -> StatsResponse {
        let week = [self.now - SignedDuration::from_hours(7 * 24), self.now];
        StatsResponse {
            results: serde_json::from_value(json!(rows)).unwrap(),
            meta: StatsMetadata {
                is_fresh: true,
                pending_late: self.pending_late,
                date_range: week.map(|end| end.to_string()),
                ..StatsMetadata::default()
            },
            query: StatsQueryEcho::default(),
        }
    }
}

/// Returns the value of a metric in a bucket. Pages load slowly and shift under heavy traffic.
fn value(metric: Metric, visitors: f64) -> f64 {
    let is_busy = visitors > 200.0;
    match metric {
        Metric::Lcp if is_busy => 4_800.0,
        Metric::Lcp => 1_900.0 + visitors,
        Metric::Cls if is_busy => 0.4,
        Metric::Cls => visitors / 2_000.0,
        Metric::TotalVisitDuration => 60.0 * visitors,
        _ => visitors,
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
        let reports: Arc<dyn ReportProvider> = Arc::new(Traffic {
            now,
            factor,
            pending_late: 0,
        });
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

/// Returns the anomalies of a metric in the week before day 60.
async fn anomalies(metric: Metric, factor: fn(i64) -> f64) -> Vec<Value> {
    let now = Offset::UTC
        .to_timestamp(START + SignedDuration::from_hours(60 * 24))
        .unwrap();
    let reports: Arc<dyn ReportProvider> = Arc::new(Traffic {
        now,
        factor,
        pending_late: 0,
    });
    let source = ReportSource::new(&reports, site()).unwrap();
    let request = json!({"site_id": "tea.example", "metric": metric.name(), "date_range": "7d"});
    let forecast = Forecaster::default()
        .forecast(&source, serde_json::from_value(request).unwrap())
        .await;
    json!(forecast.unwrap())["odd"].as_array().unwrap().clone()
}

#[tokio::test]
async fn web_vitals_are_described_in_their_own_units() {
    for (metric, value, expected) in [
        (Metric::Lcp, "4,800 ms", " ms to 2,0"),
        (Metric::Cls, "0.40", "0.05"),
    ] {
        let found = anomalies(metric, |hour| if hour / 24 == 59 { 3.0 } else { 1.0 }).await;
        let reason = found.last().unwrap()["reason"].as_str().unwrap();
        let (observed, band) = reason.split_once(" (").unwrap();
        assert!(
            observed.ends_with(value) && band.contains(expected),
            "{reason}"
        );
    }
}

#[tokio::test]
async fn days_without_visitors_are_a_drop_of_the_total_visit_duration() {
    let found = anomalies(Metric::TotalVisitDuration, |hour| f64::from(hour / 24 < 58)).await;
    let found = found
        .iter()
        .map(|day| json!([day["time"], day["direction"], day["value"]]));
    assert_eq!(
        Vec::from_iter(found),
        [
            json!(["2025-03-05", "drop", 0.0]),
            json!(["2025-03-06", "drop", 0.0])
        ]
    );
}

#[tokio::test]
async fn silence_alert_fires_as_soon_as_late_events_appear() {
    let alert = json!({"name": "Quiet", "on": "silence", "silence_minutes": 30});
    let alert: Alert = serde_json::from_value(alert).unwrap();
    let now = START + SignedDuration::from_hours(48);
    let now = Offset::UTC.to_timestamp(now).unwrap();
    // Without late events, an empty lookback is repeated only in the next hour.
    for (late_events, is_firing) in [(60, true), (0, false)] {
        let mut outbox = Outbox::default();
        for traffic in [
            Traffic {
                now,
                factor: |_| 0.0,
                pending_late: late_events,
            },
            Traffic {
                now,
                factor: |hour| f64::from(hour < 24),
                pending_late: 0,
            },
        ] {
            let reports: Arc<dyn ReportProvider> = Arc::new(traffic);
            let source = ReportSource::new(&reports, site()).unwrap();
            alert
                .evaluate(&source, &Forecaster::default(), &mut outbox)
                .await
                .unwrap();
        }
        assert_eq!(outbox.is_firing, is_firing, "{late_events} late events");
    }
}

#[tokio::test]
async fn revenue_alert_names_the_currencies_that_it_leaves_out() {
    let now = START + SignedDuration::from_hours(60 * 24 + 1);
    let reports: Arc<dyn ReportProvider> = Arc::new(Traffic {
        now: Offset::UTC.to_timestamp(now).unwrap(),
        factor: |hour| f64::from(hour / 24 < 59),
        pending_late: 0,
    });
    let source = ReportSource::new(&reports, site()).unwrap();
    for (currency, expected) in [
        (None, Some("amounts in USD are left out")),
        (Some("EUR"), None),
    ] {
        let alert =
            json!({"name": "Sales", "on": "drop", "metric": "total_revenue", "currency": currency});
        let alert: Alert = serde_json::from_value(alert).unwrap();
        let mut outbox = Outbox::default();
        let finding = alert
            .evaluate(&source, &Forecaster::default(), &mut outbox)
            .await;
        let (reason, _) = finding.unwrap().unwrap();
        assert!(reason.ends_with("Amounts in USD are left out."), "{reason}");
        let problem = outbox.problem.as_deref();
        assert_eq!(problem.and_then(|it| it.split(';').next()), expected);
    }
}

#[tokio::test]
async fn an_alert_is_due_exactly_when_its_next_bucket_can_be_evaluated() {
    // Berlin's clocks go forward on 30 March and back on 26 October.
    let site = Arc::new(Site {
        timezone: "Europe/Berlin".into(),
        ..Site::clone(&site())
    });
    let source_at = |now| {
        let reports: Arc<dyn ReportProvider> = Arc::new(Traffic {
            now,
            factor: |_| 1.0,
            pending_late: 0,
        });
        ReportSource::new(&reports, Arc::clone(&site)).unwrap()
    };
    for (interval, start) in [
        ("hour", "03-29T22"),
        ("hour", "10-25T22"),
        ("day", "03-28T12"),
        ("day", "10-24T12"),
    ] {
        let alert: Alert =
            serde_json::from_value(json!({"name": "Fewer", "on": "drop", "interval": interval}))
                .unwrap();
        let covered_at = |now| {
            let mut outbox = Outbox::default();
            alert.skip(&source_at(now), &mut outbox).unwrap();
            outbox
        };
        let mut now: Timestamp = format!("2025-{start}:40:00Z").parse().unwrap();
        for _ in 0..6 {
            let outbox = covered_at(now);
            let NextCheck::At(due) = alert.next_check(&source_at(now), &outbox).await.unwrap()
            else {
                panic!("the alert waits for an event");
            };
            assert_eq!(
                covered_at(due - SignedDuration::from_secs(1)),
                outbox,
                "{now}"
            );
            assert!(
                covered_at(due).covered_until > outbox.covered_until,
                "{now}"
            );
            now = due;
        }
    }
}
