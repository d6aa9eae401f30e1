//! Tests that SQL returns the same numbers as reports, wherever the rows are stored.

use reqwest::Method;
use serde_json::json;
use tokio_postgres::Client;

use super::{
    FAST_CHECKPOINTS, SAMPLE, SHOP, assert_sql_error, command, connect, event, node_with_data,
    report_rows, rows, send_visits,
};
use crate::support::{Host, TestNode, WITHOUT_ARCHIVE};

/// A report's dimension and metrics, and the equivalent SQL.
const EQUIVALENT_QUERIES: [(&str, &[&str], &str); 10] = [
    (
        "time:day",
        &["events", "pageviews"],
        "day, count(*), count(*) FILTER (WHERE name = 'pageview') FROM events",
    ),
    ("event:page", &["events"], "page, count(*) FROM events"),
    (
        "event:props:plan",
        &["events"],
        "coalesce(props ->> 'plan', '(none)'), count(*) FROM events",
    ),
    (
        "visit:source",
        &["visits", "pageviews", "bounce_rate", "visit_duration"],
        "coalesce(source, 'Direct / None'), count(*), sum(pageviews), round(100.0 * sum(is_bounce::int) / count(*))::int, \
         floor(avg(duration) + 0.5)::int FROM visits",
    ),
    (
        "visit:entry_page",
        &["visits", "engaged_visits"],
        "entry_page, count(*), sum(is_engaged::int) FROM visits",
    ),
    (
        "visit:browser",
        &["visits", "events"],
        "coalesce(browser, '(not set)'), count(*), sum(events) FROM visits",
    ),
    (
        "time:day",
        &["visitors", "visits"],
        "day, sum(visitors), sum(visits) FROM metrics",
    ),
    (
        "visit:source",
        &["events", "visits"],
        "coalesce(visit_source, 'Direct / None'), count(*), count(DISTINCT visit_id) FROM events",
    ),
    (
        "visit:channel",
        &["visits", "bounces", "visit_pageviews"],
        "coalesce(channel, 'Direct'), count(DISTINCT id), sum(is_bounce::int), sum(pageviews) FROM visits",
    ),
    (
        "time:day",
        &["bounce_rate", "visit_duration"],
        "day, round(100 * sum(bounces) / sum(visits))::int, \
         floor(sum(total_visit_duration) / sum(visits) + 0.5)::int FROM metrics",
    ),
];

/// Compares each of the given tables with the reports.
pub(super) async fn assert_matches_reports(
    stage: &str,
    node: &TestNode,
    key: &str,
    client: &Client,
    site: &str,
    tables: &[&str],
) {
    for (dimension, metrics, sql) in EQUIVALENT_QUERIES {
        if tables.iter().any(|table| sql.ends_with(table)) {
            let expected = report_rows(node, key, site, dimension, metrics).await;
            let mut found = rows(
                client,
                &format!("SELECT {sql} WHERE site = '{site}' GROUP BY 1"),
            )
            .await;
            found.sort();
            assert!(!expected.is_empty());
            assert_eq!(found, expected, "{stage}: {site} by {dimension}");
        }
    }
}

pub(super) const ALL_TABLES: [&str; 3] = ["events", "visits", "metrics"];

async fn assert_both_sites_match(stage: &str, node: &TestNode) {
    let (key, client) = (node.token(), connect(node, &node.token()).await);
    let mut all = Vec::new();
    for site in [SAMPLE, SHOP] {
        assert_matches_reports(stage, node, &key, &client, site, &ALL_TABLES).await;
        let of_site =
            format!("SELECT '{site}', sum(events), sum(visits) FROM metrics WHERE site = '{site}'");
        all.extend(rows(&client, &of_site).await);
    }
    let together = "SELECT site, e.n, v.n FROM (SELECT site, count(*) AS n FROM events GROUP BY 1) e \
                    JOIN (SELECT site, count(*) AS n FROM visits GROUP BY 1) v USING (site) ORDER BY 1";
    assert_eq!(rows(&client, together).await, all, "{stage}");
    let mismatched = "SELECT * FROM (SELECT visit_id AS id, count(*) AS n, sum(revenue) AS sold FROM events GROUP BY 1) e \
                      FULL JOIN (SELECT id, events, revenue FROM visits) v USING (id) \
                      WHERE n IS DISTINCT FROM events OR sold IS DISTINCT FROM revenue";
    assert_eq!(rows(&client, mismatched).await, [""; 0], "{stage}");
}

/// Returns the number of archive objects of a table.
fn objects(node: &TestNode, table: &str) -> usize {
    command(node, &["archive", "ls", "--paths"])
        .matches(&format!("table={table}"))
        .count()
}

#[tokio::test]
async fn the_tables_agree_with_the_reports_in_log_and_archive() {
    // With one partition, both sites are in the same group.
    let environment = [FAST_CHECKPOINTS, &[("RINGTAIL_PARTITIONS", "1")]].concat();
    let (node, _) = node_with_data(Host::Process, &environment).await;
    assert_eq!(objects(&node, "events"), 0);
    assert_both_sites_match("young", &node).await;

    command(&node, &["archive", "seal"]);
    assert!(objects(&node, "events") > 0 && objects(&node, "visits") > 0);
    assert_both_sites_match("sealed", &node).await;

    send_visits(&node, &node.token(), SHOP, "late").await;
    assert_both_sites_match("archived hours have changed", &node).await;

    command(&node, &["archive", "seal"]);
    assert_both_sites_match("hours are archived twice", &node).await;

    let node = TestNode::start_with(node.kill(), &[], &environment);
    assert_both_sites_match("killed", &node).await;
}

#[tokio::test]
async fn revenue_belongs_to_the_source_of_its_visit() {
    let node = TestNode::in_process_with(FAST_CHECKPOINTS);
    command(
        &node,
        &["site", "add", SHOP, "--timezone", "Asia/Kathmandu"],
    );
    let view = |visitor, minutes, page| event(SHOP, visitor, minutes, "pageview", page);
    let sale = |visitor, minutes, amount: &str, currency: &str| {
        let mut sale = event(SHOP, visitor, minutes, "Purchase", "/thanks");
        sale["revenue"] = json!({"amount": amount, "currency": currency});
        sale
    };
    // The first visit lasts 26 hours, so it is split in two. Its visitor returns with another campaign.
    let mut events = vec![view(
        "a",
        2_000,
        "/?utm_source=news&utm_medium=email&utm_campaign=long",
    )];
    events.extend((1..=78).map(|step| sale("a", 2_000 - step * 20, "0.10", "EUR")));
    events.push(view(
        "a",
        400,
        "/?utm_source=google&utm_medium=cpc&utm_campaign=back",
    ));
    events.extend([sale("a", 380, "5", "EUR"), sale("a", 355, "-1.25", "EUR")]);
    events.push(view(
        "b",
        50,
        "/?utm_source=bing&utm_medium=cpc&utm_campaign=mixed",
    ));
    events.extend([sale("b", 25, "3", "EUR"), sale("b", 1, "700", "JPY")]);
    let body = json!({"site": SHOP, "events": events}).to_string();
    let key = node.token();
    let (status, response) = node
        .send(Method::POST, "/api/v1/events", Some(&key), body)
        .await;
    assert!(status.is_success(), "{response}");
    let client = connect(&node, &key).await;

    for stage in ["in the log", "in the archive"] {
        report_rows(&node, &key, SHOP, "time:day", &["events"]).await;
        let of_events = "SELECT visit_campaign, visit_channel, currency, sum(revenue)::float8 FROM events \
                         WHERE revenue <> 0 AND time > now() - INTERVAL '390 minutes' GROUP BY 1, 2, 3 ORDER BY 1, 3";
        let expected = [
            "back Paid Search EUR 3.75",
            "mixed Paid Search EUR 3",
            "mixed Paid Search JPY 700",
        ];
        assert_eq!(rows(&client, of_events).await, expected, "{stage}");
        let of_visits = "SELECT utm_campaign, currency, revenue::float8, (revenue_by_currency ->> 'JPY')::numeric::int \
                         FROM visits WHERE utm_campaign <> 'long' ORDER BY 1";
        let expected = ["back EUR 3.75 NULL", "mixed EUR,JPY NULL 700"];
        assert_eq!(rows(&client, of_visits).await, expected, "{stage}");
        let by_visit = "SELECT v.events = count(*), v.revenue = sum(e.revenue) FROM events e JOIN visits v ON v.id = e.visit_id \
                        WHERE v.currency = 'EUR' GROUP BY v.id, v.events, v.revenue";
        assert_eq!(rows(&client, by_visit).await, ["t t"; 3], "{stage}");
        for table in ["visits", "metrics"] {
            let euros = format!(
                "SELECT sum((revenue_by_currency ->> 'EUR')::numeric)::float8 FROM {table}"
            );
            assert_eq!(rows(&client, &euros).await, ["14.55"], "{stage}: {table}");
        }
        command(&node, &["archive", "seal"]);
    }
}

#[tokio::test]
#[ignore = "slow: compares all tables after a reprocessing"]
async fn a_reprocessed_site_is_read_by_its_new_rules() {
    let (node, client) = node_with_data(Host::InProcess, FAST_CHECKPOINTS).await;
    let counts = "SELECT count(*), count(*) FILTER (WHERE page LIKE '/blog/%') FROM events WHERE site = 'semicomplete.com'";
    let before = rows(&client, counts).await;
    command(&node, &["archive", "seal"]);
    let rules = node.path("rules.toml");
    let text = "[bots]\nare = \"Opera\"\nare_not = [\"Tiny Tiny RSS\", \"Googlebot\"]\n[[pages]]\ndrop_prefix = \"/blog\"\n";
    std::fs::write(&rules, text).unwrap();
    for site in [SAMPLE, SHOP] {
        command(
            &node,
            &[
                "reprocess",
                "--site",
                site,
                "--rules",
                rules.to_str().unwrap(),
            ],
        );
        command(&node, &["reprocess", "switch", "--site", site]);
    }
    send_visits(&node, &node.token(), SHOP, "late").await;
    assert_both_sites_match("switched", &node).await;
    assert!(rows(&client, counts).await[0].ends_with(" 0"));

    command(&node, &["archive", "seal"]);
    assert_both_sites_match("both generations are archived", &node).await;

    command(&node, &["reprocess", "undo", "--site", SAMPLE]);
    assert_eq!(rows(&client, counts).await, before);
    assert_matches_reports("undone", &node, &node.token(), &client, SAMPLE, &ALL_TABLES).await;
}

#[tokio::test]
async fn an_erased_visitor_is_in_no_table() {
    let (node, client) = node_with_data(Host::InProcess, FAST_CHECKPOINTS).await;
    let counts = "SELECT count(*), count(revenue) FROM events WHERE site = 'shop.test'";
    assert_eq!(rows(&client, counts).await, ["40 8"]);
    command(&node, &["archive", "seal"]);

    // Three visits, each with two pages and a sale.
    command(&node, &["erase", "--site", SHOP, "--visitor", "early 0"]);
    assert_eq!(rows(&client, counts).await, ["31 5"]);
    assert_both_sites_match("erased", &node).await;
}

#[tokio::test]
async fn without_an_archive_there_are_visits_and_metrics() {
    let (node, client) = node_with_data(
        Host::InProcess,
        &[FAST_CHECKPOINTS, WITHOUT_ARCHIVE].concat(),
    )
    .await;
    assert_matches_reports(
        "no archive",
        &node,
        &node.token(),
        &client,
        SHOP,
        &["visits", "metrics"],
    )
    .await;
    assert_sql_error(
        &client,
        "SELECT count(*) FROM events",
        "only available with an archive",
    )
    .await;
}

#[tokio::test]
async fn site_and_time_pruning_skips_rows_without_losing_any() {
    let (node, client) = node_with_data(Host::Process, FAST_CHECKPOINTS).await;
    report_rows(&node, &node.token(), SHOP, "time:day", &["events"]).await;
    command(&node, &["archive", "seal"]);
    let scanned = async |condition: &str| {
        let before = node
            .prometheus_value("ringtail_sql_scanned_rows_total")
            .await;
        rows(
            &client,
            &format!("SELECT count(*) FROM events WHERE {condition}"),
        )
        .await;
        node.prometheus_value("ringtail_sql_scanned_rows_total")
            .await
            - before
    };
    let all = scanned("true").await;
    for condition in [
        "site = 'shop.test'",
        "time > now() - INTERVAL '7 days'",
        "day >= current_date - 7",
        "day >= current_date - INTERVAL '7 days' OR time > to_timestamp('2026', 'YYYY')",
        "CAST(site AS TEXT) = 'shop.test'",
        "time AT TIME ZONE 'Asia/Tokyo' > localtimestamp - INTERVAL '7 days'",
    ] {
        assert!(scanned(condition).await < all / 4, "{condition}");
    }
    for zone in ["Pacific/Kiritimati", "Pacific/Pago_Pago"] {
        rows(&client, &format!("SET TIME ZONE '{zone}'")).await;
        for table in ALL_TABLES {
            let instants = [
                "time < '2015-05-18 06:30'",
                "CAST(time AS date) = '2015-05-19'",
            ];
            let days = [
                "day = '2015-05-18'",
                "day >= TIMESTAMPTZ '2015-05-20 00:00:00'",
                "day BETWEEN '2015-05-17' AND '2015-05-18'",
            ];
            for condition in days
                .iter()
                .chain(instants.iter().filter(|_| table != "metrics"))
            {
                let pruned = rows(
                    &client,
                    &format!("SELECT count(*) FROM {table} WHERE {condition}"),
                )
                .await;
                let unpruned = rows(
                    &client,
                    &format!("SELECT count(*) FILTER (WHERE {condition}) FROM {table}"),
                )
                .await;
                assert!(
                    pruned == unpruned && unpruned != ["0"],
                    "{zone} {table} {condition}: {pruned:?} {unpruned:?}"
                );
            }
        }
    }
}
