//! Compares the API's forecasts with the actual values and with the naive forecast (the value one season earlier).
//!
//! A range that ends in the past is forecast from its history alone. The results are listed in `ops/docs/accuracy.md`.

use std::collections::BTreeMap;

use jiff::{
    ToSpan as _,
    civil::{DateTime, date},
};
use reqwest::Method;
use serde_json::{Value, json};

use super::{
    cli, forecast,
    shop::{SITE, Shop},
};
use crate::support::{TestNode, ring::wait_for_latest_features};

/// A series of forecasts from `origins` starting points, each one `horizon` after the previous one.
struct Backtest {
    metric: &'static str,
    interval: &'static str,
    first_origin: DateTime,
    origins: i64,
    horizon: i64,
    /// The season length in buckets, used by the naive forecast.
    season: i64,
}

/// Absolute errors as a percentage of the values, and the percentage of buckets within the band.
#[derive(Debug)]
struct Score {
    error: f64,
    naive_error: f64,
    coverage: f64,
}

impl Backtest {
    async fn score(&self, node: &TestNode, data: &str) -> Score {
        let Self {
            metric,
            interval,
            horizon,
            ..
        } = *self;
        let hours = if interval == "day" { 24 } else { 1 };
        let days = [-7, 91].map(|days| self.first_origin.date() + days.days());
        let query = json!({"site_id": SITE, "metrics": [metric], "date_range": days, "dimensions": [format!("time:{interval}")]});
        let report = node.admin(Method::POST, "/api/v2/query", query).await;
        let time = |text: &Value| text.as_str().unwrap().parse::<DateTime>().unwrap();
        let rows = report["results"].as_array().unwrap().iter();
        let actual: BTreeMap<_, _> = rows
            .map(|row| {
                (
                    time(&row["dimensions"][0]),
                    row["metrics"][0].as_f64().unwrap(),
                )
            })
            .collect();
        let actual = |time: DateTime| actual.get(&time).copied().unwrap_or_default();
        let (mut model, mut naive, mut total, mut covered) = (0.0, 0.0, 0.0, 0.0);
        for origin in 0..self.origins {
            let origin = self.first_origin + (origin * horizon * hours).hours();
            let range = [origin - 24.hours(), origin].map(|time| format!("{time}Z"));
            let request = json!({"metric": metric, "interval": interval, "date_range": range, "horizon": horizon});
            let response = forecast(node, request).await;
            let buckets = response["forecast"].as_array().unwrap();
            assert_eq!(
                (buckets.len() as i64, time(&buckets[0]["time"])),
                (horizon, origin)
            );
            for bucket in buckets {
                let [expected, lower, upper] =
                    ["expected", "lower", "upper"].map(|name| bucket[name].as_f64().unwrap());
                let (time, value) = (time(&bucket["time"]), actual(time(&bucket["time"])));
                model += (value - expected).abs();
                naive += (value - actual(time - (self.season * hours).hours())).abs();
                total += value;
                covered += f64::from((lower..=upper).contains(&value));
            }
        }
        let buckets = self.origins * horizon;
        let [error, naive_error, coverage] =
            [model / total, naive / total, covered / buckets as f64].map(|share| share * 100.0);
        eprintln!(
            "| {data} | `{metric}` | {horizon} {interval}s | {buckets} | {error:.1}% | {naive_error:.1}% | {coverage:.0}% |"
        );
        Score {
            error,
            naive_error,
            coverage,
        }
    }
}

fn check(scores: &[Score]) {
    let is_good = |score: &Score| score.error < score.naive_error && score.coverage >= 85.0;
    assert!(scores.iter().all(is_good), "{scores:?}");
}

#[tokio::test]
async fn the_sample_log_is_forecast_better_than_naively() {
    let node = TestNode::in_process();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    wait_for_latest_features(&node).await;
    let log = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../ops/sample/access.log.gz"
    );
    cli(&node, &["import", "access-log", log]);
    let mut scores = Vec::new();
    for metric in ["visitors", "pageviews"] {
        // From the first hour that has two days of history to the last hour.
        let first_origin = date(2015, 5, 19).at(10, 0, 0, 0);
        let backtest = Backtest {
            metric,
            interval: "hour",
            first_origin,
            origins: 6,
            horizon: 6,
            season: 24,
        };
        scores.push(backtest.score(&node, "sample log").await);
    }
    check(&scores);
}

#[tokio::test]
#[ignore = "slow: imports and forecasts a generated shop"]
async fn a_generated_shop_is_forecast_better_than_naively() {
    let node = TestNode::in_process();
    let shop = Shop {
        zone: "UTC".to_owned(),
        end: date(2025, 6, 2),
        ..Shop::recent(112, 150.0)
    };
    shop.import_into(&node).await;
    let mut scores = Vec::new();
    for (metric, interval, days, horizon, season) in [
        ("visitors", "day", 84, 7, 7),
        ("pageviews", "day", 84, 7, 7),
        ("bounce_rate", "day", 84, 7, 7),
        ("visitors", "hour", 7, 24, 168),
    ] {
        let origins = i64::from(if interval == "day" { days / 7 } else { days });
        let backtest = Backtest {
            metric,
            interval,
            first_origin: shop.days_ago(days).into(),
            origins,
            horizon,
            season,
        };
        scores.push(backtest.score(&node, "generated shop").await);
    }
    check(&scores);
}

/// Evaluates each day from its history alone, as an alert does.
#[tokio::test]
async fn a_shift_in_the_generated_shop_is_detected_without_false_alarms() {
    const SHIFT_DAYS: i32 = 10;
    let node = TestNode::in_process();
    let mut shop = Shop {
        zone: "UTC".to_owned(),
        end: date(2025, 6, 2),
        ..Shop::recent(98, 80.0)
    };
    shop.reduced = Some((shop.days_ago(SHIFT_DAYS), 0.6));
    shop.import_into(&node).await;
    let mut is_anomaly = Vec::new();
    for days_ago in (1..=70).rev() {
        let day = shop.days_ago(days_ago);
        let response = forecast(&node, json!({"date_range": [day, day], "horizon": 0})).await;
        is_anomaly.push(response["odd"] != json!([]));
    }
    let (ordinary, shifted) = is_anomaly.split_at(is_anomaly.len() - SHIFT_DAYS as usize);
    let false_alarms = ordinary.iter().filter(|is_anomaly| **is_anomaly).count();
    let delay = shifted
        .iter()
        .position(|is_anomaly| *is_anomaly)
        .map(|day| day + 1);
    eprintln!(
        "{false_alarms} false alarms in {} days; a drop of 40% is detected on day {delay:?}",
        ordinary.len()
    );
    assert!(
        false_alarms == 0 && delay.is_some_and(|delay| delay <= 7),
        "{is_anomaly:?}"
    );
}
