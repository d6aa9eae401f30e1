//! One table of amounts and one of items, which pass through every input.

use jiff::tz::TimeZone;
use ringtail_event_file::FileOptions;
use ringtail_proto::{EventItem, wire::v1};
use ringtail_table::Notation;
use serde_json::json;

use super::*;
use crate::{grpc, support::Route};

/// The result of a text.
#[derive(Clone, Copy, Debug)]
enum Expected {
    /// Every input reads this amount.
    Amount(f64),
    /// Every input refuses the text.
    Refused,
    /// The text has two readings. A field for text follows the currency's custom, a field that its format defines as a
    /// number has a decimal point, and a table asks for its decimal mark.
    Either { text: f64, number: f64 },
}

#[rustfmt::skip]
const AMOUNTS: &[(&str, &str, Expected)] = {
    use Expected::{Amount, Either, Refused};
    &[
        ("12.50", "EUR", Amount(12.5)),
        ("19,90", "EUR", Amount(19.9)),
        ("120,-", "EUR", Amount(120.0)),
        ("120.\u{2013}", "CHF", Amount(120.0)),
        ("199.00,-", "EUR", Amount(199.0)),
        ("kr 2.499,-", "NOK", Amount(2_499.0)),
        ("1.299,50 kr", "DKK", Amount(1_299.5)),
        ("R$ 12,50", "BRL", Amount(12.5)),
        ("$1,234.50", "USD", Amount(1_234.5)),
        ("1\u{a0}234,5 €", "EUR", Amount(1_234.5)),
        ("CHF 1'234.50", "CHF", Amount(1_234.5)),
        ("Rs. 1,23,456", "INR", Amount(123_456.0)),
        ("7 usd", "USD", Amount(7.0)),
        ("1.5e2", "EUR", Amount(150.0)),
        ("0.1234565", "EUR", Amount(0.123_457)),
        ("-$5", "USD", Amount(-5.0)),
        ("(12.50)", "USD", Amount(-12.5)),
        ("12,50-", "EUR", Amount(-12.5)),
        ("1.500", "EUR", Either { text: 1.5, number: 1.5 }),
        ("1,500", "USD", Either { text: 1_500.0, number: 1_500.0 }),
        ("89.000", "KRW", Either { text: 89_000.0, number: 89.0 }),
        ("7,250", "KWD", Refused),
        ("120-", "EUR", Refused),
        ("¥1,200-", "JPY", Refused),
        ("12,-5", "EUR", Refused),
        ("1,2,3", "EUR", Refused),
        ("10k", "USD", Refused),
        ("10-20", "USD", Refused),
        ("199 kr", "USD", Refused),
        ("5 EUR", "USD", Refused),
        ("R$ 12,50", "USD", Refused),
        ("free", "USD", Refused),
    ]
};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Input {
    Beacon,
    Batch,
    Grpc,
    Segment,
    Posthog,
    Mixpanel,
    Amplitude,
    Umami,
    MeasurementProtocol,
    Gtag,
    Matomo,
    Snowplow,
    JsonFile,
    Export,
    BigQuery,
    Csv,
}

impl Input {
    /// The inputs in which an item is a JSON object.
    const WITH_OBJECTS: [Self; 10] = [
        Self::Beacon,
        Self::Batch,
        Self::Segment,
        Self::Posthog,
        Self::Mixpanel,
        Self::Umami,
        Self::MeasurementProtocol,
        Self::JsonFile,
        Self::Export,
        Self::BigQuery,
    ];
    const OTHERS: [Self; 6] = [
        Self::Grpc,
        Self::Amplitude,
        Self::Gtag,
        Self::Matomo,
        Self::Snowplow,
        Self::Csv,
    ];

    fn expects(self, result: Expected) -> Option<f64> {
        match (result, self) {
            (Expected::Amount(amount), _) => Some(amount),
            (Expected::Refused, _) | (_, Self::Csv) => None,
            (
                Expected::Either { text, .. },
                Self::Beacon | Self::Batch | Self::Grpc | Self::JsonFile,
            ) => Some(text),
            (Expected::Either { number, .. }, _) => Some(number),
        }
    }

    /// Sends an order with one item, and returns the event unless the input rejects it.
    async fn order(
        self,
        harness: &TestGateway,
        amount: &str,
        currency: &str,
        item: &Value,
    ) -> Option<Event> {
        let price = item["price"].as_str().unwrap_or_default();
        let mut native = json!({"name": "purchase", "order_id": "7", "revenue": {"amount": amount, "currency": currency}, "items": [item]});
        let mut sale =
            json!({"order_id": "7", "revenue": amount, "currency": currency, "items": [item]});
        let request = match self {
            Self::Beacon => {
                return harness
                    .deliver(Route::Beacon, "example.com", &[], &native)
                    .await
                    .ok()
                    .map(|it| it.event);
            }
            Self::Batch => {
                return harness
                    .deliver(Route::Batch, "example.com", &[], &native)
                    .await
                    .ok()
                    .map(|it| it.event);
            }
            Self::Grpc => return collect(harness, amount, currency, price).await,
            Self::JsonFile | Self::Export => {
                native["time"] = json!(NOW);
                native["visitor"] = json!("000000000000000a");
                if self == Self::Export {
                    native["verdict"] = json!("accepted");
                }
                return import(harness, &native.to_string());
            }
            Self::BigQuery => {
                let row = json!({"event_name": "purchase", "event_timestamp": NOW * 1_000, "user_pseudo_id": "a", "items": [item],
                    "event_params": [{"key": "currency", "value": {"string_value": currency}}],
                    "ecommerce": {"transaction_id": "7", "purchase_revenue": amount}});
                return import(harness, &row.to_string());
            }
            Self::Csv => {
                let header = "order_id;date;total;currency;item_id;price";
                return import(
                    harness,
                    &format!("{header}\n7;2026-11-20;{amount};{currency};M;{price}\n"),
                );
            }
            Self::Segment => post(
                "/v1/track",
                json!({"writeKey": "example", "anonymousId": "a", "event": "purchase", "properties": sale}),
            ),
            Self::Posthog => post(
                "/e/",
                json!({"api_key": "example", "distinct_id": "a", "event": "purchase", "properties": sale}),
            ),
            Self::Mixpanel => {
                sale["token"] = json!("example");
                sale["distinct_id"] = json!("a");
                post("/track", json!([{"event": "purchase", "properties": sale}]))
            }
            Self::Amplitude => {
                let event = json!({"device_id": "a", "event_type": "revenue_amount", "revenue": amount, "currency": currency,
                    "productId": "M", "price": price, "event_properties": {"order_id": "7"}});
                post(
                    "/2/httpapi",
                    json!({"api_key": "example", "events": [event]}),
                )
            }
            Self::Umami => from_browser(post(
                "/api/send",
                json!({"type": "event", "payload": {"website": "example", "name": "purchase", "data": sale}}),
            )),
            Self::MeasurementProtocol => post(
                "/mp/collect?measurement_id=example",
                json!({"client_id": "a", "events": [{"name": "purchase", "params": sale}]}),
            ),
            Self::Gtag => {
                let line = form(&[
                    ("cu", currency),
                    ("epn.value", amount),
                    ("pr1", &format!("idM~pr{price}")),
                ]);
                from_browser(post(
                    "/g/collect?v=2&tid=example&cid=a&en=purchase&ep.transaction_id=7",
                    line,
                ))
            }
            Self::Matomo => {
                let items = json!([["M", "", "", price, 1]]).to_string();
                let query = form(&[("revenue", amount), ("ec_items", &items)]);
                get(&format!(
                    "/matomo.php?idsite=shop&_id=a&idgoal=0&ec_id=7&{query}"
                ))
            }
            Self::Snowplow => {
                let events = json!([{"aid": "example", "e": "tr", "duid": "a", "tr_id": "7", "tr_tt": amount, "tr_cu": currency},
                    {"aid": "example", "e": "ti", "duid": "a", "ti_id": "7", "ti_sk": "M", "ti_pr": price}]);
                post(
                    "/com.snowplowanalytics.snowplow/tp2",
                    json!({"data": events}),
                )
            }
        };
        let events = harness.exchange(request).await.events;
        events.into_iter().next().map(|(_, event)| event)
    }
}

async fn collect(
    harness: &TestGateway,
    amount: &str,
    currency: &str,
    price: &str,
) -> Option<Event> {
    let event = v1::Event {
        name: "purchase".into(),
        order_id: "7".into(),
        revenue: Some(v1::Revenue {
            amount: amount.into(),
            currency: currency.into(),
            ..v1::Revenue::default()
        }),
        items: vec![v1::Item {
            id: "M".into(),
            price: price.into(),
            ..v1::Item::default()
        }],
        ..grpc::view("a")
    };
    let request = v1::CollectRequest {
        site: "example.com".into(),
        events: vec![event],
        sequence: 1,
    };
    let (mut client, _stop) = grpc::start(harness).await;
    client
        .collect(grpc::with_key(request, "writer"))
        .await
        .unwrap();
    harness
        .sink
        .events
        .lock()
        .unwrap()
        .pop()
        .map(|(_, event)| event)
}

fn import(harness: &TestGateway, file: &str) -> Option<Event> {
    let options = FileOptions {
        has_order_records: true,
        zone: TimeZone::UTC,
        notation: Notation::default(),
        currency: None,
        site_currency: None,
    };
    let site = harness.gateway.site("example.com").unwrap();
    let importer = harness
        .gateway
        .event_file_importer(site, options, |_| None, true)
        .unwrap();
    let mut events = Vec::new();
    importer
        .read(file.as_bytes(), None, true, &mut |event| events.push(event))
        .ok()?;
    events.pop()
}

fn first_item(event: &Event) -> Option<EventItem> {
    EventExtras::decode(event.extras.as_ref()?.as_bytes())?
        .items
        .into_iter()
        .next()
}

fn units(micros: i64) -> f64 {
    micros as f64 / 1e6
}

#[actix_web::test]
async fn an_amount_means_the_same_in_every_input() {
    let harness = TestGateway::new();
    for input in Input::WITH_OBJECTS.into_iter().chain(Input::OTHERS) {
        for &(text, currency, result) in AMOUNTS {
            // Matomo sends no currency, so its amounts are in the site's.
            if input == Input::Matomo && currency != "EUR" {
                continue;
            }
            let expected = input.expects(result);
            let order = input
                .order(&harness, text, currency, &json!({"id": "M"}))
                .await;
            // Some inputs record a negative order as a refund.
            let amount = order.and_then(|event| {
                let amount = units(event.revenue?.amount_micros);
                Some(if &*event.name == "refund" {
                    -amount.abs()
                } else {
                    amount
                })
            });
            assert_eq!(
                amount, expected,
                "{input:?}: the amount {text} in {currency}"
            );

            // A table reads a negative price as a discount, which is no item.
            let expected = expected.filter(|price| input != Input::Csv || *price >= 0.0);
            let order = input
                .order(&harness, "1", currency, &json!({"id": "M", "price": text}))
                .await;
            let price = order
                .and_then(|event| first_item(&event)?.price_micros)
                .map(units);
            assert_eq!(price, expected, "{input:?}: the price {text} in {currency}");
        }
    }
}

#[actix_web::test]
async fn an_item_means_the_same_in_every_input() {
    let cases = json!([
        [{"id": 7, "name": "Wok", "category": "Pans", "variant": "XL", "price": 1.125}, ["7", "Wok", "Pans", "XL", 1_125_000, 1]],
        [{"item_id": "7", "item_name": "Wok", "item_category": "Pans", "item_variant": "XL"}, ["7", "Wok", "Pans", "XL", null, 1]],
        [{"sku": "S", "product_id": "P", "unitPrice": 2, "quantity": "3"}, ["P", "", "", "", 2_000_000, 3]],
        [{"id": "7", "brand": [], "price": null, "quantity": 2.0}, ["7", "", "", "", null, 2]],
        [{"id": "7", "quantity": 1.5}, ["7", "", "", "", null, 1]],
        [{"id": "7", "quantity": -1}, null],
        [{"id": "7", "quantity": "many"}, null],
        [{"price": 1}, null],
    ]);
    let harness = TestGateway::new();
    for input in Input::WITH_OBJECTS {
        for case in cases.as_array().unwrap() {
            let order = input.order(&harness, "1", "EUR", &case[0]).await;
            // A line of an export with an invalid quantity is refused, because it can be corrected.
            let is_invalid = [json!(-1), json!("many")].contains(&case[0]["quantity"]);
            let is_refused = is_invalid && matches!(input, Input::Export | Input::BigQuery);
            assert_eq!(order.is_none(), is_refused, "{input:?} {case}");
            let Some(order) = order else { continue };
            let item = first_item(&order).map(|it| {
                json!([
                    it.id,
                    it.name,
                    it.category,
                    it.variant,
                    it.price_micros,
                    it.quantity
                ])
            });
            assert_eq!(json!([case[0], item]), *case, "{input:?}");
        }
    }
}
