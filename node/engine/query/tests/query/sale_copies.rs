//! Tests that a sale counts once and with its visit, even if it is late, follows very many events, has expired or has no order id.

use serde_json::json;

use crate::site::{Hit, TestSite, hit, in_every_order, in_march};

fn view(time: &str, visitor: u64) -> Hit {
    hit(&format!("2026-03-{time}:00Z"), visitor, "/")
        .with_order_records()
        .with_lasting_id()
}

/// Returns a sale that meets the goal `Sign up`.
fn sale(time: &str, visitor: u64, euros: i64) -> Hit {
    view(time, visitor)
        .named("signup")
        .with_revenue("EUR", euros * 1_000_000)
}

fn order(time: &str, visitor: u64, euros: i64, is_keyed: bool) -> Hit {
    let order =
        sale(time, visitor, euros).with_extras(json!({"order_id": "#1", "trusted": is_keyed}));
    if is_keyed {
        order.without_browser()
    } else {
        order
    }
}

/// Returns the rows of a report with its amounts as plain numbers.
fn table(site: &TestSite, metrics: &[&str], dimensions: &[&str]) -> Vec<String> {
    let response = site.query(in_march(metrics, dimensions, json!([])));
    let rows = response["results"].as_array().unwrap().iter().map(|row| {
        let cells = [&row["dimensions"], &row["metrics"]].map(|it| it.as_array().unwrap());
        let cells = cells
            .into_iter()
            .flatten()
            .map(|it| it.get("value").unwrap_or(it));
        Vec::from_iter(cells.map(|it| {
            it.as_str()
                .map_or_else(|| it.as_f64().unwrap_or(0.0).to_string(), str::to_owned)
        }))
        .join(" ")
    });
    let mut rows = Vec::from_iter(rows);
    rows.sort_unstable();
    rows
}

#[test]
fn an_order_after_a_thousand_events_keeps_its_visit_and_counts_once() {
    let views =
        Vec::from_iter((0..1_100).map(|second| view("04T10:00", 1).from("Ad").later(second)));
    for minute in ["05", "30"] {
        let time = format!("04T10:{minute}");
        let copies = [
            order(&time, 1, 40, false),
            order(&time, 1, 50, true).later(1),
            order(&time, 1, 40, false).later(2),
        ];
        for first in 0..=3 {
            let mut site = TestSite::new("UTC");
            for hits in [
                &copies[..first],
                &views,
                &copies[first..],
                &[view("05T10:00", 2)],
            ] {
                site.send(hits);
                site.restart();
            }
            assert_eq!(
                table(&site, &["orders", "gross_revenue"], &["visit:source"]),
                ["Ad 1 50"]
            );
            // Rollups answer the first two reports, and a scan the third.
            assert_eq!(
                table(&site, &["events", "total_revenue"], &["event:goal"]),
                ["Sign up 1 50"]
            );
            assert_eq!(
                table(&site, &["events", "total_revenue"], &["event:name"]),
                ["pageview 1101 0", "repeated_order 2 0", "signup 1 50"]
            );
            assert_eq!(
                table(&site, &["total_revenue"], &["event:goal", "visit:source"]),
                ["Sign up Ad 50"]
            );
        }
    }
}

#[test]
fn a_visit_lists_any_number_of_orders() {
    let orders = (0..1_500).map(|number| {
        sale("04T10:00", 1, 2)
            .from("Till")
            .later(number)
            .with_extras(json!({"order_id": format!("A{number}")}))
    });
    let mut site = TestSite::new("UTC");
    site.send(&Vec::from_iter(orders.chain([view("05T10:00", 2)])));
    site.restart();
    assert_eq!(
        table(
            &site,
            &["orders", "total_revenue"],
            &["event:goal", "visit:source"]
        ),
        ["Sign up Till 1500 3000"]
    );
}

#[test]
fn a_late_order_has_its_source_before_the_next_checkpoint() {
    let mut site = TestSite::new("UTC");
    site.send(&[view("04T10:00", 1).from("Ad"), view("05T10:00", 2)]);
    site.checkpoint();
    site.send(&[order("04T10:05", 1, 50, false)]);
    let response = site.query(in_march(&["orders"], &["visit:source"], json!([])));
    assert_eq!(response["meta"]["pending_late"], 1);
    assert_eq!(table(&site, &["orders"], &["visit:source"]), ["Ad 1"]);
}

#[test]
fn an_expired_order_does_not_count_again() {
    for (was_keyed, is_keyed, orders) in [
        (true, true, 0),
        (true, false, 0),
        (false, false, 0),
        (false, true, 1),
    ] {
        let (early, late) = (
            order("15T10:00", 1, 50, is_keyed),
            order("25T10:00", 1, 50, is_keyed),
        );
        for (before, after) in [(vec![early], vec![]), (vec![], vec![late])] {
            let (kept, original) = (
                [before, vec![view("20T10:00", 2)]].concat(),
                order("02T10:00", 1, 50, was_keyed),
            );
            let mut site = TestSite::new("UTC");
            site.send(&[vec![original], kept.clone()].concat());
            site.checkpoint();
            let commands = site.expire_with("2026-03-10T00:00:00Z", true);
            // A rebuilt generation has only the kept events.
            let mut rebuilt = TestSite::new("UTC");
            rebuilt.send(&kept);
            commands.into_iter().for_each(|it| rebuilt.command(it));
            for (stage, mut site) in [("expired", site), ("rebuilt", rebuilt)] {
                site.restart();
                site.send(&after);
                site.checkpoint();
                let query = json!({"site_id": "example.com", "date_range": ["2026-03-10", "2026-03-31"], "metrics": ["orders", "total_revenue"]});
                let metrics = &site.query(query)["results"][0]["metrics"];
                let found = (
                    metrics[0].as_i64(),
                    metrics[1]["value"].as_f64().unwrap_or(0.0),
                );
                assert_eq!(
                    found,
                    (Some(orders), 50.0 * orders as f64),
                    "{stage}: {was_keyed} {is_keyed} {after:?}"
                );
            }
        }
    }
}

#[test]
fn a_key_supplies_the_amount_and_the_properties_of_a_sale_without_an_order_id() {
    let keyed = sale("04T10:02", 9, 50)
        .with_guessable_id(7, true)
        .without_browser()
        .with("plan", "pro");
    for euros in [1, 50] {
        let keyless = sale("04T10:01", 1, euros)
            .with_guessable_id(7, false)
            .with("plan", "free");
        let mut site = TestSite::new("UTC");
        for hit in [
            view("04T10:00", 1).from("Ad"),
            keyless.clone(),
            keyed.clone(),
            keyed.clone(),
            keyless,
        ] {
            site.send(&[hit]);
            site.restart();
        }
        let by = ["event:goal", "visit:source", "event:props:plan"];
        assert_eq!(
            table(&site, &["events", "total_revenue"], &by),
            ["Sign up Ad pro 1 50"]
        );
        assert_eq!(
            table(&site, &["visits", "orders", "total_revenue"], &[]),
            ["1 0 50"]
        );
    }
}

#[test]
fn the_revenue_of_a_sale_with_a_key_does_not_depend_on_the_order_of_arrival() {
    let keyed = sale("04T10:02", 9, 50)
        .with_guessable_id(7, true)
        .without_browser();
    for guess in [sale("04T10:01", 1, 1), sale("02T10:00", 1, 1)] {
        let hits = [
            guess.with_guessable_id(7, false),
            keyed.clone(),
            view("04T10:03", 2),
        ];
        for site in in_every_order(hits) {
            assert_eq!(
                table(
                    &site,
                    &["events", "total_revenue"],
                    &["event:goal", "time:day"]
                ),
                ["Sign up 2026-03-04 1 50"]
            );
        }
    }
}

#[test]
fn a_sale_from_an_offline_queue_is_merged_with_a_copy_that_is_days_later() {
    let keyed = sale("25T10:00", 9, 50)
        .with_guessable_id(7, true)
        .without_browser()
        .by_user("kim");
    let mut site = TestSite::new("UTC");
    site.send(&[view("25T09:00", 2)]);
    site.send(&[sale("23T10:00", 1, 50).with_guessable_id(7, false), keyed]);
    site.checkpoint();
    assert_eq!(
        table(&site, &["events", "total_revenue"], &["event:goal"]),
        ["Sign up 1 50"]
    );
}

#[test]
fn an_id_that_is_used_again_after_a_week_makes_another_sale() {
    let mut site = TestSite::new("UTC");
    for day in ["04", "11"] {
        let time = format!("{day}T10:00");
        site.send(&[
            sale(&time, 1, 1).with_guessable_id(7, false),
            sale(&time, 9, 50)
                .later(1)
                .with_guessable_id(7, true)
                .without_browser(),
        ]);
    }
    site.checkpoint();
    assert_eq!(
        table(&site, &["events", "total_revenue"], &["event:goal"]),
        ["Sign up 2 100"]
    );
}
