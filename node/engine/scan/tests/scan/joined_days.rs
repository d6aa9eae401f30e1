//! Tests that a day gives the same result from its joined block as from its hours.

use std::sync::atomic::Ordering::Relaxed;

use ringtail_analytics::Dimension;
use ringtail_proto::{HourStart, RowWrite, SiteRow, stored::ZoneTransition};
use ringtail_scan::{Field, Filter, Matcher, Measure, Scan, ScanCache, ScanQuery, ScanResult};

use crate::{
    queries::{run_query, text},
    sources::{cache, on_two_threads, source},
    support::{HOUR, MINUTE, MONDAY, TestSite, settings, view},
    windows::{long_visits, query, stored, stored_with},
};

fn by_pages(hours: [i64; 2]) -> ScanQuery {
    query(
        Filter::everything(),
        &[Dimension::Source, Dimension::ExitPage],
        hours,
        Measure::WholeVisits,
    )
}

/// Returns the result of a scan, and the size of the data that it has read.
pub fn scan(
    site: &TestSite,
    cache: &ScanCache,
    query: &ScanQuery,
    window_bytes: usize,
) -> (ScanResult, usize) {
    let state = site.state().view();
    let mut source = source(&state, &site.rows, cache);
    (source.limits.window_bytes, source.run_on_threads) = (window_bytes, &on_two_threads);
    (
        Scan::new(query).run(&source).unwrap(),
        source.read_bytes.load(Relaxed),
    )
}

#[test]
fn joined_days_give_the_rows_of_their_hours_in_any_window_and_zone() {
    for (timeout_minutes, gap_minutes, offset_seconds) in
        [(30, 25, 0), (30, 25, 19_800), (240, 200, -12_600)]
    {
        let mut settings = settings(timeout_minutes);
        settings.transitions = vec![ZoneTransition {
            from_ms: 0,
            offset_seconds,
        }];
        // The busy hour ends a block, and the hour without event lists is not joined.
        let busy = (100..400)
            .map(|visitor| view(visitor, MONDAY + 73 * HOUR, "/busy"))
            .chain([view(400, MONDAY + 130 * HOUR, "/old").before_event_lists()]);
        let site = stored_with(
            settings,
            long_visits(gap_minutes).into_iter().chain(busy).collect(),
        );
        let joined = [1, 40, usize::MAX].map(|block_events| {
            let mut site = site.clone();
            site.join_days(block_events);
            site
        });
        for hours in [[0, 200], [30, 60], [24, 48], [25, 110]] {
            let query = by_pages(hours);
            let expected = text(&run_query(&site, &query, 2));
            for window_bytes in (0..14).map(|step| (2_000.0 * 1.6_f64.powi(step)) as usize) {
                for (run, site) in joined.iter().enumerate() {
                    let (found, _) = scan(site, &cache(), &query, window_bytes);
                    assert_eq!(
                        text(&found),
                        expected,
                        "hours {hours:?}, windows of {window_bytes} bytes, run {run}"
                    );
                }
            }
        }
    }
}

#[test]
fn a_joined_day_replaces_its_hours_and_follows_late_events() {
    let mut hits = long_visits(25);
    hits.push(view(500, MONDAY + 370 * HOUR, "/"));
    let (mut site, cache, query) = (stored(30, hits), cache(), by_pages([0, 390]));
    let before = run_query(&site, &query, 1);
    site.join_days(usize::MAX);
    let mut without_hours = site.clone();
    without_hours
        .rows
        .retain(|row, _| !matches!(row, SiteRow::Rows(_)));
    assert_eq!(
        text(&scan(&without_hours, &cache, &query, 64 << 20).0),
        text(&before)
    );
    site.apply_at(
        MONDAY + 401 * HOUR,
        &[view(500, MONDAY + 370 * HOUR + MINUTE, "/late")],
    );
    site.checkpoint();
    let expected = text(&run_query(&site, &query, 2));
    assert_ne!(expected, text(&before));
    for run in 0..2 {
        assert_eq!(
            text(&scan(&site, &cache, &query, 64 << 20).0),
            expected,
            "run {run}"
        );
        site.join_days(usize::MAX);
    }
}

#[test]
fn a_damaged_hour_is_not_joined_and_does_not_affect_the_others() {
    let hits = (0..24).map(|hour| view(1 + hour as u64, MONDAY + hour * HOUR, "/"));
    let (mut site, query) = (stored(30, hits.collect()), by_pages([11, 24]));
    let expected = text(&run_query(&site, &query, 2));
    site.join_days(usize::MAX);
    for (row, _) in site.joined_rows() {
        site.rows.remove(&row);
    }
    site.rows
        .get_mut(&SiteRow::Rows(HourStart(MONDAY + 10 * HOUR)))
        .unwrap()
        .truncate(20);
    site.join_days(usize::MAX);
    assert_eq!(
        site.joined_rows().len(),
        1 + 2 * 6,
        "a directory, and a block with its supplements on each side"
    );
    assert_eq!(text(&scan(&site, &cache(), &query, 64 << 20).0), expected);
    Scan::new(&by_pages([0, 24]))
        .run(&source(&site.state().view(), &site.rows, &cache()))
        .unwrap_err();
}

#[test]
fn the_hours_replace_a_damaged_or_missing_row_of_a_joined_day() {
    let mut intact = stored(30, long_visits(25));
    let sales = query(
        Filter::Value(Field::Revenue, Matcher::new(|_| true)),
        &[Dimension::Source],
        [30, 60],
        Measure::Revenue,
    );
    let queries =
        [by_pages([30, 60]), sales].map(|query| (text(&run_query(&intact, &query, 1)), query));
    intact.join_days(60);
    for (row, value) in intact.joined_rows() {
        let mut flipped = value.to_vec();
        flipped[value.len() / 2] ^= 1;
        for value in [Some(flipped.into()), None] {
            let mut site = intact.clone();
            site.write(vec![RowWrite { row, value }]);
            for (expected, query) in &queries {
                assert_eq!(
                    text(&scan(&site, &cache(), query, 1).0),
                    *expected,
                    "{row:?}"
                );
            }
        }
    }
}

#[test]
fn folded_values_make_only_the_visits_of_their_hour_inexact() {
    let flood = (0..12_000).map(|number| {
        view(
            10_000 + number / 20,
            MONDAY + 3 * HOUR + number as i64,
            &format!("/{number}"),
        )
    });
    let later = [50, 70].map(|minutes| view(9_000, MONDAY + 3 * HOUR + minutes * MINUTE, "/rare"));
    let (mut site, cache) = (stored(30, flood.chain(later).collect()), cache());
    site.join_days(usize::MAX);
    let filter = Filter::Value(
        Field::Dimension(Dimension::EntryPage),
        Matcher::new(|page| page == "/rare"),
    );
    // The second period has the end of a visit that begins in the capped hour.
    for (hours, lacks_values) in [([0, 24], true), ([4, 24], true), ([5, 24], false)] {
        let query = query(filter.clone(), &[], hours, Measure::WholeVisits);
        assert_eq!(
            scan(&site, &cache, &query, 64 << 20).0.lacks_values,
            lacks_values,
            "hours {hours:?}"
        );
    }
}
