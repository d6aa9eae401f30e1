//! Estimates of the size of events in memory, which are upper bounds of their size in an entry.

use ringtail_proto::{Acquisition, ClientInfo, Event, Geo};

/// The size of one event's numbers, tags and lengths, rounded up.
const FIXED_BYTES: usize = 160;

/// The size of one property's tags, lengths and two table indexes.
const PROPERTY_BYTES: usize = 32;

/// The size of the tags, the length and the table index of an event's extras.
const EXTRAS_BYTES: usize = 16;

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
        + bytes_of_client(&event.client)
        + bytes_of_place(&event.geo)
        + bytes_of_acquisition(&event.acquisition)
}

fn bytes_of_client(client: &ClientInfo) -> usize {
    client.browser.len()
        + client.browser_version.len()
        + client.os.len()
        + client.os_version.len()
        + client.device.len()
        + client.screen.len()
        + client.language.len()
        + client.raw_user_agent.len()
        + 64
}

fn bytes_of_place(place: &Geo) -> usize {
    place.country.len() + place.region.len() + place.city.len() + 32
}

fn bytes_of_acquisition(acquisition: &Acquisition) -> usize {
    acquisition.referrer.len()
        + acquisition.source.len()
        + acquisition.channel.len()
        + acquisition.utm_source.len()
        + acquisition.utm_medium.len()
        + acquisition.utm_campaign.len()
        + acquisition.utm_content.len()
        + acquisition.utm_term.len()
        + acquisition.raw_referrer.len()
        + 64
}
