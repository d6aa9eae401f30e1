//! Measures the totals and pages reports over a hot hour with 100,000 visitors, both from sums and by an exact scan.
//!
//! Prints one line of JSON, with the best of five runs.

#![allow(
    missing_docs,
    unreachable_pub,
    dead_code,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout
)]
#![allow(clippy::disallowed_methods)]

#[path = "../tests/scan/sources.rs"]
mod sources;
#[path = "../../analytics/benches/support/mod.rs"]
mod support;

use std::time::Instant;

use ringtail_analytics::{Dimension, HOUR_MS, SiteState, SiteView};
use ringtail_proto::{Event, HourStart, LogIndex, SiteId, UnixMillis, stored::BatchWriter};
use ringtail_scan::{Field, Filter, Measure, Scan, ScanQuery};
use support::{NO_ROWS, Pool, Random, START_MS};

fn main() {
    let view = hot_hour();
    let best = |work: &dyn Fn()| {
        let times = (0..5).map(|_| {
            let started = Instant::now();
            work();
            started.elapsed().as_secs_f64() * 1e3
        });
        times.fold(f64::INFINITY, f64::min)
    };
    let figures = [("totals", Dimension::Total), ("pages", Dimension::Page)].map(|(name, by)| {
        let (sums, visits) = (best(&|| sum(&view, by)), best(&|| scan(&view, by)));
        format!("\"{name}_from_sums_ms\":{sums:.1},\"{name}_from_visits_ms\":{visits:.1}")
    });
    println!("{{{}}}", figures.join(","));
}

fn sum(view: &SiteView, by: Dimension) {
    let table = view.fold_hour(HourStart(START_MS), by);
    assert!(!table.cells().is_empty());
}

fn scan(view: &SiteView, by: Dimension) {
    let range = (UnixMillis(START_MS), UnixMillis(START_MS + HOUR_MS));
    let query = ScanQuery {
        filter: Filter::everything(),
        group_by: Vec::from_iter((by != Dimension::Total).then_some(Field::Dimension(by))),
        buckets: vec![range.0..range.1],
        goals: Vec::new(),
        measures: vec![Measure::WholeVisits],
    };
    let result = Scan::new(&query).run(&sources::source(view, &NO_ROWS, &sources::cache()));
    let visitors = result.unwrap().rows.into_iter().map(|row| row.visitors);
    assert_eq!(visitors.sum::<u64>(), 100_000);
}

/// Builds an in-memory hour with 100,000 visitors.
fn hot_hour() -> SiteView {
    let mut state = SiteState::new(SiteId(1));
    let mut random = Random(7);
    let pool = Pool::new(&mut random);
    for round in 0..100 {
        let events: Vec<Event> = (0..1_000)
            .map(|n| pool.event(round * 1_000 + n, START_MS + n as i64, &mut random))
            .collect();
        let mut writer = BatchWriter::new();
        writer.add(SiteId(1), &events, None);
        let batch = writer.finish();
        let at = UnixMillis(START_MS + 1_000);
        state
            .apply_events(LogIndex(round + 1), at, &batch, &batch.sites[0], &NO_ROWS)
            .unwrap();
    }
    state.view()
}
