//! Generates a shop's events: returning people, logins on two devices, a catalogue and a checkout.

use std::{
    cmp::Reverse,
    collections::BinaryHeap,
    fs::File,
    io::{BufWriter, Write},
    path::Path,
};

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;

use crate::{
    load::Zipf,
    shop_log::{AGENTS, SOURCES},
};

pub(super) const DOMAIN: &str = "store.example";
/// The dates are fixed, so that loaded data can be reused on a later day.
pub(super) const PERIOD: [&str; 2] = ["2025-03-01", "2025-03-30"];
pub(super) const SECOND_HALF: [&str; 2] = ["2025-03-16", "2025-03-30"];
const START_MS: u64 = 1_740_787_200_000;
/// No visit starts in the period's last hour, so that all visits end in the period.
const SPAN_MS: u64 = (30 * 24 - 1) * 3_600_000;
const PRODUCTS: usize = 5_000;
/// One in this many people has an account and two devices.
const PEOPLE_PER_USER: u64 = 20;
/// The name and page of each event after the catalogue, and the probability that a visit continues to it.
const CHECKOUT: [(&str, &str, f64); 4] = [
    ("pageview", "/cart", 0.6),
    ("pageview", "/checkout", 0.6),
    ("pageview", "/payment", 0.7),
    ("purchase", "/thanks", 0.7),
];

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct StoreEvent {
    time_ms: u64,
    person: u64,
    device: u64,
    name: &'static str,
    page: String,
    referrer: &'static str,
    is_logged_in: bool,
}

/// Writes `count` events in time order, as JSON lines to import and as CSV for other engines.
pub(super) fn write(lines: &Path, table: &Path, count: u64) -> anyhow::Result<()> {
    let mut lines = BufWriter::new(File::create(lines)?);
    let mut table = BufWriter::new(File::create(table)?);
    let (mut random, mut products) = (ChaCha8Rng::seed_from_u64(1), Zipf::new(PRODUCTS, 2));
    let (mut pending, mut generated, mut people) = (BinaryHeap::new(), 0, 0);
    while generated < count {
        let start_ms = START_MS + SPAN_MS * generated / count;
        let person = if people > 0 && random.random_bool(0.45) {
            // Recent visitors are the most likely to return.
            people - (random.random::<f64>().powi(2) * people as f64) as u64
        } else {
            people += 1;
            people
        };
        let is_user = person.is_multiple_of(PEOPLE_PER_USER);
        let device = 2 * person + u64::from(is_user && random.random_bool(0.3));
        let source = SOURCES.choose(&mut random).filter(|source| **source != "-");
        let mut steps = visit(&mut random, &mut products);
        steps.truncate(usize::try_from(count - generated)?);
        let (login, mut time_ms) = (steps.len() / 2, start_ms);
        for (index, (name, page)) in steps.into_iter().enumerate() {
            pending.push(Reverse(StoreEvent {
                time_ms,
                person,
                device,
                name,
                page,
                referrer: source.filter(|_| index == 0).unwrap_or(&""),
                is_logged_in: is_user && index >= login,
            }));
            time_ms += random.random_range(2_000..80_000);
            generated += 1;
        }
        while let Some(Reverse(event)) = pending.peek()
            && (event.time_ms <= start_ms || generated == count)
        {
            event.write(&mut lines, &mut table)?;
            pending.pop();
        }
    }
    lines.flush()?;
    Ok(table.flush()?)
}

/// Returns the names and pages of a visit's events. Visits have about five events, and 3% of them end with an order.
fn visit(random: &mut ChaCha8Rng, products: &mut Zipf) -> Vec<(&'static str, String)> {
    let (mut steps, mut has_cart) = (Vec::new(), false);
    let length = if random.random_bool(0.35) {
        1
    } else {
        random.random_range(2..12)
    };
    for index in 0..length {
        let product = products.next();
        if random.random_bool(if index == 0 { 0.4 } else { 0.05 }) {
            steps.push(("pageview", "/".to_owned()));
        } else if random.random_bool(0.3) {
            steps.push(("pageview", format!("/categories/{}", product % 60)));
        } else {
            let page = format!("/products/item-{product}");
            steps.push(("pageview", page.clone()));
            if random.random_bool(0.07) {
                steps.push(("add_to_cart", page));
                has_cart = true;
            }
        }
    }
    let checkout = CHECKOUT
        .iter()
        .take_while(|(.., chance)| has_cart && random.random_bool(*chance));
    steps.extend(checkout.map(|&(name, page, _)| (name, page.to_owned())));
    steps
}

impl StoreEvent {
    fn write(&self, lines: &mut impl Write, table: &mut impl Write) -> std::io::Result<()> {
        let Self {
            time_ms,
            person,
            device,
            name,
            page,
            referrer,
            is_logged_in,
        } = self;
        writeln!(table, "{person},{time_ms},{name},{page}")?;
        let [network, high, agent, ..] = device.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
        let agent = AGENTS.get(usize::from(agent) % AGENTS.len()).unwrap_or(&"");
        let network = 77 + network % 16;
        write!(
            lines,
            r#"{{"name":"{name}","time":{time_ms},"url":"https://{DOMAIN}{page}","referrer":"{referrer}""#
        )?;
        write!(
            lines,
            r#","visitor":"device-{device}","ip":"{network}.{high}.0.1","user_agent":"{agent}""#
        )?;
        if *is_logged_in {
            write!(lines, r#","user_id":"user-{person}""#)?;
        }
        if *name == "purchase" {
            let amount = 10 + time_ms % 190;
            write!(
                lines,
                r#","order_id":"{person}-{time_ms}","revenue":{{"amount":{amount},"currency":"EUR"}}"#
            )?;
        }
        writeln!(lines, "}}")
    }
}
