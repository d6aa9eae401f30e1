//! Tests that retention changes no report about the days that it keeps.

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use ringtail_analytics::DAY_MS;
use ringtail_api_model::AnalysisKind;
use ringtail_proto::subject_hash::key_of;
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit, millis};

const NOW: &str = "2026-04-01T12:00:00Z";
const USERS: [&str; 8] = ["ann", "bo", "cy", "di", "ed", "flo", "gus", "hal"];

fn midnight(day: u64) -> String {
    format!("2026-03-{day:02}T00:00:00Z")
}

fn view(day: u64, device: u64) -> Hit {
    hit(&midnight(day), device, "/")
        .with_order_records()
        .with_lasting_id()
}

/// Generates a month with rare logins, shared devices, an alias, visits across midnight, renewals and late refunds.
fn shop(random: &mut ChaCha8Rng) -> Vec<Hit> {
    let alias = view(2, 1)
        .named("identify")
        .by_user("bo")
        .with_extras(json!({"former_user": key_of(b"ann")}));
    let mut hits = vec![alias, hit(NOW, 999, "/")];
    for number in 0..150 {
        let (day, device) = (random.random_range(1..31), random.random_range(0..45));
        let minute = if number % 4 == 0 {
            1_430
        } else {
            random.random_range(0..1_400)
        };
        let start = view(day, device)
            .later(minute * 60 + number)
            .at(["DE", "FR"].choose(random).unwrap());
        let user = match device {
            0..14 => Some(USERS[device as usize % 8]),
            14..17 => USERS.choose(random).copied(),
            _ => None,
        };
        hits.push(
            start
                .clone()
                .from(["", "Ad", "Mail"].choose(random).unwrap()),
        );
        hits.push(start.clone().later(1_200));
        hits.extend(
            user.filter(|_| random.random_bool(0.4))
                .map(|user| start.clone().later(9).by_user(user)),
        );
        if random.random_bool(0.4) {
            let extras = json!({"order_id": format!("#{number}"), "trusted": true});
            let order = start
                .later(30)
                .with_revenue("EUR", 9_000_000)
                .with_extras(extras);
            let order = if number % 7 == 0 {
                order.without_browser().named("renewal")
            } else {
                order.named("signup")
            };
            let refund = order.clone().named("refund").with_revenue("EUR", 2_000_000);
            hits.push(refund.later(random.random_range(0..31 - day) * 86_400 + 5));
            hits.push(order.with("plan", ["pro", "free"].choose(random).unwrap()));
        }
    }
    hits
}

/// Returns the reports that depend on earlier days, for the rest of March from a day on.
fn reports(site: &TestSite, day: u64) -> Vec<String> {
    let range = json!([format!("2026-03-{day:02}"), "2026-03-31"]);
    let table = |metrics: &[&str], by: &[&str], filters: Value| {
        site.table(json!({"site_id": "example.com", "date_range": range, "metrics": metrics, "dimensions": by, "filters": filters}))
    };
    let analysis = |kind, mut options: Value| {
        options["date_range"] = range.clone();
        let mut response = site.analysis(kind, options);
        response["meta"].take();
        response.to_string()
    };
    let filters = json!([
        ["is", "event:props:plan", ["pro"]],
        ["is_not", "visit:country", ["FR"]]
    ]);
    vec![
        table(&["users", "buyers"], &["time:week"], json!([])),
        table(
            &["visits", "users"],
            &["visit:number", "visit:first_source"],
            json!([]),
        ),
        table(
            &["net_revenue"],
            &["visit:source", "visit:visitor_type"],
            json!([]),
        ),
        table(&["refunds"], &["event:goal"], filters),
        analysis(AnalysisKind::Retention, json!({})),
        analysis(
            AnalysisKind::Retention,
            json!({"cohort": "first_order", "dimension": "visit:first_source"}),
        ),
        analysis(AnalysisKind::Attribution, json!({})),
    ]
}

fn site_with(hits: &[Hit]) -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(hits);
    site.checkpoint();
    site
}

#[test]
fn kept_days_are_unchanged_by_summaries_expiry_and_a_rebuild() {
    for seed in 0..ringtail_testkit::scaled(16) {
        let mut hits = shop(&mut ChaCha8Rng::seed_from_u64(seed.into()));
        let (whole, mut site) = (site_with(&hits), site_with(&hits));
        if seed % 2 == 1 {
            site.use_link_index(1 << 30);
            site.reports.window_bytes = 1;
        }
        let check = |site: &TestSite, day, stage| {
            for (found, expected) in reports(site, day).into_iter().zip(reports(&whole, day)) {
                assert_eq!(found, expected, "seed {seed}, from day {day}, {stage}");
            }
        };
        let (mut log, mut first_day) = (Vec::new(), 1);
        for day in [9, 10, 21] {
            let summaries = site.summarize(&midnight(day));
            assert_eq!(site.summarize(&midnight(day)), [], "seed {seed}");
            check(&site, first_day, "summarized");
            log.push((summaries, site.expire_with(&midnight(day), true)));
            site.restart();
            check(&site, day, "expired");
            first_day = day;
        }
        site.use_link_index(1 << 30);
        let deleted_before_ms = millis(&midnight(first_day)).0 - DAY_MS;
        hits.retain(|hit| hit.time.0 >= deleted_before_ms);
        let mut rebuilt = site_with(&hits);
        for (mut summaries, commands) in log {
            summaries.retain(|it| it.needed_until_ms >= deleted_before_ms);
            rebuilt.store(&summaries);
            commands.into_iter().for_each(|it| rebuilt.command(it));
            rebuilt.restart();
        }
        check(&rebuilt, first_day, "rebuilt");
    }
}

#[test]
fn a_summary_lasts_only_while_its_person_is_active_on_a_kept_day() {
    let mut site = site_with(&[
        view(1, 1),
        view(1, 2).by_user("kim"),
        view(10, 1),
        view(14, 3),
    ]);
    for (today, visitor, kept_from, expected) in [(15, 1, 5, 1), (22, 4, 12, 1), (28, 5, 18, 0)] {
        site.send(&[view(today, visitor)]);
        site.summarize(&midnight(kept_from));
        site.expire_with(&midnight(kept_from), true);
        assert_eq!(site.summary_rows(), expected, "on day {today}");
    }
}

#[test]
fn the_longest_lookback_credits_an_expired_visit() {
    let click = hit("2025-04-01T10:00:00Z", 1, "/")
        .with_order_records()
        .with_lasting_id()
        .from("Ad");
    let mut site = site_with(&[
        click,
        view(20, 1).named("purchase").with_revenue("EUR", 9),
        hit(NOW, 999, "/"),
    ]);
    let rows = |site: &TestSite| {
        site.analysis(AnalysisKind::Attribution, json!({"lookback_days": 365}))["rows"].take()
    };
    let expected = rows(&site);
    assert_eq!(expected[0]["label"], "Ad");
    site.summarize(&midnight(1));
    site.expire_with(&midnight(1), true);
    assert_eq!(rows(&site), expected);
}

#[test]
fn refunds_under_a_filter_on_the_events_of_an_expired_visit_are_not_exact() {
    let order = view(1, 1)
        .named("purchase")
        .with_revenue("EUR", 9)
        .with_extras(json!({"order_id": "1"}));
    let mut site = site_with(&[
        view(1, 1),
        order.clone().later(20 * 86_400).named("refund"),
        order,
        hit(NOW, 999, "/"),
    ]);
    site.summarize(&midnight(10));
    site.expire_with(&midnight(10), true);
    let page = json!(["is", "event:page", ["/"]]);
    for (filter, is_exact) in [(json!(["has_done", page]), false), (page, true)] {
        let query = json!({"site_id": "example.com", "date_range": ["2026-03-10", "2026-03-31"], "metrics": ["refunds"], "filters": [filter]});
        assert_eq!(site.query(query)["meta"]["is_exact"], is_exact);
    }
}

#[test]
fn orders_beyond_the_limits_of_an_analysis_expire_without_summaries_and_keep_their_totals() {
    let sales = (0..20).flat_map(|number| {
        let order = view(2, number)
            .named("purchase")
            .with_revenue("EUR", 9_000_000)
            .with_extras(json!({"order_id": format!("A{number}")}));
        [order.clone().named("refund").later(10 * 86_400), order]
    });
    let mut site = site_with(&Vec::from_iter(sales.chain([view(20, 99)])));
    let totals = || json!({"site_id": "example.com", "date_range": ["2026-03-01", "2026-03-31"], "metrics": ["orders", "refunds"]});
    let expected = site.table(totals());
    site.reports.limit_rows(10);
    assert_eq!(
        site.summarize_within_limits(&midnight(10)),
        (Vec::new(), false)
    );
    site.expire_with(&midnight(10), true);
    assert_eq!(site.table(totals()), expected);
}
