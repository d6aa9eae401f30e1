//! Tests that orders and items in SQL agree with reports.

use anyhow::{bail, ensure};
use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};
use tokio_postgres::Client;

use super::{FAST_CHECKPOINTS, SHOP, command, connect, event, rows, send_visits};
use crate::support::{TestNode, wait_for};

/// Statements about the events of [`fill_shop`], with their results. `$` stands for the site.
const EXPECTED_RESULTS: [(&str, &[&str]); 10] = [
    (
        "SELECT order_id, user_id, amount::int, currency, gross_revenue::int, refunds::int, net_revenue::int, \
         revenue_currency, item_quantity, visit_campaign FROM orders WHERE site = $ ORDER BY 1",
        &[
            "A ann 24 USD 12 2 10 EUR 3 spring",
            "B NULL 10 GBP 30 NULL NULL EUR 0 NULL",
            "C NULL 500 JPY 500 0 500 JPY 0 NULL",
        ],
    ),
    (
        "SELECT order_id, id, name, category, variant, price::int, currency, quantity, item_revenue::int, \
         revenue_currency, visit_source FROM items WHERE site = $ ORDER BY id",
        &[
            "A m Mug Kitchen blue 10 USD 2 10 EUR letter",
            "A p NULL NULL NULL NULL USD 1 NULL NULL letter",
        ],
    ),
    ("SELECT count(*) FROM orders WHERE site = $", &["3"]),
    (
        "SELECT order_id, refunds::int, entry_page FROM orders o JOIN visits v ON v.id = visit_id \
         WHERE o.site = $ AND v.site = $ AND o.time < now() - INTERVAL '1 day'",
        &["A 2 /find"],
    ),
    (
        "SELECT name, revenue::int, currency FROM events WHERE site = $ AND order_id = 'A' ORDER BY 1",
        &["purchase 24 USD", "repeated_order NULL NULL"],
    ),
    (
        "SELECT title, search_term FROM events WHERE site = $ AND title IS NOT NULL",
        &["Größen mug"],
    ),
    (
        "SELECT (SELECT count(*) FROM events WHERE site = $), sum(events), sum(orders), sum(item_quantity), \
         sum((gross_revenue_by_currency ->> 'EUR')::numeric)::int FROM metrics WHERE site = $",
        &["45 45 3 3 42"],
    ),
    (
        "SELECT count(*) FROM metrics WHERE site = $ AND orders IS NULL",
        &["0"],
    ),
    (
        "SELECT orders, net_revenue, net_revenue_currency, (net_revenue_by_currency ->> 'EUR')::numeric::int \
         FROM report($, 'all', 'orders,net_revenue')",
        &["3 NULL CHF,EUR,JPY 40"],
    ),
    (
        "SELECT name, item_quantity, item_revenue::int, item_revenue_currency \
         FROM report($, 'all', 'item_quantity,item_revenue', 'event:name,item:name') WHERE item_name = 'Mug'",
        &["purchase 2 10 EUR"],
    ),
];

/// Returns an order that the table converts, one with its own rate and one without a rate, with a repeat and refunds.
fn shop_events(site: &str) -> Vec<Value> {
    let sale = |order, amount, currency| json!({"order_id": order, "revenue": {"amount": amount, "currency": currency}});
    let (mut first, mut rated) = (sale("A", 24, "USD"), sale("B", 10, "GBP"));
    first["user_id"] = json!("ann");
    first["items"] = json!([
        {"id": "m", "name": "Mug", "category": "Kitchen", "variant": "blue", "price": 10, "quantity": 2},
        {"id": "p"},
    ]);
    rated["revenue"]["rate"] = json!(3);
    let search = json!({"title": "Größen", "search_term": "mug"});
    let events = [
        (
            "a",
            1_800,
            "pageview",
            "/find?utm_source=letter&utm_campaign=spring",
            search,
        ),
        ("a", 1_799, "identify", "/", json!({"user_id": "ann"})),
        ("a", 1_798, "purchase", "/", json!({"order_id": "A"})),
        ("a", 1_797, "purchase", "/", first),
        ("a", 3, "refund", "/", sale("A", 4, "USD")),
        ("b", 2, "purchase", "/", rated),
        ("b", 1, "refund", "/", sale("B", 1, "CHF")),
        ("c", 1, "Sale", "/", sale("C", 500, "JPY")),
    ];
    let events = events.map(|(visitor, minutes, name, page, mut fields)| {
        let mut event = event(site, visitor, minutes, name, page);
        event
            .as_object_mut()
            .unwrap()
            .append(fields.as_object_mut().unwrap());
        event
    });
    events.into()
}

/// Adds a reporting currency, a rate and orders to a site that has the events of [`send_visits`].
pub(super) async fn fill_shop(node: &TestNode, key: &str, site: &str) {
    let day = (Timestamp::now() - SignedDuration::from_hours(72)).strftime("%F");
    let events = json!({"site": site, "events": shop_events(site)});
    for (method, path, body) in [
        (
            Method::PATCH,
            &*format!("/api/v1/sites/{site}"),
            json!({"currency": "EUR"}).to_string(),
        ),
        (Method::POST, "/api/v1/rates", format!("Date,USD\n{day},2")),
        (Method::POST, "/api/v1/events", events.to_string()),
    ] {
        let (status, response) = node.send(method, path, Some(key), body).await;
        assert!(status.is_success(), "{path}: {response}");
    }
}

/// Waits for the expected results, because late events join their visits at a checkpoint.
pub(super) async fn wait_for_sales(client: &Client, site: &str) {
    for (sql, expected) in EXPECTED_RESULTS {
        let sql = sql.replace('$', &format!("'{site}'"));
        wait_for(async || {
            let found = rows(client, &sql).await;
            ensure!(found == expected, "{sql}: {found:?}");
            Ok(())
        })
        .await;
    }
}

#[tokio::test]
async fn orders_agree_with_reports_in_the_log_in_the_archive_and_after_reprocessing() {
    // With one partition, both sites' rows are in the same objects.
    let node = TestNode::in_process_with(&[("RINGTAIL_PARTITIONS", "1"), FAST_CHECKPOINTS[0]]);
    let (token, sites) = (node.token(), [SHOP, "other.test"]);
    for site in sites {
        command(&node, &["site", "add", site]);
        send_visits(&node, &token, site, "early").await;
    }
    // The first object has no extras.
    seal(&node, 1).await;
    for site in sites {
        fill_shop(&node, &token, site).await;
    }
    let key = command(&node, &["key", "add", "--scope", "read", "--site", SHOP]);
    let client = connect(&node, &key).await;
    wait_for_sales(&client, SHOP).await;
    for table in ["orders", "items"] {
        let sites = format!("SELECT DISTINCT site FROM {table}");
        assert_eq!(rows(&client, &sites).await, [SHOP]);
        assert!(
            rows(&client, &format!("{sites} WHERE site = 'other.test'"))
                .await
                .is_empty()
        );
    }
    seal(&node, 2).await;
    wait_for_sales(&client, SHOP).await;
    command(&node, &["reprocess", "--site", SHOP]);
    command(&node, &["reprocess", "switch", "--site", SHOP]);
    wait_for_sales(&client, SHOP).await;
}

/// Seals the archive until it has this many objects of events.
async fn seal(node: &TestNode, objects: usize) {
    wait_for(async || {
        let paths = command(node, &["archive", "ls", "--paths"]);
        if paths.matches("table=events").count() < objects {
            command(node, &["archive", "seal"]);
            bail!("expected {objects} objects: {paths}");
        }
        Ok(())
    })
    .await;
}
