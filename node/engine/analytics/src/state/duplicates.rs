//! The decision whether a live event is a duplicate.
//!
//! An event is a duplicate if its id is known. However, anyone can send an event whose id is the next order number. The
//! index of ids therefore also holds *markers*, which are derived from such an id and record its kind of sender and its content.

use ringtail_proto::{EventFlags, RowReader};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{error::StateError, event_fields::EventFields, site_state::SiteState};
use crate::{dedup::IdScope, rows::framing::pack_plain};

/// Returns the marker of an id that came with a key. Rows store markers, so their computation must never change.
pub(super) fn keyed_marker(id: u64) -> u64 {
    xxh3_64_with_seed(b"keyed", id)
}

/// Returns the marker of an id that came without a key.
fn keyless_marker(id: u64) -> u64 {
    xxh3_64_with_seed(b"keyless", id)
}

/// Returns the marker of an event's name, user and properties.
fn description_marker(event: &EventFields<'_>) -> u64 {
    let name = xxh3_64_with_seed(event.name, event.id);
    let properties = event.properties.iter();
    properties
        .map(|(key, value)| xxh3_64_with_seed(value, xxh3_64_with_seed(key, name)))
        .fold(xxh3_64_with_seed(event.user_id, name), u64::wrapping_add)
}

/// Returns the marker of the content of an event without a record in the ledger. A browser knows less about a sale than the
/// server does, so the amount alone identifies it.
fn content_marker(event: &EventFields<'_>) -> u64 {
    let Some((currency, micros)) = event.revenue else {
        return description_marker(event);
    };
    let name = xxh3_64_with_seed(event.name, event.id);
    xxh3_64_with_seed(currency.bytes(), name ^ micros.cast_unsigned())
}

/// Returns the marker of everything that the record of a sale takes from a copy with a key, if the event is such a sale.
fn sale_marker(event: &EventFields<'_>) -> Option<u64> {
    let extras = event.plain_sale().and(event.extras.as_ref())?;
    let sale = pack_plain(&(event.revenue, &extras.rate, &extras.items));
    Some(xxh3_64_with_seed(&sale, description_marker(event)))
}

/// Returns the markers that an accepted event adds to the index.
pub(super) fn markers_of(event: &EventFields<'_>) -> impl Iterator<Item = u64> + use<> {
    let flags = EventFlags(event.flags);
    let keyless = flags.has_keyless_id().then(|| {
        let content = sale_marker(event).unwrap_or_else(|| content_marker(event));
        [keyless_marker(event.id), content]
    });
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
        self.knows_id_in(IdScope::AllHours, id, own_time_ms, rows)
    }

    /// Like [`Self::knows_id`], for an id whose scope is known.
    pub(super) fn knows_id_in(
        &mut self,
        scope: IdScope,
        id: u64,
        own_time_ms: Option<i64>,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        if self
            .dedup
            .find(id, scope, self.leader_time, rows)?
            .is_some()
        {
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
        if !flags.has_keyed_id() || !self.knows_id(keyless_marker(event.id), own_time_ms, rows)? {
            return Ok(false);
        }
        let markers = [keyed_marker(event.id), content_marker(event)];
        for marker in markers.into_iter().chain(sale_marker(event)) {
            if self.knows_id(marker, own_time_ms, rows)? {
                return Ok(false);
            }
        }
        Ok(true)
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
