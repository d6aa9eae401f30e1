//! Conversion of stored events to the format that subscribers receive.

use bytes::Bytes;
use jiff::{Timestamp, tz::TimeZone};
use ringtail_history::StreamSlice;
use ringtail_metadata::Site;
use ringtail_proto::{
    CurrencyCode, EventExtras, EventFlags, EventId, EventItem, EventRate, EventRole, Presence,
    PresenceEvidence, Verdict,
    stored::{Acquisition, Client, EventBatch, Place, Revenue, StoredEvent},
    wire::v1,
};

use crate::decimal::format_decimal;

pub(super) const AMOUNT_DECIMALS: u32 = 6;
const RATE_DECIMALS: u32 = 9;
/// How far an event's time may be ahead of its receipt. Beyond that, the receipt time is used, as in reports.
const AHEAD_MS_MAX: i64 = 60_000;

/// The values of an event that decide how it counts, and that subscribers receive only as text or not at all.
pub(super) struct StoredFacts {
    pub(super) id: EventId,
    pub(super) flags: EventFlags,
    /// The revenue in millionths.
    pub(super) amount: Option<(CurrencyCode, i128)>,
    pub(super) rate: Option<EventRate>,
    pub(super) has_guessable_id: bool,
}

/// Converts the event at `offset` in a slice, and returns it with its stored values. A deleted site is `None`.
pub(super) fn to_subscribed_event(
    site: Option<&Site>,
    slice: &StreamSlice,
    offset: usize,
) -> Option<(v1::SubscribedEvent, StoredFacts)> {
    let batch = &*slice.batch;
    let event = slice.events()?.events.get(offset)?;
    let (verdict, drop_reason) = verdict_names(*slice.codes.get(offset)?);
    let received_unix_ms = slice.entry.leader_time.0;
    let client = batch.clients.get(event.client as usize);
    let geo = batch.places.get(event.place as usize);
    let acquisition = batch.acquisitions.get(event.acquisition as usize);
    let user_id = event.user_id_plus_one.checked_sub(1);
    let flags = EventFlags(event.flags);
    let mut subscribed = v1::SubscribedEvent {
        site: site.map(|site| site.domain.to_string()).unwrap_or_default(),
        id: [event.id_high.to_be_bytes(), event.id_low.to_be_bytes()].concat(),
        verdict: verdict.to_owned(),
        drop_reason: drop_reason.to_owned(),
        time_unix_ms: match event.time_ms {
            0 => received_unix_ms,
            ahead if ahead > received_unix_ms + AHEAD_MS_MAX => received_unix_ms,
            time => time,
        },
        received_unix_ms,
        name: text(batch, event.name),
        visitor: event.visitor,
        user_id: user_id.map(|index| text(batch, index)).unwrap_or_default(),
        page: text(batch, event.page),
        hostname: text(batch, event.hostname),
        interactive: flags.is_interactive(),
        lasting_visitor: flags.has_lasting_visitor(),
        follows_user: flags.follows_user(),
        scroll_depth: event.scroll_depth_plus_one.checked_sub(1),
        engaged_ms: event.engaged_ms,
        props: properties(batch, event),
        revenue: event.revenue.as_ref().map(revenue),
        ..v1::SubscribedEvent::default()
    };
    if let Some(client) = client {
        subscribed = with_client(subscribed, client);
    }
    if let Some(geo) = geo {
        subscribed = with_geo(subscribed, geo);
    }
    if let Some(acquisition) = acquisition {
        subscribed = with_acquisition(subscribed, acquisition);
    }
    let extras = extras(batch, event);
    let facts = StoredFacts {
        id: event.id(),
        flags,
        amount: event
            .revenue
            .as_ref()
            .and_then(|it| Some((CurrencyCode::parse(&it.currency)?, it.amount_micros.into()))),
        rate: extras.as_ref().and_then(|extras| extras.rate.clone()),
        has_guessable_id: extras
            .as_ref()
            .is_some_and(|extras| extras.has_guessable_id),
    };
    if let Some(extras) = extras {
        subscribed = with_extras(subscribed, extras);
    }
    // An import needs the previous hash to continue a visit. At other times it would only link a visitor across days.
    if let Some(site) = site.filter(|_| event.visitor_previous != 0)
        && is_near_midnight(
            subscribed.time_unix_ms,
            &site.timezone,
            site.settings.visit_timeout_minutes,
        )
    {
        subscribed.visitor_previous = Some(event.visitor_previous);
    }
    classify(&mut subscribed, flags);
    Some((subscribed, facts))
}

/// Sets the presence of an event under some flags, and returns its role.
pub(super) fn classify(event: &mut v1::SubscribedEvent, flags: EventFlags) -> EventRole {
    let name = event.name.as_bytes();
    let has_id = |id: &str| flags.uses_extras() && !id.is_empty();
    let role = EventRole::of(
        name,
        flags,
        has_id(&event.order_id),
        event.revenue.is_some(),
        has_id(&event.user_id),
    );

    let presence = Presence::of(PresenceEvidence {
        name,
        flags,
        role,
        has_page: !event.page.is_empty(),
        has_device: !(event.browser.is_empty() && event.os.is_empty()),
        is_anonymous: event.anonymous,
    });
    presence.name().clone_into(&mut event.presence);
    role
}

/// Returns `true` if reports count events with this verdict code.
pub(super) fn is_counted(code: u8) -> bool {
    let verdict = Verdict::from_code(code);
    matches!(verdict, Some(Verdict::Accepted | Verdict::Late))
}

fn verdict_names(code: u8) -> (&'static str, &'static str) {
    match Verdict::from_code(code) {
        Some(Verdict::Accepted) => ("accepted", ""),
        Some(Verdict::Late) => ("late", ""),
        Some(Verdict::Duplicate) => ("duplicate", ""),
        Some(Verdict::Dropped(reason)) => ("dropped", reason.name()),
        Some(Verdict::Summary) | None => ("unknown", ""),
    }
}

fn text(batch: &EventBatch, index: u32) -> String {
    batch
        .texts
        .get(index as usize)
        .map(lossy_string)
        .unwrap_or_default()
}

fn lossy_string(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn properties(
    batch: &EventBatch,
    event: &StoredEvent,
) -> std::collections::HashMap<String, String> {
    let properties = event.properties.iter();
    properties
        .map(|property| (text(batch, property.key), text(batch, property.value)))
        .collect()
}

fn with_client(event: v1::SubscribedEvent, client: &Client) -> v1::SubscribedEvent {
    v1::SubscribedEvent {
        browser: lossy_string(&client.browser),
        browser_version: lossy_string(&client.browser_version),
        os: lossy_string(&client.os),
        os_version: lossy_string(&client.os_version),
        device: lossy_string(&client.device),
        screen: lossy_string(&client.screen),
        language: lossy_string(&client.language),
        ..event
    }
}

fn with_geo(event: v1::SubscribedEvent, geo: &Place) -> v1::SubscribedEvent {
    v1::SubscribedEvent {
        country: lossy_string(&geo.country),
        region: lossy_string(&geo.region),
        city: lossy_string(&geo.city),
        ..event
    }
}

fn with_acquisition(event: v1::SubscribedEvent, acquisition: &Acquisition) -> v1::SubscribedEvent {
    v1::SubscribedEvent {
        referrer: lossy_string(&acquisition.referrer),
        source: lossy_string(&acquisition.source),
        channel: lossy_string(&acquisition.channel),
        utm_source: lossy_string(&acquisition.utm_source),
        utm_medium: lossy_string(&acquisition.utm_medium),
        utm_campaign: lossy_string(&acquisition.utm_campaign),
        utm_content: lossy_string(&acquisition.utm_content),
        utm_term: lossy_string(&acquisition.utm_term),
        ..event
    }
}

fn with_extras(mut event: v1::SubscribedEvent, extras: EventExtras) -> v1::SubscribedEvent {
    if let Some((revenue, rate)) = event.revenue.as_mut().zip(extras.rate) {
        revenue.rate = format_decimal(rate.nanos, RATE_DECIMALS);
        event.rate_currency = rate.currency;
    }
    let vitals = v1::Vitals {
        lcp: extras.lcp_ms.map(f64::from),
        inp: extras.inp_ms.map(f64::from),
        cls: extras.cls_thousandths.map(|shift| f64::from(shift) / 1e3),
    };
    v1::SubscribedEvent {
        order_id: extras.order_id,
        items: extras.items.into_iter().map(item).collect(),
        title: extras.title,
        search_term: extras.search_term,
        vitals: (vitals != v1::Vitals::default()).then_some(vitals),
        trusted: extras.trusted,
        anonymous: extras.anonymous,
        order_details: extras.order.map(|order| order.encode()).unwrap_or_default(),
        sent_name: extras.sent_name,
        ..event
    }
}

fn extras(batch: &EventBatch, event: &StoredEvent) -> Option<EventExtras> {
    let position = event.extras_plus_one.checked_sub(1)?;
    EventExtras::decode(batch.texts.get(position as usize)?)
}

fn item(item: EventItem) -> v1::Item {
    let price = item
        .price_micros
        .map(|micros| format_decimal(micros, AMOUNT_DECIMALS));
    v1::Item {
        id: item.id,
        name: item.name,
        category: item.category,
        variant: item.variant,
        price: price.unwrap_or_default(),
        quantity: Some(item.quantity),
    }
}

fn revenue(revenue: &Revenue) -> v1::Revenue {
    v1::Revenue {
        amount: format_decimal(revenue.amount_micros, AMOUNT_DECIMALS),
        currency: lossy_string(&revenue.currency),
        rate: String::new(),
    }
}

/// Returns true if an event at this time can continue a visit of the previous day.
fn is_near_midnight(time_ms: i64, timezone: &str, timeout_minutes: u16) -> bool {
    let zone = TimeZone::get(timezone).unwrap_or(TimeZone::UTC);
    let day = |ms| {
        Some(
            zone.to_datetime(Timestamp::from_millisecond(ms).ok()?)
                .date(),
        )
    };
    day(time_ms) != day(time_ms.saturating_sub(i64::from(timeout_minutes) * 60_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_visit_timeout_after_local_midnight_is_near_midnight() {
        for (time, expected) in [
            ("23:59", false),
            ("00:00", true),
            ("00:29", true),
            ("00:30", false),
            ("05:31", false),
        ] {
            let instant: Timestamp = format!("2026-03-04T{time}+05:30").parse().unwrap();
            assert_eq!(
                is_near_midnight(instant.as_millisecond(), "Asia/Kolkata", 30),
                expected,
                "{time}"
            );
        }
    }
}
