//! A generated shop. It records what happened beside the events that its senders make of it, so the expected numbers
//! depend on no counting rule.

use jiff::Timestamp;
use rand::{Rng as _, seq::SliceRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::support::with_fields;

pub(super) const DAYS: i64 = 28;
pub(super) const DAY_MS: i64 = 86_400_000;
/// The rate in the table. A sender of pounds states its own rate of 4 euros.
pub(super) const DOLLARS_PER_EURO: i64 = 2;
const CSV_HEADER: &str = "order_id,date,status,total,currency,refunded_amount\n";

pub(super) struct Visit {
    pub(super) day: i64,
    pub(super) device: String,
    pub(super) person: String,
    pub(super) is_bounce: bool,
    pub(super) source: &'static str,
}

/// An order that was not cancelled, with its final amounts in euros.
pub(super) struct Order {
    pub(super) day: i64,
    pub(super) person: String,
    pub(super) amount: i64,
    pub(super) refunded: i64,
    /// The source of the last click, if the order has a visit.
    pub(super) last_click: Option<&'static str>,
}

#[derive(Default)]
pub(super) struct Shop {
    pub(super) visits: Vec<Visit>,
    pub(super) orders: Vec<Order>,
    /// The events, each with whether it is sent with a key.
    pub(super) events: Vec<(bool, Value)>,
    /// An earlier and a later export of the orders by phone.
    pub(super) exports: [String; 2],
}

#[derive(Clone, Copy, PartialEq)]
enum Story {
    Bounce,
    FailedPayment,
    Cancellation,
    DiscountEmail,
    Edit,
    ForgedRefund,
    Renewal,
    PhoneOrder,
}

/// The facts of one story.
struct Scene {
    day: i64,
    time_ms: i64,
    id: String,
    device: String,
    /// Guests have the placeholder 0.
    user: String,
    person: String,
    source: &'static str,
    amount: i64,
}

impl Shop {
    /// Generates the days before a midnight. Sales collapse on the last one.
    pub(super) fn generate(midnight_ms: i64, random: &mut ChaCha8Rng) -> Self {
        use Story::{
            Bounce, Cancellation, DiscountEmail, Edit, FailedPayment, ForgedRefund, PhoneOrder,
            Renewal,
        };
        let mut shop = Self {
            exports: [CSV_HEADER; 2].map(str::to_owned),
            ..Self::default()
        };
        for day in 0..DAYS {
            let mut stories = vec![Bounce, Bounce, FailedPayment, Cancellation, DiscountEmail];
            if day < DAYS - 1 {
                stories.extend([Edit, ForgedRefund, Renewal, PhoneOrder].repeat(2));
            }
            stories.shuffle(random);
            for (hour, story) in (2..).zip(stories) {
                let number = random.random_range(0..if story == Renewal { 70 } else { 140 });
                let (device, user) = match number {
                    0..12 => (format!("family-{}", number % 4), format!("user-{number}")),
                    12..70 => (
                        format!("own-{number}-{}", random.random_range(0..2)),
                        format!("user-{number}"),
                    ),
                    _ => (format!("guest-{number}"), "0".to_owned()),
                };
                let scene = Scene {
                    day,
                    time_ms: midnight_ms - (DAYS - day) * DAY_MS
                        + hour * 3_600_000
                        + random.random_range(0..600_000),
                    id: (1_000 + day * 100 + hour).to_string(),
                    person: number.to_string(),
                    source: ["ads", "partner"][random.random_range(0..2)],
                    amount: random.random_range(10..15) * 4,
                    device,
                    user,
                };
                match story {
                    Renewal => shop.renew(&scene),
                    PhoneOrder => shop.order_by_phone(&scene, random.random_bool(0.2)),
                    _ => shop.visit(&scene, story),
                }
            }
        }
        shop
    }

    fn server(&mut self, scene: &Scene, second: i64, name: &str, fields: Value) {
        let event = json!({"id": format!("e{}", self.events.len()), "name": name, "time": scene.time_ms + second * 1_000});
        self.events.push((true, with_fields(event, fields)));
    }

    fn browser(&mut self, scene: &Scene, second: i64, name: &str, fields: Value) {
        let page =
            json!({"url": "https://shop.test/", "visitor": scene.device, "user_id": scene.user});
        self.server(scene, second, name, with_fields(page, fields));
        self.events.last_mut().unwrap().0 = false;
    }

    fn visit(&mut self, scene: &Scene, story: Story) {
        let click = |source| json!({"url": format!("https://shop.test/?utm_source={source}")});
        self.visits.push(Visit {
            day: scene.day,
            device: scene.device.clone(),
            person: scene.person.clone(),
            is_bounce: story == Story::Bounce,
            source: scene.source,
        });
        self.server(
            scene,
            0,
            "variant_assigned",
            json!({"visitor": scene.device, "interactive": false}),
        );
        self.browser(scene, 1, "pageview", click(scene.source));
        self.browser(scene, 2, "view_item", json!({"items": [{"id": "pan"}]}));
        let (amount, mut order) = (scene.amount, scene.order(Some(scene.source)));
        let update = |order| json!({"order_id": scene.id, "order": order});
        match story {
            Story::FailedPayment => {
                return self.browser(scene, 200, "Payment Failed", scene.sale(amount, "EUR"));
            }
            Story::Cancellation => {
                self.browser(scene, 200, "purchase", scene.sale(amount, "EUR"));
                return self.server(
                    scene,
                    9_000,
                    "order_update",
                    update(json!({"status": "cancelled"})),
                );
            }
            Story::DiscountEmail => {
                self.browser(scene, 100, "pageview", click("coupon"));
                self.browser(scene, 200, "purchase", scene.sale(1, "USD"));
                self.server(
                    scene,
                    203,
                    "purchase",
                    scene.sale(amount * DOLLARS_PER_EURO, "USD"),
                );
                order.last_click = Some("coupon");
            }
            Story::Edit => {
                self.browser(scene, 200, "purchase", scene.sale(amount - 7, "EUR"));
                self.server(scene, 4_000, "order_update", scene.sale(amount, "EUR"));
                self.server(scene, 8_000, "refund", scene.sale(5, "EUR"));
                self.server(scene, 9_000, "order_update", update(json!({"refunded": 8})));
                order.refunded = 8;
            }
            Story::ForgedRefund => {
                let long_id = format!("5500{}", scene.id);
                let mut sale = with_fields(
                    scene.sale(amount / 4, "GBP"),
                    update(json!({"other_ids": [long_id]})),
                );
                sale["revenue"]["rate"] = json!(4);
                self.server(scene, 199, "purchase", sale);
                self.browser(scene, 200, "purchase", json!({"order_id": long_id}));
                self.browser(scene, 300, "refund", json!({"order_id": scene.id}));
                self.server(
                    scene,
                    9_000,
                    "Order Shipped",
                    with_fields(scene.sale(amount, "EUR"), json!({"visitor": scene.device})),
                );
            }
            _ => return,
        }
        self.orders.push(order);
    }

    fn renew(&mut self, scene: &Scene) {
        let fields = json!({"user_id": scene.user, "presence": "absent"});
        self.server(
            scene,
            0,
            "charge",
            with_fields(scene.sale(scene.amount * DOLLARS_PER_EURO, "USD"), fields),
        );
        self.orders.push(scene.order(None));
    }

    fn order_by_phone(&mut self, scene: &Scene, is_cancelled: bool) {
        let time = Timestamp::from_millisecond(scene.time_ms).unwrap();
        let row = |status, amount, refunded| {
            format!("{},{time},{status},{amount},EUR,{refunded}\n", scene.id)
        };
        if scene.day < DAYS / 2 {
            self.exports[0] += &row("paid", scene.amount - 3, 2);
        }
        self.exports[1] += &row(
            if is_cancelled { "cancelled" } else { "paid" },
            scene.amount,
            6,
        );
        if !is_cancelled {
            self.orders.push(Order {
                person: scene.id.clone(),
                refunded: 6,
                ..scene.order(None)
            });
        }
    }
}

impl Scene {
    fn sale(&self, amount: i64, currency: &str) -> Value {
        json!({"order_id": self.id, "revenue": {"amount": amount, "currency": currency}})
    }

    fn order(&self, last_click: Option<&'static str>) -> Order {
        Order {
            day: self.day,
            person: self.person.clone(),
            amount: self.amount,
            refunded: 0,
            last_click,
        }
    }
}
