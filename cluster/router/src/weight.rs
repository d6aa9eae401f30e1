//! Estimates of the size of events in memory, which are upper bounds of their size in an entry.

use ringtail_proto::Event;

/// The size of one event's numbers, tags and lengths, rounded up.
const FIXED_BYTES: usize = 160;

/// The size of one property's tags, lengths and two table indexes.
const PROPERTY_BYTES: usize = 32;

/// The size of the tags, the length and the table index of an event's extras.
const EXTRAS_BYTES: usize = 16;

/// The size of the tags and lengths of an event's client, location and acquisition.
const ATTRIBUTE_GROUPS_BYTES: usize = 160;

/// Returns an upper bound of the bytes that the events add to an entry. Shared attributes are counted for each event.
#[must_use]
pub fn estimate_bytes(events: &[Event]) -> usize {
    events.iter().map(bytes_of_event).sum()
}

fn bytes_of_event(event: &Event) -> usize {
    let properties: usize = event
        .properties
        .iter()
        .map(|(key, value)| key.len() + value.len() + PROPERTY_BYTES)
        .sum();
    FIXED_BYTES
        + event.name.len()
        + event.page.len()
        + event.hostname.len()
        + event.user_id.as_ref().map_or(0, |user| user.len())
        + event
            .extras
            .as_ref()
            .map_or(0, |extras| extras.len() + EXTRAS_BYTES)
        + properties
        + ATTRIBUTE_GROUPS_BYTES
        + event.client.text_bytes()
        + event.geo.text_bytes()
        + event.acquisition.text_bytes()
}
