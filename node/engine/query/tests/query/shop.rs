//! A generated shop with two weeks of visits, whose second week can differ from the first.

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use crate::site::{Hit, TestSite, hit};

pub(crate) const SECOND_WEEK: [&str; 2] = ["2026-03-09", "2026-03-15"];
const SOURCES: [(&str, u32); 6] = [
    ("Google", 40),
    ("", 25),
    ("Instagram", 15),
    ("Newsletter", 10),
    ("Bing", 6),
    ("Pinterest", 4),
];
const DEVICES: [(&str, &str, u32); 5] = [
    ("iOS", "Mobile", 36),
    ("Android", "Mobile", 20),
    ("Windows", "Desktop", 26),
    ("macOS", "Desktop", 14),
    ("iOS", "Tablet", 4),
];
const COUNTRIES: [&str; 8] = ["US", "US", "US", "US", "CA", "GB", "DE", "FR"];
const ENTRIES: [&str; 5] = ["/", "/", "/sale", "/blog", "/about"];

/// A visit that is about to be generated.
pub(crate) struct Shopper {
    pub(crate) source: &'static str,
    pub(crate) is_iphone: bool,
    pub(crate) country: &'static str,
    /// The probabilities that the visit takes place, that it bounces, and that a checkout succeeds.
    pub(crate) comes: f64,
    pub(crate) bounces: f64,
    pub(crate) pays: f64,
    pub(crate) lcp_ms: u32,
    pub(crate) cart_reloads: usize,
}

/// Generates about 1,000 visits and 70 orders a week. `change` modifies the visits of the second week.
pub(crate) fn shop(seed: u64, change: impl Fn(&mut Shopper)) -> TestSite {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut site = TestSite::new("UTC");
    let mut hits = Vec::new();
    for day in 0..14 {
        for _ in 0..random.random_range(130..160) {
            let visitor = random.random_range(0..3_000);
            let mut traits = ChaCha8Rng::seed_from_u64(seed << 32 | visitor);
            let (os, device, _) = *DEVICES.choose_weighted(&mut traits, |it| it.2).unwrap();
            let mut shopper = Shopper {
                source: SOURCES.choose_weighted(&mut random, |it| it.1).unwrap().0,
                is_iphone: (os, device) == ("iOS", "Mobile"),
                country: COUNTRIES.choose(&mut traits).unwrap(),
                comes: 1.0,
                bounces: 0.45,
                pays: 0.85,
                cart_reloads: 0,
                lcp_ms: random.random_range(800..2_400),
            };
            if day >= 7 {
                change(&mut shopper);
            }
            let start = day * 86_400 + random.random_range(0..86_400);
            for (number, hit) in (0..).zip(visit(&shopper, visitor, &mut random)) {
                hits.push(
                    hit.later(start + 200 * number)
                        .from(shopper.source)
                        .at(shopper.country)
                        .with_os(os)
                        .with_device(device, "")
                        .with_lasting_id(),
                );
            }
        }
    }
    site.send(&hits);
    site.at("2026-03-17T00:00:00Z").checkpoint();
    site
}

fn visit(shopper: &Shopper, visitor: u64, random: &mut ChaCha8Rng) -> Vec<Hit> {
    let view = |page: &str| hit("2026-03-02T00:00:00Z", visitor, page);
    if !random.random_bool(shopper.comes) {
        return Vec::new();
    }
    let mut hits =
        vec![view(ENTRIES.choose(random).unwrap()).with_extras(json!({"lcp_ms": shopper.lcp_ms}))];
    if random.random_bool(shopper.bounces) {
        return hits;
    }
    for _ in 0..random.random_range(1..3) {
        hits.push(view(&format!("/products/{}", random.random_range(0..12))));
    }
    if random.random_bool(0.15) {
        hits.extend(vec![view("/cart"); shopper.cart_reloads]);
        let cart = view("/cart").with("layout", ["control", "wide"][visitor as usize % 2]);
        hits.extend([
            cart,
            view("/cart").engaged(random.random_range(10..100), 4_000),
            view("/checkout"),
        ]);
        if random.random_bool(shopper.pays) {
            let order = json!({"order_id": random.random::<u64>().to_string()});
            let amount = random.random_range(10..150) * 1_000_000;
            hits.push(
                view("/checkout")
                    .named("signup")
                    .with_revenue("USD", amount)
                    .with_extras(order.clone()),
            );
            hits.extend(random.random_bool(0.1).then(|| {
                view("")
                    .named("refund")
                    .with_extras(order)
                    .later(2 * 86_400)
            }));
        }
    }
    hits
}
