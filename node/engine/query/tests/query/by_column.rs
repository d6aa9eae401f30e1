//! Tests that counting a block by column gives the same rows as counting each visit alone.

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
            hits.push(match random.random_range(0..6) {
                0 => view.engaged(random.random_range(0..100), 2_000),
                1 => view.named("signup").with("plan", "pro"),
                2 => view.with("plan", "pro").with_extras(title),
                3 => view
                    .named("renewal")
                    .without_browser()
                    .passive()
                    .with_order_records(),
                _ => view.with_extras(title),
            });
        }
    }
    hits
}

#[test]
fn a_filter_that_tests_every_event_and_excludes_none_changes_no_row() {
    let metrics = [
        "visitors",
        "visits",
        "events",
        "pageviews",
        "time_on_page",
        "scroll_depth",
    ];
    let cases = [
        (&metrics[..], &["event:page"][..]),
        (&metrics[..], &["time:day", "event:page"]),
        (&metrics[..3], &["event:name"]),
        (&metrics[..3], &["time:hour", "event:props:plan"]),
        (&metrics[..3], &["event:title"]),
    ];
    for seed in 0..ringtail_testkit::scaled(12) {
        let mut site = TestSite::new("Asia/Kolkata");
        site.send(&traffic(seed.into()));
        for store in [
            |_: &mut TestSite| {},
            TestSite::checkpoint,
            TestSite::checkpoint_and_roll_up,
        ] {
            store(&mut site);
            site.reports = engine(1 << 30);
            for (metrics, by) in cases {
                let (of_visits, of_events) = (
                    json!(["is", "visit:country", ["DE"]]),
                    json!(["is_not", "event:name", ["unused"]]),
                );
                let by_column = site.table(in_march(metrics, by, json!([of_visits])));
                let alone = site.table(in_march(metrics, by, json!([of_visits, of_events])));
                assert!(by_column.lines().count() > 1, "seed {seed}: {by:?}");
                assert_eq!(by_column, alone, "seed {seed}: {by:?}");
            }
        }
    }
}
