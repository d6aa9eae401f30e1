//! Tests of the dimensions `time:weekday` and `time:hour_of_day`. 2 March 2026 is a Monday.

use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit, in_march};

const WEEKDAY: &str = "time:weekday";
const HOUR: &str = "time:hour_of_day";

fn site(zone: &str, hits: &[Hit]) -> TestSite {
    let mut site = TestSite::new(zone);
    site.send(hits);
    site.checkpoint_and_roll_up();
    site
}

/// Visitor 1 comes on two Mondays and a Sunday, and visitor 2 stays past midnight on a Monday.
fn shop() -> TestSite {
    site(
        "UTC",
        &[
            hit("2026-03-02T09:10:00Z", 1, "/").from("Google"),
            hit("2026-03-02T09:11:00Z", 1, "/cart").from("Google"),
            hit("2026-03-02T23:50:00Z", 2, "/"),
            hit("2026-03-03T00:05:00Z", 2, "/cart"),
            hit("2026-03-09T09:30:00Z", 1, "/").from("Google"),
            hit("2026-03-09T10:30:00Z", 3, "/").from("Bing"),
            hit("2026-03-15T09:00:00Z", 1, "/").from("Bing"),
        ],
    )
}

fn in_2026(dimensions: &[&str]) -> Value {
    let mut query = in_march(&["events"], dimensions, json!([]));
    query["date_range"] = json!(["2026-01-01", "2026-10-31"]);
    query
}

#[test]
fn visitor_counts_once_in_a_weekday_or_hour_that_recurs() {
    let metrics = ["visitors", "visits", "pageviews", "bounces"];
    let table = |by: &[&str]| shop().table(in_march(&metrics, by, json!([])));
    assert_eq!(table(&[WEEKDAY]), "1: 3 4 5 2\n2: 1 0 1 0\n7: 1 1 1 1\n");
    assert_eq!(
        table(&[HOUR]),
        "0: 1 0 1 0\n9: 1 3 4 2\n10: 1 1 1 1\n23: 1 1 1 0\n"
    );
    assert_eq!(
        table(&[WEEKDAY, HOUR]),
        "1 | 9: 1 2 3 1\n1 | 10: 1 1 1 1\n1 | 23: 1 1 1 0\n2 | 0: 1 0 1 0\n7 | 9: 1 1 1 1\n"
    );
}

#[test]
fn cycles_combine_with_other_dimensions_and_filters() {
    let site = shop();
    let table =
        |by: &[&str], filters: Value| site.table(in_march(&["visitors", "events"], by, filters));
    assert_eq!(
        table(
            &["visit:source", WEEKDAY],
            json!([["is_not", "visit:source", ["Direct / None"]]])
        ),
        "Bing | 1: 1 1\nGoogle | 1: 1 3\nBing | 7: 1 1\n"
    );
    assert_eq!(
        table(
            &[HOUR, "event:page"],
            json!([["is", "visit:source", ["Google"]]])
        ),
        "9 | /: 1 2\n9 | /cart: 1 1\n"
    );
    assert_eq!(
        table(&["time:week", WEEKDAY], json!([])),
        "2026-03-02 | 1: 2 3\n2026-03-02 | 2: 1 1\n2026-03-09 | 1: 2 2\n2026-03-09 | 7: 1 1\n"
    );
}

#[test]
fn hours_are_ordered_as_numbers_and_compared_with_the_same_hour() {
    let mut query = in_march(&["events"], &[HOUR], json!([]));
    query["date_range"] = json!(["2026-03-09", "2026-03-15"]);
    query["order_by"] = json!([[HOUR, "desc"]]);
    query["include"] = json!({"compare": "previous_period"});
    assert_eq!(
        shop().table(query),
        "10: 1 (was 0, change null)\n9: 2 (was 2, change 0.0)\n"
    );
}

#[test]
fn cycles_follow_the_local_clock() {
    for (zone, times, expected) in [
        // Clocks skip 2:00 on 29 March and repeat it on 25 October.
        (
            "Europe/Berlin",
            &["03-29T00:59", "03-29T01:00", "10-25T00:30", "10-25T01:30"][..],
            "7 | 1: 1\n7 | 2: 2\n7 | 3: 1\n",
        ),
        // Noon in winter and in summer.
        (
            "America/New_York",
            &["01-05T17:00", "07-06T16:00"],
            "1 | 12: 2\n",
        ),
        // Midnight is at 18:30 UTC.
        (
            "Asia/Kolkata",
            &["03-01T18:29", "03-01T18:30", "03-01T19:29"],
            "1 | 0: 2\n7 | 23: 1\n",
        ),
        // On 5 April clocks go back from 2:00 to 1:30, and on 4 October they go forward from 2:00 to 2:30.
        (
            "Australia/Lord_Howe",
            &[
                "04-04T14:45",
                "04-04T15:15",
                "04-04T15:30",
                "10-03T15:29",
                "10-03T15:30",
                "10-03T16:00",
            ],
            "7 | 1: 3\n7 | 2: 2\n7 | 3: 1\n",
        ),
    ] {
        let hits = (1..)
            .zip(times)
            .map(|(visitor, time)| hit(&format!("2026-{time}:00Z"), visitor, "/"));
        assert_eq!(
            site(zone, &Vec::from_iter(hits)).table(in_2026(&[WEEKDAY, HOUR])),
            expected,
            "{zone}"
        );
    }
}

#[test]
fn group_conversion_rate_refers_to_the_visitors_of_the_weekday() {
    let mut site = shop();
    site.send(&[hit("2026-03-16T12:00:00Z", 4, "/").named("signup")]);
    site.checkpoint();
    let filters = json!([["is", "event:goal", ["Sign up"]]]);
    assert_eq!(
        site.table(in_march(&["group_conversion_rate"], &[WEEKDAY], filters)),
        "1: 25.0\n"
    );
}

#[test]
fn orders_and_refunds_have_their_own_weekday() {
    let sale = |time, name, order| {
        let sale = hit(time, 1, "/")
            .from("Google")
            .named(name)
            .with_revenue("USD", 10_000_000);
        sale.with_extras(json!({"order_id": order}))
    };
    let site = site(
        "UTC",
        &[
            sale("2026-03-02T10:00:00Z", "purchase", "A"),
            sale("2026-03-09T10:00:00Z", "purchase", "B"),
            sale("2026-03-11T10:00:00Z", "refund", "A"),
        ],
    );
    for (by, monday, wednesday) in [
        (&[WEEKDAY][..], json!(["1"]), json!(["3"])),
        (
            &[WEEKDAY, "visit:source"],
            json!(["1", "Google"]),
            json!(["3", "Google"]),
        ),
    ] {
        let report = site.query(in_march(&["orders", "net_revenue"], by, json!([])));
        let rows = report["results"].as_array().unwrap().iter();
        let rows = rows.map(|row| {
            json!([
                row["dimensions"],
                row["metrics"][0],
                row["metrics"][1]["value"]
            ])
        });
        assert_eq!(
            Vec::from_iter(rows),
            [json!([monday, 2, 20.0]), json!([wednesday, 0, -10.0])]
        );
    }
}

#[test]
fn cycles_are_rejected_in_filters_and_beyond_their_limits() {
    let mut site = shop();
    site.rejection(in_march(&["events"], &[], json!([["is", WEEKDAY, ["1"]]])));
    site.rejection(in_march(&["events"], &[HOUR, HOUR], json!([])));
    let mut ages = in_2026(&[HOUR]);
    ages["date_range"] = json!(["0001-01-01", "9000-12-30"]);
    site.rejection(ages);
    site.expire("2026-03-05T00:00:00Z");
    site.rejection(in_march(&["events"], &[WEEKDAY], json!([])));
}
