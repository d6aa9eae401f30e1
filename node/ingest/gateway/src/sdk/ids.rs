//! Event ids that survive a retry. SDKs regroup and restamp their retries, so an id never depends on the request.

use std::collections::HashMap;

use ringtail_proto::{EventId, EventRole, UnixMillis, is_placeholder_id};

use crate::{
    Hit,
    agents::truncate,
    event_ids::{content_id, parse_event_id},
};

/// The number of bytes of each field that an id depends on.
const FIELD_BYTES_MAX: usize = 2_048;

/// Derives the ids of the events of one request.
#[derive(Default)]
pub(crate) struct DerivedIds {
    buffer: Vec<u8>,
    /// The number of events so far with each content. Equal events in one request are separate events.
    repeats: HashMap<EventId, u32>,
}

impl DerivedIds {
    /// Returns the id for the text that the SDK sent. `is_personal` keeps the equal ids of different people apart.
    pub(super) fn sent(&mut self, hit: &Hit<'_>, id: &str, is_personal: bool) -> Option<EventId> {
        if !is_personal || uuid::Uuid::try_parse(id).is_ok() {
            return parse_event_id(id, &hit.name);
        }
        self.buffer.clear();
        for field in [
            id,
            &hit.name,
            hit.client_id().or(hit.user()).unwrap_or_default(),
        ] {
            self.add(field);
        }
        Some(content_id(&self.buffer))
    }

    /// Returns an id for an event without one. Returns `None` if it has neither an order nor a time, because a retry
    /// is then indistinguishable from an equal event.
    pub(super) fn derive(
        &mut self,
        hit: &Hit<'_>,
        time: Option<UnixMillis>,
        lacks_order_records: bool,
    ) -> Option<EventId> {
        self.buffer.clear();
        let is_line = hit
            .extras
            .as_ref()
            .and_then(|extras| extras.order.as_ref())
            .is_some_and(|order| order.is_line_amount);
        if hit.role() == EventRole::Order
            && !is_placeholder_id(hit.order_id()?.as_bytes())
            && !(is_line && time.is_some())
        {
            if lacks_order_records {
                // The retry may reach an older node, which derives this id.
                return parse_event_id(hit.order_id()?, &hit.name);
            }
            // A copy with other content is a new version. A server can also restore earlier content at a later time,
            // whereas a browser's later copy is a reload.
            let version_time = time.filter(|_| hit.is_trusted || hit.has_server_agent);
            let extras = hit.extras.as_ref()?;
            let content = (
                &hit.name,
                &extras.order_id,
                hit.revenue,
                &extras.items,
                &extras.order,
            );
            // Lines add up, so a copy of a line must remain a duplicate.
            let json = if is_line {
                serde_json::to_vec(&content)
            } else {
                serde_json::to_vec(&(
                    content,
                    version_time.map(|time| time.0),
                    hit.client_id(),
                    hit.user(),
                ))
            };
            return Some(content_id(&json.ok()?));
        }
        let time = time?;
        self.buffer.extend(time.0.to_le_bytes());
        let amount = hit.revenue.map_or(0, |revenue| revenue.amount_micros);
        self.buffer.extend(amount.to_le_bytes());
        self.buffer.extend(hit.engaged_ms.to_le_bytes());
        for field in [&*hit.name, &hit.url, &hit.referrer] {
            self.add(field);
        }
        for id in [hit.client_id(), hit.user(), hit.order_id()] {
            self.add(id.unwrap_or_default());
        }
        if hit.client_id().is_none() && hit.user().is_none() {
            self.add(&hit.user_agent);
            let address = hit.address.filter(|_| !hit.has_server_address);
            self.add(
                &address
                    .map(|address| address.to_string())
                    .unwrap_or_default(),
            );
        }
        for (key, value) in &hit.properties {
            self.add(key);
            self.add(value);
        }
        if let Some(extras) = &hit.extras {
            self.add(&extras.title);
            self.add(&extras.search_term);
            for item in &extras.items {
                self.add(&item.id);
                self.add(&item.name);
            }
        }
        let id = content_id(&self.buffer);
        let repeats = self.repeats.entry(id).or_default();
        *repeats += 1;
        Some(numbered(id, *repeats - 1))
    }

    fn add(&mut self, field: &str) {
        self.buffer
            .extend(truncate(field, FIELD_BYTES_MAX).as_bytes());
        // This byte does not occur in UTF-8.
        self.buffer.push(0xff);
    }
}

/// Returns the id itself for number 0, and a different id for each other number.
pub(super) fn numbered(id: EventId, number: u32) -> EventId {
    match number {
        0 => id,
        _ => content_id(&[id.0.to_le_bytes(), u128::from(number).to_le_bytes()].concat()),
    }
}
