//! Filtered questions about 30 days of one shop, from its stored rows: unpacking included, on one and on two threads.
//!
//! Prints one line of JSON. `RINGTAIL_BENCH_EVENTS` sets the number of events (default 10,000,000). DuckDB is asked
//! for events and visitors of the same events in Parquet.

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

use std::{
    cell::OnceCell,
    collections::BTreeMap,
    fs::File,
    io::{BufWriter, Write},
    ops::ControlFlow,
    path::PathBuf,
    process::Command,
    sync::Arc,
    thread,
    time::Instant,
};

use bytes::Bytes;
use ringtail_analytics::{
    Dimension, Field, Filter, Matcher, Measure, Question, ReadHours, Scan, ScanLimits, Scanned,
    Shard, SiteState, SiteView, SiteVisits, StateError, StoredHours, VisitBlock,
};
use ringtail_proto::{
    Event, LogIndex, RowReadError, RowReader, SiteId, SiteRow, Text, UnixMillis,
    stored::BatchWriter,
};

use support::{Pool, Random, START_MS, events_wanted};

/// As in a node.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const DAY_MS: i64 = 86_400_000;
const DAYS: i64 = 30;

/// A store in memory.
#[derive(Default)]
struct Rows(BTreeMap<SiteRow, Bytes>);

impl RowReader for Rows {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        Ok(self.0.get(&row).cloned())
    }

    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        for (row, value) in self.0.range(from..=to) {
            if visit(*row, value.clone()).is_break() {
                break;
            }
        }
        Ok(())
    }
}

struct Shop {
    state: SiteState,
    rows: Rows,
    index: u64,
}

impl Rows {
    fn decode(&self) -> BTreeMap<SiteRow, Arc<VisitBlock>> {
        let rows = self.0.iter();
        let rows = rows.filter(|(row, _)| matches!(row, SiteRow::Rows(_)));
        rows.map(|(row, value)| (*row, read_anew(*row, value).unwrap()))
            .collect()
    }
}

impl Shop {
    fn apply(&mut self, stamp: i64, events: &[Event]) {
        self.index += 1;
        let mut writer = BatchWriter::new();
        writer.add(SiteId(1), events, None);
        let batch = writer.finish();
        let at = (LogIndex(self.index), UnixMillis(stamp));
        self.state
            .apply_events(at.0, at.1, &batch, &batch.sites[0], &self.rows)
            .unwrap();
    }

    fn checkpoint(&mut self) {
        for write in self.state.checkpoint(&self.rows).unwrap() {
            match write.value {
                Some(value) => self.rows.0.insert(write.row, value),
                None => self.rows.0.remove(&write.row),
            };
        }
    }
}

/// Visits of 1 to 40 events, by Zipf over 5,000 pages; two engagement events for three others.
fn shop(events: usize, mut each: impl FnMut(&Event)) -> Shop {
    let mut random = Random(0x5EED);
    let pool = Pool::new(&mut random);
    let pages: Vec<Text> = (0..5_000)
        .map(|n| Text::from(format!("/shop/products/{n}-some-name")))
        .collect();
    let colours: Vec<Text> = (0..30).map(|n| Text::from(format!("colour {n}"))).collect();
    let names = ["pageview", "engagement", "Purchase"].map(Text::from_static);
    let mut shop = Shop {
        state: SiteState::new(SiteId(1)),
        rows: Rows::default(),
        index: 0,
    };
    let a_day = events / DAYS as usize;
    for day in 0..DAYS {
        let start = START_MS + day * DAY_MS;
        let mut all: Vec<Event> = Vec::with_capacity(2 * a_day);
        let mut counted = 0;
        let mut visitor = (day as u64) << 32;
        while counted < a_day {
            visitor += 1;
            let mut time = start + random.below(DAY_MS as u64 - 3_600_000) as i64;
            for _ in 0..1 + (40.0_f64.powf(random.share())) as usize {
                let rank = 5_000.0_f64.powf(random.share()) as usize;
                let mut event = pool.event(visitor, time, &mut random);
                event.page = pages[rank.min(pages.len() - 1)].clone();
                if random.below(3) == 0 {
                    let colour = colours[random.below(30) as usize].clone();
                    event.properties.push((Text::from_static("colour"), colour));
                }
                if random.below(50) == 0 {
                    event.name = names[2].clone();
                }
                let page = event.page.clone();
                all.push(event);
                counted += 1;
                time += 5_000 + random.below(80_000) as i64;
                if random.below(3) > 0 {
                    let mut reading = pool.event(visitor, time, &mut random);
                    reading.name = names[1].clone();
                    reading.page = page;
                    reading.engaged_ms = 5_000;
                    reading.scroll_depth = Some(random.below(101) as u8);
                    all.push(reading);
                }
            }
        }
        all.sort_by_key(|event| event.time);
        all.iter().for_each(&mut each);
        for batch in all.chunks(1_000) {
            let stamp = batch.last().unwrap().time.unwrap().0;
            shop.apply(stamp, batch);
            if shop.state.wants_checkpoint() || shop.index.is_multiple_of(15) {
                shop.checkpoint();
            }
        }
        shop.checkpoint();
    }
    // Everything comes to rest.
    let after = START_MS + (DAYS + 1) * DAY_MS;
    shop.apply(after, &[pool.event(1, after, &mut random)]);
    shop.checkpoint();
    shop
}

fn main() {
    let events = events_wanted(10_000_000);
    let building = Instant::now();
    let mut file = EventsFile::new();
    let shop = shop(events, |event| file.add(event));
    let build_s = building.elapsed().as_secs_f64();
    let view = shop.state.view();
    let bytes = |is_wanted: fn(&SiteRow) -> bool| -> usize {
        let rows = shop.rows.0.iter().filter(|(row, _)| is_wanted(row));
        rows.map(|(_, value)| value.len()).sum()
    };
    let rows = bytes(|row| matches!(row, SiteRow::Rows(_)));
    let pages = bytes(|row| matches!(row, SiteRow::Page(_)));

    let by = |dimension: Dimension| Field::Dimension(dimension);
    let is = |field: Field, value: &'static str| {
        Filter::Value(field, Matcher::new(move |text| text == value))
    };
    let browser = || is(by(Dimension::Browser), "Browser 3");
    let colour = || is(Field::Property(Text::from_static("colour")), "colour 7");
    let questions = [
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
            vec![Measure::Reading],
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
    let known = Known {
        rows: shop.rows.decode(),
        joined: OnceCell::new(),
    };
    for (name, filter, by, measures) in questions {
        let question = Question {
            filter,
            by,
            buckets: vec![UnixMillis(START_MS)..UnixMillis(START_MS + DAYS * DAY_MS)],
            goals: Vec::new(),
            measures,
        };
        let times = [1, 2].map(|threads| {
            let times = (0..3).map(|_| {
                let asking = Instant::now();
                let answer = ask(&view, &shop.rows, &read_anew, &question, threads);
                assert!(!answer.rows.is_empty());
                asking.elapsed().as_secs_f64() * 1e3
            });
            times.fold(f64::INFINITY, f64::min)
        });
        found.push(format!("\"{name}\":[{:.0},{:.0}]", times[0], times[1]));
        let again = (0..5).map(|_| {
            let asking = Instant::now();
            ask(&view, &shop.rows, &known, &question, 1);
            asking.elapsed().as_secs_f64() * 1e3
        });
        let again = again.fold(f64::INFINITY, f64::min);
        found_again.push(format!("\"{name}\":{again:.1}"));
    }
    println!(
        "{{\"events\":{events},\"build_s\":{build_s:.1},\"row_bytes_per_event\":{:.1},\"hour_page_bytes_per_event\":{:.1},\
         \"ms_on_1_and_2_threads\":{{{}}},\"ms_of_rows_in_memory\":{{{}}},\"duckdb_ms\":{}}}",
        rows as f64 / events as f64,
        pages as f64 / events as f64,
        found.join(","),
        found_again.join(","),
        file.ask_duckdb(),
    );
}

/// The events for DuckDB, with the columns that the questions look at.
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

    fn ask_duckdb(mut self) -> String {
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

/// As the first to ask.
fn read_anew(_: SiteRow, row: &Bytes) -> Result<Arc<VisitBlock>, StateError> {
    Ok(Arc::new(VisitBlock::decode(row).unwrap()))
}

/// As whoever asks about the same hours again.
struct Known {
    rows: BTreeMap<SiteRow, Arc<VisitBlock>>,
    joined: OnceCell<Option<Arc<VisitBlock>>>,
}

impl ReadHours for Known {
    fn row(&self, row: SiteRow, _: &Bytes) -> Result<Arc<VisitBlock>, StateError> {
        Ok(Arc::clone(&self.rows[&row]))
    }

    fn joined(
        &self,
        _: StoredHours,
        join: &mut dyn FnMut() -> Result<Option<Arc<VisitBlock>>, StateError>,
    ) -> Result<Option<Arc<VisitBlock>>, StateError> {
        Ok(self.joined.get_or_init(|| join().unwrap()).clone())
    }
}

/// From rows to the answer.
fn ask(
    view: &SiteView,
    rows: &Rows,
    read: &dyn ReadHours,
    question: &Question,
    threads: usize,
) -> Scanned {
    let range = (question.buckets[0].start, question.buckets[0].end);
    let visits = SiteVisits::load(view, range, rows, read, 1 << 30).unwrap();
    let visits = visits.unwrap();
    let limits = ScanLimits {
        rows_max: 1_000_000,
        is_over: &|| false,
    };
    let (scan, limits) = (&Scan::new(&visits, question), &limits);
    Scanned::merge(thread::scope(|scope| {
        let running: Vec<_> = Shard::all(threads)
            .map(|shard| scope.spawn(move || scan.count(shard, limits).unwrap()))
            .collect();
        running.into_iter().map(|it| it.join().unwrap()).collect()
    }))
}
