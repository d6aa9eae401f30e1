//! Hashes of events, which show whether two files have equal content.

use ringtail_proto::{Event, EventExtras, EventFlags, Text};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Hashes an event. It omits seconds, which spreadsheets drop, and visitor ids whose key expires.
pub(super) fn event_digest(event: &Event) -> u64 {
    let is_lasting = event.flags.0 & EventFlags::LASTING_VISITOR != 0;
    let statement = without_edition(event);
    let numbers = [
        if statement.is_some() {
            0
        } else {
            event.id.0 as u64
        },
        if is_lasting { event.visitor.0 } else { 0 },
        event
            .time
            .map_or(0, |it| it.0.div_euclid(60_000).cast_unsigned()),
        event
            .revenue
            .map_or(0, |it| it.amount_micros.cast_unsigned()),
        event
            .revenue
            .map_or(0, |it| xxh3_64(it.currency.as_str().as_bytes())),
        event.engaged_ms.into(),
        event.scroll_depth.unwrap_or(0).into(),
        (event.flags.0 & EventFlags::NOT_INTERACTIVE).into(),
        event
            .properties
            .iter()
            .map(|(key, value)| xxh3_64_with_seed(value.as_bytes(), xxh3_64(key.as_bytes())))
            .fold(0, u64::wrapping_add),
    ];
    let Event {
        client,
        geo,
        acquisition,
        ..
    } = event;
    let texts = [
        &event.name,
        &event.page,
        &event.hostname,
        &geo.country,
        &geo.region,
        &geo.city,
        &client.browser,
        &client.browser_version,
        &client.os,
        &client.os_version,
        &client.device,
        &client.screen,
        &client.language,
        &acquisition.referrer,
        &acquisition.source,
        &acquisition.utm_source,
        &acquisition.utm_medium,
        &acquisition.utm_campaign,
        &acquisition.utm_content,
        &acquisition.utm_term,
    ];
    let seed = xxh3_64(numbers.map(u64::to_le_bytes).as_flattened());
    let texts = texts
        .into_iter()
        .chain(&event.user_id)
        .chain(statement.as_ref().or(event.extras.as_ref()));
    texts.fold(seed, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed))
}

/// Returns the extras of an order from a table without the fields that, like its id, change when the file is saved again.
fn without_edition(event: &Event) -> Option<Text> {
    let json = event
        .extras
        .as_ref()
        .filter(|json| json.contains(r#""document":"#))?;
    let mut extras = EventExtras::decode(json.as_bytes())?;
    let order = extras.order.as_mut()?;
    (order.document, order.other_ids, order.updated_ms) = Default::default();
    order.refunded_ms = order.refunded_ms.map(|ms| ms.div_euclid(60_000));
    extras.encode()
}
