//! Conversion of stored events to the format that subscribers receive.

use bytes::Bytes;
use ringtail_history::StreamSlice;
use ringtail_proto::{
    Verdict,
    stored::{Acquisition, Client, EventBatch, Place, Revenue, StoredEvent},
    wire::v1,
};

/// How far an event's time may be ahead of its receipt. Beyond that, the receipt time is used, as in reports.
const AHEAD_MS_MAX: i64 = 60_000;

/// Converts the event at `offset` in a slice, or returns `None` if there is none.
pub(super) fn to_subscribed_event(
    domain: &str,
    slice: &StreamSlice,
    offset: usize,
) -> Option<v1::SubscribedEvent> {
    let batch = &*slice.batch;
    let event = slice.events()?.events.get(offset)?;
    let (verdict, drop_reason) = verdict_names(*slice.codes.get(offset)?);
    let received_unix_ms = slice.entry.leader_time.0;
    let client = batch.clients.get(event.client as usize);
    let geo = batch.places.get(event.place as usize);
    let acquisition = batch.acquisitions.get(event.acquisition as usize);
    let user_id = event.user_id_plus_one.checked_sub(1);
    let mut subscribed = v1::SubscribedEvent {
        site: domain.to_owned(),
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
        interactive: event.flags & ringtail_proto::EventFlags::NOT_INTERACTIVE == 0,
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
    Some(subscribed)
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
        None => ("unknown", ""),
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

fn revenue(revenue: &Revenue) -> v1::Revenue {
    v1::Revenue {
        amount: amount(revenue.amount_micros),
        currency: lossy_string(&revenue.currency),
    }
}

/// Formats millionths as a decimal number without trailing zeros.
fn amount(micros: i64) -> String {
    let sign = if micros < 0 { "-" } else { "" };
    let (whole, rest) = (
        micros.unsigned_abs() / 1_000_000,
        micros.unsigned_abs() % 1_000_000,
    );
    let decimals = format!("{rest:06}");
    match decimals.trim_end_matches('0') {
        "" => format!("{sign}{whole}"),
        decimals => format!("{sign}{whole}.{decimals}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_decimal_numbers() {
        for (micros, expected) in [
            (0, "0"),
            (12_500_000, "12.5"),
            (-1, "-0.000001"),
            (i64::MIN, "-9223372036854.775808"),
        ] {
            assert_eq!(amount(micros), expected);
        }
    }
}
