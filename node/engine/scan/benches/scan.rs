//! Measures filtered queries over 30 days of one shop's stored rows, including decompression, on one and on two
//! threads.
//!
//! Prints one line of JSON. `RINGTAIL_BENCH_EVENTS` sets the number of events (default 10,000,000). For comparison,
//! DuckDB counts events and visitors over the same events in Parquet.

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

use std::{
    fs::File,
    io::{BufWriter, Write},
    path::PathBuf,
    process::Command,
    time::Instant,
};

use ringtail_analytics::{Dimension, SiteView};
use ringtail_proto::{Event, Text, UnixMillis};
use ringtail_scan::{Field, Filter, Matcher, Measure, Scan, ScanCache, ScanQuery, ScanResult};

use support::{
    Rows, START_MS, event_count,
    shop::{DAY_MS, DAYS, shop},
};

/// The allocator that a node uses.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    let events = event_count(10_000_000);
    let building = Instant::now();
    let mut file = EventsFile::new();
    let mut shop = shop(events, |event| file.add(event));
    shop.flush_to_store();
    let build_s = building.elapsed().as_secs_f64();
    let view = shop.state.view();

    let by = |dimension: Dimension| Field::Dimension(dimension);
    let is = |field: Field, value: &'static str| {
        Filter::Value(field, Matcher::new(move |text| text == value))
    };
    let browser = || is(by(Dimension::Browser), "Browser 3");
    let colour = || is(Field::Property(Text::from_static("colour")), "colour 7");
    let queries = [
        ("totals", Filter::everything(), vec![], vec![]),
        (
            "pages",
            Filter::everything(),
            vec![by(Dimension::Page)],
            vec![],
        ),
        ("browser", browser(), vec![], vec![]),
        (
            "browser_sources",
            browser(),
            vec![by(Dimension::Source)],
            vec![Measure::WholeVisits],
        ),
        (
            "browser_pages",
            browser(),
            vec![by(Dimension::Page)],
            vec![],
        ),
        ("colour", colour(), vec![], vec![]),
        ("colour_pages", colour(), vec![by(Dimension::Page)], vec![]),
        (
            "colour_pages_reading",
            colour(),
            vec![by(Dimension::Page)],
            vec![Measure::Engagement],
        ),
        (
            "both_sources",
            Filter::All(vec![browser(), colour()]),
            vec![by(Dimension::Source)],
            vec![Measure::Revenue],
        ),
    ];
    let mut found = Vec::new();
    let mut found_again = Vec::new();
    let cache = ScanCache::new(4 << 30, 1 << 30);
    for (name, filter, group_by, measures) in queries {
        let query = ScanQuery {
            filter,
            group_by,
            buckets: vec![UnixMillis(START_MS)..UnixMillis(START_MS + DAYS * DAY_MS)],
            goals: Vec::new(),
            measures,
        };
        let times = [1, 2].map(|threads| {
            let times = (0..3).map(|_| {
                let started = Instant::now();
                let result = run_query(&view, &shop.rows, &sources::cache(), &query, threads);
                assert!(!result.rows.is_empty());
                started.elapsed().as_secs_f64() * 1e3
            });
            times.fold(f64::INFINITY, f64::min)
        });
        found.push(format!("\"{name}\":[{:.0},{:.0}]", times[0], times[1]));
        let again = (0..5).map(|_| {
            let started = Instant::now();
            run_query(&view, &shop.rows, &cache, &query, 1);
            started.elapsed().as_secs_f64() * 1e3
        });
        let again = again.fold(f64::INFINITY, f64::min);
        found_again.push(format!("\"{name}\":{again:.1}"));
    }
    println!(
        "{{\"events\":{events},\"build_s\":{build_s:.1},\
         \"ms_on_1_and_2_threads\":{{{}}},\"ms_of_rows_in_memory\":{{{}}},\"duckdb_ms\":{}}}",
        found.join(","),
        found_again.join(","),
        file.query_duckdb(),
    );
}

/// A file of the events for DuckDB, with the columns that the queries use.
struct EventsFile {
    path: PathBuf,
    file: BufWriter<File>,
}

impl EventsFile {
    fn new() -> Self {
        let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("scan.csv");
        let mut file = BufWriter::new(File::create(&path).unwrap());
        writeln!(file, "time,visitor,name,page,browser,source,colour").unwrap();
        Self { path, file }
    }

    fn add(&mut self, event: &Event) {
        let colour = event.properties.first().map_or("", |(_, colour)| colour);
        writeln!(
            self.file,
            "{},{},{},{},{},{},{colour}",
            event.time.unwrap().0,
            event.visitor.0,
            event.name,
            event.page,
            event.client.browser,
            event.acquisition.source,
        )
        .unwrap();
    }

    fn query_duckdb(mut self) -> String {
        self.file.flush().unwrap();
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/scan_duckdb.py");
        let environment = concat!(env!("CARGO_TARGET_TMPDIR"), "/duckdb");
        let mut python = Command::new("python3");
        let output = python.args([script, environment]).arg(&self.path).output();
        let output = output.unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{errors}");
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }
}

fn run_query(
    view: &SiteView,
    rows: &Rows,
    cache: &ScanCache,
    query: &ScanQuery,
    threads: usize,
) -> ScanResult {
    let mut source = sources::source(view, rows, cache);
    if threads > 1 {
        source.run_on_threads = &sources::on_two_threads;
    }
    Scan::new(query).run(&source).unwrap()
}
