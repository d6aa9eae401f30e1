//! Measures applying events: the single-core throughput and memory usage for 1,000 Zipf-distributed sites, in batches
//! like those of the router. Also measures reports over a hot hour with 100,000 visitors.
//!
//! Prints one line of JSON. `RINGTAIL_BENCH_EVENTS` sets the number of events (default 1,000,000).

#![allow(
    missing_docs,
    unreachable_pub,
    dead_code,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout
)]
#![allow(clippy::disallowed_methods)]

mod support;

use std::{fs, sync::Arc, time::Instant};

use bytes::Bytes;
use ringtail_analytics::{
    Dimension, Field, Filter, HOUR_MS, Measure, Scan, ScanLimits, ScanQuery, Shard, SiteState,
    SiteView, SiteVisits, VisitBlock,
};
use ringtail_proto::{
    Event, HourStart, LogIndex, SiteId, SiteRow, UnixMillis,
    stored::{BatchWriter, PartitionEntry, partition_entry::Body},
};

use support::{NO_ROWS, Pool, Random, SITES, START_MS, entries, event_count};

fn main() {
    let entries = entries(event_count(1_000_000));
    let logged_bytes: usize = entries.iter().map(Bytes::len).sum();
    let mut states: Vec<SiteState> = (0..SITES)
        .map(|site| SiteState::new(SiteId(site as u64)))
        .collect();

    let decoding = Instant::now();
    let batches: Vec<PartitionEntry> = entries
        .iter()
        .map(|entry| PartitionEntry::from_log(entry.clone()).unwrap())
        .collect();
    let decode_us = decoding.elapsed().as_secs_f64() * 1e6;

    let resident_before = resident_bytes();
    let applying = Instant::now();
    let mut accepted = 0_usize;
    for (index, entry) in batches.iter().enumerate() {
        let Some(Body::Events(batch)) = &entry.body else {
            continue;
        };
        for slice in &batch.sites {
            let state = &mut states[slice.site as usize];
            let verdicts = state
                .apply_events(
                    LogIndex(index as u64 + 1),
                    UnixMillis(entry.stamp_ms),
                    batch,
                    slice,
                    &NO_ROWS,
                )
                .unwrap();
            accepted += verdicts.len();
        }
    }
    let apply_us = applying.elapsed().as_secs_f64() * 1e6;
    let state_bytes = resident_bytes().saturating_sub(resident_before);

    let writing = Instant::now();
    let written_bytes: usize = states
        .iter_mut()
        .flat_map(|state| state.checkpoint(&NO_ROWS).unwrap())
        .filter_map(|write| write.value.map(|value| value.len()))
        .sum();
    let checkpoint_us = writing.elapsed().as_secs_f64() * 1e6;

    println!(
        "{{\"apply_us_per_event\":{:.3},\"decode_us_per_event\":{:.3},\"checkpoint_us_per_event\":{:.3},\
         \"events\":{accepted},\"sites\":{SITES},\"logged_bytes_per_event\":{:.1},\"checkpoint_bytes_per_event\":{:.1},\
         \"memory_bytes_per_event\":{:.0},\"hot_hour_of_100000_visitors_ms\":{{{}}}}}",
        apply_us / accepted as f64,
        decode_us / accepted as f64,
        checkpoint_us / accepted as f64,
        logged_bytes as f64 / accepted as f64,
        written_bytes as f64 / accepted as f64,
        state_bytes as f64 / accepted as f64,
        hot_hour_ms(),
    );
}

/// Returns the resident memory of this process, or 0 if the system does not report it.
fn resident_bytes() -> usize {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kilobytes = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    kilobytes.unwrap_or(0) * 1_024
}

/// Times the totals and pages reports, both from sums and by an exact scan, taking the best of five runs.
fn hot_hour_ms() -> String {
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
        format!("\"{name}_from_sums\":{sums:.1},\"{name}_from_visits\":{visits:.1}")
    });
    figures.join(",")
}

fn sum(view: &SiteView, by: Dimension) {
    let table = view.fold_hour(HourStart(START_MS), by);
    assert!(!table.cells().is_empty());
}

fn scan(view: &SiteView, by: Dimension) {
    let range = (UnixMillis(START_MS), UnixMillis(START_MS + HOUR_MS));
    let read = |_: SiteRow, row: &Bytes| Ok(Arc::new(VisitBlock::decode(row).unwrap()));
    let visits = SiteVisits::load(view, range, &NO_ROWS, &read, usize::MAX);
    let visits = visits.unwrap().unwrap();
    let query = ScanQuery {
        filter: Filter::everything(),
        group_by: Vec::from_iter((by != Dimension::Total).then_some(Field::Dimension(by))),
        buckets: vec![range.0..range.1],
        goals: Vec::new(),
        measures: vec![Measure::WholeVisits],
    };
    let limits = ScanLimits {
        rows_max: usize::MAX,
        is_cancelled: &|| false,
    };
    let result = Scan::new(&visits, &query).count(Shard::WHOLE, &limits);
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
