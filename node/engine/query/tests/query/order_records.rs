//! Tests that an order has the newest statement of its most trusted sender, in every order of arrival.

use std::sync::Arc;

use ringtail_analytics::ReportingCurrency;
use ringtail_api_model::AnalysisKind;
use ringtail_proto::{CurrencyCode, ExchangeRate, RateTable};
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit, in_every_order, in_march, millis};

const MICROS: i64 = 1_000_000;
const SALES: [&str; 4] = ["orders", "gross_revenue", "refunds", "total_revenue"];

/// Returns an event of order 1 with a key, some minutes after 10:00 on 2 March. `fields` replaces its extras.
fn event(minute: u64, name: &'static str, euros: i64, fields: Value) -> Hit {
    let mut extras = json!({"order_id": "1", "trusted": true});
    extras
        .as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    let event = hit("2026-03-02T10:00:00Z", 1, "/")
        .later(minute * 60)
        .named(name)
        .with_extras(extras)
        .with_order_records();
    if euros == 0 {
        event
    } else {
        event.with_revenue("EUR", euros * MICROS)
    }
}

fn purchase(minute: u64, euros: i64) -> Hit {
    event(minute, "purchase", euros, json!({}))
}

fn update(minute: u64, order: Value) -> Hit {
    event(minute, "order_update", 0, json!({"order": order}))
}

fn numbers(site: &TestSite, query: Value) -> Vec<i64> {
    let response = site.query(query);
    let cells = response["results"][0]["metrics"].as_array().unwrap().iter();
    cells
        .map(|cell| cell.get("value").unwrap_or(cell).as_f64().unwrap_or(0.0) as i64)
        .collect()
}

/// Checks the [`SALES`] after each of the six orders in which three events can arrive.
#[track_caller]
fn check(hits: [Hit; 3], expected: [i64; 4]) {
    for (order, mut site) in in_every_order(hits).into_iter().enumerate() {
        assert_eq!(
            numbers(
                site.at("2026-04-01T00:00:00Z"),
                in_march(&SALES, &[], json!([]))
            ),
            expected,
            "permutation {order}"
        );
    }
}

#[test]
fn the_newest_statement_sets_the_amount_and_the_status() {
    let status = |minute, status| update(minute, json!({"status": status}));
    check(
        [
            purchase(0, 50),
            purchase(1, 60),
            event(600, "order_update", 70, json!({})),
        ],
        [1, 70, 0, 70],
    );
    check(
        [
            purchase(0, 50),
            event(5, "refund", 50, json!({})),
            status(600, "cancelled"),
        ],
        [0; 4],
    );
    check(
        [
            purchase(0, 50),
            status(300, "cancelled"),
            status(600, "placed"),
        ],
        [1, 50, 0, 50],
    );
    check(
        [
            event(0, "Payment Failed", 9, json!({"order_id": "2"})),
            purchase(1, 50),
            event(600, "Order Shipped", 55, json!({})),
        ],
        [1, 50, 0, 50],
    );
}

#[test]
fn a_refunded_total_includes_the_single_refunds() {
    for (total, expected) in [(20, 30), (30, 30), (45, 45), (500, 100)] {
        check(
            [
                purchase(0, 100),
                event(300, "refund", 30, json!({})),
                update(600, json!({"refunded_micros": total * MICROS})),
            ],
            [1, 100, expected, 100],
        );
    }
}

#[test]
fn a_refunded_total_covers_only_the_time_before_it() {
    let total = |minute, euros: i64| update(minute, json!({"refunded_micros": euros * MICROS}));
    check(
        [
            purchase(0, 100),
            total(60, 15),
            event(600, "refund", 20, json!({})),
        ],
        [1, 100, 35, 100],
    );
    let mut site = TestSite::new("UTC");
    site.send(&[purchase(0, 100), total(60, 15), total(40 * 24 * 60, 50)]);
    assert_eq!(numbers(&site, in_march(&["refunds"], &[], json!([]))), [15]);
}

#[test]
fn a_relayed_refund_and_a_later_step_change_nothing() {
    check(
        [
            purchase(0, 100),
            event(9, "refund", 30, json!({})),
            event(8, "refund", 30, json!({"order": {"is_relayed": true}})),
        ],
        [1, 100, 30, 100],
    );
    check(
        [
            (0, "Sale", 100),
            (5, "Gift Wrapped", 3),
            (9, "Item Returned", 30),
        ]
        .map(|(minute, name, euros)| event(minute, name, euros, json!({}))),
        [1, 100, 0, 100],
    );
}

#[test]
fn a_later_file_cancels_a_refunded_order_but_not_that_of_another_store() {
    let row =
        |minute, name, euros, order| event(minute, name, euros, json!({"order": order})).imported();
    let march = || {
        row(
            0,
            "purchase",
            50,
            json!({"document": "a", "updated_ms": 1, "status": "placed", "refunded_micros": 15 * MICROS}),
        )
    };
    let april = |minute, euros| {
        row(
            minute,
            "order_update",
            euros,
            json!({"document": "b", "updated_ms": 2, "status": "cancelled"}),
        )
    };
    check([march(), march(), april(0, 50)], [0; 4]);
    check(
        [march(), march(), april(2 * 24 * 60 + 1, 70)],
        [1, 50, 15, 50],
    );
}

#[test]
fn events_without_a_key_do_not_change_an_order_with_one() {
    let keyless = |name, euros| event(9, name, euros, json!({"trusted": false}));
    check(
        [
            purchase(0, 50),
            keyless("purchase", 1),
            keyless("refund", 50),
        ],
        [1, 50, 0, 50],
    );
    check(
        [
            purchase(0, 50),
            keyless("order_update", 1),
            keyless("Order Cancelled", 0),
        ],
        [1, 50, 0, 50],
    );
    check(
        [
            keyless("purchase", 50),
            event(5, "refund", 30, json!({})),
            keyless("Order Cancelled", 0),
        ],
        [1, 50, 30, 50],
    );
    let unconfirmed = |id| {
        event(
            1,
            "purchase",
            9,
            json!({"order_id": id, "trusted": false, "order": {"is_visit_only": true}}),
        )
    };
    check(
        [purchase(0, 50), unconfirmed("1"), unconfirmed("2")],
        [1, 50, 0, 50],
    );
}

#[test]
fn other_ids_join_orders_and_the_shop_outranks_an_analytics_export() {
    let shop = event(
        0,
        "purchase",
        75,
        json!({"order_id": "#1", "order": {"other_ids": ["5500"]}}),
    );
    check(
        [
            shop,
            event(1, "purchase", 69, json!({"order": {"is_relayed": true}})),
            event(
                2,
                "purchase",
                60,
                json!({"order_id": "5500", "trusted": false}),
            ),
        ],
        [1, 75, 0, 75],
    );
}

#[test]
fn lines_add_up_within_a_file_and_a_newer_file_replaces_them() {
    let line = |file: i64, item, euros, is_line_amount| {
        let order = json!({"document": file.to_string(), "updated_ms": file, "is_line_amount": is_line_amount});
        event(
            0,
            "purchase",
            euros,
            json!({"items": [{"id": item, "quantity": 1}], "order": order}),
        )
        .imported()
    };
    check(
        [
            line(1, "mug", 99, true),
            line(2, "mug", 10, true),
            line(2, "pan", 10, true),
        ],
        [1, 20, 0, 20],
    );
    check(
        ["mug", "pan", "pot"].map(|item| line(1, item, 30, false)),
        [1, 30, 0, 30],
    );
    check(
        [("mug", 5), ("pan", 10), ("pot", 10)].map(|(item, euros)| line(1, item, euros, false)),
        [1, 25, 0, 25],
    );
}

#[test]
fn totals_of_sales_outlive_retention() {
    let (mut site, day) = (TestSite::new("UTC"), 24 * 60);
    site.send(&[
        purchase(0, 100),
        event(day, "refund", 10, json!({})),
        event(20 * day, "refund", 5, json!({})),
        event(21 * day, "purchase", 40, json!({"order_id": "2"})),
    ]);
    site.at("2026-04-01T00:00:00Z").checkpoint();
    site.expire_with("2026-03-15T00:00:00Z", true);
    site.restart();
    let query = in_march(&SALES, &[], json!([]));
    assert!(site.query(query.clone())["meta"]["expired_before"].is_string());
    assert_eq!(numbers(&site, query), [2, 140, 15, 140]);
}

#[test]
fn a_funnel_follows_attempts_past_its_period_and_shows_the_open_ones() {
    let mut site = TestSite::new("UTC");
    let steps = [
        ("03-01", 1, "trial"),
        ("03-25", 2, "trial"),
        ("03-30", 3, "trial"),
        ("04-02", 2, "paid"),
        ("04-02", 4, "trial"),
    ];
    site.send(&steps.map(|(day, visitor, name)| {
        hit(&format!("2026-{day}T10:00:00Z"), visitor, "/")
            .named(name)
            .with_lasting_id()
    }));
    let steps = ["trial", "paid"].map(|name| json!(["is", "event:name", [name]]));
    let found = site.at("2026-04-03T00:00:00Z").analysis(
        AnalysisKind::Funnel,
        json!({"steps": steps, "within_seconds": 14 * 86_400}),
    );
    let (first, second) = (&found["steps"][0], &found["steps"][1]);
    assert_eq!(
        json!([
            first["visitors"],
            first["dropped"],
            first["open"],
            second["visitors"]
        ]),
        json!([3, 1, 1, 1])
    );
}

#[test]
fn a_copy_without_a_key_does_not_shrink_a_refund_with_one() {
    let keyless = |minute, euros| event(minute, "purchase", euros, json!({"trusted": false}));
    for refund in [
        event(5, "refund", 30, json!({})),
        update(5, json!({"refunded_micros": 30 * MICROS})),
    ] {
        check([keyless(0, 100), refund, keyless(9, 1)], [1, 1, 30, 1]);
    }
    check(
        [
            keyless(0, 100),
            event(5, "refund", 500, json!({})),
            keyless(9, 100),
        ],
        [1, 100, 100, 100],
    );
}

#[test]
fn events_without_a_key_neither_move_nor_block_an_order_with_one() {
    let keyless = |id: &str| json!({"trusted": false, "order_id": id});
    let mut site = TestSite::new("UTC");
    site.send(&Vec::from_iter((1..20).map(|signs| {
        let id = format!("{}1", "#".repeat(signs));
        event(0, "order_update", 1, keyless(&id))
    })));
    site.send(&[
        event(0, "purchase", 1, keyless("1")),
        event(2 * 24 * 60, "purchase", 50, json!({"order_id": "#1"})),
        event(3 * 24 * 60, "refund", 0, keyless("1")).with_revenue("USD", 900 * MICROS),
    ]);
    let mut query = in_march(&SALES[..3], &[], json!([]));
    query["date_range"] = json!(["2026-03-04", "2026-03-31"]);
    assert_eq!(numbers(site.at("2026-04-01T00:00:00Z"), query), [1, 50, 0]);
}

#[test]
fn an_order_keeps_a_limited_number_of_items_without_a_key() {
    let items = vec![json!({"id": "mug", "quantity": 1}); 200];
    let order = json!({"document": "lines", "is_line_amount": true});
    let line = event(
        0,
        "purchase",
        1,
        json!({"trusted": false, "items": items, "order": order}),
    );
    let mut site = TestSite::new("UTC");
    site.send(&vec![line; 12]);
    assert_eq!(
        numbers(&site, in_march(&["gross_revenue"], &[], json!([]))),
        [10]
    );
}

#[test]
fn a_goal_matches_the_sent_name_and_a_status_page_does_not_take_the_sale() {
    let mut site = TestSite::new("UTC");
    site.add_goal("Bought", "Order Completed");
    site.send(&[
        event(0, "Checkout Submitted", 50, json!({})).from("Google"),
        event(1, "purchase", 50, json!({"sent_name": "Order Completed"})).without_browser(),
        event(20 * 24 * 60, "purchase", 50, json!({"trusted": false})).from("Parcel"),
    ]);
    let goals = in_march(&["events"], &["event:goal"], json!([]));
    assert_eq!(site.table(goals), "Bought: 1\n");
    let sources = in_march(&["orders"], &["visit:source"], json!([]));
    assert_eq!(site.table(sources), "Google: 1\n");
    assert_eq!(
        numbers(&site, in_march(&SALES, &[], json!([]))),
        [1, 50, 0, 50]
    );
}

#[test]
fn refunds_on_kept_days_survive_the_expiry_of_their_order_and_a_rebuild() {
    let day = 24 * 60;
    let later = [
        update(20 * day, json!({"refunded_micros": 45 * MICROS})),
        event(21 * day, "refund", 0, json!({"order_id": "2"})),
        event(22 * day, "refund", 9, json!({"trusted": false})),
    ];
    let mut site = TestSite::new("UTC");
    site.send(&[
        purchase(0, 100),
        event(1, "purchase", 7, json!({"order_id": "2"})),
    ]);
    site.send(&later);
    site.at("2026-04-01T00:00:00Z").checkpoint();
    let commands = site.expire_with("2026-03-15T00:00:00Z", true);

    let mut rebuilt = TestSite::new("UTC");
    rebuilt.skip_event();
    rebuilt.skip_event();
    rebuilt.send(&later);
    for command in commands {
        rebuilt.at("2026-04-01T00:00:00Z").command(command);
        rebuilt.restart();
    }
    for site in [site, rebuilt] {
        assert_eq!(
            numbers(&site, in_march(&SALES[..3], &[], json!([]))),
            [2, 107, 52]
        );
    }
}

/// A rate of 2 before 10 March, and of 3 from then on.
#[derive(Debug)]
struct RisingRate;

impl RateTable for RisingRate {
    fn rate(&self, _: CurrencyCode, _: CurrencyCode, day: i64) -> Option<ExchangeRate> {
        let target = if day < millis("2026-03-10T00:00:00Z").utc_day() {
            2
        } else {
            3
        };
        Some(ExchangeRate { target, source: 1 })
    }

    fn revision(&self) -> u64 {
        0
    }
}

#[test]
fn a_refund_keeps_the_exchange_rate_of_its_expired_order() {
    let mut site = TestSite::new("UTC");
    site.info.currency = CurrencyCode::parse(b"USD").map(|code| ReportingCurrency {
        code,
        rates: Arc::new(RisingRate),
    });
    site.send(&[
        purchase(0, 100),
        event(20 * 24 * 60, "refund", 10, json!({})),
    ]);
    site.at("2026-04-01T00:00:00Z").checkpoint();
    site.expire_with("2026-03-15T00:00:00Z", true);
    assert_eq!(numbers(&site, in_march(&["refunds"], &[], json!([]))), [20]);
}
