//! Tests that the summaries of expired visits survive a reprocessing, stay out of other surfaces, and are erased.

use std::time::Duration;

use anyhow::ensure;
use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::json;

use super::{
    add_site,
    erasures::{cli, pass_grace_period, wait_for_state},
    events::JANE,
    files::assert_clean,
    retention::{connect, wait_for_rows},
    start,
};
use crate::{
    sql,
    support::{
        Host,
        data_search::DataSearch,
        ring::{BROWSER, SITE},
        wait_for,
    },
};

#[tokio::test]
async fn a_user_whose_logins_have_expired_remains_one_person_until_she_is_erased() {
    let (node, token) = start(Host::InProcess).await;
    add_site(&node, SITE).await;
    let events = [
        (20, "phone", JANE, "ad"),
        (19, "laptop", JANE, "mail"),
        (19, "tablet", "never-returns", "mail"),
        (18, "desktop", "", "ad"),
        (3, "phone", "", "mail"),
        (2, "laptop", "", "mail"),
        (2, "desktop", "", "mail"),
    ]
    .map(|(days, visitor, user, source)| {
        let time = Timestamp::now() - SignedDuration::from_hours(24 * days);
        json!({"name": "pageview", "url": format!("https://{SITE}/?utm_source={source}"), "time": time,
            "visitor": visitor, "user_id": user, "user_agent": BROWSER})
    });
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": events}),
    )
    .await;
    let query = json!({"site_id": SITE, "date_range": "7d", "metrics": ["users", "visits"],
        "filters": [["is", "visit:visitor_type", ["returning"]], ["is", "visit:first_source", ["ad"]]]});
    let wait_for_regulars = async |expected: [u64; 2]| {
        wait_for(async || {
            let found = node.metrics(query.clone()).await;
            ensure!(found == json!(expected), "{found}");
            Ok(())
        })
        .await;
    };
    wait_for_regulars([2, 3]).await;
    wait_for_rows(&node, &token, 7).await;

    cli(&node, &["site", "set", SITE, "--archive-days", "10"]);
    wait_for_rows(&node, &token, 3).await;
    // An export reads the archive, so it shows when a reprocessing can no longer find the expired events.
    wait_for(async || {
        let export = node.cli(&["export", "--site", SITE, "--range", "30d", "--json"]);
        let lines = String::from_utf8(export.stdout)?;
        ensure!(lines.lines().count() == 3, "{lines}");
        Ok(())
    })
    .await;
    wait_for_regulars([2, 3]).await;

    // The Data API cannot count the people of expired days, so a comparison with them counts visitors in both periods.
    let [week, month] =
        ["7daysAgo", "30daysAgo"].map(|start| json!({"startDate": start, "endDate": "today"}));
    for (ranges, expected) in [
        (json!([week]), &["2"][..]),
        (json!([week, month]), &["3", "4"]),
    ] {
        let request = json!({"metrics": [{"name": "totalUsers"}], "dateRanges": ranges});
        let path = format!("/v1beta/properties/{SITE}:runReport");
        let report = node.admin(Method::POST, &path, request).await;
        let rows = report["rows"].as_array().unwrap().iter();
        let mut found =
            Vec::from_iter(rows.filter_map(|row| row["metricValues"][0]["value"].as_str()));
        found.sort_unstable();
        assert_eq!(found, expected);
    }

    cli(&node, &["reprocess", "--site", SITE]);
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    cli(&node, &["reprocess", "accept", "--site", SITE]);
    wait_for_regulars([2, 3]).await;

    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    pass_grace_period(&node).await;
    wait_for_state(&node, &token, started["id"].as_str().unwrap(), &["done"]).await;
    assert_clean(&DataSearch::new(&[JANE], &[]), &node);
    wait_for_regulars([1, 1]).await;
    wait_for_rows(&node, &token, 1).await;
}

#[tokio::test]
async fn days_expire_only_after_an_erasure_and_their_orders_do_not_count_again() {
    let (node, token) = start(Host::InProcess).await;
    add_site(&node, SITE).await;
    let send = async |days: i64, user: &str, order_id: &str| {
        let time = Timestamp::now() - SignedDuration::from_hours(24 * days);
        let event = json!({"name": "purchase", "url": format!("https://{SITE}/"), "time": time, "visitor": user, "user_id": user,
            "user_agent": BROWSER, "order_id": order_id, "revenue": {"amount": 5, "currency": "EUR"}});
        node.admin(
            Method::POST,
            "/api/v1/events",
            json!({"site": SITE, "events": [event]}),
        )
        .await;
    };
    for (days, user, order_id) in [(20, JANE, "A1"), (20, "kim", "A2"), (2, JANE, "A3")] {
        send(days, user, order_id).await;
    }
    wait_for_rows(&node, &token, 3).await;
    let report = async || {
        let query = json!({"site_id": SITE, "date_range": "all", "metrics": ["orders"]});
        node.admin(Method::POST, "/api/v2/query", query).await
    };

    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", JANE, "--detach"],
    );
    cli(&node, &["site", "set", SITE, "--archive-days", "10"]);
    node.run_job("retention").await;
    assert_eq!(report().await["meta"]["expired_before"], json!(null));

    pass_grace_period(&node).await;
    wait_for_state(&node, &token, started["id"].as_str().unwrap(), &["done"]).await;
    node.advance(Duration::from_secs(60)).await;
    wait_for_rows(&node, &token, 0).await;
    assert_clean(&DataSearch::new(&[JANE], &[]), &node);

    send(1, "kim", "A2").await;
    assert_eq!(report().await["results"][0]["metrics"], json!([1]));
    let client = connect(&node, &token).await;
    let names = sql::rows(&client, "SELECT name FROM events WHERE revenue IS NULL").await;
    assert_eq!(names, ["repeated_order"]);
}
