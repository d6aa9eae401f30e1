//! Runs the sixteen example queries of Plausible's Stats API reference, unchanged, on a small set of events with known
//! results.

use anyhow::ensure;
use jiff::{Timestamp, ToSpan as _, civil::Date, tz::TimeZone};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{TestNode, ring::wait_for_latest_features, wait_for};

const SITE: &str = "dummy.site";
const LINUX: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
const MAC: &str =
    "Mozilla/5.0 (Macintosh; Intel Mac OS X 10.15; rv:140.0) Gecko/20100101 Firefox/140.0";
const WINDOWS: &str =
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:140.0) Gecko/20100101 Firefox/140.0";
/// Visitors with addresses in Estonia, the United States, the Netherlands and a private network.
const VISITORS: [(&str, &str, &str); 10] = [
    ("ada", "193.40.5.162", LINUX),
    ("bo", "8.8.8.8", MAC),
    ("cy", "193.0.6.139", WINDOWS),
    ("di", "193.40.5.162", LINUX),
    ("eli", "193.0.6.139", WINDOWS),
    ("fay", "8.8.8.8", MAC),
    ("gus", "193.0.6.139", WINDOWS),
    ("hal", "193.0.6.139", WINDOWS),
    ("ned", "10.0.0.1", LINUX),
    ("nell", "10.0.0.2", LINUX),
];

/// A time zone in which it is noon, so that no test crosses midnight and the morning hours are in the past.
struct NoonZone {
    zone: TimeZone,
    name: String,
    today: Date,
}

impl NoonZone {
    fn new() -> Self {
        let now = Timestamp::now();
        let hours = 12 - now.to_zoned(TimeZone::UTC).hour();
        // In `Etc/GMT` names, positive offsets are west of UTC.
        let name = match hours {
            0 => "Etc/GMT".to_owned(),
            hours => format!("Etc/GMT{:+}", -hours),
        };
        let zone = TimeZone::get(&name).unwrap();
        let today = now.to_zoned(zone.clone()).date();
        Self { zone, name, today }
    }

    fn date(&self, days_ago: i64) -> Date {
        self.today - days_ago.days()
    }

    async fn start_node_with_site(&self) -> TestNode {
        let fast_checkpoints = [("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
        let node = TestNode::in_process_with(&fast_checkpoints);
        let site = json!({"domain": SITE, "timezone": self.name});
        node.admin(Method::POST, "/api/v1/sites", site).await;
        wait_for_latest_features(&node).await;
        node
    }

    /// Sends one event per line: days ago, local time, visitor, name, page, and optionally a property or an amount.
    async fn send(&self, node: &TestNode, lines: &str) {
        let events = lines.trim().lines().map(|line| {
            let words: Vec<&str> = line.split_whitespace().collect();
            let [days_ago, time, visitor, name, page, more @ ..] = words.as_slice() else {
                panic!("{line}");
            };
            let time = self
                .date(days_ago.parse().unwrap())
                .to_datetime(time.parse().unwrap());
            let time = time.to_zoned(self.zone.clone()).unwrap().timestamp();
            let (_, ip, user_agent) = VISITORS
                .iter()
                .find(|(known, ..)| known == visitor)
                .unwrap();
            let mut event = json!({
                "time": time.to_string(), "visitor": visitor, "ip": ip, "user_agent": user_agent,
                "name": name, "url": format!("https://{SITE}{page}"),
            });
            for (key, value) in more.iter().map(|more| more.split_once('=').unwrap()) {
                match key {
                    "EUR" | "USD" => event["revenue"] = json!({"amount": value, "currency": key}),
                    key => event["props"] = json!({key: value}),
                }
            }
            event
        });
        let events = json!({"site": SITE, "events": events.collect::<Vec<_>>()});
        node.admin(Method::POST, "/api/v1/events", events).await;
    }
}

/// Waits until all events are counted, including late ones.
async fn wait_for_count(node: &TestNode, events: u64) {
    let total = json!({"site_id": SITE, "metrics": ["events"], "date_range": "all"});
    wait_for(async || {
        let counted = node.metrics(total.clone()).await;
        ensure!(counted == json!([events]), "{counted} of {events}");
        Ok(())
    })
    .await;
}

/// Starts a node with six visitors in the last seven days, two today and three in 2024.
async fn node_with_visits(noon: &NoonZone) -> TestNode {
    let node = noon.start_node_with_site().await;
    for (name, condition, value) in [
        ("Signup", "event", "Signup"),
        ("PurchaseUSD", "event", "PurchaseUSD"),
        ("PurchaseEUR", "event", "PurchaseEUR"),
        ("Visit /pricing", "page", "/pricing"),
    ] {
        let goal = json!({"name": name, condition: value});
        let path = format!("/api/v1/sites/{SITE}/goals");
        node.admin(Method::POST, &path, goal).await;
    }
    for (name, country) in [("Dutch", "Netherlands"), ("Americans", "United States")] {
        let segment = json!({"name": name, "filters": [["is", "visit:country_name", [country]]]});
        let path = format!("/api/v1/sites/{SITE}/segments");
        node.admin(Method::POST, &path, segment).await;
    }
    let events = "
        1 10:00 ada pageview    /pricing?utm_campaign=Referral                   is_customer=true
        1 10:01 ada Signup      /pricing                                         is_customer=true
        1 11:00 bo  pageview    /Blog/one?utm_medium=social&utm_source=twitter   is_customer=false
        1 11:05 bo  pageview    /docs/start
        2 10:00 cy  pageview    /docs/two?utm_medium=email&utm_campaign=Referral is_customer=false
        2 12:00 fay pageview    /blog/two                                        is_customer=true
        2 14:00 gus pageview    /?utm_medium=social&utm_source=facebook          is_customer=true
        2 15:00 hal pageview    /?utm_source=duckduckgo                          is_customer=true
        0 01:00 di  pageview    /
        0 01:10 di  Signup      /
        0 01:20 di  PurchaseUSD /                                                USD=10
        0 03:00 eli PurchaseEUR /thanks                                          EUR=7.50";
    noon.send(&node, events).await;
    let line = |day: u32, client: &str| {
        format!(
            "{client} - - [{day:02}/Aug/2024:12:00:00 +0000] \"GET /old HTTP/1.1\" 200 512 \"-\" \"{LINUX}\"\n"
        )
    };
    let log = node.path("access.log");
    let lines = line(3, "192.0.2.1") + &line(12, "192.0.2.2") + &line(20, "192.0.2.3");
    std::fs::write(&log, lines).unwrap();
    let log = log.to_str().unwrap();
    let imported = node.cli(&["import", "access-log", "--site", SITE, log]);
    assert!(imported.status.success(), "{imported:?}");
    wait_for_count(&node, 12 + 3).await;
    node
}

/// Runs a query, checks that the response has the shape given in the reference, and returns it.
async fn query_and_check_shape(node: &TestNode, body: &Value) -> Value {
    let response = node
        .admin(Method::POST, "/api/v2/query", body.clone())
        .await;
    let keys = |value: &Value| {
        let fields = value.as_object().unwrap().keys();
        fields.cloned().collect::<Vec<_>>()
    };
    assert_eq!(keys(&response), ["meta", "query", "results"], "{response}");
    let query = &response["query"];
    assert_eq!(
        keys(query),
        [
            "date_range",
            "dimensions",
            "filters",
            "include",
            "metrics",
            "order_by",
            "pagination",
            "site_id"
        ]
    );
    assert_eq!(
        (&query["site_id"], &query["metrics"]),
        (&json!(SITE), &body["metrics"])
    );
    let length = |list: &Value| list.as_array().map_or(0, Vec::len);
    for row in response["results"].as_array().unwrap() {
        assert_eq!(keys(row), ["dimensions", "metrics"], "{row}");
        assert_eq!(length(&row["metrics"]), length(&body["metrics"]), "{row}");
        assert_eq!(
            length(&row["dimensions"]),
            length(&body["dimensions"]),
            "{row}"
        );
    }
    let include = &body["include"];
    let meta = &response["meta"];
    assert_eq!(meta["total_rows"].is_u64(), include["total_rows"] == true);
    assert_eq!(
        meta["time_labels"].is_array(),
        include["time_labels"] == true
    );
    // Imported events are treated like all other events.
    assert_eq!(meta["imports_included"], include["imports"] == true);
    response
}

#[tokio::test]
async fn reference_examples_return_the_expected_results() {
    let noon = NoonZone::new();
    let node = node_with_visits(&noon).await;
    let rows = |rows: &[(Value, &[&str])]| {
        let rows = rows.iter();
        let rows =
            rows.map(|(metrics, dimensions)| json!({"metrics": metrics, "dimensions": dimensions}));
        Value::Array(rows.collect())
    };
    let [today, yesterday, before] = [0, 1, 2].map(|days_ago| noon.date(days_ago).to_string());
    let [one, three] = ["01", "03"].map(|hour| format!("{today} {hour}:00:00"));
    let unset = "(not set)";
    let dollars = json!({"value": 10.0, "currency": "USD", "short": "$10.00", "long": "$10.00"});
    let euros = json!({"value": 7.5, "currency": "EUR", "short": "€7.50", "long": "€7.50"});
    let utm: [(Value, &[&str]); 5] = [
        (json!([2, 3, 2]), &[unset, unset]),
        (json!([1, 1, 1]), &[unset, "duckduckgo"]),
        (json!([1, 1, 1]), &["email", unset]),
        (json!([1, 1, 1]), &["social", "facebook"]),
        (json!([1, 2, 2]), &["social", "twitter"]),
    ];
    let examples = [
        (
            "aggregate",
            json!({"site_id": SITE, "metrics": ["visitors", "events"], "date_range": "7d"}),
            rows(&[(json!([6, 8]), &[])]),
        ),
        (
            "custom date range",
            json!({"site_id": SITE, "metrics": ["visitors"], "date_range": ["2024-08-01", "2024-08-15"]}),
            rows(&[(json!([2]), &[])]),
        ),
        (
            "country and city",
            json!({
                "site_id": SITE, "metrics": ["visitors", "pageviews", "bounce_rate"], "date_range": "7d",
                "filters": [["is_not", "visit:country_name", [""]]],
                "dimensions": ["visit:country_name", "visit:city_name"],
            }),
            rows(&[
                (json!([3, 3, 100]), &["Netherlands", unset]),
                (json!([2, 3, 50]), &["United States", unset]),
                (json!([1, 1, 0]), &["Estonia", unset]),
            ]),
        ),
        (
            "utm medium and source",
            json!({
                "site_id": SITE, "metrics": ["visitors", "events", "pageviews"], "date_range": "7d",
                "dimensions": ["visit:utm_medium", "visit:utm_source"],
            }),
            rows(&utm),
        ),
        (
            "filters",
            json!({
                "site_id": SITE, "metrics": ["visitors"], "date_range": "7d",
                "filters": [
                    ["contains", "event:page", ["/docs", "/pricing"]],
                    ["or", [
                        ["not", ["is", "visit:utm_campaign", ["Referral"]]],
                        ["is", "visit:country_name", ["Estonia", "United States of America"]],
                    ]],
                ],
            }),
            // Ada matches by country and Bo by having no campaign. Cy does not match.
            rows(&[(json!([2]), &[])]),
        ),
        (
            "case-insensitive filter",
            json!({
                "site_id": SITE, "metrics": ["visitors"], "date_range": "7d",
                "filters": [["contains", "event:page", ["blog"], {"case_sensitive": false}]],
            }),
            rows(&[(json!([2]), &[])]),
        ),
        (
            "segment",
            json!({
                "site_id": SITE, "metrics": ["visitors", "events"], "date_range": "7d",
                "filters": [["is", "segment", [2]]],
            }),
            rows(&[(json!([2, 3]), &[])]),
        ),
        (
            "days",
            json!({
                "site_id": SITE, "metrics": ["visitors", "events"], "date_range": "7d",
                "filters": [["is", "visit:os", ["GNU/Linux", "Mac"]]], "dimensions": ["time:day"],
            }),
            rows(&[(json!([1, 1]), &[&before]), (json!([2, 4]), &[&yesterday])]),
        ),
        (
            "hours with labels",
            json!({
                "site_id": SITE, "metrics": ["visitors"], "date_range": "day", "dimensions": ["time:hour"],
                "include": {"time_labels": true},
            }),
            rows(&[(json!([1]), &[&one]), (json!([1]), &[&three])]),
        ),
        (
            "properties",
            json!({
                "site_id": SITE, "metrics": ["visitors"], "date_range": "7d",
                "dimensions": ["time:day", "event:props:is_customer"],
                "order_by": [["time:day", "asc"], ["event:props:is_customer", "desc"]],
            }),
            rows(&[
                (json!([3]), &[&before, "true"]),
                (json!([1]), &[&before, "false"]),
                (json!([1]), &[&yesterday, "true"]),
                (json!([1]), &[&yesterday, "false"]),
                (json!([1]), &[&yesterday, "(none)"]),
            ]),
        ),
        (
            "pages of rows",
            json!({
                "site_id": SITE, "metrics": ["visitors", "events", "pageviews"], "date_range": "7d",
                "dimensions": ["visit:utm_medium", "visit:utm_source"],
                "include": {"total_rows": true}, "pagination": {"limit": 3, "offset": 1},
            }),
            rows(&utm[1..4]),
        ),
        (
            "imports",
            json!({
                "site_id": SITE, "metrics": ["visitors"], "date_range": "all", "dimensions": ["visit:source"],
                "include": {"imports": true},
            }),
            rows(&[
                (json!([8]), &["Direct / None"]),
                (json!([1]), &["DuckDuckGo"]),
                (json!([1]), &["Facebook"]),
                (json!([1]), &["Twitter"]),
            ]),
        ),
        (
            "imports with a filter",
            json!({
                "site_id": SITE, "metrics": ["visitors"], "date_range": "all", "dimensions": ["visit:source"],
                "filters": [["is", "visit:country_name", ["Estonia"]]], "include": {"imports": true},
            }),
            rows(&[(json!([2]), &["Direct / None"])]),
        ),
        (
            "revenue",
            json!({
                "site_id": SITE, "metrics": ["total_revenue"], "date_range": "all", "dimensions": ["event:goal"],
            }),
            rows(&[
                (json!([dollars]), &["PurchaseUSD"]),
                (json!([euros]), &["PurchaseEUR"]),
                (json!([null]), &["Signup"]),
                (json!([null]), &["Visit /pricing"]),
            ]),
        ),
        (
            "revenue in two currencies",
            json!({
                "site_id": SITE, "metrics": ["total_revenue"], "date_range": "all",
                "filters": [["is", "event:goal", ["PurchaseUSD", "PurchaseEUR"]]],
            }),
            // Ringtail returns a list where the reference has null.
            rows(&[(json!([[euros, dollars]]), &[])]),
        ),
        (
            "behaviour",
            json!({
                "site_id": SITE, "metrics": ["visitors"], "date_range": "all",
                "filters": [["is", "event:goal", ["Signup"]], ["has_done", ["is", "event:page", ["/pricing"]]]],
            }),
            rows(&[(json!([1]), &[])]),
        ),
    ];
    let mut wrong = Vec::new();
    for (name, body, expected) in examples {
        let response = query_and_check_shape(&node, &body).await;
        if response["results"] != expected {
            wrong.push(format!(
                "{name}: {}\ninstead of {expected}",
                response["results"]
            ));
        }
        match name {
            "hours with labels" => {
                let labels = response["meta"]["time_labels"].as_array().unwrap();
                assert_eq!((labels.len(), &labels[1]), (24, &json!(one)));
            }
            "pages of rows" => assert_eq!(response["meta"]["total_rows"], 5),
            _ => {}
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// In the reference, an empty string stands for a visit without a country.
#[tokio::test]
async fn empty_filter_value_matches_missing_values() {
    let noon = NoonZone::new();
    let node = noon.start_node_with_site().await;
    let visits = "
        0 01:00 ada  pageview /
        0 01:00 ned  pageview /
        0 01:00 nell pageview /";
    noon.send(&node, visits).await;
    wait_for_count(&node, 3).await;
    for (operator, expected) in [("is", 2), ("is_not", 1)] {
        let query = json!({
            "site_id": SITE, "metrics": ["visitors"], "date_range": "day",
            "filters": [[operator, "visit:country_name", [""]]],
        });
        assert_eq!(node.metrics(query).await, json!([expected]), "{operator}");
    }
}
