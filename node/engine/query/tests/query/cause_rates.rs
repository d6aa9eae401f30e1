//! Measures how often "what changed" is right on shops with weekly patterns, drifting sources and browser updates.

use std::ops::Range;

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use ringtail_api_model::AnalysisKind::Changes;
use serde_json::json;

use crate::site::{Hit, TestSite, hit};

const WEEKS: u64 = 6;
const LAST_WEEK: [&str; 2] = ["2026-03-09", "2026-03-15"];
/// The mean daily visits from each source.
const SOURCES: [(&str, f64); 5] = [
    ("Google", 200.0),
    ("", 125.0),
    ("Instagram", 85.0),
    ("Newsletter", 60.0),
    ("Bing", 30.0),
];
const WEEKDAYS: [f64; 7] = [1.15, 1.1, 1.05, 1.0, 0.9, 0.7, 1.1];
/// The name, price and popularity of each product.
const PRODUCTS: [(&str, i64, u32); 5] = [
    ("Knife", 80, 35),
    ("Pan", 55, 25),
    ("Kettle", 65, 15),
    ("Apron", 30, 15),
    ("Mug", 15, 10),
];

/// A cause in the last week.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Cause {
    LostSource,
    Campaign,
    SoldOut,
    LargeOrder,
    BrokenCheckout,
}

/// Each cause, with the metric to explain and the values that must come first.
const CAUSES: [(Cause, &str, &[&str]); 5] = [
    (Cause::LostSource, "visitors", &["Google"]),
    (Cause::Campaign, "visitors", &["Instagram"]),
    (Cause::SoldOut, "gross_revenue", &["Knife"]),
    (Cause::LargeOrder, "gross_revenue", &["9000"]),
    (Cause::BrokenCheckout, "orders", &["Mobile", "US"]),
];

/// Generates about 3,500 visits and 280 orders a week. Each source varies by 15 % from week to week, and has a trend.
fn shop(seed: u64, planted: Option<Cause>) -> TestSite {
    let (mut random, mut hits) = (ChaCha8Rng::seed_from_u64(seed), Vec::new());
    let first_update = random.random_range(0..14);
    for (source, mean) in SOURCES {
        let trend: f64 = random.random_range(0.96..1.04);
        for week in 0..WEEKS {
            let cause = planted.filter(|_| week == WEEKS - 1);
            let noise: f64 = (0..3).map(|_| random.random_range(-0.15..0.15)).sum();
            let visits = mean
                * trend.powi(week as i32)
                * noise.exp()
                * match (cause, source) {
                    (Some(Cause::LostSource), "Google") => 0.25,
                    (Some(Cause::Campaign), "Instagram") => 4.0,
                    _ => 1.0,
                };
            for (day, factor) in (week * 7..).zip(WEEKDAYS) {
                for _ in 0..(visits * factor) as usize {
                    let version = ["140.0", "141.0", "142.0"]
                        [((day + 14 + first_update - random.random_range(0..5)) / 28) as usize];
                    let view = hit("2026-02-02T00:00:00Z", random.random_range(0..1 << 40), "/")
                        .later(day * 86_400 + random.random_range(0..86_000));
                    hits.extend(visit(
                        view.from(source).with_browser_version(version),
                        cause,
                        &mut random,
                    ));
                }
            }
        }
    }
    if planted == Some(Cause::LargeOrder) {
        hits.push(order(
            hit("2026-03-11T12:00:00Z", 1, "/"),
            0,
            ("Apron", 30),
            300,
        ));
    }
    let mut site = TestSite::new("UTC");
    site.send(&hits);
    site.at("2026-03-17T00:00:00Z").checkpoint();
    site
}

fn visit(
    view: Hit,
    cause: Option<Cause>,
    random: &mut ChaCha8Rng,
) -> impl Iterator<Item = Hit> + use<> {
    let country = *["US", "US", "US", "CA", "GB", "DE"].choose(random).unwrap();
    let (os, device) = *[
        ("iOS", "Mobile"),
        ("Android", "Mobile"),
        ("Windows", "Desktop"),
        ("macOS", "Desktop"),
    ]
    .choose(random)
    .unwrap();
    let (product, price, _) = *PRODUCTS.choose_weighted(random, |it| it.2).unwrap();
    let fails = matches!(
        (cause, product, device, country),
        (Some(Cause::SoldOut), "Knife", ..) | (Some(Cause::BrokenCheckout), _, "Mobile", "US")
    );
    let view = view
        .at(country)
        .with_os(os)
        .with_device(device, "")
        .with_order_records();
    let order = (random.random_bool(0.08) && !fails).then(|| {
        order(
            view.clone(),
            random.random(),
            (product, price),
            *[1, 1, 1, 2].choose(random).unwrap(),
        )
    });
    [view].into_iter().chain(order)
}

fn order(view: Hit, id: u64, (product, price): (&str, i64), quantity: i64) -> Hit {
    let items = json!([{"name": product, "price_micros": price * 1_000_000, "quantity": quantity}]);
    view.later(90)
        .named("purchase")
        .with_revenue("USD", price * quantity * 1_000_000)
        .with_extras(json!({"order_id": id.to_string(), "items": items}))
}

/// Returns the sorted values of the first cause.
fn first_cause(site: &TestSite, metric: &str) -> Option<Vec<String>> {
    let response = site.analysis(Changes, json!({"date_range": LAST_WEEK, "metric": metric}));
    let mut values: Vec<String> =
        serde_json::from_value(response["causes"].get(0)?["values"].clone()).unwrap();
    values.sort();
    Some(values)
}

/// Generates a quiet shop and one with a cause for each seed. A quiet week is wrong if any of three metrics names a cause.
#[expect(clippy::print_stdout, reason = "the manual quotes the printed rates")]
fn check_rates(seeds: Range<u64>) {
    let (weeks, mut false_alarms, mut misses) = (seeds.end - seeds.start, 0, 0);
    for (seed, (cause, metric, expected)) in seeds.zip(CAUSES.into_iter().cycle()) {
        let quiet = shop(seed, None);
        if let Some(found) = ["visitors", "orders", "gross_revenue"]
            .into_iter()
            .find_map(|metric| Some((metric, first_cause(&quiet, metric)?)))
        {
            println!("seed {seed}: a quiet week names {found:?}");
            false_alarms += 1;
        }
        let found = first_cause(&shop(seed, Some(cause)), metric).unwrap_or_default();
        if found != expected {
            println!("seed {seed}: {cause:?} is explained by {found:?}");
            misses += 1;
        }
    }
    println!("{false_alarms} false alarms and {misses} missed causes in {weeks} weeks each");
    assert!(false_alarms * 20 <= weeks && misses * 10 <= weeks);
}

#[test]
fn each_kind_of_cause_comes_first() {
    check_rates(0..5);
}

#[test]
#[ignore = "slow: generates 200 shops"]
fn quiet_weeks_rarely_name_a_cause_and_planted_causes_come_first() {
    // Published rates need seeds that were not used for tuning, which this variable selects.
    let first = std::env::var("RINGTAIL_FIRST_SEED").map_or(10_000, |seed| seed.parse().unwrap());
    check_rates(first..first + 100);
}
