//! The conversion of the order, the items and the other extras of a gRPC event.

use ringtail_fields::{parse_amount, parse_price};
use ringtail_proto::{EventExtras, EventItem, wire::v1::Event};

use super::extras::{parse_rate, round_vitals};
use crate::{Hit, ignored_fields::OptionalField};

/// Sets the extras of a hit whose revenue is already set. Does not allocate if there are none.
pub(super) fn add_extras(event: &Event, hit: &mut Hit<'_>) {
    let rate = event.revenue.as_ref().map_or("", |revenue| &revenue.rate);
    let texts = [rate, &event.order_id, &event.title, &event.search_term];
    if texts.iter().all(|text| text.is_empty()) && event.items.is_empty() && event.vitals.is_none()
    {
        return;
    }
    let ignored = &mut hit.ignored_fields;
    if event.items.len() > EventExtras::ITEMS_MAX {
        ignored.add(OptionalField::Items);
    }
    let currency = hit.revenue.map(|revenue| revenue.currency);
    let items = event.items.iter().take(EventExtras::ITEMS_MAX);
    let items = items.map(|item| EventItem {
        id: item.id.clone(),
        name: item.name.clone(),
        category: item.category.clone(),
        variant: item.variant.clone(),
        price_micros: ignored.value_or_ignore(
            OptionalField::Items,
            parse_price(&item.price, currency, parse_amount),
        ),
        quantity: item.quantity.unwrap_or(1),
    });
    let vitals = event.vitals.unwrap_or_default();
    hit.extras = Some(Box::new(EventExtras {
        order_id: event.order_id.clone(),
        items: items.collect(),
        rate: ignored.value_or_ignore(OptionalField::Rate, parse_rate(rate)),
        title: event.title.clone(),
        search_term: event.search_term.clone(),
        ..round_vitals([vitals.lcp, vitals.inp, vitals.cls], ignored)
    }));
}
