//! Tests of outages and level shifts in forecasts and alerts.

use jiff::{ToSpan as _, civil::date};
use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use super::{
    ALERTS, FAST_ALERTS, forecast, has_sent,
    receivers::{SmtpServer, WebhookServer},
    shop::{SITE, Shop},
    wait_for_record, with_fields,
};
use crate::support::{TestNode, ring::BROWSER};

fn sum(buckets: &Value, field: &str) -> f64 {
    let buckets = buckets.as_array().unwrap().iter();
    buckets.map(|bucket| bucket[field].as_f64().unwrap()).sum()
}

#[tokio::test]
async fn outage_older_than_the_history_is_not_expected() {
    let node = TestNode::in_process();
    let shop = Shop {
        zone: "UTC".to_owned(),
        end: date(2024, 3, 4),
        ..Shop::recent(28, 60.0)
    };
    shop.import_into(&node).await;
    for (interval, dead_days) in [
        ("day", 9),
        ("day", 108),
        ("day", 400),
        ("hour", 9),
        ("hour", 33),
        ("hour", 400),
    ] {
        let day = shop.end + dead_days.days();
        let request = json!({"date_range": [day, day], "interval": interval, "explain": true});
        let response = forecast(&node, request).await;
        let case = format!("{interval} {dead_days}: {response:#}");
        assert!(
            (30.0..90.0).contains(&sum(&response["past"], "expected")),
            "{case}"
        );
        let anomaly = response["odd"].as_array().unwrap().last().expect(&case);
        let reason = anomaly["reason"].as_str().unwrap();
        assert!(
            reason.contains("100% lower") && reason.contains("tracker"),
            "{case}"
        );
    }
    let request =
        json!({"metric": "total_revenue", "date_range": [shop.days_ago(7), shop.days_ago(1)]});
    let unavailable = &forecast(&node, request).await["unavailable"];
    assert_eq!(unavailable["reason"], "too_sparse");
    assert_wording(
        "forecast_without_values",
        unavailable["message"].as_str().unwrap(),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn drop_alert_fires_during_a_shift_and_does_not_end_in_the_night() {
    let (node, mut hook) = (
        TestNode::in_process_with(&FAST_ALERTS),
        WebhookServer::start(200).await,
    );
    let mut shop = Shop::recent(56, 60.0);
    shop.reduced = Some((shop.days_ago(9), 0.5));
    shop.import_into(&node).await;
    let alert = json!({"name": "Fewer", "on": "drop", "webhook": hook.url()});
    let id = node.admin(Method::POST, ALERTS, alert.clone()).await["id"].clone();
    let post = hook.inbox.next().await;
    assert!(
        post["reason"].as_str().unwrap().contains("% lower"),
        "{post:#}"
    );
    assert_eq!(
        (&post["is_firing"], post.get("internal")),
        (&json!(true), None)
    );
    let fired = wait_for_record(&node, &node.token(), ALERTS, "Fewer", has_sent).await;

    // Today has no visitors, and none of its hours ends the alert.
    let hourly = with_fields(alert, json!({"interval": "hour"}));
    node.admin(Method::PUT, &format!("{ALERTS}/{id}"), hourly)
        .await;
    let is_later = |alert: &Value| alert["covered_until"] != fired["covered_until"];
    let later = wait_for_record(&node, &node.token(), ALERTS, "Fewer", is_later).await;
    assert_eq!(
        (&later["state"], &later["notices"]),
        (&json!("firing"), &fired["notices"])
    );
}

#[tokio::test]
async fn alert_email_names_the_country() {
    let mut smtp = SmtpServer::start("tls");
    let node = TestNode::in_process_with(&smtp.environment());
    let shop = Shop::recent(21, 60.0);
    shop.import_into(&node).await;
    let time = shop.days_ago(1).at(12, 0, 0, 0).in_tz(&shop.zone).unwrap();
    let time = time.strftime("%d/%b/%Y:%H:%M:%S %z").to_string();
    let line = |visitor| {
        format!("99.230.1.{visitor} - - [{time}] \"GET / HTTP/1.1\" 200 5 \"-\" \"{BROWSER}\"\n")
    };
    let log = node.path("canada.log");
    std::fs::write(&log, (1..200).map(line).collect::<String>()).unwrap();
    super::cli(&node, &["import", "access-log", log.to_str().unwrap()]);
    let alert = json!({"name": "More", "on": "spike", "mail": [format!("owner@{SITE}")]});
    node.admin(Method::POST, ALERTS, alert).await;
    let mail = smtp.inbox.next().await;
    let text = mail["text"].as_str().unwrap();
    assert!(
        text.contains("Country “Canada”") && text.contains("Country Canada"),
        "{text}"
    );
}
