//! Tests that the stored and the cached data of finished days give the results of their hours, and follow every change.

use ringtail_api_model::AnalysisKind;
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, engine, hit, in_march};

const START: &str = "2026-03-02T00:00:00Z";
const TODAY: &str = "2026-03-12T12:00:00Z";
/// The codes of the first row of a joined day, and of its first supplement.
const JOINED: u32 = 65_536;
const SUPPLEMENTS: u32 = JOINED + 4 * 4_096;

fn order(id: &str, visit: Hit) -> Hit {
    let extras = json!({"order_id": id, "items": [{"name": "Wok", "price_micros": 1_000_000, "quantity": 1}]});
    visit
        .named("purchase")
        .with_revenue("EUR", 1_000_000)
        .with_extras(extras)
}

/// Returns ten days of 40 returning visitors, whose visits often cross an hour or midnight.
fn shop(timezone: &str) -> TestSite {
    let mut site = TestSite::new(timezone);
    for number in 0..150 {
        let first = hit(START, 1 + number % 40, &format!("/{}", number % 7))
            .with_lasting_id()
            .later(number * 5_750);
        let (second, last) = (first.clone().later(1_500), first.clone().later(3_000));
        site.send(&[
            first
                .from(["Ad", "Mail", "Blog"][number as usize % 3])
                .with("layout", "a")
                .with_extras(json!({"title": format!("Page {}", number % 5)})),
            second
                .clone()
                .with_extras(json!({"search_term": format!("term {}", number % 4)})),
            second
                .later(1)
                .engaged(10, 500)
                .with_extras(json!({"lcp_ms": 1 + number})),
            if number % 4 == 0 {
                order(&format!("A-{number}"), last)
            } else {
                last
            },
        ]);
    }
    site.send(&[hit(TODAY, 1, "/").with_lasting_id()]);
    site.at("2026-03-12T15:00:00Z").checkpoint_and_roll_up();
    site
}

fn from_ads(metrics: &[&str], by: &[&str]) -> Value {
    in_march(metrics, by, json!([["is", "visit:source", ["Ad"]]]))
}

/// Returns the reports that joined days can answer without their hours.
fn reports() -> Vec<Value> {
    let all = |metrics, by| in_march(metrics, by, json!([]));
    vec![
        all(
            &["visits", "orders"],
            &["visit:number", "visit:first_source"],
        ),
        all(
            &["orders", "buyers", "net_revenue"],
            &["visit:source", "time:day"],
        ),
        all(&["events"], &["event:title", "event:page"]),
        all(&["visitors"], &["event:search_term"]),
        all(&["visitors", "item_revenue"], &["item:name"]),
        all(&["lcp_p75"], &["event:page"]),
        from_ads(&["visitors", "visit_duration", "net_revenue"], &[]),
        from_ads(&["visitors", "pageviews"], &["time:day"]),
        from_ads(&["visitors", "pageviews"], &["time:week"]),
    ]
}

fn tables(site: &TestSite) -> Vec<String> {
    let mixed = [
        ["event:title", "event:props:layout"],
        ["event:title", "event:search_term"],
    ]
    .map(|by| in_march(&["events"], &by, json!([])));
    let tables = Vec::from_iter(reports().into_iter().chain(mixed).map(|it| site.table(it)));
    assert!(tables.iter().all(|it| !it.is_empty()), "{tables:?}");
    tables
}

fn uncached_tables(site: &mut TestSite) -> Vec<String> {
    let cached = std::mem::replace(&mut site.reports, engine(64 << 20));
    let found = tables(site);
    site.reports = cached;
    found
}

#[test]
fn supplements_replace_the_hours_and_the_hours_replace_missing_supplements() {
    for timezone in ["UTC", "Asia/Kolkata"] {
        let mut site = shop(timezone);
        site.take_hours_scanned();
        reports().into_iter().for_each(|it| _ = site.table(it));
        let (hours, expected) = (site.take_hours_scanned(), tables(&site));
        // In the other zone, the last visits are on the current day, which is not joined.
        assert!(hours == 0 || timezone != "UTC", "{hours}");
        for first_code in [SUPPLEMENTS, JOINED] {
            site.remove_day_rows(first_code..);
            assert_eq!(
                uncached_tables(&mut site),
                expected,
                "{timezone}, without the rows from {first_code}"
            );
        }
    }
}

#[test]
fn cached_days_follow_new_visits_logins_refunds_and_late_events() {
    let mut site = shop("UTC");
    let today = |visitor| hit(TODAY, visitor, "/").with_lasting_id().from("Ad");
    let late = |visitor| {
        hit("2026-03-10T06:10:00Z", visitor, "/late")
            .with_lasting_id()
            .from("Ad")
    };
    let changes = [
        today(4),
        today(5).by_user("kim"),
        today(6).by_user("kim"),
        today(6).by_user("lee").later(60),
        today(7).by_user("lee"),
        today(8)
            .named("refund")
            .with_extras(json!({"order_id": "A-12"})),
        late(25),
        order("B-1", late(26)),
    ];
    let mut before = tables(&site);
    for (step, change) in changes.into_iter().enumerate() {
        site.send(&[change]);
        assert_eq!(tables(&site), uncached_tables(&mut site), "step {step}");
        site.checkpoint_and_roll_up();
        let after = tables(&site);
        assert_eq!(after, uncached_tables(&mut site), "step {step}, stored");
        assert_ne!(after, before, "step {step}");
        before = after;
    }
}

#[test]
fn a_repeated_report_reads_only_the_last_days_and_counts_a_returning_visitor_once() {
    let mut site = shop("UTC");
    let report = || from_ads(&["visitors", "visits", "orders"], &[]);
    site.take_days_read();
    assert_eq!(site.table(report()), ": 40 50 13\n");
    assert!(site.take_days_read() > 20);
    site.send(&[4, 41].map(|visitor| hit(TODAY, visitor, "/").with_lasting_id().from("Ad")));
    // It reads today, yesterday, and the day on which a visit of yesterday began.
    assert_eq!(
        (&*site.table(report()), site.take_days_read()),
        (": 41 52 13\n", 3)
    );
}

#[test]
fn unlisted_events_on_a_day_without_orders_leave_the_sales_exact() {
    let mut site = TestSite::new("UTC");
    site.send(&Vec::from_iter(
        (0..1_005).map(|second| hit(START, 1, "/").later(second)),
    ));
    site.send(&[order("A-1", hit(TODAY, 2, "/"))]);
    site.checkpoint_and_roll_up();
    assert_eq!(
        site.query(in_march(&["orders"], &["visit:source"], json!([])))["meta"]["is_exact"],
        true
    );
}

#[test]
fn a_refund_is_exact_unless_the_hour_of_its_earlier_order_has_unlisted_events() {
    for (ordered_at, is_exact) in [
        ("2026-02-27T10:40:00Z", false),
        ("2026-02-27T15:00:00Z", true),
    ] {
        let mut site = TestSite::new("UTC");
        site.send(&Vec::from_iter(
            (0..1_005).map(|second| hit("2026-02-27T10:00:00Z", 1, "/").later(second)),
        ));
        site.send(&[order("A-1", hit(ordered_at, 2, "/").from("Ad"))]);
        site.send(&[hit(TODAY, 3, "/")
            .named("refund")
            .with_extras(json!({"order_id": "A-1"}))]);
        site.checkpoint_and_roll_up();
        let report = site.query(in_march(&["refunds"], &["visit:source"], json!([])));
        assert_eq!(report["results"][0]["dimensions"], json!(["Ad"]));
        assert_eq!(report["meta"]["is_exact"], is_exact, "{ordered_at}");
    }
}

#[test]
fn an_explanation_reads_earlier_weeks_only_if_chance_does_not_explain_the_change() {
    let days_read = |extra_visitors: u64| {
        let mut site = TestSite::new("UTC");
        let steady = (0..560)
            .map(|number| hit("2026-01-05T01:00:00Z", 1 + number, "/").later(number * 8_640));
        let extra = (0..extra_visitors)
            .map(|number| hit("2026-03-01T23:00:00Z", 1_000 + number, "/").from("Ad"));
        site.send(&Vec::from_iter(
            steady.chain(extra).chain([hit(TODAY, 1, "/")]),
        ));
        site.checkpoint_and_roll_up();
        site.take_days_read();
        let answer = site.analysis(
            AnalysisKind::Changes,
            json!({"date_range": ["2026-02-23", "2026-03-01"]}),
        );
        assert_eq!(answer["is_significant"], extra_visitors > 1);
        site.take_days_read()
    };
    assert_eq!([1, 200].map(days_read), [14, 56]);
}
