//! Snowplow's self-describing events and contexts, which are JSON within a field, with or without Base64.

use std::borrow::Cow;

use crate::{
    StatedDevice,
    sdk::{Document, Emit, EventKind, SdkEvent, Value, json_payload},
};

/// The fields that hold JSON.
#[derive(Clone, Copy, Default)]
pub(super) struct Encoded<'a> {
    pub(super) event: Value<'a>,
    pub(super) contexts: Value<'a>,
}

/// Completes an event from its contexts and, if `is_self_describing`, takes its kind and properties from its payload.
pub(super) fn read(
    event: SdkEvent<'_>,
    encoded: Encoded<'_>,
    is_self_describing: bool,
    emit: Emit<'_>,
) {
    let texts = [encoded.event, encoded.contexts].map(Value::text);
    let payloads = texts.each_ref().map(|text| json_payload(text).ok());
    let documents = payloads
        .each_ref()
        .map(|json| Document::parse("event", json.as_deref()?).ok());
    let [payload, contexts] = documents.each_ref().map(|document| {
        document
            .as_ref()
            .map_or(Value::Absent, |document| document.root().get("data"))
    });
    let (schema, data) = split(payload);
    let mut event = event;
    if is_self_describing {
        event.kind = kind(&schema, data, &mut event);
        event = event.checked(payload);
    }
    let is_shop_event = is_self_describing && schema == "snowplow_ecommerce_action";
    for context in contexts.elements() {
        let (schema, data) = split(context);
        match &*schema {
            "client_session" => event.visitor = event.visitor.or(data.get("userId")),
            "mobile_context" => {
                let [os, os_version, model] = data
                    .pick(["osType", "osVersion", "deviceModel"])
                    .map(Value::raw);
                event.device = StatedDevice {
                    os,
                    os_version,
                    model,
                };
            }
            "product" if is_shop_event => {
                event.shop.currency = event.shop.currency.or(data.get("currency"));
                event.shop.add_product(data);
            }
            "transaction" | "refund" if is_shop_event => {
                let [id, revenue, refund, currency] =
                    data.pick(["transaction_id", "revenue", "refund_amount", "currency"]);
                (event.shop.order_id, event.shop.revenue) = (id, revenue.or(refund));
                event.shop.currency = currency.or(event.shop.currency);
            }
            _ => {}
        }
    }
    emit(event);
}

/// Returns the name in a schema such as `iglu:VENDOR/NAME/jsonschema/1-0-0`, and the data that it describes.
fn split(json: Value<'_>) -> (Cow<'_, str>, Value<'_>) {
    fn name(schema: &str) -> &str {
        schema.split('/').nth(1).unwrap_or_default()
    }
    let [schema, data] = json.pick(["schema", "data"]);
    let name = match schema.text() {
        Cow::Borrowed(schema) => Cow::Borrowed(name(schema)),
        Cow::Owned(schema) => Cow::Owned(name(&schema).to_owned()),
    };
    (name, data)
}

fn kind<'a>(schema: &'a str, data: Value<'a>, event: &mut SdkEvent<'a>) -> EventKind<'a> {
    match schema {
        "" => EventKind::invalid("ue_pr", "must be a self-describing JSON object"),
        "screen_view" => EventKind::Screen(data.get("name").or(data.get("id"))),
        "web_vitals" => {
            event.vitals = data.pick(["lcp", "inp", "cls"]).map(Value::number);
            EventKind::Engagement
        }
        "screen_end" | "application_foreground" | "application_background" | "timing" => {
            EventKind::Unmapped
        }
        "snowplow_ecommerce_action" => {
            let action = data.get("type");
            match action.raw() {
                "transaction" => EventKind::Action("purchase".into()),
                "list_click" => EventKind::Action("select_item".into()),
                "product_view" => EventKind::Passive("view_item".into()),
                "list_view" => EventKind::Passive("view_item_list".into()),
                "promo_view" => EventKind::Passive(action),
                // The contexts of a failed payment name an order and an amount.
                "trns_error" => EventKind::Unmapped,
                _ => EventKind::Action(action),
            }
        }
        _ => {
            event.add_properties(data);
            match schema {
                "site_search" => {
                    event.search_term = data.get("terms").one_or_many().next().unwrap_or_default();
                    event.properties.retain(|(key, _)| key != "terms");
                    EventKind::Action("search".into())
                }
                "application_error" | "application_install" => EventKind::Passive(schema.into()),
                _ => EventKind::Action(schema.into()),
            }
        }
    }
}
