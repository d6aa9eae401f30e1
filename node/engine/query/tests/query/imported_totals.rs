//! Tests of reports that include imported daily totals.

use ringtail_analytics::{
    DailyTotals, Dimension, Tally, TotalsAccuracy,
    TotalsColumn::{self, Bounces, DurationMs, Events, Pageviews, Visitors, Visits},
};
use ringtail_proto::stored::{ImportedTable, ImportedTotals, site_command::Change};
use ringtail_query::day_number;
use serde_json::{Value, json};

use crate::site::{TestSite, hit, in_march, rows};

/// Returns a table of a day in March. Each cell has a value, a column, a sum and a number of samples.
fn table(day: i8, dimension: Dimension, cells: &[(&str, TotalsColumn, u64, u64)]) -> ImportedTable {
    let mut totals = DailyTotals::default();
    for &(value, column, sum, samples) in cells {
        totals.columns.insert(column, TotalsAccuracy::Stated);
        let value = (value != "(other)").then(|| value.to_owned());
        totals.rows.entry(value).or_default()[column] = Tally { sum, samples };
    }
    ImportedTable {
        day: day_number(jiff::civil::date(2026, 3, day)),
        dimension: dimension.code(),
        totals: totals.encode(),
    }
}

/// Returns the totals of a day on which each visitor has one visit of a minute and two page views.
fn total(day: i8, visits: u64, bounces: u64) -> ImportedTable {
    let cells = [
        ("", Visitors, visits, 0),
        ("", Visits, visits, 0),
        ("", Pageviews, 2 * visits, 0),
        ("", Bounces, bounces, visits),
        ("", DurationMs, 60_000 * visits, visits),
    ];
    table(day, Dimension::Total, &cells)
}

fn import(import: u64, product: u32, tables: Vec<ImportedTable>) -> Change {
    Change::ImportedTotals(ImportedTotals {
        import,
        product,
        tables,
    })
}

#[rustfmt::skip]
fn history() -> Change {
    import(1, 0, vec![
        total(1, 6, 0),
        total(2, 2, 1),
        total(10, 500, 0),
        table(1, Dimension::Source, &[("Google", Visitors, 4, 0), ("", Visitors, 2, 0)]),
        table(2, Dimension::Source, &[("Bing", Visitors, 1, 0), ("(other)", Visitors, 1, 0)]),
        table(1, Dimension::Page, &[("/docs/a", Visitors, 2, 0), ("/docs/a", Pageviews, 5, 0)]),
        table(1, Dimension::EntryPage, &[("/docs/a", Bounces, 1, 4)]),
        table(1, Dimension::EventName, &[("signup", Visitors, 3, 0), ("signup", Events, 4, 0)]),
    ])
}

/// Returns a site with two bounces on 10 March, local time.
fn own_site() -> TestSite {
    let mut site = TestSite::new("America/New_York");
    site.send(&[
        hit("2026-03-11T01:00:00Z", 1, "/").from("Google"),
        hit("2026-03-11T01:00:00Z", 2, "/"),
    ]);
    site
}

fn site() -> TestSite {
    let mut site = own_site();
    site.command(history());
    site
}

fn with(mut query: Value, name: &str, value: Value) -> Value {
    query[name] = value;
    query
}

#[test]
fn days_without_own_page_views_are_added_from_their_numerators() {
    let site = site();
    let query = |by: &[&str]| {
        in_march(
            &["visitors", "bounce_rate", "visit_duration"],
            by,
            json!([]),
        )
    };
    let all = site.query(with(query(&[]), "date_range", json!("all")));
    assert_eq!(rows(&all), ": 10 30 48\n");
    assert_eq!(
        all["meta"]["imported_dates"],
        json!([["2026-03-01", "2026-03-02"]])
    );
    assert_eq!(all["meta"]["imports_included"], true);
    assert_eq!(all["meta"].get("imports_warning"), None);
    assert_eq!(
        site.table(query(&["time:week"])),
        "2026-03-01: 6 0 60\n2026-03-02: 2 50 60\n2026-03-09: 2 100 0\n"
    );
    assert_eq!(site.table(query(&["time:month"])), "2026-03-01: 10 30 48\n");
    assert_eq!(
        site.table(with(query(&[]), "include", json!({"imports": false}))),
        ": 2 100 0\n"
    );
}

#[test]
fn a_comparison_range_uses_imported_days() {
    let query = json!({"site_id": "example.com", "metrics": ["visitors"], "date_range": ["2026-03-06", "2026-03-10"],
        "include": {"compare": "previous_period"}});
    let response = site().at("2026-04-01T00:00:00Z").query(query);
    assert_eq!(rows(&response), ": 2 (was 8, change -75.0)\n");
    assert_eq!(response["meta"]["imported_dates"][0][0], "2026-03-01");
}

#[test]
#[rustfmt::skip]
fn one_dimension_can_be_grouped_and_filtered() {
    let site = site();
    let check = |metrics: &[&str], by: &[&str], filters, expected: &str| {
        assert_eq!(site.table(in_march(metrics, by, filters)), expected);
    };
    let shares = ["visitors", "percentage"];
    check(&shares, &["visit:source"], json!([]), "Google: 5 50.0\nDirect / None: 3 30.0\nBing: 1 10.0\n(other): 1 10.0\n");
    check(&shares, &["visit:source"], json!([["is_not", "visit:source", ["Google"]]]), "Direct / None: 3 75.0\nBing: 1 25.0\n");
    check(&["visitors"], &["time:day"], json!([["is", "visit:source", ["Google"]]]), "2026-03-01: 4\n2026-03-10: 1\n");
    check(&["pageviews", "bounce_rate"], &["event:page"], json!([]), "/docs/a: 5 25\n/: 2 100\n");
    check(&["events"], &["event:name"], json!([]), "pageview: 18\nsignup: 4\n");
    check(&["events", "conversion_rate"], &["event:goal"], json!([]), "Docs: 5 20.0\nSign up: 4 30.0\n");
    check(&["group_conversion_rate"], &["time:day"], json!([["is", "event:goal", ["Sign up"]]]), "2026-03-01: 50.0\n");
}

#[test]
#[rustfmt::skip]
fn the_response_says_what_the_totals_cannot_answer() {
    let (site, own) = (site(), own_site());
    let google = json!([["is", "visit:source", ["Google"]]]);
    for (query, reason) in [
        (in_march(&["visitors"], &["event:page"], google.clone()), "unsupported_query"),
        (in_march(&["visitors"], &["event:page", "visit:source"], json!([])), "unsupported_query"),
        (in_march(&["visitors"], &["visit:city"], json!([])), "unsupported_query"),
        (in_march(&["visitors"], &[], json!([["has_done", ["is", "event:page", ["/"]]]])), "unsupported_query"),
        (in_march(&["orders"], &[], json!([])), "unsupported_query"),
        (in_march(&["visitors"], &["time:hour"], json!([])), "unsupported_interval"),
    ] {
        let response = site.query(query.clone());
        assert_eq!(response["meta"]["imports_skip_reason"], reason, "{query}");
        assert_eq!(response["meta"]["imports_included"], false);
        assert!(response["meta"]["imports_warning"].is_string());
        assert_eq!(rows(&response), own.table(query));
    }
    let partial = site.query(in_march(&["visitors", "bounce_rate"], &[], google));
    assert_eq!(rows(&partial), ": 5 100\n");
    assert_eq!(partial["meta"]["metrics_without_imports"], json!(["bounce_rate"]));
    assert!(partial["meta"]["imports_warning"].as_str().unwrap().contains("(other)"));
}

#[test]
fn own_events_on_an_imported_day_are_not_counted_twice() {
    let mut site = TestSite::new("UTC");
    site.send(&[hit("2026-03-01T12:00:00Z", 1, "/").named("signup")]);
    site.command(history());
    let day = |metrics: &[&str], by: &[&str]| {
        site.table(with(
            in_march(metrics, by, json!([])),
            "date_range",
            json!("day"),
        ))
    };
    assert_eq!(
        day(&["visitors", "visits", "visit_duration"], &[]),
        ": 6 6 60\n"
    );
    assert_eq!(day(&["events"], &["event:goal"]), "Docs: 5\nSign up: 4\n");
}

#[test]
fn cached_results_and_the_state_hash_follow_an_import_and_its_removal() {
    let mut site = own_site();
    let query = in_march(
        &["visitors"],
        &[],
        json!([["contains", "visit:source", ["oo"]]]),
    );
    // The range is no longer in memory, so commands do not change the key of its cached result.
    site.send(&[hit("2026-04-05T12:00:00Z", 3, "/")]);
    site.restart();
    let before = (site.table(query.clone()), site.state_hash());
    site.command(history());
    assert_eq!(site.table(query.clone()), ": 5\n");
    assert_ne!(site.state_hash(), before.1);
    site.checkpoint();
    site.command(Change::RemoveTotals(1));
    assert_eq!((site.table(query), site.state_hash()), before);
}

#[test]
fn overlapping_imports_give_one_result_in_any_order_and_across_restarts() {
    let changes = [
        import(1, 0, vec![total(1, 6, 0), total(2, 2, 0)]),
        import(2, 0, vec![total(2, 5, 0)]),
        import(3, 1, vec![total(2, 90, 0), total(3, 7, 0)]),
    ];
    let query = in_march(&["visits"], &["time:day"], json!([]));
    let mut hashes = Vec::new();
    for order in [
        [0, 1, 2, 0],
        [0, 2, 1, 1],
        [1, 0, 2, 2],
        [1, 2, 0, 2],
        [2, 0, 1, 0],
        [2, 1, 0, 1],
    ] {
        for restart_after in 0..order.len() {
            let mut site = TestSite::new("UTC");
            for (position, change) in order.into_iter().enumerate() {
                site.command(changes[change].clone());
                if position == restart_after {
                    site.restart();
                }
            }
            hashes.push(site.state_hash());
            assert_eq!(
                site.table(query.clone()),
                "2026-03-01: 6\n2026-03-02: 5\n2026-03-03: 7\n"
            );
            site.command(Change::RemoveTotals(2));
            assert_eq!(
                site.table(query.clone()),
                "2026-03-01: 6\n2026-03-02: 2\n2026-03-03: 7\n"
            );
        }
    }
    hashes.dedup();
    assert_eq!(hashes.len(), 1);
}

#[test]
fn retention_keeps_the_totals_and_the_precedence_of_own_days() {
    let mut site = site();
    site.at("2026-05-01T00:00:00Z")
        .expire("2026-04-01T00:00:00Z");
    assert_eq!(site.table(in_march(&["visits"], &[], json!([]))), ": 10\n");
}

#[test]
#[rustfmt::skip]
fn an_invalid_command_changes_nothing() {
    let mut site = own_site();
    let hash = site.state_hash();
    site.command(import(u64::MAX, 0, vec![total(1, 1, 0)]));
    site.command(import(1, 0, vec![ImportedTable { day: 0, ..total(1, 1, 0) }]));
    site.command(import(1, 0, vec![ImportedTable { dimension: 32, ..total(1, 1, 0) }]));
    site.command(import(1, 0, vec![ImportedTable { totals: "\x01".into(), ..total(1, 1, 0) }]));
    assert_eq!(site.state_hash(), hash);
}
