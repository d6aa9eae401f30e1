//! Generates a shop's events around two clock changes and in the last days.

use rand::{Rng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::{
    oracle::{HOUR_MS, shop::AGENTS},
    support::with_fields,
};

pub(super) const SITE: &str = "paths.test";
pub(super) const ZONE: &str = "Europe/Berlin";
/// The zone's clock changes on 2025-03-30 and 2025-10-26.
pub(super) const CLOCK_CHANGES_MS: [i64; 2] = [1_743_296_400_000, 1_761_440_400_000];
pub(super) const HOSTS: [&str; 3] = [SITE, SITE, "help.paths.test"];
pub(super) const PAGES: [&str; 8] = [
    "/",
    "/",
    "/",
    "/products/lamp",
    "/products/chair",
    "/cart",
    "/thanks",
    "/über-uns",
];
pub(super) const NAMES: [&str; 5] = ["add_to_cart", "purchase", "purchase", "donation", "Signup"];
pub(super) const SOURCES: [&str; 3] = ["spring", "autumn", "partner"];
pub(super) const VARIANTS: [&str; 3] = ["blue", "control", "green"];

const PEOPLE: usize = 240;
const MINUTE_MS: i64 = 60_000;
const VISIT_TIMEOUT_MS: i64 = 30 * MINUTE_MS;
/// Most times are whole minutes, so that events often coincide or fall on the boundary of a window.
const GAP_MINUTES: [i64; 12] = [0, 0, 0, 1, 1, 1, 1, 1, 2, 2, 5, 30];

/// Returns the events as they are sent. None is later than `now_ms`.
pub(super) fn events(now_ms: i64, random: &mut ChaCha8Rng) -> Vec<Value> {
    let mut history = History {
        random,
        now_ms,
        events: Vec::new(),
        last_order: None,
    };
    (0..PEOPLE).for_each(|person| history.add_person(person));
    history.events
}

struct History<'a> {
    random: &'a mut ChaCha8Rng,
    now_ms: i64,
    events: Vec<Value>,
    /// The time and fields of the current person's latest order.
    last_order: Option<(i64, Value)>,
}

impl History<'_> {
    /// Adds a visitor without an id, a user with two devices, or a visitor with an id.
    fn add_person(&mut self, person: usize) {
        self.last_order = None;
        let browser = |device: usize| json!({"user_agent": AGENTS[(person / 6 + device) % AGENTS.len()][0], "ip": format!("10.1.2.{person}")});
        let mut starts = self.starts();
        if person.is_multiple_of(6) {
            // The visit is in the morning, because the salt changes at midnight.
            let start_ms = starts[0] - (starts[0] - 6 * HOUR_MS) % (24 * HOUR_MS);
            self.add_visit(person, start_ms, &browser(0), None);
            return;
        }
        if self.random.random_bool(0.5) {
            starts.extend(self.starts());
        }
        starts.sort_unstable();
        let device = |number| {
            with_fields(
                browser(number),
                json!({"visitor": format!("device {person} {number}"), "language": (["de", "nl"][number])}),
            )
        };
        let user = (person % 6 == 1).then(|| json!({"user_id": format!("user {person}")}));
        let mut end_ms = 0;
        for start_ms in starts {
            if start_ms <= end_ms + VISIT_TIMEOUT_MS {
                continue;
            }
            let own = usize::from(user.is_some() && self.random.random());
            end_ms = self.add_visit(person, start_ms, &device(own), user.as_ref());
            if user.is_some() && self.random.random_bool(0.5) {
                let start_ms = start_ms + self.random.random_range(0..3) * MINUTE_MS;
                end_ms =
                    end_ms.max(self.add_visit(person, start_ms, &device(1 - own), user.as_ref()));
            }
        }
    }

    /// Returns the starts of a few visits that are either recent or near one clock change.
    fn starts(&mut self) -> Vec<i64> {
        let change_ms = CLOCK_CHANGES_MS.get(self.random.random_range(0..3));
        let base_ms = change_ms.map_or(
            self.now_ms - self.now_ms % MINUTE_MS - 5 * MINUTE_MS,
            |time_ms| *time_ms,
        );
        let mut starts = Vec::new();
        for _ in 0..self.random.random_range(1..4) {
            let hours = match change_ms {
                _ if self.random.random_bool(0.2) => 0,
                // Midnight is two or three hours earlier in the day than a clock change.
                Some(_) => 24 * self.random.random_range(-5..9) + self.pick(&[-3, -2, 9]),
                None => self.pick(&[-1, -2, -3, -9, -17]),
            };
            let start_ms = base_ms + hours * HOUR_MS - self.random.random_range(0..4) * MINUTE_MS;
            starts.push(start_ms);
            if self.random.random_bool(0.3) {
                starts.push(start_ms - 24 * HOUR_MS + self.pick(&[0, MINUTE_MS]));
            }
        }
        starts
    }

    /// Adds a visit, during which `user` may log in. Returns a time that none of its events exceeds.
    fn add_visit(
        &mut self,
        person: usize,
        mut time_ms: i64,
        browser: &Value,
        user: Option<&Value>,
    ) -> i64 {
        let mut sender = browser.clone();
        let (mut page, mut has_view) = (self.pick(&PAGES), false);
        // A long visit has seconds instead of minutes between its events.
        let (length, unit_ms) = if self.random.random_bool(0.02) {
            (self.pick(&[63, 64, 65, 130]), 1_000)
        } else {
            (self.pick(&[1, 2, 4, 6, 9, 14]), MINUTE_MS)
        };
        for index in 0..length {
            if let Some(user) = user.filter(|_| self.random.random_bool(0.15)) {
                sender = with_fields(browser.clone(), user.clone());
            }
            let name = if self.random.random_bool(0.6) {
                "pageview"
            } else {
                self.pick(&NAMES)
            };
            if name == "pageview" {
                page = self.pick(&PAGES);
            }
            let mut url = format!("https://{}{page}", self.pick(&HOSTS));
            if self.random.random_bool(if index == 0 { 0.6 } else { 0.05 }) {
                url = format!("{url}?utm_source={}", self.pick(&SOURCES));
            }
            sender["url"] = json!(url);
            let mut fields = self.sale(name, time_ms);
            if self.random.random_bool(0.3) {
                let variant = person / 6 + usize::from(self.random.random_bool(0.04));
                fields["props"] = json!({"variant": VARIANTS[variant % VARIANTS.len()]});
            }
            self.add(name, time_ms, &sender, &fields);
            // Ties begin after the first page view, because hashes decide between tied sources and entry pages.
            let minutes = self.pick(&GAP_MINUTES).max(i64::from(!has_view));
            let gap_ms = minutes * unit_ms + i64::from(self.random.random_bool(0.05));
            has_view = (has_view || name == "pageview") && gap_ms <= VISIT_TIMEOUT_MS;
            if minutes * unit_ms == 2 * MINUTE_MS {
                self.add(
                    "engagement",
                    time_ms + 9_000,
                    &sender,
                    &json!({"engaged_ms": 5_000}),
                );
            }
            time_ms += gap_ms;
        }
        if let Some(user) = user.filter(|_| self.random.random_bool(0.1)) {
            self.add("identify", time_ms, browser, user);
        }
        time_ms
    }

    /// Returns an event's revenue and order id, if it has any.
    fn sale(&mut self, name: &str, time_ms: i64) -> Value {
        let (currency, rate) = self.pick(&[("EUR", None), ("JPY", None), ("JPY", Some(0.01))]);
        let amount = self.random.random_range(10..900);
        let revenue = |amount: i32| json!({"amount": amount, "currency": currency, "rate": rate});
        match (name, &self.last_order) {
            ("donation", _) => json!({"revenue": revenue(amount * self.pick(&[1, 1, 1, 0, -1]))}),
            ("purchase", Some((order_ms, order)))
                if *order_ms < time_ms && self.random.random_bool(0.3) =>
            {
                order.clone()
            }
            ("purchase", _) => {
                let revenue = self.random.random_bool(0.9).then(|| revenue(amount));
                let order = json!({"order_id": format!("order {}", self.random.random::<u64>()), "revenue": revenue});
                self.last_order = Some((time_ms, order.clone()));
                order
            }
            _ => json!({}),
        }
    }

    fn add(&mut self, name: &str, time_ms: i64, sender: &Value, fields: &Value) {
        if time_ms <= self.now_ms {
            let event = json!({"id": self.events.len(), "name": name, "time": time_ms});
            let event = with_fields(event, sender.clone());
            self.events.push(with_fields(event, fields.clone()));
        }
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(self.random).unwrap()
    }
}
