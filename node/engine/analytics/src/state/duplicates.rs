//! The decision whether a live event is a duplicate.
//!
//! An event is a duplicate if its id is known. However, anyone can send an event whose id is the next order number. The
//! index of ids therefore also holds *markers*, which are derived from such an id and record who has used it for what.

use ringtail_proto::{EventFlags, RowReader};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{error::StateError, event_fields::EventFields, site_state::SiteState};

/// The markers of an event's id. Rows store them, so their computation must never change.
pub(super) struct IdMarkers {
    /// The id was first used without a key.
    keyless: u64,
    /// That use had the content of this event.
    content: u64,
    /// The id was used with a key afterwards.
    keyed: u64,
}

impl IdMarkers {
    pub(super) fn of(event: &EventFields<'_>) -> Self {
        let name = xxh3_64_with_seed(event.name, event.id);
        // A browser knows less about a sale than the server does, so the amount alone identifies it.
        let content = match event.revenue {
            Some((currency, micros)) => {
                xxh3_64_with_seed(currency.bytes(), name ^ micros.cast_unsigned())
            }
            None => event
                .properties
                .iter()
                .map(|(key, value)| xxh3_64_with_seed(value, xxh3_64_with_seed(key, name)))
                .fold(xxh3_64_with_seed(event.user_id, name), u64::wrapping_add),
        };
        Self {
            keyless: xxh3_64_with_seed(b"keyless", event.id),
            content,
            keyed: xxh3_64_with_seed(b"keyed", event.id),
        }
    }

    pub(super) const fn all(&self) -> [u64; 3] {
        [self.keyless, self.content, self.keyed]
    }
}

impl SiteState {
    /// Returns whether the index has an id or a marker. `own_time_ms` is the time that the sender stated.
    pub(super) fn knows_id(
        &mut self,
        id: u64,
        own_time_ms: Option<i64>,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        if self.dedup.find(id, self.leader_time, rows)?.is_some() {
            return Ok(true);
        }
        own_time_ms.map_or(Ok(false), |time_ms| {
            self.timed_ids.contains(id, time_ms, self.leader_time, rows)
        })
    }

    /// Returns whether an event counts although its id is known, because it is the first to state its content with a key.
    pub(super) fn is_new_despite_id(
        &mut self,
        event: &EventFields<'_>,
        own_time_ms: Option<i64>,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        let flags = EventFlags(event.flags);
        if flags.uses_order_records() && self.is_new_keyed_sale(event, rows)? {
            return Ok(true);
        }
        let markers = IdMarkers::of(event);
        Ok(flags.has_keyed_id()
            && self.knows_id(markers.keyless, own_time_ms, rows)?
            && !self.knows_id(markers.content, own_time_ms, rows)?
            && !self.knows_id(markers.keyed, own_time_ms, rows)?)
    }

    /// Adds an accepted event to the index. `is_known` is whether the index had its id.
    pub(super) fn record_id(
        &mut self,
        event: &EventFields<'_>,
        own_time_ms: Option<i64>,
        is_known: bool,
    ) {
        let flags = EventFlags(event.flags);
        let mut insert = |id| {
            self.dedup.insert(id, self.leader_time, self.index);
            if let Some(time_ms) = own_time_ms {
                self.timed_ids.insert(id, time_ms, self.leader_time);
            }
        };
        if !is_known {
            insert(event.id);
            if flags.has_keyless_id() {
                let markers = IdMarkers::of(event);
                insert(markers.keyless);
                insert(markers.content);
            }
        } else if flags.has_keyed_id() {
            insert(IdMarkers::of(event).keyed);
            // The earlier event may have stated another time, or none.
            if let Some(time_ms) = own_time_ms {
                self.timed_ids.insert(event.id, time_ms, self.leader_time);
            }
        }
    }
}
