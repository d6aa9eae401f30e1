//! Tests that a day gives the same result from its joined block as from its hours.

use std::sync::atomic::Ordering::Relaxed;

use ringtail_analytics::Dimension;
use ringtail_proto::{HourStart, SiteRow, stored::ZoneTransition};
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
fn scan(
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
        // The busy hour keeps some days from being joined in the smaller windows.
        let busy = (100..400).map(|visitor| view(visitor, MONDAY + 73 * HOUR, "/busy"));
        let site = stored_with(
            settings,
            long_visits(gap_minutes).into_iter().chain(busy).collect(),
        );
        for hours in [[0, 200], [30, 60], [24, 48], [25, 110]] {
            let query = by_pages(hours);
            let expected = text(&run_query(&site, &query, 2));
            for window_bytes in (0..14).map(|step| (2_000.0 * 1.6_f64.powi(step)) as usize) {
                let cache = cache();
                for run in 0..3 {
                    let (found, _) = scan(&site, &cache, &query, window_bytes);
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
fn a_day_is_joined_on_its_second_read_and_follows_late_events() {
    let mut hits = long_visits(25);
    hits.push(view(500, MONDAY + 370 * HOUR, "/"));
    let (mut site, cache, query) = (stored(30, hits), cache(), by_pages([0, 390]));
    let [(before, from_hours), (_, joining), (_, from_days)] =
        [(); 3].map(|()| scan(&site, &cache, &query, 64 << 20));
    assert!(
        joining > from_hours.max(from_days),
        "{from_hours} {joining} {from_days}"
    );
    site.apply_at(
        MONDAY + 401 * HOUR,
        &[view(500, MONDAY + 370 * HOUR + MINUTE, "/late")],
    );
    site.checkpoint();
    let expected = text(&run_query(&site, &query, 2));
    assert_ne!(expected, text(&before));
    for run in 0..3 {
        assert_eq!(
            text(&scan(&site, &cache, &query, 64 << 20).0),
            expected,
            "run {run}"
        );
    }
}

#[test]
fn a_damaged_hour_does_not_affect_the_next_day() {
    let hits = (0..48).map(|hour| view(1 + hour as u64, MONDAY + hour * HOUR, "/"));
    let (mut site, query) = (stored(30, hits.collect()), by_pages([24, 48]));
    let (expected, row) = (
        text(&run_query(&site, &query, 2)),
        SiteRow::Rows(HourStart(MONDAY + 10 * HOUR)),
    );
    let intact = site.rows[&row].clone();
    for position in 0..intact.len() {
        let mut damaged = intact.to_vec();
        damaged[position] ^= 0xff;
        site.rows.insert(row, damaged.into());
        let cache = cache();
        for run in 0..3 {
            assert_eq!(
                text(&scan(&site, &cache, &query, 64 << 20).0),
                expected,
                "byte {position}, run {run}"
            );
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
    let (site, cache) = (stored(30, flood.chain(later).collect()), cache());
    let filter = Filter::Value(
        Field::Dimension(Dimension::EntryPage),
        Matcher::new(|page| page == "/rare"),
    );
    // The second period has the end of a visit that begins in the capped hour.
    for (hours, lacks_values) in [([0, 24], true), ([4, 24], true), ([5, 24], false)] {
        let query = query(filter.clone(), &[], hours, Measure::WholeVisits);
        for run in 0..3 {
            assert_eq!(
                scan(&site, &cache, &query, 64 << 20).0.lacks_values,
                lacks_values,
                "hours {hours:?}, run {run}"
            );
        }
    }
}
