//! Generates several days of events for a fictional shop, both as sent and as they should be counted.

use std::collections::HashSet;

use rand::{Rng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
const VISITORS: u32 = 120;

/// An event as it is sent, and as `ringtail subscribe` should return it.
pub(super) struct GeneratedEvent {
    pub(super) sent: Value,
    pub(super) counted: Value,
}

/// User agent, browser, browser version, operating system, its version, and device.
pub(super) const AGENTS: [[&str; 6]; 5] = [
    [
        "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
        "Firefox",
        "140.0",
        "Linux",
        "",
        "Desktop",
    ],
    [
        "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Safari/537.36",
        "Chrome",
        "126.0",
        "Windows",
        "10",
        "Desktop",
    ],
    [
        "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.4 Safari/605.1.15",
        "Safari",
        "17.4",
        "macOS",
        "10.15",
        "Desktop",
    ],
    [
        "Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.4 Mobile/15E148 Safari/604.1",
        "Safari",
        "17.4",
        "iOS",
        "17.4",
        "Mobile",
    ],
    [
        "Mozilla/5.0 (iPad; CPU OS 16_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/16.6 Mobile/15E148 Safari/604.1",
        "Safari",
        "16.6",
        "iOS",
        "16.6",
        "Tablet",
    ],
];

/// Address prefix, country code and country name.
const LOCATIONS: [[&str; 3]; 3] = [
    ["8.8.8.", "US", "United States"],
    ["193.0.6.", "NL", "Netherlands"],
    ["10.1.2.", "", ""],
];

/// Width, screen, language.
const SCREENS: [(u32, &str, &str); 4] = [
    (390, "Mobile", "de-DE"),
    (800, "Tablet", "en-US"),
    (1920, "Desktop", "nl"),
    (0, "", ""),
];

/// The referrer and query string of the first page, and the values derived from them: referrer, source, channel, and
/// UTM source, medium, campaign, content and term.
const TRAFFIC_SOURCES: [([&str; 2], [&str; 8]); 7] = [
    (["", ""], ["", "", "Direct", "", "", "", "", ""]),
    (
        ["https://www.google.com/", ""],
        ["google.com", "Google", "Organic Search", "", "", "", "", ""],
    ),
    (
        ["https://friend.example/blog/", ""],
        [
            "friend.example/blog",
            "friend.example",
            "Referral",
            "",
            "",
            "",
            "",
            "",
        ],
    ),
    (
        ["https://t.co/abc", ""],
        ["t.co/abc", "Twitter", "Organic Social", "", "", "", "", ""],
    ),
    (
        [
            "",
            "?utm_source=spring-letter&utm_medium=email&utm_campaign=Spring&utm_content=top",
        ],
        [
            "",
            "spring-letter",
            "Email",
            "spring-letter",
            "email",
            "Spring",
            "top",
            "",
        ],
    ),
    (
        [
            "",
            "?utm_source=spring-letter&utm_medium=email&utm_campaign=May&utm_content=end",
        ],
        [
            "",
            "spring-letter",
            "Email",
            "spring-letter",
            "email",
            "May",
            "end",
            "",
        ],
    ),
    (
        [
            "",
            "?utm_source=google&utm_medium=cpc&utm_campaign=shoes&utm_term=red",
        ],
        [
            "",
            "Google",
            "Paid Search",
            "google",
            "cpc",
            "shoes",
            "",
            "red",
        ],
    ),
];

const PAGES: [&str; 12] = [
    "/",
    "/",
    "/products/lamp",
    "/products/chair",
    "/products/Shoe",
    "/cart",
    "/thanks",
    "/blog/spring",
    "/blog/summer",
    "/blog/old/winter",
    "/über-uns",
    "/pricing",
];
const HOSTS: [&str; 4] = ["shop.test", "shop.test", "shop.test", "blog.shop.test"];
/// Event name, percentage of all events, and possible property keys.
const NAMES: [(&str, u32, &[&str]); 6] = [
    ("pageview", 62, &["plan", "theme"]),
    ("Add to cart", 12, &["product", "size"]),
    ("Purchase", 9, &["product", "plan"]),
    ("Refund", 2, &["product"]),
    ("Signup", 7, &["plan"]),
    ("seen", 8, &["theme"]),
];
const VALUES: [&str; 5] = ["pro", "free", "Lamp 7", "extra-large", "dark"];
/// Name, event, page, and the page as a regular expression.
pub(super) const GOALS: [(&str, &str, &str, &str); 5] = [
    ("Sale", "Purchase", "", ""),
    ("Signup", "Signup", "", ""),
    ("Thanks", "", "/thanks", "/thanks"),
    ("Reads the blog", "", "/blog/**", "/blog/.*"),
    ("Reads news", "", "/blog/*", "/blog/[^/]*"),
];

/// Generates several days of events that end at `end_ms`, in time order.
pub(super) fn events(site: &str, end_ms: i64, random: &mut ChaCha8Rng) -> Vec<GeneratedEvent> {
    let mut events: Vec<(i64, GeneratedEvent)> = Vec::new();
    for number in 0..VISITORS {
        let mut visitor = Visitor::new(site, number, random);
        for _ in 0..random.random_range(1..5) {
            let hours = random.random_range(1..70);
            let near_an_hour = random.random_range(-90_000..90_000);
            let start_ms = end_ms - hours * HOUR_MS
                + if random.random_ratio(1, 2) {
                    near_an_hour
                } else {
                    random.random_range(0..HOUR_MS)
                };
            visitor.visit(start_ms, end_ms, random);
        }
        events.append(&mut visitor.events);
    }
    // A visitor who never leaves: a new visit starts after 24 hours.
    let mut monitor = Visitor::new(site, VISITORS, random);
    for number in 0..120 {
        let at_ms = end_ms - 69 * HOUR_MS + number * 29 * MINUTE_MS;
        monitor.event(at_ms, end_ms, "pageview", "/", random);
    }
    events.append(&mut monitor.events);
    events.sort_by_key(|(time_ms, _)| *time_ms);
    events.into_iter().map(|(_, event)| event).collect()
}

struct Visitor<'a> {
    site: &'a str,
    number: u32,
    /// Whether the shop sends its own visitor id. Other visitors are identified by address and user agent.
    has_id: bool,
    agent: usize,
    location: usize,
    screen: usize,
    traffic_source: usize,
    /// The times already used, because simultaneous events have no defined order.
    times: HashSet<i64>,
    events: Vec<(i64, GeneratedEvent)>,
}

impl<'a> Visitor<'a> {
    fn new(site: &'a str, number: u32, random: &mut ChaCha8Rng) -> Self {
        Self {
            site,
            number,
            has_id: random.random_ratio(1, 2),
            agent: random.random_range(0..AGENTS.len()),
            location: random.random_range(0..LOCATIONS.len()),
            screen: random.random_range(0..SCREENS.len()),
            traffic_source: 0,
            times: HashSet::new(),
            events: Vec::new(),
        }
    }

    fn visit(&mut self, start_ms: i64, end_ms: i64, random: &mut ChaCha8Rng) {
        self.screen = random.random_range(0..SCREENS.len());
        self.traffic_source = random.random_range(0..TRAFFIC_SOURCES.len());
        if self.has_id {
            self.agent = random.random_range(0..AGENTS.len());
            self.location = random.random_range(0..LOCATIONS.len());
        }
        let mut at_ms = start_ms;
        let mut page = "/";
        for _ in 0..[1, 1, 2, 3, 5, 9, 14].choose(random).copied().unwrap() {
            let mut share = random.random_range(0..100);
            let mut names = NAMES.iter();
            let name = names.find(|(_, part, _)| {
                let is_chosen = share < *part;
                share = share.saturating_sub(*part);
                is_chosen
            });
            let (name, ..) = name.unwrap();
            if *name == "pageview" {
                page = PAGES.choose(random).unwrap();
            }
            self.event(at_ms, end_ms, name, page, random);
            // Include the longest gap within a visit, and a gap 1 ms longer.
            let gap_ms = match random.random_range(0..20) {
                0 => 30 * MINUTE_MS,
                1 => 30 * MINUTE_MS + 1,
                2..6 => random.random_range(5 * MINUTE_MS..45 * MINUTE_MS),
                _ => random.random_range(100..3 * MINUTE_MS),
            };
            if random.random_ratio(2, 5) {
                // Engagement is reported when the page is left, or much later when its tab is closed.
                let (read_ms, lasted_ms) = match random.random_range(0..12) {
                    0 => (gap_ms + random.random_range(0..2 * HOUR_MS), 8_000),
                    _ => (gap_ms - 1, random.random_range(0..gap_ms)),
                };
                let read = if random.random_ratio(1, 15) {
                    PAGES.choose(random).unwrap()
                } else {
                    page
                };
                self.engagement(at_ms + read_ms, lasted_ms, end_ms, read, random);
            }
            at_ms += gap_ms;
        }
    }

    fn event(&mut self, at_ms: i64, end_ms: i64, name: &str, page: &str, random: &mut ChaCha8Rng) {
        let mut extra_fields = json!({"interactive": name != "seen"});
        let keys = NAMES.iter().find(|(known, ..)| *known == name).unwrap().2;
        for key in keys {
            if random.random_ratio(1, 2) {
                extra_fields["props"][key] = json!(VALUES.choose(random).unwrap());
            }
        }
        // Use more property keys than reports have columns for.
        if random.random_ratio(1, 10) {
            let key = format!("test {}", random.random_range(0..20));
            extra_fields["props"][key] = json!(VALUES.choose(random).unwrap());
        }
        if matches!(name, "Purchase" | "Refund") && random.random_ratio(5, 6) {
            let sign = if name == "Refund" { "-" } else { "" };
            let euros = random.random_ratio(2, 3);
            let amount = if euros {
                format!(
                    "{sign}{}.{:02}",
                    random.random_range(1..300),
                    random.random_range(0..100)
                )
            } else {
                format!("{sign}{}", random.random_range(100..30_000))
            };
            let currency = if euros { "EUR" } else { "JPY" };
            extra_fields["revenue"] = json!({"amount": amount, "currency": currency});
        }
        self.add(at_ms, end_ms, name, page, extra_fields, random);
    }

    fn engagement(
        &mut self,
        at_ms: i64,
        lasted_ms: i64,
        end_ms: i64,
        page: &str,
        random: &mut ChaCha8Rng,
    ) {
        let mut extra_fields = json!({"interactive": true, "engaged_ms": lasted_ms});
        if random.random_ratio(4, 5) {
            extra_fields["scroll_depth"] = json!(random.random_range(0..=100));
        }
        self.add(at_ms, end_ms, "engagement", page, extra_fields, random);
    }

    fn add(
        &mut self,
        at_ms: i64,
        end_ms: i64,
        name: &str,
        page: &str,
        extra_fields: Value,
        random: &mut ChaCha8Rng,
    ) {
        if at_ms >= end_ms || !self.times.insert(at_ms) {
            return;
        }
        let time = jiff::Timestamp::from_millisecond(at_ms)
            .unwrap()
            .to_string();
        let [user_agent, browser, browser_version, os, os_version, device] = AGENTS[self.agent];
        let [address, country, country_name] = LOCATIONS[self.location];
        let (width, screen, language) = SCREENS[self.screen];
        let host = HOSTS.choose(random).unwrap();
        // Within a visit, events usually have no external referrer but sometimes come from another campaign.
        let traffic_source = match self.events.last() {
            Some((last_ms, _)) if at_ms - last_ms < HOUR_MS && random.random_ratio(9, 10) => 0,
            _ => self.traffic_source,
        };
        let ([referrer, query], [shown, source, channel, utm @ ..]) =
            TRAFFIC_SOURCES[traffic_source];
        let ip = format!("{address}{}", self.number + 1);
        let id = format!("shop's {}", self.number);
        let mut sent = extra_fields.clone();
        let mut counted = extra_fields;
        for (key, value) in [
            ("id", json!(uuid::Uuid::from_u128(random.random()))),
            ("name", json!(name)),
            ("time", json!(time)),
            ("url", json!(format!("https://{host}{page}{query}"))),
            ("referrer", json!(referrer)),
            ("user_agent", json!(user_agent)),
            ("ip", json!(ip)),
            ("screen_width", json!(width)),
            ("language", json!(language)),
        ] {
            sent[key] = value;
        }
        if self.has_id {
            sent["visitor"] = json!(id);
        }
        let [utm_source, utm_medium, utm_campaign, utm_content, utm_term] = utm;
        for (key, value) in [
            ("site", self.site),
            ("name", name),
            ("time", &time),
            ("visitor", if self.has_id { &id } else { &ip }),
            ("page", page),
            ("hostname", host),
            ("referrer", shown),
            ("source", source),
            ("channel", channel),
            ("utm_source", utm_source),
            ("utm_medium", utm_medium),
            ("utm_campaign", utm_campaign),
            ("utm_content", utm_content),
            ("utm_term", utm_term),
            ("country", country),
            ("country_name", country_name),
            ("browser", browser),
            ("browser_version", browser_version),
            ("os", os),
            ("os_version", os_version),
            ("device", device),
            ("screen", screen),
            ("language", language),
        ] {
            // Unknown values are omitted.
            if !value.is_empty() {
                counted[key] = json!(value);
            }
        }
        self.events.push((at_ms, GeneratedEvent { sent, counted }));
    }
}
