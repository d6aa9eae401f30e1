//! Converts the rows of GA4's BigQuery export.

use std::{borrow::Cow, mem::take};

use ringtail_fields::PROPERTIES_MAX;
use ringtail_proto::{CurrencyCode, is_placeholder_id};

use super::{
    ga4_row::{CampaignFields, Device, Ga4Row, Parameter},
    values::{Scalar, parse, read_currency, read_item},
};
use crate::{FileEvent, FileOptions, FileRecord};

/// The event parameters, divided into those with a meaning and custom ones.
#[derive(Default)]
struct Parameters<'a> {
    location: Scalar<'a>,
    referrer: Scalar<'a>,
    title: Scalar<'a>,
    search_term: Scalar<'a>,
    campaign: CampaignFields<'a>,
    session_number: Scalar<'a>,
    engaged_ms: Scalar<'a>,
    scroll_depth: Scalar<'a>,
    transaction_id: Scalar<'a>,
    value: Scalar<'a>,
    currency: Scalar<'a>,
    custom: Vec<(Cow<'a, str>, Cow<'a, str>)>,
}

pub(super) fn read_line<'a>(
    json: &'a str,
    options: &FileOptions,
) -> Result<FileRecord<'a>, String> {
    let mut row: Ga4Row<'a> = parse(json)?;
    let name = match &*row.event_name.0 {
        "session_start" | "first_visit" | "first_open" | "app_update" | "app_remove"
        | "app_clear_data" | "os_update" | "firebase_campaign" => {
            return Ok(FileRecord::Skipped("bookkeeping"));
        }
        "page_view" => "pageview".into(),
        "user_engagement" | "scroll" => "engagement".into(),
        _ => take(&mut row.event_name.0),
    };
    let mut parameters = Parameters::read(row.event_params.take().unwrap_or_default());
    let time = row.event_timestamp.time("event_timestamp", options)?;
    // The events of one request share a timestamp.
    let position: u32 = row
        .batch_event_index
        .number("batch_event_index", 0)?
        .unwrap_or(0);
    let place = row.geo.take().unwrap_or_default();
    let mut event = FileEvent {
        name,
        time_ms: time.as_millisecond(),
        sequence: (u64::from(position) << 32) | u64::from(time.subsec_microsecond().unsigned_abs()),
        campaign: campaign(&mut row, &mut parameters),
        url: take(&mut parameters.location).known(),
        referrer: take(&mut parameters.referrer).known(),
        visitor: take(&mut row.user_pseudo_id).known(),
        user_id: take(&mut row.user_id).known(),
        client: client(row.device.take().unwrap_or_default()),
        place: [place.country, place.region, place.city].map(Scalar::known),
        properties: take(&mut parameters.custom),
        ..FileEvent::default()
    };
    match &*event.name {
        "engagement" => {
            event.engaged_ms = parameters.engaged_ms.number("engagement_time_msec", 0)?;
            event.scroll_depth = parameters.scroll_depth.number("percent_scrolled", 0)?;
        }
        "pageview" => event.extras.title = take(&mut parameters.title).known().into(),
        _ => {}
    }
    event.extras.search_term = take(&mut parameters.search_term).known().into();
    add_sale(&mut event, row, parameters, options)?;
    // Without consent, GA4 records events without any id. They would all count as one visitor.
    if is_placeholder_id(event.visitor.as_bytes())
        && is_placeholder_id(event.user_id.as_bytes())
        && event.extras.order_id.is_empty()
    {
        Ok(FileRecord::Skipped("no_visitor"))
    } else {
        Ok(FileRecord::Event(event))
    }
}

impl<'a> Parameters<'a> {
    fn read(list: Vec<Parameter<'a>>) -> Self {
        let mut parameters = Self::default();
        for Parameter { key, value } in list {
            let value = value.unwrap_or_default();
            let value = value
                .string_value
                .or(value.int_value)
                .or(value.double_value)
                .or(value.float_value);
            match parameters.field(&key.0) {
                Some(field) => *field = value,
                None if is_internal(&key.0) || value.is_empty() => {}
                None => parameters.custom.push((key.0, value.0)),
            }
        }
        parameters.custom.sort_unstable();
        parameters.custom.truncate(PROPERTIES_MAX);
        parameters
    }

    fn field(&mut self, key: &str) -> Option<&mut Scalar<'a>> {
        Some(match key {
            "page_location" => &mut self.location,
            "page_referrer" => &mut self.referrer,
            "page_title" => &mut self.title,
            "search_term" => &mut self.search_term,
            "source" => &mut self.campaign.source,
            "medium" => &mut self.campaign.medium,
            "campaign" => &mut self.campaign.name,
            "content" => &mut self.campaign.content,
            "term" => &mut self.campaign.term,
            "ga_session_number" => &mut self.session_number,
            "engagement_time_msec" => &mut self.engaged_ms,
            "percent_scrolled" => &mut self.scroll_depth,
            "transaction_id" => &mut self.transaction_id,
            "value" => &mut self.value,
            "currency" => &mut self.currency,
            _ => return None,
        })
    }
}

/// Returns true for GA4's own parameters and for click ids, which identify a person.
fn is_internal(key: &str) -> bool {
    ["ga_", "gad_", "batch_", "firebase_"]
        .iter()
        .any(|prefix| key.starts_with(prefix))
        || matches!(
            key,
            "session_engaged"
                | "engaged_session_event"
                | "entrances"
                | "ignore_referrer"
                | "debug_mode"
                | "page_path"
                | "unique_search_term"
                | "campaign_id"
                | "gclid"
                | "gclsrc"
                | "dclid"
                | "srsltid"
                | "gbraid"
                | "wbraid"
        )
}

/// Returns the most specific campaign of the row.
fn campaign<'a>(row: &mut Ga4Row<'a>, parameters: &mut Parameters<'a>) -> [Cow<'a, str>; 5] {
    // `traffic_source` describes the user's first session.
    let is_first_session = matches!(&*parameters.session_number.0, "" | "1");
    let candidates = [
        row.collected_traffic_source.take(),
        Some(take(&mut parameters.campaign)),
        row.session_traffic_source_last_click
            .take()
            .and_then(|it| it.manual_campaign),
        row.traffic_source.take().filter(|_| is_first_session),
    ];
    let found = candidates
        .into_iter()
        .flatten()
        .find(|it| !it.source.is_empty());
    // GA4 derives these two mediums from the referrer, which enrichment reads itself.
    let is_derived = |it: &CampaignFields<'_>| {
        matches!(&*it.medium.0, "organic" | "referral")
            && parameters.referrer.0.contains(&*it.source.0)
    };
    let found = found.filter(|it| !is_derived(it)).unwrap_or_default();
    [
        found.source,
        found.medium,
        found.name,
        found.content,
        found.term,
    ]
    .map(Scalar::known)
}

/// Returns the device's attributes with the names that live events have.
fn client(device: Device<'_>) -> [Cow<'_, str>; 7] {
    let web = device.web_info.unwrap_or_default();
    let system = match &*device.operating_system.0 {
        "Macintosh" => "macOS".into(),
        _ => device.operating_system.known(),
    };
    let language = match device.language.0.split_once('-') {
        Some((language, region)) if region.len() == 2 => {
            [language, &region.to_ascii_uppercase()].join("-").into()
        }
        _ => device.language.known(),
    };
    [
        web.browser.known(),
        version(&web.browser_version),
        system,
        version(&device.operating_system_version),
        device.category.known(),
        "".into(),
        language,
    ]
}

/// Returns the major and minor version from a text such as `iOS 17.4.1`.
fn version(text: &Scalar<'_>) -> Cow<'static, str> {
    let number = text
        .0
        .rsplit(' ')
        .next()
        .filter(|it| it.starts_with(|first: char| first.is_ascii_digit()));
    let number = number.unwrap_or_default();
    let end = number
        .match_indices('.')
        .nth(1)
        .map_or(number.len(), |(end, _)| end);
    number.split_at(end).0.to_owned().into()
}

/// Adds the order id, the revenue and the items.
fn add_sale(
    event: &mut FileEvent<'_>,
    row: Ga4Row<'_>,
    parameters: Parameters<'_>,
    options: &FileOptions,
) -> Result<(), String> {
    let sale = row.ecommerce.unwrap_or_default();
    let is_transaction = matches!(&*event.name, "purchase" | "refund");
    if is_transaction {
        event.extras.order_id = Scalar(sale.transaction_id.known())
            .or(parameters.transaction_id)
            .known()
            .into();
    }
    if !event.extras.order_id.is_empty() && options.has_order_records {
        event.extras.order.get_or_insert_default().is_relayed = true;
    }
    let (local, dollars) = match &*event.name {
        "refund" => (sale.refund_value, sale.refund_value_in_usd),
        _ => (sale.purchase_revenue, sale.purchase_revenue_in_usd),
    };
    let local = local.or(parameters.value);
    let currency = match &*parameters.currency.known() {
        "" => options.currency.filter(|_| is_transaction),
        code => Some(read_currency(code)?),
    };
    let is_in_dollars = !dollars.is_empty() && (currency.is_none() || local.is_empty());
    match if is_in_dollars {
        (dollars, CurrencyCode::parse(b"USD"))
    } else {
        (local, currency)
    } {
        (amount, Some(currency)) => event.revenue = amount.revenue("value", currency)?,
        (amount, None) if amount.is_empty() => {}
        _ if is_transaction => {
            return Err("the amount has no currency; specify --currency".to_owned());
        }
        (value, None) if event.properties.len() < PROPERTIES_MAX => event
            .properties
            .push(("value".into(), value.0.into_owned().into())),
        _ => {}
    }
    for mut item in row.items.unwrap_or_default() {
        if is_in_dollars {
            item.price = item.price_in_usd;
        }
        let mut item = read_item(item, event.revenue.map(|revenue| revenue.currency))?;
        for text in [
            &mut item.id,
            &mut item.name,
            &mut item.category,
            &mut item.variant,
        ] {
            *text = Scalar(take(text).into()).known().into();
        }
        if item.quantity > 0 && !(item.id.is_empty() && item.name.is_empty()) {
            event.extras.items.push(item);
        }
    }
    Ok(())
}
