//! Generates the events of a shop with cookies, returning visitors, logins, orders, refunds, searches and properties. The
//! popularity of its 50,000 products follows Zipf's law.
//!
//! A day depends only on its size and its distance from today, so a short history is exactly the end of a long one.

use std::sync::Arc;

use rand::{Rng as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use ringtail_analytics::{DAY_MS, HOUR_MS};
use ringtail_proto::{
    Acquisition, AttributeGroup as _, ClientInfo, CurrencyCode, Event, EventExtras, EventFlags,
    EventId, EventItem, Geo, Revenue, Text, UnixMillis, VisitorId,
};

/// The start of the unfinished day, which is 2026-12-31.
pub const TODAY_MS: i64 = 20_818 * DAY_MS;
/// The end of the history. The hours of today have no day rollup and are not joined, and the last ones are in memory.
pub const NOW: UnixMillis = UnixMillis(TODAY_MS + 12 * HOUR_MS + HOUR_MS / 2);

const PRODUCTS: usize = 50_000;
const EVENTS_PER_VISIT: f64 = 4.3;
/// The relative traffic of each hour of the day.
const HOUR_WEIGHTS: [usize; 24] = [
    2, 1, 1, 1, 1, 2, 3, 5, 6, 7, 7, 8, 9, 8, 7, 7, 7, 8, 10, 12, 12, 10, 7, 4,
];
const STYLES: [&str; 11] = [
    "Classic", "Rustic", "Compact", "Large", "Folding", "Hammered", "Glazed", "Nordic", "Vintage",
    "Striped", "Heavy",
];
const MATERIALS: [&str; 13] = [
    "Oak",
    "Steel",
    "Linen",
    "Copper",
    "Enamel",
    "Glass",
    "Walnut",
    "Cotton",
    "Marble",
    "Bamboo",
    "Stoneware",
    "Brass",
    "Wool",
];
const THINGS: [&str; 17] = [
    "Pan", "Knife", "Apron", "Board", "Kettle", "Mill", "Bowl", "Towel", "Spoon", "Tray", "Lamp",
    "Stool", "Basket", "Mug", "Vase", "Shelf", "Jar",
];
/// The weight, browser, operating system, device and screen of each kind of client.
const CLIENTS: [(usize, [&str; 4]); 4] = [
    (4, ["Safari", "iOS", "Mobile", "Mobile"]),
    (3, ["Chrome", "Android", "Mobile", "Mobile"]),
    (2, ["Chrome", "Windows", "Desktop", "Desktop"]),
    (1, ["Safari", "Mac", "Desktop", "Laptop"]),
];
const PLACES: [(usize, [&str; 2]); 6] = [
    (8, ["US", "en-US"]),
    (1, ["CA", "en-CA"]),
    (1, ["GB", "en-GB"]),
    (1, ["DE", "de-DE"]),
    (1, ["FR", "fr-FR"]),
    (1, ["AU", "en-AU"]),
];
/// The fields of each kind of acquisition. `#` stands for a number that changes from week to week.
const SOURCES: [(usize, [&str; 6]); 7] = [
    (7, ["google.com", "Google", "Organic Search", "", "", ""]),
    (5, ["", "", "Direct", "", "", ""]),
    (1, ["bing.com", "Bing", "Organic Search", "", "", ""]),
    (
        1,
        ["blog-#.example", "blog-#.example", "Referral", "", "", ""],
    ),
    (
        2,
        [
            "google.com",
            "Google",
            "Paid Search",
            "google",
            "cpc",
            "search-#",
        ],
    ),
    (
        2,
        [
            "l.instagram.com",
            "Instagram",
            "Paid Social",
            "instagram",
            "paid_social",
            "video-#",
        ],
    ),
    (
        2,
        ["", "newsletter", "Email", "newsletter", "email", "letter-#"],
    ),
];
const FLAGS: u32 = EventFlags::EVENT_LISTS
    | EventFlags::EXTRAS
    | EventFlags::ORDER_RECORDS
    | EventFlags::KEYED_ORDERS
    | EventFlags::GUESSED_IDS
    | EventFlags::MANY_VALUES
    | EventFlags::LISTED_ORDERS
    | EventFlags::LASTING_VISITOR;

/// A page with the encoded extras of its views.
#[derive(Clone)]
struct Page {
    path: Text,
    extras: Option<Text>,
}

impl Page {
    fn new(path: &str, title: &str, search_term: &str) -> Self {
        let extras = EventExtras {
            title: title.to_owned(),
            search_term: search_term.to_owned(),
            ..EventExtras::default()
        };
        Self {
            path: path.to_lowercase().replace(' ', "-").into(),
            extras: extras.encode(),
        }
    }
}

struct Product {
    page: Page,
    item: EventItem,
    /// The encoded extras of the events that name the product.
    with_item: Option<Text>,
}

/// The pages and the other values that the days share.
pub struct Shop {
    events_per_day: usize,
    products: Vec<Product>,
    collections: Vec<Page>,
    searches: Vec<Page>,
    home: Page,
    checkout: [Page; 3],
    hours: Vec<i64>,
    /// By device and then by place.
    clients: Vec<Vec<(Arc<ClientInfo>, Arc<Geo>)>>,
    direct: Arc<Acquisition>,
}

/// Repeats each value as often as its weight says.
fn weighted<T: Clone>(values: impl IntoIterator<Item = (usize, T)>) -> Vec<T> {
    values
        .into_iter()
        .flat_map(|(weight, value)| vec![value; weight])
        .collect()
}

fn acquisition(fields: [&str; 6], number: i64) -> Arc<Acquisition> {
    let field = |index| {
        Text::from(fields.get(index).map_or_else(String::new, |it: &&str| {
            it.replace('#', &number.to_string())
        }))
    };
    Arc::new(Acquisition::from_attributes(std::array::from_fn(field)))
}

impl Shop {
    pub fn new(events_per_day: usize) -> Self {
        let products = (0..PRODUCTS).map(|number| {
            let thing = THINGS[number % THINGS.len()];
            let name = format!(
                "{} {} {thing} {number}",
                STYLES[number % STYLES.len()],
                MATERIALS[number % MATERIALS.len()]
            );
            let item = EventItem {
                id: format!("sku-{number}"),
                name: name.clone(),
                category: thing.to_lowercase(),
                variant: String::new(),
                price_micros: Some((9 + number as i64 * 37 % 140) * 1_000_000),
                quantity: 1,
            };
            Product {
                page: Page::new(
                    &format!("/products/{name}"),
                    &format!("{name} | Example Shop"),
                    "",
                ),
                with_item: EventExtras {
                    items: vec![item.clone()],
                    ..EventExtras::default()
                }
                .encode(),
                item,
            }
        });
        let clients = (0..6).flat_map(|version| {
            weighted(CLIENTS)
                .into_iter()
                .map(move |client| (version, client))
        });
        let clients = clients.map(|(version, [browser, os, device, screen])| {
            let places = weighted(PLACES).into_iter().map(|[country, language]| {
                let version = format!("18.{version}");
                let client = [
                    browser,
                    &version,
                    os,
                    if os == "iOS" { &version } else { "10" },
                    device,
                    screen,
                    language,
                ];
                let geo = Geo {
                    country: country.into(),
                    ..Geo::default()
                };
                (
                    Arc::new(ClientInfo::from_attributes(client.map(Text::from))),
                    Arc::new(geo),
                )
            });
            places.collect()
        });
        let terms = MATERIALS
            .iter()
            .flat_map(|material| THINGS.map(|thing| format!("{material} {thing}").to_lowercase()));
        Self {
            events_per_day,
            products: products.collect(),
            collections: THINGS
                .map(|it| {
                    Page::new(
                        &format!("/collections/{it}"),
                        &format!("Every {it} | Example Shop"),
                        "",
                    )
                })
                .into(),
            searches: terms
                .map(|term| Page::new("/search", "Search", &term))
                .collect(),
            home: Page::new("/", "Example Shop", ""),
            checkout: ["Cart", "Checkout", "Thank you"]
                .map(|title| Page::new(&format!("/{title}"), title, "")),
            hours: weighted(HOUR_WEIGHTS.into_iter().zip(0..)),
            clients: clients.collect(),
            direct: acquisition(SOURCES[1].1, 0),
        }
    }

    /// Returns the events of the day that began some days before today, in the order of time.
    pub fn day(&self, ago: i64) -> Vec<Event> {
        let mut day = Day {
            shop: self,
            ago,
            random: ChaCha8Rng::seed_from_u64(ago as u64),
            sources: weighted(SOURCES.map(|(weight, fields)| {
                (
                    weight,
                    Vec::from_iter((0..30).map(|it| acquisition(fields, ago / 7 + it))),
                )
            })),
            events: Vec::with_capacity(self.events_per_day * 11 / 10),
            orders: 0,
        };
        let visits = (self.events_per_day as f64 / EVENTS_PER_VISIT) as u64;
        (0..visits).for_each(|number| day.add_visit(number, visits));
        day.add_refunds();
        day.events.retain(|event| event.time < Some(NOW));
        day.events.sort_by_cached_key(|event| event.time);
        day.events
    }
}

/// A day that is being generated.
struct Day<'a> {
    shop: &'a Shop,
    ago: i64,
    random: ChaCha8Rng,
    /// By kind and then by campaign.
    sources: Vec<Vec<Arc<Acquisition>>>,
    events: Vec<Event>,
    orders: usize,
}

impl Day<'_> {
    fn chance(&mut self) -> f64 {
        self.random.random()
    }

    fn pick<'v, T>(&mut self, values: &'v [T]) -> &'v T {
        &values[self.random.random_range(0..values.len())]
    }

    fn add_visit(&mut self, mut number: u64, visits: u64) {
        let (shop, mut first_day) = (self.shop, self.ago as u64);
        // Most people return within weeks, some after a year, and a few very often.
        if self.chance() < 0.35 {
            first_day += 500_f64.powf(self.chance()) as u64;
            number = (visits as f64 * self.chance().powi(3)) as u64;
        }
        let (person, has_account) = (first_day * 100_000_000 + number, number.is_multiple_of(8));
        let device = u64::from(has_account && self.chance() < 0.25);
        let mut next = self.first_event(
            person,
            (2 * person + device + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15),
            has_account,
        );
        let user_id = || Some(Text::from(format!("customer-{person}")));
        let (steps, mut cart) = (
            if self.chance() < 0.4 {
                1
            } else {
                2 + (self.chance().powi(2) * 8.0) as u32
            },
            Vec::new(),
        );
        for step in 0..steps {
            if step == 1 && has_account {
                next.user_id = user_id();
            }
            let page = match self.chance() {
                ..0.2 => &shop.home,
                ..0.45 => self.pick(&shop.collections),
                ..0.5 => self.pick(&shop.searches),
                _ => {
                    let product = &shop.products
                        [(5.0 * (PRODUCTS as f64 / 5.0 + 1.0).powf(self.chance())) as usize - 5];
                    self.send(&mut next, "pageview", &product.page);
                    let page = Page {
                        extras: product.with_item.clone(),
                        ..product.page.clone()
                    };
                    if step > 0 {
                        self.send(&mut next, "view_item", &page);
                        if self.chance() < 0.1 {
                            self.send(&mut next, "add_to_cart", &page);
                            cart.push(product.item.clone());
                        }
                    }
                    continue;
                }
            };
            self.send(&mut next, "pageview", page);
        }
        for page in &shop.checkout {
            if cart.is_empty() || self.chance() > 0.66 {
                return;
            }
            self.send(&mut next, "pageview", page);
        }
        self.orders += 1;
        next.user_id = user_id();
        next.revenue = Some(Revenue {
            amount_micros: cart.iter().filter_map(|it| it.price_micros).sum(),
            currency: dollars(),
        });
        let extras = EventExtras {
            order_id: format!("{}-{}", self.ago, self.orders),
            trusted: true,
            items: cart,
            ..EventExtras::default()
        };
        self.send(
            &mut next,
            "purchase",
            &Page {
                extras: extras.encode(),
                ..shop.checkout[2].clone()
            },
        );
    }

    /// Returns the fields that the events of a visit share, with the time and the source of the first.
    fn first_event(&mut self, person: u64, cookie: u64, has_account: bool) -> Event {
        let shop = self.shop;
        let places = &shop.clients[(cookie >> 40) as usize % shop.clients.len()];
        let (client, geo) = places[person as usize % places.len()].clone();
        let seconds = ((*self.pick(&shop.hours) as f64 + self.chance()) * 3_530.0) as i64;
        let (kind, campaign) = (
            self.random.random_range(0..self.sources.len()),
            30_f64.powf(self.chance()) as usize,
        );
        let properties = [
            ("layout", ["a", "b"][(cookie >> 30) as usize & 1]),
            ("tier", if has_account { "member" } else { "guest" }),
        ];
        Event {
            id: EventId(0),
            visitor: VisitorId(cookie),
            visitor_previous: None,
            user_id: None,
            name: Text::default(),
            time: Some(UnixMillis(TODAY_MS - self.ago * DAY_MS + seconds * 1_000)),
            page: Text::default(),
            hostname: Text::from_static("shop.example"),
            client,
            geo,
            acquisition: Arc::clone(&self.sources[kind][campaign]),
            properties: properties
                .map(|(key, value)| (Text::from_static(key), Text::from_static(value)))
                .into(),
            revenue: None,
            extras: None,
            scroll_depth: None,
            engaged_ms: 0,
            flags: EventFlags(FLAGS),
            dropped: None,
        }
    }

    /// Adds an event, and prepares `next` for the following one.
    fn send(&mut self, next: &mut Event, name: &'static str, page: &Page) {
        self.events.push(Event {
            id: EventId(self.random.random()),
            name: Text::from_static(name),
            page: page.path.clone(),
            extras: page.extras.clone(),
            ..next.clone()
        });
        next.time = next
            .time
            .map(|time| UnixMillis(time.0 + self.random.random_range(3..63) * 1_000));
        next.acquisition = Arc::clone(&self.shop.direct);
    }

    /// Refunds one in twenty orders of the last two weeks.
    fn add_refunds(&mut self) {
        let mut next = self.first_event(0, 1, false);
        for number in 1..=self.orders as i64 / 20 {
            next.time = Some(UnixMillis(
                TODAY_MS - self.ago * DAY_MS + 10 * HOUR_MS + number * 1_000,
            ));
            let order_id = format!("{}-{}", self.ago + 2 + number * 5 % 13, number * 10);
            let extras = EventExtras {
                order_id,
                trusted: true,
                ..EventExtras::default()
            }
            .encode();
            self.send(
                &mut next,
                "refund",
                &Page {
                    path: Text::default(),
                    extras,
                },
            );
        }
    }
}

pub fn dollars() -> CurrencyCode {
    CurrencyCode::parse(b"USD").unwrap()
}
