//! Tests of `POST /api/v1/forecast`.

use anyhow::ensure;
use jiff::{Timestamp, ToSpan as _, civil::date};
use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use super::{
    ALERTS, cli, forecast,
    shop::{SITE, Shop},
    with_fields,
};
use crate::support::{TestNode, ring::BROWSER, wait_for};

fn times(buckets: &Value) -> Vec<&str> {
    let buckets = buckets.as_array().unwrap().iter();
    buckets
        .map(|bucket| bucket["time"].as_str().unwrap())
        .collect()
}

#[tokio::test]
async fn anomalies_are_found_and_explained_for_any_metric_and_segment() {
    let node = TestNode::start();
    let shop = Shop {
        zone: "Europe/Berlin".to_owned(),
        end: date(2025, 11, 3),
        without_google: Some(date(2025, 10, 28)),
        forum_spike: Some(date(2025, 10, 31)),
        ..Shop::recent(35, 120.0)
    };
    shop.import_into(&node).await;
    let range = json!({"date_range": ["2025-10-20", "2025-11-02"]});
    let forecast_with = |fields| forecast(&node, with_fields(range.clone(), fields));
    let response = forecast_with(json!({"explain": true})).await;
    assert_eq!(
        times(&response["odd"]),
        ["2025-10-28", "2025-10-31"],
        "{response:#}"
    );
    for (anomaly, direction, source) in [(0, "drop", "Google"), (1, "spike", "forum.example")] {
        let (anomaly, rows) = (
            &response["odd"][anomaly],
            response["odd"][anomaly]["rows"].as_array().unwrap(),
        );
        assert_eq!(
            (&anomaly["direction"], rows.len()),
            (&json!(direction), 1),
            "{anomaly:#}"
        );
        assert_eq!(
            (&rows[0]["dimension"], &rows[0]["name"]),
            (&json!("visit:source"), &json!(source))
        );
        assert!(rows[0]["share"].as_f64().unwrap() > 0.8, "{anomaly:#}");
    }
    let ahead = times(&response["forecast"]);
    assert_eq!((ahead.len(), ahead[0]), (7, "2025-11-03"));

    // The past values match those of reports.
    let query = json!({"site_id": SITE, "metrics": ["visitors"], "dimensions": ["time:day"]});
    let report = node
        .admin(
            Method::POST,
            "/api/v2/query",
            with_fields(range.clone(), query),
        )
        .await;
    let values = |rows: &Value, pointer| -> Vec<f64> {
        let rows = rows.as_array().unwrap().iter();
        rows.map(|row| row.pointer(pointer).unwrap().as_f64().unwrap())
            .collect()
    };
    assert_eq!(
        values(&response["past"], "/value"),
        values(&report["results"], "/metrics/0")
    );

    let segment = cli(
        &node,
        &[
            "segment",
            "add",
            "--json",
            "Ducks",
            "--filter",
            "visit:source is DuckDuckGo",
        ],
    );
    let segment: Value = serde_json::from_str(&segment).unwrap();
    let ducks = forecast_with(json!({"filters": [["is", "segment", [segment["id"]]]]})).await;
    assert_eq!(
        (times(&ducks["past"]).len(), times(&ducks["odd"]).len()),
        (14, 0),
        "{ducks:#}"
    );
    cli(&node, &["goal", "add", "Shoes", "--page", "/shoes"]);
    let goal = json!([["is", "event:goal", ["Shoes"]]]);
    for (metric, filters, usual) in [
        ("pageviews", json!([]), 150.0..330.0),
        ("bounce_rate", json!([]), 40.0..60.0),
        ("views_per_visit", json!([]), 1.5..2.0),
        ("visit_duration", json!([]), 8.0..15.0),
        ("conversion_rate", goal, 28.0..48.0),
    ] {
        let response =
            forecast_with(json!({"metric": metric, "filters": filters, "explain": true})).await;
        assert!(
            usual.contains(&values(&response["forecast"], "/expected")[0]),
            "{response:#}"
        );
    }

    // On this day 02:00 occurs twice. That hour is not evaluated, and the other hours keep their positions.
    let hours =
        forecast_with(json!({"date_range": ["2025-10-26", "2025-10-26"], "interval": "hour"}))
            .await;
    assert_eq!(
        (times(&hours["past"]).len(), times(&hours["forecast"])[0]),
        (24, "2025-10-27 00:00:00")
    );
    assert!(hours["past"][2]["value"].is_null() && hours["past"][3]["value"].is_number());

    let short_history = forecast_with(json!({"date_range": ["2025-09-29", "2025-10-03"]})).await;
    assert_eq!(short_history["forecast"], json!([]));
    assert_wording(
        "forecast_with_short_history",
        short_history["unavailable"]["message"].as_str().unwrap(),
    );
    let printed = cli(
        &node,
        &[
            "forecast",
            "--range",
            "2025-10-27,2025-10-29",
            "--horizon",
            "1",
        ],
    );
    eprintln!("{printed}");
    assert!(printed.contains("\n2025-10-30  - ") && printed.contains("“Google”"));
}

#[tokio::test]
async fn revenue_is_forecast_per_currency_and_averages_are_explained() {
    let node = TestNode::in_process_with(&[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")]);
    Shop::recent(1, 1.0).import_into(&node).await;
    let (now, mut events) = (Timestamp::now().as_second() / 3_600 * 3_600, Vec::new());
    let hour = |ago: i64| Timestamp::from_second(now).unwrap() - ago.hours();
    for ago in 1..=60 {
        for buyer in 0..12 {
            let is_anomaly = ago == 2 && buyer % 2 == 0;
            let amount = if is_anomaly {
                200
            } else {
                20 + (ago + buyer) % 5
            };
            events.push(json!({
                "name": "Purchase",
                "url": format!("https://{SITE}/thanks"),
                "referrer": if buyer % 2 == 0 { "https://www.google.com/" } else { "" },
                "time": hour(ago) + buyer.minutes(),
                "visitor": format!("{ago} {buyer}"),
                "user_agent": BROWSER,
                "revenue": {"amount": amount, "currency": if buyer == 11 { "USD" } else { "EUR" }},
            }));
        }
    }
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": events}),
    )
    .await;
    cli(&node, &["goal", "add", "Purchase", "--event", "Purchase"]);
    let filters = json!([["is", "event:goal", ["Purchase"]]]);
    let count =
        json!({"site_id": SITE, "metrics": ["events"], "date_range": "all", "filters": filters});
    wait_for(async || {
        ensure!(
            node.metrics(count.clone()).await[0] == events.len(),
            "late events are not merged"
        );
        Ok(())
    })
    .await;
    let request = json!({"date_range": [hour(24), hour(0)], "interval": "hour", "filters": filters, "explain": true});
    for metric in ["total_revenue", "average_revenue"] {
        let euros = forecast(
            &node,
            with_fields(request.clone(), json!({"metric": metric})),
        )
        .await;
        assert_eq!(
            (&euros["currency"], times(&euros["odd"]).len()),
            (&json!("EUR"), 1),
            "{euros:#}"
        );
        assert_eq!(
            euros["odd"][0]["rows"][0]["name"], "Google",
            "{:#}",
            euros["odd"]
        );
    }
    let dollars = forecast(
        &node,
        with_fields(
            request,
            json!({"metric": "total_revenue", "currency": "usd"}),
        ),
    )
    .await;
    assert_eq!(
        (&dollars["currency"], &dollars["odd"]),
        (&json!("USD"), &json!([]))
    );
}

#[tokio::test]
async fn forecasts_use_report_permissions_and_reject_invalid_queries() {
    let node = TestNode::in_process();
    Shop::recent(1, 5.0).import_into(&node).await;
    node.admin(
        Method::POST,
        "/api/v1/sites",
        json!({"domain": "other.test"}),
    )
    .await;
    let key = async |site: &str, scope: &str| {
        let key = node
            .admin(
                Method::POST,
                "/api/v1/keys",
                json!({"site": site, "scope": scope}),
            )
            .await;
        key["secret"].as_str().unwrap().to_owned()
    };
    let link = cli(&node, &["link", "add", "Friends"]);
    let request = json!({"site_id": SITE, "metric": "visitors", "date_range": "7d"});
    for (secret, of_forecast, of_alerts) in [
        (key(SITE, "admin").await, 200, 200),
        (key(SITE, "read").await, 200, 403),
        (link.trim().rsplit('=').next().unwrap().to_owned(), 200, 403),
        (key(SITE, "write").await, 403, 403),
        (key("other.test", "admin").await, 404, 404),
        ("nothing".to_owned(), 401, 401),
    ] {
        let (forecast, _) = node
            .send(
                Method::POST,
                "/api/v1/forecast",
                Some(&secret),
                request.to_string(),
            )
            .await;
        let (alerts, _) = node.send(Method::GET, ALERTS, Some(&secret), "").await;
        assert_eq!(
            [forecast.as_u16(), alerts.as_u16()],
            [of_forecast, of_alerts],
            "{secret}"
        );
    }
    let mut errors = Vec::new();
    for fields in [
        json!({"metric": "luck"}),
        json!({"metric": "*"}),
        json!({"interval": "week"}),
        json!({"horizon": 36}),
        json!({"date_range": "751d"}),
        json!({"date_range": "32d", "interval": "hour"}),
        json!({"filters": [["is", "segment", [9]]]}),
        json!({"explain": 1}),
        json!({"generation": 1}),
    ] {
        let body = with_fields(request.clone(), fields.clone()).to_string();
        let (status, response) = node
            .send(Method::POST, "/api/v1/forecast", Some(&node.token()), body)
            .await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{response}");
        errors.push(format!(
            "{fields} => {}",
            response["error"].as_str().unwrap()
        ));
    }
    assert_wording("invalid_forecasts", errors.join("\n"));
}
