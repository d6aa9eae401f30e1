//! The numbers and labels of reports.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::{PROPERTY, Shop, named, printed, request};
use crate::numbers::send;

fn text_filter(field: &str, match_type: &str, value: &str, is_case_sensitive: bool) -> Value {
    let test = json!({"matchType": match_type, "value": value, "caseSensitive": is_case_sensitive});
    json!({"filter": {"fieldName": field, "stringFilter": test}})
}

async fn filtered(shop: &Shop, dimensions: &[&str], metric: &str, filter: Value) -> Vec<String> {
    let mut request = request(dimensions, &[metric]);
    request["dimensionFilter"] = filter;
    printed(&shop.report(&request).await["rows"])
}

/// Returns the API names of the dimensions or metrics in the property's metadata.
async fn listed(shop: &Shop, kind: &str) -> Vec<String> {
    let path = format!("/v1beta/{PROPERTY}/metadata");
    let (_, metadata) = shop
        .node
        .send(Method::GET, &path, Some(&shop.key), "")
        .await;
    let fields = metadata[kind].as_array().unwrap().iter();
    fields
        .map(|field| field["apiName"].as_str().unwrap().to_owned())
        .collect()
}

#[tokio::test]
async fn every_metric_has_its_expected_value() {
    let shop = Shop::start().await;
    let refund = json!({"name": "refund", "order_id": "1", "revenue": {"amount": "9.80", "currency": "EUR"}});
    send(&shop.node, &[refund]).await;
    #[rustfmt::skip]
    let expected = [
        ("totalUsers", 3.0), ("activeUsers", 3.0), ("newUsers", 3.0), ("sessions", 4.0), ("engagedSessions", 1.0),
        ("screenPageViews", 5.0), ("eventCount", 6.0), ("keyEvents", 1.0), ("conversions", 1.0), ("bounceRate", 0.75),
        ("averageSessionDuration", 12.5), ("screenPageViewsPerSession", 1.25), ("engagementRate", 0.25),
        ("sessionKeyEventRate", 0.25), ("userKeyEventRate", 1.0 / 3.0), ("sessionsPerUser", 4.0 / 3.0),
        ("screenPageViewsPerUser", 5.0 / 3.0), ("eventsPerSession", 1.5), ("eventCountPerUser", 2.0),
        ("totalRevenue", 59.8), ("transactions", 1.0), ("ecommercePurchases", 1.0), ("purchaseRevenue", 50.0),
        ("grossPurchaseRevenue", 59.8), ("refundAmount", 9.8), ("averagePurchaseRevenue", 59.8),
        ("itemsPurchased", 2.0), ("itemRevenue", 59.8), ("keyEvents:Purchase", 1.0_f64),
    ];
    assert_eq!(
        listed(&shop, "metrics").await,
        expected.map(|(name, _)| name)
    );
    for chunk in expected.chunks(10) {
        let (names, values): (Vec<_>, Vec<_>) = chunk
            .iter()
            .map(|(name, value)| (*name, value.to_string()))
            .unzip();
        assert_eq!(
            shop.rows(&[], &names).await,
            [values.join("|")],
            "{names:?}"
        );
    }

    // Amounts in a second currency are never added, but a filter selects either currency.
    send(
        &shop.node,
        &[json!({"name": "tip", "revenue": {"amount": "5", "currency": "USD"}})],
    )
    .await;
    let (status, error) = shop
        .call("runReport", &request(&["eventName"], &["totalRevenue"]))
        .await;
    assert_eq!(
        (status, &error["error"]["status"]),
        (StatusCode::BAD_REQUEST, &json!("FAILED_PRECONDITION"))
    );
    let dollars = text_filter("currencyCode", "EXACT", "usd", false);
    assert_eq!(filtered(&shop, &[], "totalRevenue", dollars).await, ["5"]);
}

#[tokio::test]
async fn rows_have_the_spelling_of_google_and_the_numbers_of_the_stats_api() {
    let shop = Shop::start().await;
    assert_eq!(
        shop.rows(
            &[
                "sessionSourceMedium",
                "sessionCampaignName",
                "deviceCategory"
            ],
            &["sessions"]
        )
        .await,
        [
            "(direct) / (none)|(direct)|desktop|1",
            "bing / organic|(organic)|mobile|1",
            "friend.test / referral|(referral)|desktop|1",
            "google / cpc|spring|desktop|1",
        ]
    );
    assert_eq!(
        shop.rows(
            &["eventName", "customEvent:plan"],
            &["eventCount", "keyEvents"]
        )
        .await,
        [
            "page_view|(not set)|4|0",
            "page_view|Pro|1|0",
            "purchase|(not set)|1|1"
        ]
    );
    assert_eq!(
        shop.rows(&["itemName"], &["itemsPurchased", "itemRevenue"])
            .await,
        ["Mug|2|59.8"]
    );
    let [today, yesterday] = [shop.now.date(), shop.now.date().yesterday().unwrap()];
    let days = [(today, 3), (yesterday, 1)]
        .map(|(day, sessions)| format!("{}|{sessions}", day.strftime("%Y%m%d")));
    assert_eq!(shop.rows(&["date"], &["sessions"]).await, days);

    for (google, own) in [("pagePath", "event:page"), ("browser", "visit:browser")] {
        let query = json!({
            "site_id": "shop.test", "date_range": "all", "dimensions": [own],
            "metrics": ["visitors", "visits", "pageviews", "bounce_rate"],
        });
        let own = shop.node.admin(Method::POST, "/api/v2/query", query).await;
        let rows = shop
            .rows(
                &[google],
                &["totalUsers", "sessions", "screenPageViews", "bounceRate"],
            )
            .await;
        assert_eq!(rows.len(), own["results"].as_array().unwrap().len());
        for (row, own) in rows.iter().zip(own["results"].as_array().unwrap()) {
            let (counts, rate) = row.rsplit_once('|').unwrap();
            let (label, metrics) = (own["dimensions"][0].as_str().unwrap(), &own["metrics"]);
            assert_eq!(
                counts,
                format!("{label}|{}|{}|{}", metrics[0], metrics[1], metrics[2])
            );
            let percent = (100.0 * rate.parse::<f64>().unwrap()).round();
            assert_eq!(percent, metrics[3].as_f64().unwrap_or(0.0), "{row}");
        }
    }

    let mut compared = request(&["pagePath"], &["totalUsers"]);
    compared["dateRanges"] = json!([
        {"startDate": "today", "endDate": "today", "name": "now"}, {"startDate": "2daysAgo", "endDate": "yesterday"},
    ]);
    compared["metricAggregations"] = json!(["TOTAL"]);
    let report = shop.report(&compared).await;
    assert_eq!(
        printed(&report["rows"]),
        [
            "/blog|now|2",
            "/|now|1",
            "/blog|date_range_1|1",
            "/mug|now|1"
        ]
    );
    assert_eq!(
        printed(&report["totals"]),
        ["RESERVED_TOTAL|now|3", "RESERVED_TOTAL|date_range_1|1"]
    );
    assert_eq!(
        report["metadata"],
        json!({"timeZone": shop.now.time_zone().iana_name()})
    );

    let mut series = request(&["nthDay"], &["sessions"]);
    series["dateRanges"][0]["startDate"] = json!("2daysAgo");
    series["keepEmptyRows"] = json!(true);
    assert_eq!(
        printed(&shop.report(&series).await["rows"]),
        ["0002|3", "0001|1", "0000|0"]
    );

    let (_, realtime) = shop.call("runRealtimeReport", &json!({
        "dimensions": named(&["eventName"]), "metrics": named(&["activeUsers", "eventCount"]),
        "minuteRanges": [{"name": "all"}, {"name": "old", "startMinutesAgo": 20, "endMinutesAgo": 10}],
    })).await;
    assert_eq!(
        printed(&realtime["rows"]),
        [
            "page_view|all|3|4",
            "page_view|old|1|2",
            "purchase|all|1|1",
            "purchase|old|1|1"
        ]
    );
}

/// The engine filters events by its own spelling, so each label is compared with the rows that its filters select.
#[tokio::test]
async fn a_filter_selects_exactly_the_rows_whose_label_it_matches() {
    let shop = Shop::start().await;
    let dimensions = listed(&shop, "dimensions").await;
    assert!(
        dimensions.contains(&"customEvent:plan".to_owned()),
        "{dimensions:?}"
    );
    for dimension in &dimensions {
        let all = shop.rows(&[dimension], &["eventCount"]).await;
        assert!(!all.is_empty(), "{dimension}");
        let label_of = |row: &String| row.rsplit_once('|').unwrap().0.to_owned();
        // These labels are the engine's own, and no response has them for a missing value or a page view.
        let foreign = ["pageview", "Direct / None", "(none)", "Google", ""].map(str::to_owned);
        let foreign = foreign
            .into_iter()
            .filter(|_| ["eventName", "sessionSource", "pageTitle"].contains(&dimension.as_str()));
        for label in all.iter().map(label_of).chain(foreign) {
            let select = |keep: &dyn Fn(String) -> bool| {
                Vec::from_iter(all.iter().filter(|row| keep(label_of(row))).cloned())
            };
            let exact = text_filter(dimension, "EXACT", &label, true);
            let prefix = text_filter(dimension, "BEGINS_WITH", &label.to_uppercase(), false);
            for (filter, expected) in [
                (exact, select(&|other| other == label)),
                (
                    json!({"notExpression": prefix}),
                    select(&|other| !other.to_lowercase().starts_with(&label.to_lowercase())),
                ),
            ] {
                assert_eq!(
                    filtered(&shop, &[dimension], "eventCount", filter.clone()).await,
                    expected,
                    "{filter}"
                );
            }
        }
    }

    let organic = text_filter("sessionMedium", "CONTAINS", "ORG", false);
    let mug = text_filter("pagePath", "FULL_REGEXP", "/m.g|/blo", false);
    let today = text_filter("nthDay", "ENDS_WITH", "1", false);
    let no_plan = json!({"filter": {"fieldName": "customEvent:plan", "emptyFilter": {}}});
    let sources = json!({"filter": {"fieldName": "sessionSource", "inListFilter": {"values": ["GOOGLE", "(direct)"]}}});
    for (filter, events) in [
        (json!({"orGroup": {"expressions": [organic, mug]}}), "3"),
        (json!({"andGroup": {"expressions": [today, no_plan]}}), "4"),
        (
            text_filter(
                "sessionSourceMedium",
                "PARTIAL_REGEXP",
                "/ (cpc|organic)",
                false,
            ),
            "4",
        ),
        (sources, "4"),
    ] {
        assert_eq!(
            filtered(&shop, &[], "eventCount", filter.clone()).await,
            [events],
            "{filter}"
        );
    }
}
