//! Limits, masks and encodes the order, the items and the other extras of an event.

use ringtail_proto::{CurrencyCode, DropReason, EventExtras, EventItem, EventRate, EventRole};

use super::{identity::VisitorSource, limits::NAME_CHARS_MAX, limits::is_longer};
use crate::{
    Hit, IgnoredFields, SiteRules,
    enricher::{EnrichMode, StepContext},
    event_ids::is_guessable,
    ignored_fields::OptionalField,
    privacy::mask_emails,
};

/// The maximum number of characters in a title or a search term.
const TEXT_CHARS_MAX: usize = 500;
/// The maximum number of characters in each text of an item.
const ITEM_TEXT_CHARS_MAX: usize = 300;
const QUANTITY_MAX: u32 = 1_000_000;
/// A billion units of any currency, which is also the limit of an event's revenue.
pub(super) const PRICE_MICROS_MAX: u64 = 1_000_000_000_000_000;
/// The maximum LCP and INP. Longer times come from suspended pages.
const VITAL_MS_MAX: u32 = 600_000;
const CLS_THOUSANDTHS_MAX: u32 = 100_000;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let hit = context.hit;
    if hit.extras.is_none() && hit.revenue.is_none() {
        return Ok(());
    }
    let (site, none) = (context.site()?, EventExtras::default());
    let has_guessable_id = matches!(context.mode, EnrichMode::Live) && has_guessable_id(hit, &site);
    let Some(sent) = hit.extras.as_deref().or(has_guessable_id.then_some(&none)) else {
        return Ok(());
    };
    let builder = &mut context.builder;
    let has_items = !sent.items.is_empty() || hit.ignored_fields.contains(OptionalField::Items);
    builder.omits_revenue |= has_items && EventRole::is_browsing(hit.name.trim().as_bytes());
    let ignored = &mut builder.ignored_fields;
    if site.lacks_extras {
        ignore_all(sent, ignored);
        return Ok(());
    }
    let rate = sent
        .rate
        .as_ref()
        .filter(|_| hit.revenue.is_some() && !builder.omits_revenue);
    let extras = EventExtras {
        order_id: hit.order_id().unwrap_or_default().to_owned(),
        trusted: hit.is_trusted && hit.order_id().is_some(),
        anonymous: builder.visitor_source == VisitorSource::OrderId,
        items: limit_items(&sent.items, ignored),
        rate: rate.and_then(|rate| complete_rate(rate, &site, ignored)),
        title: mask_text(&sent.title, OptionalField::Title, ignored),
        search_term: mask_text(&sent.search_term, OptionalField::SearchTerm, ignored),
        lcp_ms: limit_vital(sent.lcp_ms, VITAL_MS_MAX, ignored),
        inp_ms: limit_vital(sent.inp_ms, VITAL_MS_MAX, ignored),
        cls_thousandths: limit_vital(sent.cls_thousandths, CLS_THOUSANDTHS_MAX, ignored),
        order: builder.order.take(),
        sent_name: if site.lacks_order_records || is_longer(&sent.sent_name, NAME_CHARS_MAX) {
            String::new()
        } else {
            sent.sent_name.clone()
        },
        former_user: sent.former_user.filter(|_| !site.lacks_order_records),
        has_guessable_id,
    };
    builder.extras = extras.encode();
    Ok(())
}

/// See [`EventExtras::has_guessable_id`]. If a site accepts sales only with a key, the ids of other senders are separate.
fn has_guessable_id(hit: &Hit<'_>, site: &SiteRules) -> bool {
    let name = hit.name.trim();
    let is_sale = hit.revenue.is_some()
        && hit.role() == EventRole::Plain
        && name != "engagement"
        && !EventRole::is_browsing(name.as_bytes());
    is_sale
        && hit.id.is_some_and(is_guessable)
        && !site.lacks_plain_sale_records
        && !site.config().sales_need_key
}

/// Returns true if all items will be stored with their prices.
pub(crate) fn are_items_valid(items: &[EventItem]) -> bool {
    items.len() <= EventExtras::ITEMS_MAX
        && items
            .iter()
            .all(|item| is_countable(item) && has_valid_price(item))
}

/// Returns false for an item that must be skipped. A long id is not shortened, because that could merge products.
fn is_countable(item: &EventItem) -> bool {
    let (id, name) = (item.id.trim(), item.name.trim());
    let is_named = !id.is_empty() || !name.is_empty();
    is_named && !is_longer(id, ITEM_TEXT_CHARS_MAX) && (1..=QUANTITY_MAX).contains(&item.quantity)
}

fn has_valid_price(item: &EventItem) -> bool {
    item.price_micros
        .is_none_or(|price| price.unsigned_abs() <= PRICE_MICROS_MAX)
}

fn limit_items(items: &[EventItem], ignored: &mut IgnoredFields) -> Vec<EventItem> {
    if !are_items_valid(items) {
        ignored.add(OptionalField::Items);
    }
    let mut shorten = |text: &str| {
        let text = text.trim();
        if !is_longer(text, ITEM_TEXT_CHARS_MAX) {
            return text.to_owned();
        }
        ignored.add(OptionalField::Items);
        text.chars().take(ITEM_TEXT_CHARS_MAX).collect()
    };
    let items = items.iter().take(EventExtras::ITEMS_MAX);
    let items = items
        .filter(|item| is_countable(item))
        .map(|item| EventItem {
            id: item.id.trim().to_owned(),
            name: shorten(&item.name),
            category: shorten(&item.category),
            variant: shorten(&item.variant),
            price_micros: item.price_micros.filter(|_| has_valid_price(item)),
            quantity: item.quantity,
        });
    items.collect()
}

/// Adds the site's reporting currency to a rate that names none. The rate is ignored if the site has none either.
fn complete_rate(
    rate: &EventRate,
    site: &SiteRules,
    ignored: &mut IgnoredFields,
) -> Option<EventRate> {
    let currency = CurrencyCode::parse(rate.currency.as_bytes())
        .or_else(|| site.config().reporting_currency());
    if currency.is_none() {
        ignored.add(OptionalField::Rate);
    }
    Some(EventRate {
        currency: currency?.to_string(),
        nanos: rate.nanos,
    })
}

fn mask_text(text: &str, field: OptionalField, ignored: &mut IgnoredFields) -> String {
    let text = text.trim();
    if is_longer(text, TEXT_CHARS_MAX) {
        ignored.add(field);
        return String::new();
    }
    mask_emails(text).into_owned()
}

fn limit_vital(value: Option<u32>, max: u32, ignored: &mut IgnoredFields) -> Option<u32> {
    if value? > max {
        ignored.add(OptionalField::Vitals);
        return None;
    }
    value
}

fn ignore_all(sent: &EventExtras, ignored: &mut IgnoredFields) {
    let vitals = sent.lcp_ms.or(sent.inp_ms).or(sent.cls_thousandths);
    for (field, is_present) in [
        (OptionalField::OrderId, !sent.order_id.is_empty()),
        (OptionalField::Items, !sent.items.is_empty()),
        (OptionalField::Rate, sent.rate.is_some()),
        (OptionalField::Title, !sent.title.is_empty()),
        (OptionalField::SearchTerm, !sent.search_term.is_empty()),
        (OptionalField::Vitals, vitals.is_some()),
    ] {
        if is_present {
            ignored.add(field);
        }
    }
}
