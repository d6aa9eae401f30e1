//! Hashes of events, which show whether two files have equal content.

use ringtail_proto::{Event, EventFlags};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Hashes an event. It omits seconds, which spreadsheets drop, and visitor ids whose key expires.
pub(super) fn event_digest(event: &Event) -> u64 {
    let is_lasting = event.flags.0 & EventFlags::LASTING_VISITOR != 0;
    let numbers = [
        event.id.0 as u64,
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
    let texts = texts.into_iter().chain(&event.user_id).chain(&event.extras);
    texts.fold(seed, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed))
}
