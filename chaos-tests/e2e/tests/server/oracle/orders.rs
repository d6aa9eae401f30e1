//! A shop with logins, repeated orders, refunds and items, whose reports are recomputed by `orders.sql`.

use std::{fs, path::Path};

use jiff::Timestamp;
use rand::{
    Rng as _,
    seq::{IndexedRandom as _, SliceRandom as _},
};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};

use super::{HOUR_MS, Rows, by_values, differences};
use crate::support::{
    TestNode,
    duckdb::duckdb,
    ring::{BROWSER, wait_until},
    with_fields,
};

pub(super) const SITE: &str = "orders.test";
const PEOPLE: usize = 30;
/// Each person has at most one visit per device in each of these periods of three hours.
const PERIODS: i64 = 20;

/// A table of `orders.sql`, and the metrics that its aggregates compute.
type Report = (&'static str, &'static [&'static str], &'static str);
const TRAFFIC: Report = (
    "counted",
    &["users", "visitors", "events", "total_revenue", "lcp_p75"],
    "count(DISTINCT person), count(DISTINCT device) FILTER (is_attended), count(*), total(own_amount, currency), quantile_disc(lcp, 0.75)",
);
const VISITS: Report = (
    "counted",
    &["visits"],
    "count(DISTINCT (device, visit)) FILTER (is_attended)",
);
const SALES: Report = (
    "sales",
    &[
        "orders",
        "gross_revenue",
        "refunds",
        "net_revenue",
        "average_order_value",
    ],
    "count(paid), total(paid, currency), total(refunded, currency), total(coalesce(paid, -refunded), currency), mean_of(paid, currency)",
);
const ITEMS_SOLD: Report = (
    "sold_items",
    &["orders", "item_quantity", "item_revenue"],
    "count(DISTINCT order_id), sum(item.quantity)::INT, total(item.price * item.quantity * rate, currency)",
);
const ITEM_EVENTS: Report = (
    "event_items",
    &["events", "users"],
    "count(DISTINCT id), count(DISTINCT person)",
);
const QUERIES: [(Report, &[&str]); 11] = [
    (TRAFFIC, &[]),
    (TRAFFIC, &["time:day", "visit:source"]),
    (TRAFFIC, &["event:name", "event:title", "event:search_term"]),
    (VISITS, &["visit:source"]),
    (VISITS, &["visit:number", "visit:first_source"]),
    (SALES, &[]),
    (SALES, &["time:day", "visit:source"]),
    (SALES, &["visit:visitor_type", "visit:first_source"]),
    (ITEMS_SOLD, &["item:id", "item:name"]),
    (ITEMS_SOLD, &["item:category", "visit:source"]),
    (ITEM_EVENTS, &["item:category", "event:name"]),
];

/// The queries on the shop, with their metrics and expected rows.
pub(super) struct OrdersOracle(Vec<(Value, &'static [&'static str], Rows)>);

impl OrdersOracle {
    /// Creates the site, sends its events in a random order and computes the expected reports.
    pub(super) async fn create(nodes: &[TestNode], random: &mut ChaCha8Rng) -> Self {
        let node = &nodes[0];
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
            .await;
        node.admin(
            Method::PATCH,
            &format!("/api/v1/sites/{SITE}"),
            json!({"currency": "EUR"}),
        )
        .await;
        let now_ms = Timestamp::now().as_millisecond();
        let mut shop = Shop {
            random,
            now_ms,
            events: Vec::new(),
        };
        (0..PEOPLE).for_each(|person| shop.add_person(person));
        shop.events.shuffle(shop.random);
        for events in shop.events.chunks(100) {
            let response = node
                .admin(
                    Method::POST,
                    "/api/v1/events",
                    json!({"site": SITE, "events": events}),
                )
                .await;
            assert!(
                response["left_out"].is_null() && response["dropped"] == json!([]),
                "{response}"
            );
        }
        Self::recompute(&shop.events, now_ms)
    }

    /// Runs each query on all days, and on the returning visitors of yesterday.
    fn recompute(events: &[Value], now_ms: i64) -> Self {
        let date = |days_ago: i64| {
            Timestamp::from_millisecond(now_ms - days_ago * 24 * HOUR_MS)
                .unwrap()
                .strftime("%F")
                .to_string()
        };
        let returning = format!(
            r#""time:day" = '{}' AND "visit:visitor_type" = 'returning'"#,
            date(1)
        );
        let scopes = [
            ([date(3), date(0)], json!([]), "true"),
            (
                [date(1), date(1)],
                json!([["is", "visit:visitor_type", ["returning"]]]),
                &returning,
            ),
        ];
        let mut queries = Vec::new();
        for ((table, metrics, aggregates), dimensions) in QUERIES {
            // A visit counts only on its first day, which the condition on events does not express.
            let scope_count = if metrics == VISITS.1 { 1 } else { 2 };
            for (range, filters, condition) in &scopes[..scope_count] {
                let columns: String = dimensions
                    .iter()
                    .map(|name| format!("{name:?}, "))
                    .collect();
                let sql = format!(
                    "SELECT {columns}{aggregates} FROM {table} WHERE {condition} GROUP BY ({})",
                    columns.trim_end_matches(", ")
                );
                let body = json!({"site_id": SITE, "date_range": range, "metrics": metrics, "dimensions": dimensions, "filters": filters});
                queries.push((body, metrics, sql));
            }
        }
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("events.json"), json!(events).to_string()).unwrap();
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/server/oracle/orders.sql");
        let statements = queries.iter().map(|(.., sql)| (sql.clone(), json!(sql)));
        let found = duckdb(folder.path(), &file, &statements.collect());
        let expected = queries.into_iter().map(|(body, metrics, sql)| {
            let rows = found[&sql].as_array().unwrap().iter().map(|row| {
                let mut values = row.as_array().unwrap().clone();
                let numbers = values.split_off(values.len() - metrics.len());
                (values, numbers)
            });
            let rows = by_values(rows);
            assert!(!rows.is_empty(), "{sql}");
            (body, metrics, rows)
        });
        Self(expected.collect())
    }

    /// Waits until a node has merged the late events, and asserts that its reports are as expected.
    pub(super) async fn check(&self, node: &TestNode, token: &str) {
        for (body, metrics, expected) in &self.0 {
            let mut report = Value::Null;
            wait_until(async || {
                (_, report) = node
                    .send(Method::POST, "/api/v2/query", Some(token), body.to_string())
                    .await;
                report["meta"]["pending_late"] == 0 && report["meta"]["is_fresh"] == true
            })
            .await;
            let rows = report["results"].as_array().unwrap().iter().map(|row| {
                ["dimensions", "metrics"]
                    .map(|name| row[name].as_array().unwrap().clone())
                    .into()
            });
            let differences = differences(metrics, &by_values(rows), expected);
            assert!(differences.is_empty(), "{body}: {differences:#?}");
        }
    }
}

struct Shop<'a> {
    random: &'a mut ChaCha8Rng,
    now_ms: i64,
    events: Vec<Value>,
}

impl Shop<'_> {
    fn add_person(&mut self, person: usize) {
        let user = json!({"user_id": format!("user {person}")});
        let device = |number: u8| json!({"visitor": format!("device {person} {number}"), "user_agent": BROWSER});
        for period in 1..=PERIODS {
            let start_ms =
                self.now_ms - period * 3 * HOUR_MS + self.random.random_range(0..HOUR_MS);
            let own = device(self.random.random_range(0..2));
            match self.random.random_range(0..25) {
                0 | 1 => self.add_visit(start_ms, &own, &own),
                2 => {
                    // The person is logged in on both devices at once.
                    for number in 0..2 {
                        let device = device(number);
                        self.add_visit(
                            start_ms + i64::from(number),
                            &device,
                            &with_fields(device.clone(), user.clone()),
                        );
                    }
                }
                3 | 4 => {
                    // The sender drops the visitor id at login, and may send the link much later.
                    self.add_visit(start_ms, &own, &user);
                    if self.random.random_bool(0.7) {
                        let time_ms = self.random.random_range(start_ms..self.now_ms);
                        self.add("identify", time_ms, &own, &user);
                    }
                }
                _ => {}
            }
        }
    }

    fn add_visit(&mut self, start_ms: i64, browser: &Value, buyer: &Value) {
        let source = ["", "?utm_source=spring", "?utm_source=autumn"]
            .choose(self.random)
            .unwrap();
        let view = json!({
            "url": format!("https://{SITE}/{source}"), "title": (["Home", "Gifts"].choose(self.random)),
            "search_term": self.random.random_bool(0.3).then_some("wok"), "vitals": {"lcp": self.random.random_range(500..6_000)},
        });
        self.add("pageview", start_ms, browser, &view);
        let items: Vec<Value> = (0..self.random.random_range(1..4))
            .map(|_| self.item())
            .collect();
        self.add(
            "add_to_cart",
            start_ms + 60_000,
            browser,
            &json!({"items": items}),
        );
        if self.random.random_bool(0.25) {
            return;
        }
        let (currency, rate) = *[("EUR", None), ("JPY", None), ("JPY", Some(0.006))]
            .choose(self.random)
            .unwrap();
        let (order_id, amount) = (
            format!("order {}", self.events.len()),
            self.random.random_range(10..900),
        );
        let order = json!({"order_id": order_id, "items": items, "revenue": {"amount": amount, "currency": currency, "rate": rate}});
        self.add("purchase", start_ms + 400_000, buyer, &order);
        // The page may be reloaded, and the shop's server may report the order first.
        for (sender, delay_ms) in [(buyer, 500_000), (&json!({}), 390_000)] {
            if self.random.random_bool(0.4) {
                self.add("purchase", start_ms + delay_ms, sender, &order);
            }
        }
        if self.random.random_bool(0.3) {
            let refund = json!({"order_id": order_id, "revenue": {"amount": amount / 2, "currency": currency}});
            let time_ms = self.random.random_range(start_ms + HOUR_MS..self.now_ms);
            self.add("refund", time_ms, &json!({}), &refund);
        }
    }

    fn item(&mut self) -> Value {
        let number = self.random.random_range(1..7);
        json!({"id": format!("sku {number}"), "name": format!("Product {number}"), "category": format!("Shelf {}", number % 2),
            "price": number * 7, "quantity": self.random.random_range(1..4)})
    }

    fn add(&mut self, name: &str, time_ms: i64, sender: &Value, fields: &Value) {
        let event = json!({"id": self.events.len(), "name": name, "time": time_ms});
        let event = with_fields(event, sender.clone());
        self.events.push(with_fields(event, fields.clone()));
    }
}
