//! Parsing of an event's `order` object. The pipeline applies its limits.

use ringtail_fields::{InvalidValue, JsonValue, parse_amount, parse_price};
use ringtail_proto::{OrderDetails, OrderStatus, wire::v1::OrderFields};
use serde::Deserialize;

use super::{events::parse_time, extras::parse_object};
use crate::{Hit, ignored_fields::OptionalField::Order};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct JsonOrder<'a> {
    #[serde(borrow)]
    status: JsonValue<'a>,
    coupon: JsonValue<'a>,
    discount: JsonValue<'a>,
    tax: JsonValue<'a>,
    shipping: JsonValue<'a>,
    refunded: JsonValue<'a>,
    other_ids: Option<Vec<JsonValue<'a>>>,
    updated_at: JsonValue<'a>,
}

/// Adds a JSON object to a hit whose revenue is already set.
pub(super) fn add_json(json: JsonValue<'_>, hit: &mut Hit<'_>) {
    let Some(json) = json.raw() else { return };
    let (ignored, currency) = (
        &mut hit.ignored_fields,
        hit.revenue.map(|revenue| revenue.currency),
    );
    let order: JsonOrder<'_> = ignored.value_or_ignore(Order, parse_object(json));
    let amounts = [order.discount, order.tax, order.shipping, order.refunded]
        .map(|amount| ignored.value_or_ignore(Order, amount.amount(currency)));
    let mut text = |value: JsonValue<'_>| {
        ignored
            .value_or_ignore(Order, value.text())
            .trim()
            .to_owned()
    };
    let [status, coupon, updated_at] =
        [order.status, order.coupon, order.updated_at].map(&mut text);
    let other_ids = order.other_ids.into_iter().flatten().map(text).collect();
    let updated_ms = (!updated_at.is_empty()).then(|| {
        parse_time(&updated_at)
            .map(|time| time.0)
            .map_err(|_| InvalidValue)
    });
    let details = OrderDetails {
        status: ignored.value_or_ignore(Order, parse_status(&status)),
        coupon,
        other_ids,
        updated_ms: ignored.value_or_ignore(Order, updated_ms.transpose()),
        ..with_amounts(amounts)
    };
    hit.set_order(details);
}

/// Like [`add_json`], for a gRPC message.
pub(super) fn add_message(order: &OrderFields, hit: &mut Hit<'_>) {
    let (ignored, currency) = (
        &mut hit.ignored_fields,
        hit.revenue.map(|revenue| revenue.currency),
    );
    let amounts = [
        &order.discount,
        &order.tax,
        &order.shipping,
        &order.refunded,
    ]
    .map(|amount| ignored.value_or_ignore(Order, parse_price(amount, currency, parse_amount)));
    let details = OrderDetails {
        status: ignored.value_or_ignore(Order, parse_status(&order.status)),
        coupon: order.coupon.trim().to_owned(),
        other_ids: order
            .other_ids
            .iter()
            .map(|id| id.trim().to_owned())
            .collect(),
        updated_ms: Some(order.updated_unix_ms).filter(|ms| *ms != 0),
        ..with_amounts(amounts)
    };
    hit.set_order(details);
}

fn parse_status(name: &str) -> Result<Option<OrderStatus>, InvalidValue> {
    (!name.is_empty())
        .then(|| OrderStatus::from_name(name).ok_or(InvalidValue))
        .transpose()
}

/// Shops write discounts and refunds with either sign.
fn with_amounts(amounts: [Option<i64>; 4]) -> OrderDetails {
    let [
        discount_micros,
        tax_micros,
        shipping_micros,
        refunded_micros,
    ] = amounts.map(|micros| micros.map(i64::saturating_abs));
    OrderDetails {
        discount_micros,
        tax_micros,
        shipping_micros,
        refunded_micros,
        ..OrderDetails::default()
    }
}
