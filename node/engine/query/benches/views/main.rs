//! Measures the dashboard's views and some single questions on a generated shop, and compares some of them with DuckDB.
//!
//! Prints one line of JSON. These variables change the defaults, which are in brackets:
//!
//! - `RINGTAIL_BENCH_DAYS` (600) and `RINGTAIL_BENCH_EVENTS_PER_DAY` (10000) size the shop. Its store is kept for later runs.
//! - `RINGTAIL_BENCH_MEMORY_MIB` (1024) is the node's memory limit.
//! - `RINGTAIL_BENCH_PERIODS` (7,365) are the numbers of days that the questions cover.
//! - `RINGTAIL_BENCH_QUESTIONS` selects questions by their names. The names `duckdb` and `neighbour` select those comparisons.
//! - `RINGTAIL_BENCH_RUNS` limits the number of runs of each question.
//! - `RINGTAIL_BENCH_CONNECTIONS` (6) is the number of a view's requests that run at a time.
//! - `RINGTAIL_BENCH_LINKS_BYTES_MAX` limits the cached links. With 0, queries look up users as on a site with too many of them.
//! - `RINGTAIL_BENCH_TRACE` prints the elapsed time of each request.

#![allow(
    missing_docs,
    unreachable_pub,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout,
    clippy::print_stderr
)]
#![allow(clippy::disallowed_methods)]

mod duckdb;
mod neighbour;
mod questions;
mod shop;
mod site;

use std::{path::Path, sync::Mutex, time::Instant};

use cpu_time::ProcessTime;
use ringtail_proto::SiteId;
use serde_json::{Map, Value, json};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use questions::{Request, Scope};
use shop::Shop;
use site::StoredSite;

/// The allocator that a node uses.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// A question runs for this many periods that end on consecutive days, if the history is at least twice as long as they are.
/// Otherwise it runs for two.
const RUNS: i64 = 5;

fn setting(name: &str) -> Option<String> {
    std::env::var(format!("RINGTAIL_BENCH_{name}")).ok()
}

fn number(name: &str, default: usize) -> usize {
    setting(name).map_or(default, |value| value.parse().unwrap())
}

fn is_selected(name: &str) -> bool {
    setting("QUESTIONS").is_none_or(|names| names.split(',').any(|it| it == name))
}

/// The cost and the answers of some requests.
struct Run {
    cpu_ms: f64,
    wall_ms: f64,
    answers: Vec<Value>,
}

fn ask(site: &StoredSite, (route, body): &Request) -> Value {
    let started = Instant::now();
    let answer = site
        .ask(route, body)
        .unwrap_or_else(|error| json!({"error": error}));
    if setting("TRACE").is_some() {
        eprintln!(
            "{:8.1} ms {route} {} {} {}",
            started.elapsed().as_secs_f64() * 1e3,
            body["metrics"],
            body["dimensions"],
            body["filters"]
        );
    }
    answer
}

/// Sends requests over several connections, as a browser does.
fn ask_together(site: &StoredSite, requests: &[Request]) -> Vec<Value> {
    let mut answers = vec![Value::Null; requests.len()];
    let queue = Mutex::new(requests.iter().zip(&mut answers));
    let next = || queue.lock().unwrap().next();
    std::thread::scope(|scope| {
        for _ in 0..number("CONNECTIONS", 6) {
            scope.spawn(|| {
                std::iter::from_fn(next).for_each(|(request, answer)| *answer = ask(site, request))
            });
        }
    });
    answers
}

fn run(site: &StoredSite, requests: &[Request]) -> Run {
    let (cpu, wall) = (ProcessTime::now(), Instant::now());
    // The dashboard can ask for the rates of rows only after it has the rows.
    let rates = requests
        .iter()
        .position(|(_, body)| body["metrics"][0] == "group_conversion_rate");
    let (first, later) = requests.split_at(rates.unwrap_or(requests.len()));
    let answers = [first, later].map(|it| ask_together(site, it)).concat();
    let [cpu_ms, wall_ms] =
        [cpu.elapsed(), wall.elapsed()].map(|it| (it.as_secs_f64() * 1e4).round() / 10.0);
    Run {
        cpu_ms,
        wall_ms,
        answers,
    }
}

/// Returns a hash of the numbers in some answers, by which two versions of the code can be compared.
fn digest(answers: &[Value]) -> String {
    let hash = answers.iter().fold(0, |seed, answer| {
        let mut answer = answer.clone();
        answer["meta"] = answer["meta"]["is_exact"].take();
        xxh3_64_with_seed(answer.to_string().as_bytes(), seed)
    });
    format!("{:08x}", hash >> 32)
}

fn main() {
    let (days, events_per_day) = (number("DAYS", 600) as i64, number("EVENTS_PER_DAY", 10_000));
    let directory =
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("shop-{days}-{events_per_day}"));
    let shop = Shop::new(events_per_day);
    let mut site = StoredSite::open(
        SiteId(1),
        &directory.join("store"),
        &shop,
        days,
        number("MEMORY_MIB", 1_024) << 20,
    );
    // An order arrives before each run, so that no run profits from an idle site.
    let mut orders = Shop::new(10_000)
        .day(days + 1)
        .into_iter()
        .filter(|event| event.revenue.is_some())
        .cycle()
        .zip(0..)
        .map(|(mut order, number)| {
            order.id.0 += number;
            order
        });
    let mut document = Map::new();
    for period in setting("PERIODS")
        .unwrap_or_else(|| "7,365".to_owned())
        .split(',')
    {
        let scope = |last_ago| Scope {
            days: period.parse().unwrap(),
            last_ago,
            filters: Vec::new(),
        };
        let runs = if days >= 2 * (scope(1).days + RUNS) {
            RUNS
        } else {
            2
        };
        let (mut results, mut answers) = (Map::new(), Map::new());
        for (index, (name, _)) in scope(1)
            .questions()
            .into_iter()
            .enumerate()
            .filter(|(_, (name, _))| is_selected(name))
        {
            site.forget();
            let mut runs = Vec::from_iter(
                (1..=runs.min(number("RUNS", RUNS as usize) as i64)).map(|last_ago| {
                    site.receive(orders.next().unwrap());
                    run(&site, &scope(last_ago).questions()[index].1)
                }),
            );
            let first = runs.remove(0);
            runs.sort_by(|one, other| one.cpu_ms.total_cmp(&other.cpu_ms));
            let errors = Vec::from_iter(first.answers.iter().filter_map(|it| it.get("error")));
            let result = json!({
                "first_cpu_ms": first.cpu_ms,
                "first_wall_ms": first.wall_ms,
                "later_cpu_ms": runs.get(runs.len() / 2).map(|it| it.cpu_ms),
                "later_wall_ms": runs.get(runs.len() / 2).map(|it| it.wall_ms), "digest": digest(&first.answers),
                "errors": errors,
            });
            eprintln!("{period} days, {name}: {result}");
            results.insert(name.to_owned(), result);
            answers.insert(name.to_owned(), first.answers[0].clone());
        }
        if is_selected("duckdb") && scope(1).days >= 28 {
            results.insert(
                "duckdb".to_owned(),
                duckdb::compare(&directory, &shop, days, scope(1).days, &answers),
            );
        }
        if is_selected("neighbour") && scope(1).days >= 28 {
            let mut small = StoredSite::open(
                SiteId(2),
                &directory.join("neighbour"),
                &Shop::new(1_000),
                30,
                1 << 30,
            );
            small.engine = site.engine.clone();
            results.insert(
                "neighbour".to_owned(),
                neighbour::measure(&small, &site, &scope(1)),
            );
        }
        document.insert(format!("{period}_days"), results.into());
    }
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak = status.lines().find_map(|line| {
        line.strip_prefix("VmHWM:")?
            .trim()
            .strip_suffix(" kB")?
            .parse::<u64>()
            .ok()
    });
    document.insert("peak_mib".to_owned(), json!(peak.map(|kib| kib >> 10)));
    println!("{}", Value::from(document));
}
