//! Tests that counting the visits of a block together gives the same rows as counting each visit alone.

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use crate::site::{Hit, TestSite, engine, hit, in_march};

/// Returns a few days of visits, some of which cross an hour or have only engagement on a page.
fn traffic(seed: u64) -> Vec<Hit> {
    let (mut random, mut hits) = (ChaCha8Rng::seed_from_u64(seed), Vec::new());
    for _ in 0..150 {
        let (visitor, mut seconds) = (
            random.random_range(0..40),
            random.random_range(0..3 * 86_400),
        );
        let country = *["DE", "FR"].choose(&mut random).unwrap();
        for _ in 0..random.random_range(1..7) {
            seconds += random.random_range(0..400);
            let page = format!("/{}", random.random_range(0..30));
            let view = hit("2026-03-01T00:00:00Z", visitor, &page)
                .at(country)
                .later(seconds);
            let title = *["", "Pans", "Mugs"].choose(&mut random).unwrap();
            let title = json!({"title": title});
            hits.push(match random.random_range(0..9) {
                0 => view.engaged(random.random_range(0..100), 2_000),
                1 => view.named("signup").with("plan", "pro"),
                2 => view
                    .with("plan", "pro")
                    .with("layout", "b")
                    .with_extras(title),
                3 => view
                    .named("renewal")
                    .without_browser()
                    .passive()
                    .with_order_records(),
                4 => {
                    let names = [(); 3].map(|()| ["Pan", "Mug", "Jar"].choose(&mut random));
                    let items = names.map(|name| json!({"name": name, "quantity": 1}));
                    view.named("view_item")
                        .with("layout", "a")
                        .with_extras(json!({"items": items}))
                }
                // The first devices are shared.
                5 if visitor < 5 => view.by_user(["kim", "sam"].choose(&mut random).unwrap()),
                5 if visitor < 20 => view.by_user(["ada", "eve", "joe"][visitor as usize % 3]),
                _ => view.with_extras(title),
            });
        }
    }
    hits
}

#[test]
fn a_filter_that_needs_whole_visits_and_excludes_none_changes_no_row() {
    let metrics = [
        "visitors",
        "visits",
        "events",
        "pageviews",
        "time_on_page",
        "scroll_depth",
    ];
    let of_visits = [
        "visitors",
        "visits",
        "events",
        "users",
        "bounce_rate",
        "visit_duration",
    ];
    let cases = [
        (&metrics[..], &["event:page"][..]),
        (&metrics[..], &["time:day", "event:page"]),
        (&metrics[..3], &["event:name"]),
        (&metrics[..3], &["time:hour", "event:props:plan"]),
        (&metrics[..3], &["event:title"]),
        (&metrics[..3], &["event:props"]),
        (&metrics[..3], &["item:name"]),
        (&of_visits[..], &[]),
        (&of_visits[..], &["time:day", "visit:country"]),
        (&of_visits[..], &["visit:number"]),
    ];
    let filters = [
        json!(["is", "visit:country", ["DE"]]),
        json!(["is_not", "visit:visitor_type", ["returning"]]),
        json!(["contains", "event:page", ["1"]]),
        json!(["is_not", "item:name", ["Pan"]]),
        json!(["not", ["is", "event:goal", ["Sign up"]]]),
    ];
    // The prefilter cannot decide a condition on the exit page.
    let never = json!(["is", "visit:exit_page", ["/unused"]]);
    for seed in 0..ringtail_testkit::scaled(12) {
        let mut site = TestSite::new("Asia/Kolkata");
        site.add_goal("Sign up", "signup");
        site.send(&traffic(seed.into()));
        for store in [
            |_: &mut TestSite| {},
            TestSite::checkpoint,
            TestSite::checkpoint_and_roll_up,
        ] {
            store(&mut site);
            site.reports = engine(1 << 30);
            for (metrics, by) in cases {
                for (index, filter) in filters.iter().enumerate() {
                    let tests_events = index >= 2;
                    let metrics = if tests_events { &metrics[..3] } else { metrics };
                    let undecided = if tests_events {
                        filter.clone()
                    } else {
                        json!(["or", [filter, never]])
                    };
                    let together = site.table(in_march(metrics, by, json!([filter])));
                    let alone =
                        site.table(in_march(metrics, by, json!([undecided, ["not", never]])));
                    let rows_min = if tests_events || by.is_empty() { 1 } else { 2 };
                    assert!(
                        together.lines().count() >= by.len().max(rows_min),
                        "seed {seed}: {by:?} {filter}"
                    );
                    assert_eq!(together, alone, "seed {seed}: {by:?} {filter}");
                }
            }
        }
    }
}
