//! The decision whether a live event is a duplicate.
//!
//! An event is a duplicate if its id is known. However, anyone can send an event whose id is the next order number. The
//! index of ids therefore also holds *markers*, which are derived from such an id and record its kind of sender and its content.

use ringtail_proto::{EventFlags, RowReader};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{error::StateError, event_fields::EventFields, site_state::SiteState};

/// Returns the marker of an id that came with a key. Rows store markers, so their computation must never change.
pub(super) fn keyed_marker(id: u64) -> u64 {
    xxh3_64_with_seed(b"keyed", id)
}

/// Returns the marker of an id that came without a key, and the marker of the content with which it came.
fn keyless_markers(event: &EventFields<'_>) -> [u64; 2] {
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
    [xxh3_64_with_seed(b"keyless", event.id), content]
}

/// Returns the markers that an accepted event adds to the index.
pub(super) fn markers_of(event: &EventFields<'_>) -> impl Iterator<Item = u64> + use<> {
    let flags = EventFlags(event.flags);
    let keyless = flags.has_keyless_id().then(|| keyless_markers(event));
    keyless
        .into_iter()
        .flatten()
        .chain(flags.has_keyed_id().then(|| keyed_marker(event.id)))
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
        let [keyless, content] = keyless_markers(event);
        Ok(flags.has_keyed_id()
            && self.knows_id(keyless, own_time_ms, rows)?
            && !self.knows_id(content, own_time_ms, rows)?
            && !self.knows_id(keyed_marker(event.id), own_time_ms, rows)?)
    }

    /// Adds an accepted event to the index. `is_known` is whether the index had its id.
    pub(super) fn record_id(
        &mut self,
        event: &EventFields<'_>,
        own_time_ms: Option<i64>,
        is_known: bool,
    ) {
        for id in markers_of(event).chain((!is_known).then_some(event.id)) {
            self.dedup.insert(id, self.leader_time, self.index);
            if let Some(time_ms) = own_time_ms {
                self.timed_ids.insert(id, time_ms, self.leader_time);
            }
        }
    }
}
