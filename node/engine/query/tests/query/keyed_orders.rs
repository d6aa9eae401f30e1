//! Tests that a browser's copy of an order with a key supplies its visit and nothing else.

use ringtail_api_model::AnalysisKind;
use ringtail_proto::subject_hash::key_of;
use serde_json::json;

use crate::site::{Hit, TestSite, hit, in_every_order, in_march};

/// Returns a copy of order 1 without a key, at a day and time of March.
fn copy(time: &str, visitor: u64, euros: i64) -> Hit {
    let event = hit(&format!("2026-03-{time}:00Z"), visitor, "/")
        .with_order_records()
        .with_lasting_id();
    event
        .named("purchase")
        .with_revenue("EUR", euros * 1_000_000)
        .with_extras(json!({"order_id": "1"}))
}

fn keyed_order() -> Hit {
    let extras = json!({"order_id": "1", "trusted": true});
    copy("04T10:00", 9, 50)
        .without_browser()
        .following_user()
        .by_user("kim")
        .with_extras(extras)
}

#[test]
fn only_a_copy_that_agrees_with_the_order_supplies_an_earlier_visit() {
    let guess = |time| copy(time, 2, 1).from("Guess");
    for (copies, expected) in [
        (
            [guess("02T10:00"), guess("03T10:00")],
            "2026-03-04 | Direct / None: 1 1\n",
        ),
        (
            [guess("04T09:30"), copy("04T10:01", 1, 50).from("Ad")],
            "2026-03-04 | Ad: 1 1\n",
        ),
        (
            [guess("02T10:00"), copy("04T10:01", 1, 45).from("Ad")],
            "2026-03-04 | Ad: 1 1\n",
        ),
        (
            [guess("02T10:00"), copy("04T01:00", 1, 50).from("Ad")],
            "2026-03-04 | Ad: 1 1\n",
        ),
    ] {
        let [first, second] = copies;
        for site in in_every_order([keyed_order(), first, second]) {
            let purchases = json!([["is", "event:name", ["purchase"]]]);
            let query = in_march(
                &["events", "orders"],
                &["time:day", "visit:source"],
                purchases,
            );
            assert_eq!(site.table(query), expected);
        }
    }
}

#[test]
fn an_order_has_the_properties_that_the_key_has_sent() {
    let first = copy("04T10:01", 1, 50).with("plan", "free");
    let reload = copy("04T10:02", 1, 50).with("plan", "trial");
    for site in in_every_order([keyed_order().with("plan", "pro"), first, reload]) {
        let query = in_march(&["events", "orders"], &["event:props:plan"], json!([]));
        assert_eq!(site.table(query), "pro: 2 1\ntrial: 1 0\n");
    }
}

#[test]
fn an_anonymous_device_belongs_to_the_user_of_its_order() {
    let laptop = hit("2026-03-02T10:00:00Z", 2, "/")
        .with_order_records()
        .with_lasting_id()
        .by_user("kim");
    for site in in_every_order([laptop.from("Ad"), keyed_order(), copy("04T10:01", 1, 50)]) {
        assert_eq!(
            site.table(in_march(&["visitors", "users", "buyers"], &[], json!([]))),
            ": 2 1 1\n"
        );
        let row = &site.analysis(AnalysisKind::Attribution, json!({}))["rows"][0];
        assert_eq!(
            json!([row["label"], row["first_touch"]["conversions"]]),
            json!(["Ad", 1.0])
        );
    }
}

#[test]
fn a_guessed_order_id_does_not_link_a_device_to_the_buyer() {
    let laptop = hit("2026-03-02T10:00:00Z", 2, "/")
        .with_order_records()
        .by_user("kim");
    for site in in_every_order([laptop, keyed_order(), copy("04T10:01", 1, 1)]) {
        assert_eq!(site.table(in_march(&["users"], &[], json!([]))), ": 2\n");
    }
}

#[test]
fn a_device_with_its_own_user_is_not_divided_by_the_id_of_a_server() {
    let login = hit("2026-03-02T10:00:00Z", 1, "/")
        .with_order_records()
        .with_lasting_id()
        .by_user("app-7");
    for site in in_every_order([login, keyed_order(), copy("04T10:01", 1, 50)]) {
        assert_eq!(site.table(in_march(&["users"], &[], json!([]))), ": 1\n");
    }
}

#[test]
fn an_alias_without_a_key_does_not_merge_the_users_of_updates() {
    let mut site = TestSite::new("UTC");
    for (visitor, user) in [(1, "kim"), (2, "lee")] {
        let order =
            copy("04T10:00", visitor, 50).with_extras(json!({"order_id": user, "trusted": true}));
        site.send(&[
            order.clone(),
            order.later(60).named("order_update").by_user(user),
        ]);
    }
    let alias = hit("2026-03-04T11:00:00Z", 3, "/")
        .with_order_records()
        .named("identify")
        .by_user("lee");
    site.send(&[alias
        .unverified()
        .with_extras(json!({"former_user": key_of(b"kim")}))]);
    assert_eq!(site.table(in_march(&["buyers"], &[], json!([]))), ": 2\n");
}

#[test]
fn many_devices_without_a_key_do_not_take_an_order_from_its_visit() {
    let login = |device| {
        hit("2026-03-04T09:55:00Z", device, "/")
            .with_order_records()
            .with_lasting_id()
            .by_user("kim")
    };
    let mut site = TestSite::new("UTC");
    site.send(&Vec::from_iter(
        (100..170).map(|device| login(device).unverified()),
    ));
    site.send(&[login(1).from("Ad"), keyed_order()]);
    assert_eq!(
        site.table(in_march(&["orders"], &["visit:source"], json!([]))),
        "Ad: 1\n"
    );
}

#[test]
fn a_guessed_copy_with_another_name_leaves_the_revenue_with_the_name_of_the_order() {
    let guess = |visitor, name| copy("04T10:01", visitor, 1).named(name);
    for site in in_every_order([
        keyed_order(),
        guess(1, "pageview"),
        guess(2, "Order Completed"),
    ]) {
        assert_eq!(
            site.table(in_march(&["orders"], &["event:name"], json!([]))),
            "purchase: 1\n"
        );
    }
}
