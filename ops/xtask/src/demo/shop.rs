//! A generated shop for the demo: visits of returning buyers, with orders, refunds, searches, Web Vitals and an A/B
//! test.
//!
//! The events of a day depend only on its distance from the day on which the site was added. A new demo therefore has
//! the manual's numbers on any date, and a later demo imports only the new events. The recent changes that the
//! dashboard explains only omit events, so they keep this property.

use serde_json::{Value, json};

use super::calendar::DAY_SECONDS;

pub(crate) const DOMAIN: &str = "shop.example";
pub(super) const DAYS: u64 = 60;
/// The number of the day on which the site was added. The ids of visits and the random seeds derive from it.
const ADDED_DAY_NUMBER: u64 = 100;
const VISITS_PER_DAY: u64 = 150;
/// The number of people who come back throughout the period.
const REGULARS: u64 = 200;
/// For this many days, Google has sent fewer visitors and most payments on iPhones have failed.
const INCIDENT_DAYS: u64 = 7;
/// For this many days, the search campaign has had a smaller budget.
const SMALLER_BUDGET_DAYS: u64 = 26;

/// The id, name, category and price in US dollars of each product.
const PRODUCTS: [(&str, &str, &str, u64); 9] = [
    ("chef-knife", "Chef's knife", "Knives", 89),
    ("cast-iron-pan", "Cast iron pan", "Cookware", 54),
    ("linen-apron", "Linen apron", "Textiles", 32),
    ("cutting-board", "Oak cutting board", "Tools", 45),
    ("kettle", "Pour-over kettle", "Cookware", 68),
    ("tea-towels", "Tea towel set", "Textiles", 18),
    ("pepper-mill", "Pepper mill", "Tools", 27),
    ("dutch-oven", "Dutch oven", "Cookware", 179),
    ("whetstone", "Whetstone", "Knives", 38),
];
/// The referrer and query of each source, and the chance in percent that a viewed product is added to the cart.
const SOURCES: [(&str, &str, u64); 7] = [
    ("https://www.google.com/", "", 12),
    ("", "", 16),
    (
        "https://l.instagram.com/",
        "?utm_source=instagram&utm_medium=paid_social&utm_campaign=kitchen-video",
        4,
    ),
    (
        "https://www.google.com/",
        "?utm_source=google&utm_medium=cpc&utm_campaign=knives",
        16,
    ),
    (
        "",
        "?utm_source=newsletter&utm_medium=email&utm_campaign=weekly-recipes",
        30,
    ),
    ("https://www.pinterest.com/", "", 7),
    ("https://chatgpt.com/", "", 18),
];
/// The screen width and user agent of each device.
const DEVICES: [(u64, &str); 4] = [
    (
        390,
        "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Mobile/15E148 Safari/604.1",
    ),
    (
        1920,
        "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
    ),
    (
        412,
        "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Mobile Safari/537.36",
    ),
    (
        1440,
        "Mozilla/5.0 (Macintosh; Intel Mac OS X 10.15; rv:140.0) Gecko/20100101 Firefox/140.0",
    ),
];
/// Addresses in the United States, Canada, the United Kingdom and Germany, each with a currency and its value in US
/// dollars. They are only looked up in the country database.
const COUNTRIES: [(&str, &str, f64); 4] = [
    ("73.92.0.1", "USD", 1.0),
    ("99.230.0.1", "CAD", 0.72),
    ("86.140.0.1", "GBP", 1.3),
    ("91.20.0.1", "EUR", 1.15),
];
const SEARCH_TERMS: [&str; 5] = ["wok", "knife", "gift", "apron", "sourdough basket"];

/// Returns the events before `now`, a Unix time in seconds, as JSON lines. The site was added on `added_day`, counted
/// from 1970.
pub(super) fn events(added_day: u64, now: u64) -> String {
    let today = now / DAY_SECONDS;
    let mut lines = String::new();
    for day in today - DAYS..=today {
        let day_number = day + ADDED_DAY_NUMBER - added_day.min(today);
        let peak_visits = if day_number % 7 > 4 { 30 } else { 0 };
        for number in 0..VISITS_PER_DAY + peak_visits + Random(day_number).below(20) {
            let mut visit = Visit::new(day, day_number, number);
            visit.browse(today - day);
            let past = visit.events.iter().filter(|(time, _)| *time < now);
            lines.extend(past.map(|(_, event)| format!("{event}\n")));
        }
    }
    lines
}

/// The SplitMix64 generator. The demo must not wait for further dependencies of xtask to compile.
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (mixed ^ (mixed >> 31)) % end
    }

    fn chance(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    /// Picks an element, preferring earlier ones.
    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        let position = self
            .below(all.len() as u64)
            .min(self.below(all.len() as u64));
        *all.get(position as usize)
            .expect("the position is below the length")
    }
}

struct Visit {
    id: u64,
    random: Random,
    person: u64,
    device: (u64, &'static str),
    country: (&'static str, &'static str, f64),
    time: u64,
    path: String,
    events: Vec<(u64, Value)>,
}

impl Visit {
    fn new(day: u64, day_number: u64, number: u64) -> Self {
        let id = day_number * 1_000 + number;
        let mut random = Random(id);
        let person = if random.chance(15) {
            random.below(REGULARS)
        } else if random.chance(30) {
            // Most people who return do so within a few days.
            let days_max = 1 + random.below(35);
            let days_ago = 1 + random.below(days_max);
            (day_number - days_ago) * 1_000 + random.below(VISITS_PER_DAY)
        } else {
            id
        };
        let mut habits = Random(!person);
        let (country, usual_device) = (habits.pick(&COUNTRIES), habits.pick(&DEVICES));
        Self {
            id,
            person,
            country,
            device: if random.chance(85) {
                usual_device
            } else {
                random.pick(&DEVICES)
            },
            // Visits peak around noon and end before midnight.
            time: day * DAY_SECONDS + random.below(42_000) + random.below(42_000),
            random,
            path: String::new(),
            events: Vec::new(),
        }
    }

    fn browse(&mut self, age_days: u64) {
        let (referrer, query, cart_chance) = self.random.pick(&SOURCES);
        let is_incident = age_days < INCIDENT_DAYS;
        let is_reduced = referrer.contains("google")
            && (query.is_empty() && is_incident
                || !query.is_empty() && age_days < SMALLER_BUDGET_DAYS);
        if self.random.chance(75) && is_reduced {
            return;
        }
        if self.random.chance(2) {
            self.view(
                "/products/old-kettle",
                json!({"title": "Page not found", "referrer": referrer}),
            );
            return self.send("404", json!({"interactive": false}));
        }
        let (path, title) = self.random.pick(&[
            ("/", "Kitchen shop"),
            ("/gifts", "Gifts"),
            ("/blog/pan-care", "How to season a pan"),
        ]);
        self.view(
            &format!("{path}{query}"),
            json!({"title": title, "referrer": referrer}),
        );
        if self.random.chance(42) {
            return;
        }
        if self.random.chance(15) {
            let term = self.random.pick(&SEARCH_TERMS);
            self.view("/search", json!({"title": "Search", "search_term": term}));
        }
        let (mut cart, mut total) = (Vec::new(), 0);
        for _ in 0..=self.random.below(3) {
            let (id, name, category, dollars) = self.random.pick(&PRODUCTS);
            let price = (dollars as f64 / self.country.2).round() as u64;
            let item = json!({"id": id, "name": name, "category": category, "price": price});
            self.view(&format!("/products/{id}"), json!({"title": name}));
            self.send("view_item", json!({"items": [item], "interactive": false}));
            if self
                .random
                .chance(cart_chance + if self.person < REGULARS { 8 } else { 0 })
            {
                self.send("add_to_cart", json!({"items": [item]}));
                cart.push(item);
                total += price;
            }
        }
        if !cart.is_empty() {
            self.check_out(&cart, total, age_days);
        }
    }

    fn check_out(&mut self, cart: &[Value], total: u64, age_days: u64) {
        let (variant, checkout_chance) = if self.person.is_multiple_of(2) {
            ("control", 60)
        } else {
            ("free-shipping-banner", 94)
        };
        // A purchase links earlier visits to a user, which would make the numbers of past days depend on the hour.
        if age_days == 0 && self.person != self.id {
            return;
        }
        let is_failing = age_days < INCIDENT_DAYS && self.device.1.contains("iPhone");
        for (path, title, chance) in [
            ("/cart", "Cart", 85),
            ("/checkout/address", "Address", checkout_chance),
            ("/checkout/payment", "Payment", 85),
            ("/thank-you", "Thank you", if is_failing { 4 } else { 80 }),
        ] {
            if !self.random.chance(chance) {
                return;
            }
            self.view(path, json!({"title": title, "props": {"variant": variant}}));
        }
        let (_, currency, rate) = self.country;
        let order = json!({
            "order_id": self.id, "user_id": format!("customer-{}", self.person), "items": cart,
            "revenue": {"amount": total, "currency": currency, "rate": rate},
        });
        self.send("purchase", order.clone());
        if self.random.chance(5) {
            self.time += 4 * DAY_SECONDS;
            self.send("refund", order);
        }
    }

    fn view(&mut self, path: &str, fields: Value) {
        path.clone_into(&mut self.path);
        self.send("pageview", fields);
        let seconds = 5 + self.random.below(60);
        self.time += seconds;
        if self.random.chance(40) {
            // Phones are slower, and one product has an oversized picture.
            let slowness =
                1 + u64::from(self.device.0 < 500) + 3 * u64::from(path.ends_with("iron-pan"));
            let random = &mut self.random;
            let vitals = json!({"lcp": 600 + random.below(1_100) * slowness, "inp": 40 + random.below(70) * slowness, "cls": random.below(110) as f64 / 1e3});
            let depth = 20 + random.below(80);
            self.send(
                "engagement",
                json!({"engaged_ms": seconds * 1_000, "scroll_depth": depth, "vitals": vitals}),
            );
        }
    }

    fn send(&mut self, name: &str, fields: Value) {
        let (width, user_agent) = self.device;
        let mut event = json!({
            "id": format!("{}-{}", self.id, self.events.len()), "name": name, "time": self.time,
            "url": format!("https://{DOMAIN}{}", self.path), "visitor": format!("{}-{width}", self.person),
            "ip": self.country.0, "user_agent": user_agent, "screen_width": width,
        });
        if let (Some(event), Value::Object(fields)) = (event.as_object_mut(), fields) {
            event.extend(fields);
        }
        self.events.push((self.time, event));
        self.time += 1;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn a_later_demo_repeats_the_events_of_past_days() {
        let midnight = 20_000 * DAY_SECONDS;
        let first = events(20_000, midnight);
        let first: HashSet<&str> = first.lines().collect();
        let later = events(20_000, midnight + 3 * DAY_SECONDS);
        let time = |line: &str| serde_json::from_str::<Value>(line).unwrap()["time"].as_u64();
        let before_changes = midnight - SMALLER_BUDGET_DAYS * DAY_SECONDS;
        let old = later
            .lines()
            .filter(|line| time(line) < Some(before_changes));
        let old: Vec<&str> = old.collect();
        assert!(old.len() > 10_000);
        assert!(old.iter().all(|line| first.contains(line)));
    }
}
