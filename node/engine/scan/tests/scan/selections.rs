//! Tests that a scan gives the same result if it decodes only the visits with the attributes of its filter.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use ringtail_analytics::Dimension;
use ringtail_scan::{Field, Filter, Matcher, Measure, Scan, ScanError, ScanQuery};

use crate::{
    joined_days::scan,
    queries::{run_query, text},
    sources::{cache, source},
    support::{HOUR, Hit, MINUTE, MONDAY, view},
    windows::{query, stored},
};

fn is(dimension: Dimension, value: &'static str) -> Filter {
    Filter::Value(
        Field::Dimension(dimension),
        Matcher::new(move |it| it == value).with_key(value),
    )
}

/// Returns visits whose attributes change after their first event. Many cross an hour, and some hours have hundreds.
fn changing_visits() -> Vec<Hit> {
    let visits = (0..900_i64).flat_map(|number| {
        let start = MONDAY + 22 * HOUR + number * 16_000;
        [0, 1].map(|step| Hit {
            country: format!("C{}", (number + step) % 7),
            browser: format!("B{}", (number + step) % 3),
            ..view(
                1 + number as u64,
                start + step * 20 * MINUTE,
                &format!("/{step}"),
            )
            .via(&((number + step) % 11).to_string())
        })
    });
    visits.collect()
}

#[test]
fn scans_with_one_filter_share_the_visits_that_it_selects() {
    // Only the first event has the source, and some visits cross an hour or midnight.
    let hits = (0..400).flat_map(|number| {
        let (visitor, start) = (1 + number as u64, MONDAY + number * 7 * MINUTE);
        [
            view(visitor, start, "/").via(&(number % 12).to_string()),
            view(visitor, start + 20 * MINUTE, "/later"),
        ]
    });
    let (mut site, cache) = (stored(30, hits.collect()), cache());
    let from = |source: &'static str, by: &[Dimension]| {
        query(
            is(Dimension::Source, source),
            by,
            [0, 48],
            Measure::WholeVisits,
        )
    };
    let queries = [
        // This scan also skips the visits without properties, which the others need.
        (
            ScanQuery {
                group_by: vec![Field::PropertyName],
                ..from("0", &[])
            },
            false,
        ),
        (from("0", &[]), true),
        (from("0", &[Dimension::Country]), true),
        (from("0", &[Dimension::ExitPage]), false),
        (from("0", &[Dimension::Page]), false),
        (
            ScanQuery {
                filter: Filter::All(vec![
                    from("0", &[]).filter,
                    Filter::Value(
                        Field::Dimension(Dimension::Page),
                        Matcher::new(|it| it == "/later"),
                    ),
                ]),
                ..from("0", &[])
            },
            false,
        ),
        (from("1", &[Dimension::Country]), false),
    ];
    let expected = queries
        .each_ref()
        .map(|(query, _)| text(&run_query(&site, query, 1)));
    site.join_days(usize::MAX);
    for ((query, is_shared), expected) in queries.iter().zip(expected) {
        let (found, read_bytes) = scan(&site, &cache, query, 64 << 20);
        assert_eq!(
            (text(&found), read_bytes == 0),
            (expected, *is_shared),
            "{query:?}"
        );
    }
}

#[test]
fn selections_keep_whole_visits_and_unlisted_events_under_conditions_on_several_attributes() {
    let bots = [(5_000, "3"), (5_001, "4")]
        .into_iter()
        .flat_map(|(visitor, source)| {
            (0..1_010).map(move |step| view(visitor, MONDAY + 23 * HOUR + step, "/").via(source))
        });
    let hours = stored(30, changing_visits().into_iter().chain(bots).collect());
    let joined = [1, usize::MAX].map(|block_events| {
        let mut site = hours.clone();
        site.join_days(block_events);
        site
    });
    let (source, country, browser) = (
        is(Dimension::Source, "4"),
        is(Dimension::Country, "C2"),
        is(Dimension::Browser, "B1"),
    );
    let not_source = Filter::Not(Box::new(source.clone()));
    let filters = [
        (source.clone(), true),
        (
            Filter::All(vec![not_source.clone(), country.clone(), browser]),
            true,
        ),
        (not_source, false),
        (Filter::Any(vec![source, country]), false),
    ];
    for (filter, is_selective) in filters {
        let queries = [Dimension::Page, Dimension::Browser, Dimension::ExitPage]
            .map(|by| query(filter.clone(), &[by], [0, 48], Measure::WholeVisits));
        let expected = queries
            .each_ref()
            .map(|it| scan(&hours, &cache(), it, 64 << 20).0);
        for (site, window_bytes) in joined.iter().zip([1, 64 << 20]) {
            let cache = cache();
            for (index, (query, expected)) in queries.iter().zip(&expected).enumerate() {
                let (found, read_bytes) = scan(site, &cache, query, window_bytes);
                assert!(!found.rows.is_empty(), "{query:?}");
                assert_eq!(text(&found), text(expected), "{query:?}");
                assert_eq!(read_bytes == 0, is_selective && index == 1, "{query:?}");
            }
        }
    }
}

#[test]
fn a_scan_that_is_cancelled_while_it_selects_visits_caches_no_selection() {
    let (mut site, has_tested) = (
        stored(30, changing_visits()),
        Arc::new(AtomicBool::new(false)),
    );
    let flag = Arc::clone(&has_tested);
    let matcher = Matcher::slow(move |it| {
        flag.store(true, Relaxed);
        it == "4"
    });
    let query = query(
        Filter::Value(Field::Dimension(Dimension::Source), matcher.with_key("4")),
        &[],
        [0, 48],
        Measure::WholeVisits,
    );
    let expected = text(&run_query(&site, &query, 1));
    site.join_days(usize::MAX);
    let (state, cache, is_cancelled) = (site.state().view(), cache(), || has_tested.load(Relaxed));
    let mut cancelled = source(&state, &site.rows, &cache);
    cancelled.is_cancelled = &is_cancelled;
    has_tested.store(false, Relaxed);
    assert!(matches!(
        Scan::new(&query).run(&cancelled),
        Err(ScanError::Cancelled)
    ));
    assert_eq!(text(&scan(&site, &cache, &query, 64 << 20).0), expected);
}
